"""Decides whether an object of any kind is ready, for `all_ready` and `count`."""

from collections.abc import Callable
from functools import partial

from kubesim.api.conditions import condition
from kubesim.api.custom_resources import may_have_status
from kubesim.api.resources import Resource
from kubesim.api.stored import Object
from kubesim.kubectl.rollout_status import ROLLED_OUT, has_rollouts, rollout_status

READY_CONDITIONS = ("Ready", "Available", "Complete")


def readiness_of(resource: Resource, definition: Object | None) -> Callable[[Object], bool]:
    """The function that decides whether an object of a kind is ready. `definition` is its CustomResourceDefinition."""
    if definition is not None and not may_have_status(definition):
        return lambda _: True
    if resource in ROLLED_OUT:
        return partial(_is_rolled_out, resource.kind)
    return partial(is_ready, is_custom=resource.custom or definition is not None)


def has_ready_condition(obj: Object) -> bool:
    """Whether an object has a condition that decides its readiness, with any status."""
    return any(condition(obj, kind) for kind in READY_CONDITIONS)


def is_ready(obj: Object, *, is_custom: bool = False) -> bool:
    """Whether an object's status reports it as ready, whatever the progress of a rollout."""
    status = obj.get("status") or {}
    generation = obj["metadata"].get("generation")
    if status.get("observedGeneration", generation) != generation:
        return False
    statuses = [found for kind in READY_CONDITIONS if (found := condition(obj, kind).get("status"))]
    if statuses:
        return "True" in statuses
    if "desiredNumberScheduled" in status:
        return "observedGeneration" in status and status.get("numberReady") == status["desiredNumberScheduled"]
    replicas = (obj.get("spec") or {}).get("replicas")
    if replicas is not None or "readyReplicas" in status:
        return bool(status.get("readyReplicas", 0) == replicas)
    if status.get("phase") in ("Pending", "Failed"):
        return False
    return bool(status) if is_custom else obj.get("kind") not in ("Pod", "Node", "Job")


def _is_rolled_out(kind: str, workload: Object) -> bool:
    """`rollout status` alone would accept a StatefulSet that still has to scale down."""
    return is_ready(workload) and (not has_rollouts(workload) or rollout_status(kind, workload).is_done)
