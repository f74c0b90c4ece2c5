"""Macro expansion before type checking: `list.all(x, x > 0)` becomes a loop, and `has(a.b)` a presence test.

Generated nodes have the position of the call's opening parenthesis, so errors point there.

Upstream: cel-go parser/macro.go, cel/library.go (optMap, optFlatMap), ext/{lists,comprehensions}.go.
"""

from collections.abc import Callable

from kubesim.apiserver.cel.tree import (
    Call,
    Constant,
    Fold,
    Ident,
    ListNode,
    Node,
    Select,
    Struct,
)

_RESULT = "@result"  # No expression can name it.
_HIDDEN = (_RESULT, "__result__")


class MacroError(Exception):
    """A macro has invalid arguments."""

    def __init__(self, at: int, message: str) -> None:
        super().__init__(message)
        self.at = at
        self.message = message


def expand(at: int, target: Node | None, function: str, arguments: tuple[Node, ...]) -> Node | None:
    """Expands a macro call. Returns None if the call is not a macro."""
    if target is None:
        return _has(at, arguments[0]) if function == "has" and len(arguments) == 1 else None
    if function == "map" and len(arguments) == 3:
        return _map(at, target, *arguments)
    if len(arguments) == 3 and function in _QUANTIFIERS:
        key = _key_variable(*arguments[:2])
        return _QUANTIFIERS[function](at, target, *arguments[1:])._replace(key_variable=key)
    if len(arguments) in (3, 4) and function in ("transformList", "transformMap", "transformMapEntry"):
        return _transform(at, target, function, arguments)
    macro = _MACROS.get(function) if len(arguments) == 2 else None
    return macro(at, target, *arguments) if macro else None


def _has(at: int, argument: Node) -> Node:
    if not isinstance(argument, Select):
        raise MacroError(argument.at, "invalid argument to has() macro")
    return Select(at, argument.operand, argument.field, True)


def _variable(node: Node, message: str) -> str:
    if not isinstance(node, Ident):
        raise MacroError(node.at, message)
    if node.name in _HIDDEN:
        raise MacroError(node.at, "iteration variable overwrites accumulator variable")
    return node.name


def _key_variable(key: Node, value: Node) -> str:
    name = _variable(key, "argument must be a simple name")
    if name == _variable(value, "argument must be a simple name"):
        raise MacroError(value.at, f"duplicate variable name: {name}")
    return name


def _call(at: int, function: str, *arguments: Node) -> Call:
    return Call(at, None, function, arguments)


def _all(at: int, target: Node, variable: Node, test: Node) -> Fold:
    name = _variable(variable, "argument must be a simple name")
    result = Ident(at, _RESULT)
    condition = _call(at, "@not_strictly_false", result)
    return Fold(at, name, target, _RESULT, Constant(at, True), condition, _call(at, "_&&_", result, test), result)


def _exists(at: int, target: Node, variable: Node, test: Node) -> Fold:
    name = _variable(variable, "argument must be a simple name")
    result = Ident(at, _RESULT)
    condition = _call(at, "@not_strictly_false", _call(at, "!_", result))
    return Fold(at, name, target, _RESULT, Constant(at, False), condition, _call(at, "_||_", result, test), result)


def _exists_one(at: int, target: Node, variable: Node, test: Node) -> Fold:
    name = _variable(variable, "argument must be a simple name")
    result = Ident(at, _RESULT)
    one = Constant(at, 1)
    step = _call(at, "_?_:_", test, _call(at, "_+_", result, one), result)
    return Fold(at, name, target, _RESULT, Constant(at, 0), Constant(at, True), step, _call(at, "_==_", result, one))


def _gather(at: int, target: Node, variable: Node, start: Node, step: Node, tests: list[Node]) -> Fold:
    """Builds a list or map from the elements that pass the test, if there is one."""
    name = _variable(variable, "argument is not an identifier")
    result = Ident(at, _RESULT)
    if tests:
        step = _call(at, "_?_:_", tests[0], step, result)
    return Fold(at, name, target, _RESULT, start, Constant(at, True), step, result)


def _map(at: int, target: Node, variable: Node, *test_and_element: Node) -> Fold:
    *tests, element = test_and_element
    step = _call(at, "_+_", Ident(at, _RESULT), ListNode(at, (element,), frozenset()))
    return _gather(at, target, variable, ListNode(at, (), frozenset()), step, tests)


def _filter(at: int, target: Node, variable: Node, test: Node) -> Fold:
    return _map(at, target, variable, test, variable)


def _transform(at: int, target: Node, macro: str, arguments: tuple[Node, ...]) -> Fold:
    key, variable, *tests, value = arguments
    name = _key_variable(key, variable)
    if macro == "transformList":
        return _map(at, target, variable, *tests, value)._replace(key_variable=name)
    entry = [key, value] if macro == "transformMap" else [value]
    step = _call(at, "cel.@mapInsert", Ident(at, _RESULT), *entry)
    return _gather(at, target, variable, Struct(at, "", ()), step, tests)._replace(key_variable=name)


def _optional(at: int, target: Node, present: Node) -> Node:
    has_value = Call(at, target, "hasValue", ())
    return _call(at, "_?_:_", has_value, present, _call(at, "optional.none"))


def _bind_value(macro: str, at: int, target: Node, variable: Node, value: Node) -> Node:
    """Evaluates `value` with the variable bound to the optional's value."""
    if not isinstance(variable, Ident):
        raise MacroError(variable.at, f"{macro}() variable name must be a simple identifier")
    return _bind(at, variable, Call(at, target, "value", ()), value)


def _bind(at: int, variable: Ident, start: Node, value: Node) -> Node:
    """Evaluates `value` with the variable bound to `start`, using a loop with no iterations."""
    name = variable.name
    return Fold(at, "#unused", ListNode(at, (), frozenset()), name, start, Constant(at, False), variable, value)


def _opt_map(at: int, target: Node, variable: Node, value: Node) -> Node:
    return _optional(at, target, _call(at, "optional.of", _bind_value("optMap", at, target, variable, value)))


def _opt_flat_map(at: int, target: Node, variable: Node, value: Node) -> Node:
    return _optional(at, target, _bind_value("optFlatMap", at, target, variable, value))


def _sort_by(at: int, target: Node, variable: Node, key: Node) -> Node:
    if isinstance(target, Constant | Struct):
        raise MacroError(
            target.at, "sortBy can only be applied to a list, identifier, comprehension, call or select expression"
        )
    items = Ident(at, "@sortBy")
    keys = _map(at, items, variable, key)
    return _bind(at, items, target, Call(at, items, "@sortByAssociatedKeys", (keys,)))


_QUANTIFIERS = {"all": _all, "exists": _exists, "exists_one": _exists_one, "existsOne": _exists_one}
_MACROS: dict[str, Callable[[int, Node, Node, Node], Node]] = {
    "all": _all, "exists": _exists, "exists_one": _exists_one, "map": _map,
    "filter": _filter, "optMap": _opt_map, "optFlatMap": _opt_flat_map, "sortBy": _sort_by,
}  # fmt: skip
