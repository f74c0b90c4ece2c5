"""Explaining an earlier scheduling attempt from the history of the store."""

import asyncio
from pathlib import Path
from typing import Any

import pytest

from kubesim.api.errors import NotFoundError
from kubesim.api.resources import PODS
from kubesim.cli.shared.scheduling_table import attempt_in_lines
from kubesim.cluster import SimCluster
from kubesim.history.recording import ATTEMPT
from kubesim.scheduler.config.file import parse_configuration
from kubesim.serve.control.scheduling import explain_schedule, list_attempts
from kubesim.sim import Record
from tests.decided import deciding
from tests.scheduler.extenders.test_extender import Answers, config
from tests.scheduler.plugins.test_volumes import create_claim, mounting, storage_class, volume
from tests.scheduler.test_decisions import CLAIM, named_node


def priority_class(name: str, value: int) -> dict[str, Any]:
    metadata = {"name": name}
    return {"apiVersion": "scheduling.k8s.io/v1", "kind": "PriorityClass", "metadata": metadata, "value": value}


def pod(name: str, cpu: str = "100m", *, labels: dict[str, str] | None = None, **spec: Any) -> dict[str, Any]:
    container = {"name": "c", "image": "nginx", "resources": {"requests": {"cpu": cpu}}}
    metadata = {"name": name, "namespace": "default", "labels": labels or {}}
    return {"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": {"containers": [container]} | spec}


def attempts(cluster: SimCluster) -> list[Record]:
    return [record for record in cluster.sim.trace.records if record.event == ATTEMPT]


@pytest.mark.cluster(nodes=3, seed=4)
async def test_a_reconstructed_attempt_matches_the_recorded_one(cluster: SimCluster) -> None:
    cluster.sim.trace.details.add(ATTEMPT)
    for name, value in (("low", 10), ("high", 1000)):
        await cluster.apply(priority_class(name, value))
    budget = {
        "apiVersion": "policy/v1", "kind": "PodDisruptionBudget", "metadata": {"name": "keep", "namespace": "default"},
        "spec": {"minAvailable": 1, "selector": {"matchLabels": {"app": "kept"}}},
    }  # fmt: skip
    await cluster.apply(budget)
    await cluster.kubectl.run("create deployment web --image=nginx --replicas=8")
    for number in range(3):
        label = {"app": "kept" if number == 0 else "other"}
        await cluster.apply(pod(f"low-{number}", "1500m", labels=label, priorityClassName="low"))
    await cluster.run_for(10)
    await cluster.apply(pod("high", "1800m", priorityClassName="high"))
    await cluster.apply(pod("picky", nodeSelector={"disk": "ssd"}))
    await cluster.run_for(60)
    await cluster.kubectl.run("label node node-2 disk=ssd")
    await cluster.kubectl.run("delete pod high --wait=false")
    await cluster.kubectl.run("scale deployment web --replicas=12")
    await cluster.run_for(60)
    seen = attempts(cluster)
    assert len(seen) > 18
    assert any("preemption" in record.fields["table"] for record in seen)
    for record in seen:
        namespace, _, name = record.fields["pod"].partition("/")
        story = await explain_schedule(cluster, namespace, name, record.fields["attempt"])
        found = next(one for one in story["attempts"] if one["t"] == round(record.time_ns / 1e9, 6))
        assert found["table"] == record.fields["table"], record.fields["pod"]


@pytest.mark.cluster(nodes=2, seed=1)
async def test_preemption_explains_the_victims_and_the_choice_of_the_node(cluster: SimCluster) -> None:
    for name, value in (("low", 10), ("mid", 100), ("high", 1000)):
        await cluster.apply(priority_class(name, value))
    for name, cpu, class_ in (("a", "1500m", "mid"), ("b", "1200m", "low"), ("c", "300m", "low")):
        await cluster.apply(pod(name, cpu, priorityClassName=class_))
        await cluster.run_for(5)
    await cluster.apply(pod("new", "1500m", priorityClassName="high"))
    await cluster.run_for(40)
    tried = await explain_schedule(cluster, "default", "new", 1)
    told = tried["attempts"][0]["table"]["preemption"]
    places = {name: (cluster.get(PODS, f"default/{name}") or cluster.all(PODS)[0]).object["spec"] for name in "ac"}
    assert places["a"]["nodeName"] != told["node"]
    by_node = {candidate["node"]: candidate for candidate in told["candidates"]}
    assert by_node[told["node"]] == {
        "node": told["node"],
        "victims": [{"pod": "default/b", "priority": 10}],
        "spared": [{"pod": "default/c", "priority": 10, "because": "there is room for both"}],
    }
    other = next(node for node in by_node if node != told["node"])
    assert told["because"] == f"lowest priority of the most important victim: {told['node']} before {other}"
    assert (told["considered"], told["helpable"]) == (2, 2)


@pytest.mark.cluster(nodes=1, seed=1)
async def test_an_unknown_pod_an_unknown_attempt_and_an_untried_pod_are_distinguished(cluster: SimCluster) -> None:
    with pytest.raises(
        NotFoundError, match='there is no Pod "x" in the namespace "default", and no scheduling attempt'
    ):
        await explain_schedule(cluster, "default", "x")
    await cluster.apply(pod("gated", schedulingGates=[{"name": "example.com/quota"}]))
    await cluster.apply(pod("web"))
    await cluster.run_for(5)
    assert await explain_schedule(cluster, "default", "gated") == {
        "pod": "default/gated", "node": "", "gates": ["example.com/quota"], "scheduler": "default-scheduler",
        "attempts": [],
    }  # fmt: skip
    with pytest.raises(NotFoundError, match='the Pod "gated" has no attempt 1; there has been no attempt yet'):
        await explain_schedule(cluster, "default", "gated", 1)
    with pytest.raises(NotFoundError, match='the Pod "web" has no attempt 7; the last is 1'):
        await explain_schedule(cluster, "default", "web", 7)
    assert list_attempts(cluster) == [{"pod": "default/web", "attempts": 1, "node": "node-1", "message": ""}]


@pytest.mark.cluster(nodes=1, seed=1)
async def test_a_deleted_pod_can_still_be_explained(cluster: SimCluster) -> None:
    for _ in range(2):
        await cluster.apply(pod("web", "1500m"))
        await cluster.run_for(5)
        await cluster.kubectl.run("delete pod web")
        await cluster.run_for(40)
    story = await explain_schedule(cluster, "default", "web")
    assert [attempt["chosen"] for attempt in story["attempts"]] == ["node-1"]
    assert story["attempts"][0]["t"] == attempts(cluster)[-1].time_ns / 1e9


@pytest.mark.cluster(nodes=1, seed=1)
async def test_the_summary_of_an_attempt_survives_compaction(cluster: SimCluster) -> None:
    await cluster.apply(pod("web"))
    await cluster.run_for(5)
    await cluster.etcd.compact(cluster.etcd.store.revision)
    attempt = (await explain_schedule(cluster, "default", "web"))["attempts"][0]
    assert "forgotten" in attempt
    assert (attempt["chosen"], attempt["feasible"]) == ("node-1", 1)


async def printed(cluster: SimCluster, name: str) -> str:
    """What `explain-schedule` prints about the Pod's last attempt."""
    return "\n".join(attempt_in_lines((await explain_schedule(cluster, "default", name))["attempts"][-1]))


async def assert_tables_are_reconstructed(cluster: SimCluster) -> None:
    for record in attempts(cluster):
        namespace, _, name = record.fields["pod"].partition("/")
        story = await explain_schedule(cluster, namespace, name, record.fields["attempt"])
        assert "error" in record.fields or story["attempts"][0]["table"] == record.fields["table"], name


@pytest.mark.cluster(nodes=1, seed=1)
async def test_a_retry_is_explained_with_the_pvc_that_caused_it(cluster: SimCluster) -> None:
    cluster.sim.trace.details.add(ATTEMPT)
    await cluster.apply(pod("web", volumes=CLAIM))
    await cluster.run_for(5)
    spec = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
    await cluster.apply(
        {"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": "data"}, "spec": spec}
    )
    await cluster.run_for(5)
    assert len(attempts(cluster)) > 1
    await assert_tables_are_reconstructed(cluster)


@pytest.mark.cluster(nodes=2, seed=1)
async def test_a_nomination_counts_before_it_is_stored(cluster: SimCluster) -> None:
    cluster.sim.trace.details.add(ATTEMPT)
    await cluster.apply(priority_class("high", 1000))
    for name in "ab":
        await cluster.apply(pod(name, "1500m"))
    await cluster.run_for(5)
    await asyncio.gather(*(cluster.apply(pod(name, "1500m", priorityClassName="high")) for name in "cde"))
    await cluster.run_for(5)
    await assert_tables_are_reconstructed(cluster)


@pytest.mark.cluster(nodes=2, seed=1)
async def test_a_pod_that_names_its_node_is_not_called_nominated(cluster: SimCluster) -> None:
    await cluster.apply(pod("agent", affinity=named_node("node-2")))
    await cluster.run_for(1)
    assert "nominated" not in await printed(cluster, "agent")


@pytest.mark.cluster(nodes=10, seed=1)
async def test_the_search_order_of_the_nodes_is_reconstructed(cluster: SimCluster) -> None:
    """A list returns node-10 before node-2."""
    cluster.sim.trace.details.add(ATTEMPT)
    for name in "ab":
        await cluster.apply(pod(name))
    await cluster.run_for(1)
    await assert_tables_are_reconstructed(cluster)


async def test_a_profile_without_score_plugins_takes_the_first_feasible_node(tmp_path: Path) -> None:
    header = {"apiVersion": "kubescheduler.config.k8s.io/v1", "kind": "KubeSchedulerConfiguration"}
    profiles = [{"plugins": {"score": {"disabled": [{"name": "*"}]}}}]
    async with SimCluster(2, scheduler=parse_configuration(header | {"profiles": profiles}, tmp_path)) as cluster:
        await cluster.apply(pod("web"))
        await cluster.run_for(1)
        assert await printed(cluster, "web") == (
            "node-1 is chosen: the profile has no Score plugins, so the search stops at the first feasible node."
        )
        deciding(cluster.sim, "Pod default/web", "scheduler.first-feasible")


async def test_the_table_has_the_rejections_and_scores_of_an_extender() -> None:
    answers = Answers(filter={"NodeNames": ["node-2", "node-3"]}, prioritize=[{"Host": "node-3", "Score": 10}])
    async with SimCluster(3, scheduler=config(answers, node_cache_capable=True)) as cluster:
        await cluster.apply(pod("web"))
        await cluster.run_for(1)
        text = await printed(cluster, "web")
        assert "node-1 is filtered out (extender)" in text
        assert "node-3 is chosen with" in text


async def test_an_extender_may_reject_nodes_without_a_reason() -> None:
    async with SimCluster(1, scheduler=config(Answers(filter={"NodeNames": []}), node_cache_capable=True)) as cluster:
        await cluster.apply(pod("web"))
        await cluster.run_for(1)
        deciding(cluster.sim, "Pod default/web", "scheduler.plugin-rejected", plugin="extender", others="")


@pytest.mark.cluster(nodes=2, seed=1)
async def test_a_nomination_ends_before_that_is_stored(cluster: SimCluster) -> None:
    cluster.sim.trace.details.add(ATTEMPT)
    await cluster.apply(pod("first", "64", schedulingGates=[{"name": "example.com/wait"}]))
    nomination = {"status": {"nominatedNodeName": "node-1"}}
    await cluster.client.patch(PODS, "first", nomination, "default", subresource="status")
    await cluster.run_for(1)
    cluster.faults.slow("scheduler", "apiserver", 0.1)
    await cluster.client.merge_patch(PODS, "first", {"spec": {"schedulingGates": None}}, "default")
    await cluster.apply(pod("second"))
    await cluster.run_for(2)
    await assert_tables_are_reconstructed(cluster)


@pytest.mark.cluster(nodes=2, seed=1)
async def test_a_reserved_volume_counts_before_its_binding_is_stored(cluster: SimCluster) -> None:
    cluster.sim.trace.details.add(ATTEMPT)
    await cluster.apply(storage_class("local"))
    for name, node in (("a", "node-1"), ("b", "node-2")):
        await cluster.apply(volume(name, node=node, storageClassName="local", hostPath={"path": "/data"}))
        await create_claim(cluster, name, "local")
    await cluster.run_for(2)
    await asyncio.gather(*(cluster.apply(pod(name, **mounting(name[0]))) for name in ("a1", "a2", "b")))
    await cluster.run_for(3)
    await assert_tables_are_reconstructed(cluster)
