"""Adds the fields that Go writes even when they are not set: `podSelector: {}`, `serviceName: ""`, `seconds: 0`.

A struct that is not a pointer always exists, and so does a scalar without "omitempty". Nil pointers, lists and maps,
which Go writes as null, stay absent, so that code which reads an object meets no null.
"""

from itertools import repeat
from operator import is_
from typing import NamedTuple

from kubesim.api.schema.node import ANY, LIST, OBJECT, Node
from kubesim.api.stored import Object

# Metadata has no zero values that matter. The status is completed separately, because it is written so often.
SKIPPED = ("metadata", "status")


class Plan(NamedTuple):
    """The zero values of one struct, and its fields that contain structs with further zero values."""

    zeros: Object
    nested: dict[str, Node]


def with_zero_values(node: Node, value: Object, old: Object | None = None) -> Object:
    """Returns a decoded struct with its zero values, or `value` if none is missing. Parts of `old` are not checked."""
    zeros, nested = node.zero_plan or _make_plan(node)
    if not zeros.keys() <= value.keys():
        value = value | {name: zero for name, zero in zeros.items() if name not in value}
    for name in nested.keys() & value.keys():  # The order of this set does not affect the result.
        part = value[name]
        before = old.get(name) if old else None
        if part is before:
            continue
        child = nested[name]
        completed = with_zero_values(child, part, before) if child.item is None else _complete_items(child.item, part)
        if completed is not part:
            value = {**value, name: completed}
    return value


def _complete_items(node: Node, items: list[Object] | None) -> list[Object] | None:
    if not items:
        return items
    completed = list(map(with_zero_values, repeat(node), items))
    return items if all(map(is_, completed, items, strict=True)) else completed


def _make_plan(node: Node, ancestors: tuple[str, ...] = ()) -> Plan:
    is_kind = "kind" in node.fields and "metadata" in node.fields
    fields = {name: field for name, field in node.fields.items() if not (is_kind and name in SKIPPED)}
    zeros = {
        name: zero
        for name, zero in node.always.items()
        if name in fields and (fields[name].keeps_null or (zero is not None and fields[name].kind != ANY))
    }
    ancestors = (*ancestors, node.struct)
    nested = {name: field for name, field in fields.items() if _has_zero_values(field, ancestors)}
    plan = node.zero_plan = Plan(zeros, nested)
    return plan


def _has_zero_values(field: Node, ancestors: tuple[str, ...]) -> bool:
    """Whether a field is a struct or a list of structs with zero values at any depth."""
    struct = field.item if field.kind == LIST else field
    if struct is None or struct.kind != OBJECT:
        return False
    return struct.struct in ancestors or any(struct.zero_plan or _make_plan(struct, ancestors))
