"""Arranges the moments of a counterexample that the search for races has found."""

from collections.abc import Sequence

from kubesim.api.stored import Object
from kubesim.client.delay_tracing import DELAY_BEGAN
from kubesim.history.moment_order import Moment, MomentOrder
from kubesim.history.narration.events import Line
from kubesim.history.recording.moments import Write
from kubesim.history.recording.scope import APPENDIX
from kubesim.presentation.stops.counterexample.reads import Reads
from kubesim.sim import Record


def race_moments(order: MomentOrder, rows: Sequence[Object], reads: Reads) -> list[Moment]:
    """Takes all moments from an order that has the `rows`. Without delays of the search, nothing changes.

    Each `delay_began` of a watch moves before its write, because the cache is stale from then on. The search's faults
    have no lines: it ends and repeats them to limit the time that the cluster loses, and the stops give the real delay.
    """
    if not (reads.delays and reads.is_reached):
        return order.take()
    for row in _unrecorded_late_writes(rows):
        order.add(row)
    moments = [each for each in order.take() if not _is_fault_of_search(each, reads)]
    revisions = {each.source.change.revision for each in moments if isinstance(each.source, Write)}
    holds: dict[int, list[Record]] = {}
    others = []
    for moment in moments:
        record = moment.source
        if isinstance(record, Record) and (revision := _held_revision(record)) in revisions:
            holds.setdefault(revision, []).append(record)
        else:
            others.append(moment)
    arranged = []
    for moment in others:
        if isinstance(moment.source, Write):
            arranged += [Moment(moment.seconds, each) for each in holds.get(moment.source.change.revision, ())]
        arranged.append(moment)
    return arranged


def _unrecorded_late_writes(rows: Sequence[Object]) -> list[Object]:
    """Only the appendix has kinds such as NetworkPolicy."""
    delays = [row["fields"] for row in rows if row.get("record") == DELAY_BEGAN]
    kinds = {each["kind"] for each in delays if "kind" in each}
    requests = {each["request"] for each in delays if "request" in each}
    recorded = {row["kind"] for row in rows if "verb" in row}
    appendix = [each for row in rows for each in row.get(APPENDIX, ()) if "verb" in each]
    kinds.update(each["kind"] for each in appendix if each.get("request") in requests)
    return [each for each in appendix if each["kind"] in kinds - recorded]


def _is_fault_of_search(moment: Moment, reads: Reads) -> bool:
    return isinstance(line := moment.source, Line) and f"{line.target} {line.only}" in reads.delays


def _held_revision(record: Record) -> int:
    return int(record.fields.get("revisions", [0])[0]) if record.event == DELAY_BEGAN else 0
