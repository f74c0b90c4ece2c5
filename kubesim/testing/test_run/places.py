"""Finds the lines of the user's code in a stack."""

import inspect
import os
import sys
from collections.abc import Iterable
from contextlib import suppress
from itertools import dropwhile, takewhile
from types import FrameType
from typing import Any

LIBRARIES = ("kubesim", "hypothesis", "pytest", "pluggy", "__main__")


def own_lines(frames: Iterable[tuple[FrameType, int]]) -> tuple[str, ...]:
    """`FILE:LINE` of each frame that belongs to the test or its helpers."""
    return tuple(place(frame.f_code.co_filename, line) for frame, line in frames if _is_own(frame))


def first_own_line(frames: Iterable[tuple[FrameType, int]]) -> str:
    """The first of `own_lines`, or ""."""
    return next((place(frame.f_code.co_filename, line) for frame, line in frames if _is_own(frame)), "")


def own_calls(frames: Iterable[tuple[FrameType, int]]) -> tuple[str, ...]:
    """The first of `own_lines`, and its callers up to the next library."""
    rest = dropwhile(lambda entry: not _is_own(entry[0]), frames)
    return own_lines(takewhile(lambda entry: _is_own(entry[0]), rest))


def place(file: str, line: int) -> str:
    """`test_web.py:16`."""
    return f"{file.removeprefix(os.getcwd() + os.sep)}:{line}"


def place_of(definition: Any) -> str:
    """Where a function or a class begins, or its name if there is no source."""
    with suppress(OSError, TypeError):
        return place(inspect.getfile(inspect.unwrap(definition)), inspect.getsourcelines(definition)[1])
    return str(definition.__name__)


def _is_own(frame: FrameType) -> bool:
    package = frame.f_globals.get("__name__", "").partition(".")[0]
    is_library = package in LIBRARIES or package in sys.stdlib_module_names or package.startswith("hypothesis_")
    return not is_library and "site-packages" not in frame.f_code.co_filename
