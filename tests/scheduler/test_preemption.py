"""Preemption on a whole cluster, as seen by the victims, the watchers and the preemptor."""

import asyncio
from typing import Any

import pytest

from kubesim.api.resources import EVENTS, PODS, PRIORITY_CLASSES
from kubesim.cluster import SimCluster
from kubesim.history.recording import Change
from kubesim.scheduler.config.configuration import Profile, SchedulerConfiguration
from kubesim.scheduler.framework.interface import PermitPlugin
from kubesim.scheduler.framework.status import SUCCESS, WAIT, Status
from kubesim.scheduler.plugins.registry import DEFAULT_PLUGINS, Registration
from kubesim.sim import Simulation, Tasks
from kubesim.why import ClusterHistory, why
from tests.decided import deciding
from tests.scheduler.conftest import make_node, make_pod
from tests.scheduler.extenders.test_extender import Answers, config, keep
from tests.scheduler.test_scheduler import bench


def priority_class(name: str, value: int) -> dict[str, Any]:
    return {
        "apiVersion": "scheduling.k8s.io/v1",
        "kind": "PriorityClass",
        "metadata": {"name": name},
        "value": value,
    }


def pod(name: str, cpu: str, class_: str, *, grace: int = 30) -> dict[str, Any]:
    container = {"name": "c", "image": "nginx", "resources": {"requests": {"cpu": cpu}}}
    spec = {"priorityClassName": class_, "containers": [container], "terminationGracePeriodSeconds": grace}
    return {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name, "namespace": "default"}, "spec": spec}


async def fill(cluster: SimCluster, *pods: dict[str, Any]) -> None:
    for name, value in (("low", 10), ("mid", 100), ("high", 1000)):
        await cluster.apply(priority_class(name, value))
    for each in pods:
        await cluster.apply(each)
    await cluster.run_for(20)


def seen(cluster: SimCluster, reason: str) -> list[tuple[str, str]]:
    return [
        (stored.object["involvedObject"]["name"], stored.object["message"])
        for stored in cluster.all(EVENTS)
        if stored.object["reason"] == reason and stored.object["involvedObject"].get("kind") == "Pod"
    ]


@pytest.mark.cluster(nodes=1, seed=1)
async def test_the_lowest_priority_pod_is_preempted_and_the_preemptor_is_scheduled(cluster: SimCluster) -> None:
    await fill(cluster, pod("low", "1", "low"), pod("mid", "900m", "mid"))
    told: list[str] = []

    def note(change: Change) -> None:
        if change.new is not None and change.new.key == "default/high":
            told.append(change.new.object["status"].get("nominatedNodeName", ""))

    cluster.observer.listen(note)
    await cluster.apply(pod("high", "1", "high"))
    await cluster.run_for(40)
    high = cluster.get(PODS, "default/high")
    assert high is not None
    assert high.object["spec"]["nodeName"] == "node-1"
    assert "node-1" in told
    assert told[-1] == ""  # A promise that is kept is not one any more.
    assert cluster.get(PODS, "default/low") is None
    assert cluster.get(PODS, "default/mid") is not None
    assert seen(cluster, "Preempted") == [("low", f"Preempted by pod {high.uid} on node node-1")]
    ((name, message),) = seen(cluster, "FailedScheduling")
    assert name == "high"
    assert message == (
        "0/1 nodes are available: 1 Insufficient cpu. "
        "preemption: found a potential placement for pod on node node-1, preempting 1 victims"
    )


@pytest.mark.cluster(nodes=1, seed=1)
async def test_a_preemptor_does_not_take_the_place_of_a_nominated_pod_of_equal_priority(cluster: SimCluster) -> None:
    await fill(cluster, pod("low", "1900m", "low"))
    await cluster.apply(pod("first", "1500m", "high"))
    await cluster.apply(pod("second", "1500m", "high"))
    await cluster.run_for(60)
    placed = {stored.name: stored.object["spec"].get("nodeName") for stored in cluster.all(PODS)}
    assert placed["first"] == "node-1"
    assert placed["second"] is None


@pytest.mark.cluster(nodes=1, seed=1)
async def test_a_higher_priority_pod_takes_over_a_nominated_node(cluster: SimCluster) -> None:
    await fill(cluster, pod("low", "1900m", "low"))
    await cluster.apply(pod("mid", "1500m", "mid"))
    await cluster.apply(pod("high", "1500m", "high"))
    await cluster.run_for(60)
    placed = {stored.name: stored.object["spec"].get("nodeName") for stored in cluster.all(PODS)}
    assert placed["high"] == "node-1"
    assert placed["mid"] is None
    mid = cluster.get(PODS, "default/mid")
    assert mid is not None
    assert "nominatedNodeName" not in mid.object["status"]


async def assert_low_is_preempted_in_memory(cluster: SimCluster, error: str) -> None:
    await cluster.apply(pod("high", "1500m", "high"))
    await cluster.run_for(5)
    placed = {stored.name: stored.object["spec"].get("nodeName") for stored in cluster.all(PODS)}
    assert placed == {"high": "node-1", "low": None}
    ((_, message),) = seen(cluster, "Preempted")
    assert message.endswith("on node node-1 (in kube-scheduler memory).")
    assert ("low", error) in seen(cluster, "FailedScheduling")
    deciding(cluster.sim, "Pod default/low", "preemption.victim.requeued", preemptor="high")
    assert "tried to delete" not in " ".join(why(ClusterHistory(cluster), PODS, "default/low").said)


@pytest.mark.cluster(nodes=1, seed=1)
async def test_a_victim_that_waits_for_its_volume_is_requeued_instead_of_deleted(cluster: SimCluster) -> None:
    storage_class = {"provisioner": "example.com/disk", "volumeBindingMode": "WaitForFirstConsumer"}
    spec = {"storageClassName": "late", "accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
    low = pod("low", "1500m", "low")
    low["spec"]["volumes"] = [{"name": "data", "persistentVolumeClaim": {"claimName": "data"}}]
    await fill(
        cluster,
        {"apiVersion": "storage.k8s.io/v1", "kind": "StorageClass", "metadata": {"name": "late"}, **storage_class},
        {"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": "data"}, "spec": spec},
        low,
    )
    error = 'running PreBind plugin "VolumeBinding": preempted by DefaultPreemption'
    await assert_low_is_preempted_in_memory(cluster, error)


async def test_a_victim_that_waits_for_a_permit_plugin_is_requeued_instead_of_deleted() -> None:
    class Gang(PermitPlugin):
        name = "Gang"

        def permit(self, state: Any, pod: Any, node: str) -> tuple[Status, float]:
            return (WAIT if pod.name == "low" else SUCCESS), 600

    profile = Profile(plugins=(*DEFAULT_PLUGINS, Registration("Gang", Gang)))
    async with SimCluster(1, scheduler=SchedulerConfiguration(profiles=(profile,))) as cluster:
        await fill(cluster, pod("low", "1500m", "low"))
        await assert_low_is_preempted_in_memory(cluster, "waiting on permit for pod: preempted")


async def test_a_node_that_only_an_extender_rejects_is_not_a_candidate() -> None:
    answers = Answers(filter=keep("node-1"))
    async with SimCluster(1, scheduler=config(answers)) as cluster:
        await fill(cluster, pod("low", "100m", "low"))
        answers.answers["filter"] = keep()
        await cluster.apply(pod("high", "100m", "high"))
        await cluster.run_for(1)
        _, message = seen(cluster, "FailedScheduling")[0]
        assert message.endswith('preemption: expected at least one victim pod on node "node-1"')
        assert cluster.sim.decisions.latest("Pod default/high", "preemption") is None


async def test_a_preemption_that_a_lost_lease_interrupted_is_retried(sim: Simulation) -> None:
    async with bench(sim, run_scheduler=False) as cluster, Tasks("test") as tasks:
        send = cluster.transport.request
        connected = asyncio.Event()
        connected.set()

        async def request(request: Any) -> Any:
            await connected.wait()
            return await send(request)

        cluster.transport.request = request  # type: ignore[method-assign]
        tasks.spawn(cluster.make_scheduler(SchedulerConfiguration()).run(), "scheduler")
        await cluster.add_node(make_node("n1"))
        await cluster.admin.create(PRIORITY_CLASSES, priority_class("high", 1000))
        await cluster.add_pod(make_pod("low", requests={"cpu": "3"}, terminationGracePeriodSeconds=0))
        await asyncio.sleep(1)
        connected.clear()
        await cluster.admin.create(PODS, pod("high", "3", "high"))
        await asyncio.sleep(20)
        connected.set()
        await asyncio.sleep(20)
        assert await cluster.nodes_of("high") == ["n1"]


@pytest.mark.cluster(nodes=1, seed=1)
async def test_a_victim_that_cannot_be_deleted_does_not_stop_the_clock(cluster: SimCluster) -> None:
    head = {"apiVersion": "admissionregistration.k8s.io/v1", "metadata": {"name": "keep"}}
    rule = {"apiGroups": [""], "apiVersions": ["v1"], "operations": ["DELETE"], "resources": ["pods"]}
    policy = {"matchConstraints": {"resourceRules": [rule]}, "validations": [{"expression": "false"}]}
    binding = {"policyName": "keep", "validationActions": ["Deny"]}
    await fill(
        cluster,
        pod("low", "1500m", "low"),
        head | {"kind": "ValidatingAdmissionPolicy", "spec": policy},
        head | {"kind": "ValidatingAdmissionPolicyBinding", "spec": binding},
    )
    await cluster.apply(pod("high", "1500m", "high"))
    await cluster.run_for(2.5)
    assert sum(record.event == "preemption_failed" for record in cluster.sim.trace.records) == 3
    assert "failed expression" in " ".join(why(ClusterHistory(cluster), PODS, "default/high").said)
    await cluster.kubectl.run("delete validatingadmissionpolicybinding keep")
    await cluster.run_for(5)
    assert [(each.name, each.object["spec"]["nodeName"]) for each in cluster.all(PODS)] == [("high", "node-1")]
