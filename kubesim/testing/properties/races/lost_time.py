"""Applies a timing to a cluster, and limits the time that the cluster loses, because slowness is no race.

The cluster loses time while any message is held back. At the limit, the latencies end until the test's wait is over.
They are ordinary faults, so a saved scenario has the same timing. Longer waits in place of the limit would fail true
properties of the form "not yet".
"""

import asyncio
from collections.abc import Iterator
from contextlib import contextmanager

from kubesim.sim import Record, Simulation
from kubesim.sim.fault_targets import NETWORK_AGENTS
from kubesim.sim.faults import set_latency
from kubesim.sim.latencies import WRITES, Subject
from kubesim.sim.loop import nanoseconds
from kubesim.testing.properties.races.timings import Timing

LOST_SECONDS_MAX = 2  # In one wait of the test, or between two waits.
LOST_SHARE_MAX = 1 / 4  # Of a wait.
WAIT_SECONDS_MIN = 1  # A shorter one only separates two actions, and does not renew the limit.
# A state machine lets this pass after each action, which is no wait. Invariants then see the action's effects, and a
# scenario can repeat the order of all events.
ACTION_SECONDS = 0.001
BEFORE_ENDPOINTS = [("controller-manager", what) for what in ("pods", "services", "endpointslices", WRITES)]
AFTER_ENDPOINTS = (*NETWORK_AGENTS, "ingress", "dns")  # A request passes these on its way to a Pod.
RETRY_SECONDS = 1  # The first back-off of the EndpointSlice controller, whose cache may have been stale.


class LostTime:
    """The latencies of one cluster. Without a timing, it does nothing."""

    def __init__(self, sim: Simulation) -> None:
        self.total_ns = 0
        self.was_behind = False  # Whether the cluster was still catching up when the test's last wait ended.
        self._sim = sim
        self._timing: dict[Subject, float] = {}
        self._is_late = False
        self._is_switching = False
        self._seconds_max: float = LOST_SECONDS_MAX
        self._limit_ns = 0  # For `total_ns`.
        self._since_ns = 0
        self._released_ns = 0  # When a message last stopped being held back.
        self._timer: asyncio.TimerHandle | None = None  # It runs while the cluster loses time.
        self._waits = 0

    @property
    def has_timing(self) -> bool:
        """Whether messages can be late."""
        return bool(self._timing)

    def start(self, timing: Timing) -> None:
        """Injects the latencies."""
        if timing:
            self._timing = dict(timing)
            self._sim.network.latencies.on_holding = self._count
            self._sim.trace.subscribe(self._leave_own_fault)
            self._allow(LOST_SECONDS_MAX)

    def stop(self) -> None:
        """Ends the latencies for the rest of the test, and brings `total_ns` up to date."""
        self._count()
        self._switch(is_late=False)
        self._timing = {}

    def respect_deadline(self, seconds: float) -> None:
        """Lowers all further limits for a deadline that can begin at any time, such as that of `leads_to`."""
        if self._timing and LOST_SHARE_MAX * seconds < self._seconds_max:
            self._seconds_max = LOST_SHARE_MAX * seconds
            self._allow(self._seconds_max)

    @contextmanager
    def waiting(self, seconds_max: float) -> Iterator[None]:
        """Surrounds a wait or a command of the test. `seconds_max` is 0 if it has no timeout."""
        if not self._timing or self._waits:
            yield
            return
        loop = self._sim.loop
        began_ns = loop.now_ns
        lost_before_ns = self.total_ns
        has_own_limit = nanoseconds(seconds_max) >= nanoseconds(WAIT_SECONDS_MIN)
        if has_own_limit:
            self._allow(LOST_SHARE_MAX * seconds_max)
        self._waits += 1
        try:
            yield
        finally:
            self._waits -= 1
        if loop.now_ns - began_ns > nanoseconds(ACTION_SECONDS):
            self.was_behind = self._is_behind(has_lost_time=self.total_ns > lost_before_ns)
        if has_own_limit or loop.now_ns - began_ns >= nanoseconds(WAIT_SECONDS_MIN):
            self._allow(LOST_SECONDS_MAX)

    async def wait_for_endpoints(self, sync_seconds: float) -> None:
        """If Services can be late, waits until no message has been held back for one sync of kube-proxy."""
        if not any(name.startswith(AFTER_ENDPOINTS) or (name, what) in BEFORE_ENDPOINTS for name, what in self._timing):
            return
        loop = self._sim.loop
        quiet_ns = nanoseconds(max(sync_seconds, RETRY_SECONDS))
        latest_ns = loop.now_ns + nanoseconds(LOST_SECONDS_MAX) + quiet_ns
        while True:
            held_ns = loop.now_ns if self._sim.network.latencies.is_holding else self._released_ns
            if (rest_ns := min(held_ns + quiet_ns, latest_ns) - loop.now_ns) <= 0:
                return
            await asyncio.sleep(rest_ns / 1e9)

    def _is_behind(self, *, has_lost_time: bool) -> bool:
        change = self._sim.trace.last_change
        is_busy = change is not None and self._sim.loop.now_ns - change.time_ns <= nanoseconds(LOST_SECONDS_MAX)
        return self._sim.network.latencies.is_holding or (has_lost_time and is_busy)

    def _allow(self, seconds: float) -> None:
        self._count()
        self._limit_ns = self.total_ns + nanoseconds(min(seconds, self._seconds_max))
        self._switch(is_late=True)
        self._count()

    def _count(self) -> None:
        """Adds the time that was lost since the last call, and sets the timer for the limit."""
        loop = self._sim.loop
        if self._timer is not None:
            self._timer.cancel()
            self._timer = None
            self.total_ns += loop.now_ns - self._since_ns
            self._released_ns = loop.now_ns
        if self._sim.network.latencies.is_holding:
            self._since_ns = loop.now_ns
            self._timer = loop.call_at_ns(loop.now_ns + max(0, self._limit_ns - self.total_ns), self._reach_limit)

    def _reach_limit(self) -> None:
        self._switch(is_late=False)

    def _switch(self, *, is_late: bool) -> None:
        if is_late != self._is_late:
            self._is_late = is_late
            self._is_switching = True
            for subject, seconds in self._timing.items():
                set_latency(self._sim.network, self._sim.trace, subject, seconds if is_late else 0)
            self._is_switching = False

    def _leave_own_fault(self, record: Record) -> None:
        """A latency that the test sets itself has no limit."""
        if record.event == "fault" and "only" in record.fields and not self._is_switching:
            self._timing.pop((record.fields["name"], record.fields["only"]), None)
