"""The history in a recording. All its objects are decoded already, so lookups use indexes."""

from bisect import bisect_left, bisect_right
from collections.abc import Iterable, Iterator, Mapping, Sequence
from itertools import takewhile
from operator import attrgetter
from typing import override

from msgspec.structs import replace

from kubesim.api.resources import Resource
from kubesim.api.stored import Stored
from kubesim.api.wire import DELETED
from kubesim.client.informer import MISSED
from kubesim.flags.history import recorded_flags
from kubesim.history.imported import CONTEXT, IMPORTED, Source
from kubesim.history.narration.causes import MONITOR, is_ready_transition, is_status_report
from kubesim.history.narration.meaning import subject_of
from kubesim.history.narration.narrator import RESTORED
from kubesim.history.recording.decisions import recorded_decisions
from kubesim.history.recording.moments import Heartbeat, Row, Write, beginning, recorded
from kubesim.history.recording.scope import MACHINES, scope_of, with_appendix
from kubesim.history.stored_past import time_of
from kubesim.sim import Cause, DecisionRecord, Origin
from kubesim.why.past.history import History, Index, shared


class RecordingHistory(History):
    """The history in a recording, up to `until_seconds` (None: its end)."""

    def __init__(self, lines: Iterable[Row], until_seconds: float | None = None) -> None:
        super().__init__()
        rows = with_appendix(list(lines))
        moments = recorded(rows)
        self.began_unix_ns = beginning(rows)
        end_seconds = max((row["t"] for row in rows), default=0) if until_seconds is None else until_seconds
        self.now_ns = round(end_seconds * 1e9)
        meta: Row = next((row["meta"] for row in rows if "meta" in row), {})
        self.flag_changes = recorded_flags(rows)
        self.source = _source_of(meta)
        self.context = meta.get(CONTEXT, "")
        self.has_decisions = self.source is Source.SNAPSHOT or any("decision" in row for row in rows)
        self._scope = scope_of(rows)
        self._decisions: dict[str, list[DecisionRecord]] = {}
        for record in recorded_decisions(rows):
            if record.time_ns <= self.now_ns:
                self._decisions.setdefault(record.subject, []).append(record)
        self._written: dict[int, Write] = {}
        self._revisions: dict[str, list[int]] = {}
        self._events: dict[str, list[int]] = {}
        self._heartbeats: dict[str, list[Heartbeat]] = {}
        self._newest = 0
        self._renumbered: dict[Cause, int] = {}
        writes = []
        for moment in moments[: bisect_right(moments, self.now_ns, key=time_of)]:
            if isinstance(moment, Write):
                writes.append(moment)
            elif isinstance(moment, Heartbeat):
                self._heartbeats.setdefault(moment.node, []).append(moment)
            else:
                self.records.append(moment)
        machines: Row = next((row[MACHINES] for row in rows if MACHINES in row), {})
        if machines.get("complete"):
            # A write has the time of etcd's response, which can arrive after that of a later write.
            writes.sort(key=attrgetter("change.revision"))
        for write in writes:
            self._add(write)
        self._names = sorted(self._revisions)
        if machines and any(row.get("record") == RESTORED for row in rows):
            machines = {**machines, "heartbeats": {}}  # etcd has lost those between the snapshot and the restore.
        if machines:
            self._add_machines(machines)
        else:
            self._close_gaps()

    def _close_gaps(self) -> None:
        """An older recording begins a gap at Ready=False, and never ends it, although the heartbeats continue."""
        for node, beats in self._heartbeats.items():
            last = next((each for each in self.life(f"Node {node}") if is_ready_transition(each.change)), None)
            if last is None or last.time_ns <= beats[-1].time_ns:
                continue
            if is_status_report(last.change) and not self.active_faults.halts(f"kubelet/{node}"):
                beats.append(Heartbeat(last.time_ns, node, goes_on=True))

    def _add_machines(self, machines: Row) -> None:
        """The other rows show a node's heartbeats only once a gap has ended, or the node has become unready."""
        self.hosts = machines["hosts"]
        self.looked_ns = self.looked_ns or round(machines["monitored"] * 1e9)
        for node, renewals in machines["heartbeats"].items():
            beats = [Heartbeat(round(seconds * 1e9), node, goes_on) for seconds, goes_on in renewals]
            if known := [each for each in beats if each.time_ns <= self.now_ns]:
                self._heartbeats[node] = known

    def _add(self, written: Write) -> None:
        change = written.change
        origin = written.origin
        if change.kind == "Event" and change.verb == DELETED:
            return
        own = (self._events if change.kind == "Event" else self._revisions).setdefault(subject_of(change), [])
        if self._renumbered:
            origin = origin._replace(causes=tuple(self._renumbered.get(cause, cause) for cause in origin.causes))
        if change.revision in self._written or (own and change.revision < own[-1]):
            # Revisions repeat after an old etcd snapshot is restored, so they are renumbered.
            self._renumbered[change.revision] = self._newest + 1
            change = replace(change, new=Stored(self._newest + 1, change.object))
            if change.verb == DELETED and change.old is not None and change.old.revision == written.change.revision:
                origin = Origin(origin.time_ns, "", (MISSED,))
        if MONITOR in origin.causes:
            self.looked_ns = max(self.looked_ns, origin.time_ns)
        if change.initial:
            self.initial_revision = max(self.initial_revision, change.revision)
        self._newest = max(self._newest, change.revision)
        self._written[change.revision] = Write(written.time_ns, change, origin)
        own.append(change.revision)
        if change.kind == "Event":  # Also by its own name, for `living`.
            self._revisions.setdefault(f"Event {change.new.key}", []).append(change.revision)

    @override
    def written(self, revision: int) -> Write | None:
        return self._written.get(revision)

    @override
    def revisions(self, name: str) -> list[int]:
        return self._revisions.get(name, [])

    @override
    def event_revisions(self, name: str) -> list[int]:
        return self._events.get(name, [])

    @override
    def decisions(self, name: str) -> list[DecisionRecord]:
        return self._decisions.get(name, [])

    @override
    def writes_after(self, record: DecisionRecord, until_ns: int) -> Iterator[Write]:
        writes = filter(None, map(self.written, range(record.after + 1, self._newest + 1)))
        return takewhile(lambda each: each.time_ns <= until_ns, writes)

    @override
    def heartbeats(self, node: str) -> list[Heartbeat]:
        return self._heartbeats.get(node, [])

    @override
    def keys(self, kind: str, prefix: str = "") -> list[str]:
        first = f"{kind} {prefix}"
        start = bisect_left(self._names, first)
        end = bisect_right(self._names, first, start, key=lambda name: name[: len(first)])
        return [name.partition(" ")[2] for name in self._names[start:end]]

    @override
    def custom_resources(self) -> Iterator[Resource]:
        return (each.change.resource for each in self._written.values() if each.change.resource.custom)

    @override
    def living(self, kind: str, revision: int = 0, *, naming: str = "") -> Sequence[Stored]:
        return _living(self.as_of(revision) if revision else self, kind)

    @override
    def by_index(self, kind: str, index: Index, value: str) -> Sequence[Stored]:
        return _indexed(self, kind, index).get(value, ())


@shared
def _living(past: History, kind: str) -> Sequence[Stored]:
    return [found for key in past.keys(kind) if (found := past.get(kind, key))]


@shared
def _indexed(past: History, kind: str, index: Index) -> Mapping[str, Sequence[Stored]]:
    objects: dict[str, list[Stored]] = {}
    for stored in past.living(kind):
        for value in dict.fromkeys(index(stored)):
            objects.setdefault(value, []).append(stored)
    return objects


def _source_of(meta: Row) -> Source:
    return next((source for source in Source if source == meta.get(IMPORTED)), Source.RUN)
