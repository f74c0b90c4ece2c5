"""Parses an awk program into the rules that `awk.py` runs.

A node is a tuple of its kind and its children. Tokenizing depends on context: adjacent expressions are concatenated,
and `/` starts a regular expression only if no value precedes it.
"""

import re
from functools import lru_cache
from typing import Any, NamedTuple

from kubesim.containers.shell.errors import NotSimulatedError, ToolError

TOKEN = re.compile(
    r"(?P<blank>(?:[ \t\r]|\\\n|\#[^\n]*)+)|(?P<number>(?:\d+\.?\d*|\.\d+)(?:[eE][-+]?\d+)?)"
    r"|(?P<string>\"(?:\\.|[^\"\\])*\")|(?P<name>[A-Za-z_]\w*)"
    r"|(?P<sign>\*\*=|\+\+|--|&&|\|\||[-+*/%^<>=!]=|>>|[-+*/%^!<>?:,;{}()\[\]$~=|\n])"
)
KEYWORDS = ("if", "else", "while", "for", "do", "in", "next", "exit", "delete", "print", "printf", "break", "continue",
            "getline", "function")  # fmt: skip
BINARY = (
    ("||",),
    ("&&",),
    ("in",),
    ("~", "!~"),
    ("<", "<=", "==", "!=", ">", ">="),
    ("",),
    ("+", "-"),
    ("*", "/", "%"),
)
ASSIGNING = ("=", "+=", "-=", "*=", "/=", "%=", "^=")
ESCAPES = {"n": "\n", "t": "\t", "r": "\r", "\\": "\\", '"': '"', "/": "/", "a": "\a"}
FUNCTIONS = ("gsub", "index", "int", "length", "match", "rand", "split", "sprintf", "sqrt", "srand", "strftime", "sub",
             "substr", "systime", "tolower", "toupper")  # fmt: skip
Node = tuple[Any, ...]


class Rule(NamedTuple):
    """A pattern (or two, for a range) and its action. BEGIN and END are stored by name."""

    when: tuple[Any, ...]
    action: Node


class _Reader:
    """The parser."""

    def __init__(self, text: str) -> None:
        self._tokens: list[tuple[str, str]] = []
        self._place = 0
        self._in_print = False
        place = 0
        before = ("sign", "\n")
        while place < len(text):
            divides = (before[0] in ("number", "string", "name") and before[1] not in KEYWORDS) or before[1] in (
                ")",
                "]",
                "$",
            )
            if text[place] == "/" and not divides:
                match = re.compile(r"/((?:\\.|\[[^]\n]*\]|[^/\\\n\[])*)/").match(text, place)
                token = ("regex", match[1]) if match else ("", "")
            else:
                match = TOKEN.match(text, place)
                token = (match.lastgroup or "", match[0]) if match else ("", "")
            if match is None:
                raise ToolError(f"cmd. line:1: Unexpected token near `{text[place : place + 10]}'", 2)
            place = match.end()
            if token[0] != "blank":
                self._tokens.append(token)
                before = token

    def rules(self) -> list[Rule]:
        found = []
        self._skip("\n", ";")
        while self._place < len(self._tokens):
            when: tuple[Any, ...] = ()
            if self._peek() in ("BEGIN", "END"):
                when = (self._next(),)
            elif self._peek() != "{":
                when = (self.expression(),)
                if self._took(","):
                    when = (*when, self.expression())
            action = self._block() if self._peek() == "{" else ("print", [], None)
            found.append(Rule(when, action))
            self._skip("\n", ";")
        return found

    def _peek(self, ahead: int = 0) -> str:
        place = self._place + ahead
        return (
            self._tokens[place][1]
            if place < len(self._tokens) and self._tokens[place][0] not in ("string", "regex")
            else ""
        )

    def _next(self) -> str:
        if self._place >= len(self._tokens):
            raise ToolError("cmd. line:1: Unexpected end of string", 2)
        self._place += 1
        return self._tokens[self._place - 1][1]

    def _took(self, *signs: str) -> bool:
        if self._peek() in signs and self._place < len(self._tokens):
            self._place += 1
            return True
        return False

    def _skip(self, *signs: str) -> None:
        while self._took(*signs):
            pass

    def _expect(self, sign: str) -> None:
        if not self._took(sign):
            raise ToolError(f"cmd. line:1: Unexpected token, expected `{sign}'", 2)

    def _block(self) -> Node:
        self._expect("{")
        statements = []
        self._skip("\n", ";")
        while not self._took("}"):
            statements.append(self._statement())
            self._skip("\n", ";")
        return ("block", statements)

    def _statement(self) -> Node:
        self._skip("\n")
        word = self._peek()
        if word == "{":
            return self._block()
        if word == ";":
            return ("block", [])
        if word in ("getline", "function"):
            raise NotSimulatedError(f"`{word}`")
        if word in KEYWORDS and word != "in":
            self._next()
            return self._keyword(word)
        return ("do", self.expression())

    def _keyword(self, word: str) -> Node:
        if word in ("print", "printf"):
            return self._print(word)
        if word in ("next", "break", "continue"):
            return (word,)
        if word == "exit":
            return ("exit", None if self._peek() in ("", ";", "\n", "}") else self.expression())
        if word == "delete":
            name = self._next()
            return ("delete", name, self._indexes() if self._peek() == "[" else None)
        if word == "do":
            body = self._statement()
            self._skip("\n", ";")
            self._expect("while")
            return ("block", [body, ("while", self._condition(), body)])
        if word == "for":
            return self._for()
        condition = self._condition()
        body = ("block", []) if self._took(";") else self._statement()
        if word == "while":
            return ("while", condition, body)
        place = self._place
        self._skip("\n", ";")
        if self._took("else"):
            return ("if", condition, body, self._statement())
        self._place = place
        return ("if", condition, body, None)

    def _condition(self) -> Node:
        self._expect("(")
        found = self.expression()
        self._expect(")")
        return found

    def _for(self) -> Node:
        self._expect("(")
        if self._peek(1) == "in":
            name = self._next()
            self._next()
            array = self._next()
            self._expect(")")
            return ("each", name, array, self._statement())
        parts: list[Node | None] = []
        for end in (";", ";", ")"):
            parts.append(None if self._peek() == end else self.expression())
            self._expect(end)
        body = self._statement()
        step = [("do", parts[2])] if parts[2] else []
        loop = ("while", parts[1] or ("number", 1.0), body, *step)
        return ("block", [*([("do", parts[0])] if parts[0] else []), loop])

    def _print(self, word: str) -> Node:
        self._in_print = True
        values = []
        target = None
        grouped = self._peek() == "(" and self._closes()
        if grouped:
            self._next()
            self._in_print = False
        if self._peek() not in (";", "\n", "}", ">", ">>", "|") and self._place < len(self._tokens):
            values = self._listed()
        if grouped:
            self._expect(")")
        if self._peek() == "|":
            raise NotSimulatedError("a pipe")
        if self._peek() in (">", ">>"):
            target = (self._next(), self._level(5))
        self._in_print = False
        return (word, values, target)

    def _closes(self) -> bool:
        """Whether the parenthesis at this position encloses the whole argument list of `print (…)`."""
        depth = 0
        for place in range(self._place, len(self._tokens)):
            kind, text = self._tokens[place]
            depth += (text == "(") - (text == ")") if kind == "sign" else 0
            if not depth:
                following = self._tokens[place + 1][1] if place + 1 < len(self._tokens) else ""
                return following in ("", ";", "\n", "}", ">", ">>", "|")
        return False

    def _listed(self) -> list[Node]:
        found = [self.expression()]
        while self._took(","):
            self._skip("\n")
            found.append(self.expression())
        return found

    def _indexes(self) -> Node:
        self._expect("[")
        found = self._listed()
        self._expect("]")
        return found[0] if len(found) == 1 else ("joined", found)

    def expression(self) -> Node:
        left = self._level(0)
        if self._took("?"):
            first = self.expression()
            self._expect(":")
            return ("choice", left, first, self.expression())
        if self._peek() in ASSIGNING and left[0] in ("name", "item", "field"):
            sign = self._next()
            value = self.expression()
            return ("set", left, value if sign == "=" else ("binary", sign[:-1], left, value))
        return left

    def _level(self, level: int) -> Node:
        """Parses operations with at least this precedence, including concatenation."""
        if level == len(BINARY):
            return self._unary()
        left = self._level(level + 1)
        while True:
            if BINARY[level] == ("",):
                if not self._begins_value():
                    return left
                left = ("binary", "", left, self._level(level + 1))
                continue
            sign = self._peek()
            if sign not in BINARY[level] or not sign or (self._in_print and sign == ">"):
                return left
            self._next()
            self._skip("\n")
            left = ("in", left, self._next()) if sign == "in" else ("binary", sign, left, self._level(level + 1))

    def _begins_value(self) -> bool:
        if self._place >= len(self._tokens):
            return False
        kind, text = self._tokens[self._place]
        return (
            kind in ("number", "string")
            or (text in ("$", "!", "(", "-", "+", "++", "--") and text not in ("-", "+", "!"))
            or (kind == "name" and text not in KEYWORDS)
        )

    def _unary(self) -> Node:
        if self._peek() in ("!", "-", "+"):
            sign = self._next()
            return ("unary", sign, self._unary())
        left = self._postfix()
        if self._took("^", "**"):
            return ("binary", "^", left, self._unary())
        return left

    def _postfix(self) -> Node:
        if self._peek() in ("++", "--"):
            step = 1.0 if self._next() == "++" else -1.0
            target = self._single()
            return ("set", target, ("binary", "+", target, ("number", step)))
        found = self._single()
        if found[0] in ("name", "item", "field") and self._peek() in ("++", "--"):
            return ("after", found, 1.0 if self._next() == "++" else -1.0)
        return found

    def _single(self) -> Node:
        kind = self._tokens[self._place][0] if self._place < len(self._tokens) else ""
        text = self._next()
        if kind == "number":
            return ("number", float(text))
        if kind == "string":
            return ("text", re.sub(r"\\(.)", lambda match: ESCAPES.get(match[1], match[0]), text[1:-1]))
        if kind == "regex":
            return ("regex", text)
        if text == "(":
            before = self._in_print
            self._in_print = False
            found = self._listed()
            self._expect(")")
            self._in_print = before
            return found[0] if len(found) == 1 else ("joined", found)
        if text == "$":
            return ("field", self._postfix())
        if text in ("getline", "function", "|"):
            raise NotSimulatedError(f"`{text}`")
        if kind != "name" or text in KEYWORDS:
            raise ToolError(f"cmd. line:1: Unexpected token `{text}'", 2)
        if self._peek() == "(" and text in FUNCTIONS:
            self._next()
            arguments = [] if self._peek() == ")" else self._listed()
            self._expect(")")
            return ("call", text, arguments)
        if self._peek() == "(":
            raise NotSimulatedError(f"the function {text}")
        if text == "length":
            return ("call", text, [])
        return ("item", text, self._indexes()) if self._peek() == "[" else ("name", text)


@lru_cache(maxsize=256)
def rules_of(text: str) -> tuple[Rule, ...]:
    """Parses a program; raises ToolError on a syntax error."""
    try:
        return tuple(_Reader(text).rules())
    except RecursionError:
        raise ToolError("cmd. line:1: nesting is too deep", 2) from None
