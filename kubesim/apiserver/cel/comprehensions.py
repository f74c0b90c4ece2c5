"""Evaluation of comprehensions: the loops that `all`, `exists`, `map` and `filter` expand to, and two-variable macros.

Upstream: cel-go interpreter (evalFold), ext/comprehensions.go.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from typing import Any

from kubesim.apiserver.cel.errors import CostExceededError, EvaluationError
from kubesim.apiserver.cel.scope import Evaluate, Scope
from kubesim.apiserver.cel.tree import Fold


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
    variable = node.variable
    accumulator = node.accumulator

    def gather(scope: Scope) -> Any:
        assert append is not None, "only used for append loops"
        test, element = append
        inner, names = _nested_scope(scope)
        gathered = []
        for one in _elements(elements(scope)):
            scope.step()
            names[variable] = one
            if test is None or test(inner):
                gathered.append(element(inner))
        names[accumulator] = gathered
        return result(inner)

    def loop(scope: Scope) -> Any:
        inner, names = _nested_scope(scope)
        values = _elements(elements(scope))
        names[accumulator] = start(scope)
        for one in values:
            scope.step()
            names[variable] = one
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


def _elements(container: Any) -> list[Any]:
    if isinstance(container, Mapping):
        return list(container)
    if isinstance(container, list | tuple):
        return list(container)
    raise EvaluationError("no such overload")


def _pairs(container: Any) -> Iterator[tuple[Any, Any]]:
    if isinstance(container, Mapping):
        return iter(list(container.items()))
    return enumerate(_elements(container))


def two_variable_comprehension(
    macro: str, elements: Evaluate, names: tuple[str, str], test: Evaluate | None, body: Evaluate
) -> Evaluate:
    """Builds a two-variable comprehension."""
    key_name, value_name = names

    def turns(scope: Scope) -> Iterator[tuple[Any, Callable[[Evaluate], Any]]]:
        inner, bound = _nested_scope(scope)
        for key, value in _pairs(elements(scope)):
            scope.step()
            bound[key_name] = key
            bound[value_name] = value
            if test is None or test(inner):
                yield key, lambda what: what(inner)

    def quantify(scope: Scope) -> bool:
        decided_by = macro == "exists"
        failure: EvaluationError | None = None
        for _, value_of in turns(scope):
            try:
                if value_of(body) is decided_by:
                    return macro == "exists"
            except CostExceededError:
                raise
            except EvaluationError as error:
                failure = error
        if failure is not None:
            raise failure
        return not decided_by

    def transform(scope: Scope) -> Any:
        if macro == "transformList":
            return [value_of(body) for _, value_of in turns(scope)]
        if macro == "transformMap":
            return {key: value_of(body) for key, value_of in turns(scope)}
        result: dict[Any, Any] = {}
        for _, value_of in turns(scope):
            for key, value in value_of(body).items():
                if key in result:
                    raise EvaluationError(f"insert failed: key '{key}' already exists")
                result[key] = value
        return result

    if macro in ("existsOne", "exists_one"):
        return lambda scope: sum(1 for _, value_of in turns(scope) if value_of(body) is True) == 1
    return quantify if macro in ("all", "exists") else transform
