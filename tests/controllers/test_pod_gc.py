"""Tests of kubesim.controllers.pod_gc, against a real apiserver."""

from typing import Any

import pytest

from kubesim.api.resources import NODES, PODS
from kubesim.controllers.pod_gc import PodGarbageCollector
from kubesim.sim import Simulation

CONTROLLERS = (PodGarbageCollector,)


def fate(pod: dict[str, Any]) -> str:
    return "deleting" if "deletionTimestamp" in pod["metadata"] else pod["status"]["phase"]


async def test_pods_of_a_deleted_node_are_collected_after_forty_seconds_of_quarantine(
    sim: Simulation, plane: Any
) -> None:
    """The run at 20 s finds the node missing. The run at 60 s is the first one after the quarantine."""
    async with plane(sim, CONTROLLERS) as cluster:
        await cluster.node("node-1")
        await cluster.pod("web-1", "node-1", ready="True")
        await cluster.at(12)
        await cluster.client.delete(NODES, "node-1")
        await cluster.at(100)
        assert cluster.story("web-1", fate)[-3:] == [(60.0, "Failed"), (60.0, "deleting"), (60.0, None)]
        (failed,) = [
            s.object for _, _, s in cluster.seen if s.name == "web-1" and s.object["status"]["phase"] == "Failed"
        ][:1]
        condition = failed["status"]["conditions"][-1]
        assert (condition["reason"], condition["message"]) == ("DeletionByPodGC", "PodGC: node no longer exists")


async def test_a_node_that_comes_back_in_time_keeps_its_pods(sim: Simulation, plane: Any) -> None:
    """The quarantine allows for stale caches and for kubelets that register again."""
    async with plane(sim, CONTROLLERS) as cluster:
        await cluster.node("node-1", beating=False)
        await cluster.pod("web-1", "node-1", ready="True")
        await cluster.at(12)
        await cluster.client.delete(NODES, "node-1")
        await cluster.at(50)
        await cluster.node("node-1", beating=False)
        await cluster.at(200)
        assert fate(await cluster.get(PODS, "web-1")) == "Running"


async def test_a_terminating_pod_that_never_had_a_node_is_marked_failed(sim: Simulation, plane: Any) -> None:
    """No kubelet will report its final phase. A scheduled Pod is left to its kubelet."""
    async with plane(sim, CONTROLLERS) as cluster:
        await cluster.node("node-1")
        for name, node in (("unbound", ""), ("bound", "node-1")):
            await cluster.pod(name, node, ready="True")
            await cluster.client.merge_patch(PODS, name, {"metadata": {"finalizers": ["example.com/hold"]}}, "default")
            await cluster.client.delete(PODS, name, "default")
        await cluster.at(200)
        assert (await cluster.get(PODS, "unbound"))["status"]["phase"] == "Failed"
        assert (await cluster.get(PODS, "bound"))["status"]["phase"] == "Running"


async def test_terminating_pods_on_an_out_of_service_node_are_force_deleted(sim: Simulation, plane: Any) -> None:
    async with plane(sim, CONTROLLERS) as cluster:
        await cluster.node("node-1", ready="Unknown")
        await cluster.pod("db-0", "node-1", ready="True")
        await cluster.client.delete(PODS, "db-0", "default")
        await cluster.at(50)
        assert fate(await cluster.get(PODS, "db-0")) == "deleting"
        taint = {"key": "node.kubernetes.io/out-of-service", "effect": "NoExecute", "value": "nodeshutdown"}
        await cluster.client.merge_patch(NODES, "node-1", {"spec": {"taints": [taint]}})
        await cluster.at(61)
        assert "db-0" not in await cluster.names(PODS)
        assert cluster.story("db-0", fate)[-1] == (60.0, None)


async def test_a_node_that_only_the_cache_lacks_keeps_its_pods(sim: Simulation, plane: Any) -> None:
    async with plane(sim, CONTROLLERS) as cluster:
        await cluster.pod("web", "late")
        await cluster.freeze_caches(200)
        await cluster.node("late", beating=False)
        await cluster.at(150)
        assert cluster.sent("get", NODES)
        assert await cluster.names(PODS) == ["web"]


async def test_a_collected_pod_reports_its_generation_as_observed(sim: Simulation, plane: Any) -> None:
    async with plane(sim, CONTROLLERS) as cluster:
        await cluster.pod("web", "missing")
        await cluster.at(70)
        assert await cluster.names(PODS) == []
        status = cluster.seen[-1][2].object["status"]
        assert (status["phase"], status["observedGeneration"]) == ("Failed", 1)


@pytest.mark.parametrize(("verb", "resource"), [("get", NODES), ("patch", PODS), ("delete", PODS)])
async def test_a_failed_collection_is_repeated_after_another_quarantine(sim, plane, verb, resource):
    async with plane(sim, CONTROLLERS) as cluster:
        await cluster.at(1)
        await cluster.pod("web", "missing")
        cluster.refuse(verb, resource)
        await cluster.at(130)
        assert cluster.story("web", fate)[-1] == (100, None)
