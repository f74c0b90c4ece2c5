"""The static types of CEL expressions.

`DYN` is compatible with every type and is not checked. Objects have fields: `object_type` builds one from its fields,
`schema_type` from the OpenAPI schema of a custom resource. A type whose name is one capital letter is a
parameter of a generic function.

Upstream: cel-go common/types, k8s.io/apiserver/pkg/cel/types.go and schemas.go (SchemaDeclType).
"""

from collections.abc import Mapping
from typing import Any

from kubesim.apiserver.cel.escaping import RESERVED, escape

PROTOBUF_NAMES = {"timestamp": "google.protobuf.Timestamp", "duration": "google.protobuf.Duration"}


class Type:
    """A type with its parameters. Two are equal if name and parameters are."""

    __slots__ = ("fields", "name", "params", "schema")

    def __init__(self, name: str, params: tuple[Type, ...] = (), fields: Mapping[str, Type] | None = None) -> None:
        self.name = name
        self.params = params
        self.fields = fields  # Of objects only.
        self.schema: Mapping[str, Any] | None = None  # Set by `schema_type`, to convert the values of a variable.

    @property
    def runtime_name(self) -> str:
        """The name that evaluation prints, which has no parameters."""
        return PROTOBUF_NAMES.get(self.name, self.name)

    @property
    def is_variable(self) -> bool:
        """Whether it is a parameter of a generic function."""
        return len(self.name) == 1

    def __eq__(self, other: object) -> bool:
        return isinstance(other, Type) and (self.name, self.params) == (other.name, other.params)

    def __hash__(self) -> int:
        return hash((self.name, self.params))

    def __str__(self) -> str:
        name = "null" if self.name == "null_type" else self.name
        return f"{name}({', '.join(map(str, self.params))})" if self.params else name

    __repr__ = __str__


DYN, ERROR, BOOL, INT, UINT, DOUBLE, STRING, BYTES, NULL, TIMESTAMP, DURATION = map(
    Type,
    ("dyn", "!error!", "bool", "int", "uint", "double", "string", "bytes", "null_type", "timestamp", "duration"),
)
ANY = (DYN, ERROR)


def list_of(element: Type) -> Type:
    """list(element)."""
    return Type("list", (element,))


def map_of(key: Type, value: Type) -> Type:
    """map(key, value)."""
    return Type("map", (key, value))


def optional_of(value: Type) -> Type:
    """optional_type(value)."""
    return Type("optional_type", (value,))


def unwrap_optional(type_: Type) -> Type:
    """The type of an optional's value, or the type itself if it is not optional."""
    return type_.params[0] if type_.name == "optional_type" else type_


def type_of_type(value: Type) -> Type:
    """type(value)."""
    return Type("type", (value,))


def object_type(name: str, fields: Mapping[str, Type]) -> Type:
    """An object with known fields: any other is `undefined field`."""
    return Type(name, (), dict(fields))


def parse_type(text: str) -> Type:
    """The type that `list(A)`, `map(string, dyn)` or `int` means."""
    name, bracket, rest = text.strip().partition("(")
    if not bracket:
        return Type(name)
    parts = []
    depth = 0
    start = 0
    inner = rest[: rest.rindex(")")]
    for at, sign in enumerate(inner + ","):
        if sign == "(":
            depth += 1
        elif sign == ")":
            depth -= 1
        if sign == "," and depth == 0:
            parts.append(parse_type(inner[start:at]))
            start = at + 1
    return Type(name, tuple(parts))


_SCALARS = {"integer": INT, "number": DOUBLE, "boolean": BOOL}
_FORMATS = {"date": TIMESTAMP, "date-time": TIMESTAMP, "duration": DURATION, "byte": BYTES}
_STRING = {"type": "string"}
_RESOURCE_PROPERTIES: dict[str, Any] = {
    "apiVersion": _STRING,
    "kind": _STRING,
    "metadata": {"type": "object", "properties": {"name": _STRING, "generateName": _STRING}},
}


def schema_type(schema: Mapping[str, Any], name: str = "selfType", *, is_resource: bool = False) -> Type:
    """The type of the values that an OpenAPI schema describes. A resource has apiVersion, kind and metadata too."""
    declared = _declared_type(schema, name, is_resource) or DYN
    type_ = Type(declared.name, declared.params, declared.fields)
    type_.schema = schema
    return type_


def _declared_type(schema: Mapping[str, Any], name: str, is_resource: bool = False) -> Type | None:
    """Returns None for a schema without a type, whose values an expression cannot access."""
    if schema.get("x-kubernetes-int-or-string"):
        return DYN
    kind = schema.get("type", "")
    if kind == "array" and isinstance(schema.get("items"), Mapping):
        item = _declared_type(schema["items"], f"{name}.@idx")
        return list_of(item) if item else None
    if kind == "object" and isinstance(schema.get("additionalProperties"), Mapping):
        value = _declared_type(schema["additionalProperties"], f"{name}.@elem")
        return map_of(STRING, value) if value else None
    if kind == "object":
        return _object(schema, name, is_resource)
    if kind == "string":
        return _FORMATS.get(schema.get("format", ""), STRING)
    return _SCALARS.get(kind)


def _object(schema: Mapping[str, Any], name: str, is_resource: bool) -> Type:
    fields = {}
    for key, value in visible_properties(schema, is_resource=is_resource).items():
        escaped = escape(key)
        if escaped and (field := _declared_type(value, f"{name}.{escaped}")):
            fields[escaped] = field
            if key in RESERVED:
                fields[key] = field
    return object_type(name, fields)


def visible_properties(schema: Mapping[str, Any], *, is_resource: bool = False) -> Mapping[str, Any]:
    """The properties that rules see. A resource gets the standard ones unless its schema declares all of them."""
    declared: Mapping[str, Any] = schema.get("properties") or {}
    if not (is_resource or schema.get("x-kubernetes-embedded-resource")):
        return declared
    metadata = (declared.get("metadata") or {}).get("properties") or {}
    if {"apiVersion", "kind"} <= set(declared) and {"name", "generateName"} <= set(metadata):
        return declared
    return {**declared, **_RESOURCE_PROPERTIES}
