"""Applies a timing to a cluster, and limits the time that the cluster loses, because slowness is no race.

The cluster loses time while any message is held back. At the limit, the latencies end until the test's wait is over.
They are ordinary faults, so a saved scenario has the same timing. Longer waits in place of the limit would fail true
properties of the form "not yet".
"""

from __future__ import annotations

import asyncio
from collections.abc import Iterator
from contextlib import contextmanager

from kubesim.sim import Simulation
from kubesim.sim.faults import set_latency
from kubesim.sim.loop import nanoseconds
from kubesim.testing.races.timings import Timing

LOST_SECONDS_MAX = 2  # In one wait of the test, or between two waits.
LOST_SHARE_MAX = 1 / 4  # Of a wait.
WAIT_SECONDS_MIN = 1  # A shorter one only separates two actions.


class LostTime:
    """The latencies of one cluster. Without a timing, it does nothing."""

    def __init__(self, sim: Simulation) -> None:
        self.total_ns = 0
        self._sim = sim
        self._timing: Timing = {}
        self._is_late = False
        self._limit_ns = 0  # For `total_ns`.
        self._since_ns = 0
        self._timer: asyncio.TimerHandle | None = None  # It runs while the cluster loses time.
        self._waits = 0

    def start(self, timing: Timing) -> None:
        """Injects the latencies."""
        if timing:
            self._timing = timing
            self._sim.network.latencies.on_holding = self._count
            self._allow(LOST_SECONDS_MAX)

    def stop(self) -> None:
        """Ends the latencies for the rest of the test, and brings `total_ns` up to date."""
        self._count()
        self._switch(is_late=False)
        self._timing = {}

    @contextmanager
    def waiting(self, seconds_max: float = 0) -> Iterator[None]:
        """Surrounds a wait of the test. One that has taken time, or may take `seconds_max`, renews the limit."""
        began_ns = self._sim.loop.now_ns
        has_own_limit = bool(self._timing) and seconds_max >= WAIT_SECONDS_MIN and not self._waits
        if has_own_limit:
            self._allow(min(LOST_SECONDS_MAX, LOST_SHARE_MAX * seconds_max))
        self._waits += 1
        try:
            yield
        finally:
            self._waits -= 1
        if not self._waits and (has_own_limit or self._sim.loop.now_ns - began_ns >= nanoseconds(WAIT_SECONDS_MIN)):
            self._allow(LOST_SECONDS_MAX)

    def _allow(self, seconds: float) -> None:
        if self._timing:
            self._count()
            self._limit_ns = self.total_ns + nanoseconds(seconds)
            self._switch(is_late=True)
            self._count()

    def _count(self) -> None:
        """Adds the time that was lost since the last call, and sets the timer for the limit."""
        loop = self._sim.loop
        if self._timer is not None:
            self._timer.cancel()
            self._timer = None
            self.total_ns += loop.now_ns - self._since_ns
        if self._sim.network.latencies.is_holding:
            self._since_ns = loop.now_ns
            self._timer = loop.call_at_ns(loop.now_ns + max(0, self._limit_ns - self.total_ns), self._reach_limit)

    def _reach_limit(self) -> None:
        self._switch(is_late=False)

    def _switch(self, *, is_late: bool) -> None:
        if is_late != self._is_late:
            self._is_late = is_late
            for subject, seconds in self._timing.items():
                set_latency(self._sim.network, self._sim.trace, subject, seconds if is_late else 0)
