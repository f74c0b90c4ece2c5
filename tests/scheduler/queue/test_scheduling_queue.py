"""The scheduling queue: where Pods wait, and which events requeue them. All times are virtual."""

import asyncio
from collections.abc import Callable
from typing import Any

import pytest

from kubesim.api.stored import Stored
from kubesim.api.views import Node
from kubesim.scheduler.framework.cluster_event import ClusterEvent
from kubesim.scheduler.pod_info import PodInfo
from kubesim.scheduler.queue.queued_pod import Place, QueuedPod
from kubesim.scheduler.queue.scheduling_queue import SchedulingQueue
from kubesim.sim import CAUSES, Simulation, because

FIT = "NodeResourcesFit"


@pytest.fixture
def make_queue(world: Any) -> Callable[[Simulation], SchedulingQueue]:
    def make(sim: Simulation) -> SchedulingQueue:
        return SchedulingQueue(sim, {"default-scheduler": world([]).framework})

    return make


async def reject(queue: SchedulingQueue, *plugins: str) -> QueuedPod:
    """Takes the next Pod and brings it back, turned down by `plugins` (none: an error)."""
    queued = await queue.pop()
    queued.unschedulable_plugins = dict.fromkeys(plugins)
    queue.add_unschedulable_if_not_present(queued)
    return queued


async def test_pods_are_ordered_by_priority_then_age_then_arrival(
    sim: Simulation, make_queue: Any, info: Callable[..., PodInfo]
) -> None:
    queue = make_queue(sim)
    queue.add(info("first"))
    queue.add(info("second"))
    await asyncio.sleep(1)
    queue.add(info("third"))
    queue.add(info("urgent", priority=10))
    assert [(await queue.pop()).info.name for _ in range(4)] == ["urgent", "first", "second", "third"]


async def test_pop_waits_for_a_pod(sim: Simulation, make_queue: Any, info: Callable[..., PodInfo]) -> None:
    queue = make_queue(sim)
    sim.loop.call_later(5, queue.add, info("late"))
    queued = await queue.pop()
    assert (queued.info.name, queued.attempts, sim.clock.now()) == ("late", 1, 5.0)


async def test_an_irrelevant_event_requeues_no_pod(
    sim: Simulation, make_queue: Any, info: Callable[..., PodInfo], node: Callable[..., Stored]
) -> None:
    queue = make_queue(sim)
    queue.add(info("big", requests={"cpu": "8"}))
    big = await reject(queue, FIT)
    small, large = node("n", cpu="4").view(Node), node("n", cpu="16").view(Node)
    queue.move_all_to_active_or_backoff_queue(ClusterEvent.NODE_LABEL, small, small)
    queue.move_all_to_active_or_backoff_queue(ClusterEvent.NODE_ADD, None, small)
    assert big.place is Place.UNSCHEDULABLE
    queue.move_all_to_active_or_backoff_queue(ClusterEvent.NODE_ALLOCATABLE, small, large)
    assert big.place is Place.BACKOFF


async def test_an_idle_scheduler_does_not_wait_for_the_end_of_a_backoff(
    sim: Simulation, make_queue: Any, info: Callable[..., PodInfo], node: Callable[..., Stored]
) -> None:
    queue = make_queue(sim)
    queue.add(info("a"))
    await reject(queue, FIT)
    queue.move_all_to_active_or_backoff_queue(ClusterEvent.NODE_ADD, None, node("n").view(Node))
    queued = await queue.pop()
    assert (queued.info.name, queued.attempts, sim.clock.now()) == ("a", 2, 0.0)


async def test_a_pod_waits_for_its_full_backoff_after_an_error(
    sim: Simulation, make_queue: Any, info: Callable[..., PodInfo]
) -> None:
    """The backoff is 1, 2, 4, 8, then 10 s. It also includes the whole second in which it ends."""
    queue = make_queue(sim)
    queue.add(info("a"))
    times = []
    for _ in range(7):
        queued = await reject(queue)
        times.append(sim.clock.now())
        assert queued.place is Place.ERROR_BACKOFF
    assert times == [0.0, 2.0, 5.0, 10.0, 19.0, 30.0, 41.0]


async def test_unschedulable_pods_are_retried_after_five_minutes(
    sim: Simulation, make_queue: Any, info: Callable[..., PodInfo]
) -> None:
    """Queueing hints can be wrong, so a flush every 30 s retries Pods that have waited over 5 minutes."""
    queue = make_queue(sim)
    await asyncio.sleep(10)
    queue.add(info("a"))
    await reject(queue, FIT)
    queued = await queue.pop()
    assert (queued.info.name, sim.clock.now()) == ("a", 330.0)
    assert queued.causes == ("timer scheduler/unschedulable-flush",)


@pytest.mark.parametrize(("rejected_at", "tried_at"), [(0, 330), (29.5, 330), (30, 360), (31, 360)])
async def test_the_flush_runs_every_thirty_seconds(
    sim: Simulation, make_queue: Any, info: Callable[..., PodInfo], rejected_at: float, tried_at: float
) -> None:
    """A Pod must have waited more than five minutes. Exactly five minutes is not enough."""
    queue = make_queue(sim)
    await asyncio.sleep(rejected_at)
    queue.add(info("a"))
    await reject(queue, FIT)
    await queue.pop()
    assert sim.clock.now() == tried_at


async def test_the_backoff_grows_with_each_rejection(
    sim: Simulation, make_queue: Any, info: Callable[..., PodInfo], node: Callable[..., Stored]
) -> None:
    queue, waits = make_queue(sim), []
    queue.add(info("a"))
    for _ in range(6):
        queued = await reject(queue, FIT)
        queue.move_all_to_active_or_backoff_queue(ClusterEvent.NODE_ADD, None, node("n").view(Node))
        assert queued.place is Place.BACKOFF
        waits.append(queued.backoff_until_ns / 10**9 - sim.clock.unix_ns() / 10**9)
    assert waits == [1, 2, 4, 8, 10, 10]


async def test_the_flush_does_not_activate_a_gated_pod(
    sim: Simulation, make_queue: Any, info: Callable[..., PodInfo]
) -> None:
    queue = make_queue(sim)
    both, one = (info("a", schedulingGates=[{"name": name} for name in names]) for names in ("ab", "b"))
    queue.add(both)
    queue.update(both, one, [ClusterEvent.POD_UPDATE])
    queue.activate(both.uid)
    sim.loop.call_later(1000, queue.update, one, info("a"), [ClusterEvent.POD_GATES_ELIMINATED])
    queued = await queue.pop()
    assert (sim.clock.now(), queued.attempts) == (1000.0, 1)


async def test_a_gated_pod_is_not_tried_until_its_last_gate_is_gone(
    sim: Simulation, make_queue: Any, info: Callable[..., PodInfo], node: Callable[..., Stored]
) -> None:
    queue = make_queue(sim)
    gated = info("a", schedulingGates=[{"name": "quota"}])
    queue.add(gated)
    queued = queue.get(gated.uid)
    assert (queued.place, queued.gating_plugin) == (Place.UNSCHEDULABLE, "SchedulingGates")
    queue.move_all_to_active_or_backoff_queue(ClusterEvent.NODE_ADD, None, node("n").view(Node))
    assert queued.place is Place.UNSCHEDULABLE
    queue.update(gated, info("a"), [ClusterEvent.POD_GATES_ELIMINATED])
    assert queued.place is Place.ACTIVE
    assert (await queue.pop()).gating_plugin == ""


async def test_an_event_during_the_attempt_is_not_missed(
    sim: Simulation, make_queue: Any, info: Callable[..., PodInfo], node: Callable[..., Stored]
) -> None:
    queue = make_queue(sim)
    queue.add(info("a"))
    queued = await queue.pop()
    queue.move_all_to_active_or_backoff_queue(ClusterEvent.NODE_ADD, None, node("n").view(Node))
    queued.unschedulable_plugins = {FIT: None}
    queue.add_unschedulable_if_not_present(queued)
    assert queued.place is Place.BACKOFF


async def test_an_added_toleration_requeues_the_pod_but_an_annotation_does_not(
    sim: Simulation, make_queue: Any, info: Callable[..., PodInfo]
) -> None:
    queue = make_queue(sim)
    before = info("a")
    after = info("a", tolerations=[{"key": "dedicated", "operator": "Exists"}])
    queue.add(before)
    queued = await reject(queue, "TaintToleration")
    queue.update(before, before, [ClusterEvent.POD_UPDATE])
    assert queued.place is Place.UNSCHEDULABLE
    queue.update(before, after, [ClusterEvent.POD_TOLERATION])
    assert (queued.place, queued.info) == (Place.BACKOFF, after)


async def test_a_deleted_pod_is_removed_from_every_queue(
    sim: Simulation, make_queue: Any, info: Callable[..., PodInfo]
) -> None:
    queue = make_queue(sim)
    for name in ("unschedulable", "error", "active"):
        queue.add(info(name))
    await reject(queue, FIT)
    await reject(queue)
    for place in (Place.UNSCHEDULABLE, Place.ERROR_BACKOFF, Place.ACTIVE):
        assert queue.count(place) == 1
    for name in ("unschedulable", "error", "active"):
        queue.delete(info(name).uid)
    assert len(queue) == 0
    with pytest.raises(TimeoutError):
        async with asyncio.timeout(1000):
            await queue.pop()


async def test_the_queue_records_the_causes_of_an_attempt(
    sim: Simulation, make_queue: Any, info: Callable[..., PodInfo], node: Callable[..., Stored]
) -> None:
    queue = make_queue(sim)
    with because(7):
        queue.add(info("a"))
    await reject(queue, FIT)
    with because(9):
        queue.move_all_to_active_or_backoff_queue(ClusterEvent.NODE_ADD, None, node("n").view(Node))
    assert CAUSES.get() == ()
    assert (await queue.pop()).causes == (7, 9)


async def test_done_forgets_the_pod(sim: Simulation, make_queue: Any, info: Callable[..., PodInfo]) -> None:
    queue = make_queue(sim)
    queue.add(info("a"))
    queued = await queue.pop()
    queue.done(queued.uid)
    assert queue.get(queued.uid) is None
    assert len(queue) == 0


async def test_a_pod_skips_backoff_when_the_plugin_that_returned_pending_requeues_it(
    sim: Simulation, make_queue: Any, info: Callable[..., PodInfo]
) -> None:
    queue = make_queue(sim)
    queue.add(info("a"))
    queued = await queue.pop()
    queued.pending_plugins = {FIT: None}
    queue.add_unschedulable_if_not_present(queued)
    queue.move_all_to_active_or_backoff_queue(ClusterEvent.ASSIGNED_POD_DELETE, info("other", node="n"), None)
    assert queued.place is Place.ACTIVE


async def test_an_update_that_changes_the_sort_key_reorders_the_queue(
    sim: Simulation, world: Any, info: Callable[..., PodInfo]
) -> None:
    framework = world([]).framework
    framework.queue_sort.key = lambda pod, _: (-len(pod.pod.metadata.labels),)
    queue = SchedulingQueue(sim, {"default-scheduler": framework})
    for name in "abc":
        queue.add(info(name))
    queue.update(info("a"), info("a"), [ClusterEvent.POD_UPDATE])
    queue.update(info("c"), info("c", labels={"urgent": "yes"}), [ClusterEvent.POD_LABEL])
    assert [(await queue.pop()).info.name for _ in range(3)] == ["c", "a", "b"]
