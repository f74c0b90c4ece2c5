"""Collects the unresolved references in a chain of reasons, and puts those that explain it first."""

from collections.abc import Callable, Iterator, Mapping

from msgspec.structs import replace

from kubesim.api.stored import Stored
from kubesim.sim import subject_name
from kubesim.why.conclusion.diagnosis import workload_name
from kubesim.why.conclusion.relevance import TIMERS, distinct
from kubesim.why.decisions.standing import ROUTINE
from kubesim.why.past.history import History
from kubesim.why.references import network, placement
from kubesim.why.references.defaults import defaulted_limits, defaulted_requests
from kubesim.why.references.names import missing_names
from kubesim.why.references.reference import ALWAYS, POD_SPECS, Unresolved
from kubesim.why.references.search import find_missing
from kubesim.why.references.storage import claim_references, sub_path_references
from kubesim.why.root_cause import RootCause
from kubesim.why.statement import Statement

Check = Callable[[History, Stored], Iterator[Unresolved]]

REPORTED_MAX = 3
POD_CHECKS: tuple[Check, ...] = (
    placement.node_references,
    placement.toleration_references,
    placement.topology_references,
    network.probe_references,
    sub_path_references,
)
CHECKS: Mapping[str, tuple[Check, ...]] = dict.fromkeys(POD_SPECS, POD_CHECKS) | {
    "Pod": (*POD_CHECKS, defaulted_requests, defaulted_limits),
    "Service": (network.service_references,),
    "Ingress": (network.ingress_references,),
    "NetworkPolicy": (network.selector_references, network.peer_references),
    "PodDisruptionBudget": (network.selector_references,),
    "PersistentVolumeClaim": (claim_references,),
}
# The unresolved reference says all that these rules do.
RESTATED = ("endpoints.no-pods", "endpoints.similar-labels", "pvc.wait-for-scheduling")
# Their remedies list possible causes, which is misleading once the cause is known.
UNSPECIFIC = (
    "endpoints.no-pods", "endpoints.none-ready", "job.running", "scheduler.pvc-unbound", "scheduler.topology-spread",
    "pvc.wait-for-scheduling",
)  # fmt: skip
# For a request that was rejected: the kind that was missing, and the value that has its name.
REJECTIONS = {
    "admission.namespace-missing": ("Namespace", "missing"),
    "admission.service-account-missing": ("ServiceAccount", "account"),
    "admission.priority-class-missing": ("PriorityClass", "priority_class"),
    "admission.runtime-class-missing": ("RuntimeClass", "runtime_class"),
}


def find_unresolved(past: History, stored: Stored) -> list[Unresolved]:
    """Returns the references of an object that find nothing."""
    checks = (missing_names, *CHECKS.get(stored.object["kind"], ()))
    found = (each for check in checks for each in check(past, stored))
    return [each._replace(root=each.root or RootCause(workload_name(past, stored))) for each in found]


def with_references(past: History, stored: Stored | None, reasons: list[Statement]) -> list[Statement]:
    """Adds the unresolved references of an object, and those of the objects that block it."""
    if stored is None:
        return [*_rejected_names(past, reasons), *reasons]
    found = {subject_name(stored): find_unresolved(past, stored)}
    causes = [each for each in found[subject_name(stored)] if each.explains == ALWAYS]
    fitted: list[Statement] = []
    for statement in reasons:
        own = _causes_of(past, statement, found)
        causes += own
        fitted.append(_fit(past, statement, own) if own else statement)
    if causes:
        fitted = [replace(each, remedy="") if each.rule in UNSPECIFIC else each for each in fitted]
    leading = distinct(Statement(each.text, root=each.root) for each in causes)[:REPORTED_MAX]
    if leading or any(each.is_blocking and each.rule not in TIMERS for each in reasons):
        return [*leading, *fitted]
    findings = _first_of_each_finding(found[subject_name(stored)])
    others = sorted(findings, key=lambda each: not each.is_notable)[:REPORTED_MAX]
    notable = [Statement(each.text) for each in others if each.is_notable and reasons and reasons[0].rule in ROUTINE]
    return distinct([*notable, *reasons, *(Statement(each.text) for each in others)])


def _first_of_each_finding(references: list[Unresolved]) -> list[Unresolved]:
    """Several fields can name the same missing object. Their texts differ only after the first sentence."""
    first: dict[str, Unresolved] = {}
    for each in references:
        first.setdefault(each.text.partition(". ")[0], each)
    return list(first.values())


def _causes_of(past: History, statement: Statement, found: dict[str, list[Unresolved]]) -> list[Unresolved]:
    """Returns the references that cause a decision, beginning with those that it waits for."""
    if statement.decision is None or not statement.is_blocking:
        return []
    name = statement.decision.subject
    if name not in found:
        subject = _get(past, name)
        found[name] = [] if subject is None else find_unresolved(past, subject)
    causes = [each for each in found[name] if statement.rule.startswith(each.explains)]
    return sorted(causes, key=lambda each: each.target not in statement.waits_for)


def _fit(past: History, statement: Statement, causes: list[Unresolved]) -> Statement:
    """Removes what a decision repeats of its causes, and the advice to create an object that exists."""
    if statement.rule in RESTATED:
        return replace(statement, concise="")
    if statement.decision and f"({statement.decision.values.get('candidates')})" in causes[0].text:
        return replace(statement, concise=statement.text.replace(f" ({statement.decision.values['candidates']})", ""))
    target = causes[0].target
    is_obsolete = target and _get(past, target) and statement.remedy.startswith("Create")
    remedy = "" if is_obsolete else statement.remedy
    return replace(statement, remedy=remedy, is_explained=target in statement.waits_for)


def _rejected_names(past: History, reasons: list[Statement]) -> Iterator[Statement]:
    for statement in reasons:
        if statement.decision and statement.rule in REJECTIONS:
            kind, value = REJECTIONS[statement.rule]
            namespace = statement.decision.subject.partition(" ")[2].partition("/")[0] * (kind == "ServiceAccount")
            if finding := find_missing(past, kind, namespace, statement.decision.values[value]):
                yield Statement(finding)


def _get(past: History, name: str) -> Stored | None:
    kind, _, key = name.partition(" ")
    return past.get(kind, key)
