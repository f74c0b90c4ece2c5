"""Measures CPU time, wall time and memory, of this process or of another one."""

from __future__ import annotations

import os
import subprocess
import sys
import time
from collections.abc import Sequence
from typing import NamedTuple


class Figure(NamedTuple):
    """One measurement. `better` is "≤" or "≥": the side of the limit on which it must stay."""

    what: str
    measured: float
    unit: str
    better: str = ""
    limit: float | None = None
    note: str = ""

    @property
    def higher_is_better(self) -> bool:
        """Without `better`, this is true of rates."""
        return self.better == "≥" if self.better else self.unit.endswith(("per s", "per CPU s"))

    @property
    def met(self) -> bool | None:
        """Whether it is within its limit; None without one."""
        if self.limit is None:
            return None
        return self.measured <= self.limit if self.better == "≤" else self.measured >= self.limit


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


def resident_megabytes() -> float:
    """What this process occupies now."""
    with open("/proc/self/statm", encoding="ascii") as file:
        return int(file.read().split()[1]) * os.sysconf("SC_PAGE_SIZE") / 2**20


def whole_process(command: Sequence[str], runs: int = 3) -> tuple[float, float]:
    """The least CPU seconds and the largest resident megabytes of several runs of a command."""
    best, peak = float("inf"), 0.0
    for _ in range(runs):
        process = subprocess.Popen([sys.executable, "-m", *command], stdout=subprocess.DEVNULL)
        _, status, usage = os.wait4(process.pid, 0)
        process.returncode = os.waitstatus_to_exitcode(status)
        if process.returncode:
            raise SystemExit(f"{' '.join(command)} ended with {process.returncode}")
        best = min(best, usage.ru_utime + usage.ru_stime)
        peak = max(peak, usage.ru_maxrss / (1 if sys.platform == "linux" else 1024) / 1024)
    return best, peak
