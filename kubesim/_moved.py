"""Keeps the import paths of earlier releases working. They are listed in _moved.txt.

An old path gives the same module object as the new one, so `isinstance`, pickles and `python -m` work with both.
Type checkers do not run this finder: a documented old path also has a `.pyi` file that re-exports its names.
"""

from __future__ import annotations

import sys
from collections.abc import Callable, Mapping, Sequence
from functools import cache
from importlib import import_module
from importlib.machinery import ModuleSpec
from types import CodeType, ModuleType
from typing import Any

OLD_CONFORMANCE = "kubesim_fidelity.images"  # The only old path in another root package.
STUB_DIRECTORY = "kubesim.kubelet.runtime"


def install() -> None:
    """Adds the finders. An import of a current path never reads the table."""
    sys.meta_path.insert(0, MovedModules(_would_be_misread))
    sys.meta_path.append(MovedModules(_is_ours))  # Python asks it only about a module that no other finder has.


def _is_ours(name: str) -> bool:
    return name.startswith(("kubesim.", "kubesim_fidelity."))


def _would_be_misread(name: str) -> bool:
    """Python would load a second copy of a moved package's submodule, and an empty package for a directory of stubs."""
    if not _is_ours(name):
        return False
    package = name.rpartition(".")[0]
    return name == STUB_DIRECTORY or getattr(sys.modules.get(package), "__name__", package) != package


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
    """An import finder and loader for the old paths among the names that it `handles`."""

    def __init__(self, handles: Callable[[str], bool]) -> None:
        self._handles = handles

    def find_spec(self, name: str, _path: Sequence[str] | None, _target: ModuleType | None = None) -> ModuleSpec | None:
        """A spec for an old path; None for any other."""
        if not self._handles(name) or current_name(name) == name or (current := _current_spec(name)) is None:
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
