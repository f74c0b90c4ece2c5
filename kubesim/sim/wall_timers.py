"""Timers in real seconds for what lives outside of the simulation: connections, TLS, patient clients.

A `SimLoop` calls back in virtual time, which may run a thousand times faster than the wall clock, or stand still.
A socket must not time out because of that. One thread sleeps until the next deadline and hands the callback to
the loop. Nothing of a virtual run uses this.
"""

from __future__ import annotations

import asyncio
import os
import threading
import time as wall
from collections.abc import Callable, Coroutine
from heapq import heappop, heappush
from typing import Any, TypeVar

from kubesim.sim.clock import wall_now
from kubesim.sim.loop import SimLoop
from kubesim.sim.simulation import Simulation, run
from kubesim.sim.tasks import settle


class WallTimer:
    """One callback that is due; what `call_later` of an event loop would return."""

    __slots__ = ("_arguments", "_callback", "_cancelled", "_when")

    def __init__(self, when: float, callback: Callable[..., object], arguments: tuple[Any, ...]) -> None:
        self._when = when
        self._callback = callback
        self._arguments = arguments
        self._cancelled = False

    def cancel(self) -> None:
        """Cancels the callback."""
        self._cancelled = True

    def cancelled(self) -> bool:
        """Whether it was cancelled."""
        return self._cancelled

    def when(self) -> float:
        """The wall time at which it is due."""
        return self._when

    def run(self) -> None:
        """Calls back, unless cancelled: on the loop's thread."""
        if not self._cancelled:
            self._callback(*self._arguments)


class WallTimers:
    """The timers of one loop. `stop` ends the thread; timers that are not due then never fire."""

    def __init__(self, loop: asyncio.AbstractEventLoop) -> None:
        self._loop = loop
        self._heap: list[tuple[float, int, WallTimer]] = []
        self._serial = 0
        self._changed = threading.Condition()
        self._stopped = False
        self._thread: threading.Thread | None = None

    def call_at(self, when: float, callback: Callable[..., object], *arguments: Any) -> WallTimer:
        """Calls back at a moment of `wall_time`."""
        timer = WallTimer(when, callback, arguments)
        with self._changed:
            self._serial += 1
            heappush(self._heap, (when, self._serial, timer))
            if self._thread is None and not self._stopped:
                self._thread = threading.Thread(target=self._run, name="wall-timers", daemon=True)
                self._thread.start()
            if self._heap[0][2] is timer:  # Else the thread sleeps until something that is due earlier.
                self._changed.notify()
        return timer

    def call_later(self, seconds: float, callback: Callable[..., object], *arguments: Any) -> WallTimer:
        """Calls back after real seconds."""
        return self.call_at(wall_time() + seconds, callback, *arguments)

    async def sleep(self, seconds: float) -> None:
        """Lets real seconds pass."""
        future = self._loop.create_future()
        timer = self.call_later(seconds, settle, future)
        try:
            await future
        finally:
            timer.cancel()

    def stop(self) -> None:
        """No timer fires from now on."""
        with self._changed:
            self._stopped = True
            self._heap.clear()
            self._changed.notify()
        if self._thread is not None:
            self._thread.join()

    def _run(self) -> None:
        while True:
            with self._changed:
                while not self._stopped and (not self._heap or self._heap[0][0] > wall_time()):
                    self._changed.wait(self._heap[0][0] - wall_time() if self._heap else None)
                if self._stopped:
                    return
                timer = heappop(self._heap)[2]
            if not timer.cancelled():
                try:
                    self._loop.call_soon_threadsafe(timer.run)
                except RuntimeError:  # The loop is closed: no task is left to wake.
                    return


def wall_time() -> float:
    """A monotonic reading of the machine's clock."""
    return wall.monotonic()


# A world whose time is the wall clock's: for components that talk to an apiserver outside of the simulation.
#
# Leases, back-offs and dates must agree with those of other clients, so the loop is paced at one virtual second per
# second, and virtual time 0 stands for the moment in which it began.

Result = TypeVar("Result")
PIDS_MAX = 1 << 22


def run_in_wall_time(main: Callable[[Simulation], Coroutine[None, None, Result]]) -> Result:
    """Runs `main` in such a world; as `run`, it ends at the first exception that no task has caught."""

    async def begin() -> Result:
        loop = asyncio.get_running_loop()
        assert isinstance(loop, SimLoop), "sim.run makes one"
        now = wall_now()
        # Two processes must not draw the same identities, even if they begin in the same instant.
        seed = int(now.timestamp() * 1_000_000) * PIDS_MAX + os.getpid()
        sim = Simulation(seed, epoch=now.replace(microsecond=0))
        await asyncio.sleep(now.microsecond / 1_000_000)  # A clock begins at a full second; on virtual time: a jump.
        loop.pace(1.0)
        return await main(sim)

    return run(begin)
