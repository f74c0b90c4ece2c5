"""Computes patches that turn one object into another.

`apply` uses a three-way merge: it sets the fields of the manifest that differ from the live object, removes fields that
were only in the last applied manifest, and keeps fields that others have written. `edit` and `set` compare two objects.

Differences: in a list that is replaced as a whole, 1 equals true. Items with the same merge key are paired in order.

Upstream: CreateThreeWayMergePatch in k8s.io/apimachinery/pkg/util/strategicpatch, and jsonmergepatch beside it.
"""

from typing import Any

from kubesim.api.errors import ApiError, InvalidError
from kubesim.api.patch import apply_json_patch, apply_merge_patch, apply_strategic_merge_patch, go_text
from kubesim.api.patch.strategic_merge_patch import DELETE_PREFIX, ORDER_PREFIX, RETAIN_KEYS
from kubesim.api.resources import Resource
from kubesim.api.schema import Node, Schema
from kubesim.api.stored import Object
from kubesim.api.wire import JSON_PATCH, MERGE_PATCH, STRATEGIC_MERGE_PATCH
from kubesim.kubectl.errors import KubectlError

PATCH_TYPES = {"json": JSON_PATCH, "merge": MERGE_PATCH, "strategic": STRATEGIC_MERGE_PATCH}


def patch_type_of(resource: Resource) -> str:
    """The patch type for a kind. Strategic merge needs a schema, which only built-in kinds have."""
    return MERGE_PATCH if resource.custom else STRATEGIC_MERGE_PATCH


def two_way(before: Object, after: Object) -> Object:
    """The patch from one object to another."""
    return three_way(before, after, before)


def three_way(original: Object, modified: Object, current: Object) -> Object:
    """The patch that applies `modified` to `current`, and removes the fields that only `original` had."""
    return _of_maps(original, modified, current, Schema.load().kind(current["apiVersion"], current["kind"]))


def _of_maps(original: Any, modified: Object, current: Object, node: Node | None, *, retains: bool = False) -> Object:
    original = original if isinstance(original, dict) else {}
    patch: Object = {name: None for name in original if name not in modified}
    for name, value in modified.items():
        if node is None and value is None and name in original and original[name] is None:
            continue  # In a custom object, only a new null removes a field.
        present = current.get(name)
        child = node.child(name) if node is not None else None
        strategies = child.patch_strategies if child is not None else ()
        if isinstance(value, dict) and isinstance(present, dict) and "replace" not in strategies:
            if inner := _of_maps(original.get(name), value, present, child, retains="retainKeys" in strategies):
                patch[name] = inner
        elif isinstance(value, list) and isinstance(present, list) and child is not None and child.merges_list:
            patch |= _of_lists(name, original.get(name) or [], value, present, child)
        elif name not in current or value != present or isinstance(value, bool) != isinstance(present, bool):
            patch[name] = value
    kept = sorted(name for name, value in modified.items() if value is not None)
    if retains and kept and (patch or any(name not in modified for name in current)):
        # Only one of its fields may be set, so the fields that the server defaulted must be removed.
        patch[RETAIN_KEYS] = kept
    return patch


def _of_lists(name: str, original: list[Any], modified: list[Any], current: list[Any], node: Node) -> Object:
    """The patch fields for one list whose items are merged."""
    key = node.merge_key
    if not key:
        patch = {
            name: [item for item in modified if item not in current],
            DELETE_PREFIX + name: [item for item in original if item not in modified],
        }
        patch[ORDER_PREFIX + name] = modified if modified != current or any(patch.values()) else []
        return {field: items for field, items in patch.items() if items}
    before, wanted, present = (_by_key(items, key) for items in (original, modified, current))
    changes = []
    for place, item in wanted.items():
        if place not in present:
            changes.append(item)
        elif inner := _of_maps(
            before.get(place), item, present[place], node.item, retains="retainKeys" in node.patch_strategies
        ):
            changes.append({**inner, key: item[key]})
    changes += [{"$patch": "delete", key: before[place][key]} for place in sorted(before) if place not in wanted]
    order = [{key: item[key]} for item in modified] if changes or list(wanted) != list(present) else []
    return {field: items for field, items in ((ORDER_PREFIX + name, order), (name, changes)) if items}


def _by_key(items: list[Any], key: str) -> dict[tuple[str, int], Object]:
    """Indexes items by merge key and occurrence, since keys can repeat: port 53 may exist for both TCP and UDP."""
    found: dict[tuple[str, int], Object] = {}
    for item in items:
        if not isinstance(item, dict) or key not in item:
            raise KubectlError(f"map: {go_text(item)} does not contain declared merge key: {key}")
        text = go_text(item[key])
        found[text, sum(other == text for other, _ in found)] = item
    return found


def conflicts(ours: Any, theirs: Any, node: Node | None) -> bool:
    """Whether two patches give one field different values."""
    if isinstance(ours, dict) and isinstance(theirs, dict):
        shared = [name for name in ours if name in theirs and not name.startswith("$")]
        return any(conflicts(ours[name], theirs[name], node and node.child(name)) for name in shared)
    if isinstance(ours, list) and isinstance(theirs, list) and node is not None and node.merges_list:
        mine, others = (_by_key(items, node.merge_key) if node.merge_key else {} for items in (ours, theirs))
        return any(conflicts(item, others[place], node.item) for place, item in mine.items() if place in others)
    return bool(ours != theirs)


def patched(obj: Object, patch: Any, patch_type: str) -> Object:
    """Applies a patch without a server."""
    gvk = obj["apiVersion"], obj["kind"]
    try:
        if patch_type != STRATEGIC_MERGE_PATCH:
            return apply_json_patch(obj, patch) if patch_type == JSON_PATCH else apply_merge_patch(obj, patch)
        if Schema.load().kind(*gvk) is not None:
            return apply_strategic_merge_patch(obj, patch, Schema.load(), gvk)
    except ApiError as error:
        why = str(error)
        if patch_type == JSON_PATCH and isinstance(error, InvalidError):  # That message is about a server.
            why = "an operation failed; check " + ", ".join(str(each.get("path", each)) for each in patch if each)
        raise KubectlError(
            f"the patch cannot be applied to {obj['kind']} {obj['metadata'].get('name')}: {why}"
        ) from None
    raise KubectlError(f"strategic merge patch is not supported for {gvk[0]}, Kind={gvk[1]} locally, try --type merge")
