"""Checks each submission in a separate process. The limits contain mistakes; they are not a sandbox."""

from __future__ import annotations

import os
import signal
import site
import subprocess
import sys
import threading
from contextlib import suppress
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import NamedTuple

import msgspec

from kubesim.grading.labs import worker
from kubesim.grading.labs.worker import OUT_OF_MEMORY_EXIT_CODE, OUTPUT_MEGABYTES_MAX, Limits, Request
from kubesim.labs.library import LoadedLab
from kubesim.labs.results import StageResult
from kubesim.system.processes import detached, kill_group

# The limit is on CPU time, so that a busy machine does not change a grade. This also ends a process that is blocked.
WALL_SECONDS_PER_CPU_SECOND = 10
INHERITED_VARIABLES = ("PATH", "LANG", "LC_ALL", "LD_LIBRARY_PATH", "PYTHONPATH", "SYSTEMROOT")


class Checked(NamedTuple):
    """The stages that were checked, and the limit or the error that affected them."""

    stages: list[StageResult]
    problem: str = ""


class Workers:
    """Runs worker processes from any number of threads."""

    def __init__(self, limits: Limits) -> None:
        self._limits = limits
        self._running: set[subprocess.Popen[bytes]] = set()
        self._lock = threading.Lock()
        self._is_stopped = False

    def check(self, lab: LoadedLab, directory: Path) -> Checked:
        """Checks all stages of the lab on a student's directory."""
        with TemporaryDirectory(prefix="kubesim-grade-", ignore_cleanup_errors=True) as home:
            results = Path(home, "results.jsonl")
            request = Request(str(lab.directory), str(directory), str(results), self._limits)
            try:
                exit_code = self._run(request, Path(home))
            except OSError as error:
                return Checked([], f"cannot start the process, grade it again: {error.strerror}")
            checked = read_reports(results)
        if any(stage.failure and "with MemoryError" in stage.failure.message for stage in checked.stages):
            return checked._replace(problem=describe_exit(OUT_OF_MEMORY_EXIT_CODE, self._limits))
        if len(checked.stages) == len(lab.definition.stages):
            return checked
        reason = checked.problem or describe_exit(exit_code, self._limits)
        return checked._replace(problem=f"grading ended in stage {len(checked.stages) + 1}: {reason}")

    def stop(self) -> None:
        """Kills all workers, including those that are about to start."""
        with self._lock:
            self._is_stopped = True
            for process in self._running:
                kill_group(process.pid)

    def _run(self, request: Request, home: Path) -> int | None:
        """Returns the exit code, or None after a timeout or `stop`."""
        # -P keeps the student's files from shadowing the modules that the worker imports.
        command = [sys.executable, "-X", "utf8", "-P", "-m", worker.__name__, msgspec.json.encode(request).decode()]
        with self._lock, (home / "output").open("wb") as output:
            if self._is_stopped:
                return None
            process = subprocess.Popen(
                command,
                cwd=request.directory,
                env=environment(home),
                stdin=subprocess.DEVNULL,
                stdout=output,
                stderr=output,
                **detached(),
            )
            self._running.add(process)
        try:
            return process.wait(self._limits.cpu_seconds * WALL_SECONDS_PER_CPU_SECOND)
        except subprocess.TimeoutExpired:
            return None
        finally:
            with self._lock:
                kill_group(process.pid)
                self._running.remove(process)
            process.wait()


def environment(home: Path) -> dict[str, str]:
    """The worker's environment, which has none of the teacher's tokens and no kubeconfig."""
    return {
        **{name: os.environ[name] for name in INHERITED_VARIABLES if name in os.environ},
        **dict.fromkeys(("HOME", "USERPROFILE", "TMPDIR"), str(home)),
        "PYTHONUSERBASE": site.getuserbase(),  # It is derived from HOME, and kubesim may be installed there.
        "PYTHONHASHSEED": "0",
        "MALLOC_ARENA_MAX": "1",  # Otherwise each thread reserves 64 MB of the limited address space.
    }


def read_reports(path: Path) -> Checked:
    """Reads the worker's reports. The last line is incomplete if the worker was killed while it wrote."""
    stages: list[StageResult] = []
    with suppress(OSError, msgspec.DecodeError):
        for line in path.read_bytes().splitlines():
            report = msgspec.json.decode(line, type=StageResult | str)
            if isinstance(report, str):
                return Checked(stages, report)
            stages.append(report)
    return Checked(stages)


def describe_exit(exit_code: int | None, limits: Limits) -> str:
    """Why a worker ended before the last stage."""
    if exit_code is None:
        return f"the program was still running after {limits.cpu_seconds * WALL_SECONDS_PER_CPU_SECOND} s"
    if exit_code == OUT_OF_MEMORY_EXIT_CODE:
        return f"the program exceeded the limit of {limits.memory_megabytes} MB of memory"
    if exit_code >= 0:
        return f"the program ended the process with exit code {exit_code}, for example with os._exit()"
    if exit_code == -signal.SIGXCPU:
        return f"the program exceeded the limit of {limits.cpu_seconds} s of CPU time"
    if exit_code == -signal.SIGXFSZ:
        return f"the program wrote more than {OUTPUT_MEGABYTES_MAX} MB to its output or to a file"
    return f"the process was killed by signal {-exit_code} ({signal.strsignal(-exit_code)})"
