"""Small values that the structural schema of a CustomResourceDefinition allows. Patterns are ignored."""

import math
from typing import Any

from kubesim.api.stored import Object

USUAL_NUMBER = 2  # For replicas and similar fields: many bugs need more than one.
SIZES = ("replicas", "size", "count", "instances", "members")
NUMBERS_MAX = 3  # Above the minimum: large sizes cost time and show nothing new.
FORMAT_EXAMPLES = {
    "date-time": ["2024-01-13T09:00:00Z"],
    "date": ["2024-01-13"],
    "duration": ["1s", "5m", "1h"],
    "byte": ["YQ=="],
    "ipv4": ["10.1.2.3"],
    "ipv6": ["fd00::1"],
    "cidr": ["10.1.2.0/24"],
    "mac": ["02:00:00:00:00:01"],
    "hostname": ["example.com"],
    "email": ["user@example.com"],
    "uri": ["https://example.com/"],
    "uuid": ["00000000-0000-4000-8000-000000000001"],
}


def example_of(schema: Object) -> Any:
    """A small value that a schema allows."""
    if "default" in schema:
        return schema["default"]
    if schema.get("enum"):
        return schema["enum"][0]
    kind = schema.get("type")
    if kind == "object":
        required = schema.get("required") or ()
        fields: Object = schema.get("properties") or {}
        if not fields and isinstance(values := schema.get("additionalProperties"), dict):
            return {f"a{number}": example_of(values) for number in range(schema.get("minProperties", 0))}
        return {name: example_of(each) for name, each in fields.items() if name in required or is_size(name, each)}
    if kind == "array":
        return [example_of(schema.get("items") or {}) for _ in range(schema.get("minItems", 0))]
    if kind in ("integer", "number"):
        return min(numbers_of(schema), key=lambda number: abs(number - USUAL_NUMBER))
    if kind == "boolean":
        return False
    if schema.get("format") in FORMAT_EXAMPLES:
        return FORMAT_EXAMPLES[schema["format"]][0]
    return "a" * max(1, schema.get("minLength", 1)) if kind == "string" else USUAL_NUMBER


def is_size(name: str, schema: Object) -> bool:
    """Whether an optional field is a size without a default. A text such as `size: 1Gi` is none."""
    return name in SIZES and "default" not in schema and (schema.get("type") != "string" or "enum" in schema)


def numbers_of(schema: Object) -> list[float]:
    """A few numbers that a schema allows, near its lower limit and near 0. They are whole numbers if possible."""
    step = schema.get("multipleOf") or 1
    most = schema.get("maximum", math.inf)
    least = schema.get("minimum", most - step if most <= 0 else 0)
    first = least // step + 1 if schema.get("exclusiveMinimum") else -(-least // step)
    factors = {int(start) + offset for start in (first, max(first, -1)) for offset in range(NUMBERS_MAX + 1)}
    numbers: list[float] = [factor * step for factor in sorted(factors)]
    allowed = [each for each in numbers if each < most or (each == most and not schema.get("exclusiveMaximum"))]
    return allowed or [(least + most) / 2]
