"""Runs the scheduler's API writes concurrently, with a limit, and starts them in order.

A scheduling cycle must not wait for the API server, so bindings and status patches run in the background. When too many
are pending, the scheduling loop waits. This is its only backpressure from a slow API server. The status patches of one
Pod are written one after another.

Upstream starts one goroutine per binding, throttled by the client's rate limit.
"""

import asyncio
from collections import deque
from collections.abc import Awaitable, Callable

from kubesim.sim import CAUSES, Cause, Tasks, merge_causes

Job = tuple[Callable[[], Awaitable[None]], tuple[Cause, ...]]


class ApiDispatcher:
    """A pool of at most `limit` workers, started on demand. Idle workers are reused."""

    def __init__(self, tasks: Tasks, limit: int) -> None:
        self._tasks = tasks
        self._limit = limit
        self._jobs: deque[Job] = deque()
        self._busy = 0
        self._spawned = 0
        self._idle: list[asyncio.Future[None]] = []
        self._capacity: asyncio.Future[None] | None = None
        self._patches: dict[str, asyncio.Future[None]] = {}  # The latest pending status patch, by Pod UID.

    def start(self, work: Callable[[], Awaitable[None]], causes: tuple[Cause, ...]) -> None:
        """Runs `work` as soon as a worker is free. Jobs start in the order of submission."""
        self._jobs.append((work, causes))
        if self._busy >= self._limit:
            return
        self._busy += 1
        if self._idle:
            self._idle.pop().set_result(None)
        else:
            self._spawned += 1
            self._tasks.spawn(self._work(), f"writer-{self._spawned}")

    def start_unlimited(self, work: Callable[[], Awaitable[None]], causes: tuple[Cause, ...]) -> None:
        """Runs `work` immediately, outside the limit. This is for jobs that mostly wait, as in the Permit phase."""

        async def run() -> None:
            CAUSES.set(merge_causes(causes))
            await work()

        self._tasks.spawn(run(), "waiting")

    def start_patch(self, uid: str, work: Callable[[], Awaitable[None]], causes: tuple[Cause, ...]) -> None:
        """Like `start`, for a patch of a Pod's status. It runs after the earlier patches of that Pod have finished."""
        earlier = self._patches.get(uid)
        written = self._patches[uid] = asyncio.get_running_loop().create_future()

        async def run() -> None:
            try:
                if earlier is not None:
                    await earlier
                await work()
            finally:
                if not written.done():  # The future is cancelled if a binding that awaited it was cancelled.
                    written.set_result(None)
                if self._patches.get(uid) is written:
                    del self._patches[uid]

        self.start(run, causes)

    async def wait_for_patches(self, uid: str) -> None:
        """Waits until the pending status patches of a Pod have finished."""
        if (patch := self._patches.get(uid)) is not None:
            await patch

    async def wait_for_capacity(self) -> None:
        """Waits until fewer than `limit` jobs are queued."""
        while len(self._jobs) >= self._limit:
            self._capacity = asyncio.get_running_loop().create_future()
            await self._capacity

    async def _work(self) -> None:
        jobs = self._jobs
        while True:
            while jobs:
                work, causes = jobs.popleft()
                if self._capacity is not None and not self._capacity.done():
                    self._capacity.set_result(None)
                CAUSES.set(merge_causes(causes))
                await work()
            self._busy -= 1
            wakeup: asyncio.Future[None] = asyncio.get_running_loop().create_future()
            self._idle.append(wakeup)
            await wakeup
