"""The IPVS mode of kube-proxy: generates the virtual servers and ipset entries for one Service port.

Each Service address is bound to the dummy interface kube-ipvs0 and becomes a virtual server, with the endpoints as its
real servers. A fixed set of iptables rules (`ipvs_iptables.py`) uses ipsets to decide which packets to masquerade or
drop.

Upstream: syncProxyRules in pkg/proxy/ipvs/proxier.go. Left out: schedulers other than rr, graceful termination of real
servers.
"""

from collections.abc import Sequence

import msgspec

from kubesim.proxy.config import ProxyNode
from kubesim.proxy.endpoint import Endpoint
from kubesim.proxy.packet import in_cidr
from kubesim.proxy.service_port import ServicePort
from kubesim.proxy.topology import EndpointCategories

CLUSTER_IP = "KUBE-CLUSTER-IP"
LOOP_BACK = "KUBE-LOOP-BACK"
IPVS_IPS = "KUBE-IPVS-IPS"
EXTERNAL_IP = "KUBE-EXTERNAL-IP"
EXTERNAL_IP_LOCAL = "KUBE-EXTERNAL-IP-LOCAL"
BALANCER = "KUBE-LOAD-BALANCER"
BALANCER_LOCAL = "KUBE-LOAD-BALANCER-LOCAL"
BALANCER_FW = "KUBE-LOAD-BALANCER-FW"
SOURCE_CIDR = "KUBE-LOAD-BALANCER-SOURCE-CIDR"
SOURCE_IP = "KUBE-LOAD-BALANCER-SOURCE-IP"
HEALTH_CHECK = "KUBE-HEALTH-CHECK-NODE-PORT"


BlockedAddress = tuple[str, str, int]  # Address, protocol and port of a load balancer that the node may not reach.


class VirtualServer(msgspec.Struct, frozen=True):
    """An IPVS virtual server: one address and port that is load-balanced."""

    address: str
    port: int
    protocol: str
    persistent_seconds: int
    servers: tuple[str, ...]  # ip:port of the endpoints.
    service: str

    @property
    def name(self) -> str:
        """The protocol and address, such as "TCP 10.96.0.1:443"."""
        return f"{self.protocol} {self.address}:{self.port}"


class SetEntry(msgspec.Struct, frozen=True):
    """An entry of an ipset."""

    set: str
    entry: str


class IpvsPort(msgspec.Struct, frozen=True):
    """The virtual servers and ipset entries for one Service port."""

    servers: list[VirtualServer]
    members: list[SetEntry]
    blocked: list[BlockedAddress]


def ipvs_rules_for_port(
    port: ServicePort, endpoints: Sequence[Endpoint], categories: EndpointCategories, node: ProxyNode
) -> IpvsPort:
    """Generates the IPVS configuration for a Service port on `node`."""
    result = IpvsPort([], [], [])
    protocol = port.protocol.lower()
    internal = _real_servers(categories, local=port.internal_local)
    _add_virtual_server(result, port, port.cluster_ip, port.port, internal)
    result.members.append(SetEntry(CLUSTER_IP, f"{port.cluster_ip},{protocol}:{port.port}"))
    external = _real_servers(categories, local=port.external_local)
    for ip in port.external_ips:
        _add_virtual_server(result, port, ip, port.port, external)
        name = EXTERNAL_IP_LOCAL if port.external_local else EXTERNAL_IP
        result.members.append(SetEntry(name, f"{ip},{protocol}:{port.port}"))
    for ip in port.load_balancer_ips:
        _add_virtual_server(result, port, ip, port.port, external)
        _add_load_balancer_entries(result, port, ip, node)
    if port.node_port:
        _add_virtual_server(result, port, node.address, port.node_port, external)
        name, entry = node_port_member(port.protocol, port.node_port, node.address)
        result.members.append(SetEntry(f"KUBE-NODE-PORT-{name}", entry))
        if port.external_local:
            result.members.append(SetEntry(f"KUBE-NODE-PORT-LOCAL-{name}", entry))
    # Every address except the node's own is bound to kube-ipvs0.
    result.members.extend(SetEntry(IPVS_IPS, each.address) for each in result.servers if each.address != node.address)
    if port.health_check_node_port:
        result.members.append(SetEntry(HEALTH_CHECK, str(port.health_check_node_port)))
    for endpoint in endpoints:
        if endpoint.node == node.name:
            entry = f"{endpoint.ip},{protocol}:{endpoint.port},{endpoint.ip}"
            result.members.append(SetEntry(LOOP_BACK, entry))
    return result


def _real_servers(categories: EndpointCategories, *, local: bool) -> Sequence[Endpoint]:
    """The endpoints of a virtual server.

    A Local policy without local endpoints falls back to `cluster`, which is empty if the port has only a cluster IP.
    """
    return categories.local if local and categories.local else categories.cluster


def node_port_member(protocol: str, number: int, address: str) -> tuple[str, str]:
    """The ipset name's suffix and the entry for a node port. SCTP needs a hash set, because bitmaps lack it."""
    return ("SCTP-HASH", f"{address},sctp:{number}") if protocol == "SCTP" else (protocol, str(number))


def _add_virtual_server(
    result: IpvsPort, port: ServicePort, ip: str, number: int, endpoints: Sequence[Endpoint]
) -> None:
    """Adds a virtual server."""
    addresses = tuple(endpoint.address for endpoint in endpoints)
    result.servers.append(VirtualServer(ip, number, port.protocol, port.affinity_seconds, addresses, port.name))


def _add_load_balancer_entries(result: IpvsPort, port: ServicePort, ip: str, node: ProxyNode) -> None:
    entry = f"{ip},{port.protocol.lower()}:{port.port}"
    members = [SetEntry(BALANCER, entry)]
    if port.external_local:
        members.append(SetEntry(BALANCER_LOCAL, entry))
    if port.source_ranges:
        members.append(SetEntry(BALANCER_FW, entry))
        members += [SetEntry(SOURCE_CIDR, f"{entry},{source}") for source in port.source_ranges]
        if any(in_cidr(node.address, source) for source in port.source_ranges):
            members.append(SetEntry(SOURCE_IP, f"{entry},{ip}"))
        else:
            result.blocked.append((ip, port.protocol, port.port))
    result.members.extend(members)
