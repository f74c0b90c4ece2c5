"""Decisions that the API server makes only on request, computed with its own pure functions from the stored state."""

from kubesim.api.meta import controller_of
from kubesim.api.stored import Stored
from kubesim.apiserver.access import API_SERVER_NAME
from kubesim.apiserver.registry.delete_status import explain_pending_deletion
from kubesim.apiserver.subresources.eviction_plan import plan_eviction
from kubesim.sim import Decision, DecisionRecord, subject_name
from kubesim.why.past.history import History
from kubesim.why.statement import Statement, statement_of


def pending_deletion(past: History, stored: Stored) -> list[Statement]:
    """Explains why an object that is being deleted still exists, for a history without that decision."""
    decision = explain_pending_deletion(stored.object)
    return [] if decision is None else [_statement(past, stored, decision)]


def eviction_check(past: History, pod: Stored) -> list[Statement]:
    """Says whether the Eviction API would evict a Pod now, if a PodDisruptionBudget applies to it."""
    plan = plan_eviction(pod.object, [budget.object for budget in past.living("PodDisruptionBudget")])
    if plan.budget is None and plan.error is None:
        return []
    return [_statement(past, pod, plan.decision)]


def drain_blockers(past: History, pod: Stored) -> list[Statement]:
    """Says why `kubectl drain` cannot evict a Pod. It skips the Pods of DaemonSets and static Pods."""
    if (controller_of(pod.object) or {}).get("kind") in ("DaemonSet", "Node"):
        return []
    return [each for each in eviction_check(past, pod) if each.is_blocking]


def _statement(past: History, stored: Stored, decision: Decision) -> Statement:
    subject = subject_name(stored)
    record = DecisionRecord(0, past.now_ns, API_SERVER_NAME, subject, stored.uid, stored.revision, decision, ())
    return statement_of(past, record)
