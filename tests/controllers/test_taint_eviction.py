"""Tests of kubesim.controllers.taint_eviction, against a real apiserver."""

from typing import Any

from kubesim.api.resources import NODES, PODS
from kubesim.controllers.taint_eviction import TaintEvictionController
from kubesim.sim import Simulation

CONTROLLERS = (TaintEvictionController,)
UNREACHABLE = {"key": "node.kubernetes.io/unreachable", "effect": "NoExecute"}
FOREVER = {"key": "node.kubernetes.io/unreachable", "operator": "Exists", "effect": "NoExecute"}


async def taint(cluster: Any, node: str, *taints: dict[str, str]) -> None:
    await cluster.client.merge_patch(NODES, node, {"spec": {"taints": list(taints) or None}})


def is_leaving(pod: dict[str, Any]) -> bool:
    return "deletionTimestamp" in pod["metadata"]


async def test_a_pod_is_evicted_exactly_three_hundred_seconds_after_the_taint(sim: Simulation, plane: Any) -> None:
    """The 300 s come from the default toleration that admission adds to every Pod."""
    async with plane(sim, CONTROLLERS) as cluster:
        await cluster.node("node-1")
        await cluster.pod("web-1", "node-1", ready="True")
        await cluster.at(10.25)
        await taint(cluster, "node-1", UNREACHABLE)
        await cluster.at(320)
        assert cluster.story("web-1", is_leaving)[-1] == (310.25, True)
        assert await cluster.events("TaintManagerEviction") == [
            ("web-1", "Normal", "Marking for deletion Pod default/web-1", 1)
        ]


async def test_a_pod_gets_the_disruption_target_condition_before_it_is_deleted(sim: Simulation, plane: Any) -> None:
    async with plane(sim, CONTROLLERS) as cluster:
        await cluster.node("node-1")
        await cluster.pod("web-1", "node-1", ready="True")
        await taint(cluster, "node-1", UNREACHABLE)
        await cluster.at(301)
        versions = [stored.object for _, verb, stored in cluster.seen if stored.name == "web-1"][-2:]
        condition = versions[0]["status"]["conditions"][-1]
        assert [is_leaving(version) for version in versions] == [False, True]
        assert condition == {
            "type": "DisruptionTarget",
            "observedGeneration": 1,
            "status": "True",
            "lastTransitionTime": "2024-01-13T09:05:00Z",
            "reason": "DeletionByTaintManager",
            "message": "Taint manager: deleting due to NoExecute taint",
        }
        assert versions[1]["metadata"]["deletionGracePeriodSeconds"] == 30


async def test_the_cause_of_an_eviction_is_the_taint(sim: Simulation, plane: Any) -> None:
    async with plane(sim, CONTROLLERS) as cluster:
        await cluster.node("node-1")
        await cluster.pod("web-1", "node-1", ready="True")
        await taint(cluster, "node-1", UNREACHABLE)
        tainted = (await cluster.client.get(NODES, "node-1")).revision
        await cluster.at(301)
        deleted = (await cluster.client.get(PODS, "web-1", "default")).revision
        assert sim.trace.origins[deleted].causes == (tainted,)


async def test_removing_the_taint_in_time_cancels_the_eviction(sim: Simulation, plane: Any) -> None:
    async with plane(sim, CONTROLLERS) as cluster:
        await cluster.node("node-1")
        await cluster.pod("web-1", "node-1", ready="True")
        await taint(cluster, "node-1", UNREACHABLE)
        await cluster.at(299)
        await taint(cluster, "node-1")
        await cluster.at(400)
        assert not is_leaving(await cluster.get(PODS, "web-1"))
        assert await cluster.events("TaintManagerEviction") == [
            ("web-1", "Normal", "Cancelling deletion of Pod default/web-1", 1)
        ]


async def test_a_pod_that_tolerates_forever_stays_and_one_without_toleration_is_evicted_at_once(
    sim: Simulation, plane: Any
) -> None:
    async with plane(sim, CONTROLLERS) as cluster:
        await cluster.node("node-1")
        await cluster.pod("agent", "node-1", ready="True", tolerations=[FOREVER])
        await cluster.pod("web-1", "node-1", ready="True")
        await cluster.at(1)
        await taint(cluster, "node-1", UNREACHABLE)
        await cluster.at(5)
        await taint(cluster, "node-1", UNREACHABLE, {"key": "maintenance", "effect": "NoExecute", "value": "now"})
        await cluster.at(6)
        assert cluster.story("agent", is_leaving)[-1] == (5.0, True)
        assert cluster.story("web-1", is_leaving)[-1] == (5.0, True)
        await cluster.at(400)
        messages = [
            (about, message.split()[0]) for about, _, message, _ in await cluster.events("TaintManagerEviction")
        ]
        assert messages == [("agent", "Marking"), ("web-1", "Cancelling"), ("web-1", "Marking")]


async def test_the_toleration_time_starts_when_the_pod_arrives_on_a_tainted_node(sim: Simulation, plane: Any) -> None:
    async with plane(sim, CONTROLLERS) as cluster:
        await cluster.node("node-1")
        await taint(cluster, "node-1", UNREACHABLE)
        await cluster.at(100)
        await cluster.pod("late", "node-1", ready="True")
        await cluster.pod("gone", "node-1", ready="True")
        await cluster.at(150)
        await cluster.client.delete(PODS, "gone", "default", grace_period_seconds=0)
        await cluster.at(500)
        assert cluster.story("late", is_leaving)[-1] == (400.0, True)
        assert [m for _, _, m, _ in await cluster.events("TaintManagerEviction")] == [
            "Cancelling deletion of Pod default/gone",
            "Marking for deletion Pod default/late",
        ]


async def test_only_pods_on_the_tainted_node_are_evicted(sim: Simulation, plane: Any) -> None:
    async with plane(sim, CONTROLLERS) as cluster:
        await cluster.node("node-1")
        await cluster.node("node-2")
        await cluster.pod("web-1", "node-1", ready="True")
        await cluster.pod("web-2", "node-2", ready="True")
        await cluster.pod("web-3", ready="True")
        await taint(cluster, "node-1", UNREACHABLE)
        await cluster.at(400)
        leaving = [name for name in ("web-1", "web-2", "web-3") if is_leaving(await cluster.get(PODS, name))]
        assert leaving == ["web-1"]


async def test_a_running_countdown_is_not_shortened_by_a_toleration(sim: Simulation, plane: Any) -> None:
    async with plane(sim, CONTROLLERS) as cluster:
        await cluster.node("node-1", beating=False)
        await cluster.pod("web", "node-1", tolerations=[FOREVER | {"key": "other", "tolerationSeconds": 0}])
        await taint(cluster, "node-1", UNREACHABLE)
        await cluster.at(10)
        await taint(cluster, "node-1", UNREACHABLE, {"key": "other", "effect": "NoExecute"})
        await cluster.at(301)
        assert cluster.story("web", is_leaving)[-1] == (300, True)


async def test_a_new_toleration_cancels_the_eviction(sim: Simulation, plane: Any) -> None:
    async with plane(sim, CONTROLLERS) as cluster:
        await cluster.node("node-1", beating=False)
        await cluster.pod("web", "node-1", tolerations=[FOREVER | {"tolerationSeconds": 20}])
        await taint(cluster, "node-1", UNREACHABLE)
        await cluster.at(10)
        tolerations = (await cluster.get(PODS, "web"))["spec"]["tolerations"]
        await cluster.client.merge_patch(PODS, "web", {"spec": {"tolerations": [FOREVER, *tolerations]}}, "default")
        await cluster.at(30)
        assert not is_leaving(await cluster.get(PODS, "web"))


async def test_an_eviction_is_tried_five_times_and_again_after_the_next_change(sim: Simulation, plane: Any) -> None:
    async with plane(sim, CONTROLLERS) as cluster:
        await cluster.node("node-1", beating=False)
        await cluster.pod("web", "node-1", tolerations=[FOREVER | {"tolerationSeconds": 20}])
        cluster.refuse("delete", PODS, times=5)
        await taint(cluster, "node-1", UNREACHABLE)
        await cluster.at(30)
        await taint(cluster, "node-1", UNREACHABLE | {"value": "again"})
        await cluster.at(60)
        assert cluster.sent("delete", PODS) == [20, 20.01, 20.02, 20.03, 20.04, 50]
        assert cluster.sent("patch", PODS) == [20]
        await taint(cluster, "node-1", UNREACHABLE)  # This starts a countdown for the terminating Pod too.
        await cluster.at(61)
        await taint(cluster, "node-1")
        await cluster.at(62)
        assert (await cluster.events())[-1][2] == "Cancelling deletion of Pod default/web"


async def test_a_recreated_pod_does_not_inherit_a_scheduled_eviction(sim: Simulation, plane: Any) -> None:
    async with plane(sim, CONTROLLERS) as cluster:
        await cluster.node("node-1")
        await cluster.node("node-2")
        await cluster.pod("web-1", "node-1")
        await taint(cluster, "node-1", UNREACHABLE)
        await cluster.at(100)
        await cluster.client.delete(PODS, "web-1", "default", grace_period_seconds=0)
        await cluster.pod("web-1", "node-2")
        await cluster.at(301)
        assert not is_leaving(await cluster.get(PODS, "web-1"))
