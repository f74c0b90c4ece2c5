"""A recursive descent parser for CEL, with one method per grammar rule.

Macros such as `all`, `map` and `has` are expanded during parsing (macros.py). Operators are collected first, then
arranged by precedence. Chains of `&&` and `||` become balanced trees, so a thousand operands are ten levels deep.

Upstream: cel-go parser/parser.go and parser/gen/CEL.g4.
"""

from kubesim.apiserver.cel.errors import CompileError
from kubesim.apiserver.cel.escaping import RESERVED
from kubesim.apiserver.cel.macros import MacroError, expand
from kubesim.apiserver.cel.recovery import TokenReader
from kubesim.apiserver.cel.tokens import EOF, Token, literal
from kubesim.apiserver.cel.tree import (
    NOWHERE,
    Call,
    Constant,
    Entry,
    Ident,
    ListNode,
    Node,
    Select,
    Source,
    Struct,
)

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
    """Parses an expression. Raises CompileError with cel-go's messages."""
    if len(text) > CODE_POINTS_MAX:
        message = f"expression code point size exceeds limit: size: {len(text)}, limit {CODE_POINTS_MAX}"
        raise CompileError(Source(text).error(NOWHERE, message))
    parser = Parser(text)
    try:
        with parser.rule("start"):
            tree = parser.expression(EOF)
            parser.match(EOF)
    except RecursionError:  # Python's stack is full before the limit is reached.
        raise recursion_limit_error(parser.source) from None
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
            raise recursion_limit_error(self.source)

    def _missing(self) -> Node:
        """Returns a placeholder node for a syntax error."""
        return Constant(self.source.end, None)

    def _operation(self, *follow: str, ends: bool = False) -> Node:
        operands = []
        operators = list[Token]()
        with self.rule("operation", *_OPERATORS, *follow, ends=ends):
            operands.append(self._unary())
            while self.kind in _OPERATORS:
                operators.append(self.take())
                operands.append(self._unary())
        return self._build_operator_tree(operands, operators) if operators else operands[0]

    def _build_operator_tree(self, operands: list[Node], operators: list[Token]) -> Node:
        for sign, function in _LOGICAL.items():
            cuts = [index for index, operator in enumerate(operators) if operator.kind == sign]
            if cuts:
                starts = [0, *(cut + 1 for cut in cuts)]
                ends = [*cuts, len(operators)]
                terms = [
                    self._build_operator_tree(operands[start : end + 1], operators[start:end])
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
        """Parses a primary followed by `.name`, `.call()` or `[index]` suffixes."""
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
        self.accept(".")  # It selects the root namespace, which is the only one in Kubernetes.
        name = self.take()
        if name.text in RESERVED:
            self.fail(name.at, f"reserved identifier: {name.text}")
        if self.kind != "(":
            return Ident(name.at, name.text)
        at = self.take().at
        return self._call(at, None, name.text, self._arguments())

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
        """Parses the end of a list or map, which can have a trailing comma."""
        self.expect(frozenset((",", sign)))
        self.accept(",")
        self.match(sign)


def recursion_limit_error(source: Source) -> CompileError:
    """Builds the error for an expression that is nested too deeply."""
    return CompileError(source.error(NOWHERE, f"expression recursion limit exceeded: {DEPTH_MAX}"))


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
