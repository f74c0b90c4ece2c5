"""Arithmetic expansion, `$(( … ))`: 64-bit integers, variables and the C operators, including assignments."""

import re
from collections.abc import Callable
from functools import lru_cache

from kubesim.containers.shell.errors import ScriptError, UnsupportedSyntaxError

Lookup = Callable[[str], str]
Assign = Callable[[str, str], None]

TOKEN = re.compile(
    r"\s*(?:(0[xX][0-9a-fA-F]+|\d+)|\$?\{?([A-Za-z_]\w*|\d+|[#?])\}?"
    r"|(\+\+|--|\*\*|<<=|>>=|<<|>>|&&|\|\||[-+*/%&|^<>=!]=|[-+*/%<>=!~&|^?:(),]))"
)
BINDING = {  # Operator precedence.
    "||": 1, "&&": 2, "|": 3, "^": 4, "&": 5, "==": 6, "!=": 6, "<": 7, "<=": 7, ">": 7, ">=": 7, "<<": 8, ">>": 8,
    "+": 9, "-": 9, "*": 10, "/": 10, "%": 10,
}  # fmt: skip
ASSIGNING = ("=", "+=", "-=", "*=", "/=", "%=", "&=", "|=", "^=", "<<=", ">>=")
LENGTH_MAX = 1000
SHIFT_MAX = 63
Token = tuple[str, str]  # "number", "name" or "sign", and its text.


def arithmetic(text: str, lookup: Lookup, assign: Assign) -> int:
    """Evaluates an expression; raises ScriptError if it is invalid."""
    tokens = _tokens(text.strip())
    if not tokens:
        return 0
    reader = _Reader(tokens, lookup, assign)
    value = reader.listed()
    if reader.place != len(tokens):
        raise ScriptError("arithmetic syntax error")
    return value


@lru_cache(maxsize=1024)
def _tokens(text: str) -> tuple[Token, ...]:
    found: list[Token] = []
    place = 0
    if len(text) > LENGTH_MAX:
        raise ScriptError(f"the arithmetic expression is longer than {LENGTH_MAX} characters")
    if re.search(r"\w\[|\d#", text):
        raise UnsupportedSyntaxError("an array item or a base such as 10# in arithmetic")
    while place < len(text):
        match = TOKEN.match(text, place)
        if match is None:
            raise ScriptError("arithmetic syntax error")
        kind = ("number", "name", "sign")[(match.lastindex or 1) - 1]
        found.append((kind, match[1] or match[2] or match[3]))
        place = match.end()
    return tuple(found)


class _Reader:
    """A recursive descent parser that evaluates as it parses. Both sides of `&&`, `||` and `?:` are parsed."""

    def __init__(self, tokens: tuple[Token, ...], lookup: Lookup, assign: Assign) -> None:
        self.place = 0
        self._tokens = tokens
        self._lookup = lookup
        self._assign = assign

    def _sign(self, *signs: str) -> str:
        """Consumes the next token if it is one of these operators."""
        if self.place < len(self._tokens):
            kind, text = self._tokens[self.place]
            if kind == "sign" and text in signs:
                self.place += 1
                return text
        return ""

    def listed(self) -> int:
        value = self.assigned()
        while self._sign(","):
            value = self.assigned()
        return value

    def assigned(self) -> int:
        following = self._tokens[self.place : self.place + 2]
        if len(following) == 2 and following[0][0] == "name" and following[1][1] in ASSIGNING:
            name = following[0][1]
            sign = following[1][1]
            self.place += 2
            value = self.assigned()
            return self._set(name, value if sign == "=" else apply_operator(self._value(name), sign[:-1], value))
        return self._chosen()

    def _chosen(self) -> int:
        value = self._level(1)
        if not self._sign("?"):
            return value
        first = self.assigned()
        if not self._sign(":"):
            raise ScriptError("arithmetic syntax error")
        second = self.assigned()
        return first if value else second

    def _level(self, least: int) -> int:
        """Parses operations with at least this precedence."""
        value = self._power()
        while self.place < len(self._tokens):
            sign = self._tokens[self.place][1]
            binding = BINDING.get(sign, 0)
            if not binding or binding < least:
                break
            self.place += 1
            value = apply_operator(value, sign, self._level(binding + 1))
        return value

    def _power(self) -> int:
        value = self._single()
        return apply_operator(value, "**", self._power()) if self._sign("**") else value

    def _single(self) -> int:
        if sign := self._sign("-", "+", "!", "~"):
            value = self._single()
            return {"-": -value, "+": value, "!": int(not value), "~": ~value}[sign]
        if self._sign("("):
            value = self.listed()
            if not self._sign(")"):
                raise ScriptError("arithmetic syntax error")
            return value
        step = self._sign("++", "--")
        if self.place >= len(self._tokens) or self._tokens[self.place][0] == "sign":
            raise ScriptError("arithmetic syntax error")
        kind, text = self._tokens[self.place]
        self.place += 1
        if kind == "number":
            return number_of(text)
        value = self._value(text)
        if step:
            return self._set(text, value + (1 if step == "++" else -1))
        if step := self._sign("++", "--"):
            self._set(text, value + (1 if step == "++" else -1))
        return value

    def _value(self, name: str) -> int:
        text = self._lookup(name).strip()
        if not text:
            return 0
        if len(text) > LENGTH_MAX or not re.fullmatch(r"[-+]?(?:0[xX][0-9a-fA-F]+|\d+)", text):
            raise ScriptError("arithmetic syntax error")
        return -number_of(text[1:]) if text[0] == "-" else number_of(text.lstrip("+"))

    def _set(self, name: str, value: int) -> int:
        self._assign(name, str(value))
        return value


def number_of(text: str) -> int:
    """Parses a decimal (`10`), octal (`010`) or hexadecimal (`0x10`) number."""
    try:
        base = 8 if text[0] == "0" else 10
        return wrap_int64(int(text, 16 if text[:2].lower() == "0x" else base))
    except ValueError:
        raise ScriptError("arithmetic syntax error") from None


def apply_operator(left: int, sign: str, right: int) -> int:
    """Applies a binary operator with the semantics of C."""
    if sign in ("/", "%"):
        if not right:
            raise ScriptError("divide by zero")
        quotient = abs(left) // abs(right) * (1 if (left < 0) == (right < 0) else -1)
        return quotient if sign == "/" else left - quotient * right
    if sign == "**":
        if right < 0:
            raise ScriptError("exponent less than 0")
        return wrap_int64(pow(left, right, 1 << 64))
    if sign in ("<<", ">>"):
        return wrap_int64(left << (right & SHIFT_MAX)) if sign == "<<" else left >> (right & SHIFT_MAX)
    return wrap_int64(int(OPERATIONS[sign](left, right)))


def wrap_int64(value: int) -> int:
    """Wraps a value to a signed 64-bit integer."""
    return (value + (1 << 63)) % (1 << 64) - (1 << 63)


OPERATIONS: dict[str, Callable[[int, int], int]] = {
    "+": lambda a, b: a + b, "-": lambda a, b: a - b, "*": lambda a, b: a * b, "&": lambda a, b: a & b,
    "|": lambda a, b: a | b, "^": lambda a, b: a ^ b, "==": lambda a, b: a == b, "!=": lambda a, b: a != b,
    "<": lambda a, b: a < b, "<=": lambda a, b: a <= b, ">": lambda a, b: a > b, ">=": lambda a, b: a >= b,
    "&&": lambda a, b: bool(a and b), "||": lambda a, b: bool(a or b),
}  # fmt: skip
