"""Adds the facts that no decision states to the reasons for an object's state."""

from collections.abc import Callable, Iterator, Mapping
from itertools import takewhile

from msgspec.structs import replace

from kubesim.api.conditions import condition
from kubesim.api.meta import field
from kubesim.api.stored import Stored
from kubesim.history.imported import Source
from kubesim.why.conclusion.relevance import distinct, unreported
from kubesim.why.containers.volumes import moved_host_paths, unmounted_claims
from kubesim.why.decisions.recent import TEMPLATE_UNCHANGED, late_run, manual_scaling, recent_activity, recreation
from kubesim.why.decisions.standing import ROUTINE, is_unobserved
from kubesim.why.facts.account_denials import with_denial
from kubesim.why.facts.distribution import (
    empty_node,
    failed_nodes,
    ignored_cordon,
    placement,
    preferences,
    unnoticed_outages,
)
from kubesim.why.facts.drift import drift_of
from kubesim.why.facts.ownership import (
    bypassed_budget,
    consumers,
    is_blocked,
    no_replacement,
    old_revision,
    replacement,
    retention,
)
from kubesim.why.facts.selection import foreign_pods, service_targets
from kubesim.why.past.history import History
from kubesim.why.references import with_references
from kubesim.why.statement import Statement

EXPLAINERS: Mapping[str, Callable[[History, Stored, list[Statement]], Iterator[Statement]]] = {
    "Pod": old_revision,
    "PersistentVolumeClaim": consumers,
    "HorizontalPodAutoscaler": foreign_pods,
    "Deployment": placement,
    "StatefulSet": placement,
    "DaemonSet": failed_nodes,
    "Node": empty_node,
    "Service": service_targets,
}


def with_facts(past: History, stored: Stored | None, last: Stored | None, reasons: list[Statement]) -> list[Statement]:
    """Adds the facts about an object that no decision states. `last` is its last state, even if it is gone."""
    reasons = _with_context(past, stored, last, reasons)
    if stored is None:
        return with_references(past, None, reasons)
    return with_denial(past, stored, with_references(past, stored, reasons))


def _with_context(
    past: History, stored: Stored | None, last: Stored | None, reasons: list[Statement]
) -> list[Statement]:
    if stored is None:
        if last is None or last.object["kind"] != "Pod":
            return reasons
        is_deleted_by_client = not any(each.decision for each in reasons)
        successor = replacement(past, last) if is_deleted_by_client else ()
        return [*reasons, *bypassed_budget(past, last), *successor, *no_replacement(past, last)]
    return distinct([*_related_facts(past, stored, reasons), *_with_own_facts(past, stored, reasons)])


def _with_own_facts(past: History, stored: Stored, reasons: list[Statement]) -> list[Statement]:
    if any(each.is_blocking for each in reasons):
        is_idle = all(each.rule == "cronjob.next-run" for each in reasons if each.is_blocking)
        recent = recent_activity(past, stored) if is_idle else []
        return [*late_run(past, reasons[0]), *_without_restart(reasons), *recent, *_no_progress_deadline(stored)]
    if stored.object["kind"] == "Pod":
        return [
            *reasons[:1],
            *moved_host_paths(past, stored),
            *retention(past, stored),
            *ignored_cordon(past, stored),
            *preferences(stored),
            *reasons[1:],
        ]
    # An outage, an HPA or the outcome of a Job explains more than a recent change does.
    leading = list(takewhile(lambda each: each.rule not in ROUTINE, reasons))
    recent = unreported(recent_activity(past, stored), [each for each in reasons if each.decision])
    routine = reasons[len(leading) :]
    if not any(each.text.endswith(TEMPLATE_UNCHANGED) for each in recent):
        routine = _without_restart(routine)
    return [*manual_scaling(past, stored), *leading, *recent, *routine]


def _without_restart(reasons: list[Statement]) -> list[Statement]:
    """Removes the advice to restart a workload. It fits only after an edit that has started no rollout."""
    return [replace(each, remedy="") if each.rule in ROUTINE else each for each in reasons]


def _related_facts(past: History, stored: Stored, reasons: list[Statement]) -> list[Statement]:
    """Returns the facts that explain more than the object's own reasons do."""
    if past.source is Source.SNAPSHOT or not past.has_decisions:
        return []  # The objects of a real cluster may be incomplete, for example those of only one namespace.
    explain = EXPLAINERS.get(stored.object["kind"])
    found = [] if explain is None else list(explain(past, stored, reasons))
    if is_blocked(reasons):
        return found
    own = [*drift_of(past, stored), *unmounted_claims(stored), *found, *recreation(past, stored)]
    return [*unnoticed_outages(past, stored), *own]


def _no_progress_deadline(stored: Stored) -> Iterator[Statement]:
    """Reports that a Deployment lacks replicas outside of a rollout."""
    if stored.object["kind"] != "Deployment" or is_unobserved(stored.object):
        return
    is_rolled_out = condition(stored.object, "Progressing").get("reason") == "NewReplicaSetAvailable"
    if is_rolled_out and field(stored.object, "status.unavailableReplicas"):
        yield Statement(
            f"The last rollout of Deployment {stored.name} is complete, so progressDeadlineSeconds does not apply. "
            "Neither scaling nor a failing Pod starts a rollout.",
            concise="",
        )
