"""Clients outside the cluster, and how they reach node ports, external IPs and load balancer IPs.

One node announces a load balancer's IP, as in MetalLB's layer 2 mode. It is the first node that is running and, with
externalTrafficPolicy Local, has a ready endpoint. Pod IPs and cluster IPs are not routable from outside.
"""

from __future__ import annotations

import asyncio
from collections.abc import Mapping
from typing import TYPE_CHECKING

import msgspec

from kubesim.api.traffic import AT_NETWORK, AT_ROUTE, LOST, Connection, Hop, Reply, kernel_of
from kubesim.proxy.attempt_log import AttemptLog
from kubesim.proxy.kernel import Kernel, cross, with_hops
from kubesim.proxy.routes import OUTSIDE_ADDRESS, Routes
from kubesim.sim import Network

if TYPE_CHECKING:
    from kubesim.proxy.rules import NodeRules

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
        down = f"{node} does not respond: the node is down"
        try:
            has_arrived = await cross(self._network, here, there, retransmit=not connection.probing)
        except asyncio.CancelledError:  # The client has stopped waiting.
            if self._network.is_down(node):
                self._failed(connection, AT_NETWORK, down)
            raise
        if not has_arrived:
            return with_hops(self._failed(connection, AT_NETWORK, down), hops)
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
            rules = kernel.rules()
            owned = [
                (entry, port)
                for entry, port in rules.table.at(address, connection.port, connection.protocol)
                if address in (*port.external_ips, *port.load_balancer_ips)
            ]
            if owned and all(
                not port.external_local or _has_local_endpoint(rules, node, port.name) for _, port in owned
            ):
                return node, f"is {owned[0][1].name}'s address, announced by {node}"
        return "", f"no route leads from outside to {address}"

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


def _has_local_endpoint(rules: NodeRules, node: str, name: str) -> bool:
    """Whether the node has a ready local endpoint, which is what the health check node port reports."""
    return any(
        endpoint.ready and endpoint.node == node
        for entry, port in rules.ports()
        if port.name == name
        for endpoint in entry.endpoints(port)
    )
