"""Watch events move a Pod between three states: queued, assigned and untracked."""

from collections.abc import Callable
from typing import Any

import pytest

from kubesim.api.stored import Stored
from kubesim.scheduler.cache import SchedulerCache
from kubesim.scheduler.decisions.recorder import DecisionRecorder
from kubesim.scheduler.event_handlers import EventHandlers
from kubesim.scheduler.pod_info import PodShapes
from kubesim.scheduler.queue.queued_pod import Place
from kubesim.scheduler.queue.scheduling_queue import SchedulingQueue
from kubesim.sim import Simulation

UID = "uid-web"


class Parts:
    def __init__(self, sim: Simulation, world: Any, node: Callable[..., Stored]) -> None:
        self.cache = SchedulerCache()
        profiles = {"default-scheduler": world([]).framework}
        self.queue = SchedulingQueue(sim, profiles)
        self.handlers = EventHandlers(
            self.cache, self.queue, PodShapes(), profiles, DecisionRecorder(sim.decisions, "scheduler")
        )
        self.handlers.node_added(node("n1", cpu="1"))

    @property
    def state(self) -> tuple[bool, str]:
        """(is it waiting, the node that it is counted on)."""
        return self.queue.get(UID) is not None, self.cache.node_of(UID)


@pytest.fixture
def make_parts(world: Any, node: Callable[..., Stored]) -> Callable[[Simulation], Parts]:
    return lambda sim: Parts(sim, world, node)


async def test_a_pod_goes_from_queued_to_assigned_to_terminated(
    sim: Simulation, make_parts: Any, pod: Callable[..., Stored]
) -> None:
    parts = make_parts(sim)
    waiting, bound, ended = pod(), pod(node="n1", revision=2), pod(node="n1", phase="Failed", revision=3)
    parts.handlers.pod_added(waiting)
    assert parts.state == (True, "")
    parts.handlers.pod_updated(waiting, bound)
    assert parts.state == (False, "n1")
    parts.handlers.pod_updated(bound, ended)
    assert parts.state == (False, "")
    parts.handlers.pod_deleted(ended)
    assert parts.state == (False, "")


@pytest.mark.parametrize(
    ("fields", "state"),
    [({}, (True, "")), ({"node": "n1"}, (False, "n1")), ({"schedulerName": "mine"}, (False, "")),
     ({"schedulerName": "mine", "node": "n1"}, (False, "n1")), ({"phase": "Succeeded"}, (False, "")),
     ({"node": "n1", "phase": "Succeeded"}, (False, ""))],
)  # fmt: skip
async def test_a_new_pod_is_queued_cached_or_ignored(
    sim: Simulation, make_parts: Any, pod: Callable[..., Stored], fields: dict[str, Any], state: tuple[bool, str]
) -> None:
    """Assigned Pods of other schedulers use resources, but their pending Pods are not queued."""
    parts = make_parts(sim)
    parts.handlers.pod_added(pod(**fields))
    assert parts.state == state


async def test_an_update_of_an_assumed_pod_does_not_queue_it_again(
    sim: Simulation, make_parts: Any, pod: Callable[..., Stored], info: Any
) -> None:
    parts = make_parts(sim)
    parts.handlers.pod_added(pod())
    parts.queue.delete(UID)
    parts.cache.assume_pod(info(), "n1")
    parts.handlers.pod_updated(pod(), pod(labels={"a": "b"}, revision=2))
    assert parts.state == (False, "n1")
    parts.handlers.pod_deleted(pod(revision=3))
    assert parts.state == (False, "")


async def test_deleting_a_pod_requeues_a_pod_that_waits_for_resources(
    sim: Simulation, make_parts: Any, pod: Callable[..., Stored]
) -> None:
    parts = make_parts(sim)
    running = pod("running", node="n1", requests={"cpu": "1"})
    parts.handlers.pod_added(running)
    parts.handlers.pod_added(pod(requests={"cpu": "1"}))
    queued = await parts.queue.pop()
    queued.unschedulable_plugins = {"NodeResourcesFit": None}
    parts.queue.add_unschedulable_if_not_present(queued)
    updated = pod("running", node="n1", requests={"cpu": "1"}, phase="Running", revision=2)
    parts.handlers.pod_updated(running, updated)
    assert queued.place is Place.UNSCHEDULABLE
    resized = pod("running", node="n1", requests={"cpu": "500m"}, phase="Running", generation=2, revision=3)
    parts.handlers.pod_updated(updated, resized)
    assert queued.place is Place.BACKOFF
    assert parts.cache.nodes["n1"].requested == {"cpu": 500}


async def test_uncordoning_requeues_a_pod_and_a_deleted_node_leaves_the_cache(
    sim: Simulation, make_parts: Any, pod: Callable[..., Stored], node: Callable[..., Stored]
) -> None:
    parts = make_parts(sim)
    cordoned = node("n1", unschedulable=True)
    parts.handlers.node_updated(node("n1"), cordoned)
    parts.handlers.pod_added(pod())
    queued = await parts.queue.pop()
    queued.unschedulable_plugins = {"NodeUnschedulable": None}
    parts.queue.add_unschedulable_if_not_present(queued)
    parts.handlers.node_updated(cordoned, node("n1"))
    assert queued.place is Place.BACKOFF
    parts.handlers.node_deleted(node("n1"))
    assert parts.cache.nodes == {}


async def test_a_resized_pod_keeps_its_resources_until_the_kubelet_releases_them(
    sim: Simulation, make_parts: Any, pod: Callable[..., Stored]
) -> None:
    parts = make_parts(sim)
    old = pod(node="n1", requests={"cpu": "900m"})
    parts.handlers.pod_added(old)
    for generation, desired, actual, reason, counted in [
        (2, "200m", "900m", "", 900),
        (2, "200m", "200m", "", 200),
        (3, "8", "200m", "Deferred", 8000),
        (3, "8", "200m", "Infeasible", 200),
    ]:
        status = {
            "containerStatuses": [{"name": "c", "resources": {"requests": {"cpu": actual}}}],
            "conditions": [{"type": "PodResizePending", "reason": reason}] if reason else [],
        }
        new = Stored(2, {**pod(node="n1", requests={"cpu": desired}, generation=generation).object, "status": status})
        parts.handlers.pod_updated(old, new)
        assert parts.cache.nodes["n1"].requested == {"cpu": counted}
        old = new


async def test_a_pod_that_loses_its_node_in_an_etcd_restore_is_queued_again(
    sim: Simulation, make_parts: Any, pod: Callable[..., Stored]
) -> None:
    parts = make_parts(sim)
    bound = pod(node="n1", revision=2)
    parts.handlers.pod_added(bound)
    parts.handlers.pod_updated(bound, pod())
    assert parts.state == (True, "")
