"""The standard output and error of a user's program, as lines in the trace."""

import io
from collections.abc import Callable
from typing import Any, TextIO

LINE_LENGTH_MAX = 500
LINES_MAX = 10_000  # Per stream and start, so that a loop that prints cannot fill the memory.


class ProgramOutput(io.TextIOBase):
    """Passes each non-empty line to `on_line`. With `echoes`, it also writes to the `original` stream.

    `on_text` receives all text, without the limits on lines.
    """

    encoding = "utf-8"
    errors = "strict"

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

    def write(self, text: object) -> int:
        """Writes text, which may end in the middle of a line."""
        if not isinstance(text, str):  # click writes b"" to detect a binary stream.
            raise TypeError(f"write() argument must be str, not {type(text).__name__}")
        if self._echoes or self._is_reporting:
            self._original.write(text)
        if self._is_reporting:
            return len(text)
        if self.on_text is not None:
            self.on_text(text)
        *lines, unfinished = (self._unfinished + text).split("\n")
        self._unfinished = unfinished[:LINE_LENGTH_MAX]
        for line in lines:
            self._report(line)
        return len(text)

    def flush(self) -> None:
        """Shows what was echoed, such as a prompt."""
        if self._echoes and not self._original.closed:
            self._original.flush()

    def _report(self, line: str) -> None:
        if not line.strip() or not self._lines_left:
            return
        self._lines_left -= 1
        self._is_reporting = True
        try:
            self._on_line(line[:LINE_LENGTH_MAX].rstrip())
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
        self._report(self._unfinished)
        self.on_text = None
        self._lines_left = 0
