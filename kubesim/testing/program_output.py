"""The standard output and error of a user's program, as lines in the trace."""

from __future__ import annotations

import io
from collections.abc import Callable
from typing import Any, TextIO

LINE_LENGTH_MAX = 500
LINES_MAX = 10_000  # Per stream and start, so that a loop that prints cannot fill the memory.


class ProgramOutput(io.TextIOBase):
    """Passes each non-empty line to `on_line`. With `echoes`, it also writes to the `original` stream.

    `on_text` receives all text, without the limits on lines.
    """

    def __init__(self, original: TextIO, on_line: Callable[[str], None], *, echoes: bool) -> None:
        self.on_text: Callable[[str], None] | None = None
        self._original = original
        self._on_line = on_line
        self._echoes = echoes
        self._unfinished = ""
        self._lines_left = LINES_MAX
        self._is_reporting = False  # What an observer of the trace prints is not the program's output.

    def __getattr__(self, name: str) -> Any:
        return getattr(self._original, name)  # Such as `buffer` and `reconfigure`.

    def write(self, text: str) -> int:
        """Writes text, which may end in the middle of a line."""
        if self._echoes or self._is_reporting:
            self._original.write(text)
        if self._is_reporting:
            return len(text)
        if self.on_text is not None:
            self.on_text(text)
        *lines, unfinished = (self._unfinished + text).split("\n")
        self._unfinished = unfinished[:LINE_LENGTH_MAX]
        for line in lines:
            if line.strip() and self._lines_left:
                self._lines_left -= 1
                self._report(line[:LINE_LENGTH_MAX].rstrip())
        return len(text)

    def _report(self, line: str) -> None:
        self._is_reporting = True
        try:
            self._on_line(line)
        finally:
            self._is_reporting = False

    def writable(self) -> bool:
        """Always true."""
        return True

    def fileno(self) -> int:
        """The original stream's file descriptor, for child processes."""
        return self._original.fileno()

    def end(self) -> None:
        """Stops passing lines on. A logging handler may keep this stream after the program has ended."""
        self.on_text = None
        self._lines_left = 0
