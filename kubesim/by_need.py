"""Defers work from the start of a command to its first use: re-exports, tables of imports, and regular expressions.

Python runs a package's `__init__` before any module in it. If `__init__` imports everything, importing one small module
loads the whole package: a web server would load every shell program just to find a file. Such a package uses:

    if TYPE_CHECKING:
        from kubesim.containers.shell.programs import Interpreter, find_program
    else:
        __getattr__ = by_need(__name__, {"programs": "Interpreter find_program"})

Elsewhere, a rarely used module is imported in the function that uses it. tests/cli/test_imports.py lists the modules
that a command must not import; `python -X importtime` shows where they are imported.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Mapping
from importlib import import_module
from typing import AnyStr, TypeVar, cast

Value = TypeVar("Value")


def by_need(package: str, names_by_module: Mapping[str, str]) -> Callable[[str], object]:
    """The `__getattr__` of a package. Each key is a submodule, and its value lists the names to re-export."""
    modules = {name: module for module, names in names_by_module.items() for name in names.split()}

    def find(name: str) -> object:
        if name not in modules:
            raise AttributeError(f"module {package!r} has no attribute {name!r}")
        found = getattr(import_module(f"{package}.{modules[name]}"), name)
        setattr(import_module(package), name, found)  # Later lookups find the attribute, and skip `__getattr__`.
        return found

    return find


class TableByNeed(Mapping[str, Value]):
    """A table that imports a value when it is looked up. `paths` has `MODULE:NAME` by key."""

    def __init__(self, paths: Mapping[str, str]) -> None:
        self._paths = paths

    def __getitem__(self, key: str) -> Value:
        module, _, name = self._paths[key].partition(":")
        value: Value = getattr(import_module(module), name)
        return value

    def __contains__(self, key: object) -> bool:
        return key in self._paths

    def __iter__(self) -> Iterator[str]:
        return iter(self._paths)

    def __len__(self) -> int:
        return len(self._paths)


def compile_by_need(pattern: AnyStr, flags: int = 0) -> re.Pattern[AnyStr]:
    """Like `re.compile`, but compiles at the first use. Call the result's methods; `re.sub` does not accept it."""
    return cast("re.Pattern[AnyStr]", _LazyPattern(pattern, flags))


class _LazyPattern:
    def __init__(self, pattern: str | bytes, flags: int) -> None:
        self.pattern = pattern
        self._flags = flags

    def __getattr__(self, name: str) -> object:
        if name.startswith("_"):
            raise AttributeError(name)  # `copy` and `inspect` probe for special methods.
        found = getattr(re.compile(self.pattern, self._flags), name)
        setattr(self, name, found)  # Later lookups find the attribute, and skip `__getattr__`.
        return found
