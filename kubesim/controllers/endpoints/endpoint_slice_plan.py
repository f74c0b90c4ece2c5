"""Pure functions that decide which EndpointSlices to create, update and delete.

Every change to a slice is sent to kube-proxy on every node, so the plan changes as few slices as possible. Existing
endpoints stay in their slice. New endpoints go first into slices that change anyway, then into one slice with room for
all of them, and then into new slices.
Upstream: reconciler.go in k8s.io/endpointslice.
"""

from collections.abc import Collection, Mapping, Sequence
from typing import NamedTuple

from kubesim.api.meta import owner_reference, with_fields
from kubesim.api.services import HEADLESS_SERVICE, SERVICE_NAME, service_of_slice
from kubesim.api.stored import Object, Stored
from kubesim.api.views import Endpoint, EndpointSlice, Service
from kubesim.controllers.endpoints.pod_endpoint import HEADLESS, EndpointKey, Group, port_key, port_objects

ENDPOINTS_PER_SLICE_MAX = 100
MANAGED_BY = "endpointslice.kubernetes.io/managed-by"
MANAGER = "endpointslice-controller.k8s.io"
RESERVED_LABELS = (SERVICE_NAME, MANAGED_BY, HEADLESS_SERVICE)

Endpoints = dict[EndpointKey, Object]


class ExistingSlice:
    """An existing EndpointSlice, with its endpoints by key and the labels copied from its Service."""

    __slots__ = ("endpoints", "group", "labels", "name", "stored")

    def __init__(self, stored: Stored) -> None:
        view = stored.view(EndpointSlice)
        self.stored = stored
        self.name = stored.name
        self.labels = without_reserved_labels(view.metadata.labels)
        self.group = Group(view.address_type, port_key(view.ports))
        raw_endpoints = stored.object.get("endpoints") or ()
        self.endpoints: Endpoints = {
            key_of(each): entry for each, entry in zip(view.endpoints, raw_endpoints, strict=True)
        }


class SlicePlan(NamedTuple):
    """The EndpointSlices to create, update and delete."""

    create: list[Object]
    update: list[Object]
    delete: list[ExistingSlice]


def plan_slices(
    service: Stored,
    address_types: Sequence[str],
    slices: Sequence[ExistingSlice],
    desired: Mapping[Group, Endpoints],
    touched: Collection[EndpointKey] | None = None,
) -> SlicePlan:
    """Compares the existing slices with the desired endpoints. If `touched` is given, only those can differ."""
    plan = SlicePlan([], [], [])
    for address_type in address_types:
        of_type = [existing for existing in slices if existing.group.address_type == address_type]
        merge_plans(plan, plan_address_type(service, address_type, of_type, desired, touched))
    plan.delete.extend(existing for existing in slices if existing.group.address_type not in address_types)
    return plan


def plan_address_type(
    service: Stored,
    address_type: str,
    slices: Sequence[ExistingSlice],
    desired: Mapping[Group, Endpoints],
    touched: Collection[EndpointKey] | None,
) -> SlicePlan:
    """Plans the slices of one address type."""
    plan = SlicePlan([], [], [])
    by_group: dict[Group, list[ExistingSlice]] = {}
    for existing in slices:
        if is_owned(existing, service):
            by_group.setdefault(existing.group, []).append(existing)
        else:
            plan.delete.append(existing)  # The slice belongs to a deleted Service with the same name.
    for group, endpoints in desired.items():
        if group.address_type == address_type:
            merge_plans(plan, plan_group(service, group, by_group.pop(group, []), endpoints, touched))
    for obsolete in by_group.values():
        plan.delete.extend(obsolete)
    if len(plan.delete) == len(slices) and not plan.create:
        placeholder = new_slice(service, Group(address_type, ()), [])
        if len(plan.delete) == 1 and is_same_placeholder(plan.delete[0], placeholder):
            plan.delete.clear()
        else:
            plan.create.append(placeholder)
    recycle_slices(plan, service)
    return plan


def plan_group(
    service: Stored,
    group: Group,
    slices: Sequence[ExistingSlice],
    desired: Endpoints,
    touched: Collection[EndpointKey] | None,
) -> SlicePlan:
    """Plans the slices that have one address type and list of ports."""
    plan = SlicePlan([], [], [])
    unassigned = dict(desired) if touched is None else {key: desired[key] for key in touched if key in desired}
    labels = without_reserved_labels(service.metadata.labels)
    changed: dict[str, list[Object]] = {}
    unchanged: dict[str, ExistingSlice] = {}
    for existing in slices:
        after = retain_endpoints(existing, unassigned, touched)
        if after is None and existing.labels == labels:
            unchanged[existing.name] = existing
        elif after is None:
            changed[existing.name] = list(existing.endpoints.values())
        elif after:
            changed[existing.name] = after
        else:
            plan.delete.append(existing)
    for name in sorted(changed, key=lambda name: -len(changed[name])):
        changed[name] += take_endpoints(unassigned, ENDPOINTS_PER_SLICE_MAX - len(changed[name]))
    while unassigned:
        name = get_slice_to_fill(unchanged, len(unassigned)) if len(unassigned) < ENDPOINTS_PER_SLICE_MAX else ""
        if name:
            changed[name] = [*unchanged.pop(name).endpoints.values(), *take_endpoints(unassigned, len(unassigned))]
        else:
            plan.create.append(new_slice(service, group, take_endpoints(unassigned, ENDPOINTS_PER_SLICE_MAX)))
    for existing in slices:
        if existing.name in changed:
            plan.update.append(with_endpoints(service, existing, changed[existing.name]))
    return plan


def retain_endpoints(
    existing: ExistingSlice, unassigned: Endpoints, touched: Collection[EndpointKey] | None
) -> list[Object] | None:
    """Returns the endpoints that stay in a slice, or None if it is unchanged. Removes them from `unassigned`."""
    if touched is not None and not any(key in existing.endpoints for key in touched):
        return None
    kept = []
    is_same = len(existing.endpoints) == len(existing.stored.view(EndpointSlice).endpoints)  # No duplicates.
    for key, entry in existing.endpoints.items():
        if key in unassigned:
            kept.append(unassigned.pop(key))
            is_same = is_same and kept[-1] == entry
        elif touched is not None and key not in touched:
            kept.append(entry)
        else:
            is_same = False
    return None if is_same else kept


def take_endpoints(unassigned: Endpoints, count: int) -> list[Object]:
    """Removes and returns the first `count` endpoints of `unassigned`."""
    return [unassigned.pop(key) for key in list(unassigned)[: max(0, count)]]


def get_slice_to_fill(slices: Mapping[str, ExistingSlice], count: int) -> str:
    """Returns the name of the fullest slice with room for `count` more endpoints, or "" if there is none."""
    rooms = {name: ENDPOINTS_PER_SLICE_MAX - len(existing.endpoints) - count for name, existing in slices.items()}
    fitting = [name for name, room in rooms.items() if room >= 0]
    return min(fitting, key=lambda name: rooms[name], default="")


def recycle_slices(plan: SlicePlan, service: Stored) -> None:
    """Replaces each pair of a deletion and a creation with one update."""
    for to_delete in list(plan.delete):
        if not plan.create:
            return
        if is_owned(to_delete, service):
            to_create = plan.create.pop()
            plan.delete.remove(to_delete)
            plan.update.append(with_fields(to_create, {"name": to_delete.name}, "metadata"))


def merge_plans(plan: SlicePlan, more: SlicePlan) -> None:
    """Appends the writes of `more` to `plan`."""
    plan.create.extend(more.create)
    plan.update.extend(more.update)
    plan.delete.extend(more.delete)


def new_slice(service: Stored, group: Group, endpoints: list[Object]) -> Object:
    """Builds a new EndpointSlice."""
    return {
        "apiVersion": "discovery.k8s.io/v1",
        "kind": "EndpointSlice",
        "metadata": {
            "generateName": f"{service.name}-",
            "namespace": service.namespace,
            "labels": slice_labels(service),
            "ownerReferences": [owner_reference(service.object | {"apiVersion": "v1", "kind": "Service"})],
        },
        "addressType": group.address_type,
        "endpoints": endpoints or None,
        "ports": port_objects(group.ports) or None,
    }


def with_endpoints(service: Stored, existing: ExistingSlice, endpoints: list[Object]) -> Object:
    """Returns an existing slice with these endpoints and the Service's current labels."""
    return with_fields(existing.stored.object, {"labels": slice_labels(service)}, "metadata") | {"endpoints": endpoints}


def slice_labels(service: Stored) -> dict[str, str]:
    """Returns the labels for a Service's slices: the Service's labels and the reserved ones."""
    labels = without_reserved_labels(service.metadata.labels)
    if service.view(Service).spec.cluster_ip in ("", HEADLESS):
        labels[HEADLESS_SERVICE] = ""
    return labels | {SERVICE_NAME: service.name, MANAGED_BY: MANAGER}


def without_reserved_labels(labels: Mapping[str, str]) -> dict[str, str]:
    """Returns the labels that are copied from a Service to its slices."""
    return {name: value for name, value in labels.items() if name not in RESERVED_LABELS}


def key_of(endpoint: Endpoint) -> EndpointKey:
    """Returns the key of an endpoint."""
    return EndpointKey(endpoint.addresses, endpoint.target_ref.name if endpoint.target_ref else "")


def is_owned(existing: ExistingSlice, service: Stored) -> bool:
    """Whether a slice belongs to this Service, and not to a deleted one with the same name."""
    owners = existing.stored.metadata.owner_references
    return any((owner.api_version, owner.kind, owner.uid) == ("v1", "Service", service.uid) for owner in owners)


def is_same_placeholder(existing: ExistingSlice, placeholder: Object) -> bool:
    """Whether an existing slice equals the empty placeholder slice of a Service without endpoints."""
    is_empty = not existing.endpoints and not existing.group.ports
    return is_empty and existing.stored.metadata.labels == placeholder["metadata"]["labels"]


def service_of_managed_slice(stored: Stored, manager: str) -> Sequence[str]:
    """An index function: the key of a slice's Service, or nothing if the slice is not managed by `manager`."""
    return service_of_slice(stored) if stored.metadata.labels.get(MANAGED_BY) == manager else ()
