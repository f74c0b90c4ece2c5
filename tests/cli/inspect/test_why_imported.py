"""`kubesim why` on an imported cluster: it explains the real state, and never shows simulated history."""

import json
from pathlib import Path
from typing import Any

import pytest

from kubesim.cluster import SimCluster
from kubesim.history.imported import SNAPSHOT_FILE
from kubesim.scenario import load_scenario
from kubesim.scenario.running.runner import ScenarioRun
from kubesim.scenario.setup.nodes import cluster_of
from kubesim.sim import run
from tests.explained import ask, rules_of

NO_IMAGE = "example.com/shop:2"  # It exists in the simulated copy, so the rollout is stuck only in the snapshot.


async def dump_of_a_stuck_rollout() -> str:
    async with SimCluster(nodes=2) as cluster:
        cluster.registries.delete(NO_IMAGE)
        await cluster.kubectl.run("create deployment web --image=nginx --replicas=3")
        await cluster.run_for(20)
        await cluster.kubectl.run(f"set image deployment/web nginx={NO_IMAGE}")
        await cluster.run_for(60)
        return "\n".join(await cluster.kubectl.run("get nodes,pods,deploy,rs -A -o yaml"))


@pytest.fixture(scope="module")
def dump() -> str:
    return run(dump_of_a_stuck_rollout)


@pytest.fixture
def imported(call: Any, dump: str, tmp_path: Path) -> Path:
    (tmp_path / "cluster.yaml").write_text(dump)
    assert call("import", str(tmp_path / "cluster.yaml"), "-o", str(tmp_path / "shop")).code == 0
    return tmp_path / "shop"


def test_a_stuck_rollout_is_explained_from_the_real_status(call: Any, imported: Path) -> None:
    answer = json.loads(call("why", "deploy/web", "--scenario", str(imported), "-o", "json").out)
    assert answer["now"].startswith("In the imported snapshot, Deployment web has 3 of 3 Pods ready; 1 of 3 is up to")
    assert rules_of(answer)[:2] == ["deployment.rolling-update-waits", "replicaset.availability.not-ready"]
    assert f'"{NO_IMAGE}"' in answer["reasons"][0]
    assert "A snapshot has no history" in answer["notes"][0]
    assert answer["changes"] == answer["lines"] == answer["awaited"] == []


def test_an_import_without_a_snapshot_is_explained_as_a_simulated_copy(call: Any, imported: Path) -> None:
    (imported / SNAPSHOT_FILE).unlink()  # As earlier releases wrote it.
    answer = json.loads(call("why", "deploy/web", "--scenario", str(imported), "-o", "json").out)
    assert answer["now"].startswith("In the simulated copy, ")
    assert "Deployment web was created by the import." in answer["changes"][-1]
    assert "kubectl" not in [line["actor"] for line in answer["lines"]]


def test_a_running_copy_names_the_directory_of_its_snapshot(imported: Path) -> None:
    async def ask_the_copy() -> dict[str, Any]:
        loaded = load_scenario(imported / "scenario.yaml")
        async with cluster_of(loaded.scenario, 1, imported) as cluster:
            await ScenarioRun(loaded, lambda _: None, cluster=cluster).play()
            return ask(cluster, "deploy/web")

    answer = run(ask_the_copy)
    assert answer["importedFrom"] == str(imported)
    assert answer["now"].startswith("In the simulated copy, ")


@pytest.mark.parametrize("content", ["", "[1]", '[{"kind": "Pet", "apiVersion": "v1"}]'])
def test_a_damaged_snapshot_is_a_clear_error(call: Any, imported: Path, content: str) -> None:
    (imported / SNAPSHOT_FILE).write_text(content)
    done = call("why", "deploy/web", "--scenario", str(imported))
    assert done.code == 2
    assert "is not a snapshot from `kubesim import`" in done.err


def test_a_real_replica_failure_comes_before_a_dry_run_that_succeeds(call: Any, imported: Path) -> None:
    objects = [obj for obj in json.loads((imported / SNAPSHOT_FILE).read_text()) if obj["kind"] != "Pod"]
    failure = {
        "type": "ReplicaFailure",
        "status": "True",
        "reason": "FailedCreate",
        "message": "failed calling webhook",
    }
    for obj in objects:
        if obj["kind"] == "ReplicaSet":
            obj["status"]["conditions"] = [failure]
    (imported / SNAPSHOT_FILE).write_text(json.dumps(objects))
    answer = json.loads(call("why", "deploy/web", "--scenario", str(imported), "-o", "json").out)
    assert answer["reasons"][0].endswith("ReplicaFailure=True (FailedCreate): failed calling webhook.")
    assert "not recorded or imported" in call("why", "-n", "other", "--scenario", str(imported)).err
    assert "were imported" in call("why", "ingress/web", "--scenario", str(imported)).err
