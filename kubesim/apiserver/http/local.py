"""The API for the in-process kubectl and for Pods: the same responses as over HTTPS, without sockets, TLS or aiohttp.

Requests for objects go through the caller's transport, so network and API server faults also affect kubectl.

Left out: checking that the caller has the private key of its certificate.
"""

from collections.abc import Callable
from functools import partial
from urllib.parse import unquote, urlencode

from msgspec.structs import replace

from kubesim.api import certificates
from kubesim.api.connection import OWN_CERTIFICATE, Login, Reply
from kubesim.api.errors import ApiError, NotFoundError, TransportError, UnauthorizedError
from kubesim.api.http_answers import error_of
from kubesim.api.http_requests import HttpRequest
from kubesim.api.session import Session
from kubesim.api.wire import BearerToken, ClientCertificate, Credential, Request, Response, Transport, WatchStream
from kubesim.apiserver.http import encoding
from kubesim.apiserver.http.api import (
    HttpResponse,
    ResourceHandler,
    add_deprecations,
    call_for,
    deprecations,
    reformat_response,
    to_requested_version,
    to_storage_version,
    with_body,
)
from kubesim.apiserver.http.credentials import check_allowed, impersonate, impersonation_of
from kubesim.apiserver.http.options import log_options
from kubesim.apiserver.http.paths import RequestInfo, parse_path, proxied_url, unrouted_attributes, verb_of
from kubesim.apiserver.http.watch_encoder import WatchEncoder
from kubesim.apiserver.server import UNKNOWN_RESOURCE, ApiServer
from kubesim.sim import CAUSES, Simulation
from kubesim.sim.causes import USER_COMMAND
from kubesim.sim.clock import date_of


class LocalConnection:
    """An in-process `ApiConnection`. `running` returns the API server; `own` is the credential for OWN_CERTIFICATE."""

    def __init__(
        self, sim: Simulation, running: Callable[[], ApiServer], transport: Transport, own: Credential, login: Login
    ) -> None:
        self._sim = sim
        self._latest = running
        self._transport = transport
        self._own = own
        self._login = login

    def now_ns(self) -> int:
        """Returns the cluster's current time."""
        return self._sim.clock.unix_ns()

    async def close(self) -> None:
        """Does nothing, since there is no connection."""

    async def request(self, request: Request) -> Response:
        """Sends a request with any verb except watch, including reviews and non-storage versions."""
        server = self._running()
        api = ResourceHandler(server, self._handle)
        response = await api.send(replace(request, credential=self._credential()))
        if request.resource.stored_as and request.subresource != "scale":
            response = to_requested_version(request.resource, response)
        return replace(response, warnings=response.warnings + deprecations(server, request))

    async def watch(self, request: Request) -> WatchStream:
        """Starts a watch. Its objects are in the storage version."""
        request = to_storage_version(request) if request.resource.stored_as else request
        return await self._transport.watch(replace(request, credential=self._credential()))

    async def connect(self, request: Request) -> Session:
        """Opens a session for a connect subresource."""
        return await self._transport.connect(replace(request, credential=self._credential()))

    async def open(self, http: HttpRequest) -> Reply:
        """Handles a raw HTTP request for any path."""
        server = self._running()
        credential = self._credential()
        query: dict[str, list[str]] = {}
        for name, value in http.query:
            query.setdefault(name, []).append(value)
        target = parse_path(http.path, server.catalogue.find)
        if target is None:
            return await self._page(http, query, credential)
        if target.subresource in ("log", "proxy"):
            return await self._open_stream(http, target, query)
        api = ResourceHandler(server, self._handle)
        content_type = http.headers.get("Content-Type", "")
        call = call_for(http.method, target, query, http.headers, content_type, credential)
        call = with_body(call, http.body or b"", content_type, query)
        call = call._replace(request=replace(call.request, causes=CAUSES.get(), command=USER_COMMAND.get()))
        if call.request.verb == "watch":
            stream = await self.watch(call.request)
            encoder = WatchEncoder(server, call, api.printer(target.resource))
            return Reply(partial(_events, stream, encoder), stream.close, deprecations(server, call.request))
        response = reformat_response(await api.respond(call), http.headers, dict(http.query).get("pretty", ""))
        return _complete_reply(response)

    def _running(self) -> ApiServer:
        server = self._latest()
        if self._sim.network.is_down(server.name):  # Non-resource URLs and reviews bypass the transport.
            raise TransportError(f"dial {server.name}: connect: connection refused", definite=True)
        return server

    async def _handle(self, request: Request) -> Response:
        try:
            return await self._transport.request(request)
        except ApiError as error:
            add_deprecations(error, self._latest(), request)
            raise

    async def _open_stream(self, http: HttpRequest, target: RequestInfo, query: dict[str, list[str]]) -> Reply:
        """Opens a log or a proxied URL."""
        if target.subresource == "log":
            options = log_options(query)
        else:
            options = {
                "method": http.method,
                "path": proxied_url(target, urlencode(http.query)),
                "headers": {name.lower(): value for name, value in http.headers.items()},
                "body": (http.body or b"").decode("latin-1"),
            }
        verb = verb_of(http.method, target, {})
        request = Request(verb, target.resource, target.namespace, target.name, target.subresource, options)
        session = await self.connect(request)
        reply = Reply(partial(_read_session, session), session.close, ())
        if session.head.get("code", 200) >= 400:
            raise error_of(session.head["code"], await reply.body())
        return reply

    async def _page(self, http: HttpRequest, query: dict[str, list[str]], credential: Credential) -> Reply:
        from kubesim.apiserver.http.non_resource import NonResourceHandler  # Most commands do not need it.

        server = self._running()
        path = unquote(http.path)
        check_allowed(server, credential, [unrouted_attributes(http.method, http.path, dict(http.query))])
        pages = NonResourceHandler(server, None)
        pages.bind(self._login.cluster["server"].partition("://")[2])
        response = await pages.respond(http.method, path, query, http.headers)
        if response is None:
            raise NotFoundError(UNKNOWN_RESOURCE)
        if response.code >= 400:
            raise error_of(response.code, response.body)
        return _complete_reply(reformat_response(response, http.headers, dict(http.query).get("pretty", "")))

    def _credential(self) -> Credential:
        """Returns the kubeconfig user's credential, or the impersonated identity if that is authorized."""
        user = self._login.user
        certificate = user.get("client-certificate-data")
        credential: Credential = None
        if certificate:
            credential = self._own if certificate == OWN_CERTIFICATE else self._certificate_user(certificate)
        elif user.get("token"):
            credential = BearerToken(user["token"])
        if not user.get("as"):
            return credential
        extra = tuple((key, tuple(values)) for key, values in sorted(user.get("as-user-extra", {}).items()))
        identity, checks = impersonation_of(user["as"], tuple(user.get("as-groups", ())), user.get("as-uid", ""), extra)
        return impersonate(self._running(), credential, identity, checks)

    def _certificate_user(self, data: str) -> ClientCertificate:
        """Returns the user of a client certificate. Raises UnauthorizedError unless the cluster's CA signed it."""
        chain = certificates.bundle_of(data)
        now = date_of(self.now_ns())
        if not certificates.loaded(chain) or certificates.openssl_problem(chain, self._running().authority, now):
            raise UnauthorizedError("Unauthorized")
        subject = [(part.rfc4514_attribute_name, str(part.value)) for part in certificates.loaded(chain)[0].subject]
        return ClientCertificate(dict(subject).get("CN", ""), tuple(value for key, value in subject if key == "O"))


async def _read_session(session: Session) -> bytes:
    while (frame := await session.receive()) is not None:
        if frame.data:
            return frame.data
    return b""


async def _events(stream: WatchStream, encoder: WatchEncoder) -> bytes:
    try:
        return encoder.encode_events(await stream.next())
    except ApiError as error:
        stream.close()
        return encoding.error_line(error)


def _complete_reply(response: HttpResponse) -> Reply:
    chunks = [b"".join((response.body, *response.more))]

    async def read() -> bytes:
        return chunks.pop() if chunks else b""

    return Reply(read, chunks.clear, response.warnings, response.code, response.content_type)
