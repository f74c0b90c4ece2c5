"""Sets of field paths, and their algebra.

A set is a tree of dicts keyed by path element, exactly as FieldsV1 is serialized:

    {"f:metadata": {"f:labels": {".": {}, "f:app": {}}}, "f:spec": {"f:replicas": {}}}

holds `.metadata.labels`, `.metadata.labels.app` and `.spec.replicas`. A node below the root is a member if it is empty
or has a "."; `.metadata` is only a parent. The empty root is the empty set.

Sets are immutable. An operation that changes nothing returns its argument, so an unchanged set stays the same object
across revisions.
Upstream: sigs.k8s.io/structured-merge-diff/v6/fieldpath/set.go.
"""

from collections.abc import Iterable, Iterator
from functools import lru_cache
from typing import Any

from kubesim.apiserver.managed_fields.fieldset.elements import ElementError, canonical, field_element, sort_key

FieldSet = dict[str, Any]  # The values are FieldSets too.
Path = tuple[str, ...]

SELF = "."
LEAF: FieldSet = {}
EMPTY: FieldSet = {}


class FieldSetError(ValueError):
    """A value is not valid FieldsV1."""


def field_set_of(*paths: str) -> FieldSet:
    """A set of dotted paths of plain fields, such as "metadata.labels"."""
    result: FieldSet = EMPTY
    for path in paths:
        node: FieldSet = LEAF
        for name in reversed(path.split(".")):
            node = {field_element(name): node}
        result = union(result, node)
    return result


def union(one: FieldSet, other: FieldSet) -> FieldSet:
    """Returns the members of either set."""
    if not one or one is other:
        return other
    return _union_nodes(one, other) if other else one


def difference(one: FieldSet, other: FieldSet) -> FieldSet:
    """Returns the members of `one` that are not in `other`. Their parents and children are not affected."""
    if not one or not other:
        return one
    return _subtract_nodes(one, other) or EMPTY


def recursive_difference(one: FieldSet, other: FieldSet) -> FieldSet:
    """Like `difference`, but a member of `other` also removes everything below it."""
    if not one or not other:
        return one
    return _subtract_subtrees(one, other) or EMPTY


def intersection(one: FieldSet, other: FieldSet) -> FieldSet:
    """Returns the members of both sets."""
    result: FieldSet = {}
    if len(other) < len(one):
        one, other = other, one
    for element, node in one.items():
        counterpart = other.get(element)
        if element != SELF and counterpart is not None and (common := _intersect_nodes(node, counterpart)) is not None:
            result[element] = common
    return result


def is_member(node: FieldSet) -> bool:
    """Whether the path that led to this node (not the root) is in the set."""
    return not node or SELF in node


def paths(fields: FieldSet) -> Iterator[Path]:
    """Yields all members in upstream's order: at each level the members first, then their children."""
    return _paths(fields, ())


def sorted_set(fields: FieldSet) -> FieldSet:
    """Returns the set with its elements sorted."""
    elements = tuple(fields)
    in_order = _sort_elements(elements)
    changed = in_order != elements
    if not changed and not any(fields.values()):
        return fields
    result: FieldSet = {}
    for element in in_order:
        node = fields[element]
        updated = result[element] = sorted_set(node) if node else LEAF
        changed = changed or updated is not node
    return result if changed else fields


@lru_cache(1024)  # The sets of two Pods differ only in the node that contains their IP.
def _sort_elements(elements: tuple[str, ...]) -> tuple[str, ...]:
    return tuple(sorted(elements, key=lambda element: sort_key(element) if element != SELF else ()))


def decode(fields: Any) -> FieldSet:
    """Decodes a set that a client sent, dropping unknown element types. Raises FieldSetError if it is invalid."""
    children, _ = _decode(fields)
    return sorted_set(children or EMPTY)


def node_of(member: bool, children: FieldSet) -> FieldSet | None:
    """Builds a node below the root. Returns None if it has no children and is not a member."""
    if not member:
        return children or None
    return {SELF: LEAF, **children} if children else LEAF


def union_all(sets: Iterable[FieldSet]) -> FieldSet:
    """Returns the union of several sets."""
    result = EMPTY
    for fields in sets:
        result = union(result, fields)
    return result


def _union_nodes(one: FieldSet, other: FieldSet) -> FieldSet:
    """Returns the union of two nodes, or of two non-empty roots."""
    if one is other:
        return one
    if not one or not other:
        rest = other or one
        return rest if is_member(rest) else {SELF: LEAF, **rest}
    result = one
    for element, node in other.items():
        mine = one.get(element)
        if mine is None:
            updated = node
        elif mine is node or element == SELF or (updated := _union_nodes(mine, node)) is mine:
            continue
        if result is one:
            result = dict(one)
        result[element] = updated
    return result


def _subtract_nodes(one: FieldSet, other: FieldSet) -> FieldSet | None:
    """Returns the difference of two nodes, or of two non-empty roots. None means that nothing remains."""
    if not one:
        return None if is_member(other) else one
    if not other:
        if SELF not in one:
            return one
        return {element: node for element, node in one.items() if element != SELF} or None
    result = one
    for element, node in other.items():
        mine = one.get(element)
        if mine is None:
            continue
        rest = None if element == SELF else _subtract_nodes(mine, node)
        if rest is not mine:
            result = _replace_child(one, result, element, rest)
    return _normalize(result)


def _subtract_subtrees(one: FieldSet, other: FieldSet) -> FieldSet | None:
    result = one
    for element, node in other.items():
        mine = one.get(element)
        if mine is None or element == SELF:
            continue
        rest = None if is_member(node) else _subtract_subtrees(mine, node)
        if rest is not mine:
            result = _replace_child(one, result, element, rest)
    return one if result is one else _normalize(result)


def _replace_child(one: FieldSet, result: FieldSet, element: str, node: FieldSet | None) -> FieldSet:
    if result is one:
        result = dict(one)
    if node is None:
        del result[element]
    else:
        result[element] = node
    return result


def _normalize(node: FieldSet) -> FieldSet | None:
    """A node after a removal; None if nothing is left, since an empty node would be a member."""
    if not node:
        return None
    return LEAF if len(node) == 1 and SELF in node else node


def _intersect_nodes(one: FieldSet, other: FieldSet) -> FieldSet | None:
    return node_of(is_member(one) and is_member(other), intersection(one, other))


def _paths(fields: FieldSet, prefix: Path) -> Iterator[Path]:
    elements = sorted((element for element in fields if element != SELF), key=sort_key)
    for element in elements:
        if is_member(fields[element]):
            yield (*prefix, element)
    for element in elements:
        yield from _paths(fields[element], (*prefix, element))


def _decode(fields: Any) -> tuple[FieldSet | None, bool]:
    """The children (None: there are none), and whether the node is a member."""
    if not isinstance(fields, dict):
        raise FieldSetError("a set of fields must be an object")
    children: FieldSet = {}
    member = False
    for name, part in fields.items():
        if name == SELF:
            member = True
            continue
        try:
            element = canonical(name)
        except ElementError as error:
            raise FieldSetError(f"parsing key as path element: {error}") from None
        if not element:
            continue
        grandchildren, is_in = _decode(part)
        node = node_of(is_in, grandchildren or EMPTY)
        if node is not None:
            children[element] = _union_nodes(children[element], node) if element in children else node
    return (children, member) if children else (None, True)
