"""Updates the conditions of a Pod, and builds the patch for its status subresource.

Upstream: UpdatePodCondition in pkg/api/v1/pod, and PatchPodStatus in pkg/util/pod.
"""

from kubesim.api.meta import with_fields
from kubesim.api.services import DISRUPTION_TARGET
from kubesim.api.stored import Object, Stored


def with_pod_condition(pod: Object, condition: Object, timestamp: str) -> Object:
    """Returns a copy of the Pod with `condition` added or replaced, or the same Pod if nothing changes.

    `lastTransitionTime` is set to `timestamp` only if the condition's status changes.
    """
    conditions: list[Object] = list(pod["status"].get("conditions") or ())
    index = next((i for i, old in enumerate(conditions) if old["type"] == condition["type"]), None)
    if index is None:
        conditions.append(condition | {"lastTransitionTime": timestamp})
    else:
        old = conditions[index]
        changed = condition["status"] != old["status"]
        new = condition | {"lastTransitionTime": timestamp if changed else old.get("lastTransitionTime")}
        if new == old:
            return pod
        conditions[index] = new
    return with_fields(pod, {"conditions": conditions}, "status")


def disruption_target(pod: Stored, reason: str, message: str) -> Object:
    """Returns a DisruptionTarget condition, which records why the Pod is about to be deleted."""
    return {
        "type": DISRUPTION_TARGET,
        "observedGeneration": pod.metadata.generation,
        "status": "True",
        "reason": reason,
        "message": message,
    }


def status_patch(before: Object, after: Object) -> Object:
    """Returns a strategic merge patch with the status fields and conditions that differ.

    The patch includes the UID, so that it fails if the Pod was replaced by another one with the same name.
    """
    old = before["status"]
    new = after["status"]
    status: Object = {name: value for name, value in new.items() if name != "conditions" and old.get(name) != value}
    known: list[Object] = old.get("conditions") or []
    conditions: list[Object] = new.get("conditions") or []
    changed = [condition for condition in conditions if condition not in known]
    if changed:
        status["$setElementOrder/conditions"] = [{"type": condition["type"]} for condition in conditions]
        status["conditions"] = changed
    return {"metadata": {"uid": before["metadata"]["uid"]}, "status": status}
