"""A uniform stream of moments (writes, heartbeats and trace records) from any of three sources.

    follow(observer, hear)      a running cluster, simulated or real
    recorded(rows)              a recording
    StoredHistory(cluster)       the etcd history and trace of a simulated cluster (`kubesim.history.stored_past`)

Recordings of real clusters have no revisions, writers or causes (docs/reference/recordings.md), so their changes are
numbered in order. Heartbeats are recorded as gaps; reading a gap yields the Lease renewals at both ends.
"""

from collections.abc import Callable, Iterable, Iterator, Mapping
from operator import attrgetter
from typing import Any

import msgspec

from kubesim.api.resources import BY_KIND, Resource
from kubesim.api.stored import Object, Stored
from kubesim.api.wire import ADDED, DELETED, MODIFIED
from kubesim.client.observer import Change, Observer
from kubesim.history.recording.decisions import recorded_decisions
from kubesim.history.recording.writer import ATTEMPT
from kubesim.sim import Origin, Record, Trace
from kubesim.sim.clock import parse_timestamp_ns

# Values of `Record.event`.
FAULT = "fault"
STEP = "step"
REGISTRY = "registry_changed"
PROGRAM = "program"  # What a user's program printed or did: its `name`, the `text` and the `style` of the line.
FAULT_DETAILS = ("one_way", "oneWay", "seconds", "latency", "probability", "only")
BREAKS = ("stop", "crash", "pause")  # The verbs of the faults after which a process does not run.
RECOVERIES = ("restart", "resume")
REPAIRS = (*RECOVERIES, "start", "repair", "release", "free")

Row = Mapping[str, Any]


class Write(msgspec.Struct, frozen=True):
    """A change, with its writer and causes."""

    time_ns: int
    change: Change
    origin: Origin


class Heartbeat(msgspec.Struct, frozen=True):
    """A node renewed its Lease. With `goes_on`, renewals continued regularly until the next heartbeat or the end."""

    time_ns: int
    node: str
    goes_on: bool = False


Moment = Write | Heartbeat | Record


def follow(observer: Observer, ingest: Callable[[Moment], None]) -> Callable[[], None]:
    """Calls `ingest` with every later moment, and returns a function that unsubscribes.

    Heartbeats arrive as changes to Leases, except during skipped idle time.
    """
    trace = observer.sim.trace
    changes = observer.listen(lambda change: ingest(with_origin(change, trace)), needs_heartbeats=False)
    ends = [changes, trace.subscribe(ingest)]

    def end() -> None:
        while ends:
            ends.pop()()

    return end


def with_origin(change: Change, trace: Trace) -> Write:
    """Adds the writer and causes from the trace to a change."""
    return Write(change.time_ns, change, trace.origins.get(change.revision) or Origin(change.time_ns, "", ()))


def recorded(rows: Iterable[Row]) -> list[Moment]:
    """Returns all moments of a recording in chronological order."""
    rows = list(rows)
    decisions = {record.number: record for record in recorded_decisions(rows)}
    heartbeats: list[Heartbeat] = []
    others: list[Moment] = []
    latest: dict[tuple[str, str, str], Stored] = {}
    revision = 0
    decided = 0
    for row in rows:
        time_ns = 0 if row.get("initial") else round(row["t"] * 1e9)
        if "verb" in row:
            revision = row.get("rev", revision + 1)
            decision = decisions.get(row.get("decided", 0))
            origin = Origin(time_ns, row.get("by", ""), tuple(row.get("cause", ())), decision, row.get("request", ""))
            others.append(write_of(row, origin, revision, latest))
        elif "decision" in row:
            decided = row["decision"]["n"]
        elif "attempt" in row:
            others.append(Record(time_ns, ATTEMPT, row["attempt"], row.get("after", 0), decided))
        elif isinstance(row.get("record"), str):  # Lines saved from MQTT have an object there.
            others.append(Record(time_ns, row["record"], row["fields"], row.get("after", 0), decided))
        elif "step" in row:
            step = Record(time_ns, STEP, row["step"], row.get("after", 0), decided)
            others += [step, *_faults(step, row["step"].get("fault") or [])]
        elif last := row.get("lease_last"):
            heartbeats.append(Heartbeat(round(last["renewed_t"] * 1e9), last["node"]))
        elif gap := row.get("lease_gap"):
            heartbeats.append(Heartbeat(time_ns - round(gap["seconds"] * 1e9), gap["node"]))
            heartbeats.append(Heartbeat(time_ns, gap["node"], goes_on=True))
    return sorted([*others, *_in_recorded_order(heartbeats)], key=attrgetter("time_ns"))


def _in_recorded_order(heartbeats: Iterable[Heartbeat]) -> Iterator[Heartbeat]:
    """One renewal can end a gap and begin the next. Its rounded times must not swap the two."""
    latest_ns: dict[str, int] = {}
    for beat in heartbeats:
        latest_ns[beat.node] = max(beat.time_ns, latest_ns.get(beat.node, beat.time_ns))
        yield msgspec.structs.replace(beat, time_ns=latest_ns[beat.node])


def beginning(rows: Iterable[Row]) -> int:
    """The Unix time of second 0 in nanoseconds; 0 if the recording does not include it."""
    start = next((row["meta"].get("start") for row in rows if "meta" in row), None)
    return parse_timestamp_ns(start) if start else 0


def scenario_name(meta: Row) -> str:
    """The scenario's name in the first line of a recording."""
    scenario = meta.get("scenario")
    if isinstance(scenario, dict):
        return str(scenario.get("name") or (scenario.get("metadata") or {}).get("name") or "")
    return scenario if isinstance(scenario, str) else ""


def write_of(row: Row, origin: Origin, revision: int, latest: dict[tuple[str, str, str], Stored]) -> Write:
    """Restores a write from its row, and updates `latest`, which holds the current version of each object."""
    time_ns = origin.time_ns
    obj: Object = row["object"]
    resource = BY_KIND.get((obj.get("apiVersion", ""), row["kind"])) or resource_made_up(obj, row["kind"])
    key = (row["kind"], row["namespace"], row["name"])
    old = latest.pop(key, None)
    new = Stored(revision, obj)
    if row["verb"] != DELETED:
        latest[key] = new
    initial = bool(row.get("initial")) or (row["verb"] == MODIFIED and old is None)
    change = Change(time_ns, ADDED if initial else row["verb"], resource, None if initial else old, new, initial)
    return Write(time_ns, change, origin)


def _faults(step: Record, faults: Row | list[Row]) -> Iterator[Record]:
    """Converts the faults of a step to trace records."""
    for fault in faults if isinstance(faults, list) else [faults]:
        verb = next(key for key in fault if key not in FAULT_DETAILS)
        ends = [fault[verb]] if isinstance(fault[verb], str) else fault[verb]
        details = {key.replace("oneWay", "one_way"): fault[key] for key in FAULT_DETAILS if key in fault}
        fields = {
            "verb": verb.replace("lateEvents", "lag"),
            **dict(zip(("name", "target"), ends, strict=False)),
            **details,
        }
        yield step._replace(event=FAULT, fields=fields)


def resource_made_up(obj: Object, kind: str, plural: str = "") -> Resource:
    """Builds a Resource for a kind that is not built in."""
    group, _, version = str(obj.get("apiVersion", "")).rpartition("/")
    is_namespaced = "namespace" in obj["metadata"]
    return Resource(group, version, kind, plural or f"{kind.lower()}s", namespaced=is_namespaced, custom=True)
