"""PriorityClasses. The prefix `system-` and very high values are reserved for the system.

Upstream: pkg/apis/scheduling/{v1/defaults.go,validation}, printPriorityClass.
"""

from typing import Any

from kubesim.api.errors import FieldError
from kubesim.api.stored import Object
from kubesim.api.validation.field import IMMUTABLE, forbidden, invalid
from kubesim.apiserver.defaulting import fill_unset
from kubesim.apiserver.kinds.columns import AGE, NAME, Column, Moment, Printer
from kubesim.apiserver.kinds.kind import Kind
from kubesim.apiserver.registry.strategy import Strategy
from kubesim.apiserver.validation.common import validate_enum

USER_PRIORITY_MAX = 1_000_000_000
SYSTEM_PRIORITY_CLASSES = {"system-node-critical": 2_000_001_000, "system-cluster-critical": 2_000_000_000}
PREEMPTION_POLICIES = ("PreemptLowerPriority", "Never")


def default_priority_class(obj: Object) -> Object:
    """Sets the defaults of a PriorityClass."""
    return fill_unset(obj, {"preemptionPolicy": "PreemptLowerPriority"})


class PriorityClassStrategy(Strategy):
    """The strategy for PriorityClasses."""

    def validate(self, obj: Object) -> list[FieldError]:
        """Users cannot use the system's names and values."""
        name = obj["metadata"].get("name", "")
        value = obj.get("value", 0)
        problems = []
        if name.startswith("system-"):
            message = "priority class names with 'system-' prefix are reserved for system use only."
            if errors := _system_class_mismatch(name, value, is_default=bool(obj.get("globalDefault"))):
                problems.append(forbidden("metadata.name", f"{message} error: {errors}"))
        elif value > USER_PRIORITY_MAX:
            message = f"maximum allowed value of a user defined priority is {USER_PRIORITY_MAX}"
            problems.append(forbidden("value", message))
        policy = obj.get("preemptionPolicy")
        if policy is not None:
            problems += validate_enum("preemptionPolicy", policy, PREEMPTION_POLICIES)
        return problems

    def validate_update(self, obj: Object, old: Object) -> list[FieldError]:
        """The value cannot change, since Pods have copies of it."""
        problems = []
        if obj.get("value", 0) != old.get("value", 0):
            problems.append(forbidden("value", "may not be changed in an update."))
        policy = obj.get("preemptionPolicy")
        if policy != old.get("preemptionPolicy"):
            problems.append(invalid("preemptionPolicy", policy, IMMUTABLE))
        return problems


def _system_class_mismatch(name: str, value: int, *, is_default: bool) -> str:
    """Returns why a class is not a known system PriorityClass, or "" if it is one."""
    if name not in SYSTEM_PRIORITY_CLASSES:
        return f"{name} is not a known system priority class"
    if value != SYSTEM_PRIORITY_CLASSES[name]:
        return f"value of {name} PriorityClass must be {SYSTEM_PRIORITY_CLASSES[name]}"
    return f"globalDefault of {name} PriorityClass must be false" if is_default else ""


def _cells(priority_class: Object, _now: Moment) -> list[Any]:
    return [
        priority_class.get("value", 0),
        bool(priority_class.get("globalDefault", False)),
        priority_class.get("preemptionPolicy", ""),
    ]


PRIORITY_CLASS = Kind(
    default_priority_class,
    PriorityClassStrategy,
    Printer(
        (
            NAME,
            Column("Value", "integer", field="PriorityClass.value"),
            Column("Global-Default", "boolean", field="PriorityClass.globalDefault"),
            AGE,
            Column("PreemptionPolicy", field="PriorityClass.preemptionPolicy"),
        ),
        _cells,
    ),
)
