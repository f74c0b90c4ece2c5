"""Limits on the CPU time, the memory, the file sizes and the open files of this process."""

import faulthandler
import signal
import sys
from contextlib import suppress
from enum import Enum, auto

WINDOWS_QUOTA_EXIT_CODES = (1816, 0xC0000044)  # ERROR_NOT_ENOUGH_QUOTA and STATUS_QUOTA_EXCEEDED.
WINDOWS_SOCKETS_MAX = 512  # The limit of select().


class Limit(Enum):
    """A limit for which the operating system kills a process."""

    CPU_TIME = auto()
    FILE_SIZE = auto()


class ProcessLimits:
    """Limits this process. An allocation above `memory_bytes` fails, except on macOS. Windows limits no file sizes."""

    def __init__(self, memory_bytes: int, file_bytes: int) -> None:
        self._memory_bytes = memory_bytes
        self._inherited_peak_bytes = peak_memory_bytes()  # On Linux, a process starts with the peak of its parent.
        self._job: int | None = None
        if sys.platform == "win32":
            from kubesim.system import win32

            with suppress(OSError):
                self._job = win32.join_new_job()
                win32.limit_job(self._job, memory_bytes)
            return
        import resource

        signal.signal(signal.SIGXFSZ, signal.SIG_DFL)  # Python ignores it, and code could catch the OSError.
        faulthandler.register(signal.SIGPROF, chain=True)
        # Unlike RLIMIT_AS, RLIMIT_DATA ignores address space that is only reserved, as by Go or for malloc's arenas.
        for kind, value in (
            (resource.RLIMIT_CORE, 0),
            (resource.RLIMIT_DATA, memory_bytes),
            (resource.RLIMIT_FSIZE, file_bytes),
        ):
            with suppress(ValueError, OSError):  # A lower limit applies already, or macOS does not support this one.
                resource.setrlimit(kind, (value, value))

    def kill_after(self, cpu_seconds: float) -> None:
        """Has the operating system kill this process after more CPU time, unless this is called again before.

        This also ends code that never releases the GIL. On POSIX, the stacks are first written to standard error.
        """
        if sys.platform != "win32":
            signal.setitimer(signal.ITIMER_PROF, cpu_seconds)
        elif self._job is not None:
            import os

            from kubesim.system import win32

            with suppress(OSError):
                win32.limit_job(self._job, self._memory_bytes, os.times().user + cpu_seconds)

    def has_exceeded_memory(self) -> bool:
        """Whether the process has used more memory than its limit, which only some systems prevent."""
        return peak_memory_bytes() > max(self._memory_bytes, self._inherited_peak_bytes)


def peak_memory_bytes() -> int:
    """The highest resident memory of this process so far; 0 on Windows."""
    if sys.platform == "win32":
        return 0
    import resource

    return resource.getrusage(resource.RUSAGE_SELF).ru_maxrss * (1 if sys.platform == "darwin" else 1024)


def exceeded_limit(exit_code: int) -> Limit | None:
    """The limit for which a process with this `returncode` was killed."""
    if sys.platform == "win32":
        return Limit.CPU_TIME if exit_code in WINDOWS_QUOTA_EXIT_CODES else None
    limits: dict[int, Limit] = {
        signal.SIGPROF: Limit.CPU_TIME,
        signal.SIGXCPU: Limit.CPU_TIME,
        signal.SIGXFSZ: Limit.FILE_SIZE,
    }
    return limits.get(-exit_code)


def raise_open_files_limit(wanted: int) -> int:
    """Raises the limit on open files and sockets towards `wanted`, and returns how many of them are allowed."""
    if sys.platform == "win32":
        return min(wanted, WINDOWS_SOCKETS_MAX)
    import resource

    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    if soft == resource.RLIM_INFINITY or soft >= wanted:
        return wanted
    allowed = wanted if hard == resource.RLIM_INFINITY else min(wanted, hard)
    try:
        resource.setrlimit(resource.RLIMIT_NOFILE, (allowed, hard))
    except ValueError, OSError:
        return soft
    return allowed
