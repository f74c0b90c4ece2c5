"""Estimates the worst-case cost of a checked CEL expression without evaluating it.

Reading a variable or a field costs one unit, `call_costs.py` prices the functions, and a loop costs its body times the
largest possible size of its range. The caller knows those sizes: it looks them up by the path of a value, such as
`("self", "ports", "@items", "name")`.

Upstream: cel-go checker/cost.go. Left out: the lower bound, which Kubernetes does not use.
"""

from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import NamedTuple

from kubesim.apiserver.cel.call_costs import NEW_LIST_COST, UNBOUNDED, Operand, call_cost
from kubesim.apiserver.cel.names import resolve_call
from kubesim.apiserver.cel.program import CheckedExpression
from kubesim.apiserver.cel.tree import Call, Constant, Fold, Ident, ListNode, Node, Select, Struct
from kubesim.apiserver.cel.types import BOOL, DOUBLE, DURATION, INT, TIMESTAMP, UINT, Type

Path = tuple[str, ...]
MaxSize = Callable[[Path], int | None]

ITEMS = "@items"
KEYS = "@keys"
VALUES = "@values"
NEW_MAP_COST = 30
_SCALARS = (BOOL, DOUBLE, DURATION, INT, TIMESTAMP, UINT)


class Entries(NamedTuple):
    """The largest key and value of a list or map that the expression builds."""

    key: int
    value: int


class Estimate(NamedTuple):
    """The cost of a node, and what is known about its value. A `size` of None is unknown."""

    cost: int
    size: int | None = None
    path: Path = ()
    entries: Entries | None = None

    @property
    def bound(self) -> int:
        """The size, or the largest number if it is unknown."""
        return UNBOUNDED if self.size is None else min(self.size, UNBOUNDED)


Variables = Mapping[str, Estimate]


def estimate_cost(checked: CheckedExpression, max_size: MaxSize) -> int:
    """Returns the highest cost that an evaluation can have. `max_size` returns None for an unknown path."""
    return min(_Estimator(checked, max_size).estimate(checked.tree, {}).cost, UNBOUNDED)


class _Estimator:
    def __init__(self, checked: CheckedExpression, max_size: MaxSize) -> None:
        self._checked = checked
        self._max_size = max_size

    def estimate(self, node: Node, variables: Variables) -> Estimate:
        """Estimates a node. `variables` are those of the enclosing loops."""
        found = self._by_kind(node, variables)
        if found.size is None and found.path:
            found = found._replace(size=self._max_size(found.path))
        if found.size is None and _is_scalar(self._checked.type_of(node)):
            found = found._replace(size=1)
        return found

    def _by_kind(self, node: Node, variables: Variables) -> Estimate:
        if isinstance(node, Constant):
            return Estimate(0, len(node.value) if isinstance(node.value, str | bytes) else 1)
        if isinstance(node, Ident):
            return variables.get(node.name, Estimate(0, path=(node.name,)))._replace(cost=1)
        if isinstance(node, Select):
            return self._select(node, variables)
        if isinstance(node, ListNode):
            items = [self.estimate(item, variables) for item in node.elements]
            return Estimate(NEW_LIST_COST + _total(items), len(items), entries=Entries(1, _largest(items)))
        if isinstance(node, Struct):
            keys = [self.estimate(entry.key, variables) for entry in node.entries if not isinstance(entry.key, str)]
            values = [self.estimate(entry.value, variables) for entry in node.entries]
            entries = Entries(_largest(keys), _largest(values))
            return Estimate(NEW_MAP_COST + _total(keys + values), len(values), entries=entries)
        if isinstance(node, Fold):
            return self._fold(node, variables)
        return self._call(node, variables)

    def _select(self, node: Select, variables: Variables) -> Estimate:
        if self._checked.type_of(node).name == "type":  # A qualified name, such as google.protobuf.Duration.
            return Estimate(1, path=(node.field,))
        operand = self.estimate(node.operand, variables)
        if node.test_only:
            return Estimate(operand.cost)
        container = self._checked.type_of(node.operand)
        is_charged = container.name == "map" or container.fields is not None
        return Estimate(operand.cost + 1 if is_charged else operand.cost, path=(*operand.path, node.field))

    def _call(self, node: Call, variables: Variables) -> Estimate:
        overloads = self._checked.overloads.get(id(node), ())
        _, _, nodes = resolve_call(node)
        arguments = [self.estimate(argument, variables) for argument in nodes]
        total = _total(arguments)
        if node.function in ("_&&_", "_||_"):
            return Estimate(total)
        if node.function == "_?_:_":
            test, *branches = arguments
            cost = test.cost + max(branch.cost for branch in branches)
            return Estimate(cost, _largest(branches), entries=_union(branches))
        if node.function == "dyn":
            return arguments[0]._replace(cost=total + 1, path=())
        if node.function == "_[_]" and self._checked.type_of(nodes[0]).name != "optional_type":
            container = arguments[0]
            size = container.entries.value if container.entries else None
            return Estimate(total + 1, size, (*container.path, VALUES))
        operands = [self._operand(*pair) for pair in zip(nodes, arguments, strict=True)]
        costs = [call_cost(overload, operands) for overload in overloads]
        size = max((each.size for each in costs if each.size is not None), default=None)
        entries = _union(arguments) if node.function == "_+_" else None
        return Estimate(total + max((each.cost for each in costs), default=1), size, entries=entries)

    def _operand(self, node: Node, estimate: Estimate) -> Operand:
        item_size = self._max_size((*estimate.path, ITEMS)) if estimate.path else None
        literal = node.value if isinstance(node, Constant) else None
        type_ = self._checked.type_of(node)
        return Operand(type_, estimate.bound, UNBOUNDED if item_size is None else item_size, literal)

    def _fold(self, node: Fold, variables: Variables) -> Estimate:
        container = self.estimate(node.range, variables)
        start = self.estimate(node.start, variables)
        outer = {**variables, node.accumulator: start}
        result = self.estimate(node.result, outer)
        once = container.cost + start.cost + result.cost
        if isinstance(node.condition, Constant) and node.condition.value is False:  # It only binds a variable.
            return result._replace(cost=once, path=())
        key, value = self._loop_variables(node.range, container)
        inner = {**outer, node.variable: value if self._is_list(node.range) else key}
        if node.key_variable:
            inner.update({node.key_variable: key, node.variable: value})
        step = self.estimate(node.step, inner)
        cost = once + container.bound * (self.estimate(node.condition, inner).cost + step.cost)
        if isinstance(node.start, ListNode | Struct):
            return Estimate(cost, container.bound, entries=step.entries)
        return Estimate(cost)

    def _loop_variables(self, node: Node, container: Estimate) -> tuple[Estimate, Estimate]:
        """Returns the index or key, and the item or value, of a loop over `node`."""
        steps = ("@indices", ITEMS) if self._is_list(node) else (KEYS, VALUES)
        found = []
        for step, built_size in zip(steps, container.entries or (None, None), strict=True):
            path = (*container.path, step)
            size = self._max_size(path)
            found.append(Estimate(0, built_size if size is None else size, path))
        return found[0], found[1]

    def _is_list(self, node: Node) -> bool:
        return self._checked.type_of(node).name == "list"


def _is_scalar(type_: Type) -> bool:
    return _is_scalar(type_.params[0]) if type_.name == "optional_type" else type_ in _SCALARS


def _total(estimates: Iterable[Estimate]) -> int:
    return sum(estimate.cost for estimate in estimates)


def _largest(estimates: Iterable[Estimate]) -> int:
    return max((estimate.bound for estimate in estimates), default=0)


def _union(estimates: Sequence[Estimate]) -> Entries | None:
    known = [estimate.entries for estimate in estimates if estimate.entries is not None]
    return Entries(max(each.key for each in known), max(each.value for each in known)) if known else None
