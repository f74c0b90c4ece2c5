"""The scheduling queue, with its three parts: the active queue, the backoff queue and the unschedulable Pods.

    new ─► active ─► (attempt) ─► bound
             ▲            └─► unschedulable ──cluster event──► backoff ─► active
             └────────────────── after 5 minutes ◄──┘

An unschedulable Pod is retried only after a cluster event for which a plugin that rejected it has a matching queueing
hint, or after 5 minutes. Gated Pods stay with the unschedulable Pods until their gates are removed.

Upstream: pkg/scheduler/backend/queue/scheduling_queue.go. Left out: metrics.
"""

import asyncio
from collections.abc import Callable, Iterable, Mapping
from functools import partial
from typing import Any

from kubesim.scheduler.extenders.extender import NAME as EXTENDER
from kubesim.scheduler.framework.cluster_event import ClusterEvent, Hint, all_events, build_queueing_hint_map
from kubesim.scheduler.framework.runtime import Framework
from kubesim.scheduler.framework.status import SUCCESS, Status, unresolvable
from kubesim.scheduler.plugins.pod_volumes import OWN_CLAIM_HINTS
from kubesim.scheduler.plugins.scheduling_gates import SchedulingGates
from kubesim.scheduler.pod_info import PodInfo, profile_of
from kubesim.scheduler.queue.backoff_queue import (
    INITIAL_BACKOFF_NS,
    MAX_BACKOFF_NS,
    BackoffQueue,
)
from kubesim.scheduler.queue.in_flight import InFlight
from kubesim.scheduler.queue.nominator import Nominator
from kubesim.scheduler.queue.queued_pod import Key, Place, PodHeap, QueuedPod
from kubesim.scheduler.queue.unschedulable_pods import Rejection, UnschedulablePods
from kubesim.sim import CAUSES, NANOSECONDS_PER_SECOND, Simulation, because, merge_causes

FLUSH_PERIOD_NS = 30 * NANOSECONDS_PER_SECOND
UNSCHEDULABLE_MAX_NS = 300 * NANOSECONDS_PER_SECOND
# Each new volume requeues all Pods that wait for one. A real scheduler retries only a few of them before the next
# volume arrives. In virtual time attempts are instant, so it would retry all of them, which is quadratic. While the
# backoff queue is large, popping from it early therefore takes a little time.
LARGE_BACKOFF_QUEUE = 100
EARLY_ATTEMPT_SECONDS = 0.001


class SchedulingQueue:
    """The queue of one scheduler; `frameworks` are its profiles by name."""

    def __init__(
        self,
        sim: Simulation,
        frameworks: Mapping[str, Framework],
        *,
        initial_backoff_ns: int = INITIAL_BACKOFF_NS,
        max_backoff_ns: int = MAX_BACKOFF_NS,
        nominator: Nominator | None = None,
        has_extenders: bool = False,
        on_gated: Callable[[PodInfo, Status], None] = lambda _pod, _status: None,
    ) -> None:
        self._sim = sim
        self._on_gated = on_gated
        self.nominator = Nominator() if nominator is None else nominator
        self._frameworks = frameworks
        self._registered = {profile: framework.hints() for profile, framework in frameworks.items()}
        if has_extenders:  # Any event may change an extender's result.
            for hints in self._registered.values():
                for each in all_events():
                    hints.setdefault(each.event, {})[EXTENDER] = [each.hint]
        self._hints = {profile: build_queueing_hint_map(hints) for profile, hints in self._registered.items()}
        self._listeners: dict[ClusterEvent, list[dict[str, list[Hint]]]] = {
            event: listeners
            for event in ClusterEvent
            if (listeners := [table[event] for table in self._hints.values() if event in table])
        }
        self._pods: dict[str, QueuedPod] = {}  # All queued and in-flight Pods, by UID.
        self._active = PodHeap(Place.ACTIVE, self._sort_key)
        self._backoff = BackoffQueue(
            sim.clock.unix_ns, self._sort_key, initial_ns=initial_backoff_ns, max_ns=max_backoff_ns
        )
        self._unschedulable = UnschedulablePods()
        self._in_flight = InFlight()
        self._waiter: asyncio.Future[None] | None = None
        self._backoff_timer_ns = 0
        self._flush_timer: asyncio.TimerHandle | None = None
        self._last_flush_ns = sim.clock.unix_ns()
        self._origin_ns = sim.clock.now_ns()

    # -- the scheduling loop --------------------------------------------------------------------------

    async def pop(self) -> QueuedPod:
        """Waits for the next Pod. If the active queue is empty, it pops a rejected Pod from the backoff queue."""
        if len(self._backoff) > LARGE_BACKOFF_QUEUE and not len(self._active):
            await asyncio.sleep(EARLY_ATTEMPT_SECONDS)
        while (queued := self._active.pop() or self._backoff.pop_early()) is None:
            self._waiter = asyncio.get_running_loop().create_future()
            await self._waiter
        queued.place = Place.IN_FLIGHT
        queued.attempts += 1
        queued.unschedulable_plugins = {}
        queued.pending_plugins = {}
        self._in_flight.start(queued.uid)
        return queued

    def done(self, uid: str) -> None:
        """Marks an in-flight Pod as finished: it is being bound, or no longer needs a node."""
        self._in_flight.finish(uid)
        queued = self._pods.get(uid)
        if queued is not None and queued.place is Place.IN_FLIGHT:
            del self._pods[uid]

    def add_unschedulable_if_not_present(self, queued: QueuedPod) -> None:
        """Requeues a Pod after a failed attempt: to backoff after an error or a missed event, else as unschedulable."""
        missed = list(self._in_flight.missed(queued.uid))
        self._in_flight.finish(queued.uid)
        if queued.was_rejected:
            queued.unschedulable_count += 1
            queued.consecutive_errors = 0
        else:
            queued.consecutive_errors += 1
        queued.backoff_until_ns = 0
        queued.timestamp_ns = self._sim.clock.unix_ns()
        self._pods[queued.uid] = queued
        queued.place = Place.NOWHERE
        if not queued.was_rejected or any(self._is_pod_worth_requeuing(queued, *event) for event in missed):
            self._requeue(queued, *missed)
        else:
            self._move_to_unschedulable(queued)

    # -- informer events -------------------------------------------------------------------------------

    def add(self, info: PodInfo) -> None:
        """Adds a new unscheduled Pod."""
        queued = self._pods[info.uid] = QueuedPod(info, self._sim.clock.unix_ns())
        queued.causes = CAUSES.get()
        self.nominator.add_from_status(info)
        self._move_to_active_queue(queued)

    def update(self, old: PodInfo, new: PodInfo, events: Iterable[ClusterEvent]) -> None:
        """Updates a queued Pod. `events` are the cluster events that describe the change."""
        queued = self._pods.get(new.uid)
        if queued is None:
            self.add(new)
            return
        queued.info = new
        self.nominator.update(old, new)
        old_key = queued.sort_key
        if queued.place in (Place.ACTIVE, Place.BACKOFF) and self._sort_key(queued) != old_key:
            self._requeue(queued)
        if queued.gating_plugin == SchedulingGates.name and new.pod.spec.scheduling_gates:
            self._on_gated(new, unresolvable().by(queued.gating_plugin))  # One of several gates may be gone.
        for event in events:
            if queued.place is Place.IN_FLIGHT:
                self._in_flight.record(event, old, new)
            elif queued.place is Place.UNSCHEDULABLE and self._is_pod_worth_requeuing(queued, event, old, new):
                self._add_causes(queued)
                self._requeue(queued, (event, old, new))

    def delete(self, uid: str) -> None:
        """Removes a Pod that was deleted or bound elsewhere."""
        self.nominator.forget(uid)
        queued = self._pods.pop(uid, None)
        if queued is not None:
            self._remove_from_queues(queued)
            self._in_flight.finish(uid)

    def activate(self, uid: str) -> None:
        """Moves a Pod to the active queue immediately, unless it is gated."""
        queued = self._pods.get(uid)
        if queued is not None and queued.place not in (Place.ACTIVE, Place.IN_FLIGHT):
            self._move_to_active_queue(queued)

    def move_all_to_active_or_backoff_queue(
        self, event: ClusterEvent, old: Any, new: Any, *, priority_max: int | None = None
    ) -> None:
        """Requeues the unschedulable Pods, up to `priority_max`, that this cluster event may make schedulable."""
        listeners = self._listeners.get(event)
        if listeners is None:
            return
        self._in_flight.record(event, old, new)
        if not self._unschedulable:
            return
        claim_key = new.key if event is ClusterEvent.CLAIM_CHANGE else ""
        for queued in self._unschedulable.select(partial(self._may_affect_any_pod, event), claim_key):
            if queued.gating_plugin and not any(queued.gating_plugin in plugins for plugins in listeners):
                continue
            if priority_max is not None and queued.info.priority > priority_max:
                continue
            if self._is_pod_worth_requeuing(queued, event, old, new):
                self._add_causes(queued)
                self._requeue(queued, (event, old, new))

    # -- inspection ------------------------------------------------------------------------------------

    def get(self, uid: str) -> QueuedPod | None:
        """The queued or in-flight Pod with this UID, if any."""
        return self._pods.get(uid)

    def __len__(self) -> int:
        return len(self._pods)

    def count(self, place: Place) -> int:
        """The number of Pods in one part of the queue."""
        return sum(queued.place is place for queued in self._pods.values())

    def requeueing_events(self, queued: QueuedPod) -> list[ClusterEvent]:
        """The cluster events for which a plugin that rejected the Pod has a queueing hint."""
        rejectors = {*queued.unschedulable_plugins, *queued.pending_plugins}
        hints = self._registered[profile_of(queued.info.pod)]
        return [event for event, plugins in hints.items() if not rejectors.isdisjoint(plugins)]

    def backoff_seconds(self, queued: QueuedPod) -> float:
        """The time until the Pod's backoff ends."""
        return self._backoff.remaining_ns(queued) / NANOSECONDS_PER_SECOND

    # -- moving Pods ----------------------------------------------------------------------------------

    def _may_affect_any_pod(self, event: ClusterEvent, rejection: Rejection) -> bool:
        """Whether the event may requeue Pods with this rejection, apart from the users of a PVC that has changed."""
        if not rejection.plugins:
            return True
        plugins = self._hints[rejection.profile].get(event, {})
        hints = [hint for rejector in rejection.plugins for hint in plugins.get(rejector, ())]
        return any(hint not in OWN_CLAIM_HINTS for hint in hints)

    def _is_pod_worth_requeuing(self, queued: QueuedPod, event: ClusterEvent, old: Any, new: Any) -> bool:
        """Whether a queueing hint of a plugin that rejected the Pod asks for a retry."""
        if not queued.was_rejected:
            return True
        return self._run_hints(queued, (*queued.unschedulable_plugins, *queued.pending_plugins), event, old, new)

    def _run_hints(self, queued: QueuedPod, rejectors: Iterable[str], event: ClusterEvent, old: Any, new: Any) -> bool:
        plugins = self._hints[profile_of(queued.info.pod)].get(event)
        if plugins is None:
            return False
        return any(
            _run_hint(hint, queued.info, old, new) for rejector in rejectors for hint in plugins.get(rejector, ())
        )

    def _requeue(self, queued: QueuedPod, *events: tuple[ClusterEvent, Any, Any]) -> None:
        """Moves the Pod to the backoff queue, or to the active queue if its backoff has ended.

        There is no backoff if a plugin that returned Pending was waiting for one of `events`.
        """
        pending = queued.pending_plugins
        skips_backoff = pending and any(self._run_hints(queued, pending, *event) for event in events)
        if not skips_backoff and self._backoff.is_backing_off(queued):
            self._move_to_backoff_queue(queued)
        else:
            self._move_to_active_queue(queued)

    def _move_to_active_queue(self, queued: QueuedPod) -> None:
        if self._run_pre_enqueue_plugins(queued):
            self._remove_from_queues(queued)
            self._active.push(queued)
            self._wake()

    def _move_to_backoff_queue(self, queued: QueuedPod) -> None:
        if self._run_pre_enqueue_plugins(queued):
            self._remove_from_queues(queued)
            self._backoff.push(queued)
            self._set_backoff_timer()
            self._wake()

    def _run_pre_enqueue_plugins(self, queued: QueuedPod) -> bool:
        """Returns whether the PreEnqueue plugins admit the Pod. A gated Pod is moved to the unschedulable Pods."""
        status = self._framework(queued).run_pre_enqueue_plugins(queued.info)
        if status is SUCCESS:
            queued.gating_plugin = ""
            return True
        self._on_gated(queued.info, status)
        queued.gating_plugin = status.plugin
        queued.unschedulable_plugins[status.plugin] = None
        if queued.place is Place.UNSCHEDULABLE:
            self._unschedulable.put(queued)
        else:
            self._remove_from_queues(queued)
            self._move_to_unschedulable(queued)
        return False

    def _move_to_unschedulable(self, queued: QueuedPod) -> None:
        queued.place = Place.UNSCHEDULABLE
        self._unschedulable.put(queued)
        self._set_flush_timer()

    def _remove_from_queues(self, queued: QueuedPod) -> None:
        match queued.place:
            case Place.ACTIVE:
                self._active.remove(queued)
            case Place.BACKOFF | Place.ERROR_BACKOFF:
                self._backoff.remove(queued)
            case Place.UNSCHEDULABLE:
                self._unschedulable.remove(queued)
            case Place.NOWHERE | Place.IN_FLIGHT:
                pass
        queued.place = Place.NOWHERE

    def _framework(self, queued: QueuedPod) -> Framework:
        return self._frameworks[profile_of(queued.info.pod)]

    def _sort_key(self, queued: QueuedPod) -> Key:
        """The Pod's sort key. If the plugin fails, PrioritySort's key is used and the next attempt reports it."""
        key, problem = self._framework(queued).run_queue_sort(queued.info, queued.timestamp_ns)
        queued.sort_error = problem
        queued.sort_key = key
        return key

    def _add_causes(self, queued: QueuedPod) -> None:
        queued.causes = merge_causes((*queued.causes, *CAUSES.get()))

    def _wake(self) -> None:
        if self._waiter is not None and not self._waiter.done():
            self._waiter.set_result(None)

    # -- timers: set only while a Pod waits for them ----------------------------------------------------

    def _set_backoff_timer(self) -> None:
        when_ns = self._backoff.next_ns()
        if when_ns is None or (self._backoff_timer_ns and self._backoff_timer_ns <= when_ns):
            return
        self._backoff_timer_ns = when_ns
        clock = self._sim.clock
        self._sim.loop.call_at_ns(clock.now_ns() + max(0, when_ns - clock.unix_ns()), self._flush_backoff_completed)

    def _flush_backoff_completed(self) -> None:
        """Moves the Pods whose backoff has ended to the active queue."""
        self._backoff_timer_ns = 0
        with because("timer scheduler/back-off"):
            for queued in self._backoff.pop_completed():
                self._move_to_active_queue(queued)
        self._set_backoff_timer()

    def _set_flush_timer(self) -> None:
        if self._flush_timer is None:
            now_ns = self._sim.clock.now_ns()
            periods = (now_ns - self._origin_ns) // FLUSH_PERIOD_NS + 1
            when_ns = self._origin_ns + periods * FLUSH_PERIOD_NS
            self._flush_timer = self._sim.loop.call_deadline_check(
                when_ns, FLUSH_PERIOD_NS, self._flush_unschedulable_pods_leftover, self._flush_due_ns
            )

    def _flush_unschedulable_pods_leftover(self) -> None:
        """Runs every 30 s, and requeues the Pods that have been unschedulable for more than 5 minutes."""
        self._flush_timer = None
        self._last_flush_ns = now_ns = self._sim.clock.unix_ns()
        with because("timer scheduler/unschedulable-flush"):
            for queued in self._unschedulable.all():
                if _has_waited_too_long(queued, now_ns):
                    self._add_causes(queued)
                    self._requeue(queued)
        if self._unschedulable:
            self._set_flush_timer()

    def _flush_due_ns(self) -> int | None:
        """When the first Pod will have waited too long. The simulator may skip the flushes until then."""
        since = [queued.timestamp_ns for queued in self._unschedulable.all() if not self._stays_gated(queued)]
        if not since:
            return None
        waited_ns = self._sim.clock.unix_ns() - min(since)
        return self._sim.clock.now_ns() + UNSCHEDULABLE_MAX_NS - waited_ns + 1

    def _stays_gated(self, queued: QueuedPod) -> bool:
        """Whether a flush has already found the Pod's scheduling gates, which only an update can remove."""
        return queued.gating_plugin == SchedulingGates.name and _has_waited_too_long(queued, self._last_flush_ns)


def _has_waited_too_long(queued: QueuedPod, now_ns: int) -> bool:
    return now_ns - queued.timestamp_ns > UNSCHEDULABLE_MAX_NS


def _run_hint(hint: Hint, pod: PodInfo, old: Any, new: Any) -> bool:
    """Calls a queueing hint. If it raises, the Pod is retried so that the event is not lost."""
    try:
        return hint(pod, old, new)
    except Exception:
        return True
