"""Selects what `kubesim why` prints without `--verbose`: the state, the cause, the path to it, and the remedy."""

from collections.abc import Iterator, Sequence
from typing import NamedTuple, Protocol

from msgspec.structs import replace

from kubesim.history.decision_text import describe_briefly
from kubesim.history.narration.events import Line, What
from kubesim.history.narration.words import describe_fault
from kubesim.why.conclusion.relevance import (
    PROGRESS_DEADLINE,
    RELAYS,
    distinct_remedies,
    is_retry_of_rejection,
    without_consequences,
)
from kubesim.why.decisions.standing import ROUTINE
from kubesim.why.root_cause import RootCause
from kubesim.why.statement import Statement, age

PATH = "The path to that cause:"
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


class FullAnswer(Protocol):
    """The fields of `answer.Answer` that a summary uses."""

    object: str
    reasons: list[Statement]
    shows_failure: bool
    cause: RootCause | None
    changes: list[Statement]
    lines: list[Line]
    seconds: float


class Summary(NamedTuple):
    """The short form of an answer."""

    headline: str  # The state and its cause.
    reasons: list[str]
    remedies: list[str]
    changes: list[str]


def summarize(answer: FullAnswer, state: str) -> Summary:
    """`state` is the sentence about the object's state; "" if the reasons say more."""
    now_ns = round(answer.seconds * 1e9)
    is_usual = all(line.type in USUAL_EVENTS for line in answer.lines)
    kept = in_order(answer.reasons, omits_start=is_usual)
    if kept:
        kept[1:] = _beside_cause(answer, kept)
        state = "" if kept[0].rule in (*ROUTINE, "endpoints.all-ready") else state  # These rules begin with it.
    remedies = remedies_of(answer.reasons, omits_start=is_usual)
    if not remedies:  # A fact that is otherwise omitted is printed if it has the only remedy.
        omitted = [each for each in answer.reasons if each.concise == "" and each.remedy and not each.decision]
        kept += (replace(each, concise=None) for each in omitted)
        remedies = distinct_remedies(omitted)
    texts = [*_replacement(kept, answer.lines, now_ns), *(short_text(each, now_ns) for each in kept)]
    first, *others = texts or [""]
    state, first, path = _cause_before_path(answer, state, first, kept[0]) if kept else (state, first, "")
    cause, _, quotation = first.partition("\n")
    if " (" in state and cause.startswith(state.partition(" (")[0]):  # The cause repeats it, with more details.
        state = ""
    changes = [] if is_usual else answer.changes
    changed = [each for each in changes if each.rule not in BACKGROUND and (each.decision or not _is_start(each))]
    return Summary(
        headline=f"{state} {cause}".strip(),
        reasons=[*[f"\n{quotation}"] * bool(quotation), *[f"{PATH} {path}"] * bool(path), *others],
        remedies=remedies,
        changes=[text for each in changed if (text := short_text(each, now_ns))],
    )


def _cause_before_path(answer: FullAnswer, state: str, text: str, lead: Statement) -> tuple[str, str, str]:
    """Splits a text that leads through other objects to the cause. Returns the state, the cause and the path."""
    if not lead.origin or not text.endswith(lead.origin):
        return state, text, ""
    path = text.removesuffix(lead.origin).strip()
    if crash := lead.root and lead.root.crash:  # It may have another cause, so it is no step of the path.
        state, path = f"{state} {crash}", path.replace(crash, "", 1).strip()
    if not state or not answer.shows_failure:
        request, path = _split_first_sentence(path)
        state = f"{state} {request}"
    return state, lead.origin, path


def _beside_cause(answer: FullAnswer, ordered: list[Statement]) -> Iterator[Statement]:
    """Yields the statements that follow the cause: the object's own reasons, other causes, and deadlines."""
    lead, *others = ordered
    previous = lead
    for each in others:
        if each.is_repetition:  # It refers to the statement before it.
            before = answer.reasons[answer.reasons.index(each) - 1]
            is_shown = not lead.origin and before is previous
        else:
            is_shown = not _is_repetition(each, ordered) and not _follows_from_cause(answer, each, lead)
        if is_shown:
            previous = each
            is_retry = is_retry_of_rejection(each, ordered)  # Its second sentence quotes the rejection.
            yield replace(each, concise=_split_first_sentence(each.text)[0]) if is_retry else each


def _follows_from_cause(answer: FullAnswer, statement: Statement, lead: Statement) -> bool:
    """Whether a statement is only a step on the path from the cause to the object, or another effect of that cause."""
    record = statement.decision
    if statement.origin:  # A client's request that fails for the same reason.
        return bool(statement.root and answer.cause and statement.root.identity == answer.cause.identity)
    if statement.rule == PROGRESS_DEADLINE:
        return any(each.depth > statement.depth for each in answer.reasons)
    is_traced = bool(lead.root and lead.root.distance)
    if statement.event is not None:  # The object's history does not explain a failed request.
        return is_traced
    if record is None or record.subject == answer.object or not statement.is_blocking:
        return False
    has_lost_remedy = bool(record.rule.remedy) and not statement.remedy
    is_step = has_lost_remedy or statement not in without_consequences(answer.reasons)
    return statement.is_explained or (is_traced and is_step and record.until_ns is None)


def _split_first_sentence(text: str) -> tuple[str, str]:
    first, stop, rest = text.partition(". ")
    return f"{first}{stop}".strip(), rest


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
    restated = [each for each in reasons if each.decision and each.concise == ""]  # A fact takes their place.
    remedies = distinct_remedies([each for each in without_consequences(reasons) if each in kept or each in restated])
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
        return _split_first_sentence(statement.text)[0]
    if record is None or statement.rule != ONLY_NODE or statement.is_attempt:
        return statement.text if statement.concise is None else statement.concise
    bound = f"Pod {record.subject.rpartition('/')[2]} was bound to {record.values['node']}"
    filtered = record.values.get("filtered")
    when = age(record.time_ns, now_ns).capitalize()
    return f"{when}, {bound}, the only node that it fits.{filtered}" if filtered else f"{when}, {bound}."
