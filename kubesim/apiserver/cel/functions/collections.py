"""Lists and sets: sum, min, indexOf, sets.contains, sort, slice.

Upstream: k8s.io/apiserver/pkg/cel/library/lists.go, cel-go ext/{lists,sets,comprehensions}.go.
"""

from collections.abc import Mapping, Sequence
from datetime import timedelta
from functools import cmp_to_key, partial, reduce
from itertools import pairwise
from typing import Any

from kubesim.api.go_text import go_text
from kubesim.apiserver.cel.errors import EvaluationError
from kubesim.apiserver.cel.functions.operators import add
from kubesim.apiserver.cel.functions.overload import Implementation
from kubesim.apiserver.cel.values import ORDERED_TYPES, UInt, compare, equal, type_of

RANGE_MAX = 100_000
_ZEROS = {"int": 0, "uint": UInt(0), "double": 0.0, "duration": timedelta()}


def _sum(elements: Sequence[Any], zero: Any) -> Any:
    return reduce(add, elements, zero)


def _extreme(choose: Implementation, elements: Sequence[Any]) -> Any:
    if not elements:
        raise EvaluationError(f"{choose.__name__} called on empty list")
    return choose(elements, key=cmp_to_key(compare))


def _is_sorted(elements: Sequence[Any]) -> bool:
    return all(compare(before, after) <= 0 for before, after in pairwise(elements))


def _index_of(elements: Sequence[Any], wanted: Any) -> int:
    return next((at for at, element in enumerate(elements) if equal(element, wanted)), -1)


def _last_index_of(elements: Sequence[Any], wanted: Any) -> int:
    return next((at for at in reversed(range(len(elements))) if equal(elements[at], wanted)), -1)


def _has_all(those: Sequence[Any], these: Sequence[Any]) -> bool:
    return all(_index_of(those, one) >= 0 for one in these)


def _slice(elements: Sequence[Any], start: int, end: int) -> list[Any]:
    if start < 0 or end < 0:
        raise EvaluationError(f"cannot slice({start}, {end}), negative indexes not supported")
    if start > end:
        raise EvaluationError(f"cannot slice({start}, {end}), start index must be less than or equal to end index")
    if end > len(elements):
        raise EvaluationError(f"cannot slice({start}, {end}), list is length {len(elements)}")
    return list(elements[start:end])


def _flatten(elements: Sequence[Any], depth: int = 1) -> list[Any]:
    if depth < 0:
        raise EvaluationError("level must be non-negative")
    flat: list[Any] = []
    for element in elements:
        flat += _flatten(element, depth - 1) if isinstance(element, list | tuple) and depth > 0 else [element]
    return flat


def _distinct(elements: Sequence[Any]) -> list[Any]:
    found: list[Any] = []
    for element in elements:
        if _index_of(found, element) < 0:
            found.append(element)
    return found


def sort(elements: Sequence[Any], keys: Sequence[Any] | None = None) -> list[Any]:
    """Sorts the elements by their values, or by the corresponding `keys`."""
    by = elements if keys is None else keys
    if by and type_of(by[0]).name not in ORDERED_TYPES:
        raise EvaluationError("list elements must be comparable")
    if len(set(map(type, by))) > 1:
        raise EvaluationError("list elements must have the same type")
    return [elements[at] for at in sorted(range(len(elements)), key=lambda at: by[at])]


def _insert(accumulator: dict[Any, Any], entries: Mapping[Any, Any]) -> dict[Any, Any]:
    """Adds entries in place to the map that `transformMap` or `transformMapEntry` is building."""
    for key, value in entries.items():
        if key in accumulator:
            raise EvaluationError(f"insert failed: key {go_text(key)} already exists")
        accumulator[key] = value
    return accumulator


def _range(size: int) -> list[int]:
    if size > RANGE_MAX:
        raise EvaluationError(f"lists.range({size}): at most {RANGE_MAX}")
    return list(range(size))


FUNCTIONS: tuple[tuple[str, Implementation], ...] = (
    *((f"list({one})::sum(): {one}", partial(_sum, zero=zero)) for one, zero in _ZEROS.items()),
    *((f"list({one})::min(): {one}", partial(_extreme, min)) for one in ORDERED_TYPES),
    *((f"list({one})::max(): {one}", partial(_extreme, max)) for one in ORDERED_TYPES),
    *((f"list({one})::isSorted(): bool", _is_sorted) for one in ORDERED_TYPES),
    ("list(A)::indexOf(A): int", _index_of),
    ("list(A)::lastIndexOf(A): int", _last_index_of),
    ("sets.contains(list(A), list(A)): bool", _has_all),
    ("sets.equivalent(list(A), list(A)): bool", lambda one, other: _has_all(one, other) and _has_all(other, one)),
    ("sets.intersects(list(A), list(A)): bool", lambda one, other: any(_index_of(other, x) >= 0 for x in one)),
    ("list(A)::slice(int, int): list(A)", _slice),
    ("list(list(A))::flatten(): list(A)", _flatten),
    ("list(A)::flatten(int): list(dyn)", _flatten),
    ("list(A)::distinct(): list(A)", _distinct),
    ("list(A)::reverse(): list(A)", lambda elements: list(reversed(elements))),
    *((f"list({one})::sort(): list({one})", sort) for one in ORDERED_TYPES),
    *((f"list(A)::@sortByAssociatedKeys(list({one})): list(A)", sort) for one in ORDERED_TYPES),
    ("lists.range(int): list(int)", _range),
    ("cel.@mapInsert(map(A, B), map(A, B)): map(A, B)", _insert),
    ("cel.@mapInsert(map(A, B), A, B): map(A, B)", lambda accumulator, key, value: _insert(accumulator, {key: value})),
)
