"""Pure functions that decide which EndpointSlices mirror an Endpoints object.

There is one slice for each address type and list of ports.

Left out: upstream drops the `generateName` of a slice that it updates.
Upstream: reconciler.go in pkg/controller/endpointslicemirroring.
"""

import ipaddress
from collections.abc import Sequence
from typing import NamedTuple

from kubesim.api.meta import owner_reference, with_fields
from kubesim.api.services import LAST_APPLIED, LAST_CHANGE_TRIGGER_TIME, SERVICE_NAME
from kubesim.api.stored import Object, Stored
from kubesim.api.views import Endpoints
from kubesim.controllers.endpoints.endpoint_slice_plan import MANAGED_BY, ExistingSlice, SlicePlan
from kubesim.controllers.endpoints.endpoints_plan import Address, Port, repack_subsets, without_keys
from kubesim.controllers.endpoints.pod_endpoint import Group, port_objects

MANAGER = "endpointslicemirroring-controller.k8s.io"
SKIP_MIRROR = "endpointslice.kubernetes.io/skip-mirror"
LEADER = "control-plane.alpha.kubernetes.io/leader"
ADDRESSES_MAX = 1000


class DesiredEndpoints(NamedTuple):
    """The desired endpoints of the slices, the number of addresses left out, and how many of those were invalid."""

    groups: dict[Group, list[Object]]
    skipped: int
    invalid: int


def should_mirror(endpoints: Stored) -> bool:
    """Whether an Endpoints object should be mirrored."""
    annotations = endpoints.metadata.annotations
    return endpoints.metadata.labels.get(SKIP_MIRROR) != "true" and LEADER not in annotations


def plan_mirror(endpoints: Stored, desired: DesiredEndpoints, slices: Sequence[ExistingSlice]) -> SlicePlan:
    """Compares the existing slices with the desired ones. A slice that is no longer needed is reused if possible."""
    plan = SlicePlan([], [], [])
    by_group: dict[Group, ExistingSlice] = {}
    for each in slices:
        if each.group in desired.groups and each.group not in by_group:
            by_group[each.group] = each
        else:
            plan.delete.append(each)
    for group, entries in desired.groups.items():
        obj = mirrored_slice(endpoints, group, entries)
        existing = by_group.get(group)
        if existing is not None and is_up_to_date(existing, obj):
            continue
        if existing is None:
            existing = next((each for each in plan.delete if each.group.address_type == group.address_type), None)
        if existing in plan.delete:
            plan.delete.remove(existing)
        if existing is not None:
            plan.update.append(with_fields(obj, {"name": existing.name}, "metadata"))
        elif not endpoints.metadata.deletion_timestamp:
            plan.create.append(obj)
    return plan


def desired_endpoints(endpoints: Stored) -> DesiredEndpoints:
    """Returns the desired endpoints, grouped by address type and ports."""
    groups: dict[Group, list[Object]] = {}
    skipped = 0
    invalid = 0
    for subset in repack_subsets(addresses_by_port(endpoints)):
        ports = sorted(
            (port.get("name", ""), port["protocol"], port["port"], port.get("appProtocol", ""))
            for port in subset.get("ports") or ()
        )
        entries = [(entry, True) for entry in subset.get("addresses") or ()]
        entries += [(entry, False) for entry in subset.get("notReadyAddresses") or ()]
        count = 0
        for entry, ready in entries:
            if count == ADDRESSES_MAX:
                break
            try:
                ip = ipaddress.ip_address(entry["ip"])
            except ValueError:
                invalid += 1
                continue
            count += 1
            endpoint = address_to_endpoint(entry, str(ip), ready=ready)
            groups.setdefault(Group(f"IPv{ip.version}", tuple(ports)), []).append(endpoint)
        skipped += len(entries) - count
    return DesiredEndpoints(groups, skipped, invalid)


def addresses_by_port(endpoints: Stored) -> dict[Port | None, list[Address]]:
    """Returns the addresses of each port, without duplicates. One that is listed as both is not ready."""
    by_port: dict[Port | None, dict[tuple[str, str], Address]] = {}
    for view, subset in zip(endpoints.view(Endpoints).subsets, endpoints.object.get("subsets") or (), strict=True):
        ports: list[Port | None] = [(each.name, each.port, each.protocol, each.app_protocol) for each in view.ports]
        entries = [(entry, True) for entry in subset.get("addresses") or ()]
        entries += [(entry, False) for entry in subset.get("notReadyAddresses") or ()]
        for port in ports or [None]:
            addresses = by_port.setdefault(port, {})
            for entry, ready in entries:
                key = (entry["ip"], (entry.get("targetRef") or {}).get("uid", ""))
                if key not in addresses or not ready:
                    addresses[key] = Address(*key, ready, entry)
    return {port: list(addresses.values()) for port, addresses in by_port.items()}


def address_to_endpoint(entry: Object, ip: str, *, ready: bool) -> Object:
    """Converts an Endpoints address to an EndpointSlice endpoint."""
    endpoint: Object = {"addresses": [ip], "conditions": {"ready": ready}}
    names = ("hostname", "targetRef", "nodeName")
    return endpoint | {name: entry[name] for name in names if entry.get(name)}


def mirrored_slice(endpoints: Stored, group: Group, entries: list[Object]) -> Object:
    """Builds a slice that is owned by the Endpoints and has their labels and annotations."""
    annotations = without_keys(endpoints.metadata.annotations, LAST_CHANGE_TRIGGER_TIME, LAST_APPLIED)
    metadata: Object = {
        "generateName": f"{endpoints.name}-",
        "namespace": endpoints.namespace,
        "labels": {**endpoints.metadata.labels, SERVICE_NAME: endpoints.name, MANAGED_BY: MANAGER},
        "ownerReferences": [owner_reference({**endpoints.object, "apiVersion": "v1", "kind": "Endpoints"})],
    }
    if annotations:
        metadata["annotations"] = annotations
    return {
        "apiVersion": "discovery.k8s.io/v1",
        "kind": "EndpointSlice",
        "metadata": metadata,
        "addressType": group.address_type,
        "endpoints": entries,
        "ports": port_objects(group.ports),
    }


def is_up_to_date(existing: ExistingSlice, desired: Object) -> bool:
    """Whether a slice has the desired labels, annotations and endpoints, and no owner that has been replaced."""
    before = existing.stored.metadata
    after = desired["metadata"]
    (owner,) = after["ownerReferences"]
    if any(each.kind == owner["kind"] and each.uid != owner["uid"] for each in before.owner_references):
        return False
    same = (before.labels, before.annotations) == (after["labels"], after.get("annotations") or {})
    return same and (existing.stored.object.get("endpoints") or []) == desired["endpoints"]
