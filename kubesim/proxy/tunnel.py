"""Routes connections from the user's machine to one port of a Service, as `minikube service` does.

A connection enters at the Service's node port. If there is none, a node opens it to the cluster IP. Either way the
current rules of that node's kube-proxy choose the endpoint. The entry node stays the same while it is usable, because
each node keeps its own session affinity. kube-proxy has no rules for a headless Service, so there a ready endpoint is
chosen at random, as a client chooses among the DNS records.
"""

from collections.abc import Iterable

import msgspec

from kubesim.api.stored import Object
from kubesim.api.traffic import REFUSED, TCP, Connection, Reply
from kubesim.proxy.endpoint import endpoints_of
from kubesim.proxy.kernel import Kernel
from kubesim.proxy.network import PodNetwork
from kubesim.proxy.routes import OUTSIDE_ADDRESS
from kubesim.sim import Simulation


class ServiceTunnel:
    """Chooses the entry node and the destination of each connection."""

    def __init__(self, sim: Simulation, pod_network: PodNetwork) -> None:
        self._network = sim.network
        self._pod_network = pod_network
        self._random = sim.chance.stream("service-tunnel")

    async def connect(self, service: Object, slices: Iterable[Object], connection: Connection) -> Reply:
        """Sends `connection` to the Service's port `connection.port`; its source and destination are replaced."""
        spec = service["spec"]
        name = f"{service['metadata']['namespace']}/{service['metadata']['name']}"
        ports = [port for port in spec.get("ports") or () if (port["port"], port["protocol"]) == (connection.port, TCP)]
        if not ports:
            return Reply(REFUSED, reason=f"{name} has no TCP port {connection.port}")
        kernels = [kernel for node, kernel in self._pod_network.kernels.items() if not self._network.is_down(node)]
        if not kernels:
            return Reply(REFUSED, reason="no node is running")
        cluster_ip = spec.get("clusterIP", "None")
        if cluster_ip == "None":
            found = endpoints_of(slices).get((ports[0].get("name", ""), TCP), ())
            endpoints = [(each.ip, each.port) for each in found if each.ready]
            if not endpoints:
                return Reply(REFUSED, reason=f"{name} has no endpoints")
            return await connect_from(kernels[0], connection, *self._random.choice(endpoints))
        kernel = max(kernels, key=lambda each: entry_rank(each, cluster_ip, connection.port))
        if not kernel.table.at(cluster_ip, connection.port, TCP):
            return Reply(REFUSED, reason=f"no running node has kube-proxy rules for {name}")
        if node_port := ports[0].get("nodePort"):
            external = msgspec.structs.replace(
                connection, source=OUTSIDE_ADDRESS, destination=kernel.address, port=node_port
            )
            return await self._pod_network.outside.connect(external)
        return await connect_from(kernel, connection, cluster_ip, connection.port)


def entry_rank(kernel: Kernel, cluster_ip: str, port: int) -> tuple[bool, bool, bool]:
    """Ranks a node: it has rules for the port, a Local traffic policy finds an endpoint, and they are up to date."""
    rules = kernel.rules()
    found = rules.table.at(cluster_ip, port, TCP)
    if not found:
        return False, False, False
    entry, service_port = found[0]
    is_local = service_port.external_local if service_port.node_port else service_port.internal_local
    satisfies_policy = not is_local or bool(rules.categories(entry, service_port).local)
    return True, satisfies_policy, kernel.is_current


async def connect_from(kernel: Kernel, connection: Connection, address: str, port: int) -> Reply:
    """Opens the connection as a process on that node would."""
    local = msgspec.structs.replace(connection, source=kernel.address, destination=address, port=port)
    return await kernel.connect(local)
