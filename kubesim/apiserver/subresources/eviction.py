"""`pods/eviction`: deletes a Pod if its PodDisruptionBudget (PDB) allows it.

A PDB that selects the Pod must allow a disruption. The eviction decrements `status.disruptionsAllowed` and records the
Pod in `status.disruptedPods`, for the disruption controller. If no disruption is allowed, the response is 429 and the
client (`kubectl drain`) retries later. Pods that are Pending, Succeeded, Failed or terminating ignore the PDB. So do
unready Pods, if the PDB has enough healthy Pods or its unhealthyPodEvictionPolicy is AlwaysAllow. The Pod gets the
DisruptionTarget condition and is then deleted.
Upstream: EvictionREST in pkg/registry/core/pod/storage/eviction.go.
"""

from __future__ import annotations

from typing import Any

from kubesim.api.disruption import SYNC_FAILED, condition_of, with_allowed_condition
from kubesim.api.errors import (
    ApiError,
    BadRequestError,
    ConflictError,
    ForbiddenError,
    TooManyRequestsError,
    forbidden,
    not_found,
)
from kubesim.api.meta import with_fields
from kubesim.api.resources import POD_DISRUPTION_BUDGETS, Resource
from kubesim.api.selectors import label_selector
from kubesim.api.services import TERMINAL_PHASES
from kubesim.api.stored import Object, Stored
from kubesim.api.wire import Response
from kubesim.apiserver.access import RequestContext
from kubesim.apiserver.registry.delete import delete_with
from kubesim.apiserver.registry.registry import Registry
from kubesim.apiserver.registry.update import guaranteed_update

TRIES_MAX = 20
PHASES_IGNORING_PDB = ("Succeeded", "Failed", "Pending")
TOO_MANY_BUDGETS = "This pod has more than one PodDisruptionBudget, which the eviction subresource does not support."


DISRUPTED_PODS_MAX = 2000
WOULD_VIOLATE = "Cannot evict pod as it would violate the pod's disruption budget."
BUDGET = Resource(POD_DISRUPTION_BUDGETS.group, "v1", "PodDisruptionBudget", "poddisruptionbudget")


async def evict(registry: Registry, context: RequestContext) -> Response:
    """Deletes the Pod with the Eviction's deleteOptions, if its PDB allows a disruption."""
    eviction = context.request.body or {}
    if (eviction.get("metadata") or {}).get("name", context.request.name) != context.request.name:
        raise BadRequestError("name in URL does not match name in Eviction object")
    options: Object = dict(eviction.get("deleteOptions") or {})
    is_dry = _is_dry_run(options, context)
    registry.admission.mutate(context, eviction, None)
    for tries_left in reversed(range(TRIES_MAX)):
        pod = await registry.storage.get(registry.key(context))
        if pod is None:
            raise not_found(registry.resource, context.request.name)
        guarded, budget = await _check_pdb(registry, context, pod, is_dry=is_dry)
        try:
            await _delete(registry, context, pod, options, is_dry=is_dry, only_if_unchanged=guarded)
            break
        except ConflictError as error:
            if not guarded or "resourceVersion" in (options.get("preconditions") or {}):
                raise
            if budget is not None:
                why = f"The disruption budget {budget.name} is still being processed by the server."
                raise pdb_violation_error(why, retry_after_seconds=10) from error
            if not tries_left:
                raise
    return Response(
        201, status={"kind": "Status", "apiVersion": "v1", "metadata": {}, "status": "Success", "code": 201}
    )


def _is_dry_run(options: Object, context: RequestContext) -> bool:
    """Whether it is a dry run; the request and the Eviction must not disagree."""
    in_request = ["All"] if context.request.options.dry_run else []
    in_body = list(options.get("dryRun") or ())
    if in_request and in_body and in_request != in_body:
        message = f"Non-matching dry-run options in request and content: {in_request} and {in_body}"
        raise BadRequestError(message)
    return bool(in_request or in_body)


async def _check_pdb(
    registry: Registry, context: RequestContext, pod: Stored, *, is_dry: bool
) -> tuple[bool, Stored | None]:
    """Takes one disruption from the Pod's PDB if that is required. Raises an error if the PDB does not allow it.

    Returns whether the decision holds only for this revision of the Pod, and the PDB, if any.
    """
    phase = (pod.object.get("status") or {}).get("phase")
    metadata = pod.object["metadata"]
    if phase in PHASES_IGNORING_PDB or metadata.get("deletionTimestamp"):
        return phase not in TERMINAL_PHASES and not metadata.get("deletionTimestamp"), None
    budgets = get_pod_disruption_budgets(registry, pod)
    if not budgets:
        return False, None
    if len(budgets) > 1:
        raise ApiError(TOO_MANY_BUDGETS)
    budget = budgets[0]
    if not _is_ready(pod.object) and _can_evict_unhealthy(budget.object):
        return True, budget
    await _decrement(registry, context, budget, pod.name, is_dry=is_dry)
    return False, budget


def get_pod_disruption_budgets(registry: Registry, pod: Stored) -> list[Stored]:
    """Returns the PDBs that select a Pod."""
    labels = pod.object["metadata"].get("labels") or {}
    found = []
    for stored in registry.peers.all_latest(POD_DISRUPTION_BUDGETS):
        if stored.namespace == pod.namespace:
            selector = (stored.object.get("spec") or {}).get("selector")
            if selector is not None and label_selector(selector).matches(labels):
                found.append(stored)
    return sorted(found, key=lambda stored: stored.name)


def _can_evict_unhealthy(budget: Object) -> bool:
    status = budget.get("status") or {}
    if (budget.get("spec") or {}).get("unhealthyPodEvictionPolicy") == "AlwaysAllow":
        return True
    desired = status.get("desiredHealthy", 0)
    return bool(status.get("currentHealthy", 0) >= desired > 0)


async def _decrement(
    registry: Registry, context: RequestContext, budget: Stored, pod_name: str, *, is_dry: bool
) -> None:
    for tries_left in reversed(range(TRIES_MAX)):
        changed = check_and_decrement(budget.object, pod_name, context.sim.clock.timestamp())
        if is_dry:
            return
        try:
            await registry.peers.replace(context, POD_DISRUPTION_BUDGETS, budget, changed)
            return
        except ConflictError:
            newer = registry.peers.latest(POD_DISRUPTION_BUDGETS, budget.name, budget.namespace)
            if newer is None or not tries_left:
                raise
            budget = newer


async def _delete(
    registry: Registry, context: RequestContext, pod: Stored, options: Object, *, is_dry: bool, only_if_unchanged: bool
) -> None:
    preconditions: dict[str, Any] = dict(options.get("preconditions") or {})
    if only_if_unchanged:
        preconditions.setdefault("resourceVersion", pod.object["metadata"]["resourceVersion"])
    wanted = preconditions.get("resourceVersion")
    if not is_dry and wanted in (None, pod.object["metadata"]["resourceVersion"]):
        marked = await _add_disruption_condition(registry, context)
        if wanted is not None and marked is not None:
            preconditions["resourceVersion"] = marked.object["metadata"]["resourceVersion"]
    if is_dry:
        options = {**options, "dryRun": ["All"]}
    await delete_with(registry, context, {**options, "preconditions": preconditions} if preconditions else options)


async def _add_disruption_condition(registry: Registry, context: RequestContext) -> Stored | None:
    """Adds the condition DisruptionTarget to the Pod."""
    response = await guaranteed_update(
        registry,
        context,
        lambda current: with_disruption_target(current.object, context.sim.clock.timestamp()),
        lambda _registry, _context, updated, _old: updated,
    )
    return response.stored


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


def _is_ready(pod: Object) -> bool:
    conditions = (pod.get("status") or {}).get("conditions") or ()
    return any(each["type"] == "Ready" and each["status"] == "True" for each in conditions)


def check_and_decrement(budget: Object, pod_name: str, timestamp: str) -> Object:
    """Returns the PDB after one more disruption. Raises an error if it allows none."""
    metadata = budget["metadata"]
    status = budget.get("status") or {}
    name = metadata["name"]
    if status.get("observedGeneration", 0) < metadata.get("generation", 0):
        raise pdb_violation_error(
            f"The disruption budget {name} is still being processed by the server.", retry_after_seconds=10
        )
    allowed = status.get("disruptionsAllowed", 0)
    disrupted = status.get("disruptedPods") or {}
    if allowed < 0:
        raise _forbidden(name, "pdb disruptions allowed is negative")
    if len(disrupted) > DISRUPTED_PODS_MAX:
        raise _forbidden(name, "DisruptedPods map too big - too many evictions not confirmed by PDB controller")
    if allowed == 0:
        raise pdb_violation_error(_violation_message(name, status))
    changed = {**status, "disruptionsAllowed": allowed - 1, "disruptedPods": {**disrupted, pod_name: timestamp}}
    if allowed == 1:
        changed = with_allowed_condition(changed, timestamp)
    return {**budget, "status": changed}


def pdb_violation_error(why: str, *, retry_after_seconds: int = 0) -> TooManyRequestsError:
    """The 429 error for an eviction that would violate a PDB."""
    details: Object = {"causes": [{"reason": "DisruptionBudget", "message": why}]}
    if retry_after_seconds:
        details["retryAfterSeconds"] = retry_after_seconds
    return TooManyRequestsError(WOULD_VIOLATE, details)


def _violation_message(name: str, status: Object) -> str:
    condition = condition_of(status)
    if condition.get("reason") == SYNC_FAILED:
        prefix = f"The disruption budget {name} does not allow evicting pods currently because it failed sync: "
        return prefix + str(condition.get("message", ""))
    healthy = status.get("currentHealthy", 0)
    desired = status.get("desiredHealthy", 0)
    return f"The disruption budget {name} needs {desired} healthy pods and has {healthy} currently"


def _forbidden(name: str, why: str) -> ForbiddenError:
    return forbidden(BUDGET, name, why)
