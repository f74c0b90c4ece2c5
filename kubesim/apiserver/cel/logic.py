"""The logical operators, `?:`, and `or` and `orValue` of optionals, which can skip an operand or ignore its error.

Upstream: cel-go interpreter/interpretable.go.
"""

from collections.abc import Callable
from functools import partial
from typing import Any

from kubesim.apiserver.cel.errors import CostExceededError, EvaluationError
from kubesim.apiserver.cel.scope import Evaluate, Scope
from kubesim.apiserver.cel.values import Optional


def require_bool(value: object) -> bool:
    """Returns a condition's value. The type checker also allows dyn, which can be anything."""
    if not isinstance(value, bool):
        raise EvaluationError("no such overload")
    return value


def _and(left: Evaluate, right: Evaluate) -> Evaluate:
    return _logic(left, right, decided_by=False)


def _or(left: Evaluate, right: Evaluate) -> Evaluate:
    return _logic(left, right, decided_by=True)


def _logic(left: Evaluate, right: Evaluate, *, decided_by: bool) -> Evaluate:
    """Builds `&&` or `||`. Either operand can determine the result, even if the other one fails."""

    def evaluate(scope: Scope) -> bool:
        failure: EvaluationError | None = None
        for side in (left, right):
            try:
                value = require_bool(side(scope))
            except CostExceededError:
                raise
            except EvaluationError as error:
                failure = failure or error
                continue
            if value is decided_by:
                return decided_by
        if failure is not None:
            raise failure
        return not decided_by

    return evaluate


def _conditional(test: Evaluate, yes: Evaluate, no: Evaluate) -> Evaluate:
    return lambda scope: yes(scope) if require_bool(test(scope)) else no(scope)


def _not(operand: Evaluate) -> Evaluate:
    return lambda scope: not require_bool(operand(scope))


def _optional_or(optional: Evaluate, default: Evaluate, *, unwraps: bool) -> Evaluate:
    def evaluate(scope: Scope) -> Any:
        found = optional(scope)
        if not isinstance(found, Optional):
            return found
        if not found.present:
            return default(scope)
        return found.value if unwraps else found

    return evaluate


def _not_strictly_false(operand: Evaluate) -> Evaluate:
    """Builds a loop condition that is true unless the operand is false. An error does not stop the loop."""

    def evaluate(scope: Scope) -> bool:
        try:
            return operand(scope) is not False
        except CostExceededError:
            raise
        except EvaluationError:
            return True

    return evaluate


LAZY: dict[str, Callable[..., Evaluate]] = {
    "_&&_": _and,
    "_||_": _or,
    "_?_:_": _conditional,
    "!_": _not,
    "or": partial(_optional_or, unwraps=False),
    "orValue": partial(_optional_or, unwraps=True),
    "@not_strictly_false": _not_strictly_false,
}
