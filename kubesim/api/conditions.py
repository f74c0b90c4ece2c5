"""Reads the conditions in an object's status."""

from __future__ import annotations

from kubesim.api.stored import Object


def condition(obj: Object, type_: str) -> Object:
    """The condition of that type, or an empty one."""
    for entry in (obj.get("status") or {}).get("conditions") or ():
        if entry["type"] == type_:
            found: Object = entry
            return found
    return {}


def is_ready(obj: Object) -> bool:
    """Whether an object, such as a Pod or a Node, has the condition Ready=True."""
    return condition(obj, "Ready").get("status") == "True"
