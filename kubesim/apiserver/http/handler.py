"""Handles one HTTP request: extracts its credential, routes it by URL, and sends the response.

Left out: the empty `details` of some errors.
Upstream: the filters of k8s.io/apiserver/pkg/server/config.go.
"""

import asyncio
import logging
from collections.abc import Callable
from contextlib import suppress

from aiohttp import web

from kubesim.api.errors import (
    ApiError,
    InternalError,
    NotFoundError,
    TransportError,
)
from kubesim.api.session import WrapSession
from kubesim.api.stored import Object
from kubesim.api.wire import Credential, Request
from kubesim.apiserver.http.api import (
    HttpResponse,
    Intercept,
    ResourceHandler,
    add_deprecations,
    parse_query,
    reformat_response,
)
from kubesim.apiserver.http.audit import AuditLog, Sink, log_request_object
from kubesim.apiserver.http.body import read_body
from kubesim.apiserver.http.connections import ConnectHandler
from kubesim.apiserver.http.credentials import CredentialSource, check_allowed, impersonate, impersonations
from kubesim.apiserver.http.encoding import encode
from kubesim.apiserver.http.flow_headers import flow_headers
from kubesim.apiserver.http.metrics import Metrics
from kubesim.apiserver.http.negotiation import JSON_TYPE
from kubesim.apiserver.http.non_resource import TEXT, NonResourceHandler
from kubesim.apiserver.http.paths import RequestInfo, is_in_built_in_version, parse_path, unrouted_attributes
from kubesim.apiserver.http.response_pacer import CHUNKS_PER_TURN, ResponsePacer
from kubesim.apiserver.http.response_writer import Revise, unchanged, write_response
from kubesim.apiserver.http.timeouts import RequestTimeouts, check_timeout
from kubesim.apiserver.http.watch import WatchHandler
from kubesim.apiserver.omissions.probes import warnings_for
from kubesim.apiserver.server import UNKNOWN_RESOURCE, ApiServer
from kubesim.sim.wall_timers import WallTimers

NOT_FOUND_BODY = b"404 page not found\n"


LARGE_LIST_OBJECTS = 1000
LARGE_LIST_CHUNKS = 10 * CHUNKS_PER_TURN  # Leaves ten loop iterations free, about what a short request needs.

log = logging.getLogger(__name__)


class RequestHandler:
    """Handles the requests of one HTTP server."""

    def __init__(
        self,
        server: ApiServer,
        credentials: CredentialSource,
        timers: WallTimers,
        metrics: Metrics,
        audit: Sink | None = None,
        revise: Revise = unchanged,
        intercept: Intercept | None = None,
        *,
        wrap_session: WrapSession | None = None,
        sends_probe_warnings: bool = False,
    ) -> None:
        self.on_unexpected_error: Callable[[Exception, str], None] = log_failed_request
        self._server = server
        self._credentials = credentials
        self._timers = timers
        self._revise = revise
        self._intercept = intercept
        self._sends_probe_warnings = sends_probe_warnings
        self._non_resource_handler = NonResourceHandler(server, metrics)
        self._api = ResourceHandler(server)
        self._timeouts = RequestTimeouts(server.sim.loop, timers)
        self._pacer = ResponsePacer(timers)
        self._watches = WatchHandler(server, timers, metrics, self._api, self._timeouts, self._pacer)
        self._connections = ConnectHandler(server, metrics, self._timeouts, wrap_session)
        self._audit = None if audit is None else AuditLog(server, credentials, audit)
        self._busy = 0
        self._idle: asyncio.Future[None] | None = None

    def start(self, address: str) -> None:
        """Prepares for requests and starts enforcing timeouts. `address` is the server's HOST:PORT."""
        self.bind(address)
        self._timeouts.start()

    def bind(self, address: str) -> None:
        """Prepares for requests without real-time timeouts."""
        self._non_resource_handler.bind(address)

    def end_watches(self) -> None:
        """Ends all watches and sessions, when the server stops."""
        self._watches.end()
        self._connections.end()

    async def drain(self, seconds: float) -> None:
        """Waits until no request is in flight, for at most `seconds` of real time."""
        if not self._busy:
            return
        self._idle = self._server.sim.loop.create_future()
        timer = self._timers.call_later(seconds, self._notify_idle)
        await self._idle
        timer.cancel()

    async def handle(self, request: web.BaseRequest) -> web.StreamResponse:
        """Handles one request, including sending the response."""
        self._busy += 1
        try:
            return await self._handle(request, request.headers.get("Audit-ID") or self._server.sim.chance.uid())
        finally:
            self._busy -= 1
            if not self._busy:
                self._notify_idle()

    async def _handle(self, request: web.BaseRequest, audit_id: str) -> web.StreamResponse:
        audit_event = {} if self._audit is None else self._audit.begin(request, audit_id)
        headers: dict[str, str] = {}
        try:
            response = await self._route(request, audit_id, audit_event, headers)
        except ApiError as error:
            response = error_response(error)
            await self._discard_body(request)
        except TransportError as error:
            response = error_response(InternalError(str(error)))
        except asyncio.CancelledError, ConnectionError:
            raise
        except Exception as error:
            self.on_unexpected_error(error, f"{request.method} {request.path}")
            response = error_response(
                InternalError("Internal error occurred: unexpected error in kubesim; see `kubesim logs`")
            )
        if self._audit is not None:
            if isinstance(response, web.StreamResponse):
                self._audit.record(audit_event, response.status, b"")
            else:
                self._audit.record(audit_event, response.code, response.body)
        if isinstance(response, web.StreamResponse):
            return response
        if response.warnings and not self._sends_probe_warnings:
            response = response._replace(
                warnings=warnings_for(request.headers.get("User-Agent", ""), response.warnings)
            )
        response = response._replace(headers={**headers, **(response.headers or {})})
        return await write_response(
            request,
            reformat_response(self._revise(request, response), request.headers, request.query.get("pretty", "")),
            audit_id,
            self._pacer,
        )

    async def _discard_body(self, request: web.BaseRequest) -> None:
        """Reads the rest of a rejected request, so that the client gets the error instead of a connection reset."""
        with suppress(ApiError), self._timeouts.reading():
            await read_body(request)

    async def _route(
        self, request: web.BaseRequest, audit_id: str, audit_event: Object, headers: dict[str, str]
    ) -> HttpResponse | web.StreamResponse:
        """Calls the handler of a request, and adds the `headers` that an error response needs too."""
        credential = self._credential(request)
        target = parse_path(request.rel_url.raw_path, self._server.catalogue.find)
        headers.update(flow_headers(self._server, request, target, credential))
        if target is None:
            return await self._non_resource(request, credential)
        return await self._resource(request, target, credential, audit_id, audit_event)

    async def _non_resource(self, request: web.BaseRequest, credential: Credential) -> HttpResponse:
        check_timeout(request.query.get("timeout", ""))
        check_allowed(
            self._server, credential, [unrouted_attributes(request.method, request.rel_url.raw_path, request.query)]
        )
        with self._timeouts.reading():
            await read_body(request)
        with self._timeouts.handling():
            response = await self._non_resource_handler.respond(
                request.method, request.path, parse_query(request), request.headers
            )
        if response is None:
            if is_in_built_in_version(request.rel_url.raw_path):
                raise NotFoundError(UNKNOWN_RESOURCE)
            # Plain text, as upstream: clients then write their own message.
            return HttpResponse(NOT_FOUND_BODY, 404, TEXT)
        return response

    async def _resource(
        self, request: web.BaseRequest, target: RequestInfo, credential: Credential, audit_id: str, audit_event: Object
    ) -> HttpResponse | web.StreamResponse:
        if self._connections.handles(target):
            return await self._connections.respond(request, target, credential, audit_id)
        with self._timeouts.reading():
            call = await self._api.read_call(request, target, credential)
        if audit_event:
            log_request_object(audit_event, call.request)
        if call.request.verb == "watch":
            return await self._watches.watch(request, call, audit_id)
        check_timeout(request.query.get("timeout", ""))
        if call.request.verb == "list" and self._is_large(call.request):
            await self._pacer.wait_for_turn(LARGE_LIST_CHUNKS)  # A selector or a later page scans every object.
        send = None if self._intercept is None else self._intercept(request, self._api.send)
        try:
            with self._timeouts.handling():
                return await self._api.respond(call, send)
        except ApiError as error:
            add_deprecations(error, self._server, call.request)
            return error_response(error)

    def _is_large(self, request: Request) -> bool:
        registry = self._server.registries.get((request.resource.group, request.resource.plural))
        if registry is None or len(registry.cache.state) <= LARGE_LIST_OBJECTS:
            return False
        selects_one = request.options.field_selector.startswith("metadata.name=")
        return not selects_one and len(registry.cache.ordered(request.namespace)) > LARGE_LIST_OBJECTS

    def _credential(self, request: web.BaseRequest) -> Credential:
        """Returns the caller's credential, or the impersonated identity after authorizing the impersonation."""
        credential = self._credentials(request)
        wanted = impersonations(request.headers)
        if wanted is None:
            return credential
        return impersonate(self._server, credential, *wanted)

    def _notify_idle(self) -> None:
        if self._idle is not None and not self._idle.done():
            self._idle.set_result(None)


def log_failed_request(error: Exception, request: str) -> None:
    """Logs a bug in kubesim with its traceback."""
    log.error("a request failed: %s", request, exc_info=error)


def error_response(error: ApiError) -> HttpResponse:
    """Converts an API error to a response with a Status body."""
    headers = {}
    retry = (error.details or {}).get("retryAfterSeconds")
    if retry is not None:
        headers["Retry-After"] = str(retry)
    return HttpResponse(encode(error.status()), error.code, JSON_TYPE, error.warnings, headers)
