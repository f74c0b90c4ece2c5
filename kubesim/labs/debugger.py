"""What `breakpoint()` does in a student's program. The cluster waits for that program, so virtual time stands still."""

import pdb
import sys
from collections.abc import Callable
from types import FrameType
from typing import Any, NamedTuple, NoReturn, TextIO

from kubesim.history.narration.formats import clock
from kubesim.labs.run import CURRENT


class Terminal(NamedTuple):
    """The user's terminal. The standard streams of a student's program do not lead there."""

    input: TextIO
    output: TextIO


class Debugger:
    """Opens pdb on the terminal. Without a terminal, it skips each breakpoint and tells `notify` once.

    Attributes:
        is_open: Whether it waits for a command or runs one.
        prompts: How often it has stopped the program.
    """

    def __init__(self, terminal: Terminal | None, notify: Callable[[str], None], stop: Callable[[], NoReturn]) -> None:
        self.is_open = False
        self.prompts = 0
        self.stop = stop
        self._terminal = terminal
        self._notify = notify
        self._skipped: set[str] = set()

    def install(self) -> None:
        """Handles `breakpoint()` and `pdb.set_trace()` in this process from now on."""
        sys.breakpointhook = self._break
        pdb.set_trace = self._break

    def _break(self, *_arguments: object, **_named: object) -> None:
        frame = sys._getframe(1)
        run = CURRENT.get(None)
        if self._terminal is None:
            location = "" if run is None else run.submission.location_in_stack(frame)
            self._skip(location or f"{frame.f_code.co_filename}:{frame.f_lineno}")
            return
        when = f" at {clock(run.now).strip()}" if run is not None and hasattr(run, "cluster") else ""
        self._terminal.output.write(
            f"\nVirtual time stands still{when}. Commands: p EXPRESSION, n (next line), c (continue), q (quit).\n"
        )
        Prompt(self, self._terminal).set_trace(frame)

    def _skip(self, location: str) -> None:
        if location not in self._skipped:
            self._skipped.add(location)
            self._notify(f"skipped the breakpoint at {location}: the debugger needs `kubesim lab check` in a terminal")


class Prompt(pdb.Pdb):
    """A pdb whose `quit` ends the check. The usual one raises an exception in the program, which would be a crash."""

    def __init__(self, debugger: Debugger, terminal: Terminal) -> None:
        super().__init__(stdin=terminal.input, stdout=terminal.output, nosigint=True)
        self._debugger = debugger

    def interaction(self, frame: FrameType | None, traceback: Any) -> None:
        """Reads and runs commands until one of them lets the program continue."""
        self._debugger.is_open = True
        try:
            super().interaction(frame, traceback)
        finally:
            self._debugger.prompts += 1
            self._debugger.is_open = False

    def set_quit(self) -> None:
        """Called by `quit`, and at the end of the input."""
        self._debugger.stop()
