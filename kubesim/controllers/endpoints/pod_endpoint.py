"""Pure functions that convert a Pod to an endpoint of a Service: addresses, conditions and ports.

Left out: rewriting IPv6 addresses in their canonical form.
Upstream: utils.go and util/controller_utils.go in k8s.io/endpointslice.
"""

from collections.abc import Iterable, Sequence
from functools import lru_cache

import msgspec

from kubesim.api.services import ZONE, uses_topology_annotation
from kubesim.api.stored import Object, Stored
from kubesim.api.views import Pod, Service, ServicePort
from kubesim.api.views.discovery import EndpointPort
from kubesim.controllers.pods import is_pod_ready, is_pod_terminal

HEADLESS = "None"
ADDRESS_TYPES = ("IPv4", "IPv6")
SAME_NODE = "PreferSameNode"
ZONE_DISTRIBUTIONS = (SAME_NODE, "PreferSameZone", "PreferClose")
FNV_OFFSET = 0x6C62272E07BB014262B821756295C58D
FNV_PRIME = 2**88 + 0x13B

PortKey = tuple[tuple[str, str, int, str], ...]  # (name, protocol, port, application protocol), sorted.


class EndpointKey(msgspec.Struct, frozen=True):
    """Identifies an endpoint within a Service."""

    addresses: tuple[str, ...]
    name: str


class Group(msgspec.Struct, frozen=True):
    """An address type and a list of ports. All endpoints in one EndpointSlice have the same ones."""

    address_type: str
    ports: PortKey


class PodEndpoint(msgspec.Struct, frozen=True):
    """A Pod's endpoint for one address type, and the group that it belongs to."""

    group: Group
    key: EndpointKey
    endpoint: Object


def address_types(service: Service) -> Sequence[str]:
    """Returns the address types (IP families) of a Service."""
    types = [family for family in service.spec.ip_families if family in ADDRESS_TYPES]
    if types:
        return types
    if service.spec.cluster_ip in ("", HEADLESS):
        return ADDRESS_TYPES
    return ("IPv6",) if ":" in service.spec.cluster_ip else ("IPv4",)


def should_pod_be_in_endpoints(pod: Pod) -> bool:
    """Whether a Pod has an IP address and is not in a terminal phase. A terminating Pod keeps its endpoint."""
    return not is_pod_terminal(pod) and bool(pod.status.pod_ip or pod.status.pod_ips)


def pod_to_endpoints(pod: Pod, service: Service, zone: str) -> list[PodEndpoint]:
    """Returns one endpoint for each address type that both the Pod and the Service have."""
    ports = get_endpoint_ports(pod, service)
    endpoints = []
    for address_type in address_types(service):
        addresses = tuple(ip.ip for ip in pod.status.pod_ips if (":" in ip.ip) == (address_type == "IPv6"))
        if addresses:
            key = EndpointKey(addresses, pod.metadata.name)
            endpoints.append(
                PodEndpoint(Group(address_type, ports), key, pod_to_endpoint(pod, service, addresses, zone))
            )
    return endpoints


def pod_to_endpoint(pod: Pod, service: Service, addresses: Sequence[str], zone: str) -> Object:
    """Builds the EndpointSlice entry for a Pod.

    A terminating Pod can be `serving`, but it is not `ready` unless the Service has `publishNotReadyAddresses`.
    """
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
        "kind": "Pod",
        "namespace": metadata.namespace,
        "name": metadata.name,
        "uid": metadata.uid,
    }
    if pod.spec.node_name:
        entry["nodeName"] = pod.spec.node_name
    if zone:
        entry["zone"] = zone
    hints = topology_hints(service.spec.traffic_distribution, pod.spec.node_name, zone)
    if hints and ready and not uses_topology_annotation(service.metadata.annotations):
        entry["hints"] = hints
    return entry


def topology_hints(distribution: str, node: str, zone: str) -> Object:
    """Returns the topology hints that the Service's `trafficDistribution` calls for."""
    found: Object = {}
    if zone and distribution in ZONE_DISTRIBUTIONS:
        found["forZones"] = [{"name": zone}]
    if node and distribution == SAME_NODE:
        found["forNodes"] = [{"name": node}]
    return found


def get_endpoint_ports(pod: Pod, service: Service) -> PortKey:
    """Resolves the Service's target ports for a Pod. Skips named ports that the Pod does not have."""
    found = []
    for port in service.spec.ports:
        number = find_port(pod, port)
        if number is not None:
            found.append((port.name, port.protocol, number, port.app_protocol))
    return tuple(sorted(found))


def find_port(pod: Pod, port: ServicePort) -> int | None:
    """Resolves a `targetPort`, which is a number or the name of a container port."""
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
    """Converts ports to their form and order in an EndpointSlice."""
    objects = []
    for name, protocol, port, app_protocol in sorted(ports, key=_port_hash):
        entry: Object = {"name": name, "protocol": protocol, "port": port}
        if app_protocol:
            entry["appProtocol"] = app_protocol
        objects.append(entry)
    return objects


@lru_cache(1024)
def _port_hash(port: tuple[str, str, int, str]) -> int:
    """Returns the sort key of a port: the hash of the EndpointPort as Go's spew package prints it."""
    name, protocol, number, app_protocol = port
    return fnv128a(
        f"(v1.EndpointPort){{Name:(*string){name} Protocol:(*v1.Protocol){protocol} Port:(*int32){number} "
        f"AppProtocol:(*string){app_protocol or '<nil>'}}}"
    )


def fnv128a(text: str) -> int:
    """Returns the 128-bit FNV-1a hash."""
    value = FNV_OFFSET
    for byte in text.encode():
        value = (value ^ byte) * FNV_PRIME % 2**128
    return value


def port_key(ports: Iterable[EndpointPort]) -> PortKey:
    """Converts the ports of an EndpointSlice to a comparable key."""
    return tuple(sorted((port.name, port.protocol, port.port or 0, port.app_protocol) for port in ports))


def pod_endpoints_changed(old: Stored, new: Stored) -> bool:
    """Whether a Pod update can change its endpoints. Most status updates cannot.

    Upstream overlooks an unready Pod that reaches a terminal phase, until the Service's next sync.
    """
    return _endpoint_fields(old.view(Pod)) != _endpoint_fields(new.view(Pod))


def _endpoint_fields(pod: Pod) -> tuple[object, ...]:
    """Returns the Pod fields that appear in endpoints, and the labels that Services select by."""
    return (
        pod.metadata.labels,
        bool(pod.metadata.deletion_timestamp),
        pod.status.pod_ips,
        pod.spec.node_name,
        pod.spec.hostname,
        pod.spec.subdomain,
        is_pod_ready(pod),
        is_pod_terminal(pod),
    )


def zone_of(node: Stored) -> str:
    """Returns the node's zone label, or "" if it has none."""
    return node.metadata.labels.get(ZONE, "")
