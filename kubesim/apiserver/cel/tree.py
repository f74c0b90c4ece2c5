"""The syntax tree of a CEL expression, with macros such as `all` and `map` already expanded.

`at` is a node's character offset in the source. For an operator or a call, it is that of the symbol or parenthesis.

Upstream: cel.expr.Expr (proto/cel/expr/syntax.proto).
"""

from collections.abc import Iterable
from typing import Any, NamedTuple

from kubesim.apiserver.cel.errors import CompileError


class Constant(NamedTuple):
    """A literal."""

    at: int
    value: Any


class Ident(NamedTuple):
    """A variable, or the first part of a qualified name."""

    at: int
    name: str


class Select(NamedTuple):
    """`operand.field`, or has(operand.field)."""

    at: int
    operand: Node
    field: str
    test_only: bool


class Call(NamedTuple):
    """A function or an operator; `target` is None unless it is called as a member."""

    at: int
    target: Node | None
    function: str
    arguments: tuple[Node, ...]


class ListNode(NamedTuple):
    """`[a, ?b]`; `optional` holds the indices of the optional elements."""

    at: int
    elements: tuple[Node, ...]
    optional: frozenset[int]


class Entry(NamedTuple):
    """One field or key of a struct or map."""

    at: int
    key: str | Node
    value: Node
    optional: bool


class Struct(NamedTuple):
    """`{"a": 1}` (name is empty) or `Object{spec: …}`."""

    at: int
    name: str
    entries: tuple[Entry, ...]


class Fold(NamedTuple):
    """A comprehension: the loop with one accumulator that list and map macros expand to."""

    at: int
    variable: str
    range: Node
    accumulator: str
    start: Node
    condition: Node
    step: Node
    result: Node
    key_variable: str = ""  # In a loop with two variables, the index or key. `variable` is then the value.


type Node = Constant | Ident | Select | Call | ListNode | Struct | Fold
type Issue = tuple[int, str]  # A position and a message.

NOWHERE = -1  # The position of an error about the whole expression.
SNIPPET_BYTES_MAX = 16384
ERRORS_MAX = 100


def children(node: Node) -> tuple[Node, ...]:
    """The nodes directly below a node."""
    if isinstance(node, Select):
        return (node.operand,)
    if isinstance(node, Call):
        return node.arguments if node.target is None else (node.target, *node.arguments)
    if isinstance(node, ListNode):
        return node.elements
    if isinstance(node, Struct):
        return tuple(part for entry in node.entries for part in (entry.key, entry.value) if not isinstance(part, str))
    if isinstance(node, Fold):
        return (node.range, node.start, node.condition, node.step, node.result)
    return ()


class Source(NamedTuple):
    """The source of an expression, which formats errors as cel-go does."""

    text: str

    @property
    def end(self) -> int:
        """The position after the text."""
        return len(self.text)

    def raise_errors(self, issues: Iterable[Issue]) -> None:
        """Raises CompileError with the issues in source order, if there are any."""
        if ordered := sorted(dict.fromkeys(issues), key=lambda issue: issue[0]):
            raise CompileError("\n".join(self.error(*issue) for issue in ordered[:ERRORS_MAX]))

    def error(self, at: int, message: str) -> str:
        """Formats an error, with a snippet and a caret."""
        if at == NOWHERE:
            return f"ERROR: <input>:-1:0: {message}"
        start = self.text.rfind("\n", 0, at) + 1
        line = self.text.count("\n", 0, start) + 1
        end = self.text.find("\n", start)
        snippet = self.text[start : end if end >= 0 else None].replace("\t", " ")
        column = at - start
        formatted = f"ERROR: <input>:{line}:{column + 1}: {message}"
        if not snippet or len(snippet.encode()) > SNIPPET_BYTES_MAX:
            return formatted
        before = "".join("." if sign.isascii() else "\uff0e" for sign in snippet[:column])
        mark = "^" if snippet[column : column + 1].isascii() else "\uff3e"
        return f"{formatted}\n | {snippet}\n | {before}{mark}"
