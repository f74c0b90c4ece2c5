"""A student's program in Go or another language. It runs as an operator does in `kubesim test operator` (ADR 39)."""

import os
import re
from collections.abc import Callable, Mapping
from functools import cache
from pathlib import Path

from kubesim.client.client import Client
from kubesim.labs.errors import ENDLESS_LOOP, LabError, RuleViolationError
from kubesim.labs.submission import Executable, Submission
from kubesim.system.child_clock import why_unavailable
from kubesim.testing.operators.hosting.child_output import PANICS, Output
from kubesim.testing.operators.hosting.executables import check_cluster_access, find_executable
from kubesim.testing.operators.hosting.external_program import ExternalProgram
from kubesim.testing.test_run.errors import BrokenInvariantError, ExitError, MistakeError, PanicError

REAL_TIME = 1.0  # The program keeps the real clock, and the deadlines of a stage apply to its timers.
OUTPUT_CHARACTERS_KEPT = 50_000
GO_STACK_LINE = re.compile(r"^\t(.+\.go):(\d+)", re.MULTILINE)


class StudentExecutable(ExternalProgram):
    """Reports its exits to `on_exit`, as a Python `Program` does, and leaves the verdict to the lab."""

    def __init__(self, client: Client, executable: Executable, env: Mapping[str, str], submission: Submission) -> None:
        variables = {**env, **executable.variables}
        check_cluster_access(executable.words, variables)
        path = find_executable(executable.words[0])
        speed = None if runs_in_virtual_time(path, path.stat().st_mtime_ns) else REAL_TIME
        super().__init__(client, [str(path), *executable.words[1:]], variables, speed)
        self.directory = executable.directory
        self.on_output: Callable[[str], None] = lambda _: None
        self.on_exit: Callable[[Exception | None], None] = lambda _: None
        self._submission = submission
        self._last_output = ""

    async def run(self) -> None:
        """Runs the program, and restarts it whenever it exits."""
        try:
            await super().run()
        except BrokenInvariantError as error:
            raise RuleViolationError(ENDLESS_LOOP, f"{error}, so the cluster's clock cannot advance.") from None
        except MistakeError as error:
            raise LabError(error.args[0]) from None

    def _check_connected(self, output: Output) -> None:
        """A program that sends no request misses the deadline of its stage."""

    def _printed(self, text: str) -> None:
        self._last_output = (self._last_output + text)[-OUTPUT_CHARACTERS_KEPT:]
        self.on_output(text)

    def _exited(self, status: int, _output: Output, *, is_crash_loop: bool) -> None:
        error = self._error_of(status) if status else None
        self._last_output = ""
        self.on_exit(error)
        if error is not None and is_crash_loop:
            raise error

    def _error_of(self, status: int) -> ExitError:
        message = next((line for line in self._last_output.splitlines() if line.startswith(PANICS)), "")
        if not message:
            return ExitError(status)
        stack = GO_STACK_LINE.findall(self._last_output.partition(message)[2])
        own = [(os.path.normpath(file), int(line)) for file, line in stack]
        locations = (self._submission.format_location(*each) for each in own if self._submission.owns(each[0]))
        return PanicError(status, message, next(locations, ""))


@cache
def runs_in_virtual_time(path: Path, _modified_ns: int) -> bool:
    """Whether kubesim can control this version of a program's clock. Finding out starts a process."""
    return not why_unavailable(path)
