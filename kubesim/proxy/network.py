"""The network of a whole cluster: its machines' kernels, their routes, and the feed of their kube-proxies."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from typing import TYPE_CHECKING

import msgspec

from kubesim.api.tokens import Trust
from kubesim.api.traffic import LOST, Connection, Hop, Reply, kernel_of
from kubesim.client.client import Client
from kubesim.proxy.config import ProxyConfig
from kubesim.proxy.feed import ServiceFeed
from kubesim.proxy.kernel import Kernel, Resolver, cross, with_hops
from kubesim.proxy.names_fallback import TableResolver
from kubesim.proxy.policy_agent import PolicyAgent
from kubesim.proxy.proxier import KubeProxy
from kubesim.proxy.routes import OUTSIDE_ADDRESS, Routes
from kubesim.sim import Network, Process, Simulation

if TYPE_CHECKING:
    from kubesim.proxy.rules import NodeRules


class PodNetwork:
    """One per cluster; `client` is kube-proxy's, `agent` that of the CNI plugin's agents.

    `trust` is what tokens are signed with. `resolver` resolves names for Pods; the addon dns replaces it.
    """

    def __init__(
        self, sim: Simulation, client: Client, agent: Client, config: ProxyConfig | None = None,
        trust: Trust | None = None,
    ) -> None:  # fmt: skip
        self.config = config or ProxyConfig()
        self.routes = Routes()
        self.feed = ServiceFeed(sim, client, self.config)
        self.policies = PolicyAgent(sim, agent)
        self.kernels: dict[str, Kernel] = {}
        self.table_resolver = TableResolver(client)
        self.resolver: Resolver = self.table_resolver
        self._sim = sim
        self._client = client
        self.apiserver = client.transport  # For programs in Pods, which bring their own tokens.
        self.trust = trust
        self.on_reply: list[Callable[[Connection, Reply], None]] = []  # Hear what became of every connection.
        self.outside = Outside(sim.network, self)
        self._watching: list[asyncio.Task[None]] = []

    def start(self) -> None:
        """Begins to watch Services and NetworkPolicies."""
        loop = asyncio.get_running_loop()
        self._watching = [
            loop.create_task(self.feed.run(), name="kube-proxy"),
            loop.create_task(self.policies.run(), name="network-policy"),
        ]

    def stop(self) -> None:
        """Ends."""
        for watching in self._watching:
            watching.cancel()

    def add_machine(self, sim: Simulation, name: str, address: str, pod_cidr: str) -> Callable[[], KubeProxy]:
        """One more machine; the result makes its kube-proxy at every start. `sim` is the world as it sees it."""
        self.routes.add(name, address, pod_cidr)
        kernel = self.kernels[name] = Kernel(sim, name, address, self)
        self._sim.faults.hosts[name].on_power_off.append(kernel.power_off)
        return lambda: KubeProxy(sim, self._client, self.feed, kernel)

    def remove_machine(self, name: str) -> None:
        """A machine is taken away for good."""
        self.routes.remove(name)
        self.kernels.pop(name).detach()

    def proxy_process(self, name: str) -> Process | None:
        """The process of a machine's kube-proxy; None if there is none."""
        host = self._sim.faults.hosts.get(name)
        return host.processes.get(f"kube-proxy/{name}") if host is not None else None


# -- outside -------------------------------------------------------------------------------------------
# The world outside of a cluster: how a client there reaches a node port, an external address or a load balancer's.
#
# A load balancer's address is announced by one node (as MetalLB does in layer 2): the first whose machine is up and,
# with externalTrafficPolicy Local, whose health check port says that it has endpoints. Addresses of Pods and of
# Services inside cannot be reached from outside: no route leads there.

OUTSIDE = "outside"


class Outside:
    """Clients on the internet."""

    def __init__(self, network: Network, machines: PodNetwork) -> None:
        self._network = network
        self._machines = machines
        network.attach(kernel_of(OUTSIDE), OUTSIDE, self._handle)

    async def _handle(self, connection: Connection) -> Reply:
        reply = await self.connect(connection)
        for listener in self._machines.on_reply:
            listener(connection, reply)
        return reply

    async def connect(self, connection: Connection) -> Reply:
        """Brings a connection to the node that it enters by."""
        node, why = self._entrance(connection)
        if not node:
            return self._failed(connection, LOST, why)
        hops = (Hop("node", node, f"{connection.destination} {why}"),) if connection.trace else ()
        here = kernel_of(OUTSIDE)
        there = kernel_of(node)
        arriving = msgspec.structs.replace(connection, arrived=True, source=connection.source or OUTSIDE_ADDRESS)
        if not await cross(self._network, here, there, patient=not connection.probing):
            return with_hops(self._failed(connection, LOST, f"{node} does not answer: its machine is down"), hops)
        reply: Reply = await self._machines.kernels[node].connect(arriving)
        return with_hops(reply, hops)

    def _entrance(self, connection: Connection) -> tuple[str, str]:
        """The node that a packet from outside arrives at, and why there."""
        address = connection.destination
        if node := self._machines.routes.machine_at(address):
            return node, f"is {node}'s own address"
        if self._machines.routes.node_of(address):
            return "", f"no route leads from outside to the Pod network ({address})"
        for node, kernel in self._machines.kernels.items():
            if self._network.is_down(node):
                continue
            rules = kernel.rules()
            owned = [(entry, port) for entry, port in rules.table.at(address, connection.port, connection.protocol)
                     if address in (*port.external_ips, *port.load_balancer_ips)]  # fmt: skip
            if owned and all(not port.external_local or _has_local(rules, node, port.name) for _, port in owned):
                return node, f"is {owned[0][1].name}'s address, announced by {node}"
        return "", f"no route leads from outside to {address}"

    def _failed(self, connection: Connection, outcome: str, reason: str) -> Reply:
        hops = (Hop("lost", OUTSIDE, reason),) if connection.trace else ()
        return Reply(outcome, reason=reason, source=connection.source, address=connection.destination,
                     port=connection.port, node=OUTSIDE, hops=hops)  # fmt: skip


def _has_local(rules: NodeRules, node: str, name: str) -> bool:
    """What the health check node port says: whether the node has ready endpoints of its own."""
    return any(
        endpoint.ready and endpoint.node == node
        for entry, port in rules.ports()
        if port.name == name
        for endpoint in entry.endpoints(port)
    )
