"""Keeps the TCP node ports open on 127.0.0.1, for a cluster that was created in the environment of `minikube-env`.

127.0.0.1 stands for the first node: a connection enters at that node's port, and its kube-proxy rules choose the Pod.
The port has already accepted the connection by then, so one that the node would refuse or drop is reset.

The API server allocates only numbers that are free on this machine. If another program uses a number that a Service
requests, a free port replaces it. The number is tried again whenever a command asks for the ports, as
`curl $(minikube ip):NODE_PORT` does.
"""

import asyncio
import errno
from collections.abc import Callable, Iterable
from contextlib import suppress
from functools import partial

import msgspec

from kubesim.api.resources import SERVICES
from kubesim.api.session import ERROR, Session
from kubesim.api.stored import Object, Stored
from kubesim.api.traffic import LOST, REFUSED, RESET, TCP, UNREACHABLE, Connection, Reply
from kubesim.api.wire import DELETED, Request, Response
from kubesim.apiserver import ApiServer
from kubesim.apiserver.http.api import SendRequest
from kubesim.apiserver.kinds.core.service import ServiceStrategy
from kubesim.client.observer import Change
from kubesim.cluster import SimCluster
from kubesim.proxy.kernel import Kernel
from kubesim.proxy.routes import OUTSIDE_ADDRESS
from kubesim.serve.control.port_relay import LocalPort, PortRelay
from kubesim.serve.control.service_tunnel import serve_requests
from kubesim.sim import Tasks, next_turn
from kubesim.system.limits import raise_open_files_limit
from kubesim.system.sockets import is_port_free

OPEN_FILES_WANTED = 8192  # The default range has 2768 node ports.
SYNC_SECONDS_MAX = 1.0
IN_USE = "another program or cluster uses that port"
TOO_MANY = "too many ports are open"


class HostPort(msgspec.Struct):
    """The ports of this machine for one node port of the Service "namespace/name"."""

    service: str
    number: int
    own: LocalPort | None = None
    replacement: LocalPort | None = None  # It stays open after `own` has opened, because its URL has been printed.
    problem: str = ""  # Why `own` is not open.

    @property
    def url(self) -> str:
        """The best URL; "" if no port is open."""
        port = self.own or self.replacement
        return port.url if port is not None else ""

    @property
    def notice(self) -> str:
        """What the user must know if the node port is not open under its number; otherwise ""."""
        if self.own is not None:
            return ""
        namespace, _, name = self.service.partition("/")
        remedy = self.url or f"`minikube service {name} -n {namespace}`"
        return f"127.0.0.1:{self.number} does not reach the Service {self.service}: {self.problem}. Use {remedy}"

    async def close(self) -> None:
        """Stops listening."""
        for port in filter(None, (self.own, self.replacement)):
            await port.listener.close()


class NodePorts:
    """Follows the Services of a cluster. `log` gets the ports that cannot be opened, and failed connections."""

    def __init__(self, cluster: SimCluster, log: Callable[..., None]) -> None:
        self._cluster = cluster
        self._log = log
        self._relay = PortRelay(cluster.sim.loop, log)
        self._tasks = Tasks("node-ports")
        self._has_work = asyncio.Event()
        self._is_idle = asyncio.Event()
        self._ports_max = raise_open_files_limit(OPEN_FILES_WANTED) // 2  # The API server needs the others.
        self._open_count = 0
        self._revision = 0  # Of the last change that the observer has published.
        self._numbers: dict[str, list[int]] = {}  # The desired ports, by Service.
        self._owners: dict[int, str] = {}  # The same, by number.
        self._dirty: dict[int, None] = {}  # The numbers whose actual state may differ.
        self._ports: dict[int, HostPort] = {}
        self._unsubscribe: Callable[[], None] = lambda: None

    async def start(self) -> None:
        """Opens the ports of the existing Services, and follows all changes from now on."""
        self._unsubscribe = self._cluster.observer.listen(self._on_change, needs_heartbeats=False)
        self._cluster.pod_network.has_node_ports_on_host = True
        avoid_ports_in_use(self._cluster.apiserver)
        self._cluster.on_apiserver.append(avoid_ports_in_use)
        self._tasks.spawn(self._run(), "sync")
        for service in self._cluster.all(SERVICES):
            self._set_desired(service.key, tcp_node_ports(service))
        await self._sync()

    async def stop(self) -> None:
        """Closes all ports and connections."""
        self._unsubscribe()
        self._ports_max = 0  # A request that is still in progress must not open a port.
        for key in list(self._numbers):
            self._set_desired(key, [])
        await self._sync()
        await self._tasks.stop()
        await self._relay.stop()

    async def describe(self) -> list[Object]:
        """Returns {"service", "nodePort", "url", "notice"} for each node port."""
        self._cluster.observer.flush()
        await self._sync(retry=self._ports)
        return [
            {"service": port.service, "nodePort": number, "url": port.url, "notice": port.notice}
            for number, port in sorted(self._ports.items())
        ]

    async def open_before_response(self, ask: SendRequest, request: Request) -> Response:
        """Sends a request to the API server. If it writes a Service, opens the ports, and warns if that fails."""
        response = await ask(request)
        is_write = request.verb in ("create", "update", "patch") and not request.options.dry_run
        service = response.stored
        if not is_write or request.resource != SERVICES or request.subresource or service is None:
            return response
        numbers = tcp_node_ports(service)
        if service.revision > self._revision:
            self._set_desired(service.key, numbers)
        await self._sync(retry=numbers)
        notices = [self._ports[number].notice for number in numbers if number in self._ports]
        warnings = tuple(f"kubesim: {notice}" for notice in notices if notice)
        return msgspec.structs.replace(response, warnings=response.warnings + warnings)

    def _on_change(self, change: Change) -> None:
        if change.kind == SERVICES.kind:
            self._revision = change.revision
            self._set_desired(change.new.key, [] if change.verb == DELETED else tcp_node_ports(change.new))
            self._has_work.set()

    def _set_desired(self, key: str, numbers: list[int]) -> None:
        for number in self._numbers.pop(key, ()):
            if self._owners.get(number) == key:
                del self._owners[number]
                self._dirty[number] = None
        if numbers:
            self._numbers[key] = numbers
            self._owners |= dict.fromkeys(numbers, key)
            self._dirty |= dict.fromkeys(numbers)

    async def _sync(self, retry: Iterable[int] = ()) -> None:
        """Waits until the changed ports are reconciled, and those of `retry` that are not open."""
        self._dirty |= {number: None for number in retry if number in self._ports and self._ports[number].own is None}
        if self._tasks:
            self._is_idle.clear()
            self._has_work.set()
            await self._is_idle.wait()

    async def _run(self) -> None:
        """Opens and closes all ports, so that none belongs to a simulated process such as the API server."""
        try:
            while True:
                await self._has_work.wait()
                while self._dirty:
                    number, _ = self._dirty.popitem()
                    await self._sync_port(number)
                    await next_turn()
                self._has_work.clear()
                self._is_idle.set()
        finally:
            self._is_idle.set()

    async def _sync_port(self, number: int) -> None:
        port = self._ports.get(number)
        if port is not None and port.service != self._owners.get(number):
            del self._ports[number]
            self._open_count -= bool(port.own) + bool(port.replacement)
            await port.close()
        if number not in self._owners:
            return
        port = self._ports.setdefault(number, HostPort(self._owners[number], number))
        if port.own is not None:
            return
        try:
            port.own = self._open(port, number)
        except OSError as error:
            problem = IN_USE if error.errno == errno.EADDRINUSE else error.strerror or str(error)
            if problem != port.problem:
                self._log("node_port_not_opened", service=port.service, port=number, reason=problem)
            port.problem = problem
            with suppress(OSError):
                port.replacement = port.replacement or self._open(port, 0)

    def _open(self, port: HostPort, number: int) -> LocalPort:
        if self._open_count >= self._ports_max:
            raise OSError(errno.EMFILE, TOO_MANY)
        opened = self._relay.open(number, port.service, partial(self._serve, port))
        self._open_count += 1
        return opened

    async def _serve(self, port: HostPort, session: Session) -> None:
        async def connect(connection: Connection) -> Reply:
            reply = await self._connect(port, connection)
            if reply.outcome in (REFUSED, RESET, LOST, UNREACHABLE):
                session.send(ERROR, reply.reason.encode())
            return reply

        await serve_requests(self._cluster, port.number, session, connect)

    async def _connect(self, port: HostPort, connection: Connection) -> Reply:
        network = self._cluster.pod_network
        kernel = next(iter(network.kernels.values()), None)
        if kernel is None or self._cluster.sim.network.is_down(kernel.name):
            return Reply(UNREACHABLE, reason="the first node is not running")
        # A script connects sooner after `kubectl expose` than kube-proxy's next sync. The clock may be paused.
        if not has_endpoints(kernel, port.number) and port.service in network.feed.pending:
            await self._relay.timers.sleep(min(network.feed.seconds_until_sync(), SYNC_SECONDS_MAX))
        external = msgspec.structs.replace(connection, source=OUTSIDE_ADDRESS, destination=kernel.address)
        return await network.outside.connect(external)


def avoid_ports_in_use(server: ApiServer | None) -> None:
    """Keeps an API server from allocating a node port that another program or cluster uses."""
    if server is not None:
        strategy = server.registries[SERVICES.group, SERVICES.plural].strategy
        assert isinstance(strategy, ServiceStrategy), "it owns the pools"
        strategy.node_ports.is_usable = is_port_free


def tcp_node_ports(service: Stored) -> list[int]:
    """The numbers of a Service's TCP node ports."""
    ports = service.object["spec"].get("ports") or ()
    return [port["nodePort"] for port in ports if port.get("nodePort") and port["protocol"] == TCP]


def has_endpoints(kernel: Kernel, node_port: int) -> bool:
    """Whether a node's rules for a node port have a ready endpoint."""
    return any(each.ready for entry, port in kernel.table.at("", node_port, TCP) for each in entry.endpoints(port))
