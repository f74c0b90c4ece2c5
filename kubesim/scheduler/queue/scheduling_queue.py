"""Pods that wait for a node: active, backing off, unschedulable.

    new ─► active ─► (a cycle) ─► bound
             ▲            └─► unschedulable ──event that may help──► back-off ─► active
             └────────────────── 5 minutes at most ◄──┘

Gated Pods wait among the unschedulable until their gates are gone. Plugins decide which events wake which Pods:
each registers the cluster events that could change its verdict, with a hint function that looks closer.
Upstream: pkg/scheduler/backend/queue/scheduling_queue.go. Left out: metrics.
"""

from __future__ import annotations

import asyncio
import heapq
from collections.abc import Callable, Iterable, Mapping
from enum import Enum
from typing import Any, NamedTuple

from kubesim.scheduler.extenders.extender import NAME as EXTENDER
from kubesim.scheduler.framework.cluster_event import ClusterEvent, Hint
from kubesim.scheduler.framework.runtime import Framework
from kubesim.scheduler.framework.status import SUCCESS
from kubesim.scheduler.pod_info import PodInfo, profile_of
from kubesim.scheduler.queue.nominator import Nominator
from kubesim.sim import CAUSES, NANOSECONDS_PER_SECOND, Cause, Simulation, because, merge_causes

# Pods that failed and have to wait before they are tried again: 1 s, doubling to 10 s.
#
# Two heaps: Pods that plugins rejected may be taken early when the scheduler has nothing else to do; Pods that failed
# for an error may not, or a broken apiserver would be hammered. Back-off ends on whole seconds, so that Pods that
# failed together come back together, in order of priority. Upstream: pkg/scheduler/backend/queue/backoff_queue.go (with
# SchedulerPopFromBackoffQ, on since v1.33).

INITIAL_BACKOFF_NS = 1 * NANOSECONDS_PER_SECOND
MAX_BACKOFF_NS = 10 * NANOSECONDS_PER_SECOND
ORDERING_WINDOW_NS = 1 * NANOSECONDS_PER_SECOND


class BackoffQueue:
    """`now_ns` is the date in nanoseconds since 1970: windows are whole seconds of the clock on the wall."""

    def __init__(
        self, now_ns: Callable[[], int], sort_key: Callable[[QueuedPod], Key], *,
        initial_ns: int = INITIAL_BACKOFF_NS, max_ns: int = MAX_BACKOFF_NS,
    ) -> None:  # fmt: skip
        self._now_ns = now_ns
        self._initial_ns = initial_ns
        self._max_ns = max_ns
        self._rejected = PodHeap(Place.BACKOFF, lambda queued: (self.ends_ns(queued), *sort_key(queued)))
        self._failed = PodHeap(Place.ERROR_BACKOFF, lambda queued: (self.ends_ns(queued),))

    def __len__(self) -> int:
        return len(self._rejected) + len(self._failed)

    def push(self, queued: QueuedPod) -> None:
        """Starts (or goes on with) waiting."""
        (self._rejected if queued.was_rejected else self._failed).push(queued)

    def remove(self, queued: QueuedPod) -> None:
        """The Pod need not wait any more, or is gone."""
        (self._rejected if queued.place is Place.BACKOFF else self._failed).remove(queued)

    def pop_early(self) -> QueuedPod | None:
        """The first of the rejected Pods, although its time has not come."""
        return self._rejected.pop()

    def pop_completed(self) -> list[QueuedPod]:
        """Takes out all whose time has come."""
        completed = []
        for heap in (self._rejected, self._failed):
            while (queued := heap.peek()) is not None and not self.is_backing_off(queued):
                heap.remove(queued)
                completed.append(queued)
        return completed

    def next_ns(self) -> int | None:
        """When the next Pod's backoff ends; None if no Pod is in backoff."""
        heads = [queued for heap in (self._rejected, self._failed) if (queued := heap.peek()) is not None]
        return min((self.ends_ns(queued) + ORDERING_WINDOW_NS for queued in heads), default=None)

    def is_backing_off(self, queued: QueuedPod) -> bool:
        """Whether the Pod still has to wait; the second in which its time ends belongs to it."""
        return self.ends_ns(queued) >= _window(self._now_ns())

    def ends_ns(self, queued: QueuedPod) -> int:
        """When its back-off ends, computed once per failure."""
        if not (queued.unschedulable_count or queued.consecutive_errors):
            return 0
        if not queued.backoff_until_ns:
            queued.backoff_until_ns = _window(queued.timestamp_ns + self._duration_ns(queued))
        return queued.backoff_until_ns

    def _duration_ns(self, queued: QueuedPod) -> int:
        failures = queued.consecutive_errors or queued.unschedulable_count
        return min(self._initial_ns << (failures - 1), self._max_ns) if failures < 64 else self._max_ns


def _window(moment_ns: int) -> int:
    return moment_ns - moment_ns % ORDERING_WINDOW_NS


FLUSH_PERIOD_NS = 30 * NANOSECONDS_PER_SECOND
UNSCHEDULABLE_MAX_NS = 300 * NANOSECONDS_PER_SECOND
# Each new volume wakes all Pods that wait for one. A real scheduler has tried few of them when the next comes; one that
# takes no time would try them all: Pods times Pods. So while a crowd backs off, an early attempt takes time.
CROWD = 100
EARLY_ATTEMPT_SECONDS = 0.001


class SchedulingQueue:
    """The queue of one scheduler; `frameworks` are its profiles by name."""

    def __init__(
        self, sim: Simulation, frameworks: Mapping[str, Framework], *,
        initial_backoff_ns: int = INITIAL_BACKOFF_NS, max_backoff_ns: int = MAX_BACKOFF_NS,
        nominator: Nominator | None = None, heeds_all_events: bool = False,
    ) -> None:  # fmt: skip
        self._sim = sim
        self.nominator = Nominator() if nominator is None else nominator
        self._frameworks = frameworks
        self._hints: dict[str, dict[ClusterEvent, dict[str, list[Hint]]]] = {
            profile: framework.hints() for profile, framework in frameworks.items()
        }
        self._listeners: dict[ClusterEvent, list[dict[str, list[Hint]]]] = {
            event: listeners
            for event in ClusterEvent
            if (listeners := [table[event] for table in self._hints.values() if event in table])
        }
        self._pods: dict[str, QueuedPod] = {}  # Every Pod that waits or is in flight, by uid.
        self._active = PodHeap(Place.ACTIVE, self._sort_key)
        self._backoff = BackoffQueue(
            sim.clock.unix_ns, self._sort_key, initial_ns=initial_backoff_ns, max_ns=max_backoff_ns
        )
        self._heeds_all_events = heeds_all_events  # With extenders: any event may change their answer.
        self._unschedulable: dict[str, QueuedPod] = {}
        self._in_flight = InFlight()
        self._waiter: asyncio.Future[None] | None = None
        self._backoff_timer_ns = 0
        self._flush_timer: asyncio.TimerHandle | None = None
        self._origin_ns = sim.clock.now_ns()

    # -- the scheduling loop --------------------------------------------------------------------------

    async def pop(self) -> QueuedPod:
        """Waits for the next Pod; idle, it takes a rejected one whose back-off has not ended."""
        if len(self._backoff) > CROWD and not len(self._active):
            await asyncio.sleep(EARLY_ATTEMPT_SECONDS)
        while (queued := self._active.pop() or self._backoff.pop_early()) is None:
            self._waiter = asyncio.get_running_loop().create_future()
            await self._waiter
        queued.place = Place.IN_FLIGHT
        queued.attempts += 1
        queued.unschedulable_plugins = {}
        queued.pending_plugins = {}
        self._in_flight.leave(queued.uid)
        return queued

    def done(self, uid: str) -> None:
        """The Pod is on its way to a node, or gone: nothing to wait for."""
        self._in_flight.arrive(uid)
        queued = self._pods.get(uid)
        if queued is not None and queued.place is Place.IN_FLIGHT:
            del self._pods[uid]

    def add_unschedulable(self, queued: QueuedPod) -> None:
        """A Pod comes back from a failed attempt; its plugins (none: an error) decide where it waits."""
        missed = list(self._in_flight.missed(queued.uid))
        self._in_flight.arrive(queued.uid)
        if queued.was_rejected:
            queued.unschedulable_count += 1
            queued.consecutive_errors = 0
        else:
            queued.consecutive_errors += 1
        queued.backoff_until_ns = 0
        queued.timestamp_ns = self._sim.clock.unix_ns()
        self._pods[queued.uid] = queued
        queued.place = Place.NOWHERE
        if not queued.was_rejected or any(self._may_help(queued, *event) for event in missed):
            self._requeue(queued)
        else:
            self._put_aside(queued)

    # -- what the informers say -----------------------------------------------------------------------

    def add(self, info: PodInfo) -> None:
        """A new Pod without a node."""
        queued = self._pods[info.uid] = QueuedPod(info, self._sim.clock.unix_ns())
        queued.causes = CAUSES.get()
        self.nominator.read(info)
        self._activate(queued)

    def update(self, old: PodInfo, new: PodInfo, events: Iterable[ClusterEvent]) -> None:
        """A waiting Pod changed; `events` says how, as far as plugins care."""
        queued = self._pods.get(new.uid)
        if queued is None:
            self.add(new)
            return
        queued.info = new
        self.nominator.update(old, new)
        for event in events:
            if queued.place is Place.IN_FLIGHT:
                self._in_flight.note(event, old, new)
            elif queued.place is Place.UNSCHEDULABLE and self._may_help(queued, event, old, new):
                self._note_causes(queued)
                self._requeue(queued)

    def delete(self, uid: str) -> None:
        """Removes a Pod that was deleted or bound elsewhere."""
        self.nominator.forget(uid)
        queued = self._pods.pop(uid, None)
        if queued is not None:
            self._take_out(queued)
            self._in_flight.arrive(uid)

    def activate(self, uid: str) -> None:
        """Brings a Pod to the active queue at once, whatever it waits for but a gate."""
        queued = self._pods.get(uid)
        if queued is not None and queued.place not in (Place.ACTIVE, Place.IN_FLIGHT):
            self._activate(queued)

    def move(self, event: ClusterEvent, old: Any, new: Any, *, priority_max: int | None = None) -> None:
        """Handles a cluster event: wakes the Pods (up to a priority) whose queueing hints say that it may help."""
        listeners = self._listeners.get(event)
        if listeners is None:
            return
        self._in_flight.note(event, old, new)
        for queued in list(self._unschedulable.values()):
            if queued.gating_plugin and not any(queued.gating_plugin in plugins for plugins in listeners):
                continue
            if priority_max is not None and queued.info.priority > priority_max:
                continue
            if self._may_help(queued, event, old, new):
                self._note_causes(queued)
                self._requeue(queued)

    # -- looking --------------------------------------------------------------------------------------

    def get(self, uid: str) -> QueuedPod | None:
        """The Pod, if it waits here or is in flight."""
        return self._pods.get(uid)

    def __len__(self) -> int:
        return len(self._pods)

    def count(self, place: Place) -> int:
        """How many Pods wait in one place."""
        return sum(queued.place is place for queued in self._pods.values())

    # -- moving Pods ----------------------------------------------------------------------------------

    def _may_help(self, queued: QueuedPod, event: ClusterEvent, old: Any, new: Any) -> bool:
        """Whether a plugin that rejected the Pod thinks that it should be tried again."""
        if not queued.was_rejected or (self._heeds_all_events and EXTENDER in queued.unschedulable_plugins):
            return True
        plugins = self._hints[profile_of(queued.info.pod)].get(event)
        if plugins is None:
            return False
        return any(
            _hint_queues(hint, queued.info, old, new)
            for rejector in (*queued.unschedulable_plugins, *queued.pending_plugins)
            for hint in plugins.get(rejector, ())
        )

    def _requeue(self, queued: QueuedPod) -> None:
        """To the active queue, or to back-off while its time has not come."""
        if self._backoff.is_backing_off(queued):
            self._back_off(queued)
        else:
            self._activate(queued)

    def _activate(self, queued: QueuedPod) -> None:
        if self._is_open(queued):
            self._take_out(queued)
            self._active.push(queued)
            self._wake()

    def _back_off(self, queued: QueuedPod) -> None:
        if self._is_open(queued):
            self._take_out(queued)
            self._backoff.push(queued)
            self._set_backoff_timer()
            self._wake()

    def _is_open(self, queued: QueuedPod) -> bool:
        """Asks the PreEnqueue plugins; a gated Pod is put aside."""
        status = self._framework(queued).run_pre_enqueue(queued.info)
        if status is SUCCESS:
            queued.gating_plugin = ""
            return True
        queued.gating_plugin = status.plugin
        queued.unschedulable_plugins[status.plugin] = None
        if queued.place is not Place.UNSCHEDULABLE:
            self._take_out(queued)
            self._put_aside(queued)
        return False

    def _put_aside(self, queued: QueuedPod) -> None:
        queued.place = Place.UNSCHEDULABLE
        self._unschedulable[queued.uid] = queued
        self._set_flush_timer()

    def _take_out(self, queued: QueuedPod) -> None:
        match queued.place:
            case Place.ACTIVE:
                self._active.remove(queued)
            case Place.BACKOFF | Place.ERROR_BACKOFF:
                self._backoff.remove(queued)
            case Place.UNSCHEDULABLE:
                del self._unschedulable[queued.uid]
            case Place.NOWHERE | Place.IN_FLIGHT:
                pass
        queued.place = Place.NOWHERE

    def _framework(self, queued: QueuedPod) -> Framework:
        return self._frameworks[profile_of(queued.info.pod)]

    def _sort_key(self, queued: QueuedPod) -> Key:
        """Where the Pod stands. If the plugin fails, PrioritySort's key is used, and the next attempt reports it."""
        key, problem = self._framework(queued).run_queue_sort(queued.info, queued.timestamp_ns)
        queued.sort_problem = problem
        return key

    def _note_causes(self, queued: QueuedPod) -> None:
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
        self._sim.loop.call_at_ns(clock.now_ns() + max(0, when_ns - clock.unix_ns()), self._flush_backoff)

    def _flush_backoff(self) -> None:
        """Back-off of some Pods has ended."""
        self._backoff_timer_ns = 0
        with because("timer scheduler/back-off"):
            for queued in self._backoff.pop_completed():
                self._activate(queued)
        self._set_backoff_timer()

    def _set_flush_timer(self) -> None:
        if self._flush_timer is None:
            now_ns = self._sim.clock.now_ns()
            periods = (now_ns - self._origin_ns) // FLUSH_PERIOD_NS + 1
            when_ns = self._origin_ns + periods * FLUSH_PERIOD_NS
            self._flush_timer = self._sim.loop.call_at_ns(when_ns, self._flush_unschedulable)

    def _flush_unschedulable(self) -> None:
        """Every 30 s: Pods that have waited for more than 5 minutes are tried again, whatever the hints say."""
        self._flush_timer = None
        now_ns = self._sim.clock.unix_ns()
        with because("timer scheduler/unschedulable-flush"):
            for queued in list(self._unschedulable.values()):
                if now_ns - queued.timestamp_ns > UNSCHEDULABLE_MAX_NS:
                    self._note_causes(queued)
                    self._requeue(queued)
        if self._unschedulable:
            self._set_flush_timer()


def _hint_queues(hint: Hint, pod: PodInfo, old: Any, new: Any) -> bool:
    """Calls a queueing hint. If it fails, the Pod is tried, so as not to miss the event."""
    try:
        return hint(pod, old, new)
    except Exception:
        return True


# What happens in the cluster while a Pod is being scheduled.
#
# A Pod that turns out unschedulable may have missed the very event that would have helped it. So events are kept while
# Pods are under way, and are checked for each Pod that comes back. Upstream: inFlightPods and inFlightEvents in
# pkg/scheduler/backend/queue/active_queue.go.


class Missed(NamedTuple):
    """An event that came while Pods were in flight, with the object before and after."""

    event: ClusterEvent
    old: Any
    new: Any


class InFlight:
    """The Pods under way and the log of events since the first of them left."""

    def __init__(self) -> None:
        self._starts: dict[str, int] = {}  # uid → the number of events that came before it left.
        self._events: list[Missed] = []
        self._dropped = 0

    def __len__(self) -> int:
        return len(self._starts)

    def __contains__(self, uid: str) -> bool:
        return uid in self._starts

    def leave(self, uid: str) -> None:
        """A Pod's scheduling begins."""
        self._starts[uid] = self._dropped + len(self._events)

    def note(self, event: ClusterEvent, old: Any, new: Any) -> None:
        """Logs an event."""
        if self._starts:
            self._events.append(Missed(event, old, new))

    def missed(self, uid: str) -> Iterable[Missed]:
        """What happened since the Pod left."""
        start = self._starts.get(uid)
        return () if start is None else self._events[start - self._dropped :]

    def arrive(self, uid: str) -> None:
        """The Pod is done, or back in the queue."""
        self._starts.pop(uid, None)
        if not self._starts:
            self._dropped += len(self._events)
            self._events = []
        elif self._events:
            first = next(iter(self._starts.values()))  # Starts grow in the order of insertion.
            del self._events[: first - self._dropped]
            self._dropped = first


# -- queued pod ----------------------------------------------------------------------------------------
# A waiting Pod, and the heap that waiting Pods are ordered in.
#
# Upstream: `QueuedPodInfo` in pkg/scheduler/framework/types.go, pkg/scheduler/backend/heap.

Key = tuple[int, ...]


class Place(Enum):
    """Where a Pod waits."""

    NOWHERE = "nowhere"
    ACTIVE = "active"
    BACKOFF = "backoff"
    ERROR_BACKOFF = "error back-off"
    UNSCHEDULABLE = "unschedulable"
    IN_FLIGHT = "in flight"


class QueuedPod:
    """One Pod on its way through the queue. `unschedulable_plugins` keeps the order of the rejections."""

    __slots__ = (
        "attempts", "backoff_until_ns", "causes", "consecutive_errors", "gating_plugin", "info", "pending_plugins",
        "place", "sort_problem", "ticket", "timestamp_ns", "unschedulable_count", "unschedulable_plugins",
    )  # fmt: skip

    def __init__(self, info: PodInfo, timestamp_ns: int) -> None:
        self.info = info
        self.timestamp_ns = timestamp_ns  # When it (last) came into the queue: the longest wait goes first.
        self.place = Place.NOWHERE
        self.attempts = 0
        self.unschedulable_count = 0  # Attempts that ended with a plugin's rejection.
        self.consecutive_errors = 0  # Attempts in a row that ended with an error.
        self.backoff_until_ns = 0  # 0: to be computed.
        self.unschedulable_plugins: dict[str, None] = {}
        self.pending_plugins: dict[str, None] = {}
        self.gating_plugin = ""
        self.causes: tuple[Cause, ...] = ()
        self.ticket = 0
        self.sort_problem = ""  # What went wrong when the Pod was given its place in the queue.

    @property
    def uid(self) -> str:
        """The Pod's uid."""
        return self.info.uid

    @property
    def was_rejected(self) -> bool:
        """Whether plugins rejected the Pod, as opposed to an error."""
        return bool(self.unschedulable_plugins or self.pending_plugins)

    def __repr__(self) -> str:
        return f"<QueuedPod {self.info.key} {self.place.value}>"


class PodHeap:
    """Pods by `key`, equals in the order in which they came. Removal is lazy: a stale ticket is skipped."""

    def __init__(self, place: Place, key: Callable[[QueuedPod], Key]) -> None:
        self.place = place
        self._key = key
        self._heap: list[tuple[Key, int, QueuedPod]] = []
        self._serial = 0
        self._alive = 0

    def __len__(self) -> int:
        return self._alive

    def push(self, queued: QueuedPod) -> None:
        """Adds a Pod that waits nowhere else."""
        assert queued.place in (Place.NOWHERE, Place.IN_FLIGHT), f"{queued} waits already"
        self._serial += 1
        queued.place = self.place
        queued.ticket = self._serial
        self._alive += 1
        heapq.heappush(self._heap, (self._key(queued), self._serial, queued))

    def remove(self, queued: QueuedPod) -> None:
        """Takes a Pod out, wherever it stands."""
        assert queued.place is self.place, f"{queued} is not here"
        queued.place = Place.NOWHERE
        self._alive -= 1

    def peek(self) -> QueuedPod | None:
        """The first."""
        heap = self._heap
        while heap:
            _, ticket, queued = heap[0]
            if queued.place is self.place and queued.ticket == ticket:
                return queued
            heapq.heappop(heap)
        return None

    def pop(self) -> QueuedPod | None:
        """Takes the first out."""
        queued = self.peek()
        if queued is not None:
            self.remove(queued)
            heapq.heappop(self._heap)
        return queued
