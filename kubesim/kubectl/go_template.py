"""Go's text/template over JSON values, for `-o go-template`.

A template is parsed into a tree of `Node`s. A pipeline is a row of commands, a command a row of `Term`s.
Upstream: text/template of Go, with kubectl's functions `exists` and `base64decode`. Left out: `call` and `js`,
constants such as `'a'`, `0x10` and `1e3`, the bytes of a string, `=` in a condition, and some syntax errors.
Some error messages differ, as do `%05s` and `%s` of nested numbers.
An execution that loops or prints without bound stops with an error (`api/work_limit.py`).
"""

import base64
import html
import json
import operator
import re
from collections import ChainMap, deque
from collections.abc import Callable, Sequence
from functools import partial
from typing import Any, NamedTuple
from urllib.parse import quote_plus

from kubesim.api.go_text import GO_TYPES, go_text
from kubesim.api.jsonpath import unquoted
from kubesim.api.work_limit import CHARACTERS_PER_STEP, WorkLimit, WorkLimitError, size_of
from kubesim.kubectl.errors import quoted

TOKEN = re.compile(
    r"""(?P<close>\s+-\}\}\s*|\}\}) | (?P<skip>\s+|/\*.*?\*/) | (?P<text>"(?:\\.|[^"\\\n])*"|`[^`]*`) |
    (?P<number>[-+]?\d[\d.]*) | (?P<variable>\$\w*(?:\.\w+)*) | (?P<field>(?:\.\w+)+|\.) | (?P<word>\w+) |
    (?P<sign>:=|[=,|(]|\)(?:\.\w+)*)""",
    re.VERBOSE | re.DOTALL,
)
OPEN = re.compile(r"(?P<trim>\{\{-\s)|\{\{|\Z")
VERB = re.compile(r"%([-+# 0]*+(\d{0,4})(?:\.(\d{1,4}))?)([a-zA-Z%])")
TEXT_LENGTH_MAX = 64 << 10
CONSTANTS = {"true": True, "false": False, "nil": None}
KEYWORDS = ("if", "with", "range", "else", "end", "break", "continue", "define", "block", "template")
TYPES = GO_TYPES | {int: "int"}
Variables = ChainMap[str, Any]


class TemplateError(Exception):
    """A template cannot be parsed or executed."""


class Term(NamedTuple):
    """A token and its position. For a parenthesized term, `inner` is its content."""

    kind: str
    text: str
    at: int
    inner: Sequence[Sequence[Any]] = ()


Pipeline = Sequence[Sequence[Term]]


class Node(NamedTuple):
    """Text, or an action. `names` are the variables that it sets; `text` is then `:=` or `=`, or a template's name."""

    kind: str
    text: str = ""
    pipeline: Pipeline = ()
    names: Sequence[str] = ()
    body: Sequence[Any] = ()
    otherwise: Sequence[Any] = ()


class Template:
    """`is_strict`: a missing key is an error."""

    def __init__(self, text: str, *, is_strict: bool = False) -> None:
        self._text = text
        self._is_strict = is_strict
        self._at = 0
        self._defined: dict[str, Sequence[Node]] = {}
        self._declared = {"$"}
        self._work = WorkLimit(None)
        if len(text) > TEXT_LENGTH_MAX:
            raise self._unreadable(f"kubesim reads templates of at most {TEXT_LENGTH_MAX} characters")
        try:
            self._nodes, last = self._block()
        except RecursionError:
            raise self._unreadable("max expression depth exceeded") from None
        if last:
            raise self._unreadable(f"unexpected {{{{{last[0].text}}}}}")

    def execute(self, value: Any, write: Callable[[str], object]) -> None:
        """Executes the template on a value and writes the output."""
        self._work = WorkLimit(value)

        def write_within_limit(text: str) -> None:
            self._work.spend(len(text) // CHARACTERS_PER_STEP)
            write(text)

        try:
            self._run(self._nodes, value, ChainMap({"$": value}), write_within_limit)
        except WorkLimitError as error:
            raise self._unreadable(str(error)) from None
        except RecursionError:
            raise self._unreadable("exceeded maximum template depth") from None

    # -- reading --------------------------------------------------------------------------------------

    def _block(self) -> tuple[list[Node], deque[Term]]:
        """The nodes up to the next `end` or `else`, and the tokens of that action."""
        nodes: list[Node] = []
        while (found := OPEN.search(self._text, self._at)) is not None:
            before = self._text[self._at : found.start()]
            nodes.append(Node("text", before.rstrip() if found["trim"] else before))
            self._at = found.end()
            if not found[0]:
                break
            tokens = self._tokens()
            if tokens and tokens[0].text in ("end", "else"):
                return nodes, tokens
            if tokens:
                nodes.append(self._node(tokens))
        return nodes, deque()

    def _tokens(self) -> deque[Term]:
        tokens: deque[Term] = deque()
        while (found := TOKEN.match(self._text, self._at)) is not None:
            kind = found.lastgroup or ""
            self._at = found.end()
            if kind == "close":
                return tokens
            if kind == "word" and found[0] not in (*FUNCTIONS, *KEYWORDS, *CONSTANTS, "and", "or"):
                raise self._unreadable(f'function "{found[0]}" not defined')
            if kind != "skip":
                tokens.append(Term(kind, found[0], found.start()))
        sign = self._text[self._at : self._at + 1]
        if sign in ("", '"'):
            raise self._unreadable("unterminated quoted string" if sign else "unclosed action")
        raise self._unreadable(f"bad character U+{ord(sign):04X} '{sign}'")

    def _node(self, tokens: deque[Term]) -> Node:
        kind = tokens.popleft().text if tokens[0].text in KEYWORDS else "command"
        if kind in ("break", "continue"):
            return Node(kind)
        if kind in ("define", "block", "template") and tokens:
            name = tokens.popleft().text[1:-1]
            if kind != "template":
                self._defined[name] = self._block()[0]
            return (
                Node("text")
                if kind == "define"
                else Node("template", name, self._pipeline(tokens, kind) if tokens else ())
            )
        end = next((at + 1 for at, token in enumerate(tokens) if token.text in (":=", "=")), 0)
        head = [tokens.popleft().text for _ in range(end)]
        node = Node(kind, "".join(head[-1:]), self._pipeline(tokens, kind), head[:-1:2])
        if tokens:
            raise self._unreadable("unexpected right paren")
        self._declared.update(node.names)
        if kind == "command":
            return node
        body, last = self._block()
        otherwise: list[Node] = []
        if len(last) > 1:  # `else if` shares the `end` of its `if`.
            last.popleft()
            return node._replace(body=body, otherwise=[self._node(last)])
        if last and last[0].text == "else":
            otherwise, last = self._block()
        if not last:
            raise self._unreadable("unexpected EOF")
        return node._replace(body=body, otherwise=otherwise)

    def _pipeline(self, tokens: deque[Term], what: str) -> Pipeline:
        commands: list[list[Term]] = [[]]
        while tokens and not tokens[0].text.startswith(")"):
            token = tokens.popleft()
            if token.text == "|":
                commands.append([])
                continue
            if token.text == "(":
                inner = self._pipeline(tokens, "parenthesized pipeline")
                if not tokens:
                    raise self._unreadable("unclosed left paren")
                token = Term("inner", tokens.popleft().text[1:], token.at, inner)
            elif token.kind == "sign" or token.text in KEYWORDS:
                raise self._unreadable(f'unexpected "{token.text}" in operand')
            elif token.kind == "variable" and token.text.partition(".")[0] not in self._declared:
                raise self._unreadable(f'undefined variable "{token.text.partition(".")[0]}"')
            commands[-1].append(token)
        if not all(commands):
            raise self._unreadable(f"missing value for {what}")
        return commands

    def _unreadable(self, words: str) -> TemplateError:
        line = self._text.count("\n", 0, self._at) + 1
        return TemplateError(f"template: output:{line}: {words}")

    # -- running --------------------------------------------------------------------------------------

    def _run(self, nodes: Sequence[Node], dot: Any, variables: Variables, write: Callable[[str], object]) -> str:
        """Executes nodes. Returns `break` or `continue` if one of them ended the execution."""
        for node in nodes:
            self._work.spend(1 + len(variables.maps) // 16)
            value = self._value(node.pipeline, dot, variables)
            jump = ""
            if node.kind == "text":
                write(node.text)
            elif node.kind == "command" and node.names:
                known = (scope for scope in variables.maps if node.text == "=" and node.names[0] in scope)
                next(known, variables)[node.names[0]] = value
            elif node.kind == "command":
                write("<no value>" if value is None else go_text(value))
            elif node.kind == "template":
                if node.text not in self._defined:
                    raise self._unreadable(f'template "{node.text}" not defined')
                self._run(self._defined[node.text], value, ChainMap({"$": value}), write)
            elif node.kind == "range" and value:
                self._range(node, value, variables, write)
            elif node.kind in ("break", "continue"):
                jump = node.kind
            else:
                inner = variables.new_child(dict.fromkeys(node.names, value))
                inside = value if value and node.kind == "with" else dot
                jump = self._run(node.body if value else node.otherwise, inside, inner, write)
            if jump:
                return jump
        return ""

    def _range(self, node: Node, value: Any, variables: Variables, write: Callable[[str], object]) -> None:
        if isinstance(value, str | float | bool):
            raise self._failed(node.pipeline[-1], f"range can't iterate over {go_text(value)}")
        items = range(value) if isinstance(value, int) else value
        self._work.spend(len(items) // 16 if isinstance(items, dict) else 0)
        for key, item in sorted(items.items()) if isinstance(items, dict) else enumerate(items):
            inner = variables.new_child(dict(zip(reversed(node.names), (item, key), strict=False)))
            if self._run(node.body, item, inner, write) == "break":
                return

    def _value(self, pipeline: Pipeline, dot: Any, variables: Variables) -> Any:
        piped: list[Any] = []
        for command in pipeline:
            piped = [self._command(command, piped, dot, variables)]
        return piped[0] if piped else None

    def _command(self, command: Sequence[Term], piped: list[Any], dot: Any, variables: Variables) -> Any:
        name = command[0].text
        self._work.spend(1 + len(name) // CHARACTERS_PER_STEP)
        arguments = (self._command([term], [], dot, variables) for term in command[1:])
        if name in ("and", "or"):
            value = None
            for value in arguments:  # Short-circuit evaluation.
                if bool(value) == (name == "or"):
                    return value
            return piped[0] if piped else value
        try:
            if name in FUNCTIONS:
                return self._call(name, [*arguments, *piped])
            if command[1:] or piped:
                raise self._failed(command[:1], f"can't give argument to non-function {name}")
            return self._term(command[0], dot, variables)
        except ValueError as error:
            raise self._failed(command, f"error calling {name}: {error}") from None
        except TypeError, OverflowError:
            raise self._failed(command, f"wrong number or type of args for {name}") from None

    def _call(self, name: str, arguments: Sequence[Any]) -> Any:
        """Calls a function. The size of its arguments is charged first, so that no result can far exceed the limit."""
        for argument in arguments:
            if name not in ("exists", "index", "not") and (name != "len" or isinstance(argument, str)):
                self._work.spend(size_of(argument) - 1)
        if name == "printf" and arguments:
            verbs = VERB.findall(arguments[0])
            widths = sum(int(width or 0) + int(precision or 0) for _, width, precision, _ in verbs)
            self._work.spend(len(verbs) + widths // CHARACTERS_PER_STEP)
        return FUNCTIONS[name](*arguments)

    def _term(self, term: Term, dot: Any, variables: Variables) -> Any:
        if term.kind == "text":
            return term.text[1:-1] if term.text[0] == "`" else unquoted(term.text)
        if term.kind in ("number", "word"):
            return CONSTANTS[term.text] if term.kind == "word" else json.loads(term.text.removeprefix("+"))
        name, *fields = term.text.split(".")
        value = self._value(term.inner, dot, variables) if term.inner else variables.get(name) if name else dot
        for field in filter(None, fields):
            if value is not None and not isinstance(value, dict):
                raise self._failed([term], f"can't evaluate field {field} in type interface {{}}")
            if self._is_strict and field not in (value or {}):
                raise self._failed([term], f'map has no entry for key "{field}"')
            value = (value or {}).get(field)
        return value

    def _failed(self, command: Sequence[Term], words: str) -> TemplateError:
        first = command[0]
        lines = self._text[: first.at + max(first.text.find(".", 1), 0)].split("\n")
        where = f'{len(lines)}:{len(lines[-1])}: executing "output" at <{_source(command)}>'
        return TemplateError(f"template: output:{where}: {words}")


def _source(command: Sequence[Term]) -> str:
    return " ".join(
        f"({' | '.join(map(_source, term.inner))}){term.text}" if term.inner else term.text for term in command
    )


def _index(value: Any, *keys: Any) -> Any:
    for key in keys:
        if value is None:
            raise ValueError("index of untyped nil")
        if not isinstance(value, dict) and not 0 <= key < len(value):
            raise ValueError("reflect: slice index out of range" if key == len(value) else f"index out of range: {key}")
        value = value.get(key) if isinstance(value, dict) else value[key]
    return value


def _slice(value: Any, start: int = 0, end: int | None = None) -> Any:
    if not isinstance(value, str | list):
        raise ValueError(f"can't slice item of type {GO_TYPES.get(type(value), 'nil')}")
    for index in (start, end or 0):
        if not 0 <= index <= len(value):
            raise ValueError(f"index out of range: {index}")
    return value[start:end]


def _base64_decode(text: str) -> str:
    return base64.b64decode(re.sub(r"[\r\n]", "", text), validate=True).decode(errors="surrogateescape")


def _exists(value: Any, *keys: Any) -> bool:
    try:
        return _index(value, *keys) is not None
    except ValueError, TypeError:
        return False


def _compare(holds: Callable[[Any, Any], bool], left: Any, *rights: Any) -> bool:
    if not rights:
        raise ValueError("missing argument for comparison")
    if left is not None and any(right is not None and type(right) is not type(left) for right in rights):
        raise ValueError("incompatible types for comparison")
    return any(holds(left, right) for right in rights)


def _print(*values: Any) -> str:
    """Joins values, with a space between two values if neither is a string."""
    pairs = zip(("", *values), values, strict=False)
    return "".join(("" if str in (type(before), type(value)) else " ") + go_text(value) for before, value in pairs)


def _printf(layout: str, *values: Any) -> str:
    left = deque(values)

    def one(found: re.Match[str]) -> str:
        flags, _, _, verb = found.groups()
        if verb == "%" or not left:
            return "%" if verb == "%" else f"%!{verb}(MISSING)"
        value = left.popleft()
        if verb == "q" and isinstance(value, list):
            return f"[{' '.join(map(quoted, value))}]"
        if verb == "x" and isinstance(value, str):
            return value.encode(errors="surrogateescape").hex()
        if verb in {int: "dxXoc", float: "feg"}.get(type(value), ""):
            return f"%{flags}{verb}" % (value,)
        if verb in "vT" + {str: "sq", bool: "t", list: "s", dict: "s"}.get(type(value), ""):
            return f"%{flags}s" % {"q": quoted(value), "T": GO_TYPES[type(value)]}.get(verb, go_text(value))
        return f"%!{verb}({'' if value is None else f'{GO_TYPES[type(value)]}='}{go_text(value)})"

    text = VERB.sub(one, layout)
    return text + (f"%!(EXTRA {', '.join(f'{TYPES[type(each)]}={go_text(each)}' for each in left)})" if left else "")


FUNCTIONS: dict[str, Callable[..., Any]] = {
    **{name: partial(_compare, getattr(operator, name)) for name in ("eq", "ne", "lt", "le", "gt", "ge")},
    "base64decode": _base64_decode,
    "exists": _exists,
    "html": lambda *values: html.escape(_print(*values)).replace("&quot;", "&#34;").replace("&#x27;", "&#39;"),
    "index": _index,
    "len": lambda value: len(value.encode() if isinstance(value, str) else value),
    "not": operator.not_,
    "print": _print,
    "printf": _printf,
    "println": lambda *values: " ".join(map(go_text, values)) + "\n",
    "slice": _slice,
    "urlquery": lambda *values: quote_plus(_print(*values)),
}
