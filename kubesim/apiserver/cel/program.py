"""A compiled expression."""

from __future__ import annotations

import base64
import binascii
from collections.abc import Callable, Mapping, Sequence
from typing import TYPE_CHECKING, Any, NamedTuple

from kubesim.apiserver.cel.errors import EvaluationError
from kubesim.apiserver.cel.escaping import unescape
from kubesim.apiserver.cel.functions import Overload, overloads
from kubesim.apiserver.cel.functions.times import parse_duration, parse_timestamp
from kubesim.apiserver.cel.scope import Budget, Evaluate, Scope
from kubesim.apiserver.cel.types import BYTES, DURATION, TIMESTAMP, Type

if TYPE_CHECKING:
    from kubesim.apiserver.cel.tree import Node

COST_MAX = 1_000_000  # Upstream's PerCallLimit.


class CheckedExpression(NamedTuple):
    """A syntax tree with the type of each node, and the overloads that match each call, by the call's `id`."""

    tree: Node
    type_of: Callable[[Node], Type]
    overloads: Mapping[int, Sequence[Overload]]


class Program:
    """A compiled expression. `result_type` is its inferred type."""

    __slots__ = ("_converters", "_evaluate", "checked", "expression", "result_type")

    def __init__(
        self, expression: str, checked: CheckedExpression, evaluate: Evaluate, variables: Mapping[str, Type]
    ) -> None:
        self.checked = checked
        self.expression = expression
        self.result_type = checked.type_of(checked.tree)
        self._evaluate = evaluate
        # Variables that contain timestamps, durations or bytes, which are strings in JSON.
        self._converters = {name: type_ for name, type_ in variables.items() if _needs_conversion(type_)}

    def evaluate(self, bindings: Mapping[str, Any], budget: Budget | None = None) -> Any:
        """Returns the value, or raises EvaluationError. One call costs at most COST_MAX; calls can share a budget."""
        if self._converters:
            bindings = {
                name: _convert_json(value, self._converters[name]) if name in self._converters else value
                for name, value in bindings.items()
            }
        shared = budget or Budget(COST_MAX)
        limit = min(COST_MAX, shared.left)
        call = Budget(limit)
        try:
            return self._evaluate(Scope(bindings, call))
        except RecursionError:
            raise EvaluationError("the expression is nested too deeply") from None
        finally:
            shared.left -= limit - call.left


def compile(  # noqa: A001 (what cel-go calls it)
    expression: str, variables: Mapping[str, Type], structs: Mapping[str, Type] | None = None
) -> Program:
    """Compiles an expression with the declared variables. Raises CompileError if it is invalid.

    `structs` are the types that may be written as `Name{field: value}`.
    """
    # Imported lazily: most clusters have no CEL expressions.
    from kubesim.apiserver.cel.checker import Checker
    from kubesim.apiserver.cel.evaluator import Planner
    from kubesim.apiserver.cel.parser import parse, recursion_limit_error

    tree, source = parse(expression)
    try:
        checker = Checker(source, variables, overloads(), structs or {})
        checker.check(tree)
        checked = CheckedExpression(tree, checker.type_of, checker.matched_overloads)
        return Program(expression, checked, Planner(variables, overloads()).plan(tree), variables)
    except RecursionError:
        raise recursion_limit_error(source) from None


def _needs_conversion(type_: Type) -> bool:
    if type_ in (TIMESTAMP, DURATION, BYTES):
        return True
    return any(map(_needs_conversion, type_.params)) or any(map(_needs_conversion, (type_.fields or {}).values()))


def _convert_json(value: Any, type_: Type) -> Any:
    """Converts JSON to its declared type, such as a date-time to a timestamp. Invalid values are left unchanged."""
    if isinstance(value, str) and type_ in (TIMESTAMP, DURATION, BYTES):
        return _from_text(value, type_)
    if isinstance(value, list) and type_.name == "list":
        return [_convert_json(one, type_.params[0]) for one in value]
    if isinstance(value, dict) and type_.name == "map":
        return {key: _convert_json(one, type_.params[1]) for key, one in value.items()}
    if isinstance(value, dict) and type_.fields is not None:
        by_name = {unescape(name): field for name, field in type_.fields.items()}
        return {key: _convert_json(one, by_name[key]) if key in by_name else one for key, one in value.items()}
    return value


def _from_text(text: str, type_: Type) -> Any:
    try:
        if type_ == BYTES:
            return base64.b64decode(text)
        if type_ == DURATION:
            return parse_duration(text)
        return parse_timestamp(text if "T" in text.upper() else f"{text}T00:00:00Z")
    except (EvaluationError, binascii.Error):
        return text
