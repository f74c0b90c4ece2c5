"""Optional values: optional.of, orValue and related functions. Upstream: cel-go cel/library.go (OptionalTypes)."""

from collections.abc import Sequence
from datetime import UTC, datetime
from typing import Any

from kubesim.apiserver.cel.errors import EvaluationError
from kubesim.apiserver.cel.functions.operators import optional_index
from kubesim.apiserver.cel.functions.overload import Implementation
from kubesim.apiserver.cel.values import Optional


def _value(optional: Optional) -> Any:
    if not optional.present:
        raise EvaluationError("optional.none() dereference")
    return optional.value


def _of_non_zero(value: Any) -> Optional:
    is_zero = not value or value == datetime(1, 1, 1, tzinfo=UTC)
    return Optional() if is_zero else Optional(True, value)


def _unwrap(optionals: Sequence[Any]) -> list[Any]:
    if not all(isinstance(each, Optional) for each in optionals):
        raise EvaluationError("no such overload: optional.unwrap")
    return [each.value for each in optionals if each.present]


FUNCTIONS: tuple[tuple[str, Implementation], ...] = (
    ("_[?_](list(A), int): optional_type(A)", optional_index),
    ("_[?_](map(A, B), A): optional_type(B)", optional_index),
    ("_[?_](optional_type(list(A)), int): optional_type(A)", optional_index),
    ("_[?_](optional_type(map(A, B)), A): optional_type(B)", optional_index),
    ("optional.of(A): optional_type(A)", lambda value: Optional(True, value)),
    ("optional.ofNonZeroValue(A): optional_type(A)", _of_non_zero),
    ("list(A)::first(): optional_type(A)", lambda items: Optional(True, items[0]) if items else Optional()),
    ("list(A)::last(): optional_type(A)", lambda items: Optional(True, items[-1]) if items else Optional()),
    ("list(optional_type(A))::unwrapOpt(): list(A)", _unwrap),
    ("optional.unwrap(list(optional_type(A))): list(A)", _unwrap),
    ("optional.none(): optional_type(A)", Optional),
    ("optional_type(A)::hasValue(): bool", lambda optional: optional.present),
    ("optional_type(A)::value(): A", _value),
    ("optional_type(A)::or(optional_type(A)): optional_type(A)", lambda one, other: one if one.present else other),
    ("optional_type(A)::orValue(A): A", lambda one, other: one.value if one.present else other),
)
