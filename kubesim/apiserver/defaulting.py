"""Helpers for the defaulting functions in kinds/.

Objects are shared between revisions and must not be modified. Each helper therefore copies only the part that it
changes, and returns the same object if nothing changes.

Upstream: the SetDefaults functions in pkg/apis/GROUP/VERSION/defaults.go, which modify a deep copy.
"""

from collections.abc import Callable
from typing import Any

from kubesim.api.stored import Object

Default = Callable[[Object], Object]
_EMPTY = (None, "")


def fill_defaults(obj: Object, defaults: Object) -> Object:
    """Returns the object with defaults for the fields that are absent, null or an empty string."""
    for name in defaults:
        if obj.get(name) in _EMPTY:
            missing = {name: value for name, value in defaults.items() if obj.get(name) in _EMPTY}
            return {**obj, **missing}
    return obj


def fill_unset(obj: Object, defaults: Object) -> Object:
    """Like `fill_defaults`, for fields that are pointers in Go: an empty string is kept, and fails validation."""
    for name in defaults:
        if obj.get(name) is None:
            missing = {name: value for name, value in defaults.items() if obj.get(name) is None}
            return {**obj, **missing}
    return obj


def add_missing_fields(obj: Object, defaults: Object) -> Object:
    """Returns the object with defaults for the fields that are absent. A null is kept."""
    return obj if defaults.keys() <= obj.keys() else {**defaults, **obj}


def map_field(obj: Object, name: str, function: Callable[[Any], Any]) -> Object:
    """Returns the object with `function` applied to one field, if that field is set."""
    part = obj.get(name)
    if part is None:
        return obj
    result = function(part)
    return obj if result is part else {**obj, name: result}


def map_field_or_empty(obj: Object, name: str, function: Default) -> Object:
    """Like `map_field`, but an absent field counts as an empty object."""
    part = obj.get(name)
    result = function({} if part is None else part)
    return obj if result is part else {**obj, name: result}


def map_items(items: list[Any], function: Callable[[Any], Any]) -> list[Any]:
    """Returns the list with `function` applied to every item."""
    result = [function(item) for item in items]
    for before, after in zip(items, result, strict=True):
        if before is not after:
            return result
    return items


def map_field_items(obj: Object, name: str, function: Callable[[Any], Any]) -> Object:
    """Returns the object with `function` applied to every item of a list field, if that field is set."""
    items = obj.get(name)
    if not items:
        return obj
    result = map_items(items, function)
    return obj if result is items else {**obj, name: result}


def always_serialized(**fields: object) -> Default:
    """Returns a defaulting function that adds the fields which Go serializes even when they are empty."""
    return lambda obj: add_missing_fields(obj, fields)
