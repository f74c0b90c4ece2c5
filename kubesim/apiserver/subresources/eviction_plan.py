"""Decides whether a Pod can be evicted now. A pure function of the Pod and the PodDisruptionBudgets (PDBs).

The Eviction API applies the plan, and `kubesim why` calls the same function on stored objects.
Upstream: EvictionREST.Create and checkAndDecrement in pkg/registry/core/pod/storage/eviction.go.
"""

from collections.abc import Iterable
from typing import Any

import msgspec

from kubesim.api.conditions import is_ready
from kubesim.api.disruption import SYNC_FAILED, condition_of
from kubesim.api.errors import ApiError, TooManyRequestsError, forbidden
from kubesim.api.resources import POD_DISRUPTION_BUDGETS, Resource
from kubesim.api.selectors import label_selector
from kubesim.api.services import TERMINAL_PHASES
from kubesim.api.stored import Object
from kubesim.sim import Decision, Effect, Rule

PHASES_IGNORING_PDB = ("Succeeded", "Failed", "Pending")
DISRUPTED_PODS_MAX = 2000
TOO_MANY_BUDGETS = "This pod has more than one PodDisruptionBudget, which the eviction subresource does not support."
NEGATIVE_DISRUPTIONS = "pdb disruptions allowed is negative"
WOULD_VIOLATE = "Cannot evict pod as it would violate the pod's disruption budget."
BUDGET = Resource(POD_DISRUPTION_BUDGETS.group, "v1", "PodDisruptionBudget", "poddisruptionbudget")


class EvictionPlan(msgspec.Struct, frozen=True):
    """The answer to an eviction request. The Pod can be evicted if `error` is None."""

    decision: Decision
    error: ApiError | None = None
    budget: Object | None = None  # The one PDB that applies.
    takes_disruption: bool = False  # The eviction decrements the PDB's `disruptionsAllowed`.
    only_if_unchanged: bool = False  # The answer holds only for this revision of the Pod.


def plan_eviction(pod: Object, budgets: Iterable[Object]) -> EvictionPlan:
    """Checks a Pod against its PDB. `budgets` may include the PDBs of other Pods and namespaces."""
    phase = (pod.get("status") or {}).get("phase")
    if pod["metadata"].get("deletionTimestamp"):
        return EvictionPlan(NOT_RUNNING(state="terminating"))
    if phase in PHASES_IGNORING_PDB:
        return EvictionPlan(NOT_RUNNING(state=f"in phase {phase}"), only_if_unchanged=phase not in TERMINAL_PHASES)
    selecting = get_pod_disruption_budgets(pod, budgets)
    if not selecting:
        return EvictionPlan(NO_BUDGET())
    if len(selecting) > 1:
        names = [budget["metadata"]["name"] for budget in selecting]
        decision = SEVERAL_BUDGETS(budgets=names, waits_for=map(_subject_of, selecting))
        return EvictionPlan(decision, ApiError(TOO_MANY_BUDGETS))
    budget = selecting[0]
    if not is_ready(pod) and (decision_if_unhealthy := _check_unhealthy_pod(budget)):
        return EvictionPlan(decision_if_unhealthy, budget=budget, only_if_unchanged=True)
    return check_budget(budget, pod)


def get_pod_disruption_budgets(pod: Object, budgets: Iterable[Object]) -> list[Object]:
    """Returns the PDBs that select a Pod, sorted by name."""
    labels = pod["metadata"].get("labels") or {}
    found = []
    for budget in budgets:
        if budget["metadata"].get("namespace") == pod["metadata"].get("namespace"):
            selector = (budget.get("spec") or {}).get("selector")
            if selector is not None and label_selector(selector).matches(labels):
                found.append(budget)
    return sorted(found, key=lambda budget: budget["metadata"]["name"])


def _check_unhealthy_pod(budget: Object) -> Decision | None:
    """Returns the decision that lets an unready Pod bypass its PDB, if there is one."""
    if (budget.get("spec") or {}).get("unhealthyPodEvictionPolicy") == "AlwaysAllow":
        return ALWAYS_ALLOW(budget=budget["metadata"]["name"])
    counts = _counts(budget)
    return HEALTHY_BUDGET(**counts) if counts["healthy"] >= counts["desired"] > 0 else None


def check_budget(budget: Object, pod: Object) -> EvictionPlan:
    """Checks whether a PDB allows one more disruption."""
    name = budget["metadata"]["name"]
    status = budget.get("status") or {}
    waits_for = (_subject_of(budget),)
    allowed = status.get("disruptionsAllowed", 0)
    if status.get("observedGeneration", 0) < budget["metadata"].get("generation", 0):
        return EvictionPlan(NOT_OBSERVED(budget=name, waits_for=waits_for), still_processing_error(name), budget)
    if problem := _status_problem(status):
        decision = BROKEN_BUDGET(budget=name, problem=problem, waits_for=waits_for)
        return EvictionPlan(decision, _broken_status_error(name, problem), budget)
    counts = _counts(budget)
    if allowed > 0:
        return EvictionPlan(ALLOWED(allowed=allowed, **counts), budget=budget, takes_disruption=True)
    condition = condition_of(status)
    if condition.get("reason") == SYNC_FAILED:
        problem = str(condition.get("message", ""))
        why = f"The disruption budget {name} does not allow evicting pods currently because it failed sync: {problem}"
        return EvictionPlan(BROKEN_BUDGET(budget=name, problem=problem, waits_for=waits_for), _violation(why), budget)
    healthy = status.get("currentHealthy", 0)
    why = f"The disruption budget {name} needs {counts['desired']} healthy pods and has {healthy} currently"
    if healthy > counts["desired"]:  # For example, the status still counts a Pod that was just evicted.
        why = f"The disruption budget {name} does not allow evicting pods currently"
    rule = BLOCKED if is_ready(pod) else BLOCKED_UNHEALTHY
    return EvictionPlan(rule(waits_for=waits_for, **counts), _violation(why), budget)


def _status_problem(status: Object) -> str:
    if status.get("disruptionsAllowed", 0) < 0:
        return NEGATIVE_DISRUPTIONS
    if len(status.get("disruptedPods") or {}) > DISRUPTED_PODS_MAX:
        return "DisruptedPods map too big - too many evictions not confirmed by PDB controller"
    return ""


def _broken_status_error(name: str, problem: str) -> ApiError:
    error = forbidden(BUDGET, name, problem)
    why = problem if problem == NEGATIVE_DISRUPTIONS else "too many pending evictions not confirmed by PDB controller"
    message = f"The disruption budget {name} does not allow evicting pods currently: {why}"
    error.details = {**(error.details or {}), "causes": [{"reason": "DisruptionBudget", "message": message}]}
    return error


def _counts(budget: Object) -> dict[str, Any]:
    spec = budget.get("spec") or {}
    status = budget.get("status") or {}
    settings = [f"{name}: {spec[name]}" for name in ("minAvailable", "maxUnavailable") if spec.get(name) is not None]
    desired = status.get("desiredHealthy", 0)
    healthy = status.get("currentHealthy", 0)
    if status.get("disruptedPods"):  # An eviction lowers disruptionsAllowed before the controller counts again.
        healthy = min(healthy, desired + status.get("disruptionsAllowed", 0))
    return {
        "budget": budget["metadata"]["name"],
        "setting": settings[0] if settings else "neither minAvailable nor maxUnavailable",
        "desired": desired,
        "healthy": healthy,
    }


def _subject_of(budget: Object) -> str:
    metadata = budget["metadata"]
    return f"PodDisruptionBudget {metadata['namespace']}/{metadata['name']}"


def still_processing_error(budget: str) -> TooManyRequestsError:
    """The 429 error for a PDB whose status is not up to date."""
    why = f"The disruption budget {budget} is still being processed by the server."
    return _violation(why, retryAfterSeconds=10)


def _violation(why: str, **details: int) -> TooManyRequestsError:
    return TooManyRequestsError(WOULD_VIOLATE, {"causes": [{"reason": "DisruptionBudget", "message": why}], **details})


NOT_RUNNING = Rule(
    "eviction.check.not-running",
    Effect.SETTLED,
    brief="the Pod is {state}, so no PodDisruptionBudget applies",
    text="Pod {name} is {state}, so no PodDisruptionBudget can block its eviction.",
)
NO_BUDGET = Rule(
    "eviction.check.no-budget",
    Effect.SETTLED,
    brief="no PodDisruptionBudget selects the Pod",
    text="No PodDisruptionBudget selects Pod {name}, so none can block its eviction.",
    controlled_by="PodDisruptionBudget spec.selector",
)
SEVERAL_BUDGETS = Rule(
    "eviction.check.several-budgets",
    Effect.REFUSES,
    brief="{budgets:#PodDisruptionBudget} select the Pod",
    text="Pod {name} cannot be evicted, because the PodDisruptionBudgets {budgets:list} select it. The Eviction API "
    "supports only one for each Pod, whatever they allow.",
    remedy="Change the selectors or delete PodDisruptionBudgets until only one selects the Pod.",
    controlled_by="PodDisruptionBudget spec.selector",
)
ALWAYS_ALLOW = Rule(
    "eviction.check.always-allow",
    Effect.SETTLED,
    brief="not ready, and the policy is AlwaysAllow",
    text="Pod {name} can be evicted: it is not ready, and PodDisruptionBudget {budget} has "
    "unhealthyPodEvictionPolicy: AlwaysAllow.",
    controlled_by="PodDisruptionBudget spec.unhealthyPodEvictionPolicy",
)
HEALTHY_BUDGET = Rule(
    "eviction.check.healthy-budget",
    Effect.SETTLED,
    brief="not ready, and enough other Pods are healthy",
    text="Pod {name} can be evicted: it is not ready, and PodDisruptionBudget {budget} has {healthy:#healthy Pod} "
    "without it and requires {desired}.",
    controlled_by="PodDisruptionBudget spec.unhealthyPodEvictionPolicy",
)
NOT_OBSERVED = Rule(
    "eviction.check.not-observed",
    Effect.WAITS,
    brief="the status of PodDisruptionBudget {budget} is not up to date",
    text="Pod {name} cannot be evicted yet, because the disruption controller has not processed the latest spec of "
    "PodDisruptionBudget {budget}.",
    remedy="Wait until the disruption controller has updated status.observedGeneration.",
)
BROKEN_BUDGET = Rule(
    "eviction.check.broken-budget",
    Effect.WAITS,
    brief="PodDisruptionBudget {budget} has no usable status",
    text="Pod {name} cannot be evicted, because PodDisruptionBudget {budget} has no usable status: {problem}.",
    remedy="Fix that error, or delete the PodDisruptionBudget.",
)
ALLOWED = Rule(
    "eviction.check.allowed",
    Effect.SETTLED,
    brief="PodDisruptionBudget {budget} allows {allowed:#disruption}",
    text="Pod {name} can be evicted: PodDisruptionBudget {budget} ({setting}) requires {desired:#healthy Pod} and has "
    "{healthy}, so it allows {allowed:#disruption}.",
    controlled_by="PodDisruptionBudget spec.minAvailable, spec.maxUnavailable",
)
BLOCKED = Rule(
    "eviction.check.blocked",
    Effect.WAITS,
    brief="PodDisruptionBudget {budget} allows no disruption",
    text="Pod {name} cannot be evicted, so `kubectl drain` keeps retrying: PodDisruptionBudget {budget} ({setting}) "
    "requires {desired:#healthy Pod}, has {healthy}, and allows no disruption.",
    remedy="Make the other Pods ready, lower minAvailable or raise maxUnavailable. If minAvailable is a number, "
    "another replica also helps. `kubectl delete pod` ignores the PodDisruptionBudget.",
    controlled_by="PodDisruptionBudget spec.minAvailable, spec.maxUnavailable",
)
BLOCKED_UNHEALTHY = Rule(
    "eviction.check.blocked-unhealthy",
    Effect.WAITS,
    brief="not ready, but PodDisruptionBudget {budget} allows no disruption",
    text="Pod {name} is not ready, but it cannot be evicted: PodDisruptionBudget {budget} ({setting}) requires "
    "{desired:#healthy Pod} and has {healthy}, and the default policy IfHealthyBudget then also protects unready Pods.",
    remedy="Set spec.unhealthyPodEvictionPolicy: AlwaysAllow on the PodDisruptionBudget, or make its Pods ready.",
    controlled_by="PodDisruptionBudget spec.unhealthyPodEvictionPolicy",
)
