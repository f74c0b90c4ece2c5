"""Finds the rules that kubesim's components declare, and the functions that apply them, by reading the source files."""

import ast
from collections.abc import Iterator
from functools import cache
from importlib import import_module
from pathlib import Path
from typing import NamedTuple

import kubesim
from kubesim.sim import Rule

ROOT = Path(kubesim.__file__).parent.parent


class Function(NamedTuple):
    """A function or method in kubesim's source."""

    path: str  # `kubesim/controllers/replica_set.py`
    name: str  # `plan_replicas`, `Controller._handle_error`
    line: int
    source: str


class RuleSource(NamedTuple):
    """Where a rule is declared and applied."""

    path: str
    line: int
    constant: str  # `SCALE_UP`
    applied_by: tuple[Function, ...]


def all_rules() -> list[Rule]:
    """Returns every built-in rule, sorted by its identifier. This imports the modules that declare rules."""
    rules: list[Rule] = []
    for name in modules_with_rules(ROOT):
        rules += [each for each in vars(import_module(name)).values() if isinstance(each, Rule) and each.module == name]
    return sorted(rules, key=lambda rule: rule.id)


def modules_with_rules(root: Path) -> Iterator[str]:
    """Yields the modules that may declare a rule. The browser version has bytecode in place of most source files."""
    for pattern, sign in (("*.py", b" = Rule("), ("*.pyc", b"Rule")):
        for path in sorted((root / "kubesim").rglob(pattern)):
            if path.parent.name != "__pycache__" and sign in path.read_bytes():
                yield ".".join(path.relative_to(root).with_suffix("").parts).removesuffix(".__init__")


def sources_of_rules(module: str) -> dict[str, RuleSource]:
    """Returns the source of each rule that a module declares, by the rule's identifier.

    The result is empty if the module is not one of kubesim's source files, because its name can come from a recording.
    """
    parts = module.split(".")
    if parts[0] != "kubesim" or not all(part.isidentifier() for part in parts):
        return {}
    path = ROOT.joinpath(*parts).with_suffix(".py")
    if not path.is_file():
        return {}
    return dict(_sources_in(path))


@cache
def _sources_in(path: Path) -> dict[str, RuleSource]:
    declarations = list(_declarations(path))
    constants = [constant for _, constant, _ in declarations]
    functions = [each for user in _possible_users(path) for each in _functions(user, constants)]
    found = {}
    for identifier, constant, line in declarations:
        applied_by = tuple(function for function, names in functions if constant in names)
        found[identifier] = RuleSource(path.relative_to(ROOT).as_posix(), line, constant, applied_by)
    return found


def _declarations(path: Path) -> Iterator[tuple[str, str, int]]:
    """Yields the identifier, the constant's name and the line of each `NAME = Rule("id", ...)`."""
    for node in ast.parse(path.read_text(encoding="utf-8")).body:
        match node:
            case ast.Assign([ast.Name(constant)], ast.Call(ast.Name("Rule"), [ast.Constant(str(identifier)), *_])):
                yield identifier, constant, node.lineno


def _possible_users(path: Path) -> Iterator[Path]:
    """Yields a module's file, and the files of its component that import it."""
    yield path
    parts = path.relative_to(ROOT).with_suffix("").parts
    imports = (f"from {'.'.join(parts)} import", f"from {'.'.join(parts[:-1])} import {parts[-1]}")
    for other in sorted(ROOT.joinpath(*parts[:2]).rglob("*.py")):
        text = other.read_text(encoding="utf-8")
        if any(each in text for each in imports):
            yield other


def _functions(path: Path, constants: list[str]) -> Iterator[tuple[Function, set[str]]]:
    """Yields the functions and methods of a file whose text has one of the constants, with the names in them."""
    text = path.read_text(encoding="utf-8")
    if not any(constant in text for constant in constants):
        return
    lines = text.splitlines()
    for top in ast.parse(text).body:
        prefix = f"{top.name}." if isinstance(top, ast.ClassDef) else ""
        for node in top.body if isinstance(top, ast.ClassDef) else [top]:
            if isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef):
                source = "\n".join(line[node.col_offset :] for line in lines[node.lineno - 1 : node.end_lineno])
                if any(constant in source for constant in constants):
                    function = Function(path.relative_to(ROOT).as_posix(), prefix + node.name, node.lineno, source)
                    yield function, _names_in(node)


def _names_in(function: ast.AST) -> set[str]:
    nodes = list(ast.walk(function))
    names = {node.id for node in nodes if isinstance(node, ast.Name)}
    return names | {node.attr for node in nodes if isinstance(node, ast.Attribute)}
