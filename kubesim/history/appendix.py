"""Collects what only `kubesim why` needs of a run: unwatched kinds, failed requests, hosts and heartbeats.

The recorder is a client, so a fault can make it miss a change or receive it late. Such objects are included too.

They are read from etcd and the trace when the run has ended, because more watches would change its timing. They are
stored in a single row, which the narration, the figures and comparisons ignore.
"""

from collections.abc import Iterator
from operator import itemgetter

from kubesim.api.stored import Object
from kubesim.api.traffic import ATTEMPT_FAILED
from kubesim.api.wire import ADDED, DELETED
from kubesim.apiserver.storage import etcd_prefix
from kubesim.client.observer import RECORDED
from kubesim.history.narration.narrator import RESTORED, last_monitor_run_ns
from kubesim.history.observed_cluster import ObservedCluster
from kubesim.history.recording.moments import Write
from kubesim.history.recording.scope import MACHINES
from kubesim.history.recording.writer import RecordingWriter, recorded_object
from kubesim.history.stored_past import ALL_LEASES, NODE_LEASES, REGISTRY, StoredHistory

EVENTS = ("request_refused", ATTEMPT_FAILED, RESTORED)
RECORDS_MAX = 1000  # The newest ones.
WATCHED = tuple(etcd_prefix(row).encode() for row in RECORDED)


def appendix_of(cluster: ObservedCluster, origin_ns: int, writer: RecordingWriter) -> list[Object]:
    """Returns rows in the format of a recording, for what `writer` has not recorded."""
    stored = StoredHistory(cluster)
    rows = []
    for key in stored.view.keys(REGISTRY):
        if key.startswith(ALL_LEASES):
            continue
        has_gap = _has_gap(stored, key, origin_ns, writer)
        if has_gap or not key.startswith(WATCHED):
            writes = _since(list(stored.changes(stored.history(key))), origin_ns)
            missing = (each for each in writes if has_gap or each.change.kind.lower() not in writer.more_kinds)
            rows += [_change_as_row(each, origin_ns) for each in missing]
    rows.sort(key=itemgetter("rev"))
    rows.append({"t": 0, MACHINES: _machines(cluster, stored, origin_ns)})
    records = [each for each in stored.records if each.event in EVENTS and each.time_ns >= origin_ns]
    return rows + [
        {"t": _seconds(each.time_ns - origin_ns), "record": each.event, "fields": each.fields, "after": each.after}
        for each in records[-RECORDS_MAX:]
    ]


def _has_gap(stored: StoredHistory, key: bytes, origin_ns: int, writer: RecordingWriter) -> bool:
    """Whether etcd has a more exact history of an object than the recording has."""
    if stored.begins_ns > origin_ns:
        return False  # etcd was compacted or restored.
    kvs = stored.history(key)
    for kv in kvs:
        time_ns = stored.origin(kv.mod_revision).time_ns - origin_ns
        if time_ns > 0 and writer.times_ns.get(kv.mod_revision) != time_ns:
            return True
        if time_ns == 0 and kv is kvs[-1] and kv.mod_revision not in writer.times_ns:
            return True  # The earlier writes of the first instant may precede the recording.
    return False


def _machines(cluster: ObservedCluster, stored: StoredHistory, origin_ns: int) -> Object:
    nodes = [key.removeprefix(NODE_LEASES).decode() for key in stored.view.keys(NODE_LEASES)]
    return {
        "hosts": list(cluster.sim.faults.hosts),
        "complete": stored.begins_ns <= origin_ns,
        "monitored": _seconds(last_monitor_run_ns(cluster.sim.trace) - origin_ns),
        "heartbeats": {
            node: [(_seconds(beat.time_ns - origin_ns), beat.goes_on) for beat in stored.heartbeats(node)]
            for node in nodes
        },
    }


def _since(writes: list[Write], origin_ns: int) -> Iterator[Write]:
    """Yields an object's state at the start, and its later changes."""
    before = [each for each in writes if each.time_ns < origin_ns]
    yield from (each for each in before[-1:] if each.change.verb != DELETED)
    yield from writes[len(before) :]


def _change_as_row(written: Write, origin_ns: int) -> Object:
    change = written.change
    origin = written.origin
    obj = recorded_object(change)
    row: Object = {"kind": change.kind, "namespace": change.new.namespace, "name": change.new.name, "object": obj}
    if written.time_ns < origin_ns:
        return {"t": 0, "verb": ADDED, "initial": True, **row, "rev": change.revision}
    row = {"t": _seconds(written.time_ns - origin_ns), "verb": change.verb, **row, "rev": change.revision}
    decided = {} if origin.decision is None else {"decided": origin.decision.number}
    return row | {"by": origin.by, "cause": list(origin.causes), "request": origin.request} | decided


def _seconds(time_ns: int) -> float:
    return round(time_ns / 1e9, 6)
