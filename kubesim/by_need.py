"""Lets a package re-export names without importing their modules until they are used.

Python runs a package's `__init__` before any module in it. If `__init__` imports everything, importing one small module
loads the whole package: a web server would load every shell program just to find a file. Such a package uses:

    if TYPE_CHECKING:
        from kubesim.containers.shell.programs import Interpreter, find_program
    else:
        __getattr__ = by_need(__name__, {"programs": "Interpreter find_program"})

Elsewhere, a rarely used module is imported in the function that uses it. tests/cli/test_imports.py lists the modules
that a command must not import; `python -X importtime` shows where they are imported.
"""

from collections.abc import Callable, Mapping
from importlib import import_module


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
