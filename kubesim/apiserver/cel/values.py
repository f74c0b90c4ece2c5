"""CEL values that JSON lacks, and the equality and ordering of all values.

int, float, str, bool, None, list, dict (any Mapping), bytes, datetime and timedelta stand for their CEL types.

Upstream: cel-go common/types.
"""

import math
from collections.abc import Iterable, Mapping, Sequence
from datetime import datetime, timedelta
from typing import Any

from kubesim.apiserver.cel.errors import EvaluationError
from kubesim.apiserver.cel.types import (
    BOOL,
    BYTES,
    DOUBLE,
    DURATION,
    DYN,
    INT,
    NULL,
    STRING,
    TIMESTAMP,
    UINT,
    Type,
    list_of,
    map_of,
    optional_of,
)

INT_MIN = -(1 << 63)
INT_MAX = (1 << 63) - 1
UINT_MAX = (1 << 64) - 1


class UInt(int):
    """An unsigned number."""

    __slots__ = ()


class Optional:
    """A value that may be missing."""

    __slots__ = ("present", "value")

    def __init__(self, present: bool = False, value: Any = None) -> None:
        self.present = present
        self.value = value


class Fields(dict[str, Any]):
    """An object. Unlike the keys of a map, its fields are selected by their escaped names."""


class KeyedList(list[Any]):
    """A list whose `x-kubernetes-list-type` is `map`, or `set` if it has no keys. `==` ignores its order."""

    def __init__(self, items: Iterable[Any], key_fields: Sequence[str]) -> None:
        super().__init__(items)
        self._key_fields = key_fields

    def has_all(self, items: Iterable[Any]) -> bool:
        """Whether each item equals the item with the same key in this list."""
        by_key = {self._key(item): item for item in self}
        return all(equal(by_key.get(self._key(item)), item) for item in items)

    def merge(self, items: Iterable[Any]) -> KeyedList:
        """`+`: an item replaces the one with the same key, or is appended."""
        return KeyedList({self._key(item): item for item in (*self, *items)}.values(), self._key_fields)

    def _key(self, item: Any) -> str:
        if isinstance(item, Mapping):
            return repr([(name, item.get(name)) for name in self._key_fields or sorted(item, key=str)])
        return repr(item)


class Literal(dict[str, Any]):
    """A struct literal such as `Object.spec{…}`: its fields and its type name."""

    def __init__(self, name: str, fields: Mapping[str, Any]) -> None:
        super().__init__(fields)
        self.name = name


class Opaque:
    """A value of a Kubernetes library type, such as Quantity or IP. `kind` is the type's name."""

    __slots__ = ("kind", "value")

    def __init__(self, kind: str, value: Any) -> None:
        self.kind = kind
        self.value = value


_TYPES: dict[type, Type] = {
    bool: BOOL, int: INT, UInt: UINT, float: DOUBLE, str: STRING, bytes: BYTES, type(None): NULL,
    list: list_of(DYN), tuple: list_of(DYN), dict: map_of(DYN, DYN), datetime: TIMESTAMP, timedelta: DURATION,
    Optional: optional_of(DYN), KeyedList: list_of(DYN),
}  # fmt: skip


def type_of(value: Any) -> Type:
    """The type of a value."""
    known = _TYPES.get(type(value))
    if known is not None:
        return known
    if isinstance(value, Opaque):
        return Type(value.kind)
    if isinstance(value, Type):
        return Type("type")
    if isinstance(value, Literal):
        return Type(value.name)
    return map_of(DYN, DYN) if isinstance(value, Mapping) else DYN


def is_number(value: Any) -> bool:
    """Whether a value is an int, uint or double. A bool is not a number."""
    return isinstance(value, int | float) and not isinstance(value, bool)


def equal(left: Any, right: Any) -> bool:
    """`==`: values of different kinds differ, but numbers compare by value."""
    if type(left) is str:  # The most common case.
        return type(right) is str and left == right
    if isinstance(left, list | tuple):
        if not isinstance(right, list | tuple) or len(left) != len(right):
            return False
        return left.has_all(right) if isinstance(left, KeyedList) else all(map(equal, left, right, strict=True))
    if isinstance(left, Mapping):
        return (
            isinstance(right, Mapping)
            and len(left) == len(right)
            and all(key in right and equal(value, right[key]) for key, value in left.items())
        )
    if is_number(left):
        return is_number(right) and left == right
    if isinstance(left, Optional):
        if not isinstance(right, Optional) or left.present != right.present:
            return False
        return not left.present or equal(left.value, right.value)
    if isinstance(left, Opaque):
        return isinstance(right, Opaque) and left.kind == right.kind and bool(left.value == right.value)
    return type(left) is type(right) and bool(left == right)


ORDERED_TYPES = ("int", "uint", "double", "bool", "duration", "timestamp", "string", "bytes")


def compare(left: Any, right: Any) -> int:
    """Returns -1, 0 or 1 if `left` is less than, equal to or greater than `right`."""
    if is_number(left) and is_number(right):
        if math.isnan(left) or math.isnan(right):
            raise EvaluationError("NaN values cannot be ordered")
    elif type(left) is not type(right) or type_of(left).name not in ORDERED_TYPES:
        raise EvaluationError("no such overload")
    if left == right:
        return 0
    return -1 if left < right else 1


def check_overflow(value: int, like: Any) -> int:
    """Returns an integer result. Raises EvaluationError if it does not fit into 64 bits."""
    if isinstance(like, UInt):
        if not 0 <= value <= UINT_MAX:
            raise EvaluationError("unsigned integer overflow")
        return UInt(value)
    if not INT_MIN <= value <= INT_MAX:
        raise EvaluationError("integer overflow")
    return value
