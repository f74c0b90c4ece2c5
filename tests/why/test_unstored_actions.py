"""An action is reported as done if, and only if, its result is in etcd."""

import asyncio
from io import BytesIO

import pytest

from kubesim.api.resources import PODS, REPLICA_SETS
from kubesim.cluster import SimCluster
from kubesim.history.recording.writer import decode_lines
from kubesim.presentation.stops.storyboard import stops_of
from kubesim.scenario import load_scenario, run_scenario
from kubesim.testing.checks.explanations import Explanations
from kubesim.why import ClusterHistory, why
from kubesim.why.statement import is_attempt

MANAGER = "controller-manager"
DONE = "controller deleted Pod"
TRIED = "tried to delete Pod"
SCENARIO = """
apiVersion: kubesim.dev/v1alpha1
kind: Scenario
metadata: {name: lost}
spec:
  title: Lost requests
  until: 15s
  steps:
    - {at: 0s, kubectl: run web --image=nginx}
    - {at: 5s, fault: {FAULT}}
    - {at: 6s, kubectl: "taint nodes --all test=true:NoExecute"}
"""


async def crash_during_eviction(cluster, writes):
    """The eviction writes a condition and then the deletion. The response to the last of `writes` is lost."""
    await cluster.kubectl.run("run web --image=nginx")
    await asyncio.sleep(5)
    cluster.faults.slow(MANAGER, "apiserver", 0.5)
    await cluster.kubectl.run("taint nodes --all test=true:NoExecute")
    await asyncio.sleep(1.25 + writes)
    cluster.faults.crash(MANAGER)
    await asyncio.sleep(5)


@pytest.mark.parametrize(("writes", "is_deleted"), [(0, False), (1, False), (2, True)])
async def test_an_eviction_is_an_attempt_until_the_deletion_is_stored(writes, is_deleted):
    async with SimCluster(nodes=1) as cluster:
        explanations = Explanations(cluster)
        await crash_during_eviction(cluster, writes)
        said = " ".join(why(ClusterHistory(cluster), PODS, "default/web").said)
        assert (cluster.get(PODS, "default/web") is None) == is_deleted
        assert (DONE in said, TRIED in said) == (is_deleted, not is_deleted)
        assert await explanations.problems(["pod/web", "pod/absent"]) == []


async def test_the_deletion_of_an_old_replica_set_does_not_carry_out_an_earlier_scaling():
    async with SimCluster(nodes=1) as cluster:
        await cluster.kubectl.run("create deployment web --image=nginx")
        await asyncio.sleep(5)
        cluster.faults.partition(MANAGER, "apiserver", one_way=True)
        await cluster.kubectl.run("scale deployment web --replicas=2")
        await asyncio.sleep(1)
        cluster.faults.crash(MANAGER)
        cluster.faults.repair(MANAGER, "apiserver")
        await cluster.kubectl.run("""patch deployment web -p '{"spec":{"replicas":1,"revisionHistoryLimit":0}}'""")
        await cluster.kubectl.run("rollout restart deployment/web")
        cluster.faults.restart(MANAGER)
        await asyncio.sleep(60)
        past = ClusterHistory(cluster)
        (scaling,) = (each for each in past.decisions("Deployment default/web") if each.values.get("after") == 2)
        assert len(cluster.all(REPLICA_SETS)) == 1
        assert is_attempt(past, scaling)


async def test_the_check_finds_a_false_claim_and_a_different_recording(monkeypatch):
    monkeypatch.setattr("kubesim.why.statement.carries_out", lambda *_: True)
    monkeypatch.setattr(Explanations, "_on_record", lambda *_: None)
    async with SimCluster(nodes=1) as cluster:
        explanations = Explanations(cluster)
        await crash_during_eviction(cluster, 1)
        assert 'etcd has no write for "deleted Pod web"' in " ".join(await explanations.problems(["pod/web"]))
        assert "but its recording says" in " ".join(await explanations.problems([""]))


@pytest.mark.parametrize(
    ("fault", "is_deleted"),
    [
        (f"partition: [{MANAGER}, apiserver], oneWay: true", False),
        (f"slow: [{MANAGER}, apiserver], latency: 0.3", True),
    ],
)
async def test_the_stop_of_a_lost_request_is_an_attempt_but_not_that_of_a_slow_one(tmp_path, fault, is_deleted):
    (tmp_path / "scenario.yaml").write_text(SCENARIO.replace("FAULT", fault))
    out = BytesIO()
    await run_scenario(load_scenario(tmp_path / "scenario.yaml"), lambda _: None, trace_to=out)
    stops, _ = stops_of(decode_lines(out.getvalue().splitlines()), draws=False)
    said = " ".join(stop.words.say for stop in stops)
    assert (DONE in said, TRIED in said) == (is_deleted, not is_deleted)
