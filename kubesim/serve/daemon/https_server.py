"""The HTTPS port of a served cluster: the Kubernetes API and the control API.

While no API server is running, connections are refused, as in a real cluster. A restarted or different API server is
served on the same port. The control API also has a separate port that is always open.

The cluster's clock can be ahead of or behind the user's. `kubectl get` prints ages that the server computes, but
`kubectl describe` and `kubectl events` compute them from the local clock, and would print `<invalid>` for a cluster
that runs faster than real time. Both only read, and identify themselves in a header. So the timestamps in their lists
(Events, and the Pods of a node) are shifted to give the correct ages, and so is the deletionTimestamp of a single
object ("Terminating (lasts 5s)"). Watches and all other clients get the stored timestamps, so that objects can be
written back unchanged.

Upstream: the headers of k8s.io/cli-runtime/pkg/genericclioptions/command_headers.go.
"""

import asyncio
import re
import socket
import ssl
from collections.abc import Callable
from contextvars import Context
from datetime import datetime, timedelta
from functools import partial

from aiohttp import web

from kubesim.api import json_codec, protobuf
from kubesim.api.errors import ApiError, ForbiddenError, UnauthorizedError
from kubesim.api.wire import SANDBOX_HEADER, ClientCertificate
from kubesim.apiserver import ApiServer, Authenticator
from kubesim.apiserver.http import HttpServer
from kubesim.apiserver.http.api import HttpResponse, SendRequest
from kubesim.apiserver.http.audit import Sink
from kubesim.apiserver.http.credentials import credential_of
from kubesim.apiserver.http.encoding import encode
from kubesim.apiserver.http.idle_connections import Handle
from kubesim.apiserver.http.negotiation import JSON_TYPE, PROTOBUF_TYPE
from kubesim.cluster import SimCluster
from kubesim.serve.control.loopback_server import LoopbackServer
from kubesim.serve.control.request_body import body_of, send_in_chunks
from kubesim.serve.control.service_tunnel import TUNNEL, serve_tunnel
from kubesim.serve.control.ssh import SHELL, serve_shell
from kubesim.serve.daemon.assumed_images import AssumedImages
from kubesim.serve.daemon.component_metrics import ComponentMetrics
from kubesim.serve.daemon.control_api import PREFIX, Control
from kubesim.serve.daemon.durability import Durability
from kubesim.serve.daemon.host_webhooks import HostWebhooks
from kubesim.serve.daemon.request_faults import RequestFaults
from kubesim.sim import Clock
from kubesim.sim.clock import UNIX_EPOCH, wall_now
from kubesim.system.sockets import hold_port

HOST = "127.0.0.1"
BODY_BYTES_MAX = 64 << 10


COMMANDS = ("kubectl describe", "kubectl events")
LIST = re.compile(rb'\{"kind":"\w+List"')
DATE = rb'\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(?=(?:\.\d+)?Z")'
ANY_DATE = re.compile(b'(?<=")' + DATE)
DELETION = re.compile(b'(?<="deletionTimestamp":")' + DATE)


class HttpsServer:
    """Serves a cluster's API and its control API with one certificate.

    `webhooks` approves the webhooks that operators write. `owner` is the digest of the only client certificate that may
    use the control API; without it, every member of system:masters may. With `warns_of_assumptions`, every client is
    warned about probes that always pass, and about images that are only assumed to exist.
    """

    def __init__(
        self,
        cluster: SimCluster,
        control: Control,
        context: ssl.SSLContext,
        audit: Sink | None = None,
        *,
        webhooks: HostWebhooks | None = None,
        durability: Durability | None = None,
        owner: str = "",
        warns_of_assumptions: bool = False,
    ) -> None:
        self._webhooks = webhooks
        self._durability = durability or Durability(None)
        self._owner = owner
        self._warns_of_assumptions = warns_of_assumptions
        self._assumed_images = AssumedImages(cluster) if warns_of_assumptions else None
        self._cluster = cluster
        self._control = control
        self._context = context
        self._audit = audit
        self._authenticator = Authenticator()
        self._metrics = ComponentMetrics(cluster)
        self._faults = RequestFaults(cluster)
        self._api_port = ApiPort(cluster, context, self._new_http_server)
        self._always = LoopbackServer(cluster.sim.loop, self._guarded(self._answer))
        self.control_port = 0

    async def start(self, port: int) -> int:
        """Listens and returns the port (0 picks a free one). Raises OSError on failure."""
        port = await self._api_port.start(port)
        self.control_port = await self._always.start(context=self._context)
        self._cluster.on_no_apiserver.append(self._api_port.close)
        return port

    def close_port_without_apiserver(self) -> None:
        """Closes the API's port if every API server was stopped before `start`, for example by a lesson."""
        if not any(process.is_running for process in self._cluster.apiserver_processes):
            self._api_port.close()

    async def stop(self) -> None:
        """Stops listening and closes all connections."""
        if self._api_port.close in self._cluster.on_no_apiserver:
            self._cluster.on_no_apiserver.remove(self._api_port.close)
        await self._api_port.stop()
        await self._always.stop()

    def _new_http_server(self, server: ApiServer) -> HttpServer:
        return HttpServer(
            server,
            host=HOST,
            wrap=self._beside,
            revise=self._revise,
            intercept=partial(self._intercept, server),
            wrap_session=self._durability.wrap_session,
            audit=self._audit,
            collectors=(self._metrics,),
            sends_probe_warnings=self._warns_of_assumptions,
        )

    def _revise(self, request: web.BaseRequest, answer: HttpResponse) -> HttpResponse:
        return with_ages(request, answer, seconds_ahead(self._cluster.sim.clock))

    def _beside(self, handle: Handle) -> Handle:
        """Routes control API requests away from the API server."""

        async def choose(request: web.BaseRequest) -> web.StreamResponse:
            if request.path.startswith(PREFIX):
                return await self._answer(request)
            return await handle(request)

        return self._guarded(self._faults.wrap(choose))

    def _guarded(self, handle: Handle) -> Handle:
        """Denies the control API to simulated shells and everyone but the owner, as it reveals goals and hints."""

        async def guarded(request: web.BaseRequest) -> web.StreamResponse:
            if request.path.startswith(PREFIX) and not self._may_control(request):
                error = ForbiddenError(
                    f'path "{request.path}" is only for the kubesim commands of the cluster\'s owner'
                )
                return as_json(error.code, error.status())
            return await handle(request)

        return guarded

    def _may_control(self, request: web.BaseRequest) -> bool:
        if SANDBOX_HEADER in request.headers:
            return False
        if not self._owner:
            return True
        credential = credential_of(request)
        return isinstance(credential, ClientCertificate) and credential.digest == self._owner

    def _intercept(self, server: ApiServer, request: web.BaseRequest, ask: SendRequest) -> SendRequest:
        if self._control.node_ports is not None:
            ask = partial(self._control.node_ports.open_before_response, ask)
        if self._assumed_images is not None:
            ask = partial(self._assumed_images.warn_in_response, ask)
        if self._webhooks is not None and SANDBOX_HEADER not in request.headers:
            ask = partial(self._webhooks.ask_as_operator, server, ask)
        return partial(self._durability.send, ask)

    async def _answer(self, request: web.BaseRequest) -> web.StreamResponse:
        """Calls the control API. An error becomes a Status, as in the Kubernetes API."""
        try:
            credential = credential_of(request)
            if credential is None:
                raise UnauthorizedError("Unauthorized")
            user = self._authenticator.authenticate(credential)
            if shell := SHELL.fullmatch(request.path):
                return await serve_shell(request, self._cluster, user, shell[1], self._durability.wrap_session)
            if tunnel := TUNNEL.fullmatch(request.path):
                return await serve_tunnel(request, self._cluster, user, f"{tunnel[1]}/{tunnel[2]}", int(tunnel[3]))
            body = await body_of(request, BODY_BYTES_MAX)
            answer = await self._control.handle(user, request.method, request.path, body)
        except ApiError as error:
            return as_json(error.code, error.status())
        if request.path == f"{PREFIX}dashboard/news":
            return await send_in_chunks(request, answer, {})
        return as_json(200, answer)


class ApiPort:
    """A port that serves the cluster's current API server, also after a restart or a failover."""

    def __init__(self, cluster: SimCluster, context: ssl.SSLContext, create: Callable[[ApiServer], HttpServer]) -> None:
        self._cluster = cluster
        self._context = context
        self._create = create
        self._port = 0
        self._http_server: HttpServer | None = None
        self._moving: asyncio.Task[None] | None = None
        self._holder: socket.socket | None = None  # Keeps other clusters off the port while it is closed.

    async def start(self, port: int) -> int:
        """Listens and returns the port (0 picks a free one). Raises OSError on failure."""
        assert self._cluster.apiserver is not None, "the cluster has booted"
        self._port = port
        await self._listen(self._cluster.apiserver)
        self._cluster.on_apiserver.append(self._move)
        return self._port

    def close(self) -> None:
        """Refuses connections until an API server starts."""
        self._move(None)

    async def stop(self) -> None:
        """Stops listening and closes all connections."""
        if self._move in self._cluster.on_apiserver:
            self._cluster.on_apiserver.remove(self._move)
        await self._serve(None, self._moving)
        self._release()

    def _move(self, server: ApiServer | None) -> None:
        """Starts the HTTP server outside of the apiserver's process, which it outlives."""
        work = self._serve(server, self._moving)
        self._moving = self._cluster.sim.loop.create_task(work, name="https-server", context=Context())

    async def _serve(self, server: ApiServer | None, before: asyncio.Task[None] | None) -> None:
        if before is not None:
            await before
        if self._http_server is not None:
            await self._http_server.stop()
            self._http_server = None
            self._holder = hold_port(self._port)
        if server is not None:
            self._release()
            try:
                await self._listen(server)
            except OSError as error:  # Another program has taken the port while it was closed.
                message = f"the API server cannot listen on port {self._port}"
                self._cluster.sim.loop.call_exception_handler({"message": message, "exception": error})

    def _release(self) -> None:
        if self._holder is not None:
            self._holder.close()
            self._holder = None

    async def _listen(self, server: ApiServer) -> None:
        http_server = self._create(server)
        self._port = await http_server.start(self._port, self._context)
        self._http_server = http_server


def as_json(code: int, answer: object) -> web.Response:
    """A JSON response."""
    return web.Response(status=code, body=json_codec.dumps(answer), content_type="application/json")


def seconds_ahead(clock: Clock) -> float:
    """How far a cluster's clock is ahead of the user's."""
    return clock.unix_ns() / 1e9 - (wall_now() - UNIX_EPOCH).total_seconds()


def with_ages(request: web.BaseRequest, answer: HttpResponse, ahead_seconds: float) -> HttpResponse:
    """Shifts a response's timestamps to the user's clock. A shifted response is always JSON, which is easy to edit."""
    if request.headers.get("Kubectl-Command") not in COMMANDS or abs(ahead_seconds) < 1:
        return answer
    body = b"".join((answer.body, *answer.more))
    if answer.content_type == PROTOBUF_TYPE:
        obj = protobuf.decode(body)
        body = encode({"kind": obj["kind"], **obj})
    elif answer.content_type != JSON_TYPE:
        return answer._replace(body=body, more=())
    body = shift_timestamps(ANY_DATE if LIST.match(body) else DELETION, body, round(ahead_seconds))
    return answer._replace(body=body, more=(), content_type=JSON_TYPE)


def shift_timestamps(dates: re.Pattern[bytes], body: bytes, seconds: int) -> bytes:
    """The JSON with the selected timestamps moved back by an offset."""
    earlier = timedelta(seconds=seconds)

    def move(found: re.Match[bytes]) -> bytes:
        try:
            return (datetime.fromisoformat(found[0].decode()) - earlier).isoformat().encode()
        except ValueError, OverflowError:  # Any string may look like a date, and Go's zero time is in the year 1.
            return found[0]

    return dates.sub(move, body)
