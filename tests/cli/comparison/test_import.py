"""`kubesim import`: what it prints and what it refuses."""

from pathlib import Path

import pytest

from kubesim.serve.profiles.profile import Profile, Settings
from tests.cli.conftest import Call

CLUSTER = """\
apiVersion: v1
kind: List
items:
- {apiVersion: v1, kind: Node, metadata: {name: n-1}, status: {capacity: {cpu: "2", memory: 4Gi, pods: "10"}}}
- apiVersion: v1
  kind: Pod
  metadata: {name: hello, namespace: default}
  spec: {nodeName: n-1, containers: [{name: c, image: busybox}]}
"""


@pytest.fixture
def cluster(tmp_path: Path) -> Path:
    path = tmp_path / "cluster.yaml"
    path.write_text(CLUSTER)
    return path


def test_files_become_a_scenario_that_runs(call: Call, cluster: Path, tmp_path: Path) -> None:
    done = call("import", str(cluster), "-o", str(tmp_path / "mine"), "-n", "shop")
    assert done.code == 0
    assert "-n has no effect without --context" in done.err
    assert done.out == f"{tmp_path}/mine/scenario.yaml: 1 node; 1 in 30-pods.yaml\n"
    assert call("run", str(tmp_path / "mine"), "--quiet").code == 0


@pytest.mark.parametrize(
    ("arguments", "words"),
    [
        ([], "specify files, or a live cluster with --context"),
        (["cluster.yaml"], "specify an output directory with -o FOLDER"),
        (["cluster.yaml", "--context", "x", "-o", "y"], "specify files, or a live cluster"),
        (["cluster.yaml", "-o", "y", "-p", "x"], "-p requires --start"),
        (["cluster.yaml", "-o", "y", "--start", "-p", "../x"], "is not a valid profile name"),
        (["nowhere.yaml", "-o", "y"], "nowhere.yaml: cannot read this file (No such file or directory)"),
        (["cluster.yaml", "-o", "cluster.yaml/x"], "cannot be written"),
        (["--context", "nowhere", "--kubeconfig", "none", "-o", "y"], "none"),
    ],
)
def test_bad_input_exits_with_2(
    call: Call, cluster: Path, monkeypatch: pytest.MonkeyPatch, arguments: list[str], words: str
) -> None:
    monkeypatch.chdir(cluster.parent)
    done = call("import", *arguments)
    assert done.code == 2
    assert words in done.err
    assert not (cluster.parent / "y").exists()


def test_an_existing_scenario_is_not_overwritten(call: Call, cluster: Path, tmp_path: Path) -> None:
    assert call("import", str(cluster), "-o", str(tmp_path / "mine")).code == 0
    done = call("import", str(cluster), "-o", str(tmp_path / "mine"))
    assert done.code == 2
    assert "already contains a scenario; choose another directory" in done.err


def test_an_invalid_object_is_reported_by_name(call: Call, cluster: Path, tmp_path: Path) -> None:
    cluster.write_text(CLUSTER.replace("containers: [{name: c, image: busybox}]", "containers: 7"))
    done = call("import", str(cluster), "-o", str(tmp_path / "mine"))
    assert done.code == 2
    assert "Pod/default/hello is not a valid Kubernetes object" in done.err


def test_a_profile_can_be_imported_again_unless_it_has_a_cluster(
    call: Call, cluster: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("KUBESIM_HOME", str(tmp_path))
    monkeypatch.setenv("KUBESIM_PROFILE", "copy")
    monkeypatch.setattr("kubesim.cli.comparison.import_cluster.start", lambda *_: 0)
    assert [call("import", str(cluster), "--start").code for _ in range(2)] == [0, 0]
    profile = Profile(tmp_path, "copy")
    profile.save(Settings())
    profile.state_file.touch()
    assert 'profile "copy" already has a cluster' in call("import", str(cluster), "--start").err
    assert (tmp_path / "imported/copy/scenario.yaml").exists()
