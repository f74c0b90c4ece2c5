"""Looks up a cluster's history on demand, up to a given time.

An answer needs only a few hundred revisions, however many exist. A revision is therefore decoded and interpreted on
first use, so the time that an answer takes does not grow with the cluster's age.

The answers about all objects of a history must not each read all objects. They find related objects with `by_index`,
and what is the same for many of them is `shared`.
"""

from abc import abstractmethod
from bisect import bisect_left, bisect_right
from collections.abc import Callable, Hashable, Iterable, Iterator, Sequence
from copy import copy
from functools import cached_property, wraps
from itertools import count, islice, takewhile
from operator import attrgetter
from typing import Any, override

from kubesim.api.meta import field
from kubesim.api.resources import RESOURCES, Resource
from kubesim.api.stored import Stored
from kubesim.api.wire import ADDED, DELETED
from kubesim.apiserver.storage import etcd_prefix
from kubesim.client.observer import kind_name
from kubesim.etcd.messages import KeyValue
from kubesim.flags.extra_config import ExtraConfig
from kubesim.flags.history import flags_at
from kubesim.history.imported import Source
from kubesim.history.narration.causes import (
    MONITOR,
    InterpretedChange,
    Interpreter,
    is_command,
    is_ready_transition,
    is_status_report,
    is_system_object,
)
from kubesim.history.narration.events import Fact
from kubesim.history.narration.meaning import ProbeKill, ProbeKills, facts_of_change, find_probe_kills
from kubesim.history.narration.narrator import RESTORED, last_monitor_run_ns
from kubesim.history.observed_cluster import ObservedCluster
from kubesim.history.recording.moments import FAULT, Heartbeat, Write
from kubesim.history.recording.scope import Scope, covers
from kubesim.history.stored_past import (
    ALL_EVENTS,
    ALL_LEASES,
    NODE_LEASES,
    REGISTRY,
    StoredHistory,
    resource_of_key,
    revision_of,
    time_of,
)
from kubesim.sim import Cause, DecisionRecord, Record
from kubesim.sim.clock import parse_timestamp_ns
from kubesim.why.findings import Inspection
from kubesim.why.past.active_faults import ActiveFaults

RECENT_MAX = 100  # This many of an object's latest changes are all read.
TURNS_MAX = 20  # Of the older changes, this many that changed the spec or a condition are read.
CONTEXT_MAX = 30  # How many earlier changes to the same object, or to system objects, are searched for context.

Index = Callable[[Stored], Iterable[str]]  # Returns the values of some fields, such as the name of a Pod's node.


def shared[*Arguments, Result](
    function: Callable[[History, *Arguments], Result],
) -> Callable[[History, *Arguments], Result]:
    """Computes a function once for each history, revision and arguments. Its callers must not modify the result."""

    @wraps(function)
    def look_up(past: History, /, *arguments: *Arguments) -> Result:
        key = (function, past.revision, arguments)
        if key not in past.results:
            past.results[key] = function(past, *arguments)
        result: Result = past.results[key]
        return result

    return look_up


class History(Interpreter):
    """The known changes of a cluster up to `now_ns`. Objects are named as in events: `Pod default/web-1`."""

    def __init__(self) -> None:
        self.now_ns: int = 0
        self.began_unix_ns = 0  # The Unix time of virtual time 0.
        self.begins_ns = 0  # The start of the recorded history; 0 if the history is complete.
        self.looked_ns = 0  # The time of any run of the node monitor.
        self.records: list[Record] = []  # Faults, denied requests and scheduling attempts.
        self.hosts: list[str] = []  # Empty if they were not recorded.
        self.initial_revision = 0  # The writes up to this one precede the recorded history.
        self.has_decisions = True  # False for recordings of real clusters and of earlier releases.
        self.source = Source.RUN
        self.import_directory = ""  # For a running copy of an imported cluster: the directory of its scenario.
        self.context = ""  # For a snapshot that was just read from a real cluster: its context in the kubeconfig.
        self.inspection: Inspection | None = None  # Only for the current state of a running simulation.
        self.revision = 0  # The default revision of `get`, `last_state`, `life` and `living`; see `as_of`.
        self.results: dict[Hashable, Any] = {}  # Those of the `shared` functions.
        self._interpretations: dict[int, InterpretedChange] = {}
        self._about: dict[str, list[int]] = {}
        self._scope: Scope | None = None  # None if nothing was left out.

    @property
    def flags(self) -> ExtraConfig:
        """The flags of the components at `now_ns`."""
        return flags_at(self.flag_changes, self.now_ns)

    # -- implemented separately for a store and a recording --------------------------------------------

    @abstractmethod
    def written(self, revision: int) -> Write | None:
        """The change of a revision, if it is known."""

    @abstractmethod
    def revisions(self, name: str) -> list[int]:
        """The revisions of an object and of earlier objects with the same name, in ascending order."""

    @abstractmethod
    def event_revisions(self, name: str) -> list[int]:
        """The revisions of the events about an object."""

    @abstractmethod
    def decisions(self, name: str) -> list[DecisionRecord]:
        """The decisions about an object and about earlier objects with the same name, oldest first."""

    @abstractmethod
    def writes_after(self, record: DecisionRecord, until_ns: int) -> Iterator[Write]:
        """The writes that follow a decision, in order. Those of other components may be omitted."""

    @abstractmethod
    def heartbeats(self, node: str) -> list[Heartbeat]:
        """The heartbeats of a node, in order."""

    @abstractmethod
    def keys(self, kind: str, prefix: str = "") -> list[str]:
        """The sorted keys of all objects of a kind that ever existed and begin with `prefix`."""

    @abstractmethod
    def custom_resources(self) -> Iterable[Resource]:
        """The custom resources that have ever had an object."""

    @abstractmethod
    def living(self, kind: str, revision: int = 0, *, naming: str = "") -> Sequence[Stored]:
        """The objects of a kind at `revision` (0: now), sorted by key.

        Objects that do not contain the text `naming` may be omitted, which avoids decoding them.
        """

    @abstractmethod
    def by_index(self, kind: str, index: Index, value: str) -> Sequence[Stored]:
        """The objects of a kind for which `index` returns `value`, sorted by key."""

    # -- objects ---------------------------------------------------------------------------------------

    def knows(self, kind: str, namespace: str = "") -> bool:
        """Whether the history would contain such objects if they existed. The namespace "" means all namespaces."""
        return self._scope is None or covers(self._scope, kind, namespace)

    def get(self, kind: str, key: str, revision: int = 0) -> Stored | None:
        """One object as it was at `revision` (0: now)."""
        last = next(self._back(self.revisions(f"{kind} {key}"), revision or self.revision), None)
        return None if last is None or last.change.verb == DELETED else last.change.new

    def living_in(self, kind: str, namespace: str) -> Sequence[Stored]:
        """The objects of a kind in one namespace, sorted by key."""
        return self.by_index(kind, _namespace_of, namespace)

    def as_of(self, revision: int) -> History:
        """The same history, in which `get` and `living` return the objects of an earlier revision."""
        earlier = copy(self)
        earlier.revision = revision
        return earlier

    def last_state(self, kind: str, key: str) -> Stored | None:
        """The current or last state of an object; None if it never existed."""
        return next((each.change.new for each in self._back(self.revisions(f"{kind} {key}"), self.revision)), None)

    def life(self, name: str, until: int = 0) -> Iterator[Write]:
        """Yields an object's changes from a revision (0: now) back to its creation.

        An old object has thousands of changes, mostly to counts and timestamps in its status. Beyond the most recent
        ones, only changes to its spec or conditions are returned. Bisection finds them without reading the rest.
        """
        revisions = self.revisions(name)
        until = until or self.revision
        end = bisect_right(revisions, until) if until else len(revisions)
        cut = max(0, end - RECENT_MAX)
        turns = islice(self._turns(revisions, 0, cut - 1), TURNS_MAX)
        for part in (reversed(revisions[cut:end]), turns, revisions[: min(1, cut)]):
            for found in filter(None, map(self.written, part)):
                yield found
                if found.change.verb == ADDED:
                    return  # Earlier revisions belong to another object with the same name.

    def _turns(self, revisions: list[int], low: int, high: int) -> Iterator[int]:
        if low >= high or _stance(self.written(revisions[low])) == _stance(self.written(revisions[high])):
            return
        if high == low + 1:
            yield revisions[high]
        else:
            yield from self._turns(revisions, (low + high) // 2, high)
            yield from self._turns(revisions, low, (low + high) // 2)

    def events(self, name: str) -> Iterator[Write]:
        """The most recent writes of Events about an object, newest first."""
        return islice(self._back(sorted(self.event_revisions(name))), RECENT_MAX)

    def _back(self, revisions: list[int], until: int = 0) -> Iterator[Write]:
        end = bisect_right(revisions, until) if until else len(revisions)
        return filter(None, (self.written(revisions[place]) for place in reversed(range(end))))

    def custom_resource(self, word: str) -> Resource | None:
        """Finds a custom resource by a name that kubectl accepts, if it has ever had an object."""
        name, _, group = word.lower().partition(".")
        for row in self.custom_resources():
            definition = self.last_state("CustomResourceDefinition", f"{row.plural}.{row.group}")
            short_names = field(definition.object, "spec.names.shortNames") if definition else None
            is_in_group = row.group.startswith(group) or group.partition(".")[2] == row.group
            if is_in_group and name in (row.plural, row.singular, *(short_names or ())):
                return row
        return None

    @cached_property
    def faults(self) -> list[Record]:
        """The injected faults, newest first."""
        return [record for record in reversed(self.records) if record.event == FAULT]

    @cached_property
    def _faults_and_restores(self) -> list[Record]:
        return [record for record in self.records if record.event in (FAULT, RESTORED)]

    @cached_property
    def active_faults(self) -> ActiveFaults:
        """The injected faults that have not ended."""
        return self.faults_at(self.now_ns)

    def faults_at(self, time_ns: int) -> ActiveFaults:
        """The injected faults that were in effect at a time."""
        faults = (each for each in self._faults_and_restores if each.time_ns <= time_ns)
        members = takewhile(lambda name: self.decisions(f"Member {name}"), (f"etcd-{number}" for number in count()))
        return ActiveFaults(faults, self.hosts or [*self.keys("Node"), *members])

    # -- for the interpreter ---------------------------------------------------------------------------

    def meaning_of(self, written: Write) -> InterpretedChange:
        """Returns the cached interpretation of a change."""
        revision = written.change.revision
        if revision not in self._interpretations:
            self._interpretations[revision] = self.interpret(written.change, written.origin)
        return self._interpretations[revision]

    @override
    def interpretation(self, revision: int) -> InterpretedChange | None:
        found = self.written(revision)
        return None if found is None else self.meaning_of(found)

    @override
    def earlier(self, interpretation: InterpretedChange) -> Iterator[InterpretedChange]:
        yield interpretation
        yield from map(
            self.meaning_of,
            self._back(self._all_about(interpretation.news[0].object), interpretation.revision - 1 or -1),
        )

    @override
    def later(self, interpretation: InterpretedChange) -> Iterator[InterpretedChange]:
        revisions = self._all_about(interpretation.news[0].object)
        places = range(bisect_right(revisions, interpretation.revision), len(revisions))
        return filter(None, (self.interpretation(revisions[place]) for place in places))

    @override
    def last_turn(self, node: str, before: int) -> int | None:
        changes = (each.change for each in self.life(f"Node {node}", before - 1))
        return next((change.revision for change in changes if is_ready_transition(change)), None)

    @override
    def last_heartbeat_ns(self, node: str, time_ns: int) -> int | None:
        beats = self.heartbeats(node)
        place = bisect_right(beats, time_ns, key=time_of)
        if not place:
            return None
        renewal = beats[place - 1]
        if renewal.goes_on:
            return time_ns
        later = takewhile(lambda each: each.time_ns > renewal.time_ns, self.life(f"Node {node}"))
        reports = (each.time_ns for each in later if each.time_ns <= time_ns and is_status_report(each.change))
        return next(reports, renewal.time_ns)

    @override
    def kills(self, pod: str, revision: int) -> ProbeKills:
        found: dict[str, ProbeKill] = {}
        for each in self._context(pod, revision):
            found = {**find_probe_kills(each.change, each.origin.causes), **found}
        return found

    @override
    def is_terminating(self, pod: str, revision: int) -> bool:
        return any("deletionTimestamp" in each.change.object["metadata"] for each in self._context(pod, revision))

    @override
    def is_repeated(self, fact: Fact, revision: int) -> bool:
        before = () if fact.quiet else self._context(fact.object, revision - 1)
        return any(other.once == fact.once for each in before for other in facts_of_change(each.change))

    @override
    def follows_command(self, causes: tuple[Cause, ...]) -> bool:
        found = list(causes)
        for cause in islice(found, CONTEXT_MAX):  # The list grows during the iteration.
            if isinstance(cause, int) and (each := self.written(cause)) and is_system_object(each.change):
                found += [root for root in each.origin.causes if root not in found]
        return any(map(is_command, found))

    def _context(self, name: str, until: int) -> Iterator[Write]:
        for each in islice(self._back(self._all_about(name), until), CONTEXT_MAX):
            yield each
            if each.change.verb == ADDED and each.change.kind != "Event":
                return

    def _all_about(self, name: str) -> list[int]:
        if name not in self._about:
            self._about[name] = sorted(self.revisions(name) + self.event_revisions(name))
        return self._about[name]


def _namespace_of(stored: Stored) -> list[str]:
    return [stored.namespace]


def _stance(written: Write | None) -> tuple[Any, ...]:
    """The fields of an object whose changes are not just bookkeeping."""
    obj = written.change.object if written else {"metadata": {}}
    found = field(obj, "status.conditions")
    entries = found if isinstance(found, list) else []  # The status of a custom resource can have any shape.
    conditions = [(field(each, "type"), field(each, "status")) for each in entries]
    return obj.get("spec"), conditions, *map(obj["metadata"].get, ("uid", "generation", "deletionTimestamp"))


class ClusterHistory(History):
    """The history of a simulated cluster up to `until_ns` (None: now), without the writes after `revision`.

    It is created on the event loop, and can then be queried from a thread.
    """

    def __init__(self, cluster: ObservedCluster, until_ns: int | None = None, revision: int | None = None) -> None:
        super().__init__()
        self._stored = stored = StoredHistory(cluster, until_ns)
        if revision is not None:
            stored.end = max(stored.begin, min(stored.end, revision))
        self._last_revision = revision
        self.now_ns = stored.now_ns
        self.began_unix_ns = stored.began_unix_ns
        self.begins_ns = stored.begins_ns
        self.records = stored.records
        self.hosts = list(cluster.sim.faults.hosts)
        self.initial_revision = stored.begin
        self.flag_changes = stored.flag_changes
        self.looked_ns = last_monitor_run_ns(cluster.sim.trace)
        if imported := cluster.sim.trace.imported_from:
            self.source = Source.COPY
            self.import_directory = imported
        self._decisions = cluster.sim.decisions.by_subject
        self._decision_count = cluster.sim.decisions.count
        self._prefixes = {row.kind: etcd_prefix(row).encode() for row in reversed(RESOURCES)}
        self._histories: dict[bytes, list[KeyValue]] = {}
        self._revisions: dict[str, list[int]] = {}
        self._first: dict[int, KeyValue] = {}  # Initial revisions, which the store's log no longer has.
        self._objects: dict[int, Stored | None] = {}
        self._written: dict[int, Write | None] = {}
        self._heartbeats: dict[str, list[Heartbeat]] = {}
        self._living: dict[tuple[str, int], list[KeyValue]] = {}

    @override
    def written(self, revision: int) -> Write | None:
        if revision not in self._written:
            kv = self._first.get(revision) or next(iter(self._stored.view.at(revision)), None)
            kvs = self._history(kv.key) if kv is not None and not kv.key.startswith(ALL_LEASES) else []
            place = bisect_left(kvs, revision, key=revision_of)
            if kv is None or place == len(kvs) or kvs[place].mod_revision != revision:
                return None
            old = self._object(kvs[place - 1]) if place else None
            self._written[revision] = self._stored.written(kv, old, self._object(kv))
        return self._written[revision]

    @override
    def causes_of(self, revision: int) -> tuple[Cause, ...]:
        causes = self._stored.origin(revision).causes
        return super().causes_of(revision) if MONITOR in causes else causes  # Only then does the object matter.

    @override
    def revisions(self, name: str) -> list[int]:
        if name not in self._revisions:
            kind, _, key = name.partition(" ")
            self._revisions[name] = list(map(revision_of, self._history(self._prefix(kind) + key.encode())))
        return self._revisions[name]

    @override
    def event_revisions(self, name: str) -> list[int]:
        # Recorders name an event after its object, and put those about nodes into the namespace `default`.
        kind, _, key = name.partition(" ")
        prefix = ALL_EVENTS + f"{key if '/' in key else f'default/{key}'}.".encode()
        about = f'"kind":"{kind}"'.encode()
        keys = (each for each in self._stored.view.keys(prefix) if b"." not in each[len(prefix) :])
        return [kv.mod_revision for each in keys for kv in self._history(each) if about in kv.value]

    @override
    def decisions(self, name: str) -> list[DecisionRecord]:
        records = self._decisions.get(name, [])
        end = bisect_right(records, self._decision_count, key=attrgetter("number"))
        if self._last_revision is not None:
            end = bisect_left(records, self._last_revision, hi=end, key=attrgetter("after"))
        return records[: bisect_right(records, self.now_ns, hi=end, key=time_of)]

    @override
    def writes_after(self, record: DecisionRecord, until_ns: int) -> Iterator[Write]:
        for revision in range(record.after + 1, self._stored.end + 1):
            origin = self._stored.origin(revision)
            if origin.time_ns > until_ns:
                return
            if origin.by in (record.by, "") and (found := self.written(revision)):
                yield found

    @override
    def heartbeats(self, node: str) -> list[Heartbeat]:
        if node not in self._heartbeats:
            self._heartbeats[node] = [self._dated(each) for each in self._stored.heartbeats(node)]
        return self._heartbeats[node]

    def _dated(self, beat: Heartbeat) -> Heartbeat:
        """A Lease from before a restart of the cluster is loaded at time 0, but was renewed earlier."""
        kvs = [] if beat.time_ns else self._stored.history(NODE_LEASES + beat.node.encode())
        lease = self._object(kvs[0]) if kvs else None
        if lease is None or not (renewed := field(lease.object, "spec.renewTime")):
            return beat
        time_ns = parse_timestamp_ns(renewed) - self.began_unix_ns
        return Heartbeat(time_ns, beat.node) if time_ns < 0 else beat

    @override
    def keys(self, kind: str, prefix: str = "") -> list[str]:
        root = self._prefix(kind)
        keys = self._stored.view.keys(root + prefix.encode())
        return [key.removeprefix(root).decode() for key in keys if self._history(key)]

    @override
    def living(self, kind: str, revision: int = 0, *, naming: str = "") -> list[Stored]:
        prefix = self._prefix(kind)
        text = naming.encode()
        revision = revision or self.revision
        if (kind, revision) not in self._living:
            self._living[kind, revision] = self._stored.view.range(prefix, revision or self._stored.end)
        return [found for kv in self._living[kind, revision] if text in kv.value and (found := self._object(kv))]

    @override
    def by_index(self, kind: str, index: Index, value: str) -> list[Stored]:
        # An index would have to decode all objects, and most answers need few of them.
        return [each for each in self.living(kind, naming=f'"{value}"') if value in index(each)]

    @override
    def custom_resources(self) -> Iterator[Resource]:
        definitions = self._prefixes["CustomResourceDefinition"]
        for definition in self._stored.view.keys(definitions):
            plural, _, group = definition.removeprefix(definitions).partition(b".")
            for key in self._stored.view.keys(b"%s%s/%s/" % (REGISTRY, group, plural)):
                if one := next(filter(None, map(self._object, self._history(key))), None):
                    yield from filter(None, [resource_of_key(key.decode(), one.object)])
                    break

    def _prefix(self, kind: str) -> bytes:
        if kind not in self._prefixes:
            rows = (row for row in self.custom_resources() if kind_name(row) == kind)
            self._prefixes[kind] = next(map(etcd_prefix, rows), "/unknown/").encode()
        return self._prefixes[kind]

    def _history(self, key: bytes) -> list[KeyValue]:
        if key not in self._histories:
            kvs = self._histories[key] = self._stored.history(key)
            if kvs:
                self._first[kvs[0].mod_revision] = kvs[0]
        return self._histories[key]

    def _object(self, kv: KeyValue) -> Stored | None:
        if kv.mod_revision not in self._objects:
            self._objects[kv.mod_revision] = self._stored.decoded(kv)
        return self._objects[kv.mod_revision]
