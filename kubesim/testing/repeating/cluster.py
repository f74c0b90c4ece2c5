"""The `cluster` of a repeated test: the part of SimCluster that a real cluster can offer."""

from collections.abc import Awaitable, Callable, Collection, Coroutine, Sequence
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import Any, NoReturn, Protocol

from msgspec.structs import replace

from kubesim.api.connection import ApiConnection, ConnectionFactory, Reply
from kubesim.api.http_requests import HttpRequest
from kubesim.api.resources import Resource
from kubesim.api.session import Session
from kubesim.api.stored import Object, Stored
from kubesim.api.wire import Request, Response, Transport, WatchStream
from kubesim.client.client import Client
from kubesim.client.observer import Observer
from kubesim.cluster import SimCluster
from kubesim.cluster.kinds import kind_named
from kubesim.cluster.reader import ClusterReader
from kubesim.kubectl import Kubectl, KubectlError
from kubesim.kubectl.command import Command, parse_words
from kubesim.kubectl.terminal import Terminal
from kubesim.kubelet import NodeConfig
from kubesim.signatures import signature_of
from kubesim.sim import Faults
from kubesim.testing.properties.races.lost_time import LostTime
from kubesim.testing.repeating.limits import only_simulated, why_no_command, why_no_read
from kubesim.testing.repeating.visibility import (
    API_SERVICE_LISTS,
    is_cached,
    is_listed,
    within_namespace,
    without_api_service,
)

FAULT_VERBS = ("crash", "stop", "restart", "pause", "resume", "partition", "repair")


class Backing(Protocol):
    """The simulated or the real cluster behind a `PortableCluster`."""

    def run[Result](self, work: Coroutine[Any, Any, Result]) -> Result:
        """Runs the event loop until `work` is done."""

    def refuse(self, reason: str) -> NoReturn:
        """Ends the run. It does not count, even if the test catches the error."""

    def read(self, resource: Resource) -> ClusterReader | None:
        """The reader for a kind that the observer does not watch."""

    async def send[Sent: Request | HttpRequest, Result](
        self, request: Sent, sending: Callable[[Sent], Awaitable[Result]]
    ) -> Result:
        """Sends a request if it is allowed."""

    async def wait(self, method: str, *arguments: Any, **named: Any) -> None:
        """Implements `run_for`, `run_until` and `settle`."""

    def inject(self, verb: str, arguments: dict[str, Any]) -> Awaitable[None] | None:
        """Injects a fault if it is allowed."""


class PortableCluster(ClusterReader):
    """Has SimCluster's methods for reading, writing, waiting and node faults. Any other ends the run."""

    def __init__(
        self, backing: Backing, observer: Observer, client: Client, make_connection: ConnectionFactory,
        nodes: Sequence[NodeConfig], folder: Path, custom_kinds: Collection[Resource] = (),
    ) -> None:  # fmt: skip
        self._backing = backing
        self._custom_kinds = custom_kinds  # The observer of a real run does not watch them.
        self.observer = observer
        self.nodes = nodes
        self.booted_ns = observer.sim.clock.now_ns()
        self.cache_listeners: list[Callable[[], None]] = []  # See `WatchedCluster`.
        self.lost_time: LostTime | None = None  # Only a simulated run has latencies.
        self.client = Client(GuardedTransport(client.transport, backing), client.name, client.credential)
        self.client.make_connection = lambda login: GuardedConnection(make_connection(login), backing)
        self.client.find_kind = self._find_kind
        self.kubectl: Kubectl = GuardedKubectl(self.client, folder, backing)
        self.faults = PortableFaults(backing)
        self.run = backing.run
        self.run_for = partial(backing.wait, "run_for")
        self.run_until = partial(backing.wait, "run_until")
        self.settle = partial(backing.wait, "settle")

    apply = SimCluster.apply

    def get(self, resource: Resource | str, key: str) -> Stored | None:
        """See `ClusterReader.get`."""
        resource = self._find_kind(resource)
        self._check_read(resource, self._full_key(resource, key))
        return super().get(resource, key)

    def all(self, resource: Resource | str) -> list[Stored]:
        """See `ClusterReader.all`."""
        resource = self._find_kind(resource)
        self._check_read(resource)
        return [stored for stored in super().all(resource) if is_cached(resource, stored)]

    @property
    def apiserver(self) -> NoReturn:
        """A real cluster's API server is not a Python object."""
        self._backing.refuse(only_simulated("cluster.apiserver"))

    def __getattr__(self, name: str) -> NoReturn:
        if name.startswith("_"):
            raise AttributeError(name)
        self._backing.refuse(only_simulated(f"cluster.{name}"))

    def _find_kind(self, resource: Resource | str) -> Resource:
        others = (*self.observer.resources, *self._custom_kinds)
        return resource if isinstance(resource, Resource) else kind_named(resource, others)

    def _check_read(self, resource: Resource, key: str = "") -> None:
        if reason := why_no_read(resource, key):
            self._backing.refuse(reason)
        self._backing.read(resource)

    def _served(self, resource: Resource) -> Collection[Stored]:
        reader = self._backing.read(resource)
        return () if reader is None else reader.all(resource)


class GuardedTransport:
    """Sends every request through the backing."""

    def __init__(self, inner: Transport, backing: Backing) -> None:
        self._inner = inner
        self._backing = backing

    async def request(self, request: Request) -> Response:
        """Sends a request with any verb except watch."""
        response = await self._backing.send(within_namespace(request), self._inner.request)
        return replace(response, items=[stored for stored in response.items if is_listed(request.resource, stored)])

    async def watch(self, request: Request) -> WatchStream:
        """Starts a watch."""
        return await self._backing.send(within_namespace(request), self._inner.watch)

    async def connect(self, request: Request) -> Session:
        """Opens a stream to a process through the API server."""
        return await self._backing.send(request, self._inner.connect)


class GuardedConnection(GuardedTransport):
    """The same for the connection with which kubectl also reads tables and discovers kinds."""

    def __init__(self, inner: ApiConnection, backing: Backing) -> None:
        super().__init__(inner, backing)
        self._open = inner.open
        self.now_ns = inner.now_ns
        self.close = inner.close

    async def open(self, http: HttpRequest) -> Reply:
        """Sends a request for a path."""
        reply = await self._backing.send(http, self._open)
        return await reply.changed(without_api_service) if http.path.endswith(API_SERVICE_LISTS) else reply


class GuardedKubectl(Kubectl):
    """A kubectl that has only the commands of a scenario's steps."""

    def __init__(self, client: Client, folder: Path, backing: Backing) -> None:
        super().__init__(client, folder)
        self._backing = backing

    async def main(self, words: Sequence[str], terminal: Terminal, objects: list[Object] | None = None) -> int:
        """See `Kubectl.main`."""
        with suppress(KubectlError):  # The command reports it.
            self._guard(parse_words(words))
        return await super().main(words, terminal, objects)

    async def execute(self, command: Command, *arguments: Any, **named: Any) -> list[str]:
        """See `Kubectl.execute`."""
        self._guard(command)
        return await super().execute(command, *arguments, **named)

    def _guard(self, command: Command) -> None:
        if reason := why_no_command(command):
            self._backing.refuse(reason)


class PortableFaults:
    """The methods of `Faults` for which a driver can have commands, and `late_events`."""

    def __init__(self, backing: Backing) -> None:
        self.delay_events: Callable[..., None] | None = None  # Only a simulated cluster has it.
        self._backing = backing

    def late_events(self, name: str, seconds: float, *, only: str = "") -> None:
        """Does nothing on a real cluster, whose watch events have their natural delays."""
        if self.delay_events is not None:
            self.delay_events(name, seconds, only=only)

    lag = late_events

    def __getattr__(self, verb: str) -> Callable[..., Awaitable[None] | None]:
        if verb.startswith("_"):
            raise AttributeError(verb)
        if verb not in FAULT_VERBS:
            self._backing.refuse(only_simulated(f"cluster.faults.{verb}"))
        return partial(self._inject, verb)

    def _inject(self, verb: str, /, *arguments: object, **named: object) -> Awaitable[None] | None:
        bound = signature_of(partial(getattr(Faults, verb), None)).bind(*arguments, **named)
        return self._backing.inject(verb, dict(bound.arguments))
