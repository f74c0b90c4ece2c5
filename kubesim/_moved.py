"""Keeps the import paths of earlier releases working. They are listed in _moved.txt.

An old path gives the same module object as the new one, so `isinstance`, pickles and `python -m` work with both.
Type checkers do not run this finder: a documented old path also has a `.pyi` file that re-exports its names.
"""

from __future__ import annotations

import os
import sys
from collections.abc import Mapping, Sequence
from functools import cache
from importlib import import_module
from importlib.machinery import ModuleSpec
from types import CodeType, ModuleType
from typing import Any

OLD_CONFORMANCE = "kubesim_fidelity.images"  # The only old path in another root package.
ROOT = os.path.dirname(os.path.dirname(__file__))
MODULE_FILES = (".py", "/__init__.py", ".pyc", "/__init__.pyc")  # The browser version ships bytecode.


def _is_missing(name: str) -> bool:
    """Whether a path of ours has no module. A directory with only stubs or a leftover __pycache__ is none."""
    if not name.startswith(("kubesim.", "kubesim_fidelity.")):
        return False
    stem = os.path.join(ROOT, *name.split("."))
    return not any(os.path.isfile(stem + ending) for ending in MODULE_FILES)


@cache
def moved_paths() -> Mapping[str, str]:
    """The new path for each old one."""
    from importlib.resources import files

    lines = files("kubesim").joinpath("_moved.txt").read_text(encoding="utf-8").splitlines()
    return dict(line.split() for line in lines if not line.startswith("#"))


def current_name(name: str) -> str:
    """The path that a module has today."""
    if name.startswith("kubesim."):
        parts = name.split(".")
        for length in range(len(parts), 1, -1):
            if new := moved_paths().get(".".join(parts[1:length])):
                return current_name(".".join(["kubesim", new, *parts[length:]]))
    if f"{name}.".startswith(f"{OLD_CONFORMANCE}."):
        return name.replace(OLD_CONFORMANCE, "kubesim.containers.conformance", 1)
    return name


def _current_spec(name: str) -> ModuleSpec | None:
    from importlib.util import find_spec  # Most runs use no old path.

    return find_spec(current_name(name))


class MovedModules:
    """An import finder and loader for the old paths. An import of a current path never reads the table."""

    def find_spec(self, name: str, _path: Sequence[str] | None, _target: ModuleType | None = None) -> ModuleSpec | None:
        """A spec for an old path; None for any other."""
        if not _is_missing(name) or current_name(name) == name or (current := _current_spec(name)) is None:
            return None
        loader: Any = self  # Inheriting from importlib.abc.Loader would slow down every command's start.
        return ModuleSpec(name, loader, origin=current.origin)

    def create_module(self, _spec: ModuleSpec) -> None:
        """Lets Python create a placeholder."""

    def exec_module(self, module: ModuleType) -> None:
        """Replaces the placeholder with the module at the new path."""
        sys.modules[module.__name__] = import_module(current_name(module.__name__))

    def get_code(self, name: str) -> CodeType:
        """The code that `python -m` runs."""
        current: Any = _current_spec(name)
        code: CodeType = current.loader.get_code(current.name)
        return code
