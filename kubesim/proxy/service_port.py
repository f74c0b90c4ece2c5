"""A Service port as kube-proxy sees it: its addresses and its traffic policies.

Upstream: pkg/proxy/serviceport.go, servicechangetracker.go. Left out: IPv6.
"""

from collections.abc import Iterable, Iterator
from typing import Any

import msgspec

from kubesim.api.stored import Object

LOCAL = "Local"
CLIENT_IP = "ClientIP"
AFFINITY_SECONDS = 10800


class ServicePort(msgspec.Struct, frozen=True, gc=False):
    """One port of one Service."""

    namespace: str
    service: str
    port_name: str
    protocol: str
    cluster_ip: str
    port: int
    node_port: int = 0
    external_ips: tuple[str, ...] = ()
    load_balancer_ips: tuple[str, ...] = ()
    source_ranges: tuple[str, ...] = ()
    affinity_seconds: int = 0  # 0 means no session affinity.
    internal_local: bool = False
    external_local: bool = False
    health_check_node_port: int = 0

    @property
    def name(self) -> str:
        """The name in rules and logs: namespace/name:port."""
        port = f":{self.port_name}" if self.port_name else ""
        return f"{self.namespace}/{self.service}{port}"

    @property
    def is_externally_accessible(self) -> bool:
        """Whether the port has a node port, a load balancer IP or an external IP."""
        return bool(self.node_port or self.load_balancer_ips or self.external_ips)

    @property
    def uses_cluster_endpoints(self) -> bool:
        """Whether endpoints on other nodes are needed. In-cluster traffic to external addresses uses them too."""
        return not self.internal_local or self.is_externally_accessible

    @property
    def uses_local_endpoints(self) -> bool:
        """Whether a Local traffic policy needs the endpoints on the same node."""
        return self.internal_local or (self.external_local and self.is_externally_accessible)


def ports_of(service: Object) -> tuple[ServicePort, ...]:
    """The ports of a Service that need rules. Headless and ExternalName Services have none."""
    spec: Object = service["spec"]
    if spec.get("type") == "ExternalName" or spec.get("clusterIP", "") in ("", "None"):
        return ()
    return tuple(_ports(service, spec))


def _ports(service: Object, spec: Object) -> Iterator[ServicePort]:
    metadata = service["metadata"]
    shared: dict[str, Any] = {
        "namespace": metadata["namespace"],
        "service": metadata["name"],
        "cluster_ip": spec["clusterIP"],
        "external_ips": _ipv4_only(spec.get("externalIPs") or ()),
        "load_balancer_ips": _load_balancer_ips(service),
        "source_ranges": _source_ranges(spec),
        "affinity_seconds": _affinity_seconds(spec),
        "internal_local": spec.get("internalTrafficPolicy") == LOCAL,
        "external_local": spec.get("externalTrafficPolicy") == LOCAL,
        "health_check_node_port": spec.get("healthCheckNodePort") or 0,
    }
    for port in spec.get("ports") or ():
        yield ServicePort(
            port_name=port.get("name", ""),
            protocol=port.get("protocol", "TCP"),
            port=port["port"],
            node_port=port.get("nodePort") or 0,
            **shared,
        )


def _load_balancer_ips(service: Object) -> tuple[str, ...]:
    """The load balancer IPs with ipMode VIP, whose traffic reaches the nodes with that IP as its destination."""
    balancer = (service.get("status") or {}).get("loadBalancer") or {}
    return _ipv4_only(
        each["ip"] for each in balancer.get("ingress") or () if each.get("ip") and each.get("ipMode", "VIP") == "VIP"
    )


def _source_ranges(spec: Object) -> tuple[str, ...]:
    """The sources that may use the load balancer IPs; empty if all may."""
    ranges = _ipv4_only(each.strip() for each in spec.get("loadBalancerSourceRanges") or ())
    return () if any(each.endswith("/0") for each in ranges) else ranges


def _ipv4_only(addresses: Iterable[str]) -> tuple[str, ...]:
    return tuple(each for each in addresses if ":" not in each)


def _affinity_seconds(spec: Object) -> int:
    if spec.get("sessionAffinity") != CLIENT_IP:
        return 0
    client = (spec.get("sessionAffinityConfig") or {}).get("clientIP") or {}
    return int(client.get("timeoutSeconds") or AFFINITY_SECONDS)
