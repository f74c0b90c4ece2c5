"""Finds the values that have decided a condition, as pytest does for an `assert`.

Only a failure pays for that. A copy of the function that notes its operands is compiled from its source and called.
"""

import ast
import inspect
import re
import reprlib
from collections.abc import Callable
from functools import partial
from linecache import getlines
from types import CodeType, FunctionType
from typing import Any

from kubesim.api.stored import Stored

EXPRESSIONS_MAX = 4
VALUES_MAX = 3  # Of an expression in a loop.
NOTE = "_kubesim_note"
ADDRESS = re.compile(r" at 0x\w+")

Definition = ast.Lambda | ast.FunctionDef
Values = dict[str, list[str]]  # By the source of each expression, in the order of their last evaluations.


def describe_operands(condition: Callable[..., object], *, result: bool) -> list[str]:
    """Clauses such as `c.count('pods') was 3`. There are none without the source, or if the `result` has changed."""
    values: Values = {}

    def note(source: str, value: object) -> object:
        text = format_value(value)
        values[source] = [*(each for each in values.pop(source, ()) if each != text), text]
        return value

    try:
        if bool(_noting(condition, note)()) != result:
            return []
    except Exception:  # It must not replace the test's failure.
        return []
    clauses = [f"{source} was {', then '.join(texts[-VALUES_MAX:])}" for source, texts in values.items()]
    return clauses[-EXPRESSIONS_MAX:]


def format_value(value: object) -> str:
    """A short `repr` that is the same in every run. An API object is shown by its key."""
    return ADDRESS.sub("", _ShortRepr(maxlevel=2, maxstring=60, maxother=60).repr(value))


class _ShortRepr(reprlib.Repr):
    def repr1(self, x: object, level: int) -> str:
        return x.key if isinstance(x, Stored) else super().repr1(x, level)


def _noting(function: Callable[..., object], note: Callable[[str, object], object]) -> Callable[..., object]:
    """A copy of a function that calls `note` for each operand. Raises LookupError if there is no source."""
    if isinstance(function, partial):
        return partial(_noting(function.func, note), *function.args, **function.keywords)
    if inspect.ismethod(function):
        return partial(_noting(function.__func__, note), function.__self__)
    if not isinstance(function, FunctionType):
        raise LookupError(function)
    code = function.__code__
    definition = _definition_of(code)
    _NotingOperands().generic_visit(definition)
    module = ast.Module([ast.Expr(definition) if isinstance(definition, ast.Lambda) else definition], [])
    compiled = compile(ast.fix_missing_locations(module), code.co_filename, "exec")
    *_, body = (each for each in compiled.co_consts if isinstance(each, CodeType) and each.co_name == code.co_name)
    namespace = {**function.__globals__, **inspect.getclosurevars(function).nonlocals, NOTE: note}
    return FunctionType(body, namespace, argdefs=function.__defaults__, kwdefaults=function.__kwdefaults__)


def _definition_of(code: CodeType) -> Definition:
    """The definition of a function. That of a lambda is the innermost one whose body has all its instructions."""
    nodes = ast.walk(ast.parse("".join(getlines(code.co_filename))))  # From the outside in.
    if code.co_name != "<lambda>":
        named = [node for node in nodes if isinstance(node, ast.FunctionDef) and node.name == code.co_name]
        return [node for node in named if _first_line(node) == code.co_firstlineno][-1]
    spans = [((first, begin), (last, end)) for first, last, begin, end in code.co_positions() if first and last and end]
    return [node for node in nodes if isinstance(node, ast.Lambda) and all(_contains(node.body, *s) for s in spans)][-1]


def _first_line(node: ast.FunctionDef) -> int:
    return node.decorator_list[0].lineno if node.decorator_list else node.lineno


def _contains(node: ast.expr, start: tuple[Any, ...], end: tuple[Any, ...]) -> bool:
    return (node.lineno, node.col_offset) <= start and end <= (node.end_lineno, node.end_col_offset)


class _NotingOperands(ast.NodeTransformer):
    """Wraps both sides of each comparison, and any other expression whose truth is used, in a call of NOTE."""

    def generic_visit(self, node: ast.AST) -> ast.AST:
        match node:
            case ast.Lambda(body=result):
                node.body = self._truth(result)
            case ast.Return(value=ast.expr() as result):
                node.value = self._truth(result)
            case ast.If(test=test):
                node.test = self._truth(test)
        if not isinstance(node, ast.expr):
            super().generic_visit(node)
        return node

    def visit_Nonlocal(self, node: ast.Nonlocal) -> ast.Global:
        """The copy has the variables of the closure in its own globals."""
        return ast.Global(node.names)

    def _truth(self, node: ast.expr) -> ast.expr:
        match node:
            case ast.Compare():
                node.left, *node.comparators = map(_noted, [node.left, *node.comparators])
            case ast.BoolOp():
                node.values = list(map(self._truth, node.values))
            case ast.UnaryOp(op=ast.Not()):
                node.operand = self._truth(node.operand)
            case ast.Call(func=ast.Name("all" | "any"), args=[ast.GeneratorExp() | ast.ListComp() as loop]):
                loop.elt = self._truth(loop.elt)
            case _:
                return _noted(node)
        return node


def _noted(node: ast.expr) -> ast.expr:
    """The value of a literal is in the condition's text already."""
    if not any(isinstance(part, ast.Name) for part in ast.walk(node)):
        return node
    return ast.copy_location(ast.Call(ast.Name(NOTE), [ast.Constant(ast.unparse(node)), node], []), node)
