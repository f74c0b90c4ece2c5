"""Adds the fields that Go writes even when they are not set: `podSelector: {}`, `serviceName: ""`, `seconds: 0`.

A struct that is not a pointer always exists, and so does a scalar without "omitempty". Nil lists and maps, which Go
writes as null, stay absent, so that code which reads an object meets no null.
"""

from __future__ import annotations

from typing import Any, NamedTuple

from kubesim.api.schema.node import ANY, LIST, OBJECT, Node
from kubesim.api.stored import Object

# Metadata has no zero values that matter. The status is completed separately, because it is written so often.
SKIPPED = ("metadata", "status")


class Plan(NamedTuple):
    """The zero values of one struct, and its fields that are structs or lists of structs."""

    zeros: list[tuple[str, Any]]
    nested: dict[str, Node]


def with_zero_values(node: Node, obj: Object, old: Object) -> Object:
    """Returns a decoded object with its zero values, or `obj` if none is missing. Parts of `old` are not checked."""
    return _complete(node, obj, old, SKIPPED)


def _complete(node: Node, value: Object, old: Any, skipped: tuple[str, ...] = ()) -> Object:
    zeros, nested = node.zero_plan or _make_plan(node)
    result = value
    for name, zero in zeros:
        if name not in value and name not in skipped:
            result = {**result, name: zero}
    for name, part in result.items():
        if name not in nested or name in skipped:
            continue
        before = old.get(name) if type(old) is dict else None
        if part is not before and (completed := _complete_field(nested[name], part, before)) is not part:
            result = {**result, name: completed}
    return result


def _complete_field(node: Node, value: Any, old: Any) -> Any:
    if node.kind == OBJECT:
        return _complete(node, value, old)
    assert node.item is not None, "a nested field is a struct or a list of structs"
    result = value
    for index, item in enumerate(value or ()):
        completed = _complete(node.item, item, None)
        if completed is not item:
            result = list(value) if result is value else result
            result[index] = completed
    return result


def _make_plan(node: Node) -> Plan:
    fields = node.fields
    zeros = [
        (name, zero)
        for name, zero in node.always.items()
        if fields[name].keeps_null or (zero is not None and fields[name].kind != ANY)
    ]
    plan = node.zero_plan = Plan(zeros, {name: field for name, field in fields.items() if _holds_structs(field)})
    return plan


def _holds_structs(node: Node) -> bool:
    return node.kind == OBJECT or (node.kind == LIST and node.item is not None and node.item.kind == OBJECT)
