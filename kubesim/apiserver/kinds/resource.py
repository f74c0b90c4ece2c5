"""The group resource.k8s.io: Dynamic Resource Allocation. Validation is in resource_rules.py.

Upstream: pkg/apis/resource/v1/defaults.go, printResourceClaim, printResourceSlice.
"""

from collections.abc import Mapping, Sequence
from typing import Any, ClassVar

from kubesim.api.errors import FieldError
from kubesim.api.meta import field
from kubesim.api.stored import Object
from kubesim.api.validation.field import IMMUTABLE, invalid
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
from kubesim.apiserver.kinds.resource_rules import (
    validate_device_class,
    validate_resource_claim_spec,
    validate_resource_slice,
)
from kubesim.apiserver.registry.strategy import ReturnDeletedStrategy, reset_object_meta_for_status
from kubesim.apiserver.validation import declarative
from kubesim.apiserver.validation.common import validate_immutable
from kubesim.apiserver.validation.go_pod import internal_value
from kubesim.apiserver.validation.volume_claim import validate_template_metadata

# The feature gate DRADerivedAttributes is off.
DISABLED_CLAIM_FIELDS = (
    "devices.requests.[].exactly.derivedAttributes",
    "devices.requests.[].firstAvailable.[].derivedAttributes",
)


class DeviceClassStrategy(ReturnDeletedStrategy):
    """The strategy for DeviceClasses."""

    def validate(self, obj: Object) -> list[FieldError]:
        """Validates the selectors and the configuration."""
        return validate_device_class(spec_of(obj))


class ResourceClaimStrategy(ReturnDeletedStrategy):
    """The strategy for ResourceClaims."""

    disabled_fields: ClassVar[tuple[str, ...]] = (
        *(f"spec.{field}" for field in DISABLED_CLAIM_FIELDS),
        "status.allocation.devices.results.[].skipNodeOperations",  # DRAOptionalNodeOperations
    )
    reset_fields: ClassVar[Mapping[str, tuple[str, ...]]] = {"status": ("metadata",)}

    def prepare_for_status_update(self, obj: Object, old: Object) -> None:
        """A status update cannot change the metadata."""
        super().prepare_for_status_update(obj, old)
        reset_object_meta_for_status(obj, old)

    def validate(self, obj: Object) -> list[FieldError]:
        """Validates the requests, constraints and configuration."""
        return validate_resource_claim_spec(spec_of(obj), "spec")

    def validate_update(self, obj: Object, old: Object) -> list[FieldError]:
        """The spec is immutable."""
        return declarative.immutable("spec", spec_of(obj), spec_of(old))


class ResourceClaimTemplateStrategy(ReturnDeletedStrategy):
    """The strategy for ResourceClaimTemplates."""

    disabled_fields: ClassVar[tuple[str, ...]] = tuple(f"spec.spec.{field}" for field in DISABLED_CLAIM_FIELDS)

    def validate(self, obj: Object) -> list[FieldError]:
        """Validates the metadata and the spec of the template."""
        problems = validate_template_metadata(field(obj, "spec.metadata") or {}, "spec.metadata")
        return problems + validate_resource_claim_spec(field(obj, "spec.spec") or {}, "spec.spec")

    def validate_update(self, obj: Object, old: Object) -> list[FieldError]:
        """The spec is immutable. Unlike for a ResourceClaim, a changed spec is also validated."""
        if spec_of(obj) == spec_of(old):
            return []
        printed = internal_value(spec_of(obj), "resource.v1.ResourceClaimTemplateSpec")
        return [invalid("spec", printed, IMMUTABLE), *self.validate(obj)]


class ResourceSliceStrategy(ReturnDeletedStrategy):
    """The strategy for ResourceSlices."""

    field_label_error: ClassVar[str] = "field label not supported for resource.k8s.io/v1, Kind=ResourceSlice: {}"
    disabled_fields: ClassVar[tuple[str, ...]] = (
        "spec.devices.[].consumesCounters.[].compatibilityGroups",  # DRADeviceCompatibilityGroups
        "spec.devices.[].nodeAllocatableResources",  # DRANodeAllocatableResources
        "spec.partitionTypeAttribute",  # DRAPartitionableDevicesType
        "spec.skipNodeOperations",  # DRAOptionalNodeOperations
    )

    def validate(self, obj: Object) -> list[FieldError]:
        """Validates the driver, the pool, the nodes and the devices."""
        return validate_resource_slice(spec_of(obj))

    def validate_update(self, obj: Object, old: Object) -> list[FieldError]:
        """The pool, the driver and the node are immutable."""
        problems = super().validate_update(obj, old)
        for path in ("spec.pool.name", "spec.driver", "spec.nodeName"):
            problems += validate_immutable(path, field(obj, path), field(old, path))
        return problems

    def warnings_on_create(self, obj: Object) -> Sequence[str]:
        """Warns about uppercase letters in the driver's name."""
        driver = obj["spec"]["driver"]
        if driver == driver.lower():
            return ()
        return (f'spec.driver: driver names should be lowercase; "{driver}" contains uppercase characters',)

    def warnings_on_update(self, obj: Object, old: Object) -> Sequence[str]:
        """Returns the same warnings as on create."""
        del old
        return self.warnings_on_create(obj)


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
    part = map_field_items(part, "tolerations", lambda toleration: fill_defaults(toleration, {"operator": "Equal"}))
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


DEVICE_CLASS = Kind(always_serialized(spec={}), DeviceClassStrategy, NAME_AND_AGE)
RESOURCE_CLAIM = Kind(
    default_resource_claim, ResourceClaimStrategy, Printer((NAME, Column("State"), AGE), _resource_claim_cells)
)
RESOURCE_CLAIM_TEMPLATE = Kind(default_resource_claim_template, ResourceClaimTemplateStrategy, NAME_AND_AGE)
RESOURCE_SLICE = Kind(
    strategy=ResourceSliceStrategy,
    printer=Printer((NAME, Column("Node"), Column("Driver"), Column("Pool"), AGE), _resource_slice_cells),
)
