"""Starts and stops the process that runs a student's code.

This module imports little, so that a worker can load kubesim while the command that has started it does the same.
"""

import os
import site
import subprocess
import sys
from collections.abc import Iterator, Sequence
from contextlib import suppress
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Self

from kubesim.system.processes import Signal, detached, kill_group, send_signal, with_own_group

# The files in a worker's scratch directory.
REQUEST_FILE = "request.json"
REPORTS_FILE = "reports.jsonl"
OUTPUT_FILE = "output.txt"  # The standard output and error of the current run.
RECORDING_FILE = "recording.jsonl"  # Of the last stage.
WAITING_FILE = "waiting"  # The worker creates it, and its parent deletes it after handling all earlier reports.

# Collecting garbage during the imports would only slow them down. A simulation enables the collector again.
START = "import gc; gc.disable(); from kubesim.grading.labs.worker import main; main()"
POLL_SECONDS = 0.02
CLEANUP_SECONDS = 0.3
INHERITED_VARIABLES = ("PATH", "LANG", "LC_ALL", "LD_LIBRARY_PATH", "PYTHONPATH", "SYSTEMROOT")


class WorkerProcess:
    """A worker that waits for one request. Leaving the `with` block kills it and deletes its files.

    Args:
        is_isolated: Whether it gets neither the user's variables, such as tokens, nor the user's home directory.
        has_terminal: Whether it can use this process's terminal for the debugger.
        preloaded: Modules that it imports while it waits.
    """

    def __init__(self, *, is_isolated: bool, has_terminal: bool = False, preloaded: Sequence[str] = ()) -> None:
        self._scratch = TemporaryDirectory(prefix="kubesim-lab-", ignore_cleanup_errors=True)
        self.scratch = Path(self._scratch.name)
        (self.scratch / REPORTS_FILE).touch()
        # -P keeps the student's files from shadowing the modules that the worker imports.
        command = [sys.executable, "-X", "utf8", "-uP", "-c", START]
        with (self.scratch / OUTPUT_FILE).open("wb") as output:
            self._process = subprocess.Popen(
                [*command, str(self.scratch), str(os.getpid()), *preloaded],
                env=environment(self.scratch, is_isolated=is_isolated),
                stdin=None if has_terminal else subprocess.DEVNULL,
                stdout=output,
                stderr=None if has_terminal else output,
                **(with_own_group() if has_terminal else detached()),
            )

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.kill()
        self._process.wait()
        self._scratch.cleanup()

    @property
    def exit_code(self) -> int:
        """The exit code, after `run`."""
        return self._process.wait()

    def run(self, request: bytes) -> Iterator[bytes]:
        """Sends the request, and yields each report as soon as it is complete, until the worker has exited."""
        unfinished = self.scratch / f"{REQUEST_FILE}.tmp"
        unfinished.write_bytes(request)
        unfinished.replace(self.scratch / REQUEST_FILE)
        rest = b""
        with (self.scratch / REPORTS_FILE).open("rb", buffering=0) as reports:
            has_exited = False
            while not has_exited:
                has_exited = self._exits_within(POLL_SECONDS)
                is_waiting = (self.scratch / WAITING_FILE).exists()  # First, so that its reports are read below.
                *lines, rest = (rest + reports.read()).split(b"\n")
                yield from lines
                if is_waiting:
                    with suppress(PermissionError):  # On Windows, the worker may not have closed it yet.
                        (self.scratch / WAITING_FILE).unlink()

    def kill(self) -> None:
        """Kills the worker and the processes that it has started. Any thread can call this."""
        # The worker first kills the programs that are in other process groups. On Windows, `kill_group` finds them.
        if sys.platform != "win32" and self._process.poll() is None:
            with suppress(ProcessLookupError):
                send_signal(self._process.pid, Signal.SIGTERM)
            self._exits_within(CLEANUP_SECONDS)
        kill_group(self._process.pid)

    def _exits_within(self, seconds: float) -> bool:
        with suppress(subprocess.TimeoutExpired):
            self._process.wait(seconds)
        return self._process.returncode is not None


class SpareWorker:
    """Starts the workers of `kubesim lab check` ahead of time. Leaving the `with` block kills an unused one."""

    def __init__(self, *, has_terminal: bool) -> None:
        self.has_terminal = has_terminal
        self._spare: WorkerProcess | None = None

    def __enter__(self) -> Self:
        self.prepare()
        return self

    def __exit__(self, *_: object) -> None:
        if self._spare is not None:
            self._spare.__exit__()

    def prepare(self, preloaded: Sequence[str] = ()) -> WorkerProcess:
        """Starts the next worker, unless it is running already."""
        self._spare = self._spare or WorkerProcess(
            is_isolated=False, has_terminal=self.has_terminal, preloaded=preloaded
        )
        return self._spare

    def take(self) -> WorkerProcess:
        """Returns an unused worker, which the caller has to close."""
        worker = self.prepare()
        self._spare = None
        return worker


def environment(scratch: Path, *, is_isolated: bool) -> dict[str, str]:
    """The worker's environment variables."""
    variables = dict(os.environ)
    if is_isolated:
        variables = {name: variables[name] for name in INHERITED_VARIABLES if name in variables}
        variables |= dict.fromkeys(("HOME", "USERPROFILE"), str(scratch))
    return {
        **variables,
        "TMPDIR": str(scratch),
        "PYTHONUSERBASE": site.getuserbase(),  # It is derived from HOME, and kubesim may be installed there.
        "PYTHONHASHSEED": "0",
    }
