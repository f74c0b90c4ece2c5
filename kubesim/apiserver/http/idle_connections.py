"""Closes connections that have been idle for a while, in real seconds.

aiohttp's keep-alive timeout would count loop time, which here runs at any speed or is paused.

Upstream: IdleTimeout in k8s.io/apiserver/pkg/server/secure_serving.go.
"""

from collections.abc import Awaitable, Callable, Iterable

from aiohttp import web

from kubesim.sim.wall_timers import WallTimers, wall_time

IDLE_SECONDS_MAX = 180.0
IDLE_CHECK_SECONDS = 10.0

Handle = Callable[[web.BaseRequest], Awaitable[web.StreamResponse]]


class IdleConnections:
    """Closes idle connections. `connections` returns all open ones."""

    def __init__(self, timers: WallTimers, connections: Callable[[], Iterable[web.RequestHandler]]) -> None:
        self._timers = timers
        self._connections = connections
        self._busy: dict[web.RequestHandler, None] = {}
        self._idle_since: dict[web.RequestHandler, float] = {}

    def start(self) -> None:
        """Starts checking periodically, until the timers stop."""
        self._timers.call_later(IDLE_CHECK_SECONDS, self._check_and_reschedule)

    async def handle(self, request: web.BaseRequest, handle: Handle) -> web.StreamResponse:
        """Handles a request, and marks its connection as busy meanwhile."""
        connection = request.protocol
        self._idle_since.pop(connection, None)
        self._busy[connection] = None
        try:
            return await handle(request)
        finally:
            del self._busy[connection]

    def check(self, now: float) -> None:
        """Closes the connections that have been idle for too long at the wall time `now`."""
        idle = (connection for connection in self._connections() if connection not in self._busy)
        self._idle_since = {connection: self._idle_since.get(connection, now) for connection in idle}
        for connection, since in self._idle_since.items():
            if now - since >= IDLE_SECONDS_MAX:
                connection.force_close()  # `close` would stop handling requests, but leave the socket open.

    def _check_and_reschedule(self) -> None:
        self.check(wall_time())
        self.start()
