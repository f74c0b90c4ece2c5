"""ResourceQuotas: limits on the resources of a namespace.

Upstream: ValidateResourceQuota in pkg/apis/core/validation, pkg/registry/core/resourcequota, printResourceQuota.
"""

from collections.abc import Iterable, Sequence
from typing import Any, ClassVar

from kubesim.api.errors import FieldError
from kubesim.api.quantity import parse
from kubesim.api.quota.evaluator import (
    BEST_EFFORT,
    CROSS_NAMESPACE_POD_AFFINITY,
    DOES_NOT_EXIST,
    EXISTS,
    IN,
    NOT_BEST_EFFORT,
    NOT_IN,
    NOT_TERMINATING,
    PRIORITY_CLASS,
    SCOPES,
    TERMINATING,
    VOLUME_ATTRIBUTES_CLASS,
)
from kubesim.api.stored import Object
from kubesim.api.validation.field import IMMUTABLE, invalid, required
from kubesim.apiserver.defaulting import add_missing_fields
from kubesim.apiserver.kinds.columns import AGE, NAME, Column, Moment, Printer, status_of
from kubesim.apiserver.kinds.kind import Kind
from kubesim.apiserver.registry.strategy import Strategy
from kubesim.apiserver.validation.go_pod import internal_value
from kubesim.apiserver.validation.resource_names import (
    is_quota_resource,
    validate_resource_quantity_value,
    validate_resource_quota_resource_name,
)

POD_RESOURCES = ("pods", "cpu", "memory", "requests.cpu", "requests.memory", "limits.cpu", "limits.memory")
ALLOWED = {
    TERMINATING: POD_RESOURCES,
    NOT_TERMINATING: POD_RESOURCES,
    NOT_BEST_EFFORT: POD_RESOURCES,
    PRIORITY_CLASS: POD_RESOURCES,
    CROSS_NAMESPACE_POD_AFFINITY: POD_RESOURCES,
    BEST_EFFORT: ("pods",),
    VOLUME_ATTRIBUTES_CLASS: ("persistentvolumeclaims", "requests.storage"),
}
ONLY_EXISTS = (BEST_EFFORT, NOT_BEST_EFFORT, TERMINATING, NOT_TERMINATING, CROSS_NAMESPACE_POD_AFFINITY)
OPPOSITES = ((BEST_EFFORT, NOT_BEST_EFFORT), (TERMINATING, NOT_TERMINATING))
NOT_FOR = "unsupported scope applied to resource"
MUST_EXIST = (
    "must be 'Exists' when scope is any of ResourceQuotaScopeTerminating, ResourceQuotaScopeNotTerminating, "
    "ResourceQuotaScopeBestEffort, ResourceQuotaScopeNotBestEffort or ResourceQuotaScopeCrossNamespacePodAffinity"
)


def default_resource_quota(obj: Object) -> Object:
    """Sets the defaults of a ResourceQuota."""
    return add_missing_fields(obj, {"spec": {}, "status": {}})


class ResourceQuotaStrategy(Strategy):
    """The strategy for ResourceQuotas."""

    returns_deleted: ClassVar[bool] = True

    def validate(self, obj: Object) -> list[FieldError]:
        """Validates the resource names, quantities and scopes."""
        spec: Object = obj.get("spec") or {}
        hard: Object = spec.get("hard") or {}
        problems: list[FieldError] = []
        for name in sorted(hard):
            path = f"spec.hard[{name}]"
            problems += validate_resource_quota_resource_name(name, path) + validate_resource_quantity_value(
                name, hard[name], path
            )
        return problems + _validate_scopes(spec, sorted(hard)) + _validate_scope_selector(spec, sorted(hard))

    def warnings_on_create(self, obj: Object) -> Sequence[str]:
        """Warns if the quota for requests is higher than that for limits."""
        hard: Object = (obj.get("spec") or {}).get("hard") or {}
        found = []
        for name in ("cpu", "memory", "ephemeral-storage"):
            limit = f"limits.{name}"
            request = f"requests.{name}"
            if request not in hard and name != "ephemeral-storage":
                request = name
            if request in hard and limit in hard and parse(hard[request]).nano > parse(hard[limit]).nano:
                found.append(f"ResourceQuota {request} ({hard[request]}) should be less than {limit} ({hard[limit]})")
        return found

    def validate_update(self, obj: Object, old: Object) -> list[FieldError]:
        """Scopes cannot change."""
        problems = super().validate_update(obj, old)
        scopes, before = ((o.get("spec") or {}).get("scopes") or [] for o in (obj, old))
        if set(scopes) != set(before):
            problems.append(invalid("spec.scopes", scopes or None, IMMUTABLE))
        return problems

    def validate_status_update(self, obj: Object, old: Object) -> list[FieldError]:  # noqa: ARG002
        """Validates the resource names and quantities in the status."""
        problems: list[FieldError] = []
        for part in ("hard", "used"):
            stated: Object = (obj.get("status") or {}).get(part) or {}
            for name in sorted(stated):
                path = f"status.{part}[{name}]"
                problems += validate_resource_quota_resource_name(name, path) + validate_resource_quantity_value(
                    name, stated[name], path
                )
        return problems


def _validate_scopes(spec: Object, hard: list[str]) -> list[FieldError]:
    scopes = list(spec.get("scopes") or ())
    path = "spec.scopes"
    problems = []
    for scope in scopes:
        if scope not in SCOPES:
            problems.append(invalid(path, scopes, "unsupported scope"))
        problems += [invalid(path, scopes, NOT_FOR) for _ in _unsupported_resources(scope, hard)]
    return problems + _validate_no_conflicting_scopes(scopes, path, scopes)


def _validate_scope_selector(spec: Object, hard: list[str]) -> list[FieldError]:
    selector = spec.get("scopeSelector")
    path = "spec.scopeSelector.matchExpressions"
    if selector is None:
        return []
    expressions: list[Object] = selector.get("matchExpressions") or []
    problems: list[FieldError] = []
    for expression in expressions:
        scope = expression.get("scopeName", "")
        if scope not in SCOPES:
            problems.append(invalid(f"{path}.scopeName", scope, "unsupported scope"))
        problems += [
            invalid(path, internal_value(selector, "core.v1.ScopeSelector"), NOT_FOR)
            for _ in _unsupported_resources(scope, hard)
        ]
        problems += _validate_operator(scope, expression, path)
    names = [expression.get("scopeName", "") for expression in expressions]
    return problems + _validate_no_conflicting_scopes(names, path, spec.get("scopes"))


def _validate_operator(scope: str, expression: Object, path: str) -> list[FieldError]:
    operator = expression.get("operator", "")
    values = expression.get("values") or []
    problems = []
    if scope in ONLY_EXISTS and operator != EXISTS:
        problems.append(invalid(f"{path}.operator", operator, MUST_EXIST))
    if operator in (IN, NOT_IN):
        if not values:
            message = "must be at least one value when `operator` is 'In' or 'NotIn' for scope selector"
            problems.append(required(f"{path}.values", message))
    elif operator in (EXISTS, DOES_NOT_EXIST):
        if values:
            message = "must be no value when `operator` is 'Exist' or 'DoesNotExist' for scope selector"
            problems.append(invalid(f"{path}.values", values, message))
    else:
        problems.append(invalid(f"{path}.operator", operator, "not a valid selector operator"))
    return problems


def _unsupported_resources(scope: str, hard: list[str]) -> list[str]:
    """Returns the resources that a scope does not support."""
    allowed = ALLOWED.get(scope)
    return [] if allowed is None else [name for name in hard if is_quota_resource(name) and name not in allowed]


def _validate_no_conflicting_scopes(scopes: Iterable[str], path: str, printed: object) -> list[FieldError]:
    present = set(scopes)
    return [invalid(path, printed, "conflicting scopes") for pair in OPPOSITES if present.issuperset(pair)]


def _cells(quota: Object, _now: Moment) -> list[Any]:
    status = status_of(quota)
    hard = status.get("hard") or {}
    used = status.get("used") or {}
    limits: list[str] = []
    requests: list[str] = []
    for name in sorted(hard):
        text = f"{name}: {used.get(name, 0)}/{hard[name]}"
        (limits if name.startswith("limits.") else requests).append(text)
    return [", ".join(requests), ", ".join(limits)]


RESOURCE_QUOTA = Kind(
    default_resource_quota, ResourceQuotaStrategy, Printer((NAME, Column("Request"), Column("Limit"), AGE), _cells)
)
