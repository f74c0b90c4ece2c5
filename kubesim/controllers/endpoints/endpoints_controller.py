"""Keeps the Endpoints of every Service with a selector: one object with all addresses behind it.

EndpointSlices have replaced them in Kubernetes itself; older programs and `kubectl get endpoints` still read them.
Upstream: pkg/controller/endpoint/endpoints_controller.go.
"""

from __future__ import annotations

import hashlib
import math
from collections.abc import Iterable, Mapping, Sequence
from typing import NamedTuple

from kubesim.api.errors import ApiError, NotFoundError, TransportError
from kubesim.api.meta import with_fields
from kubesim.api.resources import ENDPOINTS, PODS, SERVICES
from kubesim.api.services import HEADLESS_SERVICE, LAST_CHANGE_TRIGGER_TIME
from kubesim.api.stored import Object, Stored
from kubesim.api.views import Pod, Service
from kubesim.controllers.consistency import ConsistencyStore
from kubesim.controllers.controller import Controller, ControllerContext
from kubesim.controllers.endpoints.pod_endpoint import HEADLESS, address_types, find_port, is_change
from kubesim.controllers.ownership import is_namespace_terminating
from kubesim.controllers.pods import get_pod_ready_condition, is_pod_ready, is_pod_terminal

# The base of the controllers of EndpointSlices and Endpoints: it enqueues Services when their Pods change.
#
# A change of a Pod enqueues only the Services that select it, and several changes at once make one sync. Upstream:
# addPod, updatePod and onServiceUpdate in pkg/controller/{endpoint,endpointslice}.

BATCH_SECONDS = 0.001  # Real syncs take milliseconds; so changes of several Pods make one.


class ServicePodsController(Controller):
    """The queue holds keys of Services."""

    workers = 5
    retries_max = 15

    def __init__(self, context: ControllerContext) -> None:
        super().__init__(context)
        self._services = self.informers.of(SERVICES)
        self._pods = self.informers.of(PODS)
        self._services.add_handler(
            on_add=self.enqueue, on_update=lambda _, new: self.enqueue(new), on_delete=self.enqueue
        )
        self._pods.add_handler(on_add=self._pod_changed, on_update=self._pod_updated, on_delete=self._pod_changed)

    def wake(self, pod: Stored, services: Sequence[str]) -> None:  # noqa: ARG002 (for those that remember Pods)
        """Enqueues the Services of a Pod that has changed."""
        for key in services:
            self.queue.add_after(key, BATCH_SECONDS)

    def _pod_changed(self, pod: Stored) -> None:
        self.wake(pod, self._services_of(pod))

    def _pod_updated(self, old: Stored, pod: Stored) -> None:
        services = self._services_of(pod)
        if old.metadata.labels != pod.metadata.labels:
            services += self._services_of(old)
        if services and is_change(old, pod):
            self.wake(pod, services)

    def _services_of(self, pod: Stored) -> list[str]:
        services = self._services.selecting(pod.namespace, pod.metadata.labels)
        return [service.key for service in services if service.view(Service).spec.type != "ExternalName"]


class EndpointsController(ServicePodsController):
    """The queue holds keys of Services, which are those of their Endpoints."""

    name = "endpoint-controller"

    def __init__(self, context: ControllerContext) -> None:
        super().__init__(context)
        self._times: dict[str, tuple[str, Mapping[str, str]]] = {}  # Per Service: its own time, and its Pods'.
        self._consistency = ConsistencyStore()
        self._endpoints = self.informers.of(ENDPOINTS)
        self._endpoints.add_handler(on_add=self._found, on_delete=self.enqueue)

    async def reconcile(self, key: str) -> None:
        """Writes the Endpoints of a Service if they have changed."""
        service = self._services.get(key)
        if service is None:
            await self._delete(key)
            return
        view = service.view(Service)
        if view.spec.type == "ExternalName" or not view.spec.selector:
            return
        self._consistency.ensure_ready(key)
        pods = self._pods.labelled(service.namespace, view.spec.selector)
        trigger_time = self._trigger_time(service, pods)
        known = self._endpoints.get(key)
        plan = plan_endpoints(service, wanted_subsets(view, pods), known, trigger_time)
        if plan is not None:
            await self._write(service, plan, is_new=known is None)
        await self.simulate_sync_duration(len(pods))

    async def _write(self, service: Stored, plan: Object, *, is_new: bool) -> None:
        try:
            written = await (self.client.create if is_new else self.client.update)(ENDPOINTS, plan)
        except (ApiError, TransportError) as error:
            if is_new and is_namespace_terminating(error):
                return
            reason = "FailedToCreateEndpoint" if is_new else "FailedToUpdateEndpoint"
            words = f"Failed to create endpoint for service {service.key}" if is_new else ""
            words = words or f"Failed to update endpoint {service.key}"
            self.recorder.event(plan, "Warning", reason, f"{words}: {error}")
            raise
        self._consistency.wrote_at(service.key, self._endpoints, written.revision)

    async def _delete(self, key: str) -> None:
        self._times.pop(key, None)
        self._consistency.clear(key)
        namespace, _, name = key.partition("/")
        try:
            await self.client.delete(ENDPOINTS, name, namespace)
        except NotFoundError:
            return

    def _trigger_time(self, service: Stored, pods: Sequence[Stored]) -> str:
        """The time of the earliest change that is not written yet; "" if there is none."""
        service_time, pod_times = self._times.get(service.key, ("", {}))
        created = service.metadata.creation_timestamp
        times = {pod.key: time for pod in pods if (time := ready_time(pod))}
        news = [time for key, time in times.items() if time > pod_times.get(key, "")]
        if created > service_time:
            news.append(created)
        self._times[service.key] = (created, times)
        return min(news, default="")

    def _found(self, endpoints: Stored) -> None:
        """Enqueues Endpoints without a Service, left by a controller that ended before it deleted them."""
        if endpoints.metadata.labels.get(MANAGED_BY) == MANAGER and self._services.get(endpoints.key) is None:
            self.enqueue(endpoints)


def ready_time(pod: Stored) -> str:
    """When a Pod last became ready or stopped being so."""
    condition = get_pod_ready_condition(pod.view(Pod))
    return condition.last_transition_time if condition is not None else ""


# -- endpoints plan ------------------------------------------------------------------------------------
# Computes Endpoints: all addresses behind a Service in one object. Pure.
#
# Addresses with the same ports share a subset. Its order is fixed, so that equal contents make equal objects: addresses
# are sorted, and ports are sorted by the MD5 hash of their description in Go.
# Upstream: pkg/controller/endpoint, pkg/api/v1/endpoints/util.go (RepackSubsets).

MANAGED_BY = "endpoints.kubernetes.io/managed-by"
MANAGER = "endpoint-controller"
OVER_CAPACITY = "endpoints.kubernetes.io/over-capacity"
ADDRESSES_MAX = 1000

Port = tuple[str, int, str, str]  # Name, number, protocol, application protocol.


class Address(NamedTuple):
    """A Pod's address, as Endpoints hold it."""

    ip: str
    uid: str
    is_ready: bool
    object: Object


def wanted_subsets(service: Service, pods: Iterable[Stored]) -> list[Object]:
    """The subsets of a Service from the Pods that it selects."""
    family = address_types(service)[0]
    by_port: dict[Port | None, list[Address]] = {}
    for stored in pods:
        pod = stored.view(Pod)
        if not belongs(pod, is_lenient=service.spec.publish_not_ready_addresses):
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
    return repack(by_port)


def belongs(pod: Pod, *, is_lenient: bool) -> bool:
    """Whether a Pod has an address here; a terminating one only if `publishNotReadyAddresses` is set."""
    if is_pod_terminal(pod) or not (pod.status.pod_ip or pod.status.pod_ips):
        return False
    return is_lenient or not pod.metadata.deletion_timestamp


def address_of(pod: Pod, service: Service, family: str) -> Address | None:
    """The Pod's address of the Service's first family; None if it has none."""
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
        "kind": "Pod", "namespace": metadata.namespace, "name": metadata.name, "uid": metadata.uid,
    }  # fmt: skip
    ready = service.spec.publish_not_ready_addresses or is_pod_ready(pod)
    return Address(ip, metadata.uid, ready, entry)


def repack(by_port: Mapping[Port | None, Sequence[Address]]) -> list[Object]:
    """Puts ports with the same addresses into one subset."""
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
    return sorted(subsets, key=lambda subset: hashlib.md5(repr(subset.get("ports")).encode()).digest())


def port_object(port: Port) -> Object:
    """A port as Endpoints hold it."""
    name, number, protocol, application = port
    entry: Object = {"name": name} if name else {}
    entry |= {"port": number, "protocol": protocol}
    return entry | {"appProtocol": application} if application else entry


def port_hash(port: Port) -> bytes:
    """The hash of an EndpointPort as Go's package spew prints it; ports are sorted by it."""
    name, number, protocol, application = port
    shown = f"(*string){application}" if application else "(*string)<nil>"
    text = (
        f"(v1.EndpointPort){{Name:(string){name} Port:(int32){number} Protocol:(v1.Protocol){protocol} "
        f"AppProtocol:{shown}}}"
    )
    return hashlib.md5(text.encode()).digest()


def plan_endpoints(service: Stored, subsets: list[Object], known: Stored | None, trigger_time: str) -> Object | None:
    """The Endpoints to write; None if `known` is equal."""
    own_labels = service.metadata.labels
    headless = {HEADLESS_SERVICE: ""} if service.view(Service).spec.cluster_ip == HEADLESS else {}
    labels = {**without(own_labels, HEADLESS_SERVICE), MANAGED_BY: MANAGER, **headless}
    metadata: Object = {"name": service.name, "namespace": service.namespace}
    if known is not None:
        metadata = known.object["metadata"]
        present = known.metadata.labels
        is_same = without(present, HEADLESS_SERVICE, MANAGED_BY) == without(own_labels, HEADLESS_SERVICE, MANAGED_BY)
        is_same = is_same and present.get(MANAGED_BY) == MANAGER
        is_same = is_same and OVER_CAPACITY not in known.metadata.annotations
        if is_same and (known.object.get("subsets") or []) == subsets:
            return None
    annotations = without(known.metadata.annotations if known else {}, LAST_CHANGE_TRIGGER_TIME, OVER_CAPACITY)
    if trigger_time:
        annotations[LAST_CHANGE_TRIGGER_TIME] = trigger_time
    shortened = truncated(subsets)
    if shortened is not subsets:
        annotations[OVER_CAPACITY] = "truncated"
    metadata = with_fields({"metadata": metadata}, {"labels": labels, "annotations": annotations or None}, "metadata")
    made: Object = {"apiVersion": "v1", "kind": "Endpoints", **metadata}
    return {**made, "subsets": shortened} if shortened else made


def truncated(subsets: list[Object]) -> list[Object]:
    """At most 1000 addresses: unready ones go first, each subset gives in proportion. The same list if it fits."""
    ready = sum(len(subset.get("addresses") or ()) for subset in subsets)
    unready = sum(len(subset.get("notReadyAddresses") or ()) for subset in subsets)
    if ready + unready <= ADDRESSES_MAX:
        return subsets
    name, other, total = ("addresses", "notReadyAddresses", ready) if ready > ADDRESSES_MAX else (
        "notReadyAddresses", "", unready,
    )  # fmt: skip
    room = left = ADDRESSES_MAX if ready > ADDRESSES_MAX else ADDRESSES_MAX - ready
    shortened = []
    for subset in subsets:
        addresses = subset.get(name) or []
        count = min(left, math.ceil(len(addresses) / total * room))
        left -= min(count, len(addresses))
        changes = {name: addresses[:count] or None}
        if other:
            changes[other] = None
        shortened.append(with_fields(subset, changes))
    return shortened


def without(labels: Mapping[str, str], *names: str) -> dict[str, str]:
    """The mapping without these names."""
    return {name: value for name, value in labels.items() if name not in names}
