"""The composition root: the only place that builds all the parts and connects them.

    async with SimCluster(nodes=3, seed=7) as cluster:
        await cluster.kubectl.run("create deployment web --image=nginx --replicas=3")
        await cluster.settle()
        cluster.faults.crash("node-2")
        await cluster.run_for(400)

The control plane stands on one host (etcd-0, apiserver, controller-manager, scheduler), every node on one of
its own (kubelet/NAME and its container runtime), and so do the members of an etcd with more than one.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Coroutine, Sequence
from datetime import datetime
from functools import partial
from pathlib import Path
from types import TracebackType
from typing import Any, Protocol, Self, TypeVar

from kubesim.api.errors import TransportError
from kubesim.api.extension import METRICS_SERVER
from kubesim.api.front import Front, Login
from kubesim.api.resources import NODES
from kubesim.api.session import Session
from kubesim.api.stored import Object
from kubesim.api.tokens import Trust, virtual_trust
from kubesim.api.wire import ClientCertificate, Request, Response, Transport, WatchStream
from kubesim.apiserver import ApiServer
from kubesim.apiserver.admission import DEFAULT_PLUGINS
from kubesim.apiserver.admission.type_checking import PolicyTypeChecker
from kubesim.client.balanced import BalancedTransport
from kubesim.client.client import Client
from kubesim.client.gate import Gate
from kubesim.client.in_process import InProcessTransport
from kubesim.client.informer import Informer, Informers, Selection
from kubesim.client.loop_detector import LoopDetector
from kubesim.client.throttle import CONTROLLER_RATE_LIMIT, SCHEDULER_RATE_LIMIT, RateLimit, ThrottledTransport
from kubesim.cluster.looking import Looking
from kubesim.cluster.waiting import STALLED_SECONDS, Waiting
from kubesim.controllers import ALL_CONTROLLERS, ALLOCATING_CONTROLLERS, ControllerManager
from kubesim.etcd.balancer import Balancer, Etcd, make_etcd
from kubesim.history.recording.facts import condition
from kubesim.history.recording.observer import Observer, follow_custom_kinds
from kubesim.kubectl import Kubectl
from kubesim.kubelet import Kubelet, NodeConfig, default_nodes
from kubesim.proxy import PodNetwork, ProxyConfig
from kubesim.runtime import ContainerRuntime, Disks, PodPorts, Profile, make_registries, make_runtime
from kubesim.scheduler import Scheduler, SchedulerConfiguration
from kubesim.sim import Chance, Host, Process, Simulation, resume
from kubesim.sim.clock import VIRTUAL_EPOCH
from kubesim.sim.trace import Origin

CONTROL_PLANE = "control-plane"
BOOT_SECONDS_MAX = 120
# Controllers that act in the name of another one's account, as upstream.
SHARED_ACCOUNTS = {"taint-eviction-controller": "node-controller"}
MANAGERS_OWN = ("tokens-controller",)  # Acts as the controller manager itself.
Result = TypeVar("Result")
ADMIN = ClientCertificate("kubernetes-admin", ("system:masters",))


class SimCluster(Looking):
    """A whole simulated cluster in this process, on the running `SimLoop`.

    `nodes` is how many there are (named node-1 …) or their configurations. `behavior` is "plausible" (containers take
    time, kubelets tell events) or "hollow" (what recordings of real control planes were made with). `without` names
    what to leave out: "scheduler", "controller-manager", "proxy", "leader-election", or admission plugins; `scheduler`
    is how the scheduler is configured (default: as kube-scheduler without a file). `epoch` is the date of virtual time
    0. `writes_policy`: the bootstrap roles are objects that can be read and changed. `trust` is what tokens and
    certificates are signed with, `proxy` how every kube-proxy is configured. `chance` draws instead of the seed's
    streams. `etcd_members` is 1, 3 or 5; `etcd` makes one that is elsewhere. Several `apiservers` have a machine each.
    `rate_limits` applies the client-side rate limits of the real controllers and scheduler to all their requests.
    """

    def __init__(
        self,
        nodes: int | Sequence[NodeConfig] = 3,
        *,
        seed: int = 0,
        behavior: str | Profile = "plausible",
        without: Sequence[str] = (),
        scheduler: SchedulerConfiguration | None = None,
        folder: Path | None = None,
        epoch: datetime = VIRTUAL_EPOCH,
        writes_policy: bool = False,
        trust: Trust | None = None,
        chance: Chance | None = None,
        proxy: ProxyConfig | None = None,
        etcd_members: int = 1,
        etcd: Callable[[Simulation, str], Etcd] | None = None,
        apiservers: int = 1,
        rate_limits: bool = False,
    ) -> None:
        self.sim = Simulation(seed, epoch=epoch, chance=chance)
        self.faults = self.sim.faults
        self.behavior = behavior
        self.without = tuple(without)
        self._writes_policy = writes_policy
        self._rate_limits = rate_limits
        self.trust = trust or virtual_trust(seed)
        elects = "leader-election" not in without
        self.scheduler_configuration = scheduler or SchedulerConfiguration(leader_elect=elects)
        self.registries = make_registries(behavior)  # What images there are, and what is wrong with them.
        self.network_disks: Disks = {}  # For volumes.
        self.enabled_addons: list[str] = []  # Maintained by `Addons`.
        self.gate = Gate()  # Through it goes what components write.
        self._apiservers = ApiServers(self.sim, apiservers, self.gate)
        self.on_apiserver = self._apiservers.on_choice  # Called with each that answers from then on.
        self.on_no_apiserver = self._apiservers.on_silence  # Called when none runs any more.
        self.between = self._apiservers.between  # By process: what stands between it and the apiserver.
        self._added: dict[str, None] = {}  # The processes that `add` has installed.
        self._components: dict[str, Component] = {}  # Endpoint -> what runs there now.
        proxies = self.client_for("kube-proxy", ClientCertificate("system:kube-proxy"))
        self.pod_network = PodNetwork(self.sim, proxies, self.client_for("network-policy", ADMIN), proxy, self.trust)
        self.runtimes: dict[str, ContainerRuntime] = {}  # By node; they outlive their kubelets.
        self.nodes = default_nodes(nodes) if isinstance(nodes, int) else tuple(nodes)
        source = APISERVER if apiservers == 1 else ""  # No link leads from several machines to a single member.
        self.etcd = make_etcd(self.sim, etcd_members, source) if etcd is None else etcd(self.sim, source)
        self._build_control_plane(without)
        for node in self.nodes:
            self._build_node(node)
        self.client = self.client_for("kubectl", ADMIN)
        self.kubectl = Kubectl(self.client, folder)
        self.observer = Observer(self.sim, self.client_for("observer", ADMIN))
        definitions = Client(self._apiservers.transport("observer"), "observer/definitions", ADMIN)
        self._definitions = Informers(self.sim, definitions)
        follow_custom_kinds(self.observer, self._definitions)
        self._observing: list[asyncio.Task[None]] = []
        self.booted_ns = 0  # When `start` was done.
        self.on_booted: list[Callable[[], None]] = []  # Called once, when `start` is done.
        self.on_machines: list[Callable[[], None]] = []  # Called when one came, went, or was switched on or off.
        self._waiting = Waiting(self.sim, self.observer)

    # -- life -----------------------------------------------------------------------------------------

    async def start(self, *, off: Sequence[str] = ()) -> None:
        """Boots everything and returns once all nodes are Ready, at a full ten seconds of virtual time.

        The machines and processes that `off` names stay off, and nothing waits for those machines.
        """
        for host in self.faults.hosts.values():
            if host.name in off:
                self.sim.network.take_down(host.name)
            else:
                host.start()
                for name in off:
                    if name in host.processes:
                        host.processes[name].crash()
        loop = asyncio.get_running_loop()
        self._observing.append(loop.create_task(self.observer.run(), name="observer"))
        self._observing.append(loop.create_task(self._definitions.run(), name="observer/definitions"))
        self.pod_network.start()
        await self.observer.wait_synced()
        if self.nodes:
            await self.run_until(self._is_booted, timeout_seconds=BOOT_SECONDS_MAX, what="all nodes to be Ready")
        await asyncio.sleep(-self.sim.clock.now() % 10)
        self.booted_ns = self.sim.clock.now_ns()
        for booted in self.on_booted:
            booted()

    async def stop(self) -> None:
        """Ends every component, nodes first; those of yours are given the time that they need."""
        for process in map(self.faults.find, self._added):
            await process.stop()
        self.sim.network.end()
        self.pod_network.stop()
        for host in reversed(self.faults.hosts.values()):
            for process in reversed(host.processes.values()):
                process.crash()
        for task in self._observing:
            task.cancel()
        await asyncio.sleep(0)

    async def __aenter__(self) -> Self:
        await self.start()
        return self

    async def __aexit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        await self.stop()

    # -- nodes ----------------------------------------------------------------------------------------

    def add_node(self, node: NodeConfig) -> None:
        """One more machine, switched on: its kubelet registers it."""
        assert node.name not in self.faults.hosts, "a machine has a name of its own"
        self._build_node(node)
        self.nodes = (*self.nodes, node)
        self.faults.hosts[node.name].start()

    async def remove_node(self, name: str) -> None:
        """Takes a machine away for good; its Node object is another matter (`kubectl delete node`)."""
        host = self.faults.hosts[name]
        await host.stop()
        for endpoint in (*host.processes, name):
            self._components.pop(endpoint, None)
            self.sim.network.detach(endpoint)
            self.sim.network.bring_up(endpoint)  # What is not there is not down either.
        self.pod_network.remove_machine(name)
        del self.faults.hosts[name]
        self.nodes = tuple(node for node in self.nodes if node.name != name)
        self._tell_machines()

    # -- time -----------------------------------------------------------------------------------------

    async def run_for(self, seconds: float) -> None:
        """Lets `seconds` of virtual time pass."""
        await asyncio.sleep(seconds)

    async def run_until(
        self,
        holds: Callable[[], bool],
        *,
        timeout_seconds: float = 600,
        stalled_seconds: float = STALLED_SECONDS,
        what: str = "the condition",
    ) -> None:
        """Lets time pass until `holds()`, asked after every change; NotReachedError after `timeout_seconds`.

        StalledError if for `stalled_seconds` nothing but heartbeats was written: it would never come true.
        """
        limits = {"timeout_seconds": timeout_seconds, "stalled_seconds": stalled_seconds}
        await self._waiting.run_until(holds, what=what, **limits)

    async def settle(self, quiet_seconds: float = 30, *, timeout_seconds: float = 3600) -> None:
        """Lets time pass until nothing but heartbeats was written for `quiet_seconds`."""
        await self._waiting.settle(quiet_seconds, timeout_seconds=timeout_seconds)

    # -- looking --------------------------------------------------------------------------------------

    async def apply(self, manifest: Object, *more: Object | str, namespace: str = "") -> str:
        """`kubectl apply` of objects; a text behind them, or `namespace`, is where those go that name none."""
        where = next((each for each in more if isinstance(each, str)), namespace)
        objects = (manifest, *(each for each in more if not isinstance(each, str)))
        return "\n".join([await self.kubectl.apply(each, where) for each in objects])

    def run(self, work: Coroutine[Any, Any, Result]) -> Result:
        """For tests that are not async: carries out `work` to its end, as `await` would."""
        return resume(self.sim.loop, work)

    def live_informers(self) -> list[tuple[str, Selection, Informer]]:
        """Every cache of every running component: whose it is, what it selects, and the cache."""
        running = [name for host in self.faults.hosts.values() for name, p in host.processes.items() if p.is_running]
        components = [(name, self._components[name]) for name in running if name in self._components]
        return [
            (name, selection, informer)
            for name, component in components
            for selection, informer in component.informers.all()
        ]

    def is_user_write(self, origin: Origin) -> bool:
        """Whether a write came from a user: not from a process of the cluster, and not caused by another write."""
        is_process = any(origin.by in host.processes for host in self.faults.hosts.values())
        return origin.by == "kubectl" or (bool(origin.by) and not origin.causes and not is_process)

    def client_for(self, name: str, credential: ClientCertificate, *, field_manager: str = "") -> Client:
        """A client of its own for a component or a test; `name` is its user agent and its endpoint."""
        limit = SCHEDULER_RATE_LIMIT if self._rate_limits and name == "scheduler" else None
        client = Client(self._apiservers.transport(name, limit), name, credential, field_manager=field_manager)
        client.make_front = partial(self._apiservers.front, client.transport, credential)
        return client

    def add(self, name: str, make: Callable[[Client], Component], *, host: str = CONTROL_PLANE) -> None:
        """Installs a component of yours as a process on `host` and starts it; `make` builds a fresh one at every start.

        It can be crashed, cut off and restarted by its name, and its caches are checked like those of our own.
        """
        machine = self.faults.hosts[host]
        self._install(machine, name, lambda: make(self.client_for(name, ADMIN)))
        machine.processes[name].start()
        self._added[name] = None

    def running(self, name: str) -> Component | None:
        """What runs in the process `name` now; None if it does not run."""
        process = self.faults.find(name)
        return self._components.get(name) if isinstance(process, Process) and process.is_running else None

    async def remove(self, name: str) -> None:
        """Takes away what `add` has installed."""
        process = self.faults.find(name)
        assert isinstance(process, Process), "a machine is taken away by remove_node"
        await process.stop()
        del process.host.processes[name]
        self._added.pop(name, None)
        self._components.pop(name, None)
        self.sim.network.detach(name)
        self.sim.network.bring_up(name)

    def handle(self, request: Request) -> Coroutine[Any, Any, Response]:
        """Passes a request to the apiserver that runs now."""
        return self._apiservers.handle(request)

    def watch(self, request: Request) -> Coroutine[Any, Any, WatchStream]:
        """Passes a watch to the apiserver that runs now."""
        return self._apiservers.watch(request)

    def connect(self, request: Request) -> Coroutine[Any, Any, Session]:
        """Passes a connection to the apiserver that runs now."""
        return self._apiservers.connect(request)

    @property
    def apiserver(self) -> ApiServer | None:
        """The apiserver that runs now, for what stands in front of it; None before the first start."""
        return self._apiservers.server

    @property
    def apiservers(self) -> list[ApiServer]:
        """All apiservers that run."""
        return self._apiservers.servers()

    @property
    def apiserver_processes(self) -> tuple[Process, ...]:
        """The process of every apiserver, whether it runs or not."""
        return tuple(self._apiservers.processes)

    # -- building -------------------------------------------------------------------------------------

    def _check_policy(self, policy: Object) -> list[Object]:
        """The apiserver's knowledge of expressions, lent to a controller."""
        return PolicyTypeChecker(self._apiservers.running().schema).warnings(policy)

    def _build_control_plane(self, without: Sequence[str]) -> None:
        host = self.sim.add_host(CONTROL_PLANE, "192.168.49.2")
        sim = self.sim.on(host)
        self._apiservers.install(host, self.etcd, self._make_apiserver)
        # A hollow cluster is one whose control plane was started by hand: it allocates no Pod networks.
        is_hollow = getattr(self.behavior, "name", self.behavior) == "hollow"
        kinds = ALL_CONTROLLERS if is_hollow else ALLOCATING_CONTROLLERS
        if "controller-manager" not in without:
            elects = "leader-election" not in without
            manager = partial(ControllerManager, sim, self._controller_client, controllers=kinds, leader_elect=elects)
            make = partial(manager, trust=self.trust, check_policy=self._check_policy)
            self._install(host, "controller-manager", make)
        if "scheduler" not in without:
            scheduler = ClientCertificate("system:kube-scheduler")
            self._install(
                host,
                "scheduler",
                lambda: Scheduler(
                    sim,
                    self.client_for("scheduler", scheduler, field_manager="kube-scheduler"),
                    config=self.scheduler_configuration,
                ),
            )

    def _make_apiserver(self, sim: Simulation, etcd: Etcd, name: str) -> ApiServer:
        return ApiServer(
            sim,
            etcd,
            name=name,
            plugins=[make for make in DEFAULT_PLUGINS if getattr(make, "name", "") not in self.without],
            writes_policy=self._writes_policy,
            trust=self.trust,
            run_metrics_server=self._run_metrics_server,
        )

    def _run_metrics_server(self) -> bool:
        """Starts the program of metrics-server, unless it is installed; True if it was not."""
        if METRICS_SERVER in self.faults.targets():
            return False
        from kubesim.cluster.metrics_server import MetricsServer  # Most clusters have none.

        machine = self.sim.on(self.faults.hosts[CONTROL_PLANE])
        self.add(METRICS_SERVER, lambda client: MetricsServer(machine, client, CONTROL_PLANE))
        return True

    def _controller_client(self, name: str) -> Client:
        """A client for one controller's service account, or with no name for the controller manager itself."""
        credential = ClientCertificate("system:kube-controller-manager")
        if name and name not in MANAGERS_OWN:
            credential = ClientCertificate(f"system:serviceaccount:kube-system:{SHARED_ACCOUNTS.get(name, name)}")
        limit = CONTROLLER_RATE_LIMIT if self._rate_limits and name else None
        transport = self._apiservers.transport("controller-manager", limit)
        return Client(transport, name or "controller-manager", credential, field_manager="kube-controller-manager")

    def _build_node(self, node: NodeConfig) -> None:
        host = self.sim.add_host(node.name, node.internal_ip())
        sim = self.sim.on(host)
        endpoint = f"kubelet/{node.name}"
        credential = ClientCertificate(f"system:node:{node.name}", ("system:nodes",))

        runtime = self.runtimes[node.name] = make_runtime(sim, node, self.behavior, self.registries, self.network_disks)
        host.add(f"runtime/{node.name}", runtime.run)
        host.on_power_off += [runtime.power_off, self._tell_machines]
        host.on_power_on.append(self._tell_machines)
        host.on_shutdown.append(lambda: self._shut_down_node(host, endpoint))
        PodPorts(sim, runtime, node.name, node.internal_ip())
        self._install(
            host, endpoint, lambda: Kubelet(sim, self.client_for(endpoint, credential), node, runtime=runtime)
        )
        proxy = self.pod_network.add_machine(sim, node.name, node.internal_ip(), node.pod_network())
        runtime.on_pod_cidr = partial(self.pod_network.routes.move_pods, node.name)
        if "proxy" not in self.without:
            self._install(host, f"kube-proxy/{node.name}", proxy)

    async def _shut_down_node(self, host: Host, endpoint: str) -> None:
        """A machine is told to shut down: its kubelet may hold that up to end its Pods first."""
        kubelet = self._components.get(endpoint)
        if host.processes[endpoint].is_running and isinstance(kubelet, Kubelet):
            await kubelet.shut_down_node()

    def _install(self, host: Host, name: str, make: Callable[[], Component]) -> None:
        """A process that makes a fresh component at every start."""

        def main() -> Coroutine[Any, Any, None]:
            component = self._components[name] = make()
            return component.run()

        host.add(name, main)

    def _tell_machines(self) -> None:
        for listener in self.on_machines:
            listener()

    def _is_booted(self) -> bool:
        """Whether the Node of every machine that is on is Ready; there may be Nodes without a machine."""
        nodes = self.observer.latest.get(NODES.kind, {})
        # Asked at every change of a boot, so it stops at the first node that lacks; the last one is late as a rule.
        return all(
            (node.name in nodes and condition(nodes[node.name].object, "Ready").get("status") == "True")
            or not self.faults.hosts[node.name].is_on
            for node in reversed(self.nodes)
        )


# The apiservers of a cluster, and how everything else in this process reaches them.
#
# One apiserver is the process `apiserver` on the machine of the control plane. Several have a machine each,
# `apiserver-0` and so on, with the process `apiserver/NAME`; the endpoint `apiserver` is then a load balancer in front
# of them. A component is connected with one of them, and goes on with another when that dies. What stands outside the
# simulated world (kubectl, the observer) is answered by any that runs, and so are kube-proxies, whose watches are
# shared.

APISERVER = "apiserver"
LOAD_BALANCER = "load-balancer"
FIRST_ADDRESS = 220  # 192.168.49.220: out of the way of nodes and of etcd.
ANY_THAT_RUNS = ("kubectl", "observer", "kube-proxy", "network-policy")

MakeServer = Callable[[Simulation, Etcd, str], ApiServer]  # On a machine, with a client of etcd, called that.


class Entrance:
    """One apiserver as its clients reach it: the one that runs in this process now."""

    def __init__(self, name: str) -> None:
        self.name = name
        self.server: ApiServer | None = None

    def running(self) -> ApiServer:
        """The server; TransportError if there is none: it listens as soon as etcd has answered it."""
        if self.server is None:
            raise TransportError(f"dial {self.name}: connect: connection refused", definite=True)
        return self.server

    def handle(self, request: Request) -> Coroutine[Any, Any, Response]:
        """Passes a request on."""
        return self.running().handle(request)

    def watch(self, request: Request) -> Coroutine[Any, Any, WatchStream]:
        """Passes a watch on."""
        return self.running().watch(request)

    def connect(self, request: Request) -> Coroutine[Any, Any, Session]:
        """Passes a connection on."""
        return self.running().connect(request)


class ApiServers(Entrance):
    """All apiservers of a cluster; as an entrance, one of them that runs."""

    def __init__(self, sim: Simulation, count: int, gate: Gate) -> None:
        super().__init__(APISERVER)
        self._sim = sim
        self._gate = gate
        self._loop_detector = LoopDetector(sim.clock)
        self._entrances = (
            [Entrance(f"{APISERVER}/{APISERVER}-{number}") for number in range(count)] if count > 1 else []
        )
        self._ways: dict[str, BalancedTransport] = {}  # By process: all its clients share a connection.
        self.processes: list[Process] = []
        self.on_choice: list[Callable[[ApiServer], None]] = []  # Hear of each that becomes the `server`.
        self.on_silence: list[Callable[[], None]] = []  # Hear when none runs any more.
        self.between: dict[str, Callable[[Transport], Transport]] = {}  # By source: what its requests go through.

    def servers(self) -> list[ApiServer]:
        """Those that run."""
        return [each.server for each in self._entrances or [self] if each.server is not None]

    def transport(self, source: str, limit: RateLimit | None = None) -> Transport:
        """The transport for one client at the endpoint `source`."""
        is_operator = source in self.between  # Only kubesim.testing intercepts requests.
        way = ThrottledTransport(self._sim, self._way(source), self._loop_detector, limit, is_operator=is_operator)
        return self.between[source](way) if is_operator else way

    def front(self, transport: Transport, credential: ClientCertificate, login: Login) -> Front:
        """The server as kubectl needs it."""
        from kubesim.apiserver.http.local import LocalFront  # A plain run needs none.

        return LocalFront(self._sim, self.running, transport, credential, login)

    def _way(self, source: str) -> Transport:
        sim = self._sim
        gate = self._gate
        if not self._entrances or source in ANY_THAT_RUNS:
            return InProcessTransport(sim, self, source=source, gate=gate)
        if source not in self._ways:
            ways = {
                each.name: InProcessTransport(sim, each, source=source, target=each.name) for each in self._entrances
            }
            self._ways[source] = BalancedTransport(sim, source, ways, gate)
        return self._ways[source]

    def install(self, control_plane: Host, etcd: Etcd, make: MakeServer) -> None:
        """Puts them on their machines."""
        if not self._entrances:
            main = partial(self._run, self, partial(make, self._sim.on(control_plane), etcd))
            self.processes.append(control_plane.add(self.name, main))
            return
        self._sim.network.attach(self.name, LOAD_BALANCER)
        for number, entrance in enumerate(self._entrances):
            host = self._sim.add_host(f"{APISERVER}-{number}", f"192.168.49.{FIRST_ADDRESS + number}")
            own = Balancer(self._sim, etcd.cluster, source=entrance.name) if isinstance(etcd, Balancer) else etcd
            main = partial(self._run, entrance, partial(make, self._sim.on(host), own))
            self.processes.append(host.add(entrance.name, main))

    async def _run(self, entrance: Entrance, make: Callable[[str], ApiServer]) -> None:
        """One run of one server's process."""
        server = make(entrance.name)
        await server.start()
        entrance.server = server
        self._choose()
        try:
            await asyncio.get_running_loop().create_future()
        finally:
            if entrance is not self:
                entrance.server = None
                self._choose()
            else:
                self._fall_silent()
            await server.stop()

    def _choose(self) -> None:
        """Which of several answers those that are connected with none."""
        if self._entrances:
            running = self.servers()
            if not running:
                self._sim.network.take_down(self.name)
                self._fall_silent()
                return
            self._sim.network.bring_up(self.name)
            if self.server is running[0]:
                return
            self.server = running[0]
        for told in self.on_choice:
            told(self.running())

    def _fall_silent(self) -> None:
        for told in self.on_silence:
            told()


class Component(Protocol):
    """What runs in a process: a scheduler, a controller manager, a kubelet."""

    informers: Informers

    async def run(self) -> None:
        """Works until cancelled."""
        ...
