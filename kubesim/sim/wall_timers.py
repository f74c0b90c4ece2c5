"""Real-time timers for things outside the simulation, such as connections and TLS handshakes.

Virtual time may run a thousand times faster than the wall clock or be paused, and neither should affect a socket's
timeout. One thread sleeps until the next deadline and passes the callback to the loop. Virtual runs do not use this.
"""

import asyncio
import threading
import time as wall
from collections.abc import Callable
from heapq import heapify, heappop, heappush
from typing import Any

from kubesim.sim.loop import CANCELLED_TIMERS_MAX, WAIT_SECONDS_MAX
from kubesim.sim.tasks import settle


class WallTimer:
    """The handle of a scheduled callback, like `asyncio.TimerHandle`."""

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
        self._heap_size_max = CANCELLED_TIMERS_MAX
        self._serial = 0
        self._changed = threading.Condition()
        self._stopped = False
        self._thread: threading.Thread | None = None

    def call_at(self, when: float, callback: Callable[..., object], *arguments: Any) -> WallTimer:
        """Calls back at a moment of `wall_time`."""
        timer = WallTimer(when, callback, arguments)
        with self._changed:
            if len(self._heap) >= self._heap_size_max:
                self._drop_cancelled()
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
        """Sleeps for real seconds."""
        future = self._loop.create_future()
        timer = self.call_later(seconds, settle, future)
        try:
            await future
        finally:
            timer.cancel()

    def stop(self) -> None:
        """Stops the thread and drops all pending timers."""
        with self._changed:
            self._stopped = True
            self._heap.clear()
            self._changed.notify()
        if self._thread is not None:
            self._thread.join()

    def _drop_cancelled(self) -> None:
        """Most timeouts are cancelled long before they are due, and each refers to its connection or task."""
        self._heap = [each for each in self._heap if not each[2].cancelled()]
        heapify(self._heap)
        self._heap_size_max = 2 * len(self._heap) + CANCELLED_TIMERS_MAX

    def _run(self) -> None:
        while True:
            with self._changed:
                while not self._stopped and (not self._heap or self._heap[0][0] > wall_time()):
                    self._changed.wait(min(self._heap[0][0] - wall_time(), WAIT_SECONDS_MAX) if self._heap else None)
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
