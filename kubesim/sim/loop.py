"""An asyncio event loop that runs in virtual time.

`asyncio.sleep`, `asyncio.timeout` and `loop.call_at` work unchanged. The loop has three modes, and can switch between
them while it runs:

* *virtual*: when nothing is ready, time jumps to the next timer. Minutes pass in milliseconds.
* *paced*: N virtual seconds pass per real second, and sockets are served in between. On a machine that is too slow for
  this, the clock falls behind and catches up later.
* *paused*: time stops, or advances up to a limit set by `step`. Work that takes no time still runs.

In virtual mode and during a step, idle time is skipped: see idle.py.

Time is an integer number of nanoseconds from 0. Timers for the same instant fire in creation order; in plain asyncio
their order depends on the heap.

This relies on CPython internals (`_scheduled`, `_ready`, `_selector`, `_run_once`) that are the same in 3.14 and
3.15. tests/sim/test_loop.py exercises them, and a newer Python gets a warning.
"""

import asyncio
import logging
import sys
import time as wall
from collections import deque
from collections.abc import Callable
from concurrent.futures import Executor
from contextvars import Context, ContextVar
from enum import Enum
from functools import cache
from heapq import heapify, heappop, heappush
from typing import Any

from kubesim.sim.errors import DeadlockError, LivelockError
from kubesim.sim.handles import FastHandle, FastTimerHandle
from kubesim.sim.idle import IdleTime, PeriodicTimer, Timer, moved_timers
from kubesim.sim.orders import Order
from kubesim.sim.tasks import settle
from kubesim.system.event_loop import EventLoop

NANOSECONDS_PER_SECOND = 1_000_000_000
FOREVER_NS = 2**63  # 292 years, which stand for an infinite delay.
IS_IN_BROWSER = sys.platform == "emscripten"  # No sockets, signals or threads: nothing comes through the selector.
NEWEST_TESTED_PYTHON = (3, 15)
CALLBACKS_PER_INSTANT_MAX = 1_000_000
VIRTUAL_ROUNDS_BETWEEN_POLLS = 4096
CANCELLED_TIMERS_MAX = 100
ANSWER_SECONDS_MAX = 5.0  # Real seconds.
WAIT_SECONDS_MAX = 24 * 3600.0  # A selector rejects very long timeouts.
OWNER: ContextVar[object] = ContextVar("kubesim_threads", default=None)  # See `kubesim.sim.threads`.


class Mode(Enum):
    """How time moves forward."""

    VIRTUAL = "virtual"
    PACED = "paced"
    PAUSED = "paused"


class SimLoop(EventLoop):
    """An event loop on virtual time; see the module's docstring for its modes.

    `order` rearranges callbacks that are ready at the same time, to search for races; None keeps them in order of
    creation.
    """

    _ready: deque[asyncio.Handle]
    _timer_cancelled_count: int

    def __init__(self, *, order: Order | None = None) -> None:
        if sys.version_info[:2] > NEWEST_TESTED_PYTHON:
            warn_of_untested_python(sys.version_info[:2])
        super().__init__()
        self.now_ns = 0
        self.mode = Mode.VIRTUAL
        self.speed = 1.0  # Virtual seconds per real second, in paced mode.
        self.may_fall_behind = True  # Paced. False if the clock has to match that of another process.
        self.idle = IdleTime(lambda: self.now_ns)
        self.skips_idle_time = order is None  # An order draws for every instant, so skipping one would change it.
        self._released_ns = 0  # The last instant whose timers were released.
        self._limit_ns: int | None = None  # Paused: time may run up to here, and no further.
        self._timers: list[Timer] = []  # A heap. asyncio's own, `_scheduled`, stays empty.
        self._serial = 0
        self._at_end: list[FastHandle] = []  # Callbacks for the end of the current instant.
        self._callbacks_this_instant = 0
        self._rounds_until_poll = VIRTUAL_ROUNDS_BETWEEN_POLLS
        self._pace_origin = (0, 0)  # (virtual ns, wall ns) of the last change of pace.
        self._advanced_wall_ns = 0  # Paced: the wall time of the last advance.
        self._work_takes_time = True  # Paced: also while callbacks run, not only while nothing is ready.
        self._order = order
        self._threads = 0  # How many threads work for this loop now.
        # Whether a response from another process is pending. Unless the loop is paced, time waits for it.
        self.is_awaiting: Callable[[], bool] = lambda: False
        self.real_time_waits = 0  # Paced: how many waits for other processes keep the speed at 1 now.
        self.polls_first = False  # Whether sockets are read before time passes: both their ends are in this process.

    def _make_self_pipe(self) -> None:
        if not IS_IN_BROWSER:
            super()._make_self_pipe()  # type: ignore[misc]

    def _close_self_pipe(self) -> None:
        if not IS_IN_BROWSER:
            super()._close_self_pipe()  # type: ignore[misc]

    # -- time -----------------------------------------------------------------------------------------

    def time(self) -> float:
        """Virtual seconds since the loop started, as a float for asyncio. `now_ns` is the exact value."""
        return self.now_ns / NANOSECONDS_PER_SECOND

    @property
    def reaches_outside(self) -> bool:
        """Whether components may call real servers, which is not possible in virtual mode."""
        return self.mode is not Mode.VIRTUAL

    @property
    def is_real_time(self) -> bool:
        """Whether a virtual second is a second of the wall clock, however busy the loop is."""
        return self.mode is Mode.PACED and self.speed == 1 and self._work_takes_time

    def call_soon[*Arguments](
        self,
        callback: Callable[[*Arguments], object],
        *args: *Arguments,
        context: Context | None = None,
    ) -> asyncio.Handle:
        """Like asyncio's, but without debug checks: this is the most frequently called function."""
        if self._closed:  # type: ignore[attr-defined]
            self._check_closed()  # type: ignore[attr-defined]
        handle = FastHandle(callback, args, self, context)
        self._ready.append(handle)
        return handle

    def call_at[*Arguments](
        self,
        when: float,
        callback: Callable[[*Arguments], object],
        *args: *Arguments,
        context: Context | None = None,
    ) -> asyncio.TimerHandle:
        """Runs `callback` at virtual second `when`; ties run in the order of these calls."""
        return self.call_at_ns(nanoseconds(when), callback, *args, context=context)

    def call_later[*Arguments](
        self,
        delay: float,
        callback: Callable[[*Arguments], object],
        *args: *Arguments,
        context: Context | None = None,
    ) -> asyncio.TimerHandle:
        """Runs `callback` after `delay` seconds. Uses integers, so it stays exact in very long runs."""
        try:  # `nanoseconds`, inlined for speed.
            delay_ns = round(delay * 1e9)
        except OverflowError:
            delay_ns = nanoseconds(delay)
        if not delay_ns and delay > 0:
            delay_ns = 1  # Otherwise a loop that sleeps for the rest of a period could never reach its end.
        return self.call_at_ns(self.now_ns + delay_ns, callback, *args, context=context)

    def call_at_ns(
        self, when_ns: int, callback: Callable[..., object], *args: Any, context: Context | None = None
    ) -> asyncio.TimerHandle:
        """Like `call_at`, exact to the nanosecond."""
        if self._closed:  # type: ignore[attr-defined]
            self._check_closed()  # type: ignore[attr-defined]
        handle = FastTimerHandle(when_ns / NANOSECONDS_PER_SECOND, callback, args, self, context)
        self._serial += 1
        heappush(self._timers, (when_ns, self._serial, handle))
        return handle

    def call_periodic(
        self,
        when_ns: int,
        period_ns: int,
        callback: Callable[..., object],
        *args: Any,
        is_idle: Callable[[], bool] | None = None,
        on_skip: Callable[[int], object] | None = None,
        subject: object = None,
    ) -> PeriodicTimer:
        """Like `call_at_ns`, for the next run of a job that repeats every `period_ns`. The job sets each timer itself.

        After a quiet period the run may be postponed by whole periods, if `is_idle()` says that it would do nothing but
        send a heartbeat. By default that is assumed once the job has run since the last activity. An idle run must not
        draw random numbers. At the end of a skip, `on_skip` is called with the time of the last skipped run.
        `str(subject)` names the job while it prevents skips.
        """
        handle = PeriodicTimer(when_ns / NANOSECONDS_PER_SECOND, callback, args, self, None)
        handle.due_ns = None
        handle.is_idle = is_idle
        handle.period_ns = period_ns
        handle.set_ns = self.now_ns
        handle.on_skip = on_skip
        handle.subject = subject
        handle.was_moved = False
        self._serial += 1
        heappush(self._timers, (when_ns, self._serial, handle))
        return handle

    def call_deadline_check(
        self, when_ns: int, period_ns: int, callback: Callable[[], object], due_ns: Callable[[], int | None]
    ) -> asyncio.TimerHandle:
        """Like `call_periodic`, for a job whose runs have no effect before `due_ns()`, or at all if that is None."""
        timer = self.call_periodic(when_ns, period_ns, callback)
        timer.due_ns = due_ns
        return timer

    async def sleep_period(self, seconds: float, is_idle: Callable[[], bool] | None = None) -> bool:
        """Sleeps until the next run of a periodic job; see `call_periodic`. Returns whether runs were skipped."""
        period_ns = round(seconds * NANOSECONDS_PER_SECOND)
        woken = self.create_future()
        timer = self.call_periodic(self.now_ns + period_ns, period_ns, settle, woken, is_idle=is_idle)
        try:
            await woken
        finally:
            timer.cancel()
        return timer.was_moved

    def call_at_end_of_instant(self, callback: Callable[..., object], *args: Any) -> None:
        """Runs `callback` once nothing else is left to do at the present time."""
        self._at_end.append(FastHandle(callback, args, self, None))

    async def end_of_instant(self) -> None:
        """Waits until nothing else is left to do at the present time."""
        over = self.create_future()
        self.call_at_end_of_instant(settle, over)
        await over

    def call_in_background(self, callback: Callable[[], object]) -> None:
        """Runs `callback` soon. It is a short piece of work that must not affect the simulation on this loop."""
        self.call_soon(callback)

    def close(self) -> None:
        """Drops all timers and closes the loop."""
        self._timers.clear()
        self._at_end.clear()
        super().close()

    def virtual(self) -> None:
        """Switches to virtual mode: time jumps to the next timer whenever nothing is ready."""
        self._advance_paced()
        self.mode = Mode.VIRTUAL
        self._limit_ns = None
        self._callbacks_this_instant = 0  # While time was paused, any number of callbacks was legitimate.

    def pace(self, speed: float, *, work_takes_time: bool = True) -> None:
        """Switches to paced mode: `speed` virtual seconds pass per real second.

        If `work_takes_time` is false, time passes only while the loop is idle. As in virtual mode, the timing of events
        then does not depend on the speed of the machine.
        """
        if not speed > 0:
            raise ValueError(f"the speed must be more than 0 virtual seconds per second, not {speed}")
        self._advance_paced()
        self.mode = Mode.PACED
        self._limit_ns = None
        self.speed = speed
        self._work_takes_time = work_takes_time
        self._advanced_wall_ns = wall.monotonic_ns()
        self._pace_origin = (self.now_ns, self._advanced_wall_ns)

    def pause(self) -> None:
        """Stops time. Requests that take no virtual time are still served."""
        self._advance_paced()
        self.mode = Mode.PAUSED
        self._limit_ns = None

    def step(self, nanoseconds: int) -> None:
        """Advances a paused clock by `nanoseconds`, firing the timers on the way."""
        assert self.mode is Mode.PAUSED, "only a paused clock can be stepped"
        self._limit_ns = (self._limit_ns or self.now_ns) + nanoseconds
        self.idle.note_activity()

    def skip_obstacles(self) -> list[str]:
        """The names of what prevents idle time from being skipped now; see `IdleTime.obstacles`."""
        return self.idle.obstacles([timer for timer in self._timers if not timer[2]._cancelled])

    def run_in_executor[*Arguments, Result](
        self, executor: Executor | None, func: Callable[[*Arguments], Result], *args: *Arguments
    ) -> asyncio.Future[Result]:
        """Runs `func` in a thread. Unless the loop is paced, time stops until the thread is done."""
        future = super().run_in_executor(executor, func, *args)
        if OWNER.get() is None:  # Otherwise the thread is scheduled cooperatively; see threads.py.
            self._threads += 1
            future.add_done_callback(self._thread_is_done)
        return future

    async def shutdown_default_executor(self, timeout: float | None = None) -> None:
        """Stops time while asyncio waits for the executor, so that the wait is not reported as a deadlock."""
        del timeout
        self._threads += 1
        try:
            await super().shutdown_default_executor()
        finally:
            self._threads -= 1

    def _thread_is_done(self, _: asyncio.Future[Any]) -> None:
        self._threads -= 1

    # -- one loop iteration ---------------------------------------------------------------------------

    def _run_once(self) -> None:
        """One iteration: advances time if nothing is ready, then runs the ready callbacks."""
        if self._ready:
            self._rounds_until_poll -= 1
            if self.mode is not Mode.VIRTUAL:
                self._poll(0)
                self._advance_paced()
                self._release_due()
            elif self._rounds_until_poll <= 0:  # Polling is a system call; doing it rarely is enough for signals.
                self._poll(0)
        elif (
            self.mode is not Mode.PACED
            and (self._threads or self.polls_first or self.is_awaiting())
            and self._wait_for_io()
        ):
            pass  # An external response arrived. A jump in time would have made its request time out.
        elif self._at_end and not (self._timers and self._timers[0][0] <= self.now_ns):
            self._ready.extend(self._at_end)
            self._at_end.clear()
        elif self.mode is Mode.VIRTUAL:
            self._jump_to_next_timer()
        elif self.mode is Mode.PACED:
            self._wait_paced()
        else:
            self._wait_paused()
        self._run_ready()

    def _jump_to_next_timer(self) -> None:
        """Virtual mode: advances time to the next timer."""
        if self._at_end:  # They wait for a timer of this instant, which may have been cancelled.
            self._release_due()
            return
        if self.now_ns >= self.idle.next_attempt_ns and self._skip_idle_time(None):
            return
        if (when_ns := self._next_timer_ns()) is None:
            self._poll(0)  # A signal handler or another thread may have something for us.
            if not (self._ready or self._threads or self._stopping):  # type: ignore[attr-defined]
                raise DeadlockError(waiting_tasks(self))
            return
        self._set_time(when_ns)
        self._release_due()

    def _wait_paced(self) -> None:
        """Paced mode: sleep in the selector until the next timer is due or a socket has something."""
        began = (self.now_ns, wall.monotonic_ns())
        self._advance_paced(is_idle=True)
        when_ns = self._next_timer_ns()
        if when_ns is None:
            self._poll(None)
        elif when_ns > self.now_ns:
            wait_seconds = (when_ns - self.now_ns) / self.speed / NANOSECONDS_PER_SECOND
            self._poll(min(wait_seconds, WAIT_SECONDS_MAX))
        elif self._work_takes_time:  # While the clock catches up, a timer is always due.
            self._poll(0)
        if self._work_takes_time:
            self._advance_paced(is_idle=True)
        else:  # Only the waiting counts, and no timer is late.
            waited_ns = began[0] + int((wall.monotonic_ns() - began[1]) * self.speed)
            self._set_time(waited_ns if when_ns is None else min(waited_ns, when_ns))
        self._release_due()

    def _wait_paused(self) -> None:
        """Paused mode: serves sockets and due timers, and advances time only as far as `step` allows."""
        is_stepping = self._limit_ns is not None
        if is_stepping and self.now_ns >= self.idle.next_attempt_ns and self._skip_idle_time(self._limit_ns):
            return
        when_ns = self._next_timer_ns()
        limit_ns = self._limit_ns if self._limit_ns is not None else self.now_ns
        if when_ns is not None and when_ns <= limit_ns:
            self._set_time(when_ns)
            self._release_due()
            self._poll(0)
            return
        self._set_time(limit_ns)
        self._limit_ns = None
        self._poll(None)

    def _skip_idle_time(self, limit_ns: int | None) -> bool:
        """Moves the clock and the periodic timers over idle time, not past `limit_ns`. False if there is none."""
        if not self.skips_idle_time:
            return False
        timers = [timer for timer in self._timers if not timer[2]._cancelled]
        skip = self.idle.plan_skip(timers, limit_ns)
        if skip is None:
            return False
        moved = moved_timers(timers, skip.end_ns, self._serial)
        for when_ns, _, timer in moved:
            timer.was_moved = True
            if timer.on_skip is not None:
                self.call_soon(timer.on_skip, when_ns - timer.period_ns)
        self._timers = [*(timer for timer in timers if timer[0] >= skip.end_ns), *moved]
        heapify(self._timers)
        self._serial += len(moved)
        self._timer_cancelled_count = 0
        self.idle.add_skip(skip)
        self._set_time(skip.end_ns)
        return True

    def _wait_for_io(self) -> bool:
        """Waits for external I/O and returns whether any arrived. The wait is limited so that timeouts can fire."""
        self._poll(ANSWER_SECONDS_MAX if self._threads or self.is_awaiting() else 0)
        return bool(self._ready)

    def _poll(self, timeout_seconds: float | None) -> None:
        """Lets the selector report sockets, signals and calls from other threads."""
        self._rounds_until_poll = VIRTUAL_ROUNDS_BETWEEN_POLLS
        if IS_IN_BROWSER:
            return
        events = self._selector.select(timeout_seconds)  # type: ignore[attr-defined]
        self._process_events(events)  # type: ignore[attr-defined]

    def _advance_paced(self, *, is_idle: bool = False) -> None:
        """Follows the wall clock. Only idle time is accelerated, so no timer is later than it would be at speed 1.

        Otherwise, at speed 600, a delay of 0.1 real seconds would let every Lease expire.
        """
        if self.mode is not Mode.PACED or not self._work_takes_time:
            return
        # Counted from the last change of pace and not from the last turn, so that rounding does not add up.
        origin_ns, origin_wall_ns = self._pace_origin
        wall_ns = wall.monotonic_ns()
        target_ns = origin_ns + int((wall_ns - origin_wall_ns) * self.speed)
        limit_ns = self.now_ns + wall_ns - self._advanced_wall_ns
        if is_idle:
            timer_ns = self._next_timer_ns()
            limit_ns = target_ns if timer_ns is None else max(limit_ns, timer_ns)
        self._advanced_wall_ns = wall_ns
        self._set_time(min(target_ns, limit_ns) if self.may_fall_behind else target_ns)

    def _next_timer_ns(self) -> int | None:
        timers = self._timers
        # A heap cannot drop from its middle, so cancelled timers stay in it; time must not jump to one of them.
        while timers and timers[0][2]._cancelled:
            self._timer_cancelled_count -= 1
            heappop(timers)[2]._scheduled = False  # type: ignore[attr-defined]
        return timers[0][0] if timers else None

    def _set_time(self, now_ns: int) -> None:
        if now_ns > self.now_ns:
            self.now_ns = now_ns
            self._callbacks_this_instant = 0

    def _release_due(self) -> None:
        """Moves every timer that is due into the ready queue, in order."""
        timers = self._timers
        ready = self._ready
        now_ns = self.now_ns
        is_quiet = now_ns > self._released_ns  # A timer that was set without a delay only continues other work.
        self._released_ns = now_ns
        while timers and timers[0][0] <= now_ns:
            handle = heappop(timers)[2]
            handle._scheduled = False  # type: ignore[attr-defined]
            if handle._cancelled:
                self._timer_cancelled_count -= 1
            else:
                ready.append(handle)
                if is_quiet and not isinstance(handle, PeriodicTimer):
                    is_quiet = False
                    self.idle.note_activity()
        if self._timer_cancelled_count > CANCELLED_TIMERS_MAX:
            self._drop_cancelled()

    def _drop_cancelled(self) -> None:
        """Rebuilds the heap when most of it was cancelled, as asyncio does."""
        if 2 * self._timer_cancelled_count > len(self._timers):
            for _, _, handle in self._timers:
                handle._scheduled = not handle._cancelled  # type: ignore[attr-defined]
            self._timers = [timer for timer in self._timers if not timer[2]._cancelled]
            heapify(self._timers)
            self._timer_cancelled_count = 0

    def restore_order(self) -> None:
        """Runs callbacks in their normal order from now on, including one that the ordering strategy has delayed."""
        self._order = None

    def _run_ready(self) -> None:
        """Runs the ready callbacks. In virtual mode it continues with newly ready ones, without polling sockets."""
        self._run_round()
        while self._ready and self.mode is Mode.VIRTUAL and not self._stopping:  # type: ignore[attr-defined]
            self._rounds_until_poll -= 1
            if self._rounds_until_poll <= 0:
                return
            self._run_round()

    def _run_round(self) -> None:
        ready = self._ready
        count = len(ready)  # Newly ready callbacks wait for the next round, or a busy task could starve sockets.
        self._callbacks_this_instant += count
        if self._callbacks_this_instant > CALLBACKS_PER_INSTANT_MAX and self.mode is Mode.VIRTUAL:
            self._callbacks_this_instant = 0  # Tasks that are cancelled now may clean up.
            raise LivelockError(self.now_ns, waiting_tasks(self))
        if self._order is not None and count > 1:
            count = self._order.arrange(ready)
        popleft = ready.popleft
        for _ in range(count):
            handle = popleft()
            if handle._cancelled:
                continue
            try:  # Handle._run, inlined for speed.
                handle._context.run(handle._callback, *handle._args)  # type: ignore[attr-defined]
            except SystemExit, KeyboardInterrupt:
                raise
            except BaseException as error:
                self._report(handle, error)

    def call_exception_handler(self, context: dict[str, Any]) -> None:
        """Ignores the report that asyncio makes when a future fails after its `shield` was cancelled."""
        if not context.get("message", "").endswith("exception in shielded future"):
            super().call_exception_handler(context)

    def _report(self, handle: asyncio.Handle, error: BaseException) -> None:
        message = f"callback {handle!r} failed"
        self.call_exception_handler({"message": message, "exception": error, "handle": handle})


def nanoseconds(seconds: float) -> int:
    """Converts seconds, which may be infinite, to the unit of the loop's clock."""
    try:
        return round(seconds * 1e9)  # An integer factor would repeat a string until the memory is full.
    except TypeError:
        raise TypeError(f"a duration must be a number of seconds, not {seconds!r}") from None
    except OverflowError:
        return FOREVER_NS if seconds > 0 else -FOREVER_NS


@cache
def warn_of_untested_python(version: tuple[int, int]) -> None:
    """Warns once. It is logged, because a test suite may turn Python's warnings into errors."""
    logging.getLogger(__name__).warning(
        "Warning: kubesim is tested with Python up to %d.%d, and this is %d.%d. If it fails, use a tested version.",
        *NEWEST_TESTED_PYTHON,
        *version,
    )


def waiting_tasks(loop: asyncio.AbstractEventLoop) -> tuple[str, ...]:
    """The names of all unfinished tasks of `loop`, sorted."""
    return tuple(sorted(task.get_name() for task in asyncio.all_tasks(loop)))
