"""The profile that is used without -p, under the names kubesim and minikube."""

import os
from pathlib import Path

import pytest

from kubesim.cli.shared.default_profile import default_name
from kubesim.serve.profiles.profile import Profile, Settings
from tests.cli.conftest import Call


@pytest.mark.parametrize(
    ("first_nodes", "expected"),
    [
        ({}, "kubesim"),
        ({"minikube": "minikube"}, "minikube"),
        ({"minikube": "minikube", "kubesim": ""}, "kubesim"),
        ({"minikube": ""}, "kubesim"),
    ],
)
def test_the_cluster_of_minikube_start_is_the_default_if_there_is_no_other(
    tmp_path: Path, first_nodes: dict[str, str], expected: str
) -> None:
    for name, node in first_nodes.items():
        Profile(tmp_path, name).save(Settings(minikube_node=node))
    assert default_name(tmp_path) == expected


@pytest.mark.parametrize(("options", "name"), [((), "kubesim"), (("-p", "minikube"), "minikube")])
def test_minikube_start_reports_the_names_and_paths_that_differ(
    call: Call, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, options: tuple[str, ...], name: str
) -> None:
    monkeypatch.setenv("KUBECONFIG", str(tmp_path / "kubeconfig"))
    monkeypatch.setenv("KUBESIM_HOME", str(tmp_path))
    monkeypatch.delenv("KUBESIM_PROFILE", raising=False)
    monkeypatch.setattr("sys.argv", ["minikube"])

    def launch(_profile: Profile, lock: int, prepare, _progress, _port) -> dict[str, object]:
        os.close(lock)
        prepare()
        return {"port": 1, "found": [], "nodes": 1}

    monkeypatch.setattr("kubesim.serve.profiles.daemon.launch", launch)
    started = call("start", *options)
    assert f'kubectl uses context "{name}"' in started.out
    assert f"ca.key are in {tmp_path / name}," in started.err
    assert ('named "kubesim", not "minikube"' in started.err) == (name == "kubesim")
    assert call("profile").out == f"* {name}\n"
