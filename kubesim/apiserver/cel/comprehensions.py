"""Evaluation of comprehensions: the loops that macros such as `all`, `map` and `filter` expand to.

Upstream: cel-go interpreter (evalFold).
"""

from collections.abc import Iterator, Mapping
from typing import Any

from kubesim.apiserver.cel.errors import CostExceededError, EvaluationError
from kubesim.apiserver.cel.logic import require_bool
from kubesim.apiserver.cel.scope import Evaluate, Scope
from kubesim.apiserver.cel.tree import Fold
from kubesim.apiserver.cel.values import type_of


def fold(
    node: Fold,
    elements: Evaluate,
    start: Evaluate,
    condition: Evaluate,
    step: Evaluate,
    result: Evaluate,
    append: tuple[Evaluate | None, Evaluate] | None,
) -> Evaluate:
    """Builds a comprehension. `append` is (test, element) for a loop that only appends to a list."""
    accumulator = node.accumulator

    def gather(scope: Scope) -> Any:
        assert append is not None, "only used for append loops"
        test, element = append
        inner, names = _nested_scope(scope)
        gathered = []
        for one in _iterations(node, elements(scope)):
            scope.step()
            names.update(one)
            if test is None or require_bool(test(inner)):
                gathered.append(element(inner))
        names[accumulator] = gathered
        return result(inner)

    def loop(scope: Scope) -> Any:
        inner, names = _nested_scope(scope)
        values = _iterations(node, elements(scope))
        names[accumulator] = start(scope)
        for one in values:
            scope.step()
            names.update(one)
            if not condition(inner):
                break
            try:
                names[accumulator] = step(inner)
            except CostExceededError:
                raise
            except EvaluationError as error:
                names[accumulator] = _FailedAccumulator(error)
        return _unwrap(result(inner))

    return loop if append is None else gather


class _FailedAccumulator:
    """An accumulator that holds an error. A later element can still determine the result."""

    __slots__ = ("error",)

    def __init__(self, error: EvaluationError) -> None:
        self.error = error


def _unwrap(found: Any) -> Any:
    if isinstance(found, _FailedAccumulator):
        raise found.error
    return found


def _nested_scope(scope: Scope) -> tuple[Scope, dict[str, Any]]:
    names: dict[str, Any] = _LoopVariables(scope.names)
    return Scope(names, scope.budget), names


class _LoopVariables(dict[str, Any]):
    """The variables of a loop, which shadow the outer ones. Reading a failed accumulator raises its error."""

    __slots__ = ("_outer",)

    def __init__(self, outer: Mapping[str, Any]) -> None:
        super().__init__()
        self._outer = outer

    def __getitem__(self, name: str) -> Any:
        if name in self:
            return _unwrap(super().__getitem__(name))
        return self._outer[name]

    def get(self, name: str, default: Any = None) -> Any:
        try:
            return self[name]
        except KeyError:
            return default


def _iterations(node: Fold, container: Any) -> Iterator[dict[str, Any]]:
    """The values of the loop's variables in each iteration."""
    if not isinstance(container, Mapping | list | tuple):
        go_type = type_of(container).name.removesuffix("_type").title()
        raise EvaluationError(f"got 'types.{go_type}', expected iterable type")
    if not node.key_variable:
        return ({node.variable: element} for element in container)
    pairs = container.items() if isinstance(container, Mapping) else enumerate(container)
    return ({node.key_variable: key, node.variable: value} for key, value in pairs)
