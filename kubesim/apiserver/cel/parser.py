"""From text to tree: a parser by recursive descent, one method a rule of the grammar.

`all`, `map`, `has` and the other macros are expanded at once (macros.py). Operators are gathered first and then put
into a tree by precedence, where chains of `&&` and `||` become balanced trees: a thousand of them are ten deep.

Upstream: cel-go parser/parser.go and parser/gen/CEL.g4.
"""

from __future__ import annotations

from collections.abc import Callable

from kubesim.apiserver.cel.escaping import RESERVED
from kubesim.apiserver.cel.recovery import TokenReader
from kubesim.apiserver.cel.tokens import EOF, Token, literal
from kubesim.apiserver.cel.tree import (
    NOWHERE,
    Call,
    Constant,
    Entry,
    Fold,
    Ident,
    ListNode,
    Node,
    Select,
    Source,
    Struct,
)
from kubesim.apiserver.cel.values import CompileError

CODE_POINTS_MAX = 100_000
DEPTH_MAX = 250

_LOGICAL = {"||": "_||_", "&&": "_&&_"}
_RELATIONS = {sign: f"_{sign}_" for sign in ("<", "<=", ">=", ">", "==", "!=")} | {"in": "@in"}
_SUMS = {sign: f"_{sign}_" for sign in "+-"}
_PRODUCTS = {sign: f"_{sign}_" for sign in "*/%"}
_OPERATORS = _LOGICAL | _RELATIONS | _SUMS | _PRODUCTS
_PRECEDENCE = {sign: level for level, signs in enumerate((_RELATIONS, _SUMS, _PRODUCTS)) for sign in signs}

_LITERALS = frozenset(("true", "false", "null", "NUM_FLOAT", "NUM_INT", "NUM_UINT", "STRING", "BYTES"))
_NUMBERS = frozenset(("NUM_INT", "NUM_FLOAT"))
_MEMBER = _LITERALS | {"[", "{", "(", ".", "-", "IDENTIFIER"}
_EXPRESSION = _MEMBER | {"!"}
_OPTIONAL = _EXPRESSION | {"?"}
_NAME = frozenset(("IDENTIFIER", "ESC_IDENTIFIER"))


def parse(text: str) -> tuple[Node, Source]:
    """The tree of an expression; CompileError with the words of cel-go."""
    if len(text) > CODE_POINTS_MAX:
        message = f"expression code point size exceeds limit: size: {len(text)}, limit {CODE_POINTS_MAX}"
        raise CompileError(Source(text).error(NOWHERE, message)[1])
    parser = Parser(text)
    try:
        with parser.rule("start"):
            tree = parser.expression(EOF)
            parser.match(EOF)
    except RecursionError:  # Python's stack is full before the limit is reached.
        raise too_deep(parser.source) from None
    parser.finish()
    return tree, parser.source


class Parser(TokenReader):
    """Reads one expression."""

    def __init__(self, text: str) -> None:
        super().__init__(text)
        self._depth = 0

    def expression(self, *follow: str) -> Node:
        """`a`, or `a ? b : c`. `follow` are the tokens that may come after it."""
        tree: Node = self._missing()
        self._go_deeper()
        with self.rule("expr", *follow):
            tree = self._operation("?", ends=True)
            if self.kind == "?":
                at = self.take().at
                yes = self._operation(":")
                self.match(":", _EXPRESSION)
                tree = Call(at, None, "_?_:_", (tree, yes, self.expression(*follow)))
        self._depth -= 1
        return tree

    def _go_deeper(self, levels: int = 1) -> None:
        self._depth += levels
        if self._depth > DEPTH_MAX:
            raise too_deep(self.source)

    def _missing(self) -> Node:
        """Stands where an error was."""
        return Constant(self.source.end, None)

    def _operation(self, *follow: str, ends: bool = False) -> Node:
        operands = []
        operators = list[Token]()
        with self.rule("operation", *_OPERATORS, *follow, ends=ends):
            operands.append(self._unary())
            while self.kind in _OPERATORS:
                operators.append(self.take())
                operands.append(self._unary())
        return self._joined(operands, operators) if operators else operands[0]

    def _joined(self, operands: list[Node], operators: list[Token]) -> Node:
        for sign, function in _LOGICAL.items():
            cuts = [index for index, operator in enumerate(operators) if operator.kind == sign]
            if cuts:
                starts = [0, *(cut + 1 for cut in cuts)]
                ends = [*cuts, len(operators)]
                terms = [
                    self._joined(operands[start : end + 1], operators[start:end])
                    for start, end in zip(starts, ends, strict=True)
                ]
                return _balanced(function, terms, [operators[cut].at for cut in cuts])
        waiting = list[Token]()
        values = [operands[0]]
        self._go_deeper(len(operators))
        for operator, operand in zip(operators, operands[1:], strict=True):
            while waiting and _PRECEDENCE[waiting[-1].kind] >= _PRECEDENCE[operator.kind]:
                _apply(waiting.pop(), values)
            waiting.append(operator)
            values.append(operand)
        while waiting:
            _apply(waiting.pop(), values)
        self._depth -= len(operators)
        return values[0]

    def _unary(self) -> Node:
        """`!a`, `-a` or a member."""
        tree = self._missing()
        with self.rule("unary", ends=True):
            self.expect(_EXPRESSION)
            sign = self.kind
            if sign not in "!-" or (sign == "-" and self.peek(1) in _NUMBERS):
                return self._member()
            if sign == "-" and self.peek(1) not in _MEMBER:
                raise self.no_alternative(1)
            at = self.take().at
            count = 1
            while True:
                self.expect_more(_EXPRESSION if sign == "!" else _MEMBER)
                if self.kind != sign:
                    break
                if sign == "-" and self.peek(1) not in _MEMBER:
                    raise self.no_alternative(1)
                self.take()
                count += 1
            tree = self._member()
            if count % 2:
                tree = Call(at, None, f"{sign}_", (tree,))
        return tree

    def _member(self) -> Node:
        """A primary and what is selected of it: `.name`, `.call()`, `[index]`."""
        tree = self._primary()
        links = 0
        while self.kind in (".", "["):
            links += 1
            self._go_deeper()
            if self.kind == "[":
                at = self.take().at
                self.expect(_OPTIONAL)
                function = "_[?_]" if self.accept("?") else "_[_]"
                tree = Call(at, None, function, (tree, self.expression("]")))
                self.match("]")
                continue
            if self.peek(1) not in (*_NAME, "?"):
                raise self.no_alternative(1)
            dot = self.take()
            if self.accept("?"):
                name = self._name()
                tree = Call(dot.at, None, "_?._", (tree, Constant(name.at, name.text.strip("`"))))
            elif self.peek(1) == "(" and self.kind == "IDENTIFIER":
                function = self.take().text
                at = self.take().at
                tree = self._call(at, tree, function, self._arguments())
            else:
                tree = Select(dot.at, tree, self._name().text.strip("`"), False)
        self._depth -= links
        return tree

    def _name(self) -> Token:
        self.expect(_NAME)
        return self.take()

    def _arguments(self) -> tuple[Node, ...]:
        self.expect(_EXPRESSION | {")"})
        found = list[Node]()
        if self.kind != ")":
            found.append(self.expression(",", ")"))
            while self.accept(","):
                found.append(self.expression(",", ")"))
        self.match(")")
        return tuple(found)

    def _call(self, at: int, target: Node | None, function: str, arguments: tuple[Node, ...]) -> Node:
        try:
            return expand(at, target, function, arguments) or Call(at, target, function, arguments)
        except MacroError as error:
            self.fail(error.at, error.message)
            return self._missing()

    def _primary(self) -> Node:
        tree = self._missing()
        with self.rule("primary", ".", "[", ends=True):
            self.expect(_MEMBER)
            if self.kind == "(":
                self.take()
                tree = self.expression(")")
                self.match(")")
            elif self.kind == "[":
                tree = self._list()
            elif self.kind == "{":
                tree = self._map()
            elif self.kind in (".", "IDENTIFIER"):
                tree = self._identifier()
            else:
                tree = self._literal()
        return tree

    def _literal(self) -> Node:
        negative = self.kind == "-"
        if negative and self.peek(1) not in _NUMBERS:
            raise self.no_alternative(1)
        first = self.take()
        token = self.take() if negative else first
        try:
            return Constant(first.at, literal(token, negative))
        except ValueError as error:
            self.fail(first.at, str(error))
            return self._missing()

    def _identifier(self) -> Node:
        """A variable, a call or the beginning of a message."""
        dots = int(self.kind == ".")
        if self.peek(dots) != "IDENTIFIER":
            raise self.no_alternative(dots)
        length = 1
        while self.peek(dots + length) == "." and self.peek(dots + length + 1) == "IDENTIFIER":
            length += 2
        if self.peek(dots + length) == "{":
            return self._message("".join(self.take().text for _ in range(dots + length)))
        dot = self.take().text if dots else ""
        name = self.take()
        if name.text in RESERVED:
            self.fail(name.at, f"reserved identifier: {name.text}")
        if self.kind != "(":
            return Ident(name.at, dot + name.text)
        at = self.take().at
        return self._call(at, None, dot + name.text, self._arguments())

    def _list(self) -> Node:
        at = self.take().at
        self.expect(_OPTIONAL | {",", "]"})
        elements = list[Node]()
        optional = set[int]()
        while self.kind in _OPTIONAL:
            if self.accept("?"):
                optional.add(len(elements))
            elements.append(self.expression(",", "]"))
            if self.kind != "," or self.peek(1) not in _OPTIONAL:
                break
            self.take()
        self._close("]")
        return ListNode(at, tuple(elements), frozenset(optional))

    def _map(self) -> Node:
        at = self.take().at
        self.expect(_OPTIONAL | {",", "}"})
        entries = list[Entry]()
        with self.rule("mapInitializerList", ",", "}"):
            while self.kind in _OPTIONAL:
                optional = self.accept("?")
                key = self.expression(":")
                colon = self.match(":", _EXPRESSION).at
                entries.append(Entry(colon, key, self.expression(",", "}"), optional))
                if self.kind != "," or self.peek(1) not in _OPTIONAL:
                    break
                self.take()
        self._close("}")
        return Struct(at, "", tuple(entries))

    def _message(self, name: str) -> Node:
        at = self.take().at
        self.expect(_NAME | {"?", ",", "}"})
        entries = list[Entry]()
        with self.rule("fieldInitializerList", ",", "}"):
            while self.kind in (*_NAME, "?"):
                optional = self.accept("?")
                field = self._name().text.strip("`")
                colon = self.match(":", _EXPRESSION).at
                entries.append(Entry(colon, field, self.expression(",", "}"), optional))
                if self.kind != "," or self.peek(1) not in (*_NAME, "?"):
                    break
                self.take()
        self._close("}")
        return Struct(at, name, tuple(entries))

    def _close(self, sign: str) -> None:
        """The end of a list or map, which may have one comma more."""
        self.expect(frozenset((",", sign)))
        self.accept(",")
        self.match(sign)


def too_deep(source: Source) -> CompileError:
    """What is said of an expression that is nested more than it may be."""
    return CompileError(source.error(NOWHERE, f"expression recursion limit exceeded: {DEPTH_MAX}")[1])


def _apply(operator: Token, values: list[Node]) -> None:
    right = values.pop()
    left = values.pop()
    values.append(Call(operator.at, None, _OPERATORS[operator.kind], (left, right)))


def _balanced(function: str, terms: list[Node], positions: list[int]) -> Node:
    if not positions:
        return terms[0]
    middle = len(positions) // 2
    left = _balanced(function, terms[: middle + 1], positions[:middle])
    right = _balanced(function, terms[middle + 1 :], positions[middle + 1 :])
    return Call(positions[middle], None, function, (left, right))


# Macros: `list.all(x, x > 0)` and its kin become loops, `has(a.b)` a test, before anything is checked.
#
# Every node that a macro makes stands where the call's bracket does, so errors point there. Macros with two variables
# stay calls (names.py).
#
# Upstream: cel-go parser/macro.go, cel/library.go (optMap, optFlatMap).

_RESULT = "@result"  # No expression can name it.
_HIDDEN = (_RESULT, "__result__")


class MacroError(Exception):
    """The arguments of a macro make no sense."""

    def __init__(self, at: int, message: str) -> None:
        super().__init__(message)
        self.at = at
        self.message = message


def expand(at: int, target: Node | None, function: str, arguments: tuple[Node, ...]) -> Node | None:
    """What the call becomes; None if it is no macro."""
    if target is None:
        return _has(at, arguments[0]) if function == "has" and len(arguments) == 1 else None
    if function == "map" and len(arguments) == 3:
        return _map(at, target, *arguments)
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


def _call(at: int, function: str, *arguments: Node) -> Call:
    return Call(at, None, function, arguments)


def _all(at: int, target: Node, variable: Node, test: Node) -> Node:
    name = _variable(variable, "argument must be a simple name")
    result = Ident(at, _RESULT)
    goes_on = _call(at, "@not_strictly_false", result)
    return Fold(at, name, target, _RESULT, Constant(at, True), goes_on, _call(at, "_&&_", result, test), result)


def _exists(at: int, target: Node, variable: Node, test: Node) -> Node:
    name = _variable(variable, "argument must be a simple name")
    result = Ident(at, _RESULT)
    goes_on = _call(at, "@not_strictly_false", _call(at, "!_", result))
    return Fold(at, name, target, _RESULT, Constant(at, False), goes_on, _call(at, "_||_", result, test), result)


def _exists_one(at: int, target: Node, variable: Node, test: Node) -> Node:
    name = _variable(variable, "argument must be a simple name")
    result = Ident(at, _RESULT)
    one = Constant(at, 1)
    step = _call(at, "_?_:_", test, _call(at, "_+_", result, one), result)
    return Fold(at, name, target, _RESULT, Constant(at, 0), Constant(at, True), step, _call(at, "_==_", result, one))


def _gather(at: int, target: Node, variable: Node, element: Node, test: Node | None) -> Node:
    name = _variable(variable, "argument is not an identifier")
    result = Ident(at, _RESULT)
    step = _call(at, "_+_", result, ListNode(at, (element,), frozenset()))
    if test is not None:
        step = _call(at, "_?_:_", test, step, result)
    return Fold(at, name, target, _RESULT, ListNode(at, (), frozenset()), Constant(at, True), step, result)


def _map(at: int, target: Node, variable: Node, *test_and_element: Node) -> Node:
    *test, element = test_and_element
    return _gather(at, target, variable, element, test[0] if test else None)


def _filter(at: int, target: Node, variable: Node, test: Node) -> Node:
    return _gather(at, target, variable, variable, test)


def _optional(at: int, target: Node, present: Node) -> Node:
    has_value = Call(at, target, "hasValue", ())
    return _call(at, "_?_:_", has_value, present, _call(at, "optional.none"))


def _bound(macro: str, at: int, target: Node, variable: Node, value: Node) -> Node:
    """`value` with the optional's own value as the variable: a loop without a turn."""
    if not isinstance(variable, Ident):
        raise MacroError(variable.at, f"{macro}() variable name must be a simple identifier")
    start = Call(at, target, "value", ())
    name = variable.name
    return Fold(at, "#unused", ListNode(at, (), frozenset()), name, start, Constant(at, False), variable, value)


def _opt_map(at: int, target: Node, variable: Node, value: Node) -> Node:
    return _optional(at, target, _call(at, "optional.of", _bound("optMap", at, target, variable, value)))


def _opt_flat_map(at: int, target: Node, variable: Node, value: Node) -> Node:
    return _optional(at, target, _bound("optFlatMap", at, target, variable, value))


_MACROS: dict[str, Callable[[int, Node, Node, Node], Node]] = {
    "all": _all, "exists": _exists, "exists_one": _exists_one, "existsOne": _exists_one, "map": _map,
    "filter": _filter, "optMap": _opt_map, "optFlatMap": _opt_flat_map,
}  # fmt: skip
