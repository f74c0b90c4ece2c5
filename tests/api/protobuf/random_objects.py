"""Random objects of every kind, in the form in which Go's JSON encoder writes them."""

from random import Random
from typing import Any

from kubesim.api.types import Field, is_struct, struct, underlying

SCHEMA = "apiextensions.v1.JSONSchemaProps"
WORDS = ("web", "a-b", "ä \u2028 𝄞", "0", "true", "x" * 200)
NUMBERS = (1, 127, 128, -1, 2**31 - 1, -(2**31))
VALUES: dict[str, tuple[Any, ...]] = {
    "string": WORDS,
    "bool": (True,),
    "int32": NUMBERS,
    "int64": (*NUMBERS, 2**53, -(2**63)),
    "float64": (0.5, -3.0, 1e300),
    "[]byte": ("AP8=", "aGFsbG8="),
    "meta.v1.Time": ("2024-01-13T09:00:05Z", "1970-01-01T00:00:00Z", "1969-12-31T23:59:59Z"),
    "meta.v1.MicroTime": ("2024-01-13T09:00:05.000001Z", "1969-12-31T23:59:59.500000Z"),
    "meta.v1.Duration": ("1m30s", "0s", "2h0m1.5s"),
    "resource.Quantity": ("0", "250m", "1Gi"),
    "intstr.IntOrString": (0, 80, "web", "25%", ""),
    "meta.v1.FieldsV1": ({"f:spec": {".": {}, "f:replicas": {}}},),
    "runtime.RawExtension": ({"kind": "Vase", "spec": {"glaze": [1, 2.5, None]}},),
    "apiextensions.v1.JSON": (1, "a", [], {"a": False}, 0.5),
}
ZEROS: dict[str, Any] = {"string": "", "bool": False, "int32": 0, "int64": 0, "float64": 0.0}


def random_object(random: Random, name: str, depth: int = 0) -> dict[str, Any]:
    """A struct with some of its fields; deeper down it has fewer."""
    found: dict[str, Any] = {}
    for field in struct(name):
        if not field.number:
            continue
        if field.inline:
            found.update(random_object(random, underlying(field.type), depth))
            continue
        is_set = random.random() < (0.8, 0.7, 0.5, 0.3, 0.2, 0.1, 0.05)[min(depth, 6)]
        value = _value(random, field, depth) if is_set else _unset(random, field, depth)
        if value is not ...:
            found[field.json] = value
    return found


def _value(random: Random, field: Field, depth: int) -> Any:
    pointed = field.type.removeprefix("*")
    if field.type != pointed and pointed in ZEROS and random.random() < 0.3:
        return ZEROS[pointed]
    return value_of(random, pointed, depth)


def _unset(random: Random, field: Field, depth: int) -> Any:
    """What JSON shows of a field that is not set; `...` if nothing."""
    simple = underlying(field.type)
    if is_struct(simple):
        return random_object(random, simple, depth + 1)
    if simple in ("resource.Quantity", "intstr.IntOrString", "meta.v1.Duration"):
        return {"resource.Quantity": "0", "intstr.IntOrString": 0, "meta.v1.Duration": "0s"}[simple]
    is_null = simple in VALUES and simple not in ZEROS and simple != "[]byte"
    if "omitzero" in field.options or (field.omitempty and not is_null):
        return ...
    return ZEROS.get(simple)


def value_of(random: Random, type_: str, depth: int) -> Any:
    """A value of a type that is not empty."""
    simple = underlying(type_)
    if simple in VALUES:
        return random.choice(VALUES[simple])
    if simple.startswith("map["):
        items = simple.partition("]")[2]
        return {key: value_of(random, items, depth + 1) for key in sorted(random.sample(WORDS, random.randint(1, 2)))}
    if simple.startswith("[]"):
        return [value_of(random, simple[2:], depth + 1) for _ in range(random.randint(1, 2))]
    if simple == f"{SCHEMA}OrBool" and random.random() < 0.5:
        return random.choice((True, False))
    if simple == f"{SCHEMA}OrArray" and random.random() < 0.5:
        return [random_object(random, SCHEMA, depth + 2)]
    if simple == f"{SCHEMA}OrStringArray" and random.random() < 0.5:
        return ["a", "b"]
    return random_object(random, simple.partition("Or")[0] if simple.startswith(f"{SCHEMA}Or") else simple, depth + 1)
