"""Pure functions that build the Endpoints object of a Service.

Addresses with the same ports share a subset. The order is deterministic, so that unchanged content causes no update:
addresses are sorted by IP, and ports by the FNV hash of their Go representation.

Left out: upstream also orders the subsets by such a hash, and accepts existing subsets in any order. It rewrites
IPv6 addresses in their canonical form.
Upstream: pkg/controller/endpoint, and RepackSubsets in pkg/api/v1/endpoints/util.go.
"""

import math
from collections.abc import Iterable, Mapping, Sequence
from functools import lru_cache
from typing import NamedTuple

from kubesim.api.meta import with_fields
from kubesim.api.services import HEADLESS_SERVICE, LAST_CHANGE_TRIGGER_TIME
from kubesim.api.stored import Object, Stored
from kubesim.api.views import Pod, Service
from kubesim.controllers.endpoints.pod_endpoint import (
    HEADLESS,
    address_types,
    find_port,
    fnv128a,
    should_pod_be_in_endpoints,
)
from kubesim.controllers.pods import is_pod_ready

MANAGED_BY = "endpoints.kubernetes.io/managed-by"
MANAGER = "endpoint-controller"
OVER_CAPACITY = "endpoints.kubernetes.io/over-capacity"
ADDRESSES_MAX = 1000

Port = tuple[str, int, str, str]  # Name, number, protocol, application protocol.


class Address(NamedTuple):
    """A Pod's address, and its entry in an Endpoints subset."""

    ip: str
    uid: str
    is_ready: bool
    object: Object


def desired_subsets(service: Service, pods: Iterable[Stored]) -> list[Object]:
    """Builds the subsets of a Service from the Pods that it selects."""
    family = address_types(service)[0]
    by_port: dict[Port | None, list[Address]] = {}
    for stored in pods:
        pod = stored.view(Pod)
        if not should_pod_be_in_endpoints(pod):
            continue
        if pod.metadata.deletion_timestamp and not service.spec.publish_not_ready_addresses:
            continue
        address = address_of(pod, service, family)
        if address is None:
            continue
        if not service.spec.ports and service.spec.cluster_ip == HEADLESS:
            by_port.setdefault(None, []).append(address)
        for port in service.spec.ports:
            number = find_port(pod, port)
            if number is not None:
                key = (port.name, number, port.protocol, port.app_protocol)
                by_port.setdefault(key, []).append(address)
    return repack_subsets(by_port)


def address_of(pod: Pod, service: Service, family: str) -> Address | None:
    """Returns the Pod's address in the Service's primary IP family, or None if it has none."""
    addresses = [each.ip for each in pod.status.pod_ips] or [pod.status.pod_ip]
    ip = next((each for each in addresses if (":" in each) == (family == "IPv6")), "")
    if not ip:
        return None
    metadata = pod.metadata
    entry: Object = {"ip": ip}
    if pod.spec.hostname and pod.spec.subdomain == service.metadata.name:
        entry["hostname"] = pod.spec.hostname
    if pod.spec.node_name:
        entry["nodeName"] = pod.spec.node_name
    entry["targetRef"] = {
        "kind": "Pod",
        "namespace": metadata.namespace,
        "name": metadata.name,
        "uid": metadata.uid,
    }
    ready = service.spec.publish_not_ready_addresses or is_pod_ready(pod)
    return Address(ip, metadata.uid, ready, entry)


def repack_subsets(by_port: Mapping[Port | None, Sequence[Address]]) -> list[Object]:
    """Groups the ports that have the same addresses into one subset."""
    ports_of: dict[tuple[tuple[str, str, bool], ...], list[Port]] = {}
    addresses_of: dict[tuple[tuple[str, str, bool], ...], list[Address]] = {}
    for port, addresses in by_port.items():
        ordered = sorted(addresses, key=lambda address: address[:2])
        key = tuple(address[:3] for address in ordered)
        addresses_of[key] = ordered
        ports_of.setdefault(key, []).extend([port] if port else [])
    subsets = []
    for key, ports in ports_of.items():
        subset: Object = {}
        for name, ready in (("addresses", True), ("notReadyAddresses", False)):
            if found := [address.object for address in addresses_of[key] if address.is_ready is ready]:
                subset[name] = found
        if ports:
            subset["ports"] = [port_object(port) for port in sorted(ports, key=port_hash)]
        subsets.append(subset)
    return sorted(subsets, key=lambda subset: repr(subset.get("ports")))


def port_object(port: Port) -> Object:
    """Converts a port to the form in an Endpoints subset."""
    name, number, protocol, application = port
    entry: Object = {"name": name} if name else {}
    entry |= {"port": number, "protocol": protocol}
    return entry | {"appProtocol": application} if application else entry


@lru_cache(1024)
def port_hash(port: Port) -> int:
    """Returns the sort key of a port: the 128-bit FNV-1a hash of the EndpointPort as Go's spew package prints it."""
    name, number, protocol, application = port
    app_protocol = f"(*string){application}" if application else "(*string)<nil>"
    text = (
        f"(v1.EndpointPort){{Name:(string){name} Port:(int32){number} Protocol:(v1.Protocol){protocol} "
        f"AppProtocol:{app_protocol}}}"
    )
    return fnv128a(text)


def plan_endpoints(service: Stored, subsets: list[Object], existing: Stored | None, trigger_time: str) -> Object | None:
    """Returns the Endpoints to write, or None if `existing` is up to date."""
    service_labels = service.metadata.labels
    headless = {HEADLESS_SERVICE: ""} if service.view(Service).spec.cluster_ip == HEADLESS else {}
    labels = {**without_keys(service_labels, HEADLESS_SERVICE), MANAGED_BY: MANAGER, **headless}
    metadata: Object = {"name": service.name, "namespace": service.namespace}
    if existing is not None:
        metadata = existing.object["metadata"]
        existing_labels = existing.metadata.labels
        is_same = without_keys(existing_labels, HEADLESS_SERVICE, MANAGED_BY) == without_keys(
            service_labels, HEADLESS_SERVICE, MANAGED_BY
        )
        is_same = is_same and existing_labels.get(MANAGED_BY) == MANAGER
        is_same = is_same and OVER_CAPACITY not in existing.metadata.annotations
        if is_same and (existing.object.get("subsets") or []) == subsets:
            return None
    annotations = without_keys(
        existing.metadata.annotations if existing else {}, LAST_CHANGE_TRIGGER_TIME, OVER_CAPACITY
    )
    if trigger_time:
        annotations[LAST_CHANGE_TRIGGER_TIME] = trigger_time
    shortened = truncate_endpoints(subsets)
    if shortened is not subsets:
        annotations[OVER_CAPACITY] = "truncated"
    metadata = with_fields({"metadata": metadata}, {"labels": labels, "annotations": annotations or None}, "metadata")
    endpoints: Object = {"apiVersion": "v1", "kind": "Endpoints", **metadata}
    return {**endpoints, "subsets": shortened} if shortened else endpoints


def truncate_endpoints(subsets: list[Object]) -> list[Object]:
    """Limits the subsets to 1000 addresses, or returns the same list if it is within the limit.

    Addresses that are not ready are dropped first, and each subset is truncated proportionally.
    """
    ready = sum(len(subset.get("addresses") or ()) for subset in subsets)
    unready = sum(len(subset.get("notReadyAddresses") or ()) for subset in subsets)
    if ready + unready <= ADDRESSES_MAX:
        return subsets
    if ready > ADDRESSES_MAX:
        name = "addresses"
        total = ready
        room = ADDRESSES_MAX
    else:
        name = "notReadyAddresses"
        total = unready
        room = ADDRESSES_MAX - ready
    left = room
    shortened = []
    for subset in subsets:
        addresses = subset.get(name) or []
        count = min(left, math.ceil(len(addresses) / total * room))
        left -= min(count, len(addresses))
        changes = {name: addresses[:count] or None}
        if name == "addresses":
            changes["notReadyAddresses"] = None
        shortened.append(with_fields(subset, changes))
    return shortened


def without_keys(labels: Mapping[str, str], *names: str) -> dict[str, str]:
    """Returns a copy of the mapping without these keys."""
    return {name: value for name, value in labels.items() if name not in names}
