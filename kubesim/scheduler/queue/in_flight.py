"""Records the cluster events that occur while Pods are being scheduled.

A Pod that turns out to be unschedulable may have missed the event that makes it schedulable. So events are kept while
Pods are in flight, and are checked for each Pod that returns to the queue.

Upstream: `inFlightPods` and `inFlightEvents` in pkg/scheduler/backend/queue/active_queue.go.
"""

from collections.abc import Iterable
from typing import Any, NamedTuple

from kubesim.scheduler.framework.cluster_event import ClusterEvent


class InFlightEvent(NamedTuple):
    """A cluster event that occurred while Pods were in flight, with the old and the new object."""

    event: ClusterEvent
    old: Any
    new: Any


class InFlight:
    """The Pods in flight, and the events since the first of them was popped."""

    def __init__(self) -> None:
        self._starts: dict[str, int] = {}  # Pod UID → the number of events before it was popped.
        self._events: list[InFlightEvent] = []
        self._dropped = 0

    def __len__(self) -> int:
        return len(self._starts)

    def __contains__(self, uid: str) -> bool:
        return uid in self._starts

    def start(self, uid: str) -> None:
        """Records that a Pod was popped from the queue."""
        self._starts[uid] = self._dropped + len(self._events)

    def record(self, event: ClusterEvent, old: Any, new: Any) -> None:
        """Records an event, if any Pod is in flight."""
        if self._starts:
            self._events.append(InFlightEvent(event, old, new))

    def missed(self, uid: str) -> Iterable[InFlightEvent]:
        """The events since the Pod was popped."""
        start = self._starts.get(uid)
        return () if start is None else self._events[start - self._dropped :]

    def finish(self, uid: str) -> None:
        """Records that the Pod is no longer in flight, and drops the events that no Pod needs."""
        self._starts.pop(uid, None)
        if not self._starts:
            self._dropped += len(self._events)
            self._events = []
        elif self._events:
            first = next(iter(self._starts.values()))  # The oldest entry has the lowest position.
            del self._events[: first - self._dropped]
            self._dropped = first
