"""The evaluator: a tree becomes a function, made once and called for every object.

Each node counts as one step (each turn of a loop too) and each call by the size of what it goes through; who
takes more steps than the limit is stopped. Upstream estimates costs a little differently (cel-go
interpreter/runtimecost.go), so the point where an expensive expression fails is near, not equal.

Upstream: cel-go interpreter/{planner,interpretable}.go.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from typing import Any

from kubesim.apiserver.cel.escaping import unescape
from kubesim.apiserver.cel.functions import Overload
from kubesim.apiserver.cel.functions.operators import COMPARISONS
from kubesim.apiserver.cel.functions.optionals import optional_select
from kubesim.apiserver.cel.names import PAIR_MACROS, Evaluate, Scope, qualified_name, type_names
from kubesim.apiserver.cel.tree import Call, Constant, Fold, Ident, ListNode, Node, Select, Struct
from kubesim.apiserver.cel.values import CostExceededError, EvaluationError, Literal, Optional, type_of

# Operators speak for themselves when they do not know their operands.
_OPERATORS = frozenset(
    ("_+_", "_-_", "_*_", "_/_", "_%_", "-_", "_==_", "_!=_", "@in", "_[_]", "_[?_]", "@not_strictly_false",
     *COMPARISONS)
)  # fmt: skip


class Planner:
    """Makes functions of nodes. `names` are the declared variables: a qualified name may be one of them."""

    def __init__(self, names: Mapping[str, Any], functions: Mapping[str, tuple[Overload, ...]]) -> None:
        self._names = {*names, *type_names()}
        self._functions = functions

    def plan(self, node: Node) -> Evaluate:
        """The function that gives the node's value in a scope."""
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
        operand = self.plan(node.operand)
        field = node.field
        if node.test_only:
            return lambda scope: _has(operand(scope), field)
        return lambda scope: select(operand(scope), field)

    def _call(self, node: Call) -> Evaluate:
        name = node.function
        if name in LAZY:
            return LAZY[name](*map(self.plan, node.arguments))
        if name == "_?._":
            operand, field = node.arguments
            assert isinstance(field, Constant), "the parser lets only names follow `.?`"
            inner = self.plan(operand)
            key = field.value
            return lambda scope: optional_select(inner(scope), key)
        arguments = node.arguments
        is_member = False
        if node.target is not None:
            prefix = qualified_name(node.target)
            qualified = f"{prefix}.{name}"
            if prefix and qualified in self._functions and prefix.partition(".")[0] not in self._names:
                name = qualified
            elif name in PAIR_MACROS and len(arguments) >= 3:
                return self._pairs(node)
            else:
                arguments = (node.target, *arguments)
                is_member = True
        planned = [self.plan(argument) for argument in arguments]
        candidates = [one for one in self._functions[name] if one.is_member == is_member]
        candidates = [one for one in candidates if len(one.params) == len(planned)]
        return _invocation(name, candidates, planned)

    def _pairs(self, node: Call) -> Evaluate:
        assert node.target is not None, "macros are members"
        key, value = node.arguments[:2]
        assert isinstance(key, Ident), "the checker has seen to it"
        assert isinstance(value, Ident), "the checker has seen to it"
        *tests, body = (self.plan(argument) for argument in node.arguments[2:])
        return pairs(node.function, self.plan(node.target), (key.name, value.name), tests[0] if tests else None, body)

    def _fold(self, node: Fold) -> Evaluate:
        appended = _appended(node)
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
            made = []
            for element, is_optional in elements:
                value = element(scope)
                if not is_optional:
                    made.append(value)
                elif value.present:
                    made.append(value.value)
            return made

        return evaluate

    def _struct(self, node: Struct) -> Evaluate:
        entries = [
            (entry.key if isinstance(entry.key, str) else self.plan(entry.key), self.plan(entry.value), entry.optional)
            for entry in node.entries
        ]
        kind = node.name

        def evaluate(scope: Scope) -> Any:
            made: dict[Any, Any] = {}
            for key, value, is_optional in entries:
                found = value(scope)
                if is_optional:
                    if not found.present:
                        continue
                    found = found.value
                name = unescape(key) if isinstance(key, str) else key(scope)
                if name in made:
                    raise EvaluationError(f"Failed with repeated key: {name}")
                made[name] = found
            return Literal(kind, made) if kind else made

        return evaluate


def _variable(name: str) -> Evaluate:
    types = type_names()
    if name in types:
        type_ = types[name].params[0]
        return lambda scope: scope.names.get(name, type_)

    def evaluate(scope: Scope) -> Any:
        scope.step()
        try:
            return scope.names[name]
        except KeyError:
            raise EvaluationError(f"no such attribute(s): {name}") from None

    return evaluate


def select(operand: Any, field: str) -> Any:
    """`operand.field`."""
    if isinstance(operand, Mapping):
        if field in operand:
            return operand[field]
        name = unescape(field)
        if name in operand:
            return operand[name]
    elif isinstance(operand, Optional):
        return optional_select(operand, field)
    raise EvaluationError(f"no such key: {field}")


def _has(operand: Any, field: str) -> bool:
    if isinstance(operand, Optional):
        return optional_select(operand, field).present
    if isinstance(operand, Mapping):
        return field in operand or unescape(field) in operand
    raise EvaluationError("no such overload")


def _invocation(name: str, candidates: list[Overload], arguments: list[Evaluate]) -> Evaluate:
    if name in _OPERATORS and len({one.implementation for one in candidates}) == 1:
        return _operation(candidates[0].implementation, arguments)

    def evaluate(scope: Scope) -> Any:
        values = [argument(scope) for argument in arguments]
        scope.step(_size(values))
        for overload in candidates:
            if overload.accepts(values):
                return overload.implementation(*values)
        shown = ", ".join(str(type_of(value)) for value in values)
        raise EvaluationError(f"no such overload: {name}({shown})")

    return evaluate


def _operation(implementation: Callable[..., Any], arguments: list[Evaluate]) -> Evaluate:
    def evaluate(scope: Scope) -> Any:
        values = [argument(scope) for argument in arguments]
        scope.step(_size(values))
        return implementation(*values)

    return evaluate


def _size(values: list[Any]) -> int:
    """How much there may be to go through."""
    return 1 + sum(len(value) for value in values if isinstance(value, str | bytes | list | tuple)) // 10


def _appended(node: Fold) -> tuple[Node | None, Node] | None:
    """(Test, element) if the loop only gathers elements into a list: that need not copy the list every time."""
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


# Loops: what `all`, `exists`, `map`, `filter` have become, and the macros with two variables.
#
# Upstream: cel-go interpreter (evalFold), ext/comprehensions.go.


def fold(
    node: Fold, elements: Evaluate, start: Evaluate, condition: Evaluate, step: Evaluate, result: Evaluate,
    append: tuple[Evaluate | None, Evaluate] | None,
) -> Evaluate:  # fmt: skip
    """The loop; `append`, if given, is (test, element) of one that only gathers."""
    variable = node.variable
    accumulator = node.accumulator

    def gather(scope: Scope) -> Any:
        assert append is not None, "asked before"
        test, element = append
        inner, names = _inner(scope)
        gathered = []
        for one in _elements(elements(scope)):
            scope.step()
            names[variable] = one
            if test is None or test(inner):
                gathered.append(element(inner))
        names[accumulator] = gathered
        return result(inner)

    def loop(scope: Scope) -> Any:
        inner, names = _inner(scope)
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
                names[accumulator] = _Failed(error)
        return _value(result(inner))

    return loop if append is None else gather


class _Failed:
    """An accumulator without a value: a later element may still decide."""

    __slots__ = ("error",)

    def __init__(self, error: EvaluationError) -> None:
        self.error = error


def _value(found: Any) -> Any:
    if isinstance(found, _Failed):
        raise found.error
    return found


def _inner(scope: Scope) -> tuple[Scope, dict[str, Any]]:
    names: dict[str, Any] = _Names(scope.names)
    return Scope(names, scope.budget), names


class _Names(dict[str, Any]):
    """Names of a loop in front of those around it. Reading an accumulator that failed fails."""

    __slots__ = ("_outer",)

    def __init__(self, outer: Mapping[str, Any]) -> None:
        super().__init__()
        self._outer = outer

    def __getitem__(self, name: str) -> Any:
        if name in self:
            return _value(super().__getitem__(name))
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


def pairs(macro: str, elements: Evaluate, names: tuple[str, str], test: Evaluate | None, body: Evaluate) -> Evaluate:
    """A macro with two variables."""
    key_name, value_name = names

    def turns(scope: Scope) -> Iterator[tuple[Any, Callable[[Evaluate], Any]]]:
        inner, bound = _inner(scope)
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
        made: dict[Any, Any] = {}
        for _, value_of in turns(scope):
            for key, value in value_of(body).items():
                if key in made:
                    raise EvaluationError(f"insert failed: key '{key}' already exists")
                made[key] = value
        return made

    if macro in ("existsOne", "exists_one"):
        return lambda scope: sum(1 for _, value_of in turns(scope) if value_of(body) is True) == 1
    return quantify if macro in ("all", "exists") else transform


# `&&`, `||`, `?:`, `!`: operators that may leave an operand alone, or forgive one that fails.
#
# Upstream: cel-go interpreter/interpretable.go.


def _and(left: Evaluate, right: Evaluate) -> Evaluate:
    return _logic(left, right, decided_by=False, name="_&&_")


def _or(left: Evaluate, right: Evaluate) -> Evaluate:
    return _logic(left, right, decided_by=True, name="_||_")


def _logic(left: Evaluate, right: Evaluate, *, decided_by: bool, name: str) -> Evaluate:
    """One side may decide although the other fails, whichever comes first."""

    def evaluate(scope: Scope) -> bool:
        scope.step()
        failure: EvaluationError | None = None
        for side in (left, right):
            try:
                value: object = side(scope)
            except CostExceededError:
                raise
            except EvaluationError as error:
                failure = failure or error
                continue
            if value is decided_by:
                return decided_by
            if not isinstance(value, bool):
                failure = failure or EvaluationError(f"no such overload: {name}")
        if failure is not None:
            raise failure
        return not decided_by

    return evaluate


def _conditional(test: Evaluate, yes: Evaluate, no: Evaluate) -> Evaluate:
    def evaluate(scope: Scope) -> Any:
        decision = test(scope)
        if not isinstance(decision, bool):
            raise EvaluationError("no such overload")
        return yes(scope) if decision else no(scope)

    return evaluate


def _not(operand: Evaluate) -> Evaluate:
    def evaluate(scope: Scope) -> bool:
        value = operand(scope)
        if not isinstance(value, bool):
            raise EvaluationError("no such overload: !_")
        return not value

    return evaluate


def _not_strictly_false(operand: Evaluate) -> Evaluate:
    """A loop goes on while nothing has decided: an error decides nothing."""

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
    "@not_strictly_false": _not_strictly_false,
}
