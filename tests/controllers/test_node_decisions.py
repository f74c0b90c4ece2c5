"""The decisions of the node lifecycle controller, the taint eviction controller and the Pod garbage collector."""

from kubesim.api.errors import ForbiddenError
from kubesim.api.resources import NODES, PODS
from kubesim.controllers import pod_gc
from kubesim.controllers.node_lifecycle import NodeLifecycleController
from kubesim.controllers.pod_gc import PodGarbageCollector
from kubesim.controllers.taint_eviction import TaintEvictionController
from tests.decided import decided, deciding

CONTROLLERS = (NodeLifecycleController, TaintEvictionController, PodGarbageCollector)
UNREACHABLE = "node.kubernetes.io/unreachable"
WEB = "Pod default/web"


async def add_nodes(cluster, names):
    for name in names:
        await cluster.node(name)


async def taint(cluster, node, *keys):
    taints = [{"key": key, "effect": "NoExecute"} for key in keys]
    await cluster.client.merge_patch(NODES, node, {"spec": {"taints": taints or None}})


async def test_each_stage_of_a_node_failure_names_its_deadline(sim, plane):
    async with plane(sim, CONTROLLERS) as cluster:
        await add_nodes(cluster, "ab")
        await cluster.pod("web", "a", ready="True")
        await cluster.pod("agent", "a", ready="True", tolerations=[{"operator": "Exists"}])
        await cluster.at(22)
        cluster.crash("a")
        await cluster.at(45)
        overdue = deciding(sim, "Node a", "node.heartbeat.overdue", grace_seconds=50)
        assert deciding(sim, WEB, "node.pod.heartbeat-overdue").decision.waits_for == ("Node a",)
        await cluster.at(100)
        assert decided(sim, "Node a", "node.heartbeat.grace-period-expired").time_ns == overdue.until_ns
        deciding(sim, "Node a", "node.heartbeat.unreachable")
        deciding(sim, "Node a", "node.no-execute.add", taint=UNREACHABLE)
        deciding(sim, "Node a", "node.no-schedule.conditions", taints=[UNREACHABLE])
        deciding(sim, WEB, "node.pod.node-not-ready", ready="Unknown")
        deciding(sim, WEB, "node.pod-readiness.mark-not-ready", node="a")
        deciding(sim, "Pod default/agent", "taint-eviction.tolerates-node-failure", taints=[UNREACHABLE])
        countdown = deciding(sim, WEB, "taint-eviction.countdown", seconds=300, taint=UNREACHABLE)
        await cluster.at(400)
        assert deciding(sim, WEB, "taint-eviction.toleration-expired").time_ns == countdown.until_ns
        deciding(sim, WEB, "pod-gc.kubelet-unreachable", node="a")
        count = sim.decisions.count
        await cluster.at(500)
        assert sim.decisions.count == count
        await cluster.post_status("a")
        await cluster.at(507)
        deciding(sim, "Node a", "node.heartbeat.on-time")
        deciding(sim, "Node a", "node.no-execute.recovered")
        deciding(sim, "Node a", "node.no-schedule.none")
        deciding(sim, WEB, "node.pod.cleared")
        deciding(sim, WEB, "pod-gc.not-waiting")
        deciding(sim, "Pod default/agent", "taint-eviction.taint-removed")


async def test_evictions_are_rate_limited_and_then_paused(sim, plane):
    async with plane(sim, CONTROLLERS) as cluster:
        await add_nodes(cluster, "abcd")
        await cluster.at(2)
        cluster.crash("a", "b")
        await cluster.at(80)
        queued = decided(sim, "Node b", "node.no-execute.rate-limited", interval_seconds=10)
        assert abs(deciding(sim, "Node b", "node.no-execute.add").time_ns - queued.until_ns) < 1e9
        cluster.crash("c")
        await cluster.at(150)
        deciding(sim, "Node c", "node.no-execute.partial-disruption", not_ready=3, nodes=4)
        cluster.crash("d")
        await cluster.at(220)
        for name in "abcd":
            deciding(sim, f"Node {name}", "node.no-execute.full-disruption")


async def test_a_cordon_and_a_leftover_taint(sim, plane):
    async with plane(sim, CONTROLLERS) as cluster:
        await cluster.at(1)
        await cluster.node("a")
        await taint(cluster, "a", UNREACHABLE)
        await cluster.client.merge_patch(NODES, "a", {"spec": {"unschedulable": True}})
        await cluster.at(6)
        deciding(sim, "Node a", "node.no-schedule.cordoned")
        decided(sim, "Node a", "node.no-execute.reset")
        await cluster.client.merge_patch(NODES, "a", {"spec": {"unschedulable": None, "taints": None}})
        await cluster.at(7)
        deciding(sim, "Node a", "node.no-schedule.none")


async def test_the_taint_that_is_not_tolerated_is_named(sim, plane, monkeypatch):
    async with plane(sim, CONTROLLERS) as cluster:
        await add_nodes(cluster, "ab")
        await cluster.pod("web", "a", tolerations=[{"key": "gpu", "operator": "Exists"}])
        await cluster.pod("guarded", "b")
        await taint(cluster, "a", "gpu")
        await cluster.at(1)
        deciding(sim, WEB, "taint-eviction.tolerated", taints=["gpu"])
        await taint(cluster, "a", "gpu", "repair")
        await cluster.at(2)
        deciding(sim, WEB, "taint-eviction.not-tolerated", taint="repair")

        async def deny(*_args, **_options):
            raise ForbiddenError("denied")

        monkeypatch.setattr(cluster.manager.controllers[1].client, "delete", deny)
        await taint(cluster, "b", "repair")
        await cluster.at(3)
        deciding(sim, "Pod default/guarded", "taint-eviction.delete-failed", attempts=5)


async def test_the_pod_garbage_collector_gives_the_reason_for_each_deletion(sim, plane, monkeypatch):
    monkeypatch.setattr(pod_gc, "TERMINATED_PODS_MAX", 0)
    async with plane(sim, [PodGarbageCollector]) as cluster:
        await add_nodes(cluster, "ab")
        await cluster.node("off", ready="Unknown", beating=False)
        await taint(cluster, "off", "node.kubernetes.io/out-of-service")
        for name, node in {"web": "a", "done": "b", "stuck": "off", "pending": ""}.items():
            await cluster.pod(name, node)
        await cluster.pod_status("done", "False", phase="Succeeded")
        await cluster.client.merge_patch(PODS, "pending", {"metadata": {"finalizers": ["example.com/x"]}}, "default")
        await cluster.client.delete(PODS, "pending", "default")
        await cluster.client.delete(PODS, "stuck", "default")
        await cluster.at(5)
        await cluster.client.delete(NODES, "a")
        await cluster.at(6)
        missing = deciding(sim, WEB, "pod-gc.node-missing", node="a")
        await cluster.at(61)
        assert deciding(sim, WEB, "pod-gc.node-deleted").time_ns == missing.until_ns
        decided(sim, "Pod default/done", "pod-gc.threshold", limit=0)
        decided(sim, "Pod default/stuck", "pod-gc.out-of-service", node="off")
        decided(sim, "Pod default/pending", "pod-gc.unscheduled")


async def test_a_force_deleted_pod_with_a_finalizer_no_longer_waits_for_its_node(sim, plane):
    async with plane(sim, [PodGarbageCollector]) as cluster:
        await cluster.pod("web", "missing")
        await cluster.client.merge_patch(PODS, "web", {"metadata": {"finalizers": ["example.com/x"]}}, "default")
        for second in (65, 85):
            await cluster.at(second)
            deciding(sim, WEB, "pod-gc.node-deleted")
        assert len(cluster.sent("delete", PODS)) == 1
