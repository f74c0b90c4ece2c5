"""A queue of node names that is processed at a limited rate.

A name that has been processed is not queued again until it is removed, so a node is tainted once per failure.
Upstream: pkg/controller/nodelifecycle/scheduler/rate_limited_queue.go.
"""

import heapq
from collections.abc import Awaitable, Callable

from kubesim.client.rate_limit import TokenBucket
from kubesim.sim import Clock

BURST = 1


class RateLimitedQueue:
    """Names ordered by due time and limited by a token bucket. A rate of 0 pauses the queue."""

    def __init__(self, clock: Clock, rate: float) -> None:
        self._clock = clock
        self.rate = rate
        self._bucket = TokenBucket(clock, rate, BURST) if rate > 0 else None
        self._serial = 0
        self._due: dict[str, tuple[int, int]] = {}  # Name → (when, serial) of its valid entry in the heap.
        self._known: dict[str, None] = {}  # Names that are waiting, or were processed and not removed.
        self._heap: list[tuple[int, int, str]] = []

    def add(self, name: str) -> bool:
        """Queues `name` and returns True, unless it is already waiting or has been processed."""
        if name in self._known:
            return False
        self._known[name] = None
        self._put(name, self._clock.now_ns())
        return True

    def remove(self, name: str) -> bool:
        """Removes `name`, so that it can be queued again. Returns whether it was waiting."""
        self._known.pop(name, None)
        return self._due.pop(name, None) is not None

    def set_rate(self, rate: float) -> None:
        """Changes the rate. If the old bucket was empty, the new one starts empty too."""
        if rate == self.rate:
            return
        was_empty = self._bucket is None or not self._bucket.try_take()
        self.rate = rate
        self._bucket = TokenBucket(self._clock, rate, BURST) if rate > 0 else None
        if was_empty and self._bucket is not None:
            self._bucket.try_take()

    async def try_process(self, process: Callable[[str], Awaitable[bool]]) -> None:
        """Calls `process` for each due name while tokens are available. A name stays queued if it returns False."""
        while (name := self._head()) is not None:
            if self._bucket is None or not self._bucket.try_take():
                return
            if self._due[name][0] > self._clock.now_ns():
                return
            if await process(name):
                self._due.pop(name, None)
            elif name in self._due:
                self._put(name, self._clock.now_ns() + 1)

    def waits(self) -> dict[str, float | None]:
        """Returns the seconds until the turn of each waiting name, or None while the queue is paused."""
        names = sorted(self._due, key=self._due.__getitem__)
        if self._bucket is None:
            return dict.fromkeys(names)
        first_seconds = self._bucket.seconds_until_available()
        return {name: first_seconds + place / self.rate for place, name in enumerate(names)}

    def __len__(self) -> int:
        """Returns the number of waiting names."""
        return len(self._due)

    def _head(self) -> str | None:
        heap = self._heap
        while heap and self._due.get(heap[0][2]) != heap[0][:2]:
            heapq.heappop(heap)
        return heap[0][2] if heap else None

    def _put(self, name: str, when_ns: int) -> None:
        self._serial += 1
        self._due[name] = (when_ns, self._serial)
        heapq.heappush(self._heap, (when_ns, self._serial, name))
