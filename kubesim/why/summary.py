"""Selects what `kubesim why` prints without `--verbose`: the cause first, and nothing that is true of every object."""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

from kubesim.history.decision_text import describe_briefly
from kubesim.history.narration.events import Line, What
from kubesim.history.narration.words import describe_fault
from kubesim.why.relevance import RELAYS, distinct_remedies, without_consequences
from kubesim.why.standing import ROUTINE
from kubesim.why.statement import Statement, age

# An object whose history has only these events was created and started as usual.
USUAL_EVENTS = (
    What.CREATED, What.FOUND, What.POD_BOUND, What.POD_READY, What.POD_WAITS, What.POD_ENDED, What.POD_RESTARTED,
    What.POD_UNREADY, What.PHASE_CHANGED, What.CONDITION_CHANGED, What.REPORTED, What.VOLUME_ASSIGNED,
    What.ENDPOINTS_COUNTED, What.PODS_COUNTED, What.IMAGE_PULLED, What.IMAGE_PRESENT,
)  # fmt: skip
# They add nothing to a more specific reason.
BACKGROUND = (*ROUTINE, "deployment.revision.new", "endpoints.all-ready", "ingress.served", "node.heartbeat.on-time")
KUBELET_UNREACHABLE = "pod-gc.kubelet-unreachable"  # Its first sentence is the reason, and the rest is a remark.
# A decision by the first rule repeats one by the second about the same object.
REPEATS = {
    "deletion.awaits-kubelet": KUBELET_UNREACHABLE,
    KUBELET_UNREACHABLE: "deletion.awaits-kubelet-and-finalizers",
    "node.heartbeat.unreachable": "node.heartbeat.grace-period-expired",
}
ONLY_NODE = "scheduler.only-node"
RETRY = "retry"  # A value of the scheduler's decisions: the sentence about when it tries again.


class Summary(NamedTuple):
    """The short form of an answer."""

    headline: str  # The state and its cause.
    reasons: list[str]
    remedies: list[str]
    changes: list[str]


def summarize(
    state: str, reasons: Sequence[Statement], changes: Sequence[Statement], lines: Sequence[Line], now_ns: int
) -> Summary:
    """`state` is the sentence about the object's state; "" if the reasons say more."""
    is_usual = all(line.type in USUAL_EVENTS for line in lines)
    kept = in_order(reasons, omits_start=is_usual)
    remedies = remedies_of(reasons, omits_start=is_usual)
    if kept:
        kept[1:] = [each for each in kept[1:] if not _is_repetition(each, kept)]
        state = "" if kept[0].rule in (*ROUTINE, "endpoints.all-ready") else state  # These rules begin with it.
    first, *others = [*_replacement(kept, lines, now_ns), *(short_text(each, now_ns) for each in kept)] or [""]
    cause, _, quotation = first.partition("\n")
    if " (" in state and cause.startswith(state.partition(" (")[0]):  # The cause repeats it, with more details.
        state = ""
    changed = [each for each in changes if each.rule not in BACKGROUND and (each.decision or not _is_start(each))]
    return Summary(
        headline=f"{state} {cause}".strip(),
        reasons=[f"\n{quotation}"] * bool(quotation) + others,
        remedies=remedies,
        changes=[] if is_usual else [text for each in changed if (text := short_text(each, now_ns))],
    )


def in_order(reasons: Sequence[Statement], *, omits_start: bool = False) -> list[Statement]:
    """Returns the reasons that are printed, with the cause first."""
    has_outage = any(each.rule.startswith(("node.", "taint-eviction.")) for each in reasons)
    kept = [
        each
        for place, each in enumerate(reasons)
        if each.concise != ""
        and not (omits_start and _is_start(each))
        and not (place and _is_background(each, has_outage))
    ]
    if kept:
        kept.insert(0, kept.pop(_place_of_cause(kept)))
    return kept


def remedies_of(reasons: Sequence[Statement], *, omits_start: bool = False) -> list[str]:
    """Returns the remedies that are printed, beginning at the root cause."""
    kept = in_order(reasons, omits_start=omits_start)
    remedies = distinct_remedies([each for each in without_consequences(reasons) if each in kept or each.concise == ""])
    for retry in (each.decision.values.get(RETRY) for each in reasons if each.decision):
        remedies = [each.removesuffix(f" {retry}") for each in remedies]
    return remedies


def _is_start(statement: Statement) -> bool:
    """Whether it reports a creation, or a binding in a cluster with one node."""
    if statement.decision is not None and statement.rule == ONLY_NODE:
        return not statement.decision.values.get("filtered") and not statement.is_attempt
    return statement.event is What.CREATED


def _is_background(statement: Statement, has_outage: bool) -> bool:
    """Whether it only describes a mechanism. That no unready Pod is replaced matters when a node has failed."""
    if statement.decision is not None and statement.rule == "preemption.no-victims":
        return not statement.decision.values.get("priority")
    return statement.rule in BACKGROUND or (statement.rule in RELAYS and bool(statement.depth) and not has_outage)


def _is_repetition(statement: Statement, reasons: list[Statement]) -> bool:
    if statement.decision is None or statement.rule not in REPEATS:
        return False
    subjects = (each.decision.subject for each in reasons if each.decision and each.rule == REPEATS[statement.rule])
    return statement.decision.subject in subjects


def _place_of_cause(reasons: list[Statement]) -> int:
    """Finds the statement that is marked as the cause, or else follows the first one to what it waits for."""
    marked = next((place for place, each in enumerate(reasons) if each.is_cause), None)
    if marked is not None:
        return marked
    found = 0
    for place, each in enumerate(reasons):
        is_awaited = each.decision is not None and each.depth > reasons[found].depth and each.is_blocking
        if is_awaited and reasons[found].waits_for and each.rule not in RELAYS:
            found = place
    return found


def _replacement(reasons: list[Statement], lines: Sequence[Line], now_ns: int) -> list[str]:
    """Sums up the history of a Pod that exists because another one was deleted."""
    steps = [each for each in reasons if each.event is not None]
    if [each.event for each in steps[:3]] != [What.POD_BOUND, What.CREATED, What.DELETED] or steps[0] != reasons[0]:
        return []
    deletion = steps[2]
    is_choice = deletion.rule.startswith("pod-ranking.")  # It says which Pod was deleted, and not why one was.
    because = "" if deletion.decision is None or is_choice else f": {describe_briefly(deletion.decision)}"
    faults = [f" Before that, {line.target} {describe_fault(line.verb)}." for line in lines if line.type is What.FAULT]
    return [f"It replaces a Pod that was deleted {age(deletion.time_ns, now_ns)}{because}.{''.join(faults[:1])}"]


def short_text(statement: Statement, now_ns: int) -> str:
    """The text of a statement without `--verbose`."""
    record = statement.decision
    if statement.rule == KUBELET_UNREACHABLE:
        return "".join(statement.text.partition(". ")[:2]).strip()
    if record is None or statement.rule != ONLY_NODE or statement.is_attempt:
        return statement.text if statement.concise is None else statement.concise
    bound = f"Pod {record.subject.rpartition('/')[2]} was bound to {record.values['node']}"
    filtered = record.values.get("filtered")
    when = age(record.time_ns, now_ns).capitalize()
    return f"{when}, {bound}, the only node that it fits.{filtered}" if filtered else f"{when}, {bound}."
