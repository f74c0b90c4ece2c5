"""Clients outside the cluster, and how they reach node ports, external IPs and load balancer IPs.

One node announces a load balancer's IP, as in MetalLB's layer 2 mode. It is the first node that is running and, with
externalTrafficPolicy Local, has a ready endpoint. Pod IPs and cluster IPs are not routable from outside.
"""

import asyncio
from collections.abc import Mapping

import msgspec

from kubesim.api.traffic import AT_NETWORK, AT_ROUTE, LOST, Connection, Hop, Reply, kernel_of
from kubesim.proxy.attempt_log import AttemptLog
from kubesim.proxy.kernel import Kernel, cross, with_hops
from kubesim.proxy.routes import OUTSIDE_ADDRESS, Routes
from kubesim.proxy.service_port import ServicePort
from kubesim.proxy.table import Table
from kubesim.sim import Network

OUTSIDE = "outside"


class Outside:
    """Clients on the internet."""

    def __init__(self, network: Network, routes: Routes, kernels: Mapping[str, Kernel], attempts: AttemptLog) -> None:
        self._network = network
        self._routes = routes
        self._kernels = kernels
        self._attempts = attempts
        network.attach(kernel_of(OUTSIDE), OUTSIDE, self.connect)

    async def connect(self, connection: Connection) -> Reply:
        """Routes a connection to its entry node."""
        node, why = self._entry_node(connection)
        if not node:
            return self._failed(connection, AT_ROUTE, why)
        hops = (Hop("node", node, f"{connection.destination} {why}"),) if connection.trace else ()
        here = kernel_of(OUTSIDE)
        there = kernel_of(node)
        arriving = msgspec.structs.replace(connection, arrived=True, source=connection.source or OUTSIDE_ADDRESS)
        try:
            is_open = await cross(self._network, here, there, connection)
            is_open = is_open and await cross(self._network, there, here, connection)
        except asyncio.CancelledError:  # The client has stopped waiting.
            if not self._network.connects(here, there):
                self._unreachable(connection, node)
            raise
        if not is_open or node not in self._kernels:  # The node may have been removed in the meantime.
            return with_hops(self._unreachable(connection, node), hops)
        reply: Reply = await self._kernels[node].connect(arriving, sender=OUTSIDE)
        return with_hops(reply, hops)

    def _entry_node(self, connection: Connection) -> tuple[str, str]:
        """Returns the entry node for a connection and the reason for it. The node is "" if there is no route."""
        address = connection.destination
        if node := self._routes.node_with_address(address):
            return node, f"is {node}'s own address"
        if self._routes.node_of(address):
            return "", f"no route leads from outside to the Pod network ({address})"
        for node, kernel in self._kernels.items():
            if self._network.is_down(node):
                continue
            owned = [
                (entry, port)
                for entry, port in kernel.table.at(address, connection.port, connection.protocol)
                if _is_external(address, port)
            ]
            if owned and all(not port.external_local or entry.local_ready_endpoints(node) for entry, port in owned):
                return node, f"is {owned[0][1].name}'s address, announced by {node}"
        return "", self._explain_no_entry(connection)

    def _explain_no_entry(self, connection: Connection) -> str:
        """Why no node accepts a connection to an address that belongs to no node or Pod."""
        address = connection.destination
        table = next((kernel.table for kernel in self._kernels.values() if kernel.is_current), Table())
        ports = [port for entry in table.entries() for port in entry.ports if _is_external(address, port)]
        if not ports:
            return f"no route leads from outside to {address}"
        for port in ports:
            if (port.port, port.protocol) == (connection.port, connection.protocol):
                return (
                    f"no node announces {address}: {port.name} has externalTrafficPolicy Local, and no ready endpoint "
                    "on a running node"
                )
        return f"{address} is the address of a Service that has no {connection.protocol} port {connection.port}"

    def _unreachable(self, connection: Connection, node: str) -> Reply:
        if self._network.is_down(node):
            return self._failed(connection, AT_NETWORK, f"{node} does not respond: the node is down")
        return self._failed(connection, AT_NETWORK, f"{node} is unreachable from outside")

    def _failed(self, connection: Connection, hop: str, reason: str) -> Reply:
        """Records that a connection was lost before it reached a node, and returns that outcome."""
        hops = (Hop("lost", OUTSIDE, reason),) if connection.trace else ()
        reply = Reply(
            LOST,
            reason=reason,
            source=connection.source,
            address=connection.destination,
            port=connection.port,
            node=OUTSIDE,
            hops=hops,
            hop=hop,
        )
        self._attempts.note_connection(OUTSIDE, connection, reply)
        return reply


def _is_external(address: str, port: ServicePort) -> bool:
    return address in port.external_ips or address in port.load_balancer_ips
