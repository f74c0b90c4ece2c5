"""Everything that the student's programs print in one run, and their tracebacks. A timeline has only the last lines."""

import traceback
from collections.abc import Callable

from kubesim.history.narration.formats import clock
from kubesim.history.recording.moments import PROGRAM
from kubesim.labs.submission import Submission
from kubesim.sim import Record

CHARACTERS_MAX = 2_000_000
CUT = f"\nThe output ends here, because it has more than {CHARACTERS_MAX:,} characters.\n"


class RunLog:
    """Passes the text to `sink`, with the virtual time and the program's name before each line.

    Attributes:
        line_count: The number of printed lines that are not blank.
    """

    def __init__(self, submission: Submission, now: Callable[[], float]) -> None:
        self.sink: Callable[[str], object] = lambda _: None
        self.line_count = 0
        self._writers: set[str] = set()
        self._submission = submission
        self._now = now
        self._characters_left = CHARACTERS_MAX
        self._is_in_line = False
        self._is_line_counted = False

    def write(self, program: str, text: str) -> None:
        """Adds output, which may end in the middle of a line."""
        self._writers.add(program)
        self._write(program, text)

    def copy_from_trace(self, record: Record) -> None:
        """Adds a line of output that a lab has put only in the trace, for code that it calls directly."""
        fields = record.fields
        if record.event == PROGRAM and fields.get("style") == "output" and fields["name"] not in self._writers:
            self._write(fields["name"], f"{fields['text']}\n")

    def _write(self, program: str, text: str) -> None:
        *lines, unfinished = text.split("\n")
        for part in filter(None, (*(f"{line}\n" for line in lines), unfinished)):
            if part.strip() and not self._is_line_counted:
                self.line_count += 1
                self._is_line_counted = True
            if self._characters_left > 0:
                self._append(part if self._is_in_line else f"{clock(self._now()).strip()}  {program}  {part}")
            self._is_in_line = not part.endswith("\n")
            self._is_line_counted &= self._is_in_line

    def write_traceback(self, error: BaseException) -> None:
        """Adds a traceback that begins in the student's code, as it would if the program ran alone."""
        frames = error.__traceback__
        while frames is not None and not self._submission.owns(frames.tb_frame.f_code.co_filename):
            frames = frames.tb_next
        self.sink("\n" * self._is_in_line + "".join(traceback.format_exception(type(error), error, frames)))
        self._is_in_line = False

    def _append(self, text: str) -> None:
        self.sink(text[: self._characters_left])
        self._characters_left -= len(text)
        if self._characters_left <= 0:
            self.sink(CUT)
