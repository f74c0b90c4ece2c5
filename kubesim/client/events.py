"""Writes Events about what a component did, the ones that `kubectl describe` shows.

Recording an event never blocks: it is put in a queue, correlated with earlier events, and written in order by `run`.
Older components write core/v1 Events with source and count, the scheduler those of events.k8s.io with eventTime, action
and series; both are the same objects in the store.

An event of events.k8s.io that repeats has a series instead of a count. The second occurrence writes a series of two.
Later ones are only counted here; the final count is written once nothing came for six minutes, and every half hour
meanwhile. The message is that of the first.

Upstream: k8s.io/client-go/tools/record and tools/events.
"""

from __future__ import annotations

import asyncio
from collections import deque
from collections.abc import Callable, Hashable, Iterable, Iterator
from functools import cached_property
from random import Random
from typing import Any, Generic, Literal, NamedTuple, TypeVar

from kubesim.api.errors import ApiError, NotFoundError, TransportError
from kubesim.api.resources import EVENTS
from kubesim.api.stored import Object, Stored
from kubesim.client.client import Client
from kubesim.client.rate_limit import TokenBucket
from kubesim.sim import CAUSES, Cause, Clock, Simulation, Tasks

NORMAL = "Normal"
WARNING = "Warning"
QUEUED_EVENTS_MAX = 1000
TRIES_MAX = 12
RETRY_SECONDS = 10
NAME_JITTER_NS = 1_000_000


FINISH_SECONDS = 360
REFRESH_SECONDS = 1800


class Queued(NamedTuple):
    """An event on its way: to be correlated, unless it comes from the correlator itself."""

    event: Object | Correlated
    causes: tuple[Cause, ...]


class EventRecorder:
    """Records events of `component` (on `host`); `style` is "core", or "events" for events.k8s.io.

    `log` hears of each at once, whether the apiserver is reached or not.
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
        self._correlator = EventCorrelator(sim.clock, self._name)
        self._series = EventSeriesCorrelator(sim.clock)
        self._queue: deque[Queued] = deque()
        self._arrived = asyncio.Event()
        self._idle = asyncio.Event()
        self._idle.set()

    @cached_property
    def _random(self) -> Random:
        """Real clocks never show two machines the same nanosecond; virtual ones do, so names get some of their own."""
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
        self._put(event if related is None else {**event, "related": reference_to(related)})

    async def run(self) -> None:
        """Writes what was recorded, in order, until cancelled."""
        async with Tasks(f"events/{self._component}") as tasks:
            if self._style == "events":
                tasks.spawn(self._finish_series(), "finish-series")
                tasks.spawn(self._refresh_series(), "refresh-series")
            while True:
                await self._arrived.wait()
                while self._queue:
                    await self._write(self._queue.popleft())
                self._arrived.clear()
                self._idle.set()

    async def flush(self) -> None:
        """Returns once everything recorded so far is written (or given up)."""
        await self._idle.wait()

    def _put(self, event: Object | Correlated) -> None:
        if len(self._queue) >= QUEUED_EVENTS_MAX:
            self._sim.trace.emit("event_dropped", component=self._component, why="the queue of events is full")
            return
        self._queue.append(Queued(event, CAUSES.get()))
        self._arrived.set()
        self._idle.clear()

    def _name(self, about: str) -> str:
        return f"{about}.{self._sim.clock.unix_ns() + self._random.randrange(NAME_JITTER_NS):x}"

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
        """What both styles have in common. Events about cluster-scoped objects lie in "default"."""
        return {
            "kind": "Event",
            "apiVersion": "v1",
            "metadata": {
                "name": self._name(regarding["name"]),
                "namespace": regarding.get("namespace") or "default",
            },
            "involvedObject": regarding,
            "reason": reason,
            "message": message,
            "type": type_,
        }

    async def _write(self, queued: Queued) -> None:
        """Correlates and writes one event; if the apiserver cannot be reached it tries again for two minutes."""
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
                await self._send(event)
                return
            except ApiError as error:
                self._sim.trace.emit("event_rejected", component=self._component, error=str(error))
                return
            except TransportError:
                await asyncio.sleep(RETRY_SECONDS * (self._random.random() if number == 0 else 1))
        self._sim.trace.emit("event_dropped", component=self._component, why="the apiserver was not reached")

    async def _send(self, correlated: Correlated) -> None:
        event, patch = correlated
        metadata = event["metadata"]
        if patch is not None:
            try:
                await self._client.patch(EVENTS, metadata["name"], patch, metadata["namespace"])
                return
            except NotFoundError:
                pass  # It expired meanwhile: create it anew, with its count.
        await self._client.create(EVENTS, event)

    async def _finish_series(self) -> None:
        while True:
            await asyncio.sleep(FINISH_SECONDS)
            self._put_all(self._series.finish())

    async def _refresh_series(self) -> None:
        while True:
            await asyncio.sleep(REFRESH_SECONDS)
            self._put_all(self._series.refresh())

    def _put_all(self, events: Iterable[Correlated]) -> None:
        for event in events:
            self._put(event)


def reference_to(about: Object | Stored, field_path: str = "") -> Object:
    """An ObjectReference to an object, in the order of fields that the real ones have."""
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
        """The event as it is now, and the patch that makes it so."""
        patch = {"series": {"count": self.count, "lastObservedTime": self.last_timestamp}}
        return Correlated({**self.event, **patch}, patch)


class EventSeriesCorrelator:
    """Decides what becomes of each event of one component that uses events.k8s.io."""

    def __init__(self, clock: Clock) -> None:
        self._clock = clock
        self._series: dict[Hashable, Series] = {}

    def correlate(self, event: Object) -> Correlated | None:
        """What to write for `event`; None if counting it here is enough."""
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

    def finish(self) -> Iterator[Correlated]:
        """Forgets what was not seen for six minutes; yields the final counts."""
        now = self._clock.now()
        for key, series in list(self._series.items()):
            if now - series.last_seconds > FINISH_SECONDS:
                del self._series[key]
                if series.count > 1:
                    yield series.as_patch()

    def refresh(self) -> Iterator[Correlated]:
        """The counts so far, so that the events of a long series do not expire."""
        for series in list(self._series.values()):
            if series.count > 1:
                yield series.as_patch()


def key_of(event: Object) -> Hashable:
    """Events that only differ in time and message belong together; the object's revision counts."""
    about = tuple(sorted(event["involvedObject"].items()))
    return (event["type"], event["action"], event["reason"], event["reportingComponent"], about)


# Keeps a component from flooding the cluster with Events: what client-go does before it writes one.
#
# Three steps, in this order:
#
# * *aggregate*: from the 10th different message about one object for one reason within ten minutes, events
#   become one: "(combined from similar events): " and the latest message;
# * *count*: a repeated event is not created again, its count is raised;
# * *filter*: about one object a component may write 25 events, and then one more every five minutes.
#
# Upstream: k8s.io/client-go/tools/record/events_cache.go.

CACHE_ENTRIES_MIN = 256
CACHE_ENTRIES_MAX = 4096
IDLE_SECONDS = 3 * 3600  # By then the Event has expired, and its bucket is full again.
AGGREGATE_MESSAGES = 10
AGGREGATE_INTERVAL_SECONDS = 600
SPAM_BURST = 25
SPAM_QPS = 1 / 300
COMBINED = "(combined from similar events): "

Key = TypeVar("Key", bound=Hashable)
Value = TypeVar("Value")


class LruCache(Generic[Key, Value]):
    """The entries that were used last, at most `size`."""

    def __init__(self, size: int = CACHE_ENTRIES_MAX) -> None:
        self._size = size
        self._entries: dict[Key, Value] = {}

    def get(self, key: Key) -> Value | None:
        """The entry, which counts as a use of it."""
        value = self._entries.pop(key, None)
        if value is not None:
            self._entries[key] = value
        return value

    def put(self, key: Key, value: Value) -> None:
        """Keeps an entry; the one that was not used for longest may have to go."""
        self._entries.pop(key, None)
        self._entries[key] = value
        if len(self._entries) > self._size:
            del self._entries[next(iter(self._entries))]

    def keep_last(self, count: int) -> None:
        """Forgets all but the entries that were used last."""
        self._entries = dict(list(self._entries.items())[-count:])

    def __len__(self) -> int:
        return len(self._entries)


class Subject(NamedTuple):
    """The source of an event and the object that it is about."""

    component: str
    host: str
    kind: str
    namespace: str
    name: str
    uid: str
    api_version: str


class Group(NamedTuple):
    """Events that differ only in their message."""

    subject: Subject
    type: str
    reason: str
    reporting_component: str
    reporting_instance: str


class Sentence(NamedTuple):
    """Events with equal source, object, reason and message."""

    subject: Subject
    field_path: str
    type: str
    reason: str
    message: str


class Similar:
    """The messages of one group, oldest first, and when the last one came."""

    __slots__ = ("last_seconds", "messages")

    def __init__(self) -> None:
        self.messages: dict[str, None] = {}
        self.last_seconds = 0.0


class StoredEvent(NamedTuple):
    """The event as it is stored already."""

    name: str
    first_timestamp: str
    times: int


class Correlated(NamedTuple):
    """What to write: the whole event, and if it exists already the patch that raises its count."""

    event: Object
    patch: Object | None


class EventCorrelator:
    """Decides what becomes of each event of one component. `rename` makes the name of a combined event."""

    def __init__(self, clock: Clock, rename: Callable[[str], str]) -> None:
        self._clock = clock
        self._rename = rename
        self._similar: LruCache[Group, Similar] = LruCache()
        self._told: LruCache[Hashable, StoredEvent] = LruCache()
        self._buckets: LruCache[tuple[Subject, str], TokenBucket] = LruCache()
        self._swept_seconds = clock.now()
        self._events_since = 0

    def correlate(self, event: Object) -> Correlated | None:
        """What to write for `event`; None if the rate limit for that object is exceeded."""
        self._forget_idle()
        subject = subject_of(event)
        event, key = self._aggregate(event, subject)
        correlated = self._count(event, key)
        bucket = self._buckets.get((subject, event["type"])) or TokenBucket(self._clock, SPAM_QPS, SPAM_BURST)
        self._buckets.put((subject, event["type"]), bucket)
        return correlated if bucket.try_take() else None

    def _forget_idle(self) -> None:
        """Upstream lets the caches fill, with Pods that are long gone; here all components share one process."""
        self._events_since += 1  # Each uses one entry of each cache.
        if self._clock.now() - self._swept_seconds > IDLE_SECONDS:
            for cache in (self._similar, self._told, self._buckets):
                cache.keep_last(max(CACHE_ENTRIES_MIN, self._events_since))
            self._swept_seconds = self._clock.now()
            self._events_since = 0

    def _aggregate(self, event: Object, subject: Subject) -> tuple[Object, Hashable]:
        """The event or the one that stands for all of its group, and the key under which it is counted."""
        group = Group(subject, event["type"], event["reason"], event["reportingComponent"], event["reportingInstance"])
        now = self._clock.now()
        similar = self._similar.get(group)
        if similar is None or now - similar.last_seconds > AGGREGATE_INTERVAL_SECONDS:
            similar = Similar()
        similar.messages[event["message"]] = None
        similar.last_seconds = now
        self._similar.put(group, similar)
        if len(similar.messages) < AGGREGATE_MESSAGES:
            field_path = event["involvedObject"].get("fieldPath", "")
            return event, Sentence(subject, field_path, event["type"], event["reason"], event["message"])
        del similar.messages[next(iter(similar.messages))]
        return self._combined(event), group

    def _combined(self, event: Object) -> Object:
        """Like upstream's, it does not say who reported it."""
        metadata = {"name": self._rename(subject_of(event).name), "namespace": event["metadata"]["namespace"]}
        return {
            **event,
            "metadata": metadata,
            "message": COMBINED + event["message"],
            "reportingComponent": "",
            "reportingInstance": "",
        }

    def _count(self, event: Object, key: Hashable) -> Correlated:
        told = self._told.get(key)
        patch: Object | None = None
        if told is not None:
            patch = {
                "count": told.times + 1,
                "lastTimestamp": event["lastTimestamp"],
                "message": event["message"],
            }
            metadata = {**event["metadata"], "name": told.name}
            event = {**event, **patch, "metadata": metadata, "firstTimestamp": told.first_timestamp}
        self._told.put(key, StoredEvent(event["metadata"]["name"], event["firstTimestamp"], event["count"]))
        return Correlated(event, patch)


def subject_of(event: Object) -> Subject:
    """The source and the object of `event`."""
    source = event["source"]
    about = event["involvedObject"]
    return Subject(
        source.get("component", ""),
        source.get("host", ""),
        about.get("kind", ""),
        about.get("namespace", ""),
        about.get("name", ""),
        about.get("uid", ""),
        about.get("apiVersion", ""),
    )
