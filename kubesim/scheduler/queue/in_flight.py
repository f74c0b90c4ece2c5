"""Records the cluster events that occur while Pods are being scheduled.

A Pod that turns out to be unschedulable may have missed the event that makes it schedulable. So events are kept while
Pods are in flight, and are checked for each Pod that returns to the queue.

Upstream: `inFlightPods` and `inFlightEvents` in pkg/scheduler/backend/queue/active_queue.go.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any, NamedTuple

from kubesim.scheduler.framework.cluster_event import ClusterEvent


class InFlightEvent(NamedTuple):
    """An event that came while Pods were in flight, with the object before and after."""

    event: ClusterEvent
    old: Any
    new: Any


class InFlight:
    """The Pods under way and the log of events since the first of them left."""

    def __init__(self) -> None:
        self._starts: dict[str, int] = {}  # uid → the number of events that came before it left.
        self._events: list[InFlightEvent] = []
        self._dropped = 0

    def __len__(self) -> int:
        return len(self._starts)

    def __contains__(self, uid: str) -> bool:
        return uid in self._starts

    def start(self, uid: str) -> None:
        """A Pod's scheduling begins."""
        self._starts[uid] = self._dropped + len(self._events)

    def record(self, event: ClusterEvent, old: Any, new: Any) -> None:
        """Logs an event."""
        if self._starts:
            self._events.append(InFlightEvent(event, old, new))

    def missed(self, uid: str) -> Iterable[InFlightEvent]:
        """What happened since the Pod left."""
        start = self._starts.get(uid)
        return () if start is None else self._events[start - self._dropped :]

    def finish(self, uid: str) -> None:
        """The Pod is done, or back in the queue."""
        self._starts.pop(uid, None)
        if not self._starts:
            self._dropped += len(self._events)
            self._events = []
        elif self._events:
            first = next(iter(self._starts.values()))  # Starts grow in the order of insertion.
            del self._events[: first - self._dropped]
            self._dropped = first
