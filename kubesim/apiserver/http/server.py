"""The HTTP server: sets up the listener, aiohttp and the request handler, and shuts them down.

Connections use real time (`WallTimers`), so that a cluster running at 1,000 times real speed does not time out its
clients. The event loop must be paced or paused while this serves. aiohttp runs directly on the simulation's loop, so
its own timeouts, which would count virtual time, are disabled or set very high.
Upstream: k8s.io/apiserver/pkg/server/secure_serving.go.
"""

import asyncio
import logging
import ssl
from collections.abc import Callable, Sequence
from functools import partial
from typing import Any

from aiohttp import ClientConnectionResetError, web
from aiohttp.http_exceptions import HttpProcessingError
from prometheus_client.registry import Collector

from kubesim.api.session import WrapSession
from kubesim.apiserver.http.api import Intercept
from kubesim.apiserver.http.audit import Sink
from kubesim.apiserver.http.credentials import Credentials, CredentialSource
from kubesim.apiserver.http.handler import RequestHandler
from kubesim.apiserver.http.idle_connections import Handle, IdleConnections
from kubesim.apiserver.http.listener import NO_TIMEOUT_SECONDS, Listener, SlowReaders, below_tls
from kubesim.apiserver.http.metrics import Metrics
from kubesim.apiserver.http.response_writer import Revise, unchanged
from kubesim.apiserver.server import ApiServer
from kubesim.private_names.aiohttp import ApiRequest
from kubesim.sim.wall_timers import WallTimers, wall_time

LOOPBACK = "127.0.0.1"
SHUTDOWN_SECONDS = 2.0
LINE_BYTES_MAX = 512 * 1024  # Long selectors and continue tokens. Go's server allows a megabyte for all headers.
FIELD_BYTES_MAX = 64 * 1024

log = logging.getLogger(__name__)


class HttpServer:
    """Serves one ApiServer over HTTP or HTTPS.

    `credentials` extracts a request's credential, by default a token or client certificate. `wrap` is a middleware
    around the handler, for routes outside the Kubernetes API. `revise` may modify a response before it is sent, and
    `intercept` sees the decoded request and response. `wrap_session` wraps the client's end of an exec or attach
    session. `audit` receives the audit log. `collectors` add to /metrics.
    With `sends_probe_warnings`, every client is warned about probes that always pass, not only the built-in kubectl.
    """

    def __init__(
        self,
        server: ApiServer,
        *,
        credentials: CredentialSource | None = None,
        host: str = LOOPBACK,
        wrap: Callable[[Handle], Handle] | None = None,
        revise: Revise = unchanged,
        intercept: Intercept | None = None,
        wrap_session: WrapSession | None = None,
        audit: Sink | None = None,
        collectors: Sequence[Collector] = (),
        sends_probe_warnings: bool = False,
    ) -> None:
        self._server = server
        self._credentials = credentials or Credentials()
        self._host = host
        self._audit = audit
        self._collectors = collectors
        self._revise = revise
        self._intercept = intercept
        self._wrap_session = wrap_session
        self._sends_probe_warnings = sends_probe_warnings
        self._wrap = wrap or (lambda handle: handle)
        self._timers: WallTimers | None = None
        self._handler: RequestHandler | None = None
        self._connections: web.Server | None = None
        self._listener: Listener | None = None
        self._slow_readers: SlowReaders | None = None

    async def start(self, port: int = 0, ssl_context: ssl.SSLContext | None = None) -> int:
        """Starts listening, with TLS if there is a context. Returns the port; pass 0 for any free one."""
        loop = self._server.sim.loop
        self._timers = timers = WallTimers(loop)
        # Discovery needs the address, so the handler is started below, once the socket is bound.
        metrics = Metrics(self._server, wall_time, self._collectors)
        self._server.measure = metrics.instrument
        self._handler = handler = RequestHandler(
            self._server, self._credentials, timers, metrics, self._audit, self._revise, self._intercept,
            wrap_session=self._wrap_session, sends_probe_warnings=self._sends_probe_warnings,
        )  # fmt: skip
        handle = self._wrap(handler.handle)
        idle = IdleConnections(timers, lambda: connections.connections)
        self._connections = connections = web.Server(
            lambda request: idle.handle(request, handle),
            handler_cancellation=True,  # A client's disconnect ends its watch.
            loop=loop,
            keepalive_timeout=NO_TIMEOUT_SECONDS,
            lingering_time=0.0,
            access_log=None,
            logger=ConnectionLog(log),
            request_factory=partial(ApiRequest, loop=loop),
            max_line_size=LINE_BYTES_MAX,
            max_field_size=FIELD_BYTES_MAX,
            auto_decompress=False,  # Like the real server. This also rules out decompression bombs.
        )
        self._listener = Listener(loop, timers, connections)
        bound = self._listener.open(self._host, port, ssl_context)
        self._slow_readers = SlowReaders(timers, self._transports)
        self._slow_readers.start()
        idle.start()
        handler.start(f"{self._host}:{bound}")
        return bound

    async def stop(self) -> None:
        """Stops listening, ends all watches, waits briefly for requests in flight, and closes the connections."""
        if self._listener is None or self._connections is None or self._timers is None or self._handler is None:
            return
        await self._listener.close()
        sockets = [below_tls(each) for each in self._transports()]
        self._handler.end_watches()
        for connection in list(self._connections.connections):
            connection.close()
        await self._handler.drain(SHUTDOWN_SECONDS)
        for connection in list(self._connections.connections):
            connection.force_close()
        for below in filter(None, sockets):
            below.close()  # A TLS shutdown would wait indefinitely for an idle client.
        await asyncio.sleep(0)
        self._timers.stop()
        self._server.measure = None
        self._listener = None

    def _transports(self) -> list[asyncio.Transport]:
        assert self._connections is not None, "the server has started"
        found = (connection.transport for connection in self._connections.connections)
        return [transport for transport in found if transport is not None]


class ConnectionLog(logging.LoggerAdapter[logging.Logger]):
    """aiohttp's logger, without tracebacks for malformed requests and client disconnects."""

    def exception(self, msg: object, *args: object, exc_info: Any = True, **options: Any) -> None:
        """Logs a failed request."""
        if isinstance(exc_info, HttpProcessingError | ClientConnectionResetError):
            self.debug(msg, *args)
        else:
            super().exception(msg, *args, exc_info=exc_info, **options)
