"""Serves the API over HTTP to an operator in a `Container`, using socket pairs and virtual time."""

import asyncio
import socket
from collections.abc import Callable, Sequence
from contextlib import suppress
from functools import cache
from pathlib import Path
from typing import Any, cast

from aiohttp import web
from msgspec.structs import replace

from kubesim.api.errors import TransportError
from kubesim.api.session import Session
from kubesim.api.wire import APPLY_PATCH, Request, Response, WatchEvent, WatchStream
from kubesim.apiserver import ApiServer
from kubesim.apiserver.auth.users import User
from kubesim.apiserver.component_statuses import is_component_status
from kubesim.apiserver.http.handler import RequestHandler
from kubesim.apiserver.http.listener import NO_TIMEOUT_SECONDS
from kubesim.apiserver.http.metrics import Metrics
from kubesim.apiserver.managed_fields.tracking import manager_of
from kubesim.apiserver.reviews import is_review
from kubesim.client.client import Client
from kubesim.cluster import SimCluster
from kubesim.serve.daemon.request_faults import hang_up
from kubesim.serve.profiles import certificates
from kubesim.sim import Tasks
from kubesim.sim.wall_timers import WallTimer, WallTimers
from kubesim.testing.test_run.errors import SimulatorError

server_context = cache(certificates.server_context)


class SocketPairServer:
    """Turns the HTTP requests on its sockets into requests by `client`."""

    def __init__(self, cluster: SimCluster, client: Client) -> None:
        self._loop = loop = cluster.sim.loop
        loop.polls_first = True
        self._through = ServerProxy(cluster, client)
        server = cast("ApiServer", self._through)
        self._timers = VirtualTimers(loop)
        self._handler = RequestHandler(server, lambda _: client.credential, self._timers, Metrics(server, loop.time))
        self._handler.on_unexpected_error = self._end_run
        self._handler.bind("kubesim")
        self._accepting = Tasks("handshakes")
        self._ends: list[socket.socket] = []
        self._connections = web.Server(
            self._handle,
            handler_cancellation=True,
            loop=loop,
            keepalive_timeout=NO_TIMEOUT_SECONDS,
            lingering_time=0.0,
            access_log=None,
        )

    def accept(self, end: socket.socket, certificates_folder: Path | None) -> None:
        """Serves a socket, with TLS if certificates are given."""
        context = None if certificates_folder is None else server_context(certificates_folder)

        async def connect() -> None:
            with suppress(OSError):  # The client has hung up.
                await self._loop.connect_accepted_socket(self._connections, end, ssl=context)

        self._ends = [*(each for each in self._ends if each.fileno() >= 0), end]
        self._accepting.spawn(connect(), "accept")

    async def stop(self) -> None:
        """Closes all connections."""
        await asyncio.sleep(0)  # The last connections are still to be accepted.
        await self._accepting.stop()
        for connection in self._connections.connections:
            if connection.transport is not None:
                connection.transport.abort()
        self._timers.stop()
        await asyncio.sleep(0)
        for task in self._through.under_way:
            task.cancel()
        for end in self._ends:
            end.close()

    def _end_run(self, error: Exception, request: str) -> None:
        """Otherwise the operator would get status 500, and be blamed for the consequences."""
        failure = SimulatorError(error, request)
        self._loop.call_exception_handler({"message": str(failure), "exception": failure})

    async def _handle(self, request: web.BaseRequest) -> web.StreamResponse:
        try:
            return await self._handler.handle(request)
        except ConnectionError:
            return hang_up(request)


class ServerProxy:
    """The current API server, reached through a transport. A transport error resets the HTTP connection."""

    def __init__(self, cluster: SimCluster, client: Client) -> None:
        self._cluster = cluster
        self._transport = client.transport
        self._name = client.name
        self.under_way: list[Any] = []  # Tasks to cancel at the end: a crashed client's write waits forever.

    def __getattr__(self, name: str) -> Any:
        return getattr(self._cluster.apiserver, name)

    def check_access(self, request: Request) -> User | None:
        """Authorizes the requests that bypass the transport. For all others, the transport has to see a denial."""
        if is_review(request.resource) or is_component_status(request.resource):
            return cast("ApiServer", self._cluster.apiserver).check_access(request)
        return None

    async def handle(self, request: Request) -> Response:
        """Sends a request with any verb except watch."""
        self.under_way.append(task := asyncio.current_task())
        try:
            return await self._transport.request(sent_by(self._name, request))
        except TransportError as error:
            raise ConnectionResetError from error
        finally:
            self.under_way.remove(task)

    async def watch(self, request: Request) -> WatchStream:
        """Starts a watch."""
        try:
            return ServedStream(await self._transport.watch(sent_by(self._name, request)))
        except TransportError as error:
            raise ConnectionResetError from error

    async def connect(self, request: Request) -> Session:
        """Opens a session, such as a log or an exec."""
        try:
            return await self._transport.connect(request)
        except TransportError as error:
            raise ConnectionResetError from error


class ServedStream:
    """A watch whose HTTP response has begun, so that a transport error cannot become an error status."""

    def __init__(self, stream: WatchStream) -> None:
        self._stream = stream

    async def next(self) -> Sequence[WatchEvent]:
        """The next events; empty when the watch ended."""
        try:
            return await self._stream.next()
        except TransportError as error:
            raise ConnectionAbortedError from error  # After a ConnectionResetError, the response would end normally.

    def close(self) -> None:
        """Stops watching."""
        self._stream.close()


def sent_by(name: str, request: Request) -> Request:
    """Attributes a request to the operator instead of its client library, which remains the default field manager."""
    options = request.options
    if request.verb in ("create", "update", "patch") and request.patch_type != APPLY_PATCH:
        options = replace(options, field_manager=manager_of(request))
    return replace(request, user_agent=name, options=options)


class VirtualTimers(WallTimers):
    """Timers of the loop, since the client lives in virtual time, too."""

    def call_later(self, seconds: float, callback: Callable[..., object], *arguments: Any) -> WallTimer:
        """Calls back after virtual seconds."""
        timer = WallTimer(0, callback, arguments)
        self._loop.call_later(seconds, timer.run)
        return timer
