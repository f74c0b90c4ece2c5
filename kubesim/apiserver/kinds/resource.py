"""The group resource.k8s.io: Dynamic Resource Allocation.

Upstream: pkg/apis/resource/v1/defaults.go, printResourceClaim, printResourceSlice.
"""

from __future__ import annotations

from typing import Any, ClassVar

from kubesim.api.stored import Object
from kubesim.apiserver.defaulting import (
    add_missing_fields,
    always_serialized,
    fill_defaults,
    map_field,
    map_field_items,
    map_field_or_empty,
)
from kubesim.apiserver.kinds.columns import AGE, NAME, NAME_AND_AGE, Column, Moment, Printer, spec_of, status_of
from kubesim.apiserver.kinds.kind import Kind
from kubesim.apiserver.registry.strategy import ReturnDeletedStrategy


class ResourceSliceStrategy(ReturnDeletedStrategy):
    """The strategy for ResourceSlices."""

    field_label_error: ClassVar[str] = "field label not supported for resource.k8s.io/v1, Kind=ResourceSlice: {}"


def default_resource_claim(obj: Object) -> Object:
    """Sets the defaults of a ResourceClaim. A request is for one device by default."""
    return add_missing_fields(map_field(obj, "spec", _default_claim_spec), {"status": {}})


def default_resource_claim_template(obj: Object) -> Object:
    """Sets the defaults of a ResourceClaimTemplate."""
    obj = map_field(obj, "spec", lambda spec: map_field(spec, "spec", _default_claim_spec))
    return map_field(obj, "spec", lambda spec: add_missing_fields(spec, {"metadata": {}}))


def _default_claim_spec(spec: Object) -> Object:
    return map_field_or_empty(spec, "devices", lambda devices: map_field_items(devices, "requests", _default_request))


def _default_request(request: Object) -> Object:
    request = map_field(request, "exactly", _default_allocation_mode)
    return map_field_items(request, "firstAvailable", _default_allocation_mode)


def _default_allocation_mode(part: Object) -> Object:
    part = fill_defaults(part, {"allocationMode": "ExactCount"})
    return fill_defaults(part, {"count": 1}) if part["allocationMode"] == "ExactCount" else part


def _resource_claim_cells(claim: Object, _now: Moment) -> list[Any]:
    status = status_of(claim)
    states = []
    if claim["metadata"].get("deletionTimestamp"):
        states.append("deleted")
    if status.get("allocation") is None:
        if not claim["metadata"].get("deletionTimestamp"):
            states.append("pending")
    else:
        states.append("allocated")
        states.append("reserved" if status.get("reservedFor") else "")
    return [",".join(state for state in states if state)]


def _resource_slice_cells(resource_slice: Object, _now: Moment) -> list[Any]:
    spec = spec_of(resource_slice)
    pool = (spec.get("pool") or {}).get("name", "")
    return [spec.get("nodeName", ""), spec.get("driver", ""), pool]


DEVICE_CLASS = Kind(always_serialized(spec={}), ReturnDeletedStrategy, NAME_AND_AGE)
RESOURCE_CLAIM = Kind(
    default_resource_claim, ReturnDeletedStrategy, Printer((NAME, Column("State"), AGE), _resource_claim_cells)
)
RESOURCE_CLAIM_TEMPLATE = Kind(default_resource_claim_template, ReturnDeletedStrategy, NAME_AND_AGE)
RESOURCE_SLICE = Kind(
    strategy=ResourceSliceStrategy,
    printer=Printer((NAME, Column("Node"), Column("Driver"), Column("Pool"), AGE), _resource_slice_cells),
)
