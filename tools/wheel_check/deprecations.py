"""Logs each deprecation warning that one of our calls causes, and drops those that a library causes by itself.

Python runs a copy of this file as `sitecustomize`. A warnings filter would not do: it sees only the line that a library
names with `stacklevel`, which is often inside that library, and the exception that it raises could be caught.
"""

import os
import sys
import traceback
import warnings
from pathlib import Path
from types import FrameType
from typing import Any

OUR_PACKAGES = ("kubesim", "kubesim_fidelity", "usage")
show_other_warning = warnings.showwarning


def show_warning(message: Warning | str, category: type[Warning], filename: str, line: int, *others: Any) -> None:
    """Replaces `warnings.showwarning`."""
    if not is_deprecation(category):
        show_other_warning(message, category, filename, line, *others)
        return
    stack = [frame for frame, _ in traceback.walk_stack(None) if frame.f_globals is not globals()]
    stack = [frame for frame in stack if package_of(frame) not in ("warnings", "_py_warnings")]
    if (caller := find_caller(stack)) and package_of(caller) in OUR_PACKAGES and not is_our_file(filename):
        filename, line = caller.f_code.co_filename, caller.f_lineno
    # Hypothesis validates a strategy long after our call has returned, and no other library here uses Hypothesis.
    if is_our_file(filename) or category.__module__.startswith("hypothesis."):
        with Path(os.environ["DEPRECATIONS_LOG"]).open("a", encoding="utf-8") as log:
            print(f"{filename}:{line}: {category.__name__}:", *str(message).split(), file=log)


def is_deprecation(category: type[Warning]) -> bool:
    """Some libraries, such as cryptography and numpy, derive their class from UserWarning."""
    return issubclass(category, FutureWarning) or any("Deprecat" in base.__name__ for base in category.__mro__)


def find_caller(stack: list[FrameType]) -> FrameType | None:
    """The frame that called or imported the package which issued the warning. The innermost frame comes first."""
    if not stack or not {"warn", "warn_explicit"} & set(stack[0].f_code.co_names):
        return next(iter(stack), None)  # The warning is from a C function, which has no frame.
    # Helpers such as contextlib run inside a library. An import, however, is not a call of something deprecated.
    inside = {package_of(stack[0]), *sys.stdlib_module_names - {"importlib", "_frozen_importlib"}}
    return next((frame for frame in stack if package_of(frame) not in inside), None)


def package_of(frame: FrameType) -> str:
    """The top-level package or module of the frame's code."""
    return frame.f_globals.get("__name__", "").partition(".")[0]


def is_our_file(filename: str) -> bool:
    """Whether the file is in one of our packages."""
    modules = [sys.modules[name] for name in OUR_PACKAGES if name in sys.modules]
    roots = [root for module in modules for root in getattr(module, "__path__", [module.__file__])]
    return any(Path(filename).is_relative_to(root) for root in roots)


if __name__ == "sitecustomize":
    warnings.showwarning = show_warning
    for shown in (DeprecationWarning, PendingDeprecationWarning, FutureWarning):
        warnings.simplefilter("always", shown)
