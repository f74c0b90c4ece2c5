"""The endpoint of a Pod behind a Service: addresses, conditions and ports. Pure.

Upstream: utils.go and util/controller_utils.go of k8s.io/endpointslice.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence

import msgspec

from kubesim.api.services import ZONE
from kubesim.api.stored import Object, Stored
from kubesim.api.views import Pod, Service, ServicePort
from kubesim.api.views.discovery import EndpointPort
from kubesim.controllers.pods import is_pod_ready, is_pod_terminal

HEADLESS = "None"
ADDRESS_TYPES = ("IPv4", "IPv6")
SAME_NODE = "PreferSameNode"
NEAR = (SAME_NODE, "PreferSameZone", "PreferClose")

PortKey = tuple[tuple[str, str, int, str], ...]  # (name, protocol, port, application protocol), sorted.


class EndpointKey(msgspec.Struct, frozen=True):
    """Identifies an endpoint within a Service."""

    addresses: tuple[str, ...]
    name: str


class Group(msgspec.Struct, frozen=True):
    """Endpoints in one slice have the same address type and ports."""

    address_type: str
    ports: PortKey


class Placed(msgspec.Struct, frozen=True):
    """A Pod's endpoint of one kind of address."""

    group: Group
    key: EndpointKey
    endpoint: Object


def address_types(service: Service) -> Sequence[str]:
    """The kinds of addresses that a Service has."""
    types = [family for family in service.spec.ip_families if family in ADDRESS_TYPES]
    if types:
        return types
    if service.spec.cluster_ip in ("", HEADLESS):
        return ADDRESS_TYPES
    return ("IPv6",) if ":" in service.spec.cluster_ip else ("IPv4",)


def belongs(pod: Pod) -> bool:
    """Whether a Pod has an endpoint: it needs an address and must not have ended; a terminating one still has it."""
    return not is_pod_terminal(pod) and bool(pod.status.pod_ip or pod.status.pod_ips)


def place(pod: Pod, service: Service, zone: str) -> list[Placed]:
    """The Pod's endpoints, one per kind of address that both have."""
    ports = ports_of(pod, service)
    placed = []
    for address_type in address_types(service):
        addresses = tuple(ip.ip for ip in pod.status.pod_ips if (":" in ip.ip) == (address_type == "IPv6"))
        if addresses:
            key = EndpointKey(addresses, pod.metadata.name)
            placed.append(Placed(Group(address_type, ports), key, endpoint(pod, service, addresses, zone)))
    return placed


def endpoint(pod: Pod, service: Service, addresses: Sequence[str], zone: str) -> Object:
    """The Pod as an entry of a slice. A terminating Pod may still serve, but is never "ready"."""
    serving = is_pod_ready(pod)
    terminating = bool(pod.metadata.deletion_timestamp)
    ready = service.spec.publish_not_ready_addresses or (serving and not terminating)
    metadata = pod.metadata
    entry: Object = {
        "addresses": list(addresses),
        "conditions": {"ready": ready, "serving": serving, "terminating": terminating},
    }
    if pod.spec.hostname and pod.spec.subdomain == service.metadata.name:
        entry["hostname"] = pod.spec.hostname
    entry["targetRef"] = {
        "kind": "Pod", "namespace": metadata.namespace, "name": metadata.name, "uid": metadata.uid,
    }  # fmt: skip
    if pod.spec.node_name:
        entry["nodeName"] = pod.spec.node_name
    if zone:
        entry["zone"] = zone
    if near := hints(service.spec.traffic_distribution, pod.spec.node_name, zone):
        entry["hints"] = near
    return entry


def hints(distribution: str, node: str, zone: str) -> Object:
    """The zone and node whose clients should use an endpoint, if `trafficDistribution` asks for it."""
    found: Object = {}
    if zone and distribution in NEAR:
        found["forZones"] = [{"name": zone}]
    if node and distribution == SAME_NODE:
        found["forNodes"] = [{"name": node}]
    return found


def ports_of(pod: Pod, service: Service) -> PortKey:
    """The Pod's ports behind the Service's, without named ones that the Pod lacks."""
    found = []
    for port in service.spec.ports:
        number = find_port(pod, port)
        if number is not None:
            found.append((port.name, port.protocol, number, port.app_protocol))
    return tuple(sorted(found))


def find_port(pod: Pod, port: ServicePort) -> int | None:
    """The container port that a Service's port leads to: a number, or a name that a container gives."""
    target = port.target_port
    if not isinstance(target, str):
        return target or port.port
    sidecars = [container for container in pod.spec.init_containers if container.restart_policy == "Always"]
    for container in (*pod.spec.containers, *sidecars):
        for candidate in container.ports:
            if candidate.name == target and candidate.protocol == port.protocol:
                return candidate.container_port
    return None


def port_objects(ports: PortKey) -> list[Object]:
    """The ports as a slice holds them."""
    objects = []
    for name, protocol, port, app_protocol in ports:
        entry: Object = {"name": name, "protocol": protocol, "port": port}
        if app_protocol:
            entry["appProtocol"] = app_protocol
        objects.append(entry)
    return objects


def port_key(ports: Iterable[EndpointPort]) -> PortKey:
    """The ports of a slice in a form that can be compared."""
    return tuple(sorted((port.name, port.protocol, port.port or 0, port.app_protocol) for port in ports))


def is_change(old: Stored, new: Stored) -> bool:
    """Whether a change of a Pod can change its endpoints. Most status updates cannot."""
    return facts_of(old.view(Pod)) != facts_of(new.view(Pod))


def facts_of(pod: Pod) -> tuple[object, ...]:
    """All that endpoints show of a Pod, and the labels by which Services select it."""
    return (
        pod.metadata.labels, bool(pod.metadata.deletion_timestamp), pod.status.pod_ips, pod.spec.node_name,
        pod.spec.hostname, pod.spec.subdomain, is_pod_ready(pod), is_pod_terminal(pod),
    )  # fmt: skip


def zone_of(node: Stored) -> str:
    """The zone of a node; "" if it has no such label."""
    return node.metadata.labels.get(ZONE, "")
