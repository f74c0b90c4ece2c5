"""Reads the conditions in an object's status, and the phase of a Pod."""

from kubesim.api.services import TERMINAL_PHASES
from kubesim.api.stored import Object


def condition(obj: Object, type_: str) -> Object:
    """The condition of that type, or an empty one. The status of a custom resource can have any form."""
    status = obj.get("status")
    conditions = status.get("conditions") if isinstance(status, dict) else None
    if not isinstance(conditions, list):
        return {}
    for entry in conditions:
        if isinstance(entry, dict) and entry.get("type") == type_:
            found: Object = entry
            return found
    return {}


def is_ready(obj: Object) -> bool:
    """Whether an object, such as a Pod or a Node, has the condition Ready=True."""
    return condition(obj, "Ready").get("status") == "True"


def is_active(pod: Object) -> bool:
    """Whether a Pod counts as a replica: it is neither terminating nor terminated."""
    return not has_terminated(pod) and not pod["metadata"].get("deletionTimestamp")


def has_terminated(pod: Object) -> bool:
    """Whether a Pod's phase is Succeeded or Failed."""
    return (pod.get("status") or {}).get("phase") in TERMINAL_PHASES
