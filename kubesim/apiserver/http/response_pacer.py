"""Paces large responses, so that a short request waits for only a few chunks however many large lists are in flight.

After a burst of large responses, it also returns the freed memory to the operating system, which glibc does not do by
itself.

Upstream needs no pacing: each request has a goroutine, and API Priority and Fairness gives a large list more seats.
"""

import asyncio
import ctypes
from collections import deque
from contextlib import suppress

from kubesim.sim.wall_timers import WallTimers

CHUNKS_PER_TURN = 2  # Per event loop iteration. Encoding and encrypting these takes about a millisecond.
TRIM_AFTER_CHUNKS = 1000  # A few hundred megabytes.
TRIM_DELAY_SECONDS = 5.0


class ResponsePacer:
    """Admits a few chunks of large responses per event loop iteration, in FIFO order."""

    def __init__(self, timers: WallTimers) -> None:
        self._timers = timers
        self._waiting: deque[tuple[asyncio.Future[None], int]] = deque()
        self._is_running = False
        self._admitted = 0  # Chunks admitted in this iteration, plus the excess of expensive work before it.
        self._chunks = 0  # Chunks since memory was last trimmed.
        self._is_trim_scheduled = False

    async def wait_for_turn(self, chunks: int = 1) -> None:
        """Waits until the caller may send a chunk, or do work that costs as much as `chunks` of them."""
        loop = asyncio.get_running_loop()
        waiter = loop.create_future()
        self._waiting.append((waiter, chunks))
        if not self._is_running:
            self._is_running = True
            loop.call_soon(self._admit, loop)
        await waiter

    def _admit(self, loop: asyncio.AbstractEventLoop) -> None:
        self._admitted = max(0, self._admitted - CHUNKS_PER_TURN)
        while self._waiting and self._admitted < CHUNKS_PER_TURN:
            waiter, chunks = self._waiting.popleft()
            if not waiter.done():  # Otherwise the client has disconnected.
                waiter.set_result(None)
                self._admitted += chunks
                self._chunks += 1
        self._is_running = bool(self._waiting)
        if self._is_running:
            loop.call_soon(self._admit, loop)
        elif self._chunks >= TRIM_AFTER_CHUNKS and not self._is_trim_scheduled:
            self._is_trim_scheduled = True
            self._timers.call_later(TRIM_DELAY_SECONDS, self._trim_memory, self._chunks)

    def _trim_memory(self, chunks: int) -> None:
        """Returns freed memory to the operating system, or tries again later if more chunks were sent meanwhile."""
        if chunks != self._chunks:
            self._timers.call_later(TRIM_DELAY_SECONDS, self._trim_memory, self._chunks)
            return
        self._chunks = 0
        self._is_trim_scheduled = False
        with suppress(AttributeError, OSError):  # malloc_trim exists only in glibc.
            ctypes.CDLL(None).malloc_trim(0)
