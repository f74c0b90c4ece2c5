"""Strategic merge patch: a merge patch that uses the schema to decide which lists merge, and by which key.

Besides plain values, a patch may contain directives: `$patch: replace | delete` in an object or a list item,
`$retainKeys`, `$deleteFromPrimitiveList/FIELD` and `$setElementOrder/FIELD`. Unchanged objects are shared with the
original. Clients compute such patches; see `kubesim.kubectl.patches`.

Left out: the type check of the items in `$deleteFromPrimitiveList`, the exact errors for directives of a wrong type,
and the error for a `$patch: replace` item after the last item of `$setElementOrder`.
Upstream: k8s.io/apimachinery/pkg/util/strategicpatch/patch.go.
"""

from collections.abc import Callable
from operator import itemgetter
from typing import Any

from kubesim.api.errors import ApiError, BadRequestError, InvalidError
from kubesim.api.go_text import go_text, go_type, json_type
from kubesim.api.patch.json_patch import without_null_members
from kubesim.api.schema import Node, Schema
from kubesim.api.stored import Object

RETAIN_KEYS = "$retainKeys"
DELETE_PREFIX = "$deleteFromPrimitiveList/"
ORDER_PREFIX = "$setElementOrder/"

BAD_RETAIN_KEYS = "invalid patch format of retainKeys"
# The errors for directives that lack the name of their list.
INCOMPLETE_DIRECTIVES = {
    "$deleteFromPrimitiveList": "invalid patch format of primitive list",
    "$setElementOrder": "invalid patch format of setElementOrder list",
}


def apply_strategic_merge_patch(obj: Object, patch: Any, schema: Schema, gvk: tuple[str, str]) -> Object:
    """The patched object. `gvk` is (apiVersion, kind), which must be built in: see `Schema.kind`."""
    if not isinstance(patch, dict):
        into = "Go value of type map[string]interface {}"
        raise BadRequestError(f"json: cannot unmarshal {json_type(patch)} into {into}")
    node = schema.kind(*gvk)
    assert node is not None, "a strategic merge patch needs a built-in kind"
    return merge_map(obj, patch, node)


def merge_map(original: Object, patch: Object, node: Node | None) -> Object:
    """Merges a patch into the original object. `node` is None inside fields that have no schema."""
    if DIRECTIVE in patch:
        return _directive(patch)
    result = dict(original)
    directives = [name for name in patch if name[:1] == "$"]
    if directives:
        patch = _retain_keys(result, patch)
        for name in directives:
            if name.startswith(ORDER_PREFIX):
                patch = _merge_ordered(result, patch, name, node)
            else:
                _check_directive_name(name)
    for name, value in patch.items():
        if directives and name.startswith(DELETE_PREFIX):
            _delete_scalars(result, name, value)
        elif value is None:
            result.pop(name, None)
        elif type(value) is str:  # Most values are strings, so skip the call for them.
            result[name] = value
        elif type(value) is dict and DIRECTIVE in value and type(_original(result, name, node)) is not dict:
            result.pop(name, None)  # Any directive, even `replace`, removes a field that is not an object.
        else:
            result[name] = _merge_value(result.get(name) or _original(result, name, node), name, value, node)
    return result


def _check_directive_name(name: str) -> None:
    for prefix, message in INCOMPLETE_DIRECTIVES.items():
        if name.startswith(prefix) and not name.startswith(f"{prefix}/"):
            raise BadRequestError(message)


def _original(original: Object, name: str, node: Node | None) -> Any:
    """The value of a field as Go has it: a struct that is not a pointer is never absent."""
    child = node.fields.get(name) if node is not None else None
    return original.get(name, {} if child is not None and child.zero == {} else None)


def consumed_patch(original: Object, patch: Object, node: Node | None) -> Object:
    """The patch as upstream prints it in an error: its merge removes the parts that it has processed."""
    if DIRECTIVE in patch:
        return _directive(patch) if patch[DIRECTIVE] == "replace" else patch
    return {
        name: _consumed_value(_original(original, name, node), value, node.child(name) if node else None)
        for name, value in patch.items()
        if name != RETAIN_KEYS and not name.startswith(ORDER_PREFIX) and ORDER_PREFIX + name not in patch
    }


def _consumed_value(original: Any, value: Any, node: Node | None) -> Any:
    if type(original) is not type(value):
        return without_null_members(value)
    if isinstance(value, dict) and not (node and "replace" in node.patch_strategies):
        return consumed_patch(original, value, node)
    if not (isinstance(value, list) and node and node.merges_list and node.merge_key):
        return value
    items = []
    for item in value:
        is_merged = isinstance(item, dict) and DIRECTIVE not in item
        at = _find(original, node.merge_key, item.get(node.merge_key)) if is_merged else None
        items.append(item if at is None else consumed_patch(original[at], item, node.item))
    return items


def _merge_value(original: Any, name: str, value: Any, node: Node | None) -> Any:
    """Merges one field. If the types differ, the patch's value replaces the original."""
    if isinstance(value, dict) and isinstance(original, dict):
        child = _child(node, name)
        replaces = child is not None and "replace" in child.patch_strategies
        return value if replaces else merge_map(original, value, child)
    if isinstance(value, list) and isinstance(original, list):
        child = _child(node, name)
        return _merge_list(original, value, child) if child is not None and child.merges_list else value
    return _added_value(value)


def _merge_list(original: list[Any], patch: list[Any], node: Node | None) -> list[Any]:
    if not original and not patch:
        return original
    check_one_type(original, patch)
    if not isinstance((original or patch)[0], dict):
        return merge_scalars(original, patch)
    key = node.merge_key if node is not None else ""
    if not key:
        raise ApiError("cannot merge lists without merge key for type struct")
    item = node.item if node is not None else None
    return merge_maps(original, patch, key, lambda found, change: merge_map(found, change, item))


def _merge_ordered(result: Object, patch: Object, directive: str, node: Node | None) -> Object:
    """Merges one list and puts it into the order that a directive asks for; returns the rest of the patch."""
    name = directive.removeprefix(ORDER_PREFIX)
    rest = {key: value for key, value in patch.items() if key not in (directive, name)}
    order = patch[directive]
    items = patch.get(name)
    original = result.get(name)
    for given in (order, patch.get(name, []), original or []):
        if not isinstance(given, list):
            raise ApiError(f"expected a []interface {{}}, but received a {go_type(given)}")
    child = _child(node, name)
    key = child.merge_key if child is not None else ""
    check_set_order(items or [], order, key)
    if name not in result and name not in patch:
        return rest
    if not original and not items:
        raise ApiError("no elements in any of the given slices")
    if child is not None and original and (ordered := _merged_in_order(original, items or [], order, child)):
        result[name] = ordered
        return rest
    if name not in patch:
        merged = original or []
    elif name not in result:
        merged = _without_directives(items or [])
    elif child is None or not child.merges_list:
        merged = items or []
    else:
        merged = _merge_list(original or [], items or [], child)
        if key:
            original = _after_merge_in_place(original or [], items or [], key)
    result[name] = order_items(merged, order, original or [], key)
    return rest


def _after_merge_in_place(original: ListOfMaps, patch: ListOfMaps, key: str) -> ListOfMaps:
    """The original list after upstream's merge has reused its memory: for each deleted item, a new one is at its end.

    This list decides the order, so a renamed item comes after the items that only the server has, and not before them.
    """
    if not any(item.get(DIRECTIVE) == "delete" for item in patch):
        return original
    remaining, changes = _special_items(original, patch, key)
    added = [item for item in changes if _find(remaining, key, item[key]) is None]
    return (remaining + added)[: len(original)]


def _retain_keys(result: Object, patch: Object) -> Object:
    """Clears the fields of `result` that the directive does not name; returns the patch without it."""
    if RETAIN_KEYS not in patch:
        return patch
    retained = patch[RETAIN_KEYS]
    if not isinstance(retained, list):
        raise BadRequestError(BAD_RETAIN_KEYS)
    rest = {name: value for name, value in patch.items() if name != RETAIN_KEYS}
    for name, value in rest.items():
        if value is not None and not name.startswith((DELETE_PREFIX, ORDER_PREFIX)) and name not in retained:
            raise BadRequestError(BAD_RETAIN_KEYS)
    for name in [name for name in result if name not in retained]:
        del result[name]
    return rest


def _delete_scalars(result: Object, directive: str, items: Any) -> None:
    """Removes items from a list of scalars."""
    name = directive.removeprefix(DELETE_PREFIX)
    if items is None:
        result.pop(name, None)
    elif isinstance(items, list) and isinstance(result.get(name), list):
        result[name] = [item for item in result[name] if item not in items]


def _directive(patch: Object) -> Object:
    directive = patch[DIRECTIVE]
    if directive == "replace":
        return {name: value for name, value in patch.items() if name != DIRECTIVE}
    if directive == "delete":
        return {}
    raise ApiError(f"unknown patch type: {go_text(directive)} in map: {go_text(patch)}")


def _child(node: Node | None, name: str) -> Node | None:
    """The schema node of a field. An unknown field is an error, as upstream."""
    if node is None or node.kind not in ("object", "map"):
        return None
    child = node.child(name)
    if child is None:
        raise ApiError(f'unable to find api field in struct {node.struct} for the json field "{name}"')
    return child


# How a strategic merge patch merges lists and orders the result.
#
# Items from the patch keep the patch's order, and the others keep the original order. Where neither decides, new items
# from the patch come first.
# Upstream: mergeSlice, normalizeElementOrder and mergeSortedSlice in
# k8s.io/apimachinery/pkg/util/strategicpatch/patch.go.

DIRECTIVE = "$patch"
CONTAINERS = (dict, list)
NO_LISTS_OF_LISTS = "the server rejected our request due to an error in our request"
ListOfMaps = list[Any]
Merge = Callable[[Object, Object], Object]


def check_one_type(original: list[Any], patch: list[Any]) -> None:
    """Raises an error unless all items of the lists have the same type."""
    if isinstance((original or patch)[0], list):
        raise InvalidError(NO_LISTS_OF_LISTS)
    if len({*map(type, original), *map(type, patch)}) > 1:
        raise ApiError(f"list element types are not identical: {go_text([original, patch])}")


def merge_scalars(original: list[Any], patch: list[Any]) -> list[Any]:
    """The union of two lists of scalars."""
    union = list(dict.fromkeys((*original, *patch)))
    return order_items(union, patch, original, "")


def merge_maps(original: ListOfMaps, patch: ListOfMaps, key: str, merge: Merge) -> ListOfMaps:
    """Merges objects that have the same value at `key`, adds new ones, and obeys `$patch` in items."""
    if (merged := _merged_in_place(original, patch, key, merge)) is not None:
        return merged
    remaining, changes = _special_items(original, patch, key)
    merged = list(remaining)
    for change in changes:
        wanted = _key_of(change, key)
        at = _find(merged, key, wanted)
        if at is None:
            merged.append(change)
        else:
            merged[at] = merge(merged[at], change)
    return order_items(merged, changes, remaining, key)


def order_items(items: list[Any], patch_order: list[Any], server_order: list[Any], key: str) -> list[Any]:
    """Sorts the items that are in `patch_order` by it, and inserts the others according to the server's order."""
    patch_places = _places(patch_order, key)
    ours = []
    others = []
    for item in items:
        place = patch_places.get(_identity(item, key))
        if place is None:
            others.append(item)
        else:
            ours.append((place, item))
    ours.sort(key=itemgetter(0))
    if not others:
        return [item for _, item in ours]
    server_places = _places(server_order, key)
    others.sort(key=lambda item: server_places.get(_identity(item, key), len(server_places)))
    result: list[Any] = []
    at = 0
    for _, item in ours:
        place = server_places.get(_identity(item, key))
        while place is not None and at < len(others):
            other = server_places.get(_identity(others[at], key))
            if other is None or other > place:
                break
            result.append(others[at])
            at += 1
        result.append(item)
    return result + others[at:]


def check_set_order(patch: list[Any], order: list[Any], key: str) -> None:
    """Raises an error unless `$setElementOrder` lists all items of the patch list, in the same order."""
    if not patch or not order:
        return
    items = [item for item in patch if not _has_directive(item)]
    remaining = iter([_identity(item, key) for item in order])
    for item in items:
        identity = _identity(item, key)
        if identity not in remaining:  # `in` consumes the iterator up to the match.
            texts = go_text(patch), go_text(order)
            raise ApiError(f"The order in patch list:\n{texts[0]}\n doesn't match $setElementOrder list:\n{texts[1]}\n")


def _added_value(value: Any) -> Any:
    """The value for a field that the original does not have."""
    return value if _is_plain(value) else _without_directives(without_null_members(value))


def _without_directives(value: Any) -> Any:
    """Removes the objects that have a `$patch` directive from a value."""
    if isinstance(value, list):
        return [_without_directives(item) for item in value if not _has_directive(item)]
    if isinstance(value, dict):
        return {name: _without_directives(part) for name, part in value.items() if not _has_directive(part)}
    return value


def _is_plain(value: Any) -> bool:
    """Whether the value has no directives or nulls at any depth."""
    if isinstance(value, dict):
        for name, part in value.items():
            if part is None or name[:1] == "$" or (type(part) is not str and not _is_plain(part)):
                return False
        return True
    return not isinstance(value, list) or all(map(_is_plain, value))


def _merged_in_place(original: ListOfMaps, patch: ListOfMaps, key: str, merge: Merge) -> ListOfMaps | None:
    """The fast path for a patch that only changes existing items, in their order, so that the order is unchanged.

    Returns None for any other patch, or if the items are invalid.
    """
    places: dict[Any, int] = {}
    for place, item in enumerate(original):
        if not isinstance(item, dict) or key not in item or isinstance(item[key], CONTAINERS):
            return None
        places[item[key]] = place
    if len(places) != len(original):
        return None
    merged = list(original)
    last = -1
    for change in patch:
        if not isinstance(change, dict) or DIRECTIVE in change or isinstance(value := change.get(key), CONTAINERS):
            return None
        if (at := places.get(value, -1)) <= last:
            return None
        merged[at] = merge(original[at], change)
        last = at
    return merged


def _merged_in_order(original: ListOfMaps, patch: ListOfMaps, order: ListOfMaps, node: Node) -> ListOfMaps | None:
    """The fast path for a kubelet's conditions: the order lists every item and none is deleted. Otherwise None."""
    key = node.merge_key
    try:
        names = dict.fromkeys([item[key] for item in order])
        merged = {item[key]: item for item in original}
        changes = {item[key]: item for item in patch if DIRECTIVE not in item}
    except TypeError, KeyError:  # An item is not an object, or lacks its merge key.
        return None
    if not key or len(merged) != len(original) or len(changes) != len(patch) or names.keys() != {*merged, *changes}:
        return None
    for name, change in changes.items():
        merged[name] = merge_map(merged[name], change, node.item) if name in merged else change
    return [merged[name] for name in names]


def _places(items: list[Any], key: str) -> dict[Any, int]:
    """The index of the first item with each identity."""
    places: dict[Any, int] = {}
    for place, item in enumerate(items):
        places.setdefault(_identity(item, key), place)
    return places


def _has_directive(value: Any) -> bool:
    return isinstance(value, dict) and DIRECTIVE in value


def _special_items(original: ListOfMaps, patch: ListOfMaps, key: str) -> tuple[ListOfMaps, ListOfMaps]:
    """Applies the items that are `$patch` directives, and returns the remaining items of both lists."""
    remaining = list(original)
    changes = []
    replace = False
    for item in patch:
        directive = item.get(DIRECTIVE) if isinstance(item, dict) else None
        if directive is None:
            changes.append(item)
        elif directive == "delete":
            wanted = _key_of(item, key)
            remaining = [found for found in remaining if found.get(key) != wanted]
        elif directive == "replace":
            replace = True
        elif directive == "merge":
            raise ApiError("merging lists cannot yet be specified in the patch")
        else:
            raise ApiError(f"unknown patch type: {go_text(directive)} in map: {go_text(item)}")
    return (changes, []) if replace else (remaining, changes)


def _find(items: ListOfMaps, key: str, wanted: Any) -> int | None:
    for at, item in enumerate(items):
        if item.get(key) == wanted:
            return at
    return None


def _key_of(item: Any, key: str) -> Any:
    if not isinstance(item, dict):
        raise ApiError(f"expected a map[string]interface {{}}, but received a {go_type(item)}")
    if key not in item:
        raise ApiError(f"map: {go_text(item)} does not contain declared merge key: {key}")
    return item[key]


def _identity(item: Any, key: str) -> Any:
    """The value that identifies an item across lists: its merge key, or the scalar itself.

    Lists and maps are compared as text.
    """
    if type(item) is dict and type(name := item.get(key)) is str and key:  # The usual case.
        return name
    found = _key_of(item, key) if key else item
    return go_text(found) if isinstance(found, CONTAINERS) else found
