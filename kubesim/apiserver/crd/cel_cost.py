"""The static cost limits of a CRD's validation rules. Pure.

The API server rejects a CRD whose rules could be too expensive for the largest object that its schema allows. A list,
map or string without maxItems, maxProperties or maxLength is assumed to fill a whole request. A rule inside a list or
map is charged once for every item.

Upstream: pkg/apis/apiextensions/validation in k8s.io/apiextensions-apiserver, k8s.io/apiserver/pkg/cel/common.
"""

from collections.abc import Sequence
from functools import partial
from typing import NamedTuple

from kubesim.api.errors import FieldError
from kubesim.api.stored import Object
from kubesim.api.validation.field import forbidden
from kubesim.apiserver.cel import Program
from kubesim.apiserver.cel.cost import ITEMS, KEYS, VALUES, Path, estimate_cost
from kubesim.apiserver.cel.escaping import RESERVED, unescape
from kubesim.apiserver.cel.types import visible_properties
from kubesim.apiserver.crd.structural import EMBEDDED, INT_OR_STRING

EXPRESSION_COST_MAX = 10_000_000
SCHEMA_COST_MAX = 100_000_000
CONTRIBUTORS_MAX = 4
CONTRIBUTION_MIN = SCHEMA_COST_MAX // 100
REQUEST_BYTES_MAX = 3 * 1024 * 1024
CONTENT_BYTES_MAX = REQUEST_BYTES_MAX - 2  # Without the enclosing quotes or brackets.
CHARACTER_BYTES_MAX = 4
MAP_KEY_BYTES_MIN = 6
# The shortest and the longest JSON of strings with these formats.
FORMAT_BYTES = {"duration": (3, 32), "date": (12, 12), "date-time": (21, 32)}
TYPE_BYTES_MIN = {"boolean": 4, "integer": 1, "number": 1}
ADVICE = (
    "try simplifying the rule, or adding maxItems, maxProperties, and maxLength where arrays, maps, and strings are "
    "declared"
)


class ExpressionCost(NamedTuple):
    """The estimated cost of a `rule` or `messageExpression` (`field`) of the validation at `path`."""

    path: str
    field: str
    cost: int


def validate_costs(costs: Sequence[ExpressionCost], path: str) -> list[FieldError]:
    """Checks the cost of each expression, and their total for the schema at `path`."""
    problems = [
        forbidden(f"{each.path}.{each.field}", _exceeds(f"estimated {each.field} cost", each.cost, EXPRESSION_COST_MAX))
        for each in costs
        if each.cost > EXPRESSION_COST_MAX
    ]
    total = sum(each.cost for each in costs)
    if total <= SCHEMA_COST_MAX:
        return problems
    message = "contributed to estimated rule cost total exceeding cost limit for entire OpenAPIv3 schema"
    highest = sorted(costs, key=lambda each: -each.cost)[:CONTRIBUTORS_MAX]
    problems += [forbidden(f"{each.path}.{each.field}", message) for each in highest if each.cost >= CONTRIBUTION_MIN]
    subject = "x-kubernetes-validations estimated rule cost total for entire OpenAPIv3 schema"
    return [*problems, forbidden(path, _exceeds(subject, total, SCHEMA_COST_MAX))]


def _exceeds(subject: str, cost: int, limit: int) -> str:
    ratio = cost / limit
    factor = f"{ratio:.6f}" if ratio < 1.5 else f"{ratio:.1f}"
    if ratio > 100:
        factor = "more than 100"
    return f"{subject} exceeds budget by factor of {factor}x ({ADVICE})"


def expression_cost(program: Program, schema: Object, *, is_root: bool) -> int:
    """Estimates one evaluation of an expression whose `self` has this schema."""
    return estimate_cost(program.checked, partial(_max_size_at, {**schema, EMBEDDED: True} if is_root else schema))


def has_cel_type(schema: Object) -> bool:
    """Whether rules can see the values of a schema: it has a type, and so have its items or map values."""
    child = schema.get("items") or schema.get("additionalProperties")
    return bool(schema.get("type") or schema.get(INT_OR_STRING)) and (
        not isinstance(child, dict) or has_cel_type(child)
    )


def max_occurrences(schema: Object) -> int:
    """How many values of a schema fit into one request."""
    return REQUEST_BYTES_MAX // (_min_bytes(schema) + 1)


def _max_size_at(schema: Object, path: Path) -> int | None:
    """The largest size of the value at a path, whose first element stands for `self`."""
    for step in path[1:]:
        if step == KEYS:  # Upstream assumes that the keys of a map are empty.
            return 0 if isinstance(schema.get("additionalProperties"), dict) else None
        if step in (ITEMS, VALUES):
            child = schema.get("items") or schema.get("additionalProperties")
        elif step in RESERVED:  # Upstream finds the size of `self.__namespace__`, but not of `self.namespace`.
            return None
        else:
            child = visible_properties(schema).get(unescape(step))
        if not isinstance(child, dict):
            return None
        schema = child
    return _max_size(schema)


def _max_size(schema: Object) -> int:
    if schema.get("type") == "string" or schema.get(INT_OR_STRING):
        return _max_string_bytes(schema)
    if isinstance(items := schema.get("items"), dict):
        return _limit(schema, "maxItems", CONTENT_BYTES_MAX // (_min_bytes(items) + 1))
    if isinstance(values := schema.get("additionalProperties"), dict):
        return _limit(schema, "maxProperties", CONTENT_BYTES_MAX // (_min_bytes(values) + MAP_KEY_BYTES_MIN))
    return 0


def _max_string_bytes(schema: Object) -> int:
    if schema.get("format") in FORMAT_BYTES:
        return FORMAT_BYTES[schema["format"]][1]
    if schema.get("format") == "byte":
        return _limit(schema, "maxLength", CONTENT_BYTES_MAX)
    if schema.get("maxLength") is not None:
        return _limit(schema, "maxLength", 0) * CHARACTER_BYTES_MAX
    if schema.get("enum") and not schema.get(INT_OR_STRING):
        return max((len(choice.encode()) for choice in schema["enum"] if isinstance(choice, str)), default=0)
    return CONTENT_BYTES_MAX


def _limit(schema: Object, keyword: str, default: int) -> int:
    limit: int | None = schema.get(keyword)
    return default if limit is None else max(limit, 0)


def _min_bytes(schema: Object) -> int:
    """The length of the shortest JSON that is valid for a schema."""
    if schema.get(INT_OR_STRING):
        return 1
    if schema.get("type") == "string" and schema.get("format") in FORMAT_BYTES:
        return FORMAT_BYTES[schema["format"]][0]
    size = TYPE_BYTES_MIN.get(schema.get("type", ""), 2)
    for name, field in visible_properties(schema).items():
        if name in (schema.get("required") or ()) and field.get("default") is None and has_cel_type(field):
            size += len(f'"{name}":,') + _min_bytes(field)
    return size
