"""Collects what only `kubesim why` needs of a run: the kinds that the recorder does not watch, and failed requests.

They are read from etcd and the trace when the run has ended, because more watches would change its timing. They are
stored in a single row, which the narration, the pages and comparisons ignore.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator
from operator import itemgetter

from kubesim.api.stored import Object
from kubesim.api.traffic import ATTEMPT_FAILED
from kubesim.api.wire import ADDED, DELETED
from kubesim.apiserver.storage import etcd_prefix
from kubesim.client.observer import RECORDED
from kubesim.history.observed_cluster import ObservedCluster
from kubesim.history.recording.moments import Write
from kubesim.history.recording.writer import recorded_object
from kubesim.history.stored_past import REGISTRY, StoredHistory

EVENTS = ("request_refused", ATTEMPT_FAILED)
RECORDS_MAX = 1000  # The newest ones.
WATCHED = tuple(etcd_prefix(row).encode() for row in RECORDED)


def appendix_of(cluster: ObservedCluster, origin_ns: int, recorded_kinds: Collection[str]) -> list[Object]:
    """Returns rows in the format of a recording. `recorded_kinds` are left out; they are in lower case."""
    stored = StoredHistory(cluster)
    rows = [
        _change_as_row(each, origin_ns)
        for key in stored.view.keys(REGISTRY)
        if not key.startswith(WATCHED)
        for each in _since(list(stored.changes(stored.history(key))), origin_ns)
        if each.change.kind.lower() not in recorded_kinds
    ]
    rows.sort(key=itemgetter("rev"))
    records = [each for each in stored.records if each.event in EVENTS and each.time_ns >= origin_ns]
    return rows + [
        {"t": _seconds(each.time_ns - origin_ns), "record": each.event, "fields": each.fields, "after": each.after}
        for each in records[-RECORDS_MAX:]
    ]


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
    return row | {"by": origin.by, "cause": list(origin.causes)} | decided


def _seconds(time_ns: int) -> float:
    return round(time_ns / 1e9, 6)
