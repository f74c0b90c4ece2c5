"""The fields that an object has, and those that have changed between two of its revisions, as sets.

`taken` is what was added or modified, which belongs to the writer from now on; `removed` is what cannot have an owner
any more. What both revisions share by identity is not walked, so the cost is that of the change.

A built-in kind is compared as the Go struct that the real server has: a struct that is no pointer is always
there, if only empty, and so is a field without "omitempty" (`Node.zero`). That is why `f:spec` has no owner,
and `f:labels` is.
Upstream: sigs.k8s.io/structured-merge-diff/v6/typed/compare.go.

What a type means here is worked out once per type instead of once per field and write: a `Walk` remembers what `atoms`
says of a node of the schema, and for every declared field the element that names it, its own walk and its zero. It
hangs on the node, so it lives as long as the schema.
"""

from __future__ import annotations

from typing import Any, NamedTuple

from kubesim.api.schema.node import LEFT_OUT, LIST, MAP, OBJECT, Node
from kubesim.apiserver.managed_fields.fieldset.elements import (
    TypedError,
    TypeNode,
    child_of,
    field_element,
    is_associative_list,
    is_declared,
    is_granular_map,
    item_keys_element,
    item_of,
    key_element,
    keys_element,
    value_element,
)
from kubesim.apiserver.managed_fields.fieldset.sets import LEAF, SELF, FieldSet, ordered

SCALARS = frozenset((str, int, bool, float))
COMPOUND = frozenset((dict, list))
FLAT_MAX = 32  # Sets of one type that are kept.


class Comparison(NamedTuple):
    """`taken`: added or modified. No field is in both sets."""

    taken: FieldSet
    removed: FieldSet

    @property
    def is_same(self) -> bool:
        """Nothing has changed."""
        return not self.taken and not self.removed


def compare(node: TypeNode, old: dict[str, Any], new: dict[str, Any]) -> Comparison:
    """What `new` changes of `old`; TypedError if an item of a list has no key."""
    taken: FieldSet = {}
    removed: FieldSet = {}
    _maps(walk_of(node), old, new, taken, removed)
    return Comparison(taken, removed)


def _maps(walk: Walk, old: dict[str, Any], new: dict[str, Any], taken: FieldSet, removed: FieldSet) -> None:
    known = walk.known
    for name, after in new.items():
        before = old.get(name, LEFT_OUT)
        if before is after:
            continue
        element, child, zero = known.get(name) or walk.step(name)
        if before is LEFT_OUT:
            before = zero
        if type(after) in SCALARS and type(before) in SCALARS:  # The usual case, without a call.
            if before != after:
                taken[element] = LEAF
        else:
            _values(element, child, before, after, taken, removed)
    for name, before in old.items():
        if name not in new:
            element, child, zero = known.get(name) or walk.step(name)
            _values(element, child, before, zero, taken, removed)


def _values(element: str, walk: Walk, before: Any, after: Any, taken: FieldSet, removed: FieldSet) -> None:
    """One part, on one or both sides."""
    if before is LEFT_OUT:
        taken[element] = everything(walk, after)
    elif after is LEFT_OUT:
        removed[element] = everything(walk, before)
    elif not (before or after) or not _is_walked(walk, before, after):
        if before != after:
            taken[element] = LEAF
    else:
        _inner(element, walk, before, after, taken, removed)


def _is_walked(walk: Walk, before: Any, after: Any) -> bool:
    if type(after) is dict or type(before) is dict:
        return walk.is_map
    return (type(after) is list or type(before) is list) and walk.is_list


def _inner(element: str, walk: Walk, before: Any, after: Any, taken: FieldSet, removed: FieldSet) -> None:
    taken_inside: FieldSet = {}
    removed_inside: FieldSet = {}
    if walk.is_list:
        _lists(walk, before or [], after or [], taken_inside, removed_inside)
    else:
        old = before if type(before) is dict else {}
        new = after if type(after) is dict else {}
        _maps(walk, old, new, taken_inside, removed_inside)
        if walk.node is None and (type(before) is not dict or type(after) is not dict) and None not in (before, after):
            taken_inside = {SELF: LEAF, **taken_inside} if taken_inside else LEAF  # One kind of value for another.
            taken[element] = taken_inside
    if taken_inside:
        taken[element] = taken_inside
    if removed_inside:
        removed[element] = removed_inside


def _lists(walk: Walk, old: list[Any], new: list[Any], taken: FieldSet, removed: FieldSet) -> None:
    item = walk.item
    node = walk.node
    assert node is not None, "only a type says that the items of a list have names"
    if walk.key and are_pairs(walk.key, old, new):  # The usual case: conditions, containers.
        for index, after in enumerate(new):
            if old[index] is not after:
                _values(item_element(node, index, after), item, old[index], after, taken, removed)
        return
    befores = _by_element(walk, old)
    afters = _by_element(walk, new)
    for element, after in afters.items():
        before = befores.get(element)
        if before is None and len(after) == 1:
            taken[element] = everything(item, after[0])
        elif before is not None and len(before) == len(after) == 1:
            if before[0] is not after[0]:
                _values(element, item, before[0], after[0], taken, removed)
        else:
            _duplicates(element, item, before or [], after, taken, removed)
    for element, before in befores.items():
        if element not in afters:
            removed[element] = everything(item, before[0]) if len(before) == 1 else LEAF


def are_pairs(key: str, old: list[Any], new: list[Any]) -> bool:
    """Whether two lists have the same items, by one key that is a text, in the same order, and none twice."""
    try:
        names = [item[key] for item in new]
        return (
            names == [item[key] for item in old]
            and len(set(names)) == len(names)
            and all(type(name) is str for name in names)
        )
    except (TypeError, KeyError):  # Something is no item, or has no key.
        return False


def _duplicates(
    element: str, item: Walk, before: list[Any], after: list[Any], taken: FieldSet, removed: FieldSet
) -> None:
    """Items with the same keys are compared as a whole."""
    if len(before) > 1 and len(after) > 1:
        if before != after:
            taken[element] = LEAF
    elif len(after) > 1:
        if before:
            removed[element] = everything(item, before[0])
        taken[element] = LEAF
    else:
        taken[element] = everything(item, after[0])
        removed[element] = LEAF


def _by_element(walk: Walk, items: list[Any]) -> dict[str, list[Any]]:
    if type(items) is not list:  # A custom object is compared before its schema is asked.
        raise TypedError(f": expected list, got {items!r}")
    assert walk.node is not None, "only a type says that the items of a list have names"
    result: dict[str, list[Any]] = {}
    for index, item in enumerate(items):
        result.setdefault(item_element(walk.node, index, item), []).append(item)
    return result


def everything(walk: Walk, value: Any) -> FieldSet:
    """All fields of a part that is only on one side, with the part itself."""
    if type(value) is dict:
        if not walk.is_map:
            return LEAF
        return _flat_fields(walk, value) if COMPOUND.isdisjoint(map(type, value.values())) else _all_fields(walk, value)
    if type(value) is list and value and walk.is_list:
        result = {SELF: LEAF}
        item = walk.item
        for element, items in _by_element(walk, value).items():
            result[element] = everything(item, items[0]) if len(items) == 1 else LEAF
        return result
    return LEAF


def _flat_fields(walk: Walk, value: dict[str, Any]) -> FieldSet:
    """Of a part that has only scalars, their names decide: the conditions of all Pods share a few sets."""
    names = tuple(value)
    found = walk.flat.get(names)
    if found is None:
        found = _all_fields(walk, value)
        if len(walk.flat) < FLAT_MAX and walk.known.keys() >= value.keys():  # Of keys of maps there is no end.
            found = walk.flat[names] = ordered(found)
    return found


def _all_fields(walk: Walk, value: dict[str, Any]) -> FieldSet:
    result: FieldSet = {SELF: LEAF}
    known = walk.known
    for name, part in value.items():
        element, child, _ = known.get(name) or walk.step(name)
        result[element] = everything(child, part) if type(part) in COMPOUND else LEAF
    for name in walk.always:
        if name not in value:
            element, child, zero = known.get(name) or walk.step(name)
            result[element] = everything(child, zero)
    return result if len(result) > 1 else LEAF


def item_element(node: Node, index: int, item: Any) -> str:
    """The path element of an item of an associative list; TypedError if it has no key."""
    keys = node.list_map_keys if node.list_type == "map" else ()
    if not keys:
        return _set_element(index, item)
    if type(item) is not dict:
        what = "a null element" if item is None else "non-map elements"
        raise TypedError(f": element {index}: associative list with keys may not have {what}")
    try:
        if len(keys) == 1:
            name = keys[0]
            return key_element(name, item[name])
        return item_keys_element(keys, *[item[name] if name in item else _default(node, name, index) for name in keys])
    except KeyError:
        name = keys[0]
        return key_element(name, _default(node, name, index))
    except TypeError:  # The key is no scalar.
        return keys_element({name: item.get(name) for name in keys})


def _default(node: Node, name: str, index: int) -> Any:
    field = node.item.fields.get(name) if node.item is not None else None
    if field is None or field.default is LEFT_OUT:
        raise TypedError(
            f": element {index}: associative list with keys has an element that omits key field "
            f'"{name}" (and doesn\'t have default value)'
        )
    return field.default


def _set_element(index: int, item: Any) -> str:
    if type(item) is dict:
        raise TypedError(f": element {index}: associative list without keys has an element that's a map type")
    if type(item) is list:
        raise TypedError(f": element {index}: not supported: associative list with lists as elements")
    if item is None:
        raise TypedError(f": element {index}: associative list without keys has an element that's an explicit null")
    return value_element(item)


class Walk:
    """How the values of one type are walked."""

    __slots__ = ("_item", "always", "flat", "is_list", "is_map", "key", "known", "node")

    def __init__(self, node: TypeNode) -> None:
        self.node = node
        self.is_map = is_granular_map(node)  # Its fields have owners of their own.
        self.is_list = is_associative_list(node)  # Its items have.
        # The one key of its items, "" if there are more or none.
        keys = node.list_map_keys if node is not None and node.list_type == "map" else ()
        self.key = keys[0] if len(keys) == 1 else ""
        self.always = tuple(node.always) if node is not None and node.kind == OBJECT else ()
        # Declared field → its element, its walk, and its zero; filled as fields are met, since types can be recursive.
        self.known: dict[str, tuple[str, Walk, Any]] = {}
        self.flat: dict[tuple[str, ...], FieldSet] = {}  # See `_flat_fields`.
        self._item: Walk | None = None

    @property
    def item(self) -> Walk:
        """How the items of a list are walked."""
        if self._item is None:
            assert self.node is not None, "a list without a type has no items with owners"
            self._item = walk_of(item_of(self.node))
        return self._item

    def step(self, name: str) -> tuple[str, Walk, Any]:
        """The element, the walk and the zero value of a field, or of a value of a map."""
        child = child_of(self.node, name)
        found = field_element(name), walk_of(child), LEFT_OUT if child is None else child.zero
        if self.node is not None and name in self.node.fields:  # Of keys of maps there is no end.
            self.known[name] = found
        return found


UNTYPED = Walk(None)


def walk_of(node: TypeNode) -> Walk:
    """The walk of a type."""
    if node is None:
        return UNTYPED
    found: Walk | None = node.walk
    if found is None:
        found = node.walk = Walk(node)
    return found


# -- collecting ----------------------------------------------------------------------------------------
# All fields that an applied configuration mentions: what its manager wants to own.
#
# Unlike a comparison this takes the configuration as it is: a struct has no owner, only its leaves have, and an
# empty list of items that have names is not mentioned at all.
# Upstream: sigs.k8s.io/structured-merge-diff/v6/typed/tofieldset.go.


def field_set(node: TypeNode, config: dict[str, Any]) -> FieldSet:
    """The set of a whole configuration."""
    return _fields(node, config)


def with_named_members(node: TypeNode, fields: FieldSet) -> FieldSet:
    """The set with the structs above its members, so that a struct can be removed with its last field."""
    result: FieldSet = {}
    for element, part in fields.items():
        inner, named = _below(node, element)
        made = with_named_members(inner, part) if part else part
        if named and made and SELF not in made:
            made = {SELF: LEAF, **made}
        result[element] = made
    return result


def _below(node: TypeNode, element: str) -> tuple[TypeNode, bool]:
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
        inside = _inside(child_of(node, name), part)
        if part is None or part == {} or not is_declared(node, name):
            inside = {SELF: LEAF, **inside} if inside else LEAF
        if inside is not None:
            result[field_element(name)] = inside
    return result


def _inside(node: TypeNode, value: Any) -> FieldSet | None:
    """The fields of a part: LEAF for the part as a whole, None for nothing."""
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
            result[element] = LEAF  # Duplicates are one whole.
            continue
        inside = _inside(item, part)
        result[element] = {SELF: LEAF, **inside} if inside else LEAF
    return result
