"""Interrupts student code that never lets virtual time pass.

The limit is on the CPU time between two steps of the run, so neither a busy machine nor the size of a stage changes the
verdict. Stacks are read only after the limit: a frame keeps its local variables alive, which a lab can observe.
"""

import ast
import ctypes
import linecache
import sys
import threading
import time
import traceback
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from types import FrameType

from kubesim.labs.errors import ENDLESS_LOOP, RuleViolationError
from kubesim.labs.submission import Submission
from kubesim.sim import threads

SAMPLE_SECONDS = 0.05
STALL_CPU_SECONDS_MAX = 3.0
MESSAGE = (
    "Your program keeps running without waiting for anything, so the cluster's clock cannot advance. "
    "This is usually an endless loop."
)


class Watchdog:
    """Samples the run from a separate thread, in which it also calls `progress` and `on_stall`.

    `progress` returns a different value after each step of the run. Importing a module is also a step.
    """

    def __init__(
        self,
        submission: Submission,
        progress: Callable[[], object],
        on_stall: Callable[[RuleViolationError], None],
    ) -> None:
        self._on_stall = on_stall
        self.violation: RuleViolationError | None = None
        self._submission = submission
        self._progress = progress
        self._is_over = threading.Event()

    @contextmanager
    def watching(self) -> Iterator[None]:
        """Watches while the block runs."""
        thread = threading.Thread(target=self._watch, name="lab-watchdog", daemon=True)
        thread.start()
        try:
            yield
        finally:
            self._is_over.set()
            thread.join()

    def _watch(self) -> None:
        last = None
        modules_max = 0
        stalled_since = time.process_time()
        while not self._is_over.wait(SAMPLE_SECONDS):
            modules_max = max(modules_max, len(sys.modules))
            if (current := (self._progress(), modules_max)) != last:
                last = current
                stalled_since = time.process_time()
            elif time.process_time() - stalled_since > STALL_CPU_SECONDS_MAX:
                self._interrupt_all()

    def _interrupt_all(self) -> None:
        for ident, stack in all_stacks().items():
            self._interrupt(ident, stack)

    def _interrupt(self, ident: int, stack: list[FrameType]) -> None:
        """Stops a thread if it is the student's and is busy. This is repeated, in case it catches the exception."""
        own = [frame for frame in stack if self._submission.owns(frame.f_code.co_filename)]
        if not own:
            return
        inner = stack[: stack.index(own[0])]
        wait = next((frame for frame in inner if frame.f_code is threads.Turns.wait.__code__), None)
        if wait is not None and not is_brief(wait.f_locals["seconds"]):
            return
        self.violation = self.violation or RuleViolationError(ENDLESS_LOOP, MESSAGE, self._loop_location(own))
        self._on_stall(self.violation)
        # An exception inside the thread scheduler would break its locks. The cluster runs then, and ends the run.
        if not any(frame.f_code.co_filename == threads.__file__ for frame in inner):
            ctypes.pythonapi.PyThreadState_SetAsyncExc(ctypes.c_ulong(ident), ctypes.py_object(Interrupted))

    def _loop_location(self, frames: list[FrameType]) -> str:
        """The innermost `while` around the sampled line, which does not depend on the moment of the sample."""
        for frame in frames:
            filename = frame.f_code.co_filename
            if line := enclosing_while(filename, line_of(frame)):
                return self._submission.format_location(filename, line)
        return self._submission.format_location(frames[0].f_code.co_filename, line_of(frames[0]))


class Interrupted(BaseException):
    """Raised in the student's code. `except Exception` does not catch it."""


def is_brief(wait_seconds: float | None) -> bool:
    """Whether a loop that waits this long each time is a busy loop."""
    return wait_seconds is not None and wait_seconds <= threads.POLLS_SECONDS


def all_stacks() -> dict[int, list[FrameType]]:
    """Returns the frames of every thread."""
    return {ident: stack_of(frame) for ident, frame in sys._current_frames().items()}


def stack_of(frame: FrameType) -> list[FrameType]:
    """A thread's frames, the innermost first."""
    return [each for each, _ in traceback.walk_stack(frame)]


def line_of(frame: FrameType) -> int:
    """The last line up to a frame's instruction. `f_lineno` can be None at the jump that repeats a loop."""
    lines = [line for start, _, line in frame.f_code.co_lines() if line and start <= frame.f_lasti]
    return lines[-1] if lines else frame.f_code.co_firstlineno


def enclosing_while(filename: str, line: int) -> int:
    """The first line of the innermost `while` loop that contains a line, or 0."""
    linecache.checkcache(filename)
    with suppress(SyntaxError):  # The file has been edited since it was started.
        loops = [
            each for each in ast.walk(ast.parse("".join(linecache.getlines(filename)))) if isinstance(each, ast.While)
        ]
        return max((each.lineno for each in loops if each.lineno <= line <= (each.end_lineno or 0)), default=0)
    return 0
