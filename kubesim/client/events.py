"""Records the Events that `kubectl describe` shows.

Recording never blocks: the event is queued, and `run` correlates it with earlier events and writes it. Most components
write core/v1 Events, with source and count. The scheduler writes events.k8s.io Events, with eventTime, action and
series. Both are stored as the same resource.

A repeated events.k8s.io Event has a series instead of a count. The second occurrence writes a series of two, and later
ones are only counted in memory. The count is written every 30 minutes, and once more after six minutes without an
occurrence. The series keeps the first message.

Upstream: k8s.io/client-go/tools/record and tools/events.
"""

import asyncio
from collections import deque
from collections.abc import Callable, Hashable, Iterable, Iterator
from functools import cached_property
from random import Random
from typing import Any, Literal, NamedTuple

from kubesim.api.errors import ApiError, NotFoundError, TransportError
from kubesim.api.resources import EVENTS
from kubesim.api.stored import Object, Stored
from kubesim.client.client import Client
from kubesim.client.events_cache import (
    Correlated,
    EventCorrelator,
)
from kubesim.sim import CAUSES, Cause, Clock, Simulation, Tasks

NORMAL = "Normal"
WARNING = "Warning"
NOTICE_SOURCE = "kubesim"  # The source of Events about the simulation, which a real cluster does not have.
QUEUED_EVENTS_MAX = 1000
TRIES_MAX = 12
RETRY_SECONDS = 10
NAME_JITTER_NS = 1_000_000
NAME_LENGTH_MAX = 253
FINISH_SECONDS = 360
REFRESH_SECONDS = 1800


class QueuedEvent(NamedTuple):
    """A queued event. It still has to be correlated, unless the correlator itself produced it."""

    event: Object | Correlated
    causes: tuple[Cause, ...]


class EventRecorder:
    """Records the events of `component` on `host`. `style` is "core", or "events" for events.k8s.io.

    `log` is called with each event immediately, even if the API server is unreachable.
    """

    def __init__(
        self,
        sim: Simulation,
        client: Client,
        component: str,
        *,
        host: str = "",
        style: Literal["core", "events"] = "core",
        log: Callable[[Object], None] = lambda _: None,
    ) -> None:
        self._sim = sim
        self._client = client
        self._component = component
        self._host = host
        self._style = style
        self._log = log
        self._correlator = EventCorrelator(sim.clock, self._generate_name)
        self._series = EventSeriesCorrelator(sim.clock)
        self._queue: deque[QueuedEvent] = deque()
        self._arrived = asyncio.Event()
        self._idle = asyncio.Event()
        self._idle.set()

    @cached_property
    def _random(self) -> Random:
        """Jitter for event names: unlike real hosts, simulated ones often read the same nanosecond."""
        return self._sim.chance.stream(f"events/{self._component}/{self._host}")

    def event(
        self,
        about: Object | Stored,
        type: str,  # noqa: A002 (the field's own name)
        reason: str,
        message: str,
        *,
        action: str = "",
        field_path: str = "",
        related: Object | Stored | None = None,
    ) -> None:
        """Records an event about `about`: an object, or a reference to one (a dict without metadata).

        `related` is the event's second object, as in events.k8s.io.
        """
        regarding = reference_to(about, field_path)
        make = self._core_event if self._style == "core" else self._series_event
        event = make(regarding, type, reason, message, action)
        self._log(event)
        self._enqueue(event if related is None else {**event, "related": reference_to(related)})

    async def run(self) -> None:
        """Writes the queued events in order, until cancelled."""
        async with Tasks(f"events/{self._component}") as tasks:
            if self._style == "events":
                tasks.spawn(self._finish_series(), "finish-series")
                tasks.spawn(self._refresh_series(), "refresh-series")
            while True:
                await self._arrived.wait()
                while self._queue:
                    await self._record_to_sink(self._queue.popleft())
                self._arrived.clear()
                self._idle.set()

    async def flush(self) -> None:
        """Waits until all events recorded so far have been written or dropped."""
        await self._idle.wait()

    def _enqueue(self, event: Object | Correlated) -> None:
        if len(self._queue) >= QUEUED_EVENTS_MAX:
            self._sim.trace.emit("event_dropped", component=self._component, why="the queue of events is full")
            return
        self._queue.append(QueuedEvent(event, CAUSES.get()))
        self._arrived.set()
        self._idle.clear()

    def _generate_name(self, about: str) -> str:
        name = f"{about}.{self._sim.clock.unix_ns() + self._random.randrange(NAME_JITTER_NS):x}"
        return name if len(name) <= NAME_LENGTH_MAX else self._sim.chance.uid()

    def _core_event(self, regarding: Object, type_: str, reason: str, message: str, action: str) -> Object:
        source = {"component": self._component}
        if self._host:
            source["host"] = self._host
        now = self._sim.clock.timestamp()
        event = self._event(regarding, type_, reason, message)
        event |= {"source": source, "firstTimestamp": now, "lastTimestamp": now, "count": 1, "eventTime": None}
        if action:
            event["action"] = action
        return event | {"reportingComponent": self._component, "reportingInstance": self._host}

    def _series_event(self, regarding: Object, type_: str, reason: str, message: str, action: str) -> Object:
        return self._event(regarding, type_, reason, message) | {
            "source": {},
            "firstTimestamp": None,
            "lastTimestamp": None,
            "eventTime": self._sim.clock.micro_timestamp(),
            "action": action,
            "reportingComponent": self._component,
            "reportingInstance": f"{self._component}-{self._host}" if self._host else self._component,
        }

    def _event(self, regarding: Object, type_: str, reason: str, message: str) -> dict[str, Any]:
        """The fields common to both styles. Events about cluster-scoped objects go into the namespace "default"."""
        return {
            "kind": "Event",
            "apiVersion": "v1",
            "metadata": {
                "name": self._generate_name(regarding["name"]),
                "namespace": regarding.get("namespace") or "default",
            },
            "involvedObject": regarding,
            "reason": reason,
            "message": message,
            "type": type_,
        }

    async def _record_to_sink(self, queued: QueuedEvent) -> None:
        """Correlates and writes one event. Retries for two minutes if the API server is unreachable."""
        event: Correlated | None
        if isinstance(queued.event, Correlated):
            event = queued.event
        else:
            correlator = self._correlator if self._style == "core" else self._series
            event = correlator.correlate(queued.event)
        if event is None:
            return
        CAUSES.set(queued.causes)
        for number in range(TRIES_MAX):
            try:
                await self._record_event(event)
                return
            except ApiError as error:
                self._sim.trace.emit("event_rejected", component=self._component, error=str(error))
                return
            except TransportError:
                await asyncio.sleep(RETRY_SECONDS * (self._random.random() if number == 0 else 1))
        self._sim.trace.emit("event_dropped", component=self._component, why="the apiserver was not reached")

    async def _record_event(self, correlated: Correlated) -> None:
        event, patch = correlated
        metadata = event["metadata"]
        if patch is not None:
            try:
                await self._client.patch(EVENTS, metadata["name"], patch, metadata["namespace"])
                return
            except NotFoundError:
                pass  # The Event has expired: create it again, with its count.
        await self._client.create(EVENTS, event)

    async def _finish_series(self) -> None:
        while True:
            await self._sim.loop.sleep_period(FINISH_SECONDS, self._series.is_empty)
            self._enqueue_all(self._series.finish())

    async def _refresh_series(self) -> None:
        while True:
            await self._sim.loop.sleep_period(REFRESH_SECONDS, self._series.is_empty)
            self._enqueue_all(self._series.refresh())

    def _enqueue_all(self, events: Iterable[Correlated]) -> None:
        for event in events:
            self._enqueue(event)


def reference_to(about: Object | Stored, field_path: str = "") -> Object:
    """Returns an ObjectReference to an object, with the fields in upstream's order."""
    obj = about.object if isinstance(about, Stored) else about
    metadata = obj.get("metadata")
    if metadata is None:
        return {**obj, "fieldPath": field_path} if field_path else obj
    reference = {
        "kind": obj.get("kind"),
        "namespace": metadata.get("namespace"),
        "name": metadata["name"],
        "uid": metadata.get("uid"),
        "apiVersion": obj.get("apiVersion"),
        "resourceVersion": metadata.get("resourceVersion"),
        "fieldPath": field_path,
    }
    return {name: value for name, value in reference.items() if value}


class Series:
    """One event and how often it was seen."""

    __slots__ = ("count", "event", "last_seconds", "last_timestamp")

    def __init__(self, event: Object) -> None:
        self.event = event
        self.count = 1
        self.last_seconds = 0.0
        self.last_timestamp = ""

    def as_patch(self) -> Correlated:
        """Returns the updated event and the patch that updates its series."""
        patch = {"series": {"count": self.count, "lastObservedTime": self.last_timestamp}}
        return Correlated({**self.event, **patch}, patch)


class EventSeriesCorrelator:
    """Merges the repeated events.k8s.io events of one component into series."""

    def __init__(self, clock: Clock) -> None:
        self._clock = clock
        self._series: dict[Hashable, Series] = {}

    def correlate(self, event: Object) -> Correlated | None:
        """Returns what to write for `event`, or None if it is only counted in memory."""
        key = key_of(event)
        series = self._series.get(key)
        is_new = series is None
        if series is None:
            series = self._series[key] = Series(event)
        else:
            series.count += 1
        series.last_seconds = self._clock.now()
        series.last_timestamp = self._clock.micro_timestamp()
        if is_new:
            return Correlated(event, None)
        return series.as_patch() if series.count == 2 else None

    def is_empty(self) -> bool:
        """Whether no series is open."""
        return not self._series

    def finish(self) -> Iterator[Correlated]:
        """Ends the series that have been idle for six minutes, and yields their final counts."""
        now = self._clock.now()
        for key, series in list(self._series.items()):
            if now - series.last_seconds > FINISH_SECONDS:
                del self._series[key]
                if series.count > 1:
                    yield series.as_patch()

    def refresh(self) -> Iterator[Correlated]:
        """Yields the current counts, so that the Event of a long series does not expire."""
        for series in list(self._series.values()):
            if series.count > 1:
                yield series.as_patch()


def key_of(event: Object) -> Hashable:
    """The key of an event's series. It ignores time and message, but includes the object's resourceVersion."""
    about = tuple(sorted(event["involvedObject"].items()))
    related = tuple(sorted(event["related"].items())) if "related" in event else ()
    return (event["type"], event["action"], event["reason"], event["reportingComponent"], about, related)
