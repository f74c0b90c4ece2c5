"""Tests of the housekeeping controllers when the network between them and the apiserver fails."""

from typing import Any

from kubesim.api.resources import LEASES, NODES, PODS
from kubesim.controllers.node_lifecycle.controller import NodeLifecycleController
from kubesim.controllers.pod_gc import PodGarbageCollector
from kubesim.controllers.taint_eviction import TaintEvictionController
from kubesim.sim import Simulation
from tests.decided import decided, deciding

UNREACHABLE = {"key": "node.kubernetes.io/unreachable", "effect": "NoExecute"}


def ready(node: dict[str, Any]) -> str:
    return next((c["status"] for c in (node.get("status") or {}).get("conditions") or () if c["type"] == "Ready"), "")


def cut(sim: Simulation, source: str, *, off: bool = True) -> None:
    """Nothing that `source` says arrives."""
    sim.network.link(source, "apiserver").partitioned = off
    sim.network.tidy()


async def test_a_controller_with_a_stalled_watch_marks_no_node_unknown_until_its_cache_has_caught_up(
    sim: Simulation, plane: Any
) -> None:
    async with plane(sim, (NodeLifecycleController,)) as cluster:
        for name in ("node-1", "node-2"):
            await cluster.node(name)
        await cluster.at(12)
        cluster.crash("node-2")
        await cluster.freeze_caches(100)
        await cluster.at(110)
        assert cluster.sent("get", LEASES) == [65]
        for name in ("node-1", "node-2"):
            deciding(sim, f"Node {name}", "node.heartbeat.lease-cache-stale")
        await cluster.at(200)
        assert cluster.story("node-1", ready)[-1] == (0, "True")
        assert cluster.story("node-2", ready)[-1] == (115, "Unknown")
        deciding(sim, "Node node-1", "node.heartbeat.on-time")


async def test_a_node_is_not_marked_unknown_while_its_lease_cannot_be_read(sim: Simulation, plane: Any) -> None:
    async with plane(sim, (NodeLifecycleController,)) as cluster:
        await cluster.node("node-1")
        await cluster.at(12)
        cluster.crash("node-1")
        cluster.refuse("get", LEASES, 2)
        await cluster.at(100)
        assert cluster.sent("get", LEASES) == [65, 70, 75]
        assert cluster.story("node-1", ready)[-1] == (75, "Unknown")
        decided(sim, "Node node-1", "node.heartbeat.lease-unreadable")


async def test_a_lease_that_has_changed_without_a_renewal_keeps_a_failed_node_ready_until_it_is_deleted(
    sim: Simulation, plane: Any
) -> None:
    """As upstream, which compares the live Lease with the last one that had a later renewTime."""
    async with plane(sim, (NodeLifecycleController,)) as cluster:
        await cluster.node("node-1")
        await cluster.at(17)
        cluster.crash("node-1")
        await cluster.client.merge_patch(LEASES, "node-1", {"metadata": {"labels": {"a": "b"}}}, "kube-node-lease")
        await cluster.at(201)
        deciding(sim, "Node node-1", "node.heartbeat.lease-not-later")
        await cluster.client.delete(LEASES, "node-1", "kube-node-lease")
        await cluster.at(210)
        assert cluster.story("node-1", ready)[-1] == (205, "Unknown")


async def test_a_failed_node_is_marked_unknown_once_the_apiserver_is_reachable_again(
    sim: Simulation, plane: Any
) -> None:
    async with plane(sim, (NodeLifecycleController,)) as cluster:
        for name in ("node-1", "node-2", "node-3"):
            await cluster.node(name)
        await cluster.at(41)
        cluster.crash("node-1")
        cut(sim, "node-controller")
        await cluster.at(300)
        assert ready(await cluster.get(NODES, "node-1")) == "True"
        cut(sim, "node-controller", off=False)
        await cluster.at(400)
        assert ready(await cluster.get(NODES, "node-1")) == "Unknown"


async def test_an_eviction_is_retried_when_the_apiserver_is_unreachable(sim: Simulation, plane: Any) -> None:
    """A request without a response times out after 30 s. The controller makes at most five attempts."""
    async with plane(sim, (TaintEvictionController,)) as cluster:
        await cluster.node("node-1")
        await cluster.pod("web-1", "node-1", ready="True")
        await cluster.client.merge_patch(NODES, "node-1", {"spec": {"taints": [UNREACHABLE]}})
        await cluster.at(299)
        cut(sim, "taint-eviction-controller")
        await cluster.at(350)
        cut(sim, "taint-eviction-controller", off=False)
        await cluster.at(400)
        story = cluster.story("web-1", lambda pod: "deletionTimestamp" in pod["metadata"])
        assert story[-1] == (360.02, True)


async def test_pod_gc_deletes_orphaned_pods_only_after_the_apiserver_confirms_the_node_is_gone(
    sim: Simulation, plane: Any
) -> None:
    async with plane(sim, (PodGarbageCollector,)) as cluster:
        await cluster.node("node-1", beating=False)
        await cluster.pod("web-1", "node-1", ready="True")
        await cluster.client.delete(NODES, "node-1")
        await cluster.at(30)
        cut(sim, "pod-garbage-collector")
        await cluster.at(200)
        assert (await cluster.get(PODS, "web-1"))["status"]["phase"] == "Running"
        cut(sim, "pod-garbage-collector", off=False)
        await cluster.at(400)
        assert await cluster.names(PODS) == []
