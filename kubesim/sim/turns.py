"""An event loop that never blocks, for the browser version: its caller runs it in short turns.

A turn ends only when all work for the current instant is done, and callbacks run in the same order as in virtual mode.
So the run does not depend on how it is divided into turns. Input between two turns can be recorded with its virtual
time and replayed with the same result.

A step skips idle time. Where it does so also depends on the timers of the page's views, so a replay must be given the
skipped intervals: see `replay_skip`.
"""

import asyncio
import math
import time as wall
from collections import deque
from collections.abc import Callable
from concurrent.futures import Executor

from kubesim.sim.idle import Skip
from kubesim.sim.loop import NANOSECONDS_PER_SECOND, Mode, SimLoop

TURN_SECONDS = 0.03  # Real seconds, the maximum input latency. On a slow machine time slows down; no timer is skipped.


class TurnLoop(SimLoop):
    """When paced or paused, runs only inside `turn` and `run_to`. In virtual mode it behaves like any `SimLoop`."""

    _paced_until_ns = 0
    _is_replaying = False
    _is_replaying_skip = False
    _deadline = math.inf

    def __init__(self) -> None:
        super().__init__()
        self._background: deque[Callable[[], object]] = deque()

    @property
    def reaches_outside(self) -> bool:
        """Always false: a run must depend only on its inputs, which may be untrusted."""
        return False

    def turn(self, passed_seconds: float) -> float:
        """Runs the work due in `passed_seconds` of real time. Returns the real seconds until more is due."""
        passed_ns = int(passed_seconds * self.speed * NANOSECONDS_PER_SECOND) if self.mode is Mode.PACED else 0
        self._paced_until_ns = self.now_ns + passed_ns
        self._is_replaying = False
        self._deadline = wall.monotonic() + TURN_SECONDS
        self.run_forever()
        has_background_work = bool(self._background)
        self._run_background()
        if has_background_work or self.now_ns < self._until_ns():
            return 0
        if self.mode is Mode.PAUSED or (when_ns := self._next_timer_ns()) is None:
            return math.inf
        return (when_ns - self.now_ns) / self.speed / NANOSECONDS_PER_SECOND

    def run_to(self, until_ns: int) -> None:
        """Runs all work up to and including that virtual time, however long it takes."""
        self._paced_until_ns = until_ns
        self._is_replaying = True
        self._deadline = math.inf
        self.run_forever()

    def replay_skip(self, skip: Skip) -> None:
        """Runs to the end of an interval that the recorded run skipped, and skips as much of it as is idle here."""
        self.run_to(skip.start_ns)
        self.idle.next_attempt_ns = max(self.now_ns, self.idle.last_activity_ns + self.idle.quiet_ns)
        self._is_replaying_skip = True
        try:
            self.run_to(skip.end_ns)
        finally:
            self._is_replaying_skip = False

    def call_in_background(self, callback: Callable[[], object]) -> None:
        """Runs `callback` after a turn, so that long work is spread over many turns. `run_to` skips it."""
        if self.mode is Mode.VIRTUAL:
            self.call_soon(callback)
        else:
            self._background.append(callback)

    def virtual(self) -> None:
        """Switches to virtual mode. There are no more turns, so the background work is scheduled now."""
        super().virtual()
        while self._background:
            self.call_soon(self._background.popleft())

    def pace(self, speed: float, *, work_takes_time: bool = False) -> None:
        """Switches to paced mode. Time advances only by the amount passed to `turn`."""
        assert not work_takes_time, "this loop's time does not depend on the machine"
        super().pace(speed, work_takes_time=False)

    def run_in_executor[*Arguments, Result](
        self,
        executor: Executor | None,  # noqa: ARG002
        func: Callable[[*Arguments], Result],
        *args: *Arguments,
    ) -> asyncio.Future[Result]:
        """Runs `func` without a thread, outside any task and running loop, so that it can run its own loop."""
        future: asyncio.Future[Result] = self.create_future()

        def work() -> None:
            if future.cancelled():
                return
            asyncio._set_running_loop(None)
            try:
                future.set_result(func(*args))
            except Exception as error:
                future.set_exception(error)
            finally:
                asyncio._set_running_loop(self)

        self.call_soon(work)
        return future

    def _run_background(self) -> None:
        while self._background:
            self._background.popleft()()
            if wall.monotonic() > self._deadline:
                return

    def _run_once(self) -> None:
        if self.mode is Mode.VIRTUAL:
            super()._run_once()
        elif self._ready:
            self._run_round()
        elif self._at_end and not (self._timers and self._timers[0][0] <= self.now_ns):
            self._ready.extend(self._at_end)
            self._at_end.clear()
        else:
            self._advance()

    def _advance(self) -> None:
        """Advances to the next timer, or ends the turn. Called when nothing is ready."""
        when_ns = self._next_timer_ns()
        if when_ns is not None and when_ns <= self.now_ns:
            self._release_due()
            return
        if self._at_end:
            return  # The timer that kept them waiting was a cancelled one.
        until_ns = self._until_ns()
        may_skip = self._is_replaying_skip if self._is_replaying else self.mode is Mode.PAUSED
        if may_skip and self.idle.next_attempt_ns <= self.now_ns < until_ns and self._skip_idle_time(until_ns):
            return
        if when_ns is None or when_ns > until_ns:
            self._set_time(until_ns)
            self.stop()
        elif wall.monotonic() > self._deadline:
            self.stop()
        else:
            self._set_time(when_ns)

    def _until_ns(self) -> int:
        if self.mode is Mode.PAUSED and not self._is_replaying:
            return self._limit_ns or self.now_ns
        return self._paced_until_ns
