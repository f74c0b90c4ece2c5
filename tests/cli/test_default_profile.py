"""The profile that is used without -p, under the names kubesim and minikube."""

from __future__ import annotations

import os
from pathlib import Path

import click
import pytest

from kubesim.cli.default_profile import default_name
from kubesim.serve.profiles.profile import Profile, Settings
from tests.cli.conftest import Call


@pytest.mark.parametrize(
    ("first_nodes", "as_kubesim", "as_minikube"),
    [
        ({}, "kubesim", "minikube"),
        ({"kubesim": ""}, "kubesim", "kubesim"),
        ({"minikube": "minikube"}, "minikube", "minikube"),
        ({"minikube": "minikube", "kubesim": ""}, "kubesim", "minikube"),
        ({"minikube": ""}, "kubesim", "minikube"),
        ({"minikube": "", "kubesim": ""}, "kubesim", "kubesim"),
    ],
)
def test_the_default_profile_depends_on_the_name_of_the_program_and_on_what_exists(
    tmp_path: Path, first_nodes: dict[str, str], as_kubesim: str, as_minikube: str
) -> None:
    for name, node in first_nodes.items():
        Profile(tmp_path, name).save(Settings(minikube_node=node))
    contexts = [click.Context(click.Command(name), info_name=name) for name in ("kubesim", "minikube")]
    assert [default_name(tmp_path, ctx) for ctx in contexts] == [as_kubesim, as_minikube]


@pytest.mark.parametrize(("real_file", "name"), [("unused", "minikube"), ("first", "kubesim"), ("second", "kubesim")])
def test_minikube_start_names_its_context_minikube_unless_a_real_one_has_that_name(
    call: Call, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, real_file: str, name: str
) -> None:
    real = "clusters:\n- name: minikube\n  cluster: {server: 'https://127.0.0.1:1'}\n"
    (tmp_path / real_file).write_text(real)
    monkeypatch.setenv("KUBECONFIG", f"{tmp_path / 'first'}{os.pathsep}{tmp_path / 'second'}")
    monkeypatch.setenv("KUBESIM_HOME", str(tmp_path))
    monkeypatch.delenv("KUBESIM_PROFILE", raising=False)
    monkeypatch.setattr("sys.argv", ["minikube"])

    def launch(_profile: Profile, lock: int, prepare, _progress) -> dict[str, object]:
        os.close(lock)
        prepare()
        return {"port": 1, "found": [], "nodes": 1}

    monkeypatch.setattr("kubesim.serve.profiles.daemon.launch", launch)
    started = call("start")
    assert f'kubectl uses context "{name}"' in started.out
    assert f"ca.key are in {tmp_path / name}," in started.err
    assert ('named "kubesim", not "minikube"' in started.err) == (name == "kubesim")
    assert real in (tmp_path / real_file).read_text()
    assert call("profile").out == f"* {name}\n"
