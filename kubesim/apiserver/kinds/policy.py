"""PodDisruptionBudgets: either minAvailable or maxUnavailable, as a number or a percentage.

Left out: validation of the conditions in the status.
Upstream: pkg/apis/policy/validation, printPodDisruptionBudget.
"""

from typing import Any, ClassVar

from kubesim.api.errors import FieldError
from kubesim.api.stored import Object
from kubesim.api.validation.field import Struct, invalid, not_supported
from kubesim.apiserver.defaulting import add_missing_fields, map_field_or_empty
from kubesim.apiserver.kinds.apps.workload import (
    is_not_more_than_100_percent,
    validate_positive_int_or_percent,
    validate_status_counters,
)
from kubesim.apiserver.kinds.columns import AGE, NAME, Column, Moment, Printer, spec_of, status_of
from kubesim.apiserver.kinds.kind import Kind
from kubesim.apiserver.registry.strategy import Strategy
from kubesim.apiserver.validation.selectors import selector_as_go_struct, validate_label_selector

_STATUS = {"disruptionsAllowed": 0, "currentHealthy": 0, "desiredHealthy": 0, "expectedPods": 0}
EVICTION_POLICIES = ("AlwaysAllow", "IfHealthyBudget")


def default_pod_disruption_budget(obj: Object) -> Object:
    """Sets the defaults of a PodDisruptionBudget."""
    return map_field_or_empty(
        add_missing_fields(obj, {"spec": {}}), "status", lambda status: add_missing_fields(status, _STATUS)
    )


class DisruptionBudgetStrategy(Strategy):
    """The strategy for PodDisruptionBudgets."""

    allow_unconditional_update: ClassVar[bool] = False
    validates_metadata: ClassVar[bool] = False

    def validate(self, obj: Object) -> list[FieldError]:
        """Validates minAvailable and maxUnavailable."""
        spec: Object = obj.get("spec") or {}
        problems = _validate_int_or_percent(spec, "minAvailable") + _validate_int_or_percent(spec, "maxUnavailable")
        problems += validate_label_selector(spec.get("selector"), "spec.selector")
        policy = spec.get("unhealthyPodEvictionPolicy")
        if policy is not None and policy not in EVICTION_POLICIES:
            problems.append(not_supported("spec.unhealthyPodEvictionPolicy", policy, EVICTION_POLICIES))
        if spec.get("minAvailable") is None or spec.get("maxUnavailable") is None:
            return problems
        printed = {
            "MinAvailable": spec["minAvailable"],
            "Selector": selector_as_go_struct(spec.get("selector")),
            "MaxUnavailable": spec["maxUnavailable"],
            "UnhealthyPodEvictionPolicy": policy,
        }
        return [invalid("spec", Struct(printed), "minAvailable and maxUnavailable cannot be both set"), *problems]

    def validate_status_update(self, obj: Object, old: Object) -> list[FieldError]:
        """The numbers of Pods must not be negative."""
        del old
        return validate_status_counters(status_of(obj))


def _validate_int_or_percent(spec: Object, name: str) -> list[FieldError]:
    """Validates a non-negative number or a percentage of at most 100."""
    value = spec.get(name)
    path = f"spec.{name}"
    if value is None:
        return []
    return validate_positive_int_or_percent(value, path) + is_not_more_than_100_percent(value, path)


def _cells(budget: Object, _now: Moment) -> list[Any]:
    spec = spec_of(budget)
    minimum = spec.get("minAvailable")
    maximum = spec.get("maxUnavailable")
    return [
        "N/A" if minimum is None else str(minimum),
        "N/A" if maximum is None else str(maximum),
        status_of(budget).get("disruptionsAllowed", 0),
    ]


POD_DISRUPTION_BUDGET = Kind(
    default_pod_disruption_budget,
    DisruptionBudgetStrategy,
    Printer(
        (
            NAME,
            Column("Min Available", description="The minimum number of pods that must be available."),
            Column("Max Unavailable", description="The maximum number of pods that may be unavailable."),
            Column(
                "Allowed Disruptions",
                "integer",
                description="Calculated number of pods that may be disrupted at this time.",
            ),
            AGE,
        ),
        _cells,
    ),
)
