"""LimitRanges: minimum ≤ default request ≤ default ≤ maximum.

Upstream: pkg/apis/core/v1/defaults.go, ValidateLimitRange in pkg/apis/core/validation, printLimitRange.
"""

from typing import Any, ClassVar

from kubesim.api.errors import FieldError
from kubesim.api.quantity import canonical, parse
from kubesim.api.stored import Object
from kubesim.api.validation.field import duplicate, forbidden, invalid, required
from kubesim.api.validation.metadata import qualified_name
from kubesim.apiserver.defaulting import map_field_items, map_field_or_empty
from kubesim.apiserver.kinds.kind import Kind
from kubesim.apiserver.registry.strategy import Strategy
from kubesim.apiserver.validation.container_resources import is_overcommit_allowed
from kubesim.apiserver.validation.resource_names import validate_container_resource_name, validate_resource_name

POD = "Pod"
CONTAINER = "Container"
CLAIM = "PersistentVolumeClaim"
PARTS = ("max", "min", "default", "defaultRequest", "maxLimitRequestRatio")
POD_MAY_NOT = "may not be specified when `type` is 'Pod'"
# (lower bound, upper bound, field of the error, field whose value is shown, message)
ORDERED = (
    ("min", "max", "min", "min", "min value {} is greater than max value {}"),
    ("min", "defaultRequest", "defaultRequest", "defaultRequest",
     "min value {} is greater than default request value {}"),
    ("defaultRequest", "max", "defaultRequest", "defaultRequest",
     "default request value {} is greater than max value {}"),
    ("defaultRequest", "default", "defaultRequest", "defaultRequest",
     "default request value {} is greater than default limit value {}"),
    ("min", "default", "default", "min", "min value {} is greater than default value {}"),
    ("default", "max", "default", "max", "default value {} is greater than max value {}"),
)  # fmt: skip


def default_limit_range(obj: Object) -> Object:
    """Sets container defaults: `default` falls back to max, and `defaultRequest` to `default` and then min."""

    def item(limit: Object) -> Object:
        if limit.get("type") != "Container":
            return limit
        limits = {**limit.get("max", {}), **limit.get("default", {})}
        requests = {**limit.get("min", {}), **limits, **limit.get("defaultRequest", {})}
        result = {"default": limits, "defaultRequest": requests}
        if all(limit.get(name, {}) == value for name, value in result.items()):
            return limit
        return {**limit, **{name: value for name, value in result.items() if value}}

    def spec(part: Object) -> Object:
        return {"limits": None} if part.get("limits", []) == [] else map_field_items(part, "limits", item)

    return map_field_or_empty(obj, "spec", spec)


class LimitRangeStrategy(Strategy):
    """The strategy for LimitRanges."""

    allow_create_on_update: ClassVar[bool] = True

    def prepare_for_create(self, obj: Object) -> None:
        """Names a LimitRange without a name after its UID."""
        super().prepare_for_create(obj)
        if not obj["metadata"].get("name"):
            obj["metadata"]["name"] = obj["metadata"]["uid"]

    def validate(self, obj: Object) -> list[FieldError]:
        """Each type can appear once, and its bounds must be consistent."""
        problems: list[FieldError] = []
        seen: set[str] = set()
        for index, item in enumerate((obj.get("spec") or {}).get("limits") or ()):
            path = f"spec.limits[{index}]"
            kind = item.get("type", "")
            problems += _validate_type(kind, f"{path}.type")
            if kind in seen:
                problems.append(duplicate(f"{path}.type", kind))
            seen.add(kind)
            problems += _validate_item(item, kind, path)
        return problems


def _validate_type(kind: str, path: str) -> list[FieldError]:
    problems = [invalid(path, kind, problem) for problem in qualified_name(kind)]
    if problems or "/" in kind or kind in (POD, CONTAINER, CLAIM):
        return problems
    return [invalid(path, kind, "must be a standard limit type or fully qualified")]


def _validate_item(item: Object, kind: str, path: str) -> list[FieldError]:
    name_rule = validate_container_resource_name if kind in (POD, CONTAINER) else validate_resource_name
    problems: list[FieldError] = []
    stated: dict[str, dict[str, Any]] = {}
    for part in PARTS:
        stated[part] = item.get(part) or {}
        if kind == POD and part in ("default", "defaultRequest"):
            if stated.pop(part):
                problems.append(forbidden(f"{path}.{part}", POD_MAY_NOT))
            continue
        if part == "maxLimitRequestRatio" and kind == CLAIM and not any("storage" in stated[p] for p in ("min", "max")):
            message = "either minimum or maximum storage value is required, but neither was provided"
            problems.append(required(f"{path}.limits", message))
        for name in sorted(stated[part]):
            problems += name_rule(name, f"{path}.{part}[{name}]")
    for name in sorted({name for part in stated.values() for name in part}):
        values = {part: amounts[name] for part, amounts in stated.items() if name in amounts}
        problems += _validate_bounds(name, values, path)
    return problems


def _validate_bounds(name: str, values: dict[str, Any], path: str) -> list[FieldError]:
    problems = []
    nano = {part: parse(value).nano for part, value in values.items()}
    printed = {part: canonical(value) for part, value in values.items()}
    for low, high, where, whose, message in ORDERED:
        if low in nano and high in nano and nano[low] > nano[high]:
            problems.append(
                invalid(f"{path}.{where}[{name}]", printed[whose], message.format(printed[low], printed[high]))
            )
    if "maxLimitRequestRatio" in nano:
        ratio = printed["maxLimitRequestRatio"]
        at = f"{path}.maxLimitRequestRatio[{name}]"
        amount = nano["maxLimitRequestRatio"]
        if amount < 1_000_000_000:
            problems.append(invalid(at, ratio, f"ratio {ratio} is less than 1"))
        if nano.get("min") and "max" in nano and amount / 1_000_000_000 > nano["max"] / nano["min"]:
            message = f"ratio {ratio} is greater than max/min = {nano['max'] / nano['min']:f}"
            problems.append(invalid(at, ratio, message))
    if (
        not is_overcommit_allowed(name)
        and "default" in nano
        and nano.get("defaultRequest") not in (None, nano["default"])
    ):
        default = printed["default"]
        request = printed["defaultRequest"]
        message = f"default value {default} must equal to defaultRequest value {request} in {name}"
        problems.append(invalid(f"{path}.defaultRequest[{name}]", request, message))
    return problems


LIMIT_RANGE = Kind(default_limit_range, LimitRangeStrategy)
