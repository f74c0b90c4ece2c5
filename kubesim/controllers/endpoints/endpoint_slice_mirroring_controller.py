"""Copies Endpoints that users write for Services without a selector into EndpointSlices, which proxies read.

Each subset and address type has one slice. Endpoints with the label `endpointslice.kubernetes.io/skip-mirror: "true"`
are not mirrored, nor are those that older clients use for leader election.
Upstream: pkg/controller/endpointslicemirroring.
"""

from __future__ import annotations

import ipaddress
from collections.abc import Iterable, Sequence

import msgspec

from kubesim.api.errors import ApiError, NotFoundError, TransportError
from kubesim.api.meta import owner_reference, with_fields
from kubesim.api.resources import ENDPOINT_SLICES, ENDPOINTS, SERVICES
from kubesim.api.services import LAST_APPLIED, LAST_CHANGE_TRIGGER_TIME, SERVICE_NAME
from kubesim.api.stored import Object, Stored
from kubesim.api.views import Endpoints, EndpointSlice, Service
from kubesim.controllers.consistency import ConsistencyStore
from kubesim.controllers.controller import Controller, ControllerContext
from kubesim.controllers.endpoints.endpoint_slice_plan import MANAGED_BY, own_service_of_slice
from kubesim.controllers.endpoints.endpoints_controller import without
from kubesim.controllers.endpoints.pod_endpoint import Group, port_key, port_objects
from kubesim.controllers.ownership import is_namespace_terminating

MANAGER = "endpointslicemirroring-controller.k8s.io"
SKIP_MIRROR = "endpointslice.kubernetes.io/skip-mirror"
LEADER = "control-plane.alpha.kubernetes.io/leader"
MIRROR_INDEX = "endpointslicemirroring/service"
ADDRESSES_MAX = 1000
GENERATE_NAME_MAX = 63 - 5


class Mirror(msgspec.Struct, frozen=True):
    """The endpoints that the slices should hold, and how many addresses were too many or invalid."""

    groups: dict[Group, list[Object]]
    skipped: int
    invalid: int


class EndpointSliceMirroringController(Controller):
    """The queue holds keys of Endpoints, which are those of their Services."""

    name = "endpointslicemirroring-controller"
    event_source = "endpoint-slice-mirroring-controller"
    workers = 5
    retries_max = 15
    retry_seconds = (1.0, 100.0)

    def __init__(self, context: ControllerContext) -> None:
        super().__init__(context)
        self._consistency = ConsistencyStore()
        self._services = self.informers.of(SERVICES)
        self._endpoints = self.informers.of(ENDPOINTS)
        self._slices = self.informers.of(ENDPOINT_SLICES)
        self._slices.add_index(MIRROR_INDEX, mirrored_keys)
        for informer in (self._services, self._endpoints):
            informer.add_handler(on_add=self._changed, on_update=self._updated, on_delete=self._changed)
        self._slices.add_handler(on_update=lambda _, new: self._slice_changed(new), on_delete=self._slice_changed)

    async def reconcile(self, key: str) -> None:
        """Writes the slices that mirror the Endpoints, or deletes them."""
        self._consistency.ensure_ready(key)
        known = self._slices.by_index(MIRROR_INDEX, key)
        endpoints = self._endpoints.get(key)
        service = self._services.get(key)
        if endpoints is None or service is None or service.view(Service).spec.selector or not is_mirrored(endpoints):
            for stored in known:
                await self._delete(key, stored)
            return
        mirror = mirror_of(endpoints)
        if mirror.skipped:
            words = f"A max of {ADDRESSES_MAX} addresses can be mirrored to EndpointSlices per Endpoints subset. "
            words += f"{mirror.skipped} addresses were skipped"
            self.recorder.event(endpoints, "Warning", "TooManyAddressesToMirror", words)
        if mirror.invalid:
            words = f"Skipped {mirror.invalid} invalid IP addresses when mirroring to EndpointSlices"
            self.recorder.event(endpoints, "Warning", "InvalidIPAddress", words)
        try:
            await self._write(key, endpoints, mirror, known)
        except (ApiError, TransportError) as error:
            if not is_namespace_terminating(error):
                words = f"Error updating Endpoint Slices for Endpoints {key}: {error}"
                self.recorder.event(endpoints, "Warning", "FailedToUpdateEndpointSlices", words)
                raise

    async def _write(self, key: str, endpoints: Stored, mirror: Mirror, known: Iterable[Stored]) -> None:
        left = {group_of(each.view(EndpointSlice)): each for each in known}
        surplus = [each for each in known if each not in left.values()]
        for group, entries in mirror.groups.items():
            made = mirrored_slice(endpoints, group, entries)
            present = left.pop(group, None)
            if present is None:
                written = await self.client.create(ENDPOINT_SLICES, made)
            elif not is_same(present, made):
                metadata = with_fields(
                    present.object, {name: made["metadata"].get(name) for name in ("labels", "annotations")}, "metadata"
                )
                written = await self.client.update(ENDPOINT_SLICES, {**metadata, "endpoints": entries})
            else:
                continue
            self._consistency.wrote_at(key, self._slices, written.revision)
        for stored in (*left.values(), *surplus):
            await self._delete(key, stored)

    async def _delete(self, key: str, stored: Stored) -> None:
        try:
            await self.client.delete(ENDPOINT_SLICES, stored.name, stored.namespace)
        except NotFoundError:
            self._consistency.clear(key)

    def _changed(self, stored: Stored) -> None:
        self.enqueue(stored)

    def _updated(self, _: Stored, new: Stored) -> None:
        self.enqueue(new)

    def _slice_changed(self, stored: Stored) -> None:
        for key in mirrored_keys(stored):
            self.queue.add(key)


def mirrored_keys(stored: Stored) -> Sequence[str]:
    """The key of the Endpoints that a slice of ours mirrors: they have their Service's name."""
    return own_service_of_slice(stored, MANAGER)


def is_mirrored(endpoints: Stored) -> bool:
    """Whether Endpoints are mirrored."""
    annotations = endpoints.metadata.annotations
    return endpoints.metadata.labels.get(SKIP_MIRROR) != "true" and LEADER not in annotations


def group_of(endpoint_slice: EndpointSlice) -> Group:
    """The address type and ports of a slice."""
    return Group(endpoint_slice.address_type, port_key(endpoint_slice.ports))


def mirror_of(endpoints: Stored) -> Mirror:
    """The endpoints that slices should hold, by address type and ports."""
    groups: dict[Group, list[Object]] = {}
    skipped = invalid = 0
    written = endpoints.object.get("subsets") or ()
    for view, subset in zip(endpoints.view(Endpoints).subsets, written, strict=True):
        ports = tuple(sorted((port.name, port.protocol or "TCP", port.port, port.app_protocol) for port in view.ports))
        entries = [(entry, True) for entry in subset.get("addresses") or ()]
        entries += [(entry, False) for entry in subset.get("notReadyAddresses") or ()]
        taken = 0
        for entry, ready in entries:
            family = family_of(entry["ip"])
            if not family:
                invalid += 1
            elif taken == ADDRESSES_MAX:
                skipped += 1
            else:
                taken += 1
                groups.setdefault(Group(family, ports), []).append(endpoint_of(entry, ready=ready))
    return Mirror(groups, skipped, invalid)


def endpoint_of(entry: Object, *, ready: bool) -> Object:
    """An address of Endpoints as an endpoint of a slice."""
    made: Object = {"addresses": [entry["ip"]], "conditions": {"ready": ready}}
    names = ("hostname", "targetRef", "nodeName")
    return made | {name: entry[name] for name in names if entry.get(name)}


def mirrored_slice(endpoints: Stored, group: Group, entries: list[Object]) -> Object:
    """A new slice: it has the labels and annotations of the Endpoints, and belongs to them."""
    annotations = without(endpoints.metadata.annotations, LAST_CHANGE_TRIGGER_TIME, LAST_APPLIED)
    labels = {**endpoints.metadata.labels, SERVICE_NAME: endpoints.name, MANAGED_BY: MANAGER}
    made: Object = {
        "generateName": f"{endpoints.name[: GENERATE_NAME_MAX - 1]}-",
        "namespace": endpoints.namespace,
        "labels": labels,
        "ownerReferences": [owner_reference({**endpoints.object, "apiVersion": "v1", "kind": "Endpoints"})],
    }
    if annotations:
        made["annotations"] = annotations
    return {
        "apiVersion": "discovery.k8s.io/v1", "kind": "EndpointSlice", "metadata": made,
        "addressType": group.address_type, "endpoints": entries, "ports": port_objects(group.ports),
    }  # fmt: skip


def is_same(present: Stored, made: Object) -> bool:
    """Whether a slice has the wanted labels, annotations and endpoints."""
    before = present.metadata
    after = made["metadata"]
    same = (before.labels, before.annotations) == (after["labels"], after.get("annotations") or {})
    return same and (present.object.get("endpoints") or []) == made["endpoints"]


def family_of(address: str) -> str:
    """The kind of an address, "" if it is none."""
    try:
        return f"IPv{ipaddress.ip_address(address).version}"
    except ValueError:
        return ""
