"""Converts an applied configuration to the set of fields that its manager will own, and adapts sets to the schema.

Unlike a comparison, this adds no zero values. Only the leaves of a struct are owned, and an empty associative list is
left out.

Upstream: sigs.k8s.io/structured-merge-diff/v6/typed/tofieldset.go.
"""

from typing import Any

from kubesim.api.schema.node import LIST, MAP, OBJECT, Node
from kubesim.apiserver.managed_fields.fieldset.comparing import item_element
from kubesim.apiserver.managed_fields.fieldset.elements import (
    TypeNode,
    child_of,
    field_element,
    is_associative_list,
    is_declared,
    is_granular_map,
    item_of,
)
from kubesim.apiserver.managed_fields.fieldset.sets import LEAF, SELF, FieldSet


def to_field_set(node: TypeNode, config: dict[str, Any]) -> FieldSet:
    """Returns the set of all fields in a configuration."""
    return _fields(node, config)


def ensure_named_fields_are_members(node: TypeNode, fields: FieldSet) -> FieldSet:
    """Adds the parent structs of all members, so that a struct can be removed with its last field."""
    result: FieldSet = {}
    for element, part in fields.items():
        inner, named = _child_type(node, element)
        updated = ensure_named_fields_are_members(inner, part) if part else part
        if named and updated and SELF not in updated:
            updated = {SELF: LEAF, **updated}
        result[element] = updated
    return result


def reconcile_field_set_with_schema(node: TypeNode, fields: FieldSet) -> FieldSet:
    """Adapts a set to a changed CRD: the owner of a part of a list or map that is now atomic owns all of it."""
    if not (is_granular_map(node) or is_associative_list(node)):
        return LEAF
    return {
        element: reconcile_field_set_with_schema(_child_type(node, element)[0], part) if part else LEAF
        for element, part in fields.items()
    }


def _child_type(node: TypeNode, element: str) -> tuple[TypeNode, bool]:
    """The type at an element, and whether it is a named field of a struct."""
    if node is None or element == SELF:
        return None, False
    if element[0] == "f" and node.kind in (OBJECT, MAP):
        name = element[2:]
        return child_of(node, name), is_declared(node, name)
    return (item_of(node), False) if element[0] == "k" and node.kind == LIST else (None, False)


def _fields(node: TypeNode, value: dict[str, Any]) -> FieldSet:
    result: FieldSet = {}
    for name, part in value.items():
        inside = _value_fields(child_of(node, name), part)
        if part is None or part == {} or not is_declared(node, name):
            inside = {SELF: LEAF, **inside} if inside else LEAF
        if inside is not None:
            result[field_element(name)] = inside
    return result


def _value_fields(node: TypeNode, value: Any) -> FieldSet | None:
    """Returns the fields of a value: LEAF if it is owned as a whole, None if nothing is owned."""
    if is_associative_list(node) and (value is None or type(value) is list):
        assert node is not None
        return _items(node, value) if value else None
    if (node is not None or type(value) is dict) and is_granular_map(node) and (value is None or type(value) is dict):
        return _fields(node, value) or None if value else None
    return LEAF


def _items(node: Node, items: list[Any]) -> FieldSet:
    result: FieldSet = {}
    item = item_of(node)
    for index, part in enumerate(items):
        element = item_element(node, index, part)
        if element in result:
            result[element] = LEAF  # Duplicates are treated as one atomic item.
            continue
        inside = _value_fields(item, part)
        result[element] = {SELF: LEAF, **inside} if inside else LEAF
    return result
