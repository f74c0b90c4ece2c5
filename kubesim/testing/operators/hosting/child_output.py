"""Follows the output of an operator that runs as a child process, and keeps its last lines for error messages."""

import re
import textwrap
from collections import deque
from collections.abc import Callable
from typing import BinaryIO

from kubesim.testing.operators.hosting.program_output import LINE_LENGTH_MAX, LINES_MAX
from kubesim.testing.test_run.failure_timeline import OUTPUT_LINES_MAX

LAST_LINES = 15
PANICS = ("panic: ", "fatal error: ")
# One frame of the stack trace that zap logs after an error. The frames of a panic have arguments in parentheses.
LOGGED_FRAME = re.compile(r"^\S*[^\s)]\n\t\S+\.(?:go|s):\d+$", re.MULTILINE)


class Output:
    """Follows the file with a program's output, and passes its lines to `on_line` and all text to `on_text`."""

    def __init__(self, file: BinaryIO, on_line: Callable[[str], None], on_text: Callable[[str], None]) -> None:
        self.last_lines: deque[str] = deque(maxlen=LAST_LINES)
        self._file = file
        self._on_line = on_line
        self._on_text = on_text
        self._lines_left = LINES_MAX

    def read(self) -> None:
        """Reads the new lines. Stack traces are cut, so that a report still shows the message of an error."""
        text = self._file.read().decode(errors="replace")
        self._on_text(text)
        lines = [line[:LINE_LENGTH_MAX].rstrip() for line in LOGGED_FRAME.sub("", text).split("\n") if line.strip()]
        panic = next((number for number, line in enumerate(lines) if line.startswith(PANICS)), len(lines))
        del lines[panic + OUTPUT_LINES_MAX :]
        self.last_lines += lines
        for line in lines[: self._lines_left]:
            self._lines_left -= 1
            self._on_line(line)

    def after(self, message: str) -> str:
        """Appends the last lines to an error message."""
        lines = textwrap.indent("\n".join(self.last_lines), "  ")
        return f"{message}\nits last output:\n{lines}" if lines else message
