"""What kube-proxy makes of one port of a Service in mode ipvs: virtual servers, and members of ipsets. Pure.

Every address of a Service is put on the device kube-ipvs0 and becomes a virtual server with its endpoints behind it.
A handful of iptables rules, the same whatever Services there are, ask ipsets who has to be masqueraded or dropped.
Upstream: syncProxyRules in pkg/proxy/ipvs/proxier.go. Left out: schedulers but rr, real
servers that end gracefully.
"""

from __future__ import annotations

from collections.abc import Sequence

import msgspec

from kubesim.proxy.config import NodeFacts
from kubesim.proxy.packet import is_in
from kubesim.proxy.service_port import Endpoint, ServicePort
from kubesim.proxy.table import Categories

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


Closed = tuple[str, str, int]  # Address, protocol and port of a load balancer that the node itself may not reach.


class VirtualServer(msgspec.Struct, frozen=True):
    """One address that is balanced."""

    address: str
    port: int
    protocol: str
    persistent_seconds: int
    servers: tuple[str, ...]  # ip:port of the endpoints.
    service: str

    @property
    def name(self) -> str:
        """TCP 10.96.0.1:443, as ipvsadm begins its lines."""
        return f"{self.protocol} {self.address}:{self.port}"


class Member(msgspec.Struct, frozen=True):
    """An entry of an ipset."""

    set: str
    entry: str


class IpvsPort(msgspec.Struct, frozen=True):
    """What one port of a Service adds."""

    servers: list[VirtualServer]
    members: list[Member]
    closed: list[Closed]


def ipvs_rules_of(port: ServicePort, found: Categories, node: NodeFacts) -> IpvsPort:
    """All that a port adds on `node`."""
    result = IpvsPort([], [], [])
    protocol = port.protocol.lower()
    internal = _behind(port, found, local=port.internal_local)
    _serve(result, port, port.cluster_ip, port.port, internal)
    result.members.append(Member(CLUSTER_IP, f"{port.cluster_ip},{protocol}:{port.port}"))
    external = _behind(port, found, local=port.external_local)
    for ip in port.external_ips:
        _serve(result, port, ip, port.port, external)
        name = EXTERNAL_IP_LOCAL if port.external_local else EXTERNAL_IP
        result.members.append(Member(name, f"{ip},{protocol}:{port.port}"))
    for ip in port.load_balancer_ips:
        _serve(result, port, ip, port.port, external)
        _balancer(result, port, ip, node)
    if port.node_port:
        _serve(result, port, node.address, port.node_port, external, is_bound=False)
        name, entry = node_port_member(port.protocol, port.node_port, node.address)
        result.members.append(Member(f"KUBE-NODE-PORT-{name}", entry))
        if port.external_local:
            result.members.append(Member(f"KUBE-NODE-PORT-LOCAL-{name}", entry))
    if port.health_check_node_port:
        result.members.append(Member(HEALTH_CHECK, str(port.health_check_node_port)))
    for endpoint in found.reachable:
        if endpoint.node == node.name:
            entry = f"{endpoint.ip},{protocol}:{endpoint.port},{endpoint.ip}"
            result.members.append(Member(LOOP_BACK, entry))
    return result


def _behind(port: ServicePort, found: Categories, *, local: bool) -> Sequence[Endpoint]:
    """The endpoints of one way in. Policy Local falls back to all endpoints, for clients inside of the cluster."""
    if not local:
        return found.cluster
    if found.local or port.internal_local:
        return found.local
    return found.cluster


def node_port_member(protocol: str, number: int, address: str) -> tuple[str, str]:
    """How a node port is kept: (end of the set's name, entry). A bitmap of ports knows no SCTP."""
    return ("SCTP-HASH", f"{address},sctp:{number}") if protocol == "SCTP" else (protocol, str(number))


def _serve(
    result: IpvsPort, port: ServicePort, ip: str, number: int, endpoints: Sequence[Endpoint], *, is_bound: bool = True
) -> None:
    """Adds a virtual server; `is_bound`: its address is put on kube-ipvs0."""
    addresses = tuple(endpoint.address for endpoint in endpoints)
    result.servers.append(VirtualServer(ip, number, port.protocol, port.affinity_seconds, addresses, port.name))
    if is_bound:
        result.members.append(Member(IPVS_IPS, ip))


def _balancer(result: IpvsPort, port: ServicePort, ip: str, node: NodeFacts) -> None:
    entry = f"{ip},{port.protocol.lower()}:{port.port}"
    members = [Member(BALANCER, entry)]
    if port.external_local:
        members.append(Member(BALANCER_LOCAL, entry))
    if port.source_ranges:
        members.append(Member(BALANCER_FW, entry))
        members += [Member(SOURCE_CIDR, f"{entry},{source}") for source in port.source_ranges]
        if any(is_in(node.address, source) for source in port.source_ranges):
            members.append(Member(SOURCE_IP, f"{entry},{ip}"))
        else:
            result.closed.append((ip, port.protocol, port.port))
    result.members.extend(members)
