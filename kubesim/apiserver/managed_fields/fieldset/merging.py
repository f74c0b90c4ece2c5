"""Checks an applied configuration, merges it into an object, and removes what is no longer applied.

Upstream: sigs.k8s.io/structured-merge-diff/v6/typed, merge.go and remove.go.
"""

from __future__ import annotations

from typing import Any

from kubesim.api.go_text import go_text, go_type
from kubesim.api.schema.node import BOOL, BYTES, FLOAT, INT32, INT64, LIST, MAP, MICRO_TIME, OBJECT, STRING, TIME, Node
from kubesim.apiserver.managed_fields.fieldset.comparing import item_element
from kubesim.apiserver.managed_fields.fieldset.elements import (
    TypedError,
    TypeNode,
    child_of,
    element_text,
    field_element,
    is_associative_list,
    is_declared,
    is_granular_map,
    item_of,
)
from kubesim.apiserver.managed_fields.fieldset.sets import FieldSet, is_member

_ABSENT = object()


def merge(node: TypeNode, live: Any, config: Any) -> Any:
    """`live` with everything that `config` says. Nothing is removed; what does not change is shared."""
    if is_associative_list(node) and (live or config) and type(live or config) is list:
        assert node is not None
        return _merge_lists(node, live or [], config or [])
    if is_granular_map(node) and type(live) is dict and (type(config) is dict or config is None) and live:
        return _merge_maps(node, live, config or {})
    return config


def remove_items(node: TypeNode, value: Any, fields: FieldSet) -> Any:
    """The value without the members of a set. An atomic part that has members below it goes as a whole."""
    if type(value) is list and node is not None:
        if not value or not is_associative_list(node):
            return None
        return _remove_from_list(node, value, fields)
    if type(value) is list:
        return None
    if type(value) is dict:
        if not value or not is_granular_map(node):
            return None
        return _remove_from_map(node, value, fields)
    return value


def _merge_maps(node: TypeNode, live: dict[str, Any], config: dict[str, Any]) -> dict[str, Any]:
    result = live
    for name, part in config.items():
        before = live.get(name, _ABSENT)
        made = part if before is _ABSENT else merge(child_of(node, name), before, part)
        if made is before:
            continue
        if result is live:
            result = dict(live)
        result[name] = made
    return result


def _merge_lists(node: Node, live: list[Any], config: list[Any]) -> list[Any]:
    """Items that both have come in the order of the configuration, others where they are."""
    befores = [item_element(node, index, item) for index, item in enumerate(live)]
    afters = [item_element(node, index, item) for index, item in enumerate(config)]
    wanted = dict(zip(afters, config, strict=True))
    there: dict[str, Any] = {}
    for element, item in zip(befores, live, strict=True):
        there[element] = None if element in there else item  # Duplicates are not merged into.
    item_type = item_of(node)
    shared = [element for element in afters if element in there]
    result: list[Any] = []
    done: set[str] = set()
    left = right = turn = 0

    def take(element: str) -> None:
        done.add(element)
        before = there.get(element)
        result.append(wanted[element] if before is None else merge(item_type, before, wanted[element]))

    while left < len(befores) or right < len(afters):
        following = shared[turn] if turn < len(shared) else None
        if left < len(befores) and right < len(afters):
            if befores[left] == afters[right]:
                take(befores[left])
                left = left + 1
                right = right + 1
                turn = turn + 1
                continue
            if befores[left] in wanted and following is not None and following != befores[left]:
                left += 1
                continue
        if left < len(befores):
            if befores[left] not in wanted:
                result.append(live[left])
                left += 1
                continue
            if befores[left] in done:
                left += 1
        if right < len(afters):
            take(afters[right])
            turn += following == afters[right]
            right += 1
    return live if len(result) == len(live) and all(map(_is, result, live)) else result


def _is(one: Any, other: Any) -> bool:
    return one is other


def _remove_from_list(node: Node, items: list[Any], fields: FieldSet) -> list[Any] | None:
    result: list[Any] = []
    item_type = item_of(node)
    for index, item in enumerate(items):
        below = fields.get(item_element(node, index, item))
        if below is None:
            result.append(item)
        elif not is_member(below):
            result.append(remove_items(item_type, item, below))
    return result or None


def _remove_from_map(node: TypeNode, value: dict[str, Any], fields: FieldSet) -> dict[str, Any] | None:
    result: dict[str, Any] = {}
    for name, part in value.items():
        below = fields.get(field_element(name))
        if below is None:
            result[name] = part
        elif not is_member(below):
            result[name] = remove_items(child_of(node, name), part, below)
    return result or None


# -- validating ----------------------------------------------------------------------------------------
# Whether an applied configuration fits its type, in upstream's words, which are those of Go's %v and %#v.
#
# Upstream: sigs.k8s.io/structured-merge-diff/v6/typed/validate.go.

NUMBERS = (INT32, INT64, FLOAT)
TIMES = (TIME, MICRO_TIME)


def validate(node: TypeNode, value: Any) -> None:
    """TypedError with everything that is wrong."""
    problems = _problems(node, value)
    if len(problems) == 1:
        raise TypedError(_line(problems[0]))
    if problems:
        raise TypedError("\n".join(["errors:", *(f"  {_line(problem)}" for problem in problems)]))


Problem = tuple[str, str]  # Where, and what.


def _line(problem: Problem) -> str:
    where, what = problem
    return f"{where}: {what}" if where else what


def _problems(node: TypeNode, value: Any) -> list[Problem]:
    if node is None or value is None:
        return []
    if node.kind in (OBJECT, MAP):
        if type(value) is not dict:
            return [("", f"expected map, got {_pointer(value)}")]
        return _map_problems(node, value)
    if node.kind == LIST:
        if type(value) is not list:
            return [("", f"expected list, got {_pointer(value)}")]
        return _list_problems(node, value)
    return _scalar_problems(node.kind, value)


def _map_problems(node: Node, value: dict[str, Any]) -> list[Problem]:
    problems: list[Problem] = []
    for name, part in value.items():
        prefix = element_text(field_element(name))
        if not is_declared(node, name) and node.item is None and not node.preserves_unknown:
            return [*problems, (prefix, "field not declared in schema")]
        problems += [(prefix + where, what) for where, what in _problems(child_of(node, name), part)]
    return problems


def _list_problems(node: Node, items: list[Any]) -> list[Problem]:
    problems: list[Problem] = []
    seen: set[str] = set()
    item = item_of(node)
    for index, part in enumerate(items):
        prefix = f"[{index}]"
        if is_associative_list(node):
            try:
                element = item_element(node, index, part)
            except TypedError as error:
                return [*problems, ("", str(error).removeprefix(": "))]
            prefix = element_text(element)
            if element in seen:
                problems.append(("", f"duplicate entries for key {prefix}"))
            seen.add(element)
        problems += [(prefix + where, what) for where, what in _problems(item, part)]
    return problems


def _scalar_problems(kind: str, value: Any) -> list[Problem]:
    if kind in NUMBERS:
        if type(value) in (int, float):
            return []
        return [("", f"expected numeric (int or float), got {go_type(value)}")]
    if kind in (STRING, BYTES):
        return [] if type(value) is str else [("", f"expected string, got {_value_struct(value)}")]
    if kind == BOOL:
        return [] if type(value) is bool else [("", f"expected boolean, got {_pointer(value)}")]
    if kind in TIMES and type(value) in (dict, list):
        return [("", f"expected any scalar, got {_pointer(value)}")]
    return []


def _pointer(value: Any) -> str:
    """`%v` of upstream's value, which is a pointer to a struct with one field."""
    return f"&{{{go_text(value)}}}"


def _value_struct(value: Any) -> str:
    """`%#v` of the same."""
    return f"&value.valueUnstructured{{Value:{_syntax(value)}}}"


def _syntax(value: Any) -> str:
    """`%#v` of a plain value."""
    if isinstance(value, dict):
        pairs = (f'"{name}":{_syntax(value[name])}' for name in sorted(value))
        return f"map[string]interface {{}}{{{', '.join(pairs)}}}"
    if isinstance(value, list):
        return f"[]interface {{}}{{{', '.join(map(_syntax, value))}}}"
    if isinstance(value, str):
        return f'"{value}"'
    return "interface {}(nil)" if value is None else go_text(value)
