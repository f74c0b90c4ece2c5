"""Detects a runaway memory leak in a shell session, so that it is OOMKilled without computing every iteration.

A loop that appends one byte at a time needs millions of iterations to reach the memory limit, and each iteration copies
the whole string. The simulator extrapolates instead: a session whose memory keeps growing while it keeps a CPU core
busy for two virtual minutes is out of memory (ADR 25).
"""

from collections.abc import Callable

from kubesim.sim import NANOSECONDS_PER_SECOND

INTERVAL_CPU_SECONDS = 20.0
GROWING_INTERVALS_MAX = 6
GROWTH_BYTES_MIN = 100  # Per interval. A counter that gains a digit is not a leak.
UTILIZATION_MIN = 0.5


class LeakDetector:
    """Samples the memory of one session after each interval of CPU time."""

    def __init__(self, unix_ns: Callable[[], int], held_bytes: Callable[[], int]) -> None:
        self._unix_ns = unix_ns
        self._held_bytes = held_bytes
        self._started_ns = 0  # The start of the current interval.
        self._cpu_seconds = 0.0
        self._peak_bytes = 0
        self._growing_intervals = 0

    def reset(self) -> None:
        """Discards the samples of earlier commands."""
        self._cpu_seconds = 0.0
        self._peak_bytes = 0
        self._growing_intervals = 0

    def observe(self, cpu_seconds: float) -> bool:
        """Records CPU time; returns whether the session has a runaway leak."""
        if not self._cpu_seconds:
            self._started_ns = self._unix_ns()
        self._cpu_seconds += cpu_seconds
        if self._cpu_seconds < INTERVAL_CPU_SECONDS:
            return False
        elapsed_seconds = (self._unix_ns() - self._started_ns) / NANOSECONDS_PER_SECOND
        is_busy = self._cpu_seconds >= elapsed_seconds * UTILIZATION_MIN
        held_bytes = self._held_bytes()
        has_grown = held_bytes >= self._peak_bytes + GROWTH_BYTES_MIN
        self._growing_intervals = self._growing_intervals + 1 if is_busy and has_grown else 0
        self._peak_bytes = max(self._peak_bytes, held_bytes) if is_busy else held_bytes
        self._cpu_seconds = 0.0
        if self._growing_intervals < GROWING_INTERVALS_MAX:
            return False
        self.reset()
        return True
