"""Aggregates, counts and rate-limits core/v1 Events, so that a component cannot flood the cluster.

Each event goes through three steps:

* Aggregate: from the 10th distinct message for one object and reason within ten minutes, the events are merged into
  one, with "(combined from similar events): " and the latest message.
* Count: a repeated event increments the count of the existing Event.
* Filter: a component may write 25 events about one object, and then one every five minutes.

Upstream: k8s.io/client-go/tools/record/events_cache.go.
"""

from collections.abc import Callable, Hashable
from typing import NamedTuple

from kubesim.api.stored import Object
from kubesim.client.rate_limit import TokenBucket
from kubesim.sim import Clock

CACHE_ENTRIES_MIN = 256
CACHE_ENTRIES_MAX = 4096
IDLE_SECONDS = 3 * 3600  # By then the Event has expired, and its bucket is full again.
AGGREGATE_MESSAGES = 10
AGGREGATE_INTERVAL_SECONDS = 600
SPAM_BURST = 25
SPAM_QPS = 1 / 300
COMBINED = "(combined from similar events): "


class LruCache[Key: Hashable, Value]:
    """A least-recently-used cache with at most `size` entries."""

    def __init__(self, size: int = CACHE_ENTRIES_MAX) -> None:
        self._size = size
        self._entries: dict[Key, Value] = {}

    def get(self, key: Key) -> Value | None:
        """Returns an entry and marks it as recently used."""
        value = self._entries.pop(key, None)
        if value is not None:
            self._entries[key] = value
        return value

    def put(self, key: Key, value: Value) -> None:
        """Stores an entry, and evicts the least recently used one if the cache is full."""
        self._entries.pop(key, None)
        self._entries[key] = value
        if len(self._entries) > self._size:
            del self._entries[next(iter(self._entries))]

    def keep_last(self, count: int) -> None:
        """Keeps only the `count` most recently used entries."""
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


class AggregateKey(NamedTuple):
    """Events that differ only in their message."""

    subject: Subject
    type: str
    reason: str
    reporting_component: str
    reporting_instance: str


class EventKey(NamedTuple):
    """Events with equal source, object, reason and message."""

    subject: Subject
    field_path: str
    type: str
    reason: str
    message: str


class AggregateRecord:
    """The messages of one group, oldest first, and the time of the latest."""

    __slots__ = ("last_seconds", "messages")

    def __init__(self) -> None:
        self.messages: dict[str, None] = {}
        self.last_seconds = 0.0


class StoredEvent(NamedTuple):
    """An event that has already been written."""

    name: str
    first_timestamp: str
    times: int


class Correlated(NamedTuple):
    """The event to write and, if it already exists, the patch that increments its count."""

    event: Object
    patch: Object | None


class EventCorrelator:
    """Correlates the core/v1 events of one component. `rename` generates the name of a combined event."""

    def __init__(self, clock: Clock, rename: Callable[[str], str]) -> None:
        self._clock = clock
        self._rename = rename
        self._similar: LruCache[AggregateKey, AggregateRecord] = LruCache()
        self._observed: LruCache[Hashable, StoredEvent] = LruCache()
        self._buckets: LruCache[tuple[Subject, str], TokenBucket] = LruCache()
        self._swept_seconds = clock.now()
        self._events_since = 0

    def correlate(self, event: Object) -> Correlated | None:
        """What to write for `event`; None if the rate limit for that object is exceeded."""
        self._forget_idle()
        subject = subject_of(event)
        event, key = self._aggregate(event, subject)
        correlated = self._observe(event, key)
        bucket = self._buckets.get((subject, event["type"])) or TokenBucket(self._clock, SPAM_QPS, SPAM_BURST)
        self._buckets.put((subject, event["type"]), bucket)
        return correlated if bucket.try_take() else None

    def _forget_idle(self) -> None:
        """Drops idle entries to save memory. Upstream lets the caches fill, but here all components share a process."""
        self._events_since += 1  # Each uses one entry of each cache.
        if self._clock.now() - self._swept_seconds > IDLE_SECONDS:
            for cache in (self._similar, self._observed, self._buckets):
                cache.keep_last(max(CACHE_ENTRIES_MIN, self._events_since))
            self._swept_seconds = self._clock.now()
            self._events_since = 0

    def _aggregate(self, event: Object, subject: Subject) -> tuple[Object, Hashable]:
        """Returns the event, or the combined event of its group, and the key under which it is counted."""
        group = AggregateKey(
            subject, event["type"], event["reason"], event["reportingComponent"], event["reportingInstance"]
        )
        now = self._clock.now()
        similar = self._similar.get(group)
        if similar is None or now - similar.last_seconds > AGGREGATE_INTERVAL_SECONDS:
            similar = AggregateRecord()
        similar.messages[event["message"]] = None
        similar.last_seconds = now
        self._similar.put(group, similar)
        if len(similar.messages) < AGGREGATE_MESSAGES:
            field_path = event["involvedObject"].get("fieldPath", "")
            return event, EventKey(subject, field_path, event["type"], event["reason"], event["message"])
        del similar.messages[next(iter(similar.messages))]
        return self._combined(event), group

    def _combined(self, event: Object) -> Object:
        """Builds a combined event. As upstream, it has no reporting component."""
        metadata = {"name": self._rename(subject_of(event).name), "namespace": event["metadata"]["namespace"]}
        return {
            **event,
            "metadata": metadata,
            "message": COMBINED + event["message"],
            "reportingComponent": "",
            "reportingInstance": "",
        }

    def _observe(self, event: Object, key: Hashable) -> Correlated:
        observed = self._observed.get(key)
        patch: Object | None = None
        if observed is not None:
            patch = {
                "count": observed.times + 1,
                "lastTimestamp": event["lastTimestamp"],
                "message": event["message"],
            }
            metadata = {**event["metadata"], "name": observed.name}
            event = {**event, **patch, "metadata": metadata, "firstTimestamp": observed.first_timestamp}
        self._observed.put(key, StoredEvent(event["metadata"]["name"], event["firstTimestamp"], event["count"]))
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
