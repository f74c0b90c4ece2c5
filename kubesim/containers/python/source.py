"""Analyzes the imports of Python source code and rewrites it for the interpreter.

Monty has few modules; `library.py` adds more. Calls that it lacks (`sys.exit`) are redirected to `_container`. Edits
never add or remove a line, so tracebacks show the correct line numbers.
"""

import ast
import warnings
from functools import lru_cache
from itertools import takewhile
from typing import NamedTuple

from kubesim.containers.python.library import LIBRARY

BUNDLED = frozenset((
    "__future__", "asyncio", "base64", "collections", "csv", "dataclasses", "datetime", "decimal", "functools",
    "hashlib", "itertools", "json", "math", "os", "pathlib", "random", "re", "statistics", "sys", "time", "typing",
))  # fmt: skip
CALLS = {
    "exit": "exit", "quit": "exit", "sys.exit": "exit", "os._exit": "exit", "input": "read", "os.getpid": "getpid",
    "sys.stdout.write": "write", "sys.stderr.write": "complain", "sys.stdout.flush": "flush",
    "sys.stderr.flush": "flush",
}  # fmt: skip
UNPARSABLE = (SyntaxError, ValueError, RecursionError, MemoryError)  # The last two mean too deep nesting.


class Edit(NamedTuple):
    """Text that replaces `length` bytes at a line and a column."""

    line: int
    column: int
    text: str
    length: int = 0


class Import(NamedTuple):
    """An imported module, and the line of its statement."""

    module: str
    line: int


@lru_cache(maxsize=256)
def opening_imports(code: str) -> tuple[Import, ...]:
    """The imports that run before any other code of a program."""
    if (tree := _parse(code)) is None:
        return ()
    statements = tree.body if ast.get_docstring(tree) is None else tree.body[1:]
    opening = takewhile(lambda node: isinstance(node, ast.Import | ast.ImportFrom), statements)
    return tuple(Import(name, node.lineno) for node in opening for name in _imported(node) if name != ".")


@lru_cache(maxsize=256)
def missing_module(code: str) -> str:
    """An imported module that is not available; "" if there is none."""
    if (tree := _parse(code)) is None:
        return ""  # The error is reported when the program runs.
    names = (name for node in ast.walk(tree) for name in _imported(node))
    return next((name for name in names if name.partition(".")[0] not in BUNDLED and name not in LIBRARY), "")


def instrument(code: str) -> str:
    """Redirects unsupported calls, and makes loops and functions count their steps."""
    if (tree := _parse(code)) is None:
        return code
    edits: list[Edit] = []
    # Steps are not counted in f-strings, because `f"{x=}"` prints its source.
    in_strings = {inner for node in ast.walk(tree) if isinstance(node, ast.JoinedStr) for inner in ast.walk(node)}
    for node in ast.walk(tree):
        if isinstance(node, ast.Call) and (target := CALLS.get(_dotted(node.func))) and _is_on_one_line(node.func):
            length = (node.func.end_col_offset or 0) - node.func.col_offset
            edits.append(Edit(node.func.lineno, node.func.col_offset, f"_container.{target}", length))
        elif node in in_strings:
            continue
        elif isinstance(node, ast.While):
            edits += _wrap(node.test, "_turn")
        elif isinstance(node, ast.For | ast.FunctionDef | ast.AsyncFunctionDef):
            edits += _count_step(node.body)
        elif isinstance(node, ast.Lambda):
            edits += _wrap(node.body, "_kubesim_step")
        elif isinstance(node, ast.ListComp | ast.SetComp | ast.GeneratorExp):
            edits += _count_items(node.generators, node.elt)
        elif isinstance(node, ast.DictComp):
            edits += _count_items(node.generators, node.value)
    lines = [line.encode() for line in code.split("\n")]
    edits.reverse()
    # From the end, and at one position inner nodes first, so that the text for outer nodes ends up before theirs.
    for line, column, text, length in sorted(edits, key=lambda edit: edit[:2], reverse=True):
        before = lines[line - 1]
        lines[line - 1] = before[:column] + text.encode() + before[column + length :]
    return b"\n".join(lines).decode()


def _parse(code: str) -> ast.Module | None:
    """The syntax tree; None if the code is invalid in the container's version of Python."""
    try:
        with warnings.catch_warnings(action="ignore", category=SyntaxWarning):  # They would go to the user's terminal.
            tree = ast.parse(code)
    except UNPARSABLE:
        return None
    return None if any(map(_is_unpacking_comprehension, ast.walk(tree))) else tree


def _imported(node: ast.AST) -> list[str]:
    """The modules that a statement imports; "." for a relative import."""
    if isinstance(node, ast.ImportFrom):
        return [node.module if node.module and not node.level else "."]
    return [each.name for each in node.names] if isinstance(node, ast.Import) else []


def _is_unpacking_comprehension(node: ast.AST) -> bool:
    """`[*each for each in lists]` or `{**each for each in dicts}`, which only Python 3.15 parses."""
    if isinstance(node, ast.ListComp | ast.SetComp | ast.GeneratorExp):
        return isinstance(node.elt, ast.Starred)
    return isinstance(node, ast.DictComp) and not isinstance(node.value, ast.expr)


def _count_step(body: list[ast.stmt]) -> list[Edit]:
    """Makes a block call `_kubesim_step` before anything else, without adding a line."""
    for first in body:
        if isinstance(first, ast.If):
            return _wrap(first.test, "_kubesim_step")
        if isinstance(first, ast.For):
            return _wrap(first.iter, "_kubesim_step")
        if isinstance(first, ast.With):
            return _wrap(first.items[0].context_expr, "_kubesim_step")
        if isinstance(first, ast.Try):
            return _count_step(first.body)
        if not hasattr(first, "body") and not isinstance(first, ast.Match):  # A simple statement.
            return [Edit(first.lineno, first.col_offset, "_kubesim_step(); ")]
    return []


def _count_items(generators: list[ast.comprehension], element: ast.expr) -> list[Edit]:
    """Makes each loop of a comprehension call `_kubesim_step`, in what it evaluates first for an item."""
    following = [*(each.iter for each in generators[1:]), element]
    firsts = [each.ifs[0] if each.ifs else then for each, then in zip(generators, following, strict=True)]
    return [edit for first in firsts for edit in _wrap(first, "_kubesim_step")]


def _wrap(node: ast.expr, counter: str) -> list[Edit]:
    """`(_kubesim_step() and (NODE))`, which has the value of the node."""
    opening = Edit(node.lineno, node.col_offset, f"({counter}() and (")
    return [opening, Edit(node.end_lineno or 0, node.end_col_offset or 0, "))")]


def _dotted(node: ast.expr) -> str:
    """The dotted name of an expression, such as `sys.stdout.write`."""
    if isinstance(node, ast.Attribute):
        return f"{_dotted(node.value)}.{node.attr}"
    return node.id if isinstance(node, ast.Name) else "?"


def _is_on_one_line(node: ast.expr) -> bool:
    return node.lineno == node.end_lineno
