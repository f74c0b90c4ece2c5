"""A compiled expression."""

from collections.abc import Callable, Mapping, Sequence
from typing import TYPE_CHECKING, Any, NamedTuple

from kubesim.apiserver.cel.errors import EvaluationError
from kubesim.apiserver.cel.functions import Overload, overloads
from kubesim.apiserver.cel.schema_values import unstructured_to_value
from kubesim.apiserver.cel.scope import Budget, Evaluate, Scope
from kubesim.apiserver.cel.types import Type, unwrap_optional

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

    __slots__ = ("_evaluate", "_schemas", "checked", "expression", "result_type")

    def __init__(
        self, expression: str, checked: CheckedExpression, evaluate: Evaluate, variables: Mapping[str, Type]
    ) -> None:
        self.checked = checked
        self.expression = expression
        self.result_type = checked.type_of(checked.tree)
        self._evaluate = evaluate
        declared = {name: unwrap_optional(type_).schema for name, type_ in variables.items()}
        self._schemas = {name: schema for name, schema in declared.items() if schema and name in expression}

    def convert(self, name: str, value: Any) -> Any:
        """Converts a variable's value ahead of `evaluate`, so that programs with the same schema can share it."""
        return unstructured_to_value(value, self._schemas.get(name))

    def evaluate(self, bindings: Mapping[str, Any], budget: Budget | None = None) -> Any:
        """Returns the value, or raises EvaluationError. One call costs at most COST_MAX; calls can share a budget."""
        if self._schemas:
            bindings = {name: unstructured_to_value(value, self._schemas.get(name)) for name, value in bindings.items()}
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
    expression: str,
    variables: Mapping[str, Type],
    structs: Mapping[str, Type] | None = None,
    *,
    is_stored: bool = False,
) -> Program:
    """Compiles an expression with the declared variables. Raises CompileError if it is invalid.

    `structs` are the types that may be written as `Name{field: value}`. An expression that `is_stored` may have been
    accepted by a less strict release, so its types are only checked when it is evaluated.
    """
    # Imported lazily: most clusters have no CEL expressions.
    from kubesim.apiserver.cel.checker import Checker
    from kubesim.apiserver.cel.evaluator import Planner
    from kubesim.apiserver.cel.parser import parse, recursion_limit_error
    from kubesim.apiserver.cel.validators import validate

    tree, source = parse(expression)
    try:
        checker = Checker(variables, overloads(), structs or {})
        errors = checker.check(tree)
        checked = CheckedExpression(tree, checker.type_of, checker.matched_overloads)
        if not is_stored:
            source.raise_errors(errors or validate(tree, checker.type_of, expression))
        return Program(expression, checked, Planner(variables, checked.overloads).plan(tree), variables)
    except RecursionError:
        raise recursion_limit_error(source) from None
