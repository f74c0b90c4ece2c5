"""`pods/eviction`: deletes a Pod if its PodDisruptionBudget (PDB) allows it.

eviction_plan.py decides. The eviction decrements `status.disruptionsAllowed` and records the Pod in
`status.disruptedPods`, for the disruption controller. If no disruption is allowed, the response is 429 and the client
(`kubectl drain`) retries later. The Pod gets the DisruptionTarget condition and is then deleted.
Upstream: EvictionREST in pkg/registry/core/pod/storage/eviction.go.
"""

from contextlib import AbstractContextManager, nullcontext
from typing import Any

from kubesim.api.disruption import with_allowed_condition
from kubesim.api.errors import ApiError, ConflictError, not_found
from kubesim.api.meta import with_fields
from kubesim.api.resources import POD_DISRUPTION_BUDGETS, Resource
from kubesim.api.stored import Object, Stored
from kubesim.api.wire import Response
from kubesim.apiserver.access import API_SERVER_NAME, RequestContext
from kubesim.apiserver.decoding import decode_unstored
from kubesim.apiserver.explanation import Explanation, Rejection
from kubesim.apiserver.registry.delete import delete_with
from kubesim.apiserver.registry.delete_plan import check_preconditions
from kubesim.apiserver.registry.object_meta import check_subresource_body
from kubesim.apiserver.registry.registry import Registry
from kubesim.apiserver.registry.update import ATTEMPTS_MAX, guaranteed_update
from kubesim.apiserver.subresources.eviction_plan import (
    EvictionPlan,
    check_budget,
    plan_eviction,
    still_processing_error,
)
from kubesim.sim import Effect, Rule
from kubesim.sim.decision_log import current_decision

EVICTION = Resource("policy", "v1", "Eviction", "")
TRIES_MAX = 20


async def evict(registry: Registry, context: RequestContext) -> Response:
    """Deletes the Pod with the Eviction's deleteOptions, if its PDB allows a disruption."""
    eviction, warnings = decode_unstored(EVICTION, context.request)
    check_subresource_body(EVICTION, eviction, context)
    eviction = await registry.admission.admit_unstored(context, eviction)
    options: Object = dict(eviction.get("deleteOptions") or {})
    is_dry = bool(context.request.options.dry_run or options.get("dryRun"))
    for tries_left in reversed(range(TRIES_MAX)):
        pod = await registry.storage.get(registry.key(context))
        if pod is None:
            raise not_found(registry.resource, context.request.name)
        plan = await _check_pdb(registry, context, pod, is_dry=is_dry)
        guarded = plan.only_if_unchanged
        try:
            with nullcontext() if is_dry else _record_grant(context, pod, plan):
                await _delete(registry, context, pod, options, is_dry=is_dry, only_if_unchanged=guarded)
            break
        except ConflictError as error:
            if not guarded or "resourceVersion" in (options.get("preconditions") or {}):
                raise
            if plan.budget is not None:
                raise still_processing_error(plan.budget["metadata"]["name"]) from error
            if not tries_left:
                raise
    status = {"kind": "Status", "apiVersion": "v1", "metadata": {}, "status": "Success", "code": 201}
    return Response(201, status=status, warnings=(*warnings, *context.warnings))


async def _check_pdb(registry: Registry, context: RequestContext, pod: Stored, *, is_dry: bool) -> EvictionPlan:
    """Takes one disruption from the Pod's PDB if that is required. Raises an error if the PDB does not allow it."""
    peers = registry.peers
    plan = plan_eviction(pod.object, [budget.object for budget in peers.all_latest(POD_DISRUPTION_BUDGETS)])
    tries_left = ATTEMPTS_MAX  # Upstream needs fewer attempts, because it waits a random time between them.
    while plan.budget is not None and plan.takes_disruption and not is_dry:
        name = plan.budget["metadata"]["name"]
        budget = peers.latest(POD_DISRUPTION_BUDGETS, name, pod.namespace)
        assert budget is not None, "the plan was just computed from it"
        changed = with_disruption(budget.object, pod.name, context.sim.clock.timestamp())
        try:
            await peers.replace(context, POD_DISRUPTION_BUDGETS, budget, changed)
            break
        except ConflictError:
            newer = peers.latest(POD_DISRUPTION_BUDGETS, name, pod.namespace)
            tries_left -= 1
            if newer is None or not tries_left:
                raise
            plan = check_budget(newer.object, pod.object)
    if plan.error is not None:
        context.rejection = Rejection(plan.error, _explain_refusal(pod.object, plan, plan.error), pod.object)
        raise plan.error
    return plan


def with_disruption(budget: Object, pod_name: str, timestamp: str) -> Object:
    """Returns the PDB after one more disruption."""
    status = budget["status"]
    allowed = status["disruptionsAllowed"] - 1
    disrupted = {**(status.get("disruptedPods") or {}), pod_name: timestamp}
    changed = {**status, "disruptionsAllowed": allowed, "disruptedPods": disrupted}
    return {**budget, "status": changed if allowed else with_allowed_condition(changed, timestamp)}


def _explain_refusal(pod: Object, plan: EvictionPlan, error: ApiError) -> Explanation:
    check = plan.decision
    causes = (error.details or {}).get("causes") or [{"message": error.message}]
    message = causes[0]["message"].removesuffix(".")
    decision = REFUSED(check=check.rule.id, message=message, waits_for=check.waits_for, **check.values)
    return Explanation(decision, check.waits_for, lambda budget: plan_eviction(pod, [budget]).decision == check)


def _record_grant(context: RequestContext, pod: Stored, plan: EvictionPlan) -> AbstractContextManager[None]:
    """Records a granted eviction. The writes are attributed to it, unless the client carries out its own decision."""
    rule = GRANTED_BY_BUDGET if plan.takes_disruption else GRANTED
    decision = rule(check=plan.decision.rule.id, client=context.by, **plan.decision.values)
    scope = context.sim.decisions.record(API_SERVER_NAME, pod, decision)
    return scope if current_decision() is None else nullcontext()


async def _delete(
    registry: Registry, context: RequestContext, pod: Stored, options: Object, *, is_dry: bool, only_if_unchanged: bool
) -> None:
    preconditions: dict[str, Any] = dict(options.get("preconditions") or {})
    if only_if_unchanged:
        preconditions.setdefault("resourceVersion", pod.object["metadata"]["resourceVersion"])

    def add_condition(current: Stored) -> Object:
        check_preconditions(registry.resource, current.object["metadata"], preconditions)
        return with_disruption_target(current.object, context.sim.clock.timestamp())

    if not is_dry:
        marked = await guaranteed_update(registry, context, add_condition, lambda _registry, _context, new, _old: new)
        if "resourceVersion" in preconditions and marked.stored is not None:
            preconditions["resourceVersion"] = marked.stored.object["metadata"]["resourceVersion"]
    await delete_with(registry, context, {**options, "preconditions": preconditions})


def with_disruption_target(pod: Object, timestamp: str) -> Object:
    """The Pod with the condition DisruptionTarget; the same object if it has it already."""
    target = {
        "type": "DisruptionTarget",
        "status": "True",
        "lastProbeTime": None,
        "lastTransitionTime": timestamp,
        "reason": "EvictionByEvictionAPI",
        "message": "Eviction API: evicting",
    }
    conditions = list((pod.get("status") or {}).get("conditions") or ())
    index = next((i for i, each in enumerate(conditions) if each["type"] == target["type"]), len(conditions))
    if index < len(conditions):
        before = conditions[index]
        if all(before.get(name) == target[name] for name in ("status", "reason", "message")):
            return pod
        if before.get("status") == "True":
            target["lastTransitionTime"] = before.get("lastTransitionTime")
    conditions[index : index + 1] = [target]
    marked = with_fields(pod, {"conditions": conditions}, "status")
    return {**marked, "metadata": dict(pod["metadata"])}


REFUSED = Rule(
    "eviction.refused",
    Effect.REFUSES,
    brief="eviction refused by a PodDisruptionBudget",
    text="The Eviction API refused the request of {client} to evict {target}: {message}.",
    remedy="Make {waits_for} allow the eviction, and request it again; `kubectl drain` retries by itself.",
    controlled_by="PodDisruptionBudget spec.minAvailable, spec.maxUnavailable, spec.unhealthyPodEvictionPolicy",
)
GRANTED = Rule(
    "eviction.granted",
    Effect.ACTS,
    brief="no PodDisruptionBudget blocks the eviction",
    text="The Eviction API granted the request of {client} to evict Pod {name}, because no PodDisruptionBudget "
    "blocked it.",
)
GRANTED_BY_BUDGET = Rule(
    "eviction.granted-by-budget",
    Effect.ACTS,
    brief="PodDisruptionBudget {budget} allowed {allowed:#eviction}",
    text="The Eviction API granted the request of {client} to evict Pod {name}. PodDisruptionBudget {budget} "
    "({setting}) required {desired:#healthy Pod} and had {healthy}, so it allowed {allowed:#disruption}.",
    controlled_by="PodDisruptionBudget spec.minAvailable, spec.maxUnavailable",
)
