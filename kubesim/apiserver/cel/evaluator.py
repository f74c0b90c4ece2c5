"""The CEL evaluator: turns a syntax tree into a Python function once, which is then called for every object.

Each variable and each loop iteration costs one step, and a call costs more for larger arguments. Evaluation stops at
the cost limit. Upstream computes costs slightly differently (cel-go interpreter/runtimecost.go), so an expensive
expression fails at a similar point, but not the same one.

Upstream: cel-go interpreter/{planner,interpretable}.go.
"""

from collections.abc import Callable, Mapping, Sequence
from functools import partial
from typing import Any

from kubesim.apiserver.cel.comprehensions import fold
from kubesim.apiserver.cel.errors import EvaluationError
from kubesim.apiserver.cel.functions import Overload, overloads
from kubesim.apiserver.cel.functions.operators import COMPARISONS, index, optional_index
from kubesim.apiserver.cel.logic import LAZY
from kubesim.apiserver.cel.names import TYPE_NAMES, qualified_name, resolve_call
from kubesim.apiserver.cel.scope import Evaluate, Scope
from kubesim.apiserver.cel.tree import Call, Constant, Fold, Ident, ListNode, Node, Select, Struct
from kubesim.apiserver.cel.types import Type
from kubesim.apiserver.cel.values import Literal, Optional, type_of

# These operators raise their own errors for unsupported operands.
_OPERATORS = frozenset(
    ("_+_", "_-_", "_*_", "_/_", "_%_", "-_", "_==_", "_!=_", "@in", "_[_]", "_[?_]", *COMPARISONS)
)  # fmt: skip
# The error of any other function lists the types of its arguments.
_OVERLOAD_ERRORS = {
    **dict.fromkeys(("contains", "startsWith", "endsWith", "matches"), "no such overload"),
    "size": "no such overload: size",
}
# An expression can afford two authorization checks.
_FIXED_COSTS = {"check": 350_000, "size": 1, "_[_]": 1, "_[?_]": 1}
_SIZED = (str, bytes, list, tuple)
# These functions are charged for every pair of items.
_PAIR_COSTS = {
    "sets.contains": 1, "sets.intersects": 1, "sets.equivalent": 2, "distinct": 2, "sort": 2,
    "@sortByAssociatedKeys": 2,
}  # fmt: skip


class Planner:
    """Turns nodes into functions. `names` are the declared variables, which can be qualified names."""

    def __init__(self, names: Mapping[str, Any], matched_overloads: Mapping[int, Sequence[Overload]]) -> None:
        self._names = {*names, *TYPE_NAMES}
        self._matched_overloads = matched_overloads

    def plan(self, node: Node) -> Evaluate:
        """Returns a function that evaluates the node in a scope."""
        if isinstance(node, Constant):
            value = node.value
            return lambda _scope: value
        if isinstance(node, Ident):
            return _variable(node.name)
        if isinstance(node, Select):
            return self._select(node)
        if isinstance(node, Call):
            return self._call(node)
        if isinstance(node, ListNode):
            return self._list(node)
        if isinstance(node, Struct):
            return self._struct(node)
        return self._fold(node)

    def _select(self, node: Select) -> Evaluate:
        name = qualified_name(node)
        if name in self._names:
            return _variable(name)
        operand = _as_container(node.operand, self.plan(node.operand))
        field = node.field
        if node.test_only:
            return lambda scope: optional_index(operand(scope), field).present
        return lambda scope: index(operand(scope), field)

    def _call(self, node: Call) -> Evaluate:
        name, is_member, arguments = resolve_call(node)
        planned = [self.plan(argument) for argument in arguments]
        if name in LAZY:
            return LAZY[name](*planned)
        if name in ("_?._", "_[_]", "_[?_]"):
            planned[0] = _as_container(arguments[0], planned[0])
        if name == "_?._":
            return _operation(name, optional_index, planned)
        if name in _OPERATORS:
            return _operation(name, overloads()[name][0].implementation, planned)
        # A stored expression can have type errors, and then no overload has matched.
        declared = [one for one in overloads().get(name, ()) if one.is_member == is_member]
        candidates = self._matched_overloads.get(id(node)) or declared
        return _operation(name, partial(_dispatch, name, candidates), planned)

    def _fold(self, node: Fold) -> Evaluate:
        appended = _match_append_loop(node)
        return fold(
            node,
            self.plan(node.range),
            self.plan(node.start),
            self.plan(node.condition),
            self.plan(node.step),
            self.plan(node.result),
            self._append(appended) if appended is not None else None,
        )

    def _append(self, appended: tuple[Node | None, Node]) -> tuple[Evaluate | None, Evaluate]:
        test, element = appended
        return self.plan(test) if test is not None else None, self.plan(element)

    def _list(self, node: ListNode) -> Evaluate:
        elements = [(self.plan(one), at in node.optional) for at, one in enumerate(node.elements)]

        def evaluate(scope: Scope) -> Any:
            result = []
            for element, is_optional in elements:
                value = element(scope)
                if not is_optional:
                    result.append(value)
                elif _is_present(value):
                    result.append(value.value)
            return result

        return evaluate

    def _struct(self, node: Struct) -> Evaluate:
        entries = [
            (entry.key if isinstance(entry.key, str) else self.plan(entry.key), self.plan(entry.value), entry.optional)
            for entry in node.entries
        ]
        kind = node.name

        def evaluate(scope: Scope) -> Any:
            result: dict[Any, Any] = {}
            for key, value, is_optional in entries:
                found = value(scope)
                if is_optional:
                    if not _is_present(found):
                        continue
                    found = found.value
                name = key if isinstance(key, str) else key(scope)
                if isinstance(name, Mapping | list):
                    raise EvaluationError(f"unsupported map key type: {type_of(name).runtime_name}")
                result[name] = found
            return Literal(kind, result) if kind else result

        return evaluate


def _variable(name: str) -> Evaluate:
    if name in TYPE_NAMES:
        type_ = Type(TYPE_NAMES[name].params[0].name)
        return lambda scope: scope.names.get(name, type_)

    def evaluate(scope: Scope) -> Any:
        scope.step()
        try:
            return scope.names[name]
        except KeyError:
            raise EvaluationError(f"no such attribute(s): {name}") from None

    return evaluate


def _as_container(node: Node, operand: Evaluate) -> Evaluate:
    """Upstream does not unwrap a policy variable that holds an optional, so `variables.a.?b` is then always empty.

    Left out: the same for `variables.?a.b`.
    """
    if not (isinstance(node, Select) and qualified_name(node.operand) == "variables"):
        return operand

    def evaluate(scope: Scope) -> Any:
        value = operand(scope)
        return None if isinstance(value, Optional) else value

    return evaluate


def _is_present(value: object) -> bool:
    if not isinstance(value, Optional):
        raise EvaluationError("no such overload")
    return value.present


def _dispatch(name: str, candidates: Sequence[Overload], *values: Any) -> Any:
    for overload in candidates:
        if overload.accepts(values):
            return overload.implementation(*values)
    printed = ", ".join(type_of(value).runtime_name for value in values)
    raise EvaluationError(_OVERLOAD_ERRORS.get(name, f"no such overload: {name}({printed})"))


def _operation(name: str, implementation: Callable[..., Any], arguments: list[Evaluate]) -> Evaluate:
    def evaluate(scope: Scope) -> Any:
        values = [argument(scope) for argument in arguments]
        scope.step(_call_cost(name, values))
        return implementation(*values)

    return evaluate


def _call_cost(name: str, values: list[Any]) -> int:
    """Returns the cost of a call, which for most functions grows with the size of the arguments."""
    if name in _FIXED_COSTS:
        return _FIXED_COSTS[name]
    if name in _PAIR_COSTS and all(isinstance(value, list) for value in values):
        return 1 + _PAIR_COSTS[name] * len(values[0]) * len(values[-1])
    size = 0
    for value in values:
        if isinstance(value, _SIZED):
            size += len(value)
    return 1 + size // 10


def _match_append_loop(node: Fold) -> tuple[Node | None, Node] | None:
    """Returns (test, element) if the loop only appends to a list. That avoids copying the list in each iteration."""
    if not (isinstance(node.start, ListNode) and not node.start.elements):
        return None
    step = node.step
    test = None
    if isinstance(step, Call) and step.function == "_?_:_":
        test, step, other = step.arguments
        if not (isinstance(other, Ident) and other.name == node.accumulator):
            return None
    if isinstance(step, Call) and step.function == "_+_":
        left, right = step.arguments
        gathers = isinstance(left, Ident) and left.name == node.accumulator
        if gathers and isinstance(right, ListNode) and len(right.elements) == 1 and not right.optional:
            return test, right.elements[0]
    return None
