"""Ends a worker that exceeds a limit. The limits contain mistakes; they are not a sandbox.

No limit is on elapsed time, so neither a busy nor a suspended machine changes a verdict.
"""

import atexit
import faulthandler
import threading
import time
from collections.abc import Callable
from enum import IntEnum
from os import _exit  # In the threads of a program, `os._exit` ends only that program.
from typing import NoReturn

import msgspec

from kubesim.system.limits import ProcessLimits
from kubesim.system.processes import is_running

MEGABYTE = 10**6
SAMPLE_SECONDS = 0.1
THREAD_STACK_BYTES = 2 * 2**20  # On Linux, the whole stack counts as memory, and the default is 8 MiB.
# The watchdog of a run stops a loop sooner, unless that loop is in a built-in function, which holds the GIL.
UNINTERRUPTED_CPU_SECONDS_MAX = 5
# A worker is blocked if this many consecutive samples take a minute or more, and it uses almost no CPU time in them.
BLOCKED_SAMPLES = 600
BLOCKED_CPU_SECONDS_MAX = 0.5


class Limits(msgspec.Struct, frozen=True):
    """What one student's process may use. The CPU time is for each stage."""

    cpu_seconds: int = 120
    memory_megabytes: int = 2000
    file_megabytes: int = 10

    @property
    def uninterrupted_cpu_seconds(self) -> int:
        """The CPU time of one call of a built-in function."""
        return min(self.cpu_seconds, UNINTERRUPTED_CPU_SECONDS_MAX)


class ExitCode(IntEnum):
    """Why a worker has ended itself."""

    OUT_OF_MEMORY = 90
    OUT_OF_CPU_TIME = 91
    BLOCKED = 92
    STOPPED = 93


class Monitor:
    """Applies the limits to this process, and ends it when its parent is gone. No time counts while `is_paused`.

    Attributes:
        may_be_idle: Whether the process waits in real time for a student's executable.
    """

    def __init__(self, limits: Limits, parent: int, is_paused: Callable[[], bool]) -> None:
        self.may_be_idle = False
        self._limits = limits
        self._parent = parent
        self._is_paused = is_paused
        self._process = ProcessLimits(limits.memory_megabytes * MEGABYTE, limits.file_megabytes * MEGABYTE)
        self._stage_began = time.process_time()
        threading.stack_size(THREAD_STACK_BYTES)
        threading.Thread(target=self._watch, name="lab-limits", daemon=True).start()

    def begin_stage(self) -> None:
        """Renews the CPU time."""
        self._stage_began = time.process_time()

    def _watch(self) -> None:
        idle_samples = 0
        idle_since = 0.0
        while is_running(self._parent):
            self._process.kill_after(self._limits.uninterrupted_cpu_seconds)
            threading.Event().wait(SAMPLE_SECONDS)
            now = time.process_time()
            idle_samples += 1
            if self._is_paused():
                self.begin_stage()
            if self._is_paused() or self.may_be_idle or now - idle_since > BLOCKED_CPU_SECONDS_MAX:
                idle_samples = 0
                idle_since = now
            if self._process.has_exceeded_memory():
                exit_with_stacks(ExitCode.OUT_OF_MEMORY)
            if now - self._stage_began > self._limits.cpu_seconds:
                exit_with_stacks(ExitCode.OUT_OF_CPU_TIME)
            if idle_samples > BLOCKED_SAMPLES:
                exit_with_stacks(ExitCode.BLOCKED)
        stop_worker()


def exit_with_stacks(code: ExitCode) -> NoReturn:
    """Ends the worker. The stacks in its output show where the student's code was."""
    faulthandler.dump_traceback(2)
    _exit(code)


def stop_worker(*_: object) -> NoReturn:
    """Ends the worker without a verdict. The exit handlers kill the student's executables."""
    try:
        atexit._run_exitfuncs()
    finally:
        _exit(ExitCode.STOPPED)
