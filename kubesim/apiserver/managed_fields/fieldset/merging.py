"""Merges an applied configuration into an object, and removes fields that are no longer applied.

A map or list that loses its last item becomes empty, as in Kubernetes v1.36.2. In v1.34, it becomes null.

Upstream: sigs.k8s.io/structured-merge-diff/v6/typed, merge.go and remove.go.
"""

from operator import is_
from typing import Any

from kubesim.api.schema.node import Node
from kubesim.apiserver.managed_fields.fieldset.comparing import item_element
from kubesim.apiserver.managed_fields.fieldset.elements import (
    TypeNode,
    child_of,
    field_element,
    is_associative_list,
    is_granular_map,
    item_of,
)
from kubesim.apiserver.managed_fields.fieldset.sets import FieldSet, is_member

_ABSENT = object()


def merge(node: TypeNode, live: Any, config: Any) -> Any:
    """Returns `live` with all values of `config`. Nothing is removed, and unchanged values are shared."""
    if is_associative_list(node) and (live or config) and type(live or config) is list:
        assert node is not None
        return _merge_lists(node, live or [], config or [])
    if is_granular_map(node) and type(live) is dict and (type(config) is dict or config is None) and live:
        return _merge_maps(node, live, config or {})
    return config


def remove_items(node: TypeNode, value: Any, fields: FieldSet) -> Any:
    """Returns the value without the members of a set. An atomic value with members below it becomes empty."""
    if type(value) is list:
        if node is None or not is_associative_list(node):
            return []
        return _remove_from_list(node, value, fields)
    if type(value) is dict:
        return _remove_from_map(node, value, fields) if is_granular_map(node) else {}
    return value


def _merge_maps(node: TypeNode, live: dict[str, Any], config: dict[str, Any]) -> dict[str, Any]:
    result = live
    for name, part in config.items():
        before = live.get(name, _ABSENT)
        updated = part if before is _ABSENT else merge(child_of(node, name), before, part)
        if updated is before:
            continue
        if result is live:
            result = dict(live)
        result[name] = updated
    return result


def _merge_lists(node: Node, live: list[Any], config: list[Any]) -> list[Any]:
    """Merges associative lists. Shared items follow the configuration's order; the others keep their position."""
    old_items = [item_element(node, index, item) for index, item in enumerate(live)]
    new_items = [item_element(node, index, item) for index, item in enumerate(config)]
    desired = dict(zip(new_items, config, strict=True))
    live_by_element: dict[str, Any] = {}
    for element, item in zip(old_items, live, strict=True):
        live_by_element[element] = None if element in live_by_element else item  # Duplicates are not merged into.
    item_type = item_of(node)
    shared = [element for element in new_items if element in live_by_element]
    result: list[Any] = []
    done: set[str] = set()
    left = right = turn = 0

    def take(element: str) -> None:
        done.add(element)
        before = live_by_element.get(element)
        result.append(desired[element] if before is None else merge(item_type, before, desired[element]))

    while left < len(old_items) or right < len(new_items):
        following = shared[turn] if turn < len(shared) else None
        if left < len(old_items) and right < len(new_items):
            if old_items[left] == new_items[right]:
                take(old_items[left])
                left += 1
                right += 1
                turn += 1
                continue
            if old_items[left] in desired and following is not None and following != old_items[left]:
                left += 1
                continue
        if left < len(old_items):
            if old_items[left] not in desired:
                result.append(live[left])
                left += 1
                continue
            if old_items[left] in done:
                left += 1
        if right < len(new_items):
            take(new_items[right])
            if following == new_items[right]:
                turn += 1
            right += 1
    return live if len(result) == len(live) and all(map(is_, result, live, strict=True)) else result


def _remove_from_list(node: Node, items: list[Any], fields: FieldSet) -> list[Any]:
    result: list[Any] = []
    item_type = item_of(node)
    for index, item in enumerate(items):
        below = fields.get(item_element(node, index, item))
        if below is None:
            result.append(item)
        elif not is_member(below):
            result.append(remove_items(item_type, item, below))
    return result


def _remove_from_map(node: TypeNode, value: dict[str, Any], fields: FieldSet) -> dict[str, Any]:
    result: dict[str, Any] = {}
    for name, part in value.items():
        below = fields.get(field_element(name))
        if below is None:
            result[name] = part
        elif not is_member(below):
            result[name] = remove_items(child_of(node, name), part, below)
    return result
