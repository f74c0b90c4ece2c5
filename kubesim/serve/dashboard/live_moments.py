"""Converts the present and the stored history of a running cluster into the moments that figures observe."""

from collections.abc import Collection, Iterable, Iterator, Sequence
from http import HTTPStatus
from operator import itemgetter

from msgspec.structs import replace

from kubesim.api.dependency_records import REFERENCED_KINDS, REFERENCED_OBJECTS
from kubesim.api.wire import ADDED, DELETED
from kubesim.apiserver.request_progress import REQUEST
from kubesim.apiserver.storage import etcd_prefix
from kubesim.cluster import SimCluster
from kubesim.history.moment_order import Moment, Source
from kubesim.history.narration.events import Line, What
from kubesim.history.narration.narrator import RESTORED, fault_line
from kubesim.history.recording import Change
from kubesim.history.recording.moments import FAULT, Write, with_origin
from kubesim.presentation.figures.cluster_state import key_of
from kubesim.presentation.picture.heartbeats import HEARTBEAT, is_heartbeat
from kubesim.presentation.picture.view_model import position_of
from kubesim.sim import Clock, DecisionRecord, Record
from kubesim.sim.idle import Skip
from kubesim.sim.outages import OutageChange

Event = Write | Record | DecisionRecord | OutageChange
MARKED_EVENTS = (FAULT, RESTORED)


def moment_of(event: Event) -> Moment:
    """Returns the moment that a recording would have for an event."""
    seconds = event.time_ns / 1e9
    if isinstance(event, Record) and event.event == FAULT:
        return Moment(seconds, fault_line(event))
    if isinstance(event, Record) and event.event == RESTORED:
        return Moment(seconds, Line(seconds, "etcd", "etcd is restored from a snapshot", type=What.ETCD_RESTORED))
    return Moment(seconds, heartbeat_or(event))


def stored_moments(events: Iterable[Event], watched_kinds: Collection[str]) -> list[Moment]:
    """Returns the moments of stored events in order. The initial objects come first, and keep their order."""
    # The store has all objects, so one that no write adds is missing.
    empty = (Record(0, REFERENCED_OBJECTS, {"of": kind, "objects": {}, "complete": True}) for kind in REFERENCED_KINDS)
    placed = [((-1, 0, 0), moment_of(record)) for record in empty]
    for event in events:
        position = (-1, 0, 0) if isinstance(event, Write) and event.change.initial else position_of(event)
        if isinstance(event, Write) and event.change.kind not in watched_kinds:
            placed += [(position, moment_of(record)) for record in _records_of_unwatched(event)]
        else:
            placed.append((position, moment_of(event)))
    return [moment for _, moment in sorted(placed, key=itemgetter(0))]


def with_stored_objects(present: Iterable[Moment], stored: Iterable[Moment], seconds: float) -> list[Moment]:
    """Replaces the objects of `present_of` with those at the end of the stored history, which can be newer."""
    latest: dict[str, Write] = {}
    for write in (each.source for each in stored if isinstance(each.source, Write)):
        if write.change.verb == DELETED:
            latest.pop(key_of(write), None)
        else:
            latest[key_of(write)] = replace(write, change=replace(write.change, verb=ADDED, old=None, initial=True))
    others = [each for each in present if not isinstance(each.source, Write)]
    return [*(Moment(seconds, write) for write in latest.values()), *others]


def count_undrawn(stored: Sequence[Moment], began_seconds: float) -> int:
    """Returns the number of stored moments that only lead to the first frame."""
    for index in reversed(range(len(stored))):
        source = stored[index].source
        if stored[index].seconds < began_seconds or (isinstance(source, Write) and source.change.initial):
            return index + 1
    return 0


def _records_of_unwatched(write: Write) -> Iterator[Record]:
    """Yields the details that reveal the write of an unwatched kind. They are only traced while a page is open."""
    change = write.change
    if change.kind in REFERENCED_KINDS:
        objects = {change.new.key: None if change.verb == DELETED else change.object}
        yield Record(write.time_ns, REFERENCED_OBJECTS, {"of": change.kind, "objects": objects})
    if change.verb == DELETED or (write.origin.command and not change.initial):
        yield _request_of(write)


def _request_of(write: Write) -> Record:
    """Returns as much of a request's record as the slider's marks and the figure's chips need."""
    change = write.change
    action = "delete" if change.verb == DELETED else "put"
    fields = {
        "by": write.origin.by,
        "kind": change.kind,
        "name": change.new.name,
        "namespace": change.new.namespace,
        "code": HTTPStatus.CREATED if change.verb == ADDED else HTTPStatus.OK,
        "writes": [[change.revision, action, etcd_prefix(change.resource) + change.new.key]],
    }
    return Record(write.time_ns, REQUEST, fields)


def present_of(cluster: SimCluster) -> list[Moment]:
    """Returns moments that lead to the present objects, decisions and outages."""
    trace = cluster.sim.trace
    clock = cluster.sim.clock
    # Pods get their letters in the order of their creation, as in a lesson.
    order = {key: place for place, key in enumerate(cluster.observer.latest.get("Pod", ()))}
    changes = sorted(cluster.observer.initial(), key=lambda each: (creation_time(each), order.get(each.new.key, 0)))
    sources: list[Source] = [*(with_origin(change, trace) for change in changes), *trace.decisions.current()]
    sources.append(cluster.sim.outages.present())
    return [Moment(clock.now() - age_of(source, clock), heartbeat_or(source)) for source in sources]


def heartbeat_or(source: Source) -> Source:
    """Converts the renewal of a node's Lease to the record that a recording has for it."""
    if isinstance(source, Write) and is_heartbeat(source.change):
        fields: dict[str, object] = {"node": source.change.new.name}
        if source.origin.by:  # After an outage of the API server, a write is observed later than it was made.
            fields["renewed"] = source.origin.time_ns / 1e9
        return Record(source.time_ns, HEARTBEAT, fields)
    return source


def skipped_heartbeats(skip: Skip, revision: int) -> Record:
    """Returns the record that stands for the heartbeats of all nodes during skipped idle time."""
    return Record(skip.start_ns, HEARTBEAT, {"skipped_until": skip.end_ns / 1e9}, revision)


def age_of(source: Source, clock: Clock) -> float:
    """The seconds since a node's Lease was renewed; 0 for anything else."""
    if not (isinstance(source, Write) and is_heartbeat(source.change)):
        return 0
    renewed = (source.change.object.get("spec") or {}).get("renewTime")
    return max(0, clock.since(renewed)) if renewed else 0


def creation_time(change: Change) -> str:
    """Returns the second in which an object was created."""
    return str(change.object["metadata"].get("creationTimestamp", ""))
