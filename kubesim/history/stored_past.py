"""Reads the history of a simulated cluster from etcd and the trace.

etcd keeps every revision of every key and the trace records each writer, so explanations cost nothing while the cluster
runs. A served cluster compacts its oldest revisions (`daemon.history_limit`) and loses its trace on restart. Older
objects are marked `initial`, and `begins_ns` is the start of the recorded history.

A `StoredHistory` is created on the event loop in a few milliseconds, and can then be read in a thread while the cluster
runs.
"""

from bisect import bisect_left, bisect_right
from collections.abc import Iterator, Mapping
from functools import cached_property
from heapq import merge
from itertools import islice
from operator import attrgetter

from kubesim.api.resources import EVENTS, LEASES, RESOURCES, Resource
from kubesim.api.stored import Object, Stored
from kubesim.api.wire import ADDED, DELETED, MODIFIED
from kubesim.apiserver.storage import at_revision, decode, etcd_prefix
from kubesim.etcd.messages import KeyValue
from kubesim.history.observed_cluster import ObservedCluster
from kubesim.history.recording import Change
from kubesim.history.recording.moments import Heartbeat, Moment, Write, resource_made_up
from kubesim.sim import Origin

REGISTRY = b"/registry/"
ALL_LEASES = etcd_prefix(LEASES).encode()
ALL_EVENTS = etcd_prefix(EVENTS).encode()
NODE_LEASES = ALL_LEASES + b"kube-node-lease/"
PREFIXES: Mapping[str, Resource] = {etcd_prefix(row): row for row in RESOURCES}

revision_of = attrgetter("mod_revision")
time_of = attrgetter("time_ns")


class StoredHistory:
    """The history up to `until_ns` (None: now), limited to the newest `changes_max` changes."""

    def __init__(self, cluster: ObservedCluster, until_ns: int | None = None, changes_max: int | None = None) -> None:
        trace = cluster.sim.trace
        clock = cluster.sim.clock
        store = cluster.etcd.store
        self.now_ns = clock.now_ns() if until_ns is None else until_ns
        self.began_unix_ns = clock.unix_ns() - clock.now_ns()
        self.records = trace.records[: bisect_right(trace.records, self.now_ns, key=time_of)]
        self.flag_changes = trace.flag_changes
        self.view = store.view()
        self._origins = trace.origins
        self._idle = trace.idle
        # Most Pods of a large cluster are already decoded. Decoding them again would also trigger Python's garbage
        # collector.
        self._present = [*cluster.observer.latest.get("Pod", {}).values()]
        self._runs = {node: list(runs) for node, runs in trace.heartbeats.items()}
        # The revisions with a known origin. They are a small subset, because old heartbeats are dropped from the trace.
        self._traced = traced = sorted(trace.origins)
        # Invariant: revisions in (begin, end] are in the recorded history; older ones are the initial state.
        self.begin = max(store.compacted_revision, traced[0] - 1 if traced else store.revision)
        later = bisect_right(traced, self.now_ns, key=lambda revision: trace.origins[revision].time_ns)
        self.end = max(self.begin, min([store.revision, *(revision - 1 for revision in traced[later : later + 1])]))
        if changes_max is not None:
            newest = (kv for each in reversed(traced) for kv in self.view.at(each) if not kv.key.startswith(ALL_LEASES))
            self.begin = max([self.begin, *map(revision_of, islice(newest, changes_max, changes_max + 1))])
        first = traced[bisect_right(traced, self.begin) :][:1]
        self.begins_ns = 0 if self.begin <= 1 else trace.origins[first[0]].time_ns if first else self.now_ns
        self.known_records = self.records[bisect_left(self.records, self.begins_ns, key=time_of) :]
        if attempts := trace.attempts[: bisect_right(trace.attempts, self.now_ns, key=time_of)]:
            self.records = sorted([*self.records, *attempts], key=time_of)

    def __iter__(self) -> Iterator[Moment]:
        """Yields all moments in chronological order, starting with the initial objects (without their Events)."""
        keys = (key for key in self.view.keys(REGISTRY) if not key.startswith((ALL_EVENTS, ALL_LEASES)))
        lives = [self.history(key) for key in keys]
        lives += [self.history(key) for key in self._event_keys()]
        nodes = [key.removeprefix(NODE_LEASES).decode() for key in self.view.keys(NODE_LEASES)]
        heartbeats = sorted((beat for node in nodes for beat in self.heartbeats(node)), key=time_of)
        changes = self.changes(sorted((kv for life in lives for kv in life), key=revision_of))
        return merge(heartbeats, changes, self.known_records, key=time_of)

    def _event_keys(self) -> dict[bytes, None]:
        known = self._traced[bisect_right(self._traced, self.begin) :]
        return {kv.key: None for each in known for kv in self.view.at(each) if kv.key.startswith(ALL_EVENTS)}

    def changes(self, kvs: list[KeyValue]) -> Iterator[Write]:
        """Yields the changes for revisions in ascending order."""
        latest: dict[bytes, Stored] = {}
        for kv in kvs:
            found = self.written(kv, latest.pop(kv.key, None), self.decoded(kv))
            if found is not None:
                if kv.version:
                    latest[kv.key] = found.change.new
                yield found

    def history(self, key: bytes) -> list[KeyValue]:
        """Returns a key's initial state and all later revisions. A deletion has version 0."""
        kvs = self.view.history(key)
        first = bisect_right(kvs, self.begin, key=revision_of)
        return kvs[first - bool(first and kvs[first - 1].version) : bisect_right(kvs, self.end, key=revision_of)]

    def decoded(self, kv: KeyValue) -> Stored | None:
        """Decodes the object of a revision; None for a deletion, and for a value that is not an object."""
        if (known := self._by_revision.get(kv.mod_revision)) is not None and kv.key.endswith(known.key.encode()):
            return known
        return decode_if_object(kv)

    @cached_property
    def _by_revision(self) -> dict[int, Stored]:
        return {stored.revision: stored for stored in self._present}

    def origin(self, revision: int) -> Origin:
        """Returns the writer of a revision. A write by etcd, such as a lease expiry, gets the previous write's time."""
        if revision > self.begin and (found := self._origins.get(revision)) is not None:
            return found
        place = bisect_left(self._traced, revision)
        before = self._origins.get(self._traced[place - 1]) if place else None
        return Origin(max(self.begins_ns, before.time_ns if before else 0), "", ())

    def written(self, kv: KeyValue, old: Stored | None, new: Stored | None) -> Write | None:
        """Builds the change for a revision from the old and the new object; None if the key holds no object."""
        if not kv.version and old is not None:
            new = at_revision(old, kv.mod_revision)
        resource = None if new is None else resource_of_key(kv.key.decode(), new.object)
        if new is None or resource is None:
            return None
        verb = DELETED if not kv.version else ADDED if old is None else MODIFIED
        origin = self.origin(kv.mod_revision)
        initial = kv.mod_revision <= self.begin or (not old and kv.version > 1)
        return Write(origin.time_ns, Change(origin.time_ns, verb, resource, old, new, initial), origin)

    def heartbeats(self, node: str) -> list[Heartbeat]:
        """Returns a node's heartbeats in order: those in the store, and both ends of each dropped series."""
        ends = [
            (max(first, self.begins_ns), last) for first, last in self._runs.get(node, ()) if last >= self.begins_ns
        ]
        found = [beat for first, last in ends for beat in (Heartbeat(first, node, True), self._heartbeat(last, node))]
        for kv in self.history(NODE_LEASES + node.encode()):
            if kv.version:  # A failed node's last heartbeat may predate the recorded history.
                origin = self._origins.get(kv.mod_revision) or self.origin(kv.mod_revision)
                found.append(self._heartbeat(origin.time_ns, node))
        return sorted((beat for beat in found if beat.time_ns <= self.now_ns), key=time_of)

    def _heartbeat(self, time_ns: int, node: str) -> Heartbeat:
        return Heartbeat(time_ns, node, goes_on=self._idle.continues_heartbeat(time_ns))


def decode_if_object(kv: KeyValue) -> Stored | None:
    """Decodes a value. The API server stores a few that are not objects, and etcdctl can store anything."""
    try:
        stored = decode(kv) if kv.value else None
    except ValueError:
        return None
    return stored if stored is not None and "kind" in stored.object and "apiVersion" in stored.object else None


def resource_of_key(key: str, obj: Object) -> Resource | None:
    """Returns the Resource for an etcd key. For a custom resource, it is derived from the object."""
    parts = key.split("/")
    for length in (3, 4):
        if found := PREFIXES.get("/".join(parts[:length]) + "/"):
            return found
    is_custom = len(parts) > 4 and "kind" in obj and "apiVersion" in obj
    return resource_made_up(obj, str(obj["kind"]), parts[3]) if is_custom else None
