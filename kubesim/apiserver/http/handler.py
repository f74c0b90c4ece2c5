"""What is done with one HTTP request: who sent it, which page or resource it wants, and how the answer goes back.

Upstream: the filters of k8s.io/apiserver/pkg/server/config.go.
"""

from __future__ import annotations

import asyncio
import logging
from contextlib import suppress

from aiohttp import web

from kubesim.api.errors import (
    ApiError,
    ForbiddenError,
    InternalError,
    NotFoundError,
    ServiceUnavailableError,
    TransportError,
)
from kubesim.api.wire import Credential, Request
from kubesim.apiserver.auth.attributes import Attributes
from kubesim.apiserver.http.answers import encode
from kubesim.apiserver.http.api import Answer, Api, Intercept, as_asked, deprecations, queries, read
from kubesim.apiserver.http.audit import AuditLog, Sink
from kubesim.apiserver.http.bulk import PIECES_PER_TURN, Bulk
from kubesim.apiserver.http.connections import Connections
from kubesim.apiserver.http.credentials import CredentialSource, check_allowed, impersonations
from kubesim.apiserver.http.metrics import Metrics
from kubesim.apiserver.http.negotiation import JSON_TYPE
from kubesim.apiserver.http.pages import TEXT, Pages
from kubesim.apiserver.http.paths import Target, is_of_built_in_version, parse_path
from kubesim.apiserver.http.patience import Patience
from kubesim.apiserver.http.responding import Revise, as_it_is, respond
from kubesim.apiserver.http.streaming import Streams
from kubesim.apiserver.server import UNKNOWN_RESOURCE, ApiServer
from kubesim.sim.wall_timers import WallTimers

NO_PAGE = b"404 page not found\n"


LARGE_LIST_OBJECTS = 1000
LARGE_LIST_PIECES = 10 * PIECES_PER_TURN  # Ten turns are free after it: a short request needs about so many.

log = logging.getLogger(__name__)


class RequestHandler:
    """Answers every request of one front."""

    def __init__(
        self,
        server: ApiServer,
        credentials: CredentialSource,
        timers: WallTimers,
        metrics: Metrics,
        audit: Sink | None = None,
        revise: Revise = as_it_is,
        intercept: Intercept | None = None,
    ) -> None:
        self._server = server
        self._credentials = credentials
        self._timers = timers
        self._revise = revise
        self._intercept = intercept
        self._pages = Pages(server, metrics)
        self._api = Api(server)
        self._patience = Patience(server.sim.loop, timers)
        self._bulk = Bulk(timers)
        self._streams = Streams(server, timers, metrics, self._api, self._patience, self._bulk)
        self._connections = Connections(server, metrics, self._patience)
        self._audit = None if audit is None else AuditLog(server, credentials, audit)
        self._busy = 0
        self._idle: asyncio.Future[None] | None = None

    def start(self, address: str) -> None:
        """From here on there are requests; `address` is where the front can be reached."""
        self.bind(address)
        self._patience.start()

    def bind(self, address: str) -> None:
        """The same without limits of real time."""
        self._pages.bind(address)

    def end_watches(self) -> None:
        """The server stops: every watch ends as if its time were over."""
        self._streams.end()
        self._connections.end()

    async def drained(self, seconds: float) -> None:
        """Returns when nothing is being answered any more, or after real seconds."""
        if not self._busy:
            return
        self._idle = self._server.sim.loop.create_future()
        patience = self._timers.call_later(seconds, self._resolve)
        await self._idle
        patience.cancel()

    async def handle(self, request: web.BaseRequest) -> web.StreamResponse:
        """One request from its first to its last byte."""
        self._busy += 1
        try:
            return await self._handle(request, request.headers.get("Audit-ID") or self._server.sim.chance.uid())
        finally:
            self._busy -= 1
            if not self._busy:
                self._resolve()

    async def _handle(self, request: web.BaseRequest, audit_id: str) -> web.StreamResponse:
        received = "" if self._audit is None else self._server.sim.clock.micro_timestamp()
        try:
            answer = await self._answer(request, audit_id)
        except ApiError as error:
            answer = refusal(error)
            await self._drain(request)
        except TransportError as error:
            answer = refusal(InternalError(str(error)))
        except (asyncio.CancelledError, ConnectionError):
            raise
        except Exception:
            log.exception("a request failed: %s %s", request.method, request.path)
            answer = refusal(InternalError("Internal error occurred: the server made a mistake, its log says which"))
        if self._audit is not None:
            code, body = (answer.status, b"") if isinstance(answer, web.StreamResponse) else (answer.code, answer.body)
            self._audit.record(request, audit_id, received, code, body)
        if isinstance(answer, web.StreamResponse):
            return answer
        return await respond(
            request,
            as_asked(self._revise(request, answer), request.headers, request.query.get("pretty", "")),
            audit_id,
            self._bulk,
        )

    async def _drain(self, request: web.BaseRequest) -> None:
        """Reads the rest of a refused request, so that the client gets our answer instead of a reset."""
        with suppress(ApiError), self._patience.reading():
            await read(request)

    async def _answer(self, request: web.BaseRequest, audit_id: str) -> Answer | web.StreamResponse:
        credential = self._credential(request)
        target = parse_path(request.rel_url.raw_path, self._server.catalogue.find)
        if target is None:
            return await self._page(request, credential)
        return await self._resource(request, target, credential, audit_id)

    async def _page(self, request: web.BaseRequest, credential: Credential) -> Answer:
        check_allowed(self._server, credential, [Attributes(_verb(request), path=request.path)])
        with self._patience.reading():
            await read(request)
        answer = self._pages.answer(request.method, request.path, queries(request), request.headers)
        if answer is None and self._is_stale(request.path):
            raise ServiceUnavailableError("the server is currently unable to handle the request")
        if answer is None:
            if is_of_built_in_version(request.rel_url.raw_path):
                raise NotFoundError(UNKNOWN_RESOURCE)
            return Answer(NO_PAGE, 404, TEXT)  # Clients say what they had asked for: no Status tells them.
        return answer

    def _is_stale(self, path: str) -> bool:
        """Whether a path belongs to another server, which cannot be reached now."""
        parts = path.strip("/").split("/")
        return len(parts) > 2 and parts[0] == "apis" and self._server.catalogue.is_stale(parts[1], parts[2])

    async def _resource(
        self, request: web.BaseRequest, target: Target, credential: Credential, audit_id: str
    ) -> Answer | web.StreamResponse:
        if self._connections.is_for(target):
            return await self._connections.answer(request, target, credential, audit_id)
        with self._patience.reading():
            call = await self._api.call_of(request, target, credential)
        if call.request.verb == "watch":
            return await self._streams.watch(request, call, audit_id)
        if call.request.verb == "list" and self._is_large(call.request):
            await self._bulk.turn(LARGE_LIST_PIECES)  # A selector or a later page looks at every object.
        ask = None if self._intercept is None else self._intercept(request, self._api.ask)
        try:
            with self._patience.answering():
                return await self._api.answer(call, ask)
        except ApiError as error:
            # What a handler refuses is warned of too; who may not come in at all never reaches one.
            warnings = () if isinstance(error, ForbiddenError) else deprecations(call.request)
            return refusal(error)._replace(warnings=warnings)

    def _is_large(self, request: Request) -> bool:
        registry = self._server.registries.get((request.resource.group, request.resource.plural))
        if registry is None or len(registry.cache.state) <= LARGE_LIST_OBJECTS:
            return False
        is_of_one = request.options.field_selector.startswith("metadata.name=")
        return not is_of_one and len(registry.cache.ordered(request.namespace)) > LARGE_LIST_OBJECTS

    def _credential(self, request: web.BaseRequest) -> Credential:
        """The caller, or the user that it impersonates if it may."""
        credential = self._credentials(request)
        wanted = impersonations(request.headers)
        if wanted is None:
            return credential
        identity, checks = wanted
        check_allowed(self._server, credential, checks)
        return identity

    def _resolve(self) -> None:
        if self._idle is not None and not self._idle.done():
            self._idle.set_result(None)


def refusal(error: ApiError) -> Answer:
    """A Status, as every client library expects it."""
    headers = {}
    retry = (error.details or {}).get("retryAfterSeconds")
    if retry is not None:
        headers["Retry-After"] = str(retry)
    return Answer(encode(error.status()), error.code, JSON_TYPE, headers=headers)


def _verb(request: web.BaseRequest) -> str:
    return {"HEAD": "get"}.get(request.method, request.method.lower())
