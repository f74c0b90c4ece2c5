"""The work queue between a controller's informers and its workers.

Event handlers `add` the key of an object. A worker calls `get`, reconciles the object and calls `done`. A key is queued
at most once, however often it is added. A key that is added while it is being processed is queued again after `done`.
So two workers never reconcile the same object at once, and no change is missed.

For `kubesim why`, the queue also tracks causes: the revisions or timers for which a key was added. Ignore them on a
first reading.

Upstream: k8s.io/client-go/util/workqueue (queue.go, delaying_queue.go, rate_limiting_queue.go). Left out: priorities.
"""

import asyncio
from bisect import bisect_left
from collections import deque
from collections.abc import Callable, Hashable, Iterator
from typing import NamedTuple

from kubesim.client.rate_limit import (
    BASE_DELAY_SECONDS,
    BucketRateLimiter,
    RateLimiter,
    default_controller_rate_limiter,
)
from kubesim.sim import CAUSES, NANOSECONDS_PER_SECOND, Cause, Simulation, merge_causes

BOUNDS_SECONDS = tuple(10.0**exponent for exponent in range(-8, 2))  # 10 ns to 10 s.


class ShutDownError(Exception):
    """The queue has been shut down and is empty, so the worker should exit."""


class WaitFor(NamedTuple):
    """A key that will be added when its timer fires."""

    ready_at_ns: int
    timer: asyncio.TimerHandle
    causes: tuple[Cause, ...]


class Durations:
    """A histogram of durations. `counts` has one bucket per upper bound in `BOUNDS_SECONDS`, and one for overflow."""

    __slots__ = ("counts", "total_seconds")

    def __init__(self) -> None:
        self.counts = [0] * (len(BOUNDS_SECONDS) + 1)
        self.total_seconds = 0.0

    def observe(self, duration_ns: int) -> None:
        """Records one duration."""
        seconds = duration_ns / NANOSECONDS_PER_SECOND
        self.counts[bisect_left(BOUNDS_SECONDS, seconds)] += 1
        self.total_seconds += seconds


class WorkQueue[Key: Hashable]:
    """A deduplicating, delaying, rate-limited work queue. `name` identifies it in metrics and errors."""

    def __init__(self, sim: Simulation, name: str, *, rate_limiter: RateLimiter | None = None) -> None:
        self.name = name
        self.is_shut_down = False
        # Metrics.
        self.adds = 0
        self.retries = 0  # As upstream, every delayed add counts.
        self.waits = Durations()  # How long keys stay in the queue.
        self.works = Durations()  # How long workers take to process them.
        self._loop = sim.loop
        self._rate_limiter = rate_limiter or default_controller_rate_limiter(sim.clock)
        self._immediate_requeues = BucketRateLimiter(sim.clock)
        # A key is in `_queue` if and only if it is in `_dirty` and not in `_processing`.
        self._queue: deque[tuple[Key, int]] = deque()  # Each key with the time at which it was queued.
        self._dirty: dict[Key, None] = {}  # The keys that need processing; an ordered set.
        self._processing: dict[Key, int] = {}  # The keys that workers hold, with the time of `get`.
        self._causes: dict[Key, tuple[Cause, ...]] = {}
        self._delayed: dict[Key, WaitFor] = {}
        self._waiters: deque[asyncio.Future[None]] = deque()

    def add(self, key: Key) -> None:
        """Marks `key` as needing processing. Adding a key that is already queued does not queue it twice."""
        self._add(key, CAUSES.get())

    def add_after(self, key: Key, delay_seconds: float) -> None:
        """Adds `key` after a delay. If the key is already waiting, the earlier time wins.

        A key that is being processed always waits briefly, because an immediate requeue loop would stop virtual time.
        """
        self.retries += 1
        if delay_seconds * NANOSECONDS_PER_SECOND < 1:
            if key not in self._processing:
                self.add(key)
                return
            delay_seconds = max(BASE_DELAY_SECONDS, self._immediate_requeues.when(key))
        if self.is_shut_down:
            return
        causes = CAUSES.get()
        ready_at_ns = self._loop.now_ns + round(delay_seconds * NANOSECONDS_PER_SECOND)
        known = self._delayed.get(key)
        if known is not None:
            causes = merge_causes((*known.causes, *causes))
            if known.ready_at_ns <= ready_at_ns:
                self._delayed[key] = known._replace(causes=causes)
                return
            known.timer.cancel()
        timer = self._loop.call_at_ns(ready_at_ns, self._add_delayed, key)
        self._delayed[key] = WaitFor(ready_at_ns, timer, causes)

    def add_rate_limited(self, key: Key) -> None:
        """Adds `key` after the rate limiter's backoff. Call it when processing the key has failed."""
        self.add_after(key, self._rate_limiter.when(key))

    def poll_after(self, key: Key, period_seconds: float, is_idle: Callable[[], bool]) -> None:
        """Like `add_rate_limited` with a fixed delay. The simulation may skip polls while `is_idle()` is true."""
        if self.is_shut_down or key in self._delayed:
            self.add_after(key, period_seconds)
            return
        self.retries += 1
        period_ns = round(period_seconds * NANOSECONDS_PER_SECOND)

        def on_skip(last_poll_ns: int) -> None:
            self._delayed[key] = self._delayed[key]._replace(ready_at_ns=last_poll_ns + period_ns)

        when_ns = self._loop.now_ns + period_ns
        timer = self._loop.call_periodic(when_ns, period_ns, self._add_delayed, key, is_idle=is_idle, on_skip=on_skip)
        self._delayed[key] = WaitFor(when_ns, timer, CAUSES.get())

    def seconds_until_added(self, key: Key) -> float:
        """Returns the remaining delay of a key that was added with `add_after`, or 0 if it is not delayed."""
        delayed = self._delayed.get(key)
        return 0.0 if delayed is None else (delayed.ready_at_ns - self._loop.now_ns) / NANOSECONDS_PER_SECOND

    def forget(self, key: Key) -> None:
        """Resets the backoff of `key`. Call it after a success, or to stop retrying."""
        self._rate_limiter.forget(key)

    def requeues(self, key: Key) -> int:
        """Returns how often `key` has been retried since the last `forget`. Upstream: NumRequeues."""
        return self._rate_limiter.requeues(key)

    def keys(self) -> Iterator[tuple[Key, str]]:
        """Yields each key with its state: `processing`, `queued` or `delayed`. A key can have several states."""
        yield from ((key, "processing") for key in self._processing)
        yield from ((key, "queued") for key in self._dirty)
        yield from ((key, "delayed") for key in self._delayed)

    async def get(self) -> Key:
        """Waits for the next key and marks it as being processed. The caller must call `done` afterwards.

        Sets `CAUSES` to the key's causes. Raises ShutDownError once the queue is shut down and empty.
        """
        while not self._queue:
            if self.is_shut_down:
                raise ShutDownError(self.name)
            await self._wait()
        key, since_ns = self._queue.popleft()
        now_ns = self._processing[key] = self._loop.now_ns
        self.waits.observe(now_ns - since_ns)
        del self._dirty[key]
        CAUSES.set(self._causes.pop(key, ()))
        return key

    def done(self, key: Key) -> None:
        """Marks `key` as processed, successfully or not. If it was added in the meantime, it is queued again."""
        if (since_ns := self._processing.pop(key, None)) is None:
            return
        self.works.observe(self._loop.now_ns - since_ns)
        if key in self._dirty:
            self._push(key)

    def shut_down(self) -> None:
        """Stops accepting keys. Workers still receive the queued keys; delayed keys are dropped."""
        self.is_shut_down = True
        for delayed in self._delayed.values():
            delayed.timer.cancel()
        self._delayed.clear()
        while self._waiters:
            self._wake_one()

    def __len__(self) -> int:
        """The number of keys that are ready for a worker."""
        return len(self._queue)

    def _add(self, key: Key, causes: tuple[Cause, ...]) -> None:
        if self.is_shut_down:
            return
        if causes:
            known = self._causes.get(key)
            self._causes[key] = merge_causes((*known, *causes)) if known else causes
        if key in self._dirty:
            return
        self._dirty[key] = None
        self.adds += 1
        if key not in self._processing:  # Otherwise `done` queues it.
            self._push(key)

    def _push(self, key: Key) -> None:
        self._queue.append((key, self._loop.now_ns))
        self._wake_one()

    def _add_delayed(self, key: Key) -> None:
        self._add(key, self._delayed.pop(key).causes)

    async def _wait(self) -> None:
        waiter = self._loop.create_future()
        self._waiters.append(waiter)
        try:
            await waiter
        except asyncio.CancelledError:
            if waiter.done() and not waiter.cancelled():
                self._wake_one()  # This worker was woken but then cancelled, so wake another one for the key.
            raise

    def _wake_one(self) -> None:
        while self._waiters:
            waiter = self._waiters.popleft()
            if not waiter.done():
                waiter.set_result(None)
                return
