"""Detects on Linux whether the processes that a program has started, such as `kubectl`, are still working."""

import os
from collections.abc import Iterator
from contextlib import suppress

from kubesim.system.child_clock import read

# These processes keep the real clock, so a short sleep must not pass for the end of their work.
QUIET_CHECKS_MIN = 50


class Descendants:
    """The processes below the one with this id.

    Attributes:
        cpu_ns: The CPU time that their threads were seen to use.
    """

    def __init__(self, pid: int) -> None:
        self.cpu_ns = 0
        self._pid = pid
        self._cpu_by_thread: dict[str, int] = {}
        self._quiet_checks = 0

    def are_idle(self) -> bool:
        """Whether there are none, or all have only waited during the last checks."""
        before = self._cpu_by_thread
        self._cpu_by_thread = {}
        is_running = False
        for thread in threads_below(self._pid):
            try:
                self._cpu_by_thread[thread] = int(read(f"{thread}/schedstat").split()[0])
                is_running |= read(f"{thread}/stat").rpartition(b") ")[2][:1] in (b"R", b"D")
            except FileNotFoundError, ProcessLookupError:  # It has exited, or the kernel keeps no statistics.
                continue
        self.cpu_ns += sum(cpu_ns - before.get(thread, 0) for thread, cpu_ns in self._cpu_by_thread.items())
        is_quiet = not is_running and self._cpu_by_thread.keys() == before.keys()
        self._quiet_checks = self._quiet_checks + 1 if is_quiet else 0
        return not (self._cpu_by_thread or before) or self._quiet_checks >= QUIET_CHECKS_MIN


def threads_below(pid: int) -> Iterator[str]:
    """The directories in /proc of all threads of a process's children, and of their children."""
    for thread in threads_of(pid):
        with suppress(FileNotFoundError, ProcessLookupError):
            for child in map(int, read(f"{thread}/children").split()):
                yield from threads_of(child)
                yield from threads_below(child)


def threads_of(pid: int) -> list[str]:
    """The directories in /proc of a process's threads; none if it has exited."""
    try:
        return [f"/proc/{pid}/task/{thread}" for thread in os.listdir(f"/proc/{pid}/task")]
    except FileNotFoundError, ProcessLookupError:
        return []
