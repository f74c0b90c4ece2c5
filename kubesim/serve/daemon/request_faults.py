"""Faults that an external program injects: `POST /kubesim/v1/faults`, or $KUBESIM_FAULTS at startup.

    [{"do": "lost-answers", "verb": "create", "resource": "deployments"}, {"do": "crash", "name": "node-2"}]

A request fault applies to the next matching requests. GET returns how often each fault was triggered, so that a test
can verify it; DELETE removes all faults. Only members of system:masters are authorized.
"""

import asyncio
import os
from typing import Annotated, Literal, NoReturn

import msgspec
from aiohttp import web

from kubesim.api.errors import (
    ERRORS_BY_REASON,
    ApiError,
    BadRequestError,
    ForbiddenError,
    MethodNotSupportedError,
    UnauthorizedError,
)
from kubesim.apiserver import Authenticator
from kubesim.apiserver.http.body import read_body
from kubesim.apiserver.http.credentials import credential_of
from kubesim.apiserver.http.idle_connections import Handle
from kubesim.apiserver.http.paths import parse_path, verb_of
from kubesim.cluster import SimCluster
from kubesim.serve.errors import ServiceError
from kubesim.sim.fault_targets import UnknownTargetError

PATH = "/kubesim/v1/faults"
VARIABLE = "KUBESIM_FAULTS"
FAULTS_MAX = 1000
ALIASES = {"delay": "slow-requests", "lose-answer": "lost-answers"}
# If two reasons share a code, the later one wins: 409 is Conflict.
ERRORS_BY_CODE = {kind.code: kind for kind in ERRORS_BY_REASON.values()}
Verb = Literal["", "get", "list", "watch", "create", "update", "patch", "delete", "deletecollection"]


class RequestAttributes(msgspec.Struct, frozen=True):
    """The attributes of a request that a fault can match."""

    verb: str
    resource: str
    namespace: str
    name: str
    user_agent: str


class RequestFault(msgspec.Struct, rename="camel", forbid_unknown_fields=True):
    """One fault. An empty field matches every request. `struck` counts how often it was triggered, up to `times`."""

    do: Literal["refuse", "slow-requests", "lost-answers", "break-watches", "crash", "restart", "delay", "lose-answer"]
    verb: Verb = ""
    resource: str = ""  # As in a Role: `pods`, `deployments/status`.
    namespace: str = ""
    name: str = ""  # The object in the request path, or the target of a crash.
    user_agent: str = ""  # A substring.
    code: int = 500
    seconds: Annotated[float, msgspec.Meta(ge=0, le=3600)] = 1.0
    times: Annotated[int, msgspec.Meta(ge=1)] = 1
    struck: int = 0

    @property
    def action(self) -> str:
        """`do`, with an alias resolved. Responses repeat `do` as the client wrote it."""
        return ALIASES.get(self.do, self.do)

    def matches(self, asked: RequestAttributes) -> bool:
        """Whether a request matches the fault's fields."""
        fields = ("verb", "resource", "namespace", "name")
        is_alike = all(getattr(self, field) in ("", getattr(asked, field)) for field in fields)
        return is_alike and self.user_agent in asked.user_agent

    def awaits(self, asked: RequestAttributes) -> bool:
        """Whether this request triggers the fault. A watch does so only if the fault specifies that verb."""
        is_open = self.action in ("refuse", "slow-requests", "lost-answers") and self.struck < self.times
        return is_open and self.matches(asked) and (asked.verb != "watch" or bool(self.verb))


class RequestFaults:
    """HTTP middleware in front of an API server; see `wrap`. Raises ServiceError if $KUBESIM_FAULTS is invalid."""

    def __init__(self, cluster: SimCluster) -> None:
        self._cluster = cluster
        self._faults: list[RequestFault] = []
        self._watches: dict[int, web.BaseRequest] = {}  # Keyed by identity, because a request is not hashable.
        if text := os.environ.get(VARIABLE):
            try:
                self.add(text.encode(), f"${VARIABLE}")
            except BadRequestError as error:
                raise ServiceError(error.message) from None

    def add(self, text: bytes, source: str = "the body") -> None:
        """Adds one fault or a list of faults from JSON. If one is invalid, none is added."""
        try:
            found = msgspec.json.decode(text, type=RequestFault | list[RequestFault])
            faults: list[RequestFault] = found if isinstance(found, list) else [found]
            for fault in faults:
                self._check(fault)
        except (msgspec.DecodeError, ValueError, UnknownTargetError) as error:
            raise BadRequestError(f"{source} is not a valid list of faults: {error}") from None
        self._faults = [*self._faults, *faults][-FAULTS_MAX:]
        for fault in faults:
            if fault.action == "break-watches":
                self._break_watches(fault)
            elif fault.action in ("crash", "restart"):
                getattr(self._cluster.faults, fault.action)(fault.name)
                fault.struck = 1

    def wrap(self, handle: Handle) -> Handle:
        """Wraps a handler so that it injects the faults and serves their endpoint."""

        async def disturbed(request: web.BaseRequest) -> web.StreamResponse:
            try:
                if request.path == PATH:
                    return await self._answer(request)
                if self._faults:
                    await self._strike(request, handle)
            except ApiError as error:
                return web.json_response(error.status(), status=error.code)
            if "watch" in request.raw_path:
                self._watches[id(request)] = request
            try:
                return await handle(request)
            finally:
                self._watches.pop(id(request), None)

        return disturbed

    def _check(self, fault: RequestFault) -> None:
        if fault.code not in ERRORS_BY_CODE:
            raise ValueError(f"`code` must be one of {', '.join(map(str, sorted(ERRORS_BY_CODE)))}")
        if fault.action in ("crash", "restart"):
            (fault.name,) = self._cluster.faults.resolve(fault.action, [fault.name])

    async def _answer(self, request: web.BaseRequest) -> web.Response:
        if (credential := credential_of(request)) is None:
            raise UnauthorizedError("Unauthorized")
        if "system:masters" not in Authenticator().authenticate(credential).groups:
            raise ForbiddenError("only members of system:masters may inject faults")
        if request.method == "POST":
            self.add(await read_body(request))
        elif request.method == "DELETE":
            self._faults = []
        elif request.method != "GET":
            raise MethodNotSupportedError(f"{PATH} takes GET, POST and DELETE")
        return web.json_response({"faults": msgspec.to_builtins(self._faults)})

    async def _strike(self, request: web.BaseRequest, handle: Handle) -> None:
        """Applies the first matching fault. Returns normally if the request should still be handled."""
        asked = self._asked(request)
        fault = next((each for each in self._faults if asked is not None and each.awaits(asked)), None)
        if fault is None:
            return
        fault.struck += 1
        if fault.action == "refuse":
            await read_body(request)
            raise ERRORS_BY_CODE[fault.code](f"rejected by a fault injected through {PATH}")
        if fault.action == "lost-answers":
            if request.method != "GET":
                await handle(request)
            hang_up(request)
        await asyncio.sleep(fault.seconds)

    def _break_watches(self, fault: RequestFault) -> None:
        for request in self._watches.values():
            asked = self._asked(request)
            if asked is not None and asked.verb == "watch" and fault.matches(asked) and request.transport is not None:
                request.transport.abort()
                fault.struck += 1

    def _asked(self, request: web.BaseRequest) -> RequestAttributes | None:
        """The attributes of a resource request; None for discovery and other non-resource paths."""
        server = self._cluster.apiserver
        target = parse_path(request.rel_url.raw_path, server.catalogue.find) if server is not None else None
        if target is None:
            return None
        resource = f"{target.resource.plural}/{target.subresource}".rstrip("/")
        verb = verb_of(request.method, target, request.query)
        return RequestAttributes(verb, resource, target.namespace, target.name, request.headers.get("User-Agent", ""))


def hang_up(request: web.BaseRequest) -> NoReturn:
    """Aborts the connection without a response. The handler ends as if the client had disconnected."""
    if request.transport is not None:
        request.transport.abort()
    raise asyncio.CancelledError
