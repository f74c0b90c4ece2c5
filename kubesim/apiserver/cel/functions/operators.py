"""Arithmetic, comparison, indexing and membership. `&&`, `||` and `?:` short-circuit, so logic.py evaluates them.

Upstream: cel-go common/stdlib.
"""

import math
import operator
from collections.abc import Callable, Mapping
from datetime import datetime, timedelta
from typing import Any

from kubesim.api.go_text import go_text, go_type
from kubesim.apiserver.cel.errors import EvaluationError
from kubesim.apiserver.cel.escaping import unescape
from kubesim.apiserver.cel.functions.overload import Implementation
from kubesim.apiserver.cel.functions.times import DURATION_MAX
from kubesim.apiserver.cel.values import (
    ORDERED_TYPES,
    Fields,
    KeyedList,
    Optional,
    check_overflow,
    compare,
    equal,
    is_number,
    type_of,
)


def add(left: Any, right: Any) -> Any:
    """`+` on numbers, text, lists, times."""
    if _same_numbers(left, right):
        return left + right if isinstance(left, float) else check_overflow(left + right, left)
    if isinstance(left, list) and isinstance(right, list):
        return left.merge(right) if isinstance(left, KeyedList) else left + right
    if type(left) in (str, bytes) and type(left) is type(right):
        return left + right
    if {type(left), type(right)} in ({timedelta}, {datetime, timedelta}):
        return _time_arithmetic(operator.add, left, right)
    raise _no_such_overload("_+_", left, (bytes, list))


def subtract(left: Any, right: Any) -> Any:
    """`-` on numbers and times."""
    if _same_numbers(left, right):
        return left - right if isinstance(left, float) else check_overflow(left - right, left)
    if (type(left), type(right)) in ((datetime, datetime), (datetime, timedelta), (timedelta, timedelta)):
        return _time_arithmetic(operator.sub, left, right)
    raise _no_such_overload("_-_", left)


def _time_arithmetic(operation: Implementation, left: Any, right: Any) -> Any:
    try:
        result = operation(left, right)
    except OverflowError:
        raise EvaluationError("timestamp overflow") from None
    if isinstance(result, timedelta) and abs(result) > DURATION_MAX:
        raise EvaluationError("integer overflow")
    return result


def multiply(left: Any, right: Any) -> Any:
    """`*` on numbers."""
    if not _same_numbers(left, right):
        raise _no_such_overload("_*_", left)
    return left * right if isinstance(left, float) else check_overflow(left * right, left)


def divide(left: Any, right: Any) -> Any:
    """`/`: integer division truncates toward zero."""
    if not _same_numbers(left, right):
        raise _no_such_overload("_/_", left)
    if isinstance(left, float):
        if right:
            return left / right
        return math.nan if not left or math.isnan(left) else math.copysign(math.inf, left) * math.copysign(1, right)
    if right == 0:
        raise EvaluationError("division by zero")
    quotient = abs(left) // abs(right)
    return check_overflow(quotient if (left < 0) == (right < 0) else -quotient, left)


def modulo(left: Any, right: Any) -> Any:
    """`%`: the result has the sign of the left operand."""
    if isinstance(left, float):
        raise EvaluationError("no such overload: _%_")
    if not _same_numbers(left, right):
        raise _no_such_overload("_%_", left)
    if right == 0:
        raise EvaluationError("modulus by zero")
    return check_overflow(left - right * divide(left, right), left)


def negate(value: Any) -> Any:
    """`-` before a number."""
    if isinstance(value, float | timedelta):
        return -value
    if type(value) is not int:
        raise _no_such_overload("-_", value, (bool,))
    return check_overflow(-value, value)


def index(container: Any, key: Any) -> Any:
    """`container[key]` and `container.key`. Every index that follows an optional one is optional too."""
    if isinstance(container, dict) and isinstance(key, str) and key in container and "__" not in key:
        return container[key]  # The fast path, for a name without escapes.
    found = optional_index(container, key)
    if isinstance(container, Optional):
        return found
    if found.present:
        return found.value
    problem = "index out of bounds" if isinstance(container, list | tuple) else "no such key"
    raise EvaluationError(f"{problem}: {go_text(key)}")


def optional_index(container: Any, key: Any) -> Optional:
    """`container[?key]` and `container.?key`. Null has no keys, so `has(oldObject.spec)` is false on creation."""
    if isinstance(container, dict) and isinstance(key, str) and "__" not in key:  # The fast path, as in `index`.
        return Optional(key in container, container.get(key))
    if isinstance(container, Optional):
        return optional_index(container.value, key) if container.present else container
    if not isinstance(key, str | int | float):
        raise EvaluationError(f"invalid qualifier type: {go_type(key)}")
    if isinstance(container, list | tuple):
        position = _list_position(key)
        return Optional(True, container[position]) if 0 <= position < len(container) else Optional()
    if isinstance(container, Fields) and isinstance(key, str):
        key = unescape(key)
    if isinstance(container, Mapping) and contains(key, container):
        return Optional(True, container[key])
    return Optional()


def _list_position(key: str | float) -> int:
    if not is_number(key):
        raise EvaluationError(f"unsupported index type '{type_of(key)}' in list")
    if not float(key).is_integer():
        raise EvaluationError(f"unsupported index value {key} in list")
    return int(key)


def contains(element: Any, container: Any) -> bool:
    """`element in container`."""
    if isinstance(container, Mapping) and isinstance(element, str):
        return element in container
    if isinstance(container, Mapping | list | tuple):
        return any(equal(element, one) for one in container)
    raise EvaluationError("no such overload")


def _same_numbers(left: Any, right: Any) -> bool:
    return is_number(left) and type(left) is type(right)


def _no_such_overload(name: str, left: Any, kinds: tuple[type, ...] = ()) -> EvaluationError:
    """Builds the error. As in cel-go, it omits the operator after a number, a string, a time or one of `kinds`."""
    knows = is_number(left) or isinstance(left, (str, datetime, timedelta, *kinds))
    return EvaluationError("no such overload" if knows else f"no such overload: {name}")


def _comparison(name: str, decide: Callable[[Any, Any], bool]) -> Implementation:
    def evaluate(left: Any, right: Any) -> bool:
        if type_of(left).name not in ORDERED_TYPES:
            raise _no_such_overload(name, left)
        return decide(compare(left, right), 0)

    return evaluate


COMPARISONS = {"_<_": operator.lt, "_>_": operator.gt, "_<=_": operator.le, "_>=_": operator.ge}
_NUMBERS = ("int", "uint", "double")
_PAIRS = [(one, one) for one in ORDERED_TYPES] + [(a, b) for a in _NUMBERS for b in _NUMBERS if a != b]

FUNCTIONS: tuple[tuple[str, Implementation], ...] = (
    *(
        (f"{name}({a}, {b}): bool", _comparison(name, decide))
        for name, decide in COMPARISONS.items()
        for a, b in _PAIRS
    ),
    *((f"_+_({one}, {one}): {one}", add) for one in (*_NUMBERS, "string", "bytes", "list(A)", "duration")),
    ("_+_(timestamp, duration): timestamp", add),
    ("_+_(duration, timestamp): timestamp", add),
    *((f"_-_({one}, {one}): {one}", subtract) for one in (*_NUMBERS, "duration")),
    ("_-_(timestamp, timestamp): duration", subtract),
    ("_-_(timestamp, duration): timestamp", subtract),
    *((f"_*_({one}, {one}): {one}", multiply) for one in _NUMBERS),
    *((f"_/_({one}, {one}): {one}", divide) for one in _NUMBERS),
    *((f"_%_({one}, {one}): {one}", modulo) for one in ("int", "uint")),
    *((f"-_({one}): {one}", negate) for one in ("int", "double")),
    ("_[_](list(A), int): A", index),
    ("_[_](map(A, B), A): B", index),
    ("_[_](optional_type(list(A)), int): optional_type(A)", index),
    ("_[_](optional_type(map(A, B)), A): optional_type(B)", index),
    ("@in(A, list(A)): bool", contains),
    ("@in(A, map(A, B)): bool", contains),
    ("_==_(A, A): bool", equal),
    ("_!=_(A, A): bool", lambda left, right: not equal(left, right)),
    ("!_(bool): bool", operator.not_),
    ("_?_:_(bool, A, A): A", lambda test, yes, no: yes if test else no),
    ("@not_strictly_false(bool): bool", bool),
)
