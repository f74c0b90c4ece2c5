"""The full decoding pass over an object: reports every problem with its path, and builds the canonical copy.

It has the effect of decoding into Go structs and encoding again. Unknown fields are recorded and dropped, nulls and
empty optional fields are removed, and quantities, times and bytes become canonical. A value of the wrong type raises
Go's decoding error. Values that pass the fast checks are shared, not copied.

Left out: every map of quantities is rounded to 1m, where upstream skips a few, such as the overhead of a RuntimeClass.
A float field keeps 1.0 instead of 1. The errors for an invalid time zone and for strings in a schema's `items` differ.
Upstream: sigs.k8s.io/json, and k8s.io/apimachinery/pkg/runtime/converter.go.
"""

from collections.abc import Callable
from typing import Any, NamedTuple

from kubesim.api.go_text import go_quote, go_type, json_type
from kubesim.api.quantity import FORMAT_WRONG, stored_quantity, stored_resource
from kubesim.api.schema.empty_fields import EmptyField, Steps
from kubesim.api.schema.node import (
    ANY,
    BOOL,
    BYTES,
    FLOAT,
    INT32,
    INT64,
    INT_OR_STRING,
    LIST,
    MAP,
    MICRO_TIME,
    OBJECT,
    QUANTITY,
    SCHEMA_OR_OTHER,
    STRING,
    TIME,
    Node,
)
from kubesim.api.schema.quick import INT32_LIMIT, INT64_LIMIT, is_fine
from kubesim.api.schema.scalars import canonical_bytes, canonical_micro_time, canonical_time

LIMITS = {INT32: INT32_LIMIT, INT64: INT64_LIMIT}
UNMARSHALLED = (QUANTITY, INT_OR_STRING, TIME, MICRO_TIME)
JSON_TYPES: dict[str, tuple[type, ...]] = {
    STRING: (str,), BYTES: (str,), BOOL: (bool,), INT32: (int,), INT64: (int,), FLOAT: (int, float),
}  # fmt: skip
SCALAR_ZEROS = {STRING: "", BYTES: "", BOOL: False, INT32: 0, INT64: 0, FLOAT: 0, QUANTITY: "0"}
REFLECT_KINDS: dict[type, str] = {dict: "map", list: "slice"}
CONTAINERS = {OBJECT: "struct from:", MAP: "map from", LIST: "slice from", BYTES: "slice from"}
# The conversions that the Go language allows but the converter rejects.
CONVERTIBLE = (("int64", STRING), ("float64", INT32), ("float64", INT64))


class DecodeError(ValueError):
    """An object cannot be decoded as its kind; the text is upstream's."""

    path = ""  # The path of the invalid field, with indexes, if a single field caused the error.


class MismatchError(DecodeError):
    """A value has the wrong type. Go's decoder continues, and reports the first one if nothing else fails."""


class Place(NamedTuple):
    """The current location, as Go's decoder names it (struct and field) and as field names, keys and indexes."""

    struct: str = ""
    go_path: str = ""
    steps: Steps = ()

    def at(self, struct: Node, name: str) -> Place:
        """A field of a struct."""
        field = struct.fields.get(name)
        go_name = name if field is None else field.embedded_in + name
        return Place(struct.struct, f"{self.go_path}.{go_name}".removeprefix("."), (*self.steps, name))

    def item(self, step: str | int) -> Place:
        """An item of this list, or a value of this map."""
        return Place(self.struct, self.go_path, (*self.steps, step))

    @property
    def path(self) -> str:
        """The location as `spec.containers[0].name`."""
        return "".join(f"[{step}]" if isinstance(step, int) else f".{step}" for step in self.steps).removeprefix(".")


class Walk:
    """One full pass of the JSON decoder."""

    def __init__(self) -> None:
        self.empty_fields: list[EmptyField] = []
        self._unknown: list[str] = []
        self._first_mismatch: MismatchError | None = None
        self._by_kind: dict[str, Callable[[Node, Any, Place], Any]] = {
            OBJECT: self._object,
            MAP: self._map,
            LIST: self._list,
            ANY: _keep,
            SCHEMA_OR_OTHER: self._schema_or_other,
        }

    def root(self, node: Node, value: Any) -> Any:
        """The canonical form of a whole object."""
        result = self._value(node, value, Place())
        if self._first_mismatch is not None:
            raise self._first_mismatch
        return result

    def unknown_fields(self) -> list[str]:
        """A message for each unknown field, in the order of the document."""
        return [f"unknown field {go_quote(path)}" for path in self._unknown]

    def _value(self, node: Node, value: Any, place: Place) -> Any:
        """The canonical form of a value that is not null."""
        try:
            return self._by_kind.get(node.kind, self._scalar)(node, value, place)
        except DecodeError as error:
            error.path = error.path or place.path
            if not isinstance(error, MismatchError):
                raise
            self._first_mismatch = self._first_mismatch or error
            return None

    def _object(self, node: Node, value: Any, place: Place) -> Any:
        if type(value) is not dict:
            raise self._mismatch(node, value, place)
        result: dict[str, Any] = {}
        for name, part in value.items():
            child = node.fields.get(name)
            at = place.at(node, name)
            if child is None:
                self._unknown.append(at.path)
            elif part is None:
                if child.keeps_null:
                    result[name] = None
            elif is_fine(child, part):
                result[name] = part
            else:
                made = self._value(child, part, at)
                if made or (made is not None and not child.drops_zero):
                    result[name] = made
                elif child.kind in (LIST, MAP):
                    self.empty_fields.append(EmptyField(at.steps, made))
        return result

    def _map(self, node: Node, value: Any, place: Place) -> Any:
        if type(value) is not dict:
            raise self._mismatch(node, value, place)
        item = node.item
        assert item is not None
        result: dict[str, Any] = {}
        for name, part in value.items():
            if item.kind == QUANTITY:
                result[name] = _quantity(part, stored_resource)
            else:
                result[name] = _zero(item) if part is None else self._value(item, part, place.item(name))
        return result

    def _list(self, node: Node, value: Any, place: Place) -> Any:
        if type(value) is not list:
            raise self._mismatch(node, value, place)
        item = node.item
        assert item is not None
        return [
            _zero(item) if part is None else self._value(item, part, place.item(index))
            for index, part in enumerate(value)
        ]

    def _schema_or_other(self, node: Node, value: Any, place: Place) -> Any:
        if node.is_schema_or_bool and type(value) not in (dict, bool):
            raise DecodeError("boolean or JSON schema expected")
        if not node.is_schema_or_bool and type(value) not in (dict, list):
            return None  # Upstream ignores a scalar, as in `items: string`.
        if type(value) is list:
            return [
                part if type(part) is str else self._object(node, part or {}, place.item(index))
                for index, part in enumerate(value)
            ]
        reported = len(self._unknown)
        result = value if type(value) is bool else self._object(node, value, place)
        del self._unknown[reported:]  # Upstream decodes these types separately, and never strictly.
        return result

    def _scalar(self, node: Node, value: Any, place: Place) -> Any:
        kind = node.kind
        if kind in UNMARSHALLED:
            return _unmarshal(kind, value, place)
        if type(value) not in JSON_TYPES[kind] or (kind in LIMITS and not -LIMITS[kind] <= value < LIMITS[kind]):
            raise self._mismatch(node, value, place)
        try:
            return canonical_bytes(value) if kind == BYTES else value
        except ValueError as error:
            raise self._base64_error(error) from None

    def _mismatch(self, node: Node, value: Any, place: Place) -> DecodeError:
        return MismatchError(_cannot_unmarshal(value, node.go_type, place, is_integer=node.kind in LIMITS))

    def _base64_error(self, error: ValueError) -> DecodeError:
        return MismatchError(str(error))


class Conversion(Walk):
    """One full pass of the converter from maps to structs, which has other messages and converts numbers as Go does.

    A float without a fraction is accepted as an integer, and an integer that is too large overflows.
    """

    def _scalar(self, node: Node, value: Any, place: Place) -> Any:
        if node.kind in (INT32, INT64, INT_OR_STRING) and type(value) is float and value.is_integer():
            value = int(value)
        if node.kind in UNMARSHALLED:
            return _unmarshal(node.kind, value, Place())
        if node.kind in LIMITS and type(value) is int:
            limit = LIMITS[node.kind]
            return (value + limit) % (2 * limit) - limit
        return super()._scalar(node, value, place)

    def _mismatch(self, node: Node, value: Any, place: Place) -> DecodeError:
        del place
        found = REFLECT_KINDS.get(type(value)) or go_type(value)
        if container := CONTAINERS.get(node.kind):
            return DecodeError(f"cannot restore {container} {found}")
        if (found, node.kind) in CONVERTIBLE:
            return DecodeError(f"cannot convert {found} to {node.go_type}")
        return DecodeError(f"unrecognized type: {node.kind}")

    def _base64_error(self, error: ValueError) -> DecodeError:
        return DecodeError(f"error decoding from json: {error}")


def _keep(_node: Node, value: Any, _place: Place) -> Any:
    return value


def _unmarshal(kind: str, value: Any, place: Place) -> Any:
    """Decodes a value whose Go type has its own UnmarshalJSON method."""
    if kind == QUANTITY:
        return _quantity(value, stored_quantity)
    if kind == INT_OR_STRING:
        if type(value) is str or (type(value) is int and -INT32_LIMIT <= value < INT32_LIMIT):
            return value
        raise DecodeError(_cannot_unmarshal(value, "int32", place, is_integer=True))
    if type(value) is not str:
        raise DecodeError(_cannot_unmarshal(value, "string", place, is_integer=False))
    try:
        return canonical_time(value) if kind == TIME else canonical_micro_time(value)
    except ValueError as error:
        raise DecodeError(str(error)) from error


def _quantity(value: Any, stored_form: Callable[[Any], str]) -> str:
    if value is None:
        return "0"
    if type(value) not in (str, int, float):
        raise DecodeError(FORMAT_WRONG)
    try:
        return stored_form(value)
    except ValueError as error:
        raise DecodeError(str(error)) from error


def _cannot_unmarshal(value: Any, wanted: str, place: Place, *, is_integer: bool) -> str:
    """Go's message for a value of a wrong type. It includes a number that does not fit an integer field."""
    found = json_type(value)
    if is_integer and found == "number":
        found = f"number {value}"
    into = f"struct field {place.struct}.{place.go_path}" if place.struct else "value"
    return f"json: cannot unmarshal {found} into Go {into} of type {wanted}"


def _zero(node: Node) -> Any:
    """What a null item of a list or map becomes: Go's zero value."""
    if node.kind in (OBJECT, MAP, SCHEMA_OR_OTHER):
        return {}
    return [] if node.kind == LIST else SCALAR_ZEROS.get(node.kind)
