"""Builds the answer of `kubesim why`. This package contains no controller logic: every reason is a recorded decision.

An answer has the object's state (`state.py`), its latest failed request (`attempts/`), the rule that explains the state
(`standing.py`), the chain to the root cause (`blockers.py`, `awaited.py`), what would change it, and the changes that
led to it (`changes.py`). Where no decision was recorded, it reports facts (`facts/`) and quotes the object's status
(`reports.py`) and its log (`evidence.py`). `summary.py` selects what is printed by default, and `diagnosis.py` the root
cause.
"""

from collections.abc import Iterator
from functools import partial

import msgspec

from kubesim.api.resources import Resource
from kubesim.api.stored import Object, Stored
from kubesim.history.decision_text import short_name
from kubesim.history.imported import Source
from kubesim.history.narration.events import Line
from kubesim.history.narration.formats import date, line_as_data
from kubesim.sim import Effect, subject_name
from kubesim.why.attempts import with_attempts
from kubesim.why.conclusion.diagnosis import diagnose
from kubesim.why.conclusion.relevance import cause_first, distinct, distinct_remedies, is_pod_failure, unreported
from kubesim.why.conclusion.remedies import with_specific_remedies
from kubesim.why.conclusion.summary import Summary, summarize
from kubesim.why.containers.evidence import with_evidence
from kubesim.why.containers.lost_data import lost_data
from kubesim.why.containers.overload import with_overload
from kubesim.why.decisions.awaited import with_awaited
from kubesim.why.decisions.blockers import autoscaler_reports, find_blockers
from kubesim.why.decisions.changes import Chain, explain_changes, own_changes
from kubesim.why.decisions.checks import drain_blockers, eviction_check
from kubesim.why.decisions.recent import earlier_actions
from kubesim.why.decisions.standing import Standing, standing_of
from kubesim.why.decisions.upcoming import Deadline, deadlines_of, describe_evictions
from kubesim.why.facts.adding import with_facts
from kubesim.why.facts.applied import kept_by_apply
from kubesim.why.facts.distribution import scores_pointer
from kubesim.why.facts.observations import fixed_node, pending_load_balancer
from kubesim.why.facts.omissions import omissions, unknown_programs, with_skipped_programs
from kubesim.why.facts.ownership import is_blocked
from kubesim.why.facts.reports import reports_first
from kubesim.why.facts.state import EXISTS, describe_state
from kubesim.why.network.connectivity import with_findings
from kubesim.why.network.ingress_backends import with_backends
from kubesim.why.outages.components import api_outage
from kubesim.why.outages.control_plane_node import with_manifest, with_separate_control_plane
from kubesim.why.outages.node_history import describe_evicted_pods, ended_outage
from kubesim.why.past.history import History
from kubesim.why.past.related import pods_on
from kubesim.why.root_cause import RootCause
from kubesim.why.statement import Statement

BLOCKED_EVICTIONS_MAX = 3
PREFIXES = {Source.RUN: "", Source.COPY: "In the simulated copy, ", Source.SNAPSHOT: "In the imported snapshot, "}
IMPORT_NOTES = {
    Source.COPY: (
        "This cluster is a simulated copy of an imported one. The import created its objects again, and its kubelets "
        "and containers are simulated, so none of these changes is the past of the real cluster."
    ),
    Source.SNAPSHOT: (
        "The status and the Events are those of the real cluster. The decisions are what kubesim's controllers and "
        "scheduler make of that state; objects that were not imported count as missing. A snapshot has no history, so "
        "it cannot say who changed an object, why one was deleted or placed on its node, what the kubelets decided, or "
        "when a retry is due. Times are counted from the newest timestamp in the snapshot."
    ),
}
CONTEXT_NOTE = (
    "The status and the Events are those of the real cluster; its Secrets and logs were not read. Any decision is what "
    "kubesim's controllers and scheduler make of that state."
)
NO_DECISIONS = (
    "This history contains no decisions, because it comes from a real cluster or an earlier release of kubesim. The "
    "answer is limited to what the objects and their Events state."
)


class Answer(msgspec.Struct, kw_only=True):
    """The explanation of an object's state. Times are in the cluster's virtual seconds."""

    object: str  # `Pod default/web-1`
    now: str
    reasons: list[Statement]  # The most relevant reason, and then the chain to the root cause.
    shows_failure: bool = True  # Whether `now` describes the failure. If not, a failed request does.
    cause: RootCause | None = None  # That of the headline; None if the object does not exist.
    changes: list[Statement] = []  # How the object reached its state.
    notes: list[Statement] = []  # Outdated decisions, and what the history lacks.
    awaited: list[Deadline] = []
    lines: list[Line] = []  # The object's own changes and their causes. `timeline.py` adds those of its Pods.
    seconds: float  # The moment that the answer is about.
    begins: float  # The start of the recorded history; 0 if the history is complete.

    @property
    def statements(self) -> list[Statement]:
        """All statements, in the order in which they are shown."""
        return [*self.reasons, *self.changes, *self.notes]

    @property
    def said(self) -> list[str]:
        """The text of all statements."""
        return [each.text for each in self.statements]

    @property
    def summary(self) -> Summary:
        """What is printed without `--verbose`."""
        is_request = self.object.startswith(("Ingress ", "NetworkPolicy ")) and any(
            each.is_cause and each.time_ns for each in self.reasons[:1]
        )
        omits_state = is_request or self.now == f"{short_name(self.object)} {EXISTS}."
        summary = summarize(self, "" if omits_state else self.now)
        return summary if summary.headline else summary._replace(headline=self.now)

    @property
    def headline(self) -> str:
        """The state and its cause."""
        return self.summary.headline

    @property
    def remedies(self) -> list[str]:
        """What would change the state, beginning at the root cause."""
        return distinct_remedies(self.reasons)


def why(past: History, resource: Resource, key: str, *, attempts: bool = True) -> Answer | None:
    """Explains one object; None if neither the object nor a decision about it ever existed.

    Without `attempts`, it explains only the object's state, and no failed request unless a Pod is blocked by it.
    """
    name = f"{resource.kind} {key}"
    stored = past.get(resource.kind, key)
    has_existed = past.last_state(resource.kind, key) is not None
    standing = standing_of(past, name, stored)
    if not has_existed and not standing.blocking:
        return None
    chain = Chain(past)
    chains = [] if past.source is Source.SNAPSHOT else explain_changes(past, own_changes(past, chain, name))
    is_node = resource.kind == "Node" and past.source is not Source.SNAPSHOT
    arrange = _arrange_for_node if is_node else _arrange
    reasons, changes = arrange(past, stored, standing, chains)
    reasons = reports_first(reasons) if past.source is Source.SNAPSHOT or not past.has_decisions else reasons
    reasons = with_facts(past, stored, past.last_state(resource.kind, key), reasons)
    reasons = reasons if stored is None else with_evidence(past, stored, reasons)
    shows_failure = is_blocked(reasons)
    if stored is not None and resource.kind == "Ingress":
        reasons = with_backends(past, stored, reasons, partial(blockers_of, past))
    reasons = reasons if stored is None else with_awaited(past, stored, reasons, partial(_blockers_for, past))
    if stored is not None and attempts:
        if not any(each.root and each.root.distance for each in reasons):
            reasons = with_attempts(past, stored, reasons, partial(blockers_of, past))
        reasons = with_findings(past, stored, reasons)
        reasons = with_overload(past, stored, reasons)
    reasons = with_specific_remedies(past, reasons)
    if stored is not None:
        reasons = with_separate_control_plane(past, stored, with_manifest(past, stored, reasons))
        reasons = with_skipped_programs(past, stored, reasons)
        reasons += [*distinct(omissions(past, resource, stored)), *kept_by_apply(past, stored)]
    changes = distinct(each for each in changes if each not in reasons)
    absent = "is gone" if has_existed else "does not exist"
    state = absent if stored is None else describe_state(past, stored.object)
    prefix = f"In the context {past.context}, " if past.context else PREFIXES[past.source]
    return Answer(
        object=name,
        now=f"{prefix}{short_name(name)} {state}. {describe_evictions(past, stored)}".rstrip(),
        reasons=reasons,
        shows_failure=shows_failure,
        cause=None if stored is None else diagnose(past, stored, reasons),
        changes=changes,
        notes=[
            *lost_data(past, stored),
            *_notes(past, standing, reasons),
            *unknown_programs(past, stored),
            *scores_pointer(stored, reasons),
        ],
        awaited=[] if past.source is Source.SNAPSHOT else deadlines_of(past, stored, reasons),
        lines=chain.lines(),
        seconds=past.now_ns / 1e9,
        begins=past.begins_ns / 1e9,
    )


def blockers_of(past: History, stored: Stored) -> list[Statement]:
    """Returns the reasons for an object's state if something blocks it, and otherwise none."""
    return _blockers_for(past, (), stored)


def _blockers_for(past: History, waiting: tuple[str, ...], stored: Stored) -> list[Statement]:
    standing = standing_of(past, subject_name(stored), stored)
    if not any(_blockers(past, stored, standing)):
        return []
    reasons, _ = _arrange(past, stored, standing, [])
    reasons = [each for each in reasons if each not in pending_load_balancer(stored)]  # It fails no request.
    reasons = with_evidence(past, stored, with_facts(past, stored, stored, reasons))
    return with_awaited(past, stored, reasons, partial(_blockers_for, past), waiting)


def _arrange(
    past: History, stored: Stored | None, standing: Standing, chains: list[list[Statement]]
) -> tuple[list[Statement], list[Statement]]:
    """Returns the reasons for an object's state, most relevant first, and its other changes, newest first.

    What blocks the object leads, and then why it was deleted. If neither applies, the latest decisions about it lead,
    or else its latest change.
    """
    own, beyond = (standing.blocking, []) if stored is None else _blockers(past, stored, standing)
    is_deleted = stored is None or "deletionTimestamp" in stored.object["metadata"]
    others = unreported(standing.others, [*own, *(each for found in chains for each in found)])
    deletion = chains.pop(0) if is_deleted and chains else []
    if stored is not None and (own or deletion):
        chains += [[each] for each in others if _is_background(each) and not each.is_attempt]
        others = [each for each in others if each.is_attempt]
    # The chain directly follows the statements that lead to it.
    trailing = [each for each in own[1:] if each.is_blocking and not each.waits_for]
    leading = [each for each in own if each not in trailing]
    if own:
        reasons = [*leading, *beyond, *trailing, *deletion, *others]
    elif any(map(is_pod_failure, beyond)):
        reasons = [*deletion, *beyond, *others]
    else:
        reasons = [*deletion, *others, *beyond]
    if stored is not None:
        reasons = [*cause_first(stored, reasons), *autoscaler_reports(past, stored)]
    if chains and not reasons:
        reasons = chains.pop(0)
    if stored is not None and stored.object["kind"] == "Pod":
        reasons += eviction_check(past, stored)
    chains += [
        [each]
        for each in unreported(earlier_actions(past, stored), [*reasons, *(each for found in chains for each in found)])
    ]
    chains.sort(key=lambda found: -found[0].time_ns)
    return distinct(reasons), [each for found in chains for each in found]


def _arrange_for_node(
    past: History, node: Stored | None, standing: Standing, chains: list[list[Statement]]
) -> tuple[list[Statement], list[Statement]]:
    """Adds a node's last outage and its evictions. The outage leads unless a fault, a cordon or a taint applies now."""
    if node is None:
        return _arrange(past, node, standing, chains)
    outage = ended_outage(past, node)
    history = [[each] for each in distinct([*outage, *describe_evicted_pods(past, node)])]
    reasons, changes = _arrange(past, node, standing, chains + history)
    if not is_blocked(reasons) and not (node.object.get("spec") or {}).get("taints"):
        reasons = distinct([*outage, *reasons])
    return reasons, changes


def _blockers(past: History, stored: Stored, standing: Standing) -> tuple[list[Statement], list[Statement]]:
    """Returns what blocks an object itself, and what blocks the objects that it waits for and its dependents."""
    checks = []
    if stored.object["kind"] == "Node" and (stored.object.get("spec") or {}).get("unschedulable"):
        checks = [each for pod in pods_on(past, stored.name) for each in drain_blockers(past, pod)]
    own, beyond = find_blockers(past, stored, standing, checks[:BLOCKED_EVICTIONS_MAX])
    return own, [*(fixed_node(stored, beyond) if own else ()), *beyond]


def _is_background(statement: Statement) -> bool:
    """Whether a decision is still of interest while the object is blocked: an action, or a change by admission."""
    record = statement.decision
    return record is not None and (record.rule.effect is Effect.ACTS or record.rule.topic == "admission.mutation")


def _notes(past: History, standing: Standing, reasons: list[Statement]) -> Iterator[Statement]:
    yield from (each for each in standing.outdated if each.is_blocking)
    if (api := api_outage(past)) and not any(api.text in each.text for each in reasons):
        yield api
    if not past.has_decisions:
        yield Statement(NO_DECISIONS)
    if past.context:
        yield Statement(CONTEXT_NOTE)
    elif past.source in IMPORT_NOTES:
        yield Statement(IMPORT_NOTES[past.source])


def as_data(answer: Answer, began_ns: int, timeline: list[Line] | None = None) -> Object:
    """Returns the answer as plain data for JSON. Without a `timeline`, it has only the answer's own lines."""
    data: Object = {
        "object": answer.object,
        "date": date(began_ns, answer.seconds),
        "seconds": answer.seconds,
        "now": answer.now,
        "summary": answer.summary._asdict(),
        "said": answer.said,
        "reasons": [each.text for each in answer.reasons],
        "remedies": answer.remedies,
        "changes": [each.text for each in answer.changes],
        "notes": [each.text for each in answer.notes],
        "decisions": list(_decisions_as_data(answer, began_ns)),
    }
    if answer.begins:
        data["knownSince"] = date(began_ns, answer.begins)
    data["awaited"] = [awaited_as_data(each, began_ns) for each in answer.awaited]
    return data | {"lines": [line_as_data(line, began_ns) for line in timeline or answer.lines]}


def _decisions_as_data(answer: Answer, began_ns: int) -> Iterator[Object]:
    for statement in answer.statements:
        if (record := statement.decision) is None:
            continue
        until = None if record.until_ns is None else _time_as_data(record.until_ns, began_ns)
        yield {
            "rule": record.rule.id,
            "effect": record.rule.effect.value,
            "values": dict(record.values),
            "actor": record.by,
            "object": record.subject,
            "part": record.decision.part,
            **_time_as_data(record.time_ns, began_ns),
            "waitsFor": list(record.decision.waits_for),
            "until": until,
            "controlledBy": record.rule.controlled_by,
            "outdated": statement.outdated,
            "text": statement.text,
        }


def _time_as_data(time_ns: int, began_ns: int) -> Object:
    return {"date": date(began_ns, time_ns / 1e9), "seconds": time_ns / 1e9}


def awaited_as_data(awaited: Deadline, began_ns: int) -> Object:
    """One deadline, with its date."""
    return {"date": date(began_ns, awaited.seconds), **awaited._asdict()}
