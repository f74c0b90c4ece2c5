"""Takes the place of the Service in front of an operator's webhooks, and lets a test's requests wait for it (ADR 50).

The webhook configurations are installed unchanged. Each of their addresses becomes an endpoint of the simulated
network, which forwards a call to a replica of the operator that is running.
"""

import asyncio
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from functools import partial
from typing import Any
from urllib.parse import urlsplit

from kubesim.api import json_codec
from kubesim.api.errors import ApiError
from kubesim.api.session import Session
from kubesim.api.stored import Object
from kubesim.api.wire import Request, Response, Transport, WatchStream
from kubesim.apiserver.admission.webhook_call import API_SERVER, decode_json, endpoint_name
from kubesim.cluster import ADMIN, SimCluster
from kubesim.testing.operators.custom_kind import CustomKind
from kubesim.testing.operators.hosting.child_output import Output
from kubesim.testing.operators.hosting.webhook_manifests import CERTIFICATES, PORT, OperatorWebhooks, conversion_of
from kubesim.testing.operators.hosting.webhook_server import UnreachableError, WebhookServer
from kubesim.testing.test_run.errors import BrokenInvariantError, MistakeError

HOST = "operator-webhooks"  # In the simulated network.
UNAVAILABLE = "the operator's webhook server is unavailable"
RETRY_SECONDS = 1.0
START_SECONDS_MAX = 60.0  # Until the first response.
WAIT_SECONDS_MAX = 660.0  # After that. It is longer than any fault.


class WebhookService:
    """Forwards the API server's webhook calls to the operator in one cluster."""

    def __init__(self, cluster: SimCluster, webhooks: OperatorWebhooks) -> None:
        self.port = webhooks.port
        self._cluster = cluster
        self._configurations = webhooks.configurations
        self._replicas: dict[str, WebhookServer] = {}  # Those that are running, by process name.
        self._last: tuple[WebhookServer, Output] | None = None  # The one that started last.
        self.was_ready = False  # Whether a replica has ever answered.

    async def install(self, kinds: Sequence[CustomKind]) -> None:
        """Creates the configurations, and makes the test's clients wait for the webhooks from now on."""
        cluster = self._cluster
        for configuration in self._configurations:
            await cluster.apply(configuration)
        admission = [hook for each in self._configurations for hook in each.get("webhooks") or ()]
        for hook in (*admission, *filter(None, (conversion_of(kind.definition) for kind in kinds))):
            cluster.sim.network.attach(endpoint_name(hook), HOST, partial(self._call, hook))
        cluster.client.transport = WaitingTransport(self, cluster.client.transport)
        cluster.between[cluster.client.name] = partial(WaitingTransport, self)
        cluster.kubectl.make_connection = cluster.client_for(cluster.client.name, ADMIN).make_connection

    @contextmanager
    def serving(self, replica: str, server: WebhookServer, output: Output) -> Iterator[None]:
        """Encloses one run of a replica's process."""
        self._replicas[replica] = server
        self._last = (server, output)
        try:
            yield
        finally:
            if self._replicas.get(replica) is server:
                del self._replicas[replica]

    def is_port_used(self, port: int) -> bool:
        """Whether a running replica has this port."""
        return any(server.port == port for server in self._replicas.values())

    async def wait_until_ready(self) -> None:
        """Waits until a replica answers. Raises an error if none does."""
        seconds_left = WAIT_SECONDS_MAX if self.was_ready else START_SECONDS_MAX
        while True:
            for server in self._reachable():
                if not server.has_answered:
                    await server.probe()
                if server.has_answered:
                    self.was_ready = True
                    return
            if seconds_left <= 0:
                raise self._not_ready_error()
            await asyncio.sleep(RETRY_SECONDS)
            seconds_left -= RETRY_SECONDS / self._cluster.sim.loop.speed  # On the program's clock.

    @property
    def is_starting(self) -> bool:
        """Whether the operator is running, but no replica has answered yet."""
        servers = self._reachable()
        return bool(servers) and not any(server.has_answered for server in servers)

    def _reachable(self) -> list[WebhookServer]:
        network = self._cluster.sim.network
        return [server for name, server in sorted(self._replicas.items()) if not network.is_cut(API_SERVER, name)]

    def _not_ready_error(self) -> Exception:
        assert self._last is not None, "the operator has been started"
        server, output = self._last
        output.read()
        if self.was_ready:
            return BrokenInvariantError(output.after(f"{UNAVAILABLE} for {WAIT_SECONDS_MAX:g} s: {server.problem}"))
        advice = (
            f"It must serve HTTPS on 127.0.0.1 with tls.crt and tls.key from {CERTIFICATES}. Pass it {PORT}, or give "
            "its fixed port with `webhook_port`"
        )
        return MistakeError(output.after(f"{UNAVAILABLE} at port {server.port}: {server.problem}. {advice}"))

    async def _call(self, hook: Object, review: Object) -> Any:
        """Handles a call of the API server."""
        config = hook["clientConfig"]
        path = urlsplit(config["url"]).path if config.get("url") else config["service"].get("path")
        problem = "connection refused"
        for server in self._reachable():
            try:
                return decode_json(await server.post(path or "/", json_codec.dumps(review)))
            except UnreachableError as error:
                problem = error.text
        if hook.get("failurePolicy") == "Ignore" and self._must_be_retried(review["request"]):
            response = {"uid": review["request"]["uid"], "allowed": False}
            return {**review, "response": {**response, "status": {"code": 503, "message": UNAVAILABLE}}}
        raise UnreachableError(f"{UNAVAILABLE}: {problem}")

    def _must_be_retried(self, request: Object) -> bool:
        """Whether to reject a request despite `failurePolicy: Ignore`, so that a restart does not change its result.

        Heartbeats and other updates of built-in components pass, and so do the writes of an operator that is starting.
        """
        if request["userInfo"]["username"].startswith("system:"):
            return bool(request["operation"] == "CREATE")
        return not self.is_starting


class WaitingTransport:
    """Repeats a request of the test that needs a webhook while the operator is down. Other requests do not wait."""

    def __init__(self, service: WebhookService, transport: Transport) -> None:
        self._service = service
        self._transport = transport

    async def request(self, request: Request) -> Response:
        """Sends a request with any verb except watch."""
        if self._service.is_starting:
            await self._service.wait_until_ready()
        for _ in range(int(WAIT_SECONDS_MAX / RETRY_SECONDS)):
            try:
                return await self._transport.request(request)
            except ApiError as error:
                if UNAVAILABLE not in error.message:
                    raise
            await asyncio.sleep(RETRY_SECONDS)
            await self._service.wait_until_ready()
        return await self._transport.request(request)

    async def watch(self, request: Request) -> WatchStream:
        """Starts a watch."""
        return await self._transport.watch(request)

    async def connect(self, request: Request) -> Session:
        """Connects to a process behind the API server."""
        return await self._transport.connect(request)
