"""A Pod in the scheduling queue, and the heap that orders such Pods.

Upstream: `QueuedPodInfo` in pkg/scheduler/framework/types.go, and pkg/scheduler/backend/heap.
"""

import heapq
from collections.abc import Callable
from enum import Enum

from kubesim.scheduler.pod_info import PodInfo
from kubesim.sim import Cause

Key = tuple[int, ...]


class Place(Enum):
    """The part of the scheduling queue that holds a Pod."""

    NOWHERE = "nowhere"
    ACTIVE = "active"
    BACKOFF = "backoff"
    ERROR_BACKOFF = "error back-off"
    UNSCHEDULABLE = "unschedulable"
    IN_FLIGHT = "in flight"


class QueuedPod:
    """A Pod with its queueing state. `unschedulable_plugins` is an ordered set of the plugins that rejected it."""

    __slots__ = (
        "attempts", "backoff_until_ns", "causes", "consecutive_errors", "gating_plugin", "info", "pending_plugins",
        "place", "sort_error", "sort_key", "ticket", "timestamp_ns", "unschedulable_count", "unschedulable_plugins",
    )  # fmt: skip

    def __init__(self, info: PodInfo, timestamp_ns: int) -> None:
        self.info = info
        self.timestamp_ns = timestamp_ns  # When it last entered the queue. Older Pods go first.
        self.place = Place.NOWHERE
        self.attempts = 0
        self.unschedulable_count = 0  # Attempts that ended in a rejection.
        self.consecutive_errors = 0  # Consecutive attempts that ended in an error.
        self.backoff_until_ns = 0  # 0: not computed yet.
        self.unschedulable_plugins: dict[str, None] = {}
        self.pending_plugins: dict[str, None] = {}
        self.gating_plugin = ""
        self.causes: tuple[Cause, ...] = ()
        self.ticket = 0
        self.sort_key: Key = ()  # The latest result of the QueueSort plugin.
        self.sort_error = ""  # The error of the QueueSort plugin, if it failed.

    @property
    def uid(self) -> str:
        """The Pod's UID."""
        return self.info.uid

    @property
    def was_rejected(self) -> bool:
        """Whether plugins rejected the Pod, as opposed to an error."""
        return bool(self.unschedulable_plugins or self.pending_plugins)

    def __repr__(self) -> str:
        return f"<QueuedPod {self.info.key} {self.place.value}>"


class PodHeap:
    """A heap of Pods, ordered by `key` and then by insertion. Removal is lazy: stale entries are skipped."""

    def __init__(self, place: Place, key: Callable[[QueuedPod], Key]) -> None:
        self.place = place
        self._key = key
        self._heap: list[tuple[Key, int, QueuedPod]] = []
        self._serial = 0
        self._alive = 0

    def __len__(self) -> int:
        return self._alive

    def push(self, queued: QueuedPod) -> None:
        """Adds a Pod that is in no other part of the queue."""
        assert queued.place in (Place.NOWHERE, Place.IN_FLIGHT), f"{queued} is already queued"
        self._serial += 1
        queued.place = self.place
        queued.ticket = self._serial
        self._alive += 1
        heapq.heappush(self._heap, (self._key(queued), self._serial, queued))

    def remove(self, queued: QueuedPod) -> None:
        """Removes a Pod from any position."""
        assert queued.place is self.place, f"{queued} is not in this heap"
        queued.place = Place.NOWHERE
        self._alive -= 1

    def peek(self) -> QueuedPod | None:
        """Returns the first Pod without removing it."""
        heap = self._heap
        while heap:
            _, ticket, queued = heap[0]
            if queued.place is self.place and queued.ticket == ticket:
                return queued
            heapq.heappop(heap)
        return None

    def pop(self) -> QueuedPod | None:
        """Removes and returns the first Pod."""
        queued = self.peek()
        if queued is not None:
            self.remove(queued)
            heapq.heappop(self._heap)
        return queued
