"""Runs the backlog of a lazily computed container in small slices, so that the event loop keeps serving other clients.

Process 1 of most containers runs only when something needs its log or its files (ADR 6). A read computes a fixed number
of steps at once. If the container is still behind, the reader waits here for the rest. No virtual time is spent.
"""

import asyncio
from collections.abc import Callable
from contextvars import Context

from kubesim.containers.log import STEPS_PER_TURN, ContainerLog
from kubesim.sim import next_turn


class CatchUp:
    """Computes the backlogs of one node's containers. They take turns, so a turn does not grow with their number."""

    def __init__(self) -> None:
        self._turn = asyncio.Lock()

    async def wait(self, log: ContainerLog, *, is_abandoned: Callable[[], bool] = lambda: False) -> None:
        """Returns when the log has reached the time of its last read, or when the result is no longer needed."""
        target_ns = log.requested_ns
        is_complete = not log.is_behind
        while not is_complete and not is_abandoned():
            async with self._turn:
                await next_turn()
                is_complete = log.advance(target_ns, STEPS_PER_TURN)

    def start(self, log: ContainerLog, on_done: Callable[[], object], *, is_abandoned: Callable[[], bool]) -> None:
        """`wait` as a background task, for callers that cannot await."""

        async def run() -> None:
            await self.wait(log, is_abandoned=is_abandoned)
            on_done()

        # An empty context keeps the task alive when the calling kubelet crashes.
        asyncio.get_running_loop().create_task(run(), name="catch-up", context=Context())
