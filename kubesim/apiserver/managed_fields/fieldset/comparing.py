"""Compares two revisions of an object and returns the changed fields as sets.

`taken` holds the added and modified fields, which the writer now owns. `removed` holds the fields that no longer have
an owner. Values that both revisions share by identity are skipped, so the cost depends on the size of the change.

A built-in kind is compared like upstream's Go struct: a non-pointer struct always exists, and so does a field without
"omitempty" (`Node.zero`). That is why `f:spec` has no owner, but `f:labels` has one.
Upstream: sigs.k8s.io/structured-merge-diff/v6/typed/compare.go.

For speed, a `Walker` caches how each schema node is traversed: the path element, walker and zero value of each declared
field. It is stored on the node, so it lives as long as the schema.
"""

from typing import Any, NamedTuple

from kubesim.api.schema.node import LEFT_OUT, OBJECT, Node
from kubesim.apiserver.managed_fields.fieldset.elements import (
    TypedError,
    TypeNode,
    child_of,
    field_element,
    is_associative_list,
    is_granular_map,
    item_keys_element,
    item_of,
    key_element,
    keys_element,
    value_element,
)
from kubesim.apiserver.managed_fields.fieldset.sets import LEAF, SELF, FieldSet, sorted_set

SCALARS = frozenset((str, int, bool, float))
COMPOUND = frozenset((dict, list))
FLAT_MAX = 32  # The number of cached sets per type.


class Comparison(NamedTuple):
    """The fields that were added or modified (`taken`), and those that were removed. The sets are disjoint."""

    taken: FieldSet
    removed: FieldSet

    @property
    def is_same(self) -> bool:
        """Whether nothing changed."""
        return not self.taken and not self.removed


def compare(node: TypeNode, old: dict[str, Any], new: dict[str, Any]) -> Comparison:
    """Returns the changes from `old` to `new`. Raises TypedError if a list item has no key."""
    taken: FieldSet = {}
    removed: FieldSet = {}
    _compare_maps(walker_of(node), old, new, taken, removed)
    return Comparison(taken, removed)


def _compare_maps(walker: Walker, old: dict[str, Any], new: dict[str, Any], taken: FieldSet, removed: FieldSet) -> None:
    known = walker.known
    for name, after in new.items():
        before = old.get(name, LEFT_OUT)
        if before is after:
            continue
        element, child, zero = known.get(name) or walker.step(name)
        if before is LEFT_OUT:
            before = zero
        if type(after) in SCALARS and type(before) in SCALARS:  # The usual case, without a call.
            if before != after:
                taken[element] = LEAF
        else:
            _compare_values(element, child, before, after, taken, removed)
    if old.keys() <= new.keys():  # The usual case, without a loop.
        return
    for name, before in old.items():
        if name not in new:
            element, child, zero = known.get(name) or walker.step(name)
            _compare_values(element, child, before, zero, taken, removed)


def _compare_values(element: str, walker: Walker, before: Any, after: Any, taken: FieldSet, removed: FieldSet) -> None:
    """Compares one value, which can be missing on one side."""
    if before is LEFT_OUT:
        taken[element] = subtree_fields(walker, after)
    elif after is LEFT_OUT:
        removed[element] = subtree_fields(walker, before)
    elif not (before or after) or not _is_granular(walker, before, after):
        if before != after:
            taken[element] = LEAF
    else:
        _compare_children(element, walker, before, after, taken, removed)


def _is_granular(walker: Walker, before: Any, after: Any) -> bool:
    if type(after) is dict or type(before) is dict:
        return walker.is_map
    return (type(after) is list or type(before) is list) and walker.is_list


def _compare_children(
    element: str, walker: Walker, before: Any, after: Any, taken: FieldSet, removed: FieldSet
) -> None:
    taken_inside: FieldSet = {}
    removed_inside: FieldSet = {}
    if walker.is_list:
        _compare_lists(walker, before or [], after or [], taken_inside, removed_inside)
    else:
        old = before if type(before) is dict else {}
        new = after if type(after) is dict else {}
        _compare_maps(walker, old, new, taken_inside, removed_inside)
        if (
            walker.node is None
            and (type(before) is not dict or type(after) is not dict)
            and None not in (before, after)
        ):
            taken_inside = {SELF: LEAF, **taken_inside} if taken_inside else LEAF  # The value's type changed.
            taken[element] = taken_inside
    if taken_inside:
        taken[element] = taken_inside
    if removed_inside:
        removed[element] = removed_inside


def _compare_lists(walker: Walker, old: list[Any], new: list[Any], taken: FieldSet, removed: FieldSet) -> None:
    item = walker.item
    node = walker.node
    assert node is not None, "an associative list has a schema"
    if walker.key and have_same_keys(walker.key, old, new):  # The usual case: conditions, containers.
        for index, after in enumerate(new):
            if old[index] is not after:
                _compare_values(item_element(node, index, after), item, old[index], after, taken, removed)
        return
    old_items = _by_element(walker, old)
    new_items = _by_element(walker, new)
    for element, after in new_items.items():
        before = old_items.get(element)
        if before is None and len(after) == 1:
            taken[element] = subtree_fields(item, after[0])
        elif before is not None and len(before) == len(after) == 1:
            if before[0] is not after[0]:
                _compare_values(element, item, before[0], after[0], taken, removed)
        else:
            _compare_duplicates(element, item, before or [], after, taken, removed)
    for element, before in old_items.items():
        if element not in new_items:
            removed[element] = subtree_fields(item, before[0]) if len(before) == 1 else LEAF


def have_same_keys(key: str, old: list[Any], new: list[Any]) -> bool:
    """Whether two lists have the same unique string keys in the same order."""
    try:
        names = [item[key] for item in new]
        return (
            names == [item[key] for item in old]
            and len(set(names)) == len(names)
            and all(type(name) is str for name in names)
        )
    except TypeError, KeyError:  # An item is not a map, or has no key.
        return False


def _compare_duplicates(
    element: str, item: Walker, before: list[Any], after: list[Any], taken: FieldSet, removed: FieldSet
) -> None:
    """Items with the same keys are compared as a whole."""
    if len(before) > 1 and len(after) > 1:
        if before != after:
            taken[element] = LEAF
    elif len(after) > 1:
        if before:
            removed[element] = subtree_fields(item, before[0])
        taken[element] = LEAF
    else:
        taken[element] = subtree_fields(item, after[0])
        removed[element] = LEAF


def _by_element(walker: Walker, items: list[Any]) -> dict[str, list[Any]]:
    if type(items) is not list:  # A custom resource is compared before it is validated.
        raise TypedError(f": expected list, got {items!r}")
    assert walker.node is not None, "an associative list has a schema"
    result: dict[str, list[Any]] = {}
    for index, item in enumerate(items):
        result.setdefault(item_element(walker.node, index, item), []).append(item)
    return result


def subtree_fields(walker: Walker, value: Any) -> FieldSet:
    """Returns the set of a value that exists on only one side: the value itself and all of its fields."""
    if type(value) is dict:
        if not walker.is_map:
            return LEAF
        return (
            _flat_fields(walker, value)
            if COMPOUND.isdisjoint(map(type, value.values()))
            else _all_fields(walker, value)
        )
    if type(value) is list and value and walker.is_list:
        result = {SELF: LEAF}
        item = walker.item
        for element, items in _by_element(walker, value).items():
            result[element] = subtree_fields(item, items[0]) if len(items) == 1 else LEAF
        return result
    return LEAF


def _flat_fields(walker: Walker, value: dict[str, Any]) -> FieldSet:
    """Returns the set of a map of scalars. It depends only on the keys, so Pod conditions share a few cached sets."""
    names = tuple(value)
    found = walker.flat.get(names)
    if found is None:
        found = _all_fields(walker, value)
        if len(walker.flat) < FLAT_MAX and walker.known.keys() >= value.keys():  # Arbitrary map keys are not cached.
            found = walker.flat[names] = sorted_set(found)
    return found


def _all_fields(walker: Walker, value: dict[str, Any]) -> FieldSet:
    result: FieldSet = {SELF: LEAF}
    known = walker.known
    for name, part in value.items():
        element, child, _ = known.get(name) or walker.step(name)
        result[element] = subtree_fields(child, part) if type(part) in COMPOUND else LEAF
    for name in walker.always:
        if name not in value:
            element, child, zero = known.get(name) or walker.step(name)
            result[element] = subtree_fields(child, zero)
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
            return key_element(keys[0], item[keys[0]])
        return item_keys_element(keys, *[item[name] for name in keys])
    except KeyError, TypeError:  # A key is missing, or is not a scalar.
        return keys_element(_keys_with_defaults(node, index, item))


def _keys_with_defaults(node: Node, index: int, item: dict[str, Any]) -> dict[str, Any]:
    """The key fields of an item. A missing one has its default or Go's zero value, or is left out."""
    fields = node.item.fields if node.item is not None else {}
    keys = {}
    for name in node.list_map_keys:
        field = fields.get(name)
        if name in item:
            keys[name] = item[name]
        elif field is not None and field.default is not LEFT_OUT:
            keys[name] = field.default
        elif field is not None and type(field.zero) in SCALARS:
            keys[name] = field.zero
    if not keys:
        names = " ".join(f'"{name}"' for name in node.list_map_keys)
        raise TypedError(
            f": element {index}: associative list with keys has an element that omits all key fields [{names}] "
            "(and doesn't have default values for any key fields)"
        )
    return keys


def _set_element(index: int, item: Any) -> str:
    if type(item) is dict:
        raise TypedError(f": element {index}: associative list without keys has an element that's a map type")
    if type(item) is list:
        raise TypedError(f": element {index}: not supported: associative list with lists as elements")
    if item is None:
        raise TypedError(f": element {index}: associative list without keys has an element that's an explicit null")
    return value_element(item)


class Walker:
    """Cached information for traversing the values of one type."""

    __slots__ = ("_item", "always", "flat", "is_list", "is_map", "key", "known", "node")

    def __init__(self, node: TypeNode) -> None:
        self.node = node
        self.is_map = is_granular_map(node)  # Whether its fields are owned separately.
        self.is_list = is_associative_list(node)  # Whether its items are owned separately.
        # The key field of its items, or "" unless there is exactly one.
        keys = node.list_map_keys if node is not None and node.list_type == "map" else ()
        self.key = keys[0] if len(keys) == 1 else ""
        self.always = tuple(node.always) if node is not None and node.kind == OBJECT else ()
        # The element, walker and zero value of each declared field. Filled lazily, because types can be recursive.
        self.known: dict[str, tuple[str, Walker, Any]] = {}
        self.flat: dict[tuple[str, ...], FieldSet] = {}  # See `_flat_fields`.
        self._item: Walker | None = None

    @property
    def item(self) -> Walker:
        """The walker for the items of a list."""
        if self._item is None:
            assert self.node is not None, "a list without a type has no items with owners"
            self._item = walker_of(item_of(self.node))
        return self._item

    def step(self, name: str) -> tuple[str, Walker, Any]:
        """Returns the path element, walker and zero value of a field or map entry."""
        child = child_of(self.node, name)
        found = field_element(name), walker_of(child), LEFT_OUT if child is None else child.zero
        if self.node is not None and name in self.node.fields:  # Arbitrary map keys are not cached.
            self.known[name] = found
        return found


UNTYPED = Walker(None)


def walker_of(node: TypeNode) -> Walker:
    """Returns the walker of a type."""
    if node is None:
        return UNTYPED
    found: Walker | None = node.walk
    if found is None:
        found = node.walk = Walker(node)
    return found
