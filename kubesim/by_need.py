"""Names that a package hands on without importing their modules until one is asked for.

Python runs a package's `__init__` before any module in it. If that imports everything, who wants one small module pays
for all: a web server would read every program of the shell to find a file. Such a package says instead

    if TYPE_CHECKING:
        from kubesim.containers.shell.programs import Interpreter, is_shell
    else:
        __getattr__ = by_need(__name__, programs="Interpreter is_shell")

Elsewhere, what few runs need is imported in the function that needs it. tests/cli/test_imports.py lists what a command
must not import; `python -X importtime` shows who imports it.
"""

from __future__ import annotations

from collections.abc import Callable
from importlib import import_module


def by_need(package: str, **names_by_module: str) -> Callable[[str], object]:
    """The `__getattr__` of a package. Each keyword is one of its modules, with the names that come from there."""
    modules = {name: module for module, names in names_by_module.items() for name in names.split()}

    def find(name: str) -> object:
        if name not in modules:
            raise AttributeError(f"module {package!r} has no attribute {name!r}")
        found = getattr(import_module(f"{package}.{modules[name]}"), name)
        setattr(import_module(package), name, found)  # As an import statement would: Python asks only once.
        return found

    return find
