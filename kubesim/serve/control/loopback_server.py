"""Loopback HTTP servers for the dashboard and the control API.

Their timeouts are in real seconds, because virtual time can run at any speed or be paused (see
kubesim.apiserver.http.server).
"""

import asyncio
import logging
import ssl
from collections.abc import Awaitable, Callable

from aiohttp import web

from kubesim.apiserver.http.idle_connections import IdleConnections
from kubesim.apiserver.http.listener import NO_TIMEOUT_SECONDS, Listener, SlowReaders
from kubesim.apiserver.http.server import LOOPBACK, ConnectionLog
from kubesim.sim import SimLoop
from kubesim.sim.tasks import settle
from kubesim.sim.wall_timers import WallTimers

Handle = Callable[[web.BaseRequest], Awaitable[web.StreamResponse]]


class LoopbackServer:
    """Passes requests to `handle`, and lets streaming responses wait for updates."""

    def __init__(self, loop: SimLoop, handle: Handle) -> None:
        self._loop = loop
        self._timers = WallTimers(loop)
        self._waiting: dict[asyncio.Future[None], None] = {}
        self._idle = IdleConnections(self._timers, lambda: self._connections.connections)
        self._connections = web.Server(
            lambda request: self._idle.handle(request, handle),
            handler_cancellation=True,  # A closed connection ends its stream.
            loop=loop,
            keepalive_timeout=NO_TIMEOUT_SECONDS,
            lingering_time=0.0,
            access_log=None,
            logger=ConnectionLog(logging.getLogger(__name__)),
            auto_decompress=False,
        )
        self._listener = Listener(loop, self._timers, self._connections)
        self._slow_readers = SlowReaders(self._timers, self._transports)

    async def start(self, port: int = 0, context: ssl.SSLContext | None = None) -> int:
        """Listens on a port (0 picks a free one), with TLS if there is a context. Returns the port."""
        port = self._listener.open(LOOPBACK, port, context)
        self._idle.start()
        self._slow_readers.start()
        return port

    async def stop(self) -> None:
        """Stops listening and closes all connections."""
        await self._listener.close()
        for connection in list(self._connections.connections):
            connection.force_close()
        await asyncio.sleep(0)
        self._timers.stop()

    def wake(self) -> None:
        """Wakes all callers that are waiting in `news`."""
        waiting = self._waiting
        self._waiting = {}
        for future in waiting:
            settle(future)

    async def news(self, seconds: float) -> bool:
        """Waits for `wake`, with a timeout in real seconds. Returns whether it was called."""
        future = self._loop.create_future()
        self._waiting[future] = None
        timer = self._timers.call_later(seconds, settle, future)
        try:
            await future
            return future not in self._waiting
        finally:
            timer.cancel()
            self._waiting.pop(future, None)

    async def real_seconds(self, seconds: float) -> None:
        """Sleeps in real time."""
        await self._timers.sleep(seconds)

    def _transports(self) -> list[asyncio.Transport]:
        found = (connection.transport for connection in self._connections.connections)
        return [transport for transport in found if transport is not None]
