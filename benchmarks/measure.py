"""Measures CPU time, wall time and memory, of this process or of another one."""

import os
import subprocess
import sys
import time
from collections.abc import Sequence
from pathlib import Path
from statistics import median
from typing import NamedTuple


class Figure(NamedTuple):
    """One measurement. Only a figure that does not depend on the machine may have a limit: bytes, or a ratio."""

    what: str
    measured: float
    unit: str
    at_most: float | None = None
    at_least: float | None = None
    note: str = ""

    @property
    def is_rate(self) -> bool:
        return self.unit.endswith(("per s", "per CPU s"))

    @property
    def has_limit(self) -> bool:
        return self.at_most is not None or self.at_least is not None

    @property
    def is_beyond_limit(self) -> bool:
        is_above = self.at_most is not None and self.measured > self.at_most
        is_below = self.at_least is not None and self.measured < self.at_least
        return is_above or is_below


def median_figure(figures: Sequence[Figure]) -> Figure:
    return figures[0]._replace(measured=median(figure.measured for figure in figures))


def now() -> float:
    """Wall seconds, for work that waits for a disk or for another process."""
    return time.perf_counter()


def cpu_seconds() -> float:
    """The CPU time of this process. It does not count the time in which other programs run."""
    return time.process_time()


def cpu_seconds_of(pid: int) -> float:
    """The CPU time of another process on Linux. Unlike /proc, its clock is not rounded to ticks of 10 ms."""
    clock_id = ~pid << 3 | 2  # As clock_getcpuclockid(3), which Python lacks.
    return time.clock_gettime(clock_id)


def resident_megabytes(pid: int) -> float:
    """The memory that a process occupies now."""
    return int(Path(f"/proc/{pid}/statm").read_text(encoding="ascii").split()[1]) * os.sysconf("SC_PAGE_SIZE") / 1e6


def whole_process(*arguments: str) -> tuple[float, float]:
    """The CPU seconds of a kubesim command, and the most megabytes that it occupied."""
    process = subprocess.Popen([sys.executable, "-m", "kubesim.cli.main", *arguments], stdout=subprocess.DEVNULL)
    _, status, usage = os.wait4(process.pid, 0)
    process.returncode = os.waitstatus_to_exitcode(status)
    if process.returncode:
        raise SystemExit(f"kubesim {' '.join(arguments)} exited with {process.returncode}")
    return usage.ru_utime + usage.ru_stime, usage.ru_maxrss * 1024 / 1e6
