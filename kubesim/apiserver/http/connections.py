"""Serves the connect subresources over HTTP: log, exec, attach, portforward and proxy.

It opens the session with `ApiServer.connect`, and negotiates the protocol. The protocols themselves are in
websocket.py, spdy_session.py and port_forward.py.

Left out: X-Forwarded headers and upgrades through the proxy, and checking that the Pod exists before redirecting.
"""

from typing import Any

import msgspec
from aiohttp import web
from multidict import CIMultiDict

from kubesim.api.errors import BadRequestError
from kubesim.api.session import Session, WrapSession
from kubesim.api.wire import Credential, Request
from kubesim.apiserver.http.api import HttpResponse, causes_of, parse_query, user_agent_of
from kubesim.apiserver.http.body import read_body
from kubesim.apiserver.http.metrics import Metrics
from kubesim.apiserver.http.options import exec_options, log_options
from kubesim.apiserver.http.paths import RequestInfo, proxied_url, verb_of
from kubesim.apiserver.http.port_forward import (
    WEBSOCKET_PROTOCOLS,
    Tunnel,
    forward_ports,
    parse_ports,
)
from kubesim.apiserver.http.proxy_links import rewrite_links
from kubesim.apiserver.http.spdy_session import SpdySession
from kubesim.apiserver.http.spdy_transport import (
    PROTOCOL_HEADER,
    WebSocketTransport,
    upgrade_to_spdy,
    wants_spdy,
)
from kubesim.apiserver.http.timeouts import RequestTimeouts
from kubesim.apiserver.http.watch import allow_any_length
from kubesim.apiserver.http.websocket import (
    LOGS,
    SESSIONS,
    V4,
    Channels,
    offered_protocols,
    serve_log,
    serve_session,
    upgrade,
    wants_websocket,
)
from kubesim.apiserver.routes import connector_of
from kubesim.apiserver.server import ApiServer
from kubesim.sim import Tasks

UPGRADE_REQUIRED = "Upgrade request required"
NO_PROTOCOL = "unable to upgrade: unable to negotiate protocol: client supports {}, server accepts {}"
FORWARD = "portforward.k8s.io"
TUNNEL = f"SPDY/3.1+{FORWARD}"  # SPDY tunneled in WebSocket messages.


class ConnectHandler:
    """Handles the connect requests of one HTTP server, and tracks their open sessions."""

    def __init__(
        self, server: ApiServer, metrics: Metrics, timeouts: RequestTimeouts, wrap_session: WrapSession | None
    ) -> None:
        self._server = server
        self._metrics = metrics
        self._timeouts = timeouts
        self._wrap_session = wrap_session or (lambda session: session)
        self._open: dict[Session, None] = {}
        self._tasks = Tasks("connections")

    def handles(self, target: RequestInfo) -> bool:
        """Whether the URL names a connect subresource."""
        return bool(target.subresource) and connector_of(target.resource, target.subresource) is not None

    def end(self) -> None:
        """Closes all open sessions, when the server stops."""
        for session in list(self._open):
            session.close()

    async def respond(
        self, http: web.BaseRequest, target: RequestInfo, credential: Credential, audit_id: str
    ) -> HttpResponse | web.StreamResponse:
        """Serves one connect request until its session ends."""
        query = parse_query(http)
        verb = verb_of(http.method, target, {name: values[0] for name, values in query.items()})
        request = Request(
            verb,
            target.resource,
            target.namespace,
            target.name,
            target.subresource,
            None,
            credential=credential,
            user_agent=user_agent_of(http.headers),
            causes=causes_of(http.headers),
        )
        if target.subresource == "log":
            return await self._log(http, with_options(request, log_options(query)), audit_id)
        if "dryRun" in query:
            raise BadRequestError("dryRun is not supported")
        if target.subresource == "proxy":
            return await self._proxy(http, request, target)
        if target.subresource == "portforward":
            return await self._forward(http, request)
        return await self._session(http, with_options(request, exec_options(query)))

    async def _connect(self, request: Request) -> Session:
        with self._timeouts.handling():
            return await self._server.connect(request)

    # -- logs -----------------------------------------------------------------------------------------

    async def _log(self, http: web.BaseRequest, request: Request, audit_id: str) -> web.StreamResponse:
        session = await self._connect(request)
        self._open[session] = None
        self._metrics.record_request(request, 200)
        if wants_websocket(http):
            try:
                socket = await upgrade(http, LOGS)
                await serve_log(socket, session, self._tasks)
            finally:
                self._open.pop(session, None)
                session.close()
            return socket
        response = web.StreamResponse(headers={"Audit-Id": audit_id, "Cache-Control": "no-cache, private"})
        response.content_type = "text/plain"
        allow_any_length(response, http)
        try:
            await response.prepare(http)
            while (frame := await session.receive()) is not None:
                await response.write(frame.data)
            await response.write_eof()
        finally:
            self._open.pop(session, None)
            session.close()
        return response

    # -- sessions -------------------------------------------------------------------------------------

    async def _session(self, http: web.BaseRequest, request: Request) -> web.StreamResponse:
        """Serves exec and attach. An invalid request is rejected before the upgrade."""
        check_protocol(http, SESSIONS, V4)
        session = self._wrap_session(await self._connect(request))
        if not wants_websocket(http) and not wants_spdy(http):
            session.close()
            raise BadRequestError(UPGRADE_REQUIRED)
        self._open[session] = None
        self._metrics.record_request(request, 101)
        try:
            if wants_spdy(http):
                response, transport = await upgrade_to_spdy(http, V4)
                await SpdySession(transport, session, request.body, self._tasks).serve()
                return response
            socket = await upgrade(http, SESSIONS)
            await serve_session(Channels(socket), session, request.body, self._tasks)
            return socket
        finally:
            self._open.pop(session, None)
            session.close()

    async def _forward(self, http: web.BaseRequest, request: Request) -> web.StreamResponse:
        """Serves a port-forward. A probe connection checks admission and the Pod before the upgrade."""
        check_protocol(http, (TUNNEL, *WEBSOCKET_PROTOCOLS), FORWARD)
        is_tunnel = TUNNEL in offered_protocols(http)
        ports = parse_ports(parse_query(http).get("ports", ())) if wants_websocket(http) and not is_tunnel else []
        probe = await self._connect(with_options(request, {"port": 0}))
        probe.close()
        if not wants_websocket(http) and not wants_spdy(http):
            raise BadRequestError(UPGRADE_REQUIRED)
        self._metrics.record_request(request, 101)

        async def connect(port: int) -> Session:
            return await self._server.connect(with_options(request, {"port": port}))

        if wants_spdy(http):
            response, transport = await upgrade_to_spdy(http, FORWARD)
            await Tunnel(transport, connect, self._tasks).serve()
            return response
        socket = await upgrade(http, (TUNNEL,) if is_tunnel else WEBSOCKET_PROTOCOLS)
        if is_tunnel:
            await Tunnel(WebSocketTransport(socket), connect, self._tasks).serve()
        else:
            await forward_ports(Channels(socket), ports, connect)
        return socket

    # -- proxies --------------------------------------------------------------------------------------

    async def _proxy(self, http: web.BaseRequest, request: Request, target: RequestInfo) -> HttpResponse:
        query = http.rel_url.raw_query_string
        path = http.rel_url.raw_path
        with self._timeouts.reading():
            body = await read_body(http)
        if not target.rest and http.method in ("GET", "HEAD") and not path.endswith("/"):
            self._server.check_access(request)
            # Without the trailing slash, the page's relative links would resolve outside the proxy path.
            return HttpResponse(b"", 301, "text/html", headers={"Location": f"{path}/{'?' + query if query else ''}"})
        options: dict[str, Any] = {
            "method": http.method,
            "path": proxied_url(target, query),
            "headers": {name.lower(): value for name, value in http.headers.items() if name != "Authorization"},
            "body": body.decode("latin-1"),
        }
        session = await self._connect(with_options(request, options))
        content = bytearray()
        while (frame := await session.receive()) is not None:
            content += frame.data
        headers = CIMultiDict(session.head["headers"])
        code: int = session.head["code"]
        self._metrics.record_request(request, code)
        proxy_path = path.removesuffix(target.rest)
        if headers.get("Location", "").startswith("/"):
            headers["Location"] = proxy_path.rstrip("/") + headers["Location"]
        content_type = headers.pop("Content-Type", "text/plain")
        rewritten = rewrite_links(bytes(content), content_type, proxy_path)
        return HttpResponse(rewritten, code, content_type, headers=dict(headers), is_proxied=True)


def check_protocol(http: web.BaseRequest, websocket: tuple[str, ...], spdy: str) -> None:
    """Raises BadRequestError if the client offers only unsupported protocols. Offering none selects the oldest."""
    if wants_websocket(http):
        wanted = offered_protocols(http)
        served = websocket
    elif wants_spdy(http):
        wanted = ",".join(http.headers.getall(PROTOCOL_HEADER, [])).replace(" ", "").split(",")
        served = (spdy,)
    else:
        return
    if wanted and not any(name in served for name in wanted):
        raise BadRequestError(NO_PROTOCOL.format(f"[{' '.join(wanted)}]", f"[{' '.join(served)}]"))


def with_options(request: Request, options: dict[str, Any]) -> Request:
    """Returns the request with the options as its body."""
    return msgspec.structs.replace(request, body=options)
