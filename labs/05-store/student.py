"""Calls the student's code, and records its result, its output and the line at which it returned."""

import reprlib
import sys
from collections.abc import Callable
from contextlib import redirect_stdout
from functools import partial
from types import FrameType
from typing import Any, NamedTuple

from kubesim.history.recording.moments import PROGRAM
from kubesim.labs import Run
from kubesim.labs.run import crash_violation
from kubesim.testing.operators.hosting.program_output import ProgramOutput

from .model import CompactedError, ConflictError

FILE = "store.py"
NAME = "my-store"
ERRORS = {error.__name__: error for error in (ConflictError, CompactedError)}

SHORT = reprlib.Repr()
SHORT.maxstring = 70
SHORT.maxlist = 8


class Outcome(NamedTuple):
    """What a call returned, or the name of the error that it raised."""

    value: Any = None
    error: str = ""


def call_student(run: Run, function: Callable[..., object], *arguments: object) -> tuple[Outcome, str]:
    """Returns the outcome and the line that produced it. Any exception other than ERRORS is a crash."""
    frames: list[FrameType] = []
    previous = sys.getprofile()

    def keep_first_frame(frame: FrameType, _event: str, _argument: object) -> None:
        if run.submission.owns(frame.f_code.co_filename):
            frames.append(frame)  # After the call, its line number is that of the return statement.
            sys.setprofile(previous)

    def add_to_timeline(line: str) -> None:
        run.cluster.sim.trace.emit(PROGRAM, name=NAME, text=line, style="output")

    output = ProgramOutput(sys.stdout, add_to_timeline, echoes=False)
    output.on_text = partial(run.log.write, NAME)
    try:
        with redirect_stdout(output):
            sys.setprofile(keep_first_frame)
            value = function(*arguments)
    except (Exception, SystemExit) as error:
        if type(error).__name__ not in ERRORS:
            raise crash_violation(error, run.submission) from None
        return Outcome(error=type(error).__name__), run.submission.location_of_error(error)
    finally:
        sys.setprofile(previous)
        output.on_text = None
        output.write("\n")  # Ends an unfinished line.
    if not frames:
        return Outcome(value), ""
    frame = frames.pop()
    return Outcome(value), run.submission.format_location(frame.f_code.co_filename, frame.f_lineno)


def as_entry(value: object) -> object:
    """Accepts any tuple or list as an entry, and any object with its three attributes."""
    if isinstance(value, tuple | list):
        return tuple(value)
    fields = tuple(getattr(value, name, ...) for name in ("key", "value", "revision"))
    return value if ... in fields else fields


def as_entries(value: object) -> object:
    """Accepts a tuple or a list of entries."""
    return [as_entry(each) for each in value] if isinstance(value, tuple | list) else value


def show(value: object) -> str:
    """A short representation, with entries as plain tuples."""
    return SHORT.repr(as_entries(value) if isinstance(value, list) else as_entry(value))
