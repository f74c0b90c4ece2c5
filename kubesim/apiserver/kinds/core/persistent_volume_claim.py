"""PersistentVolumeClaims: requests for storage.

Upstream: pkg/apis/core/{v1/defaults.go,validation}, pkg/registry/core/persistentvolumeclaim,
printPersistentVolumeClaim.
"""

from collections.abc import Sequence
from typing import Any, ClassVar

from kubesim.api.equality import is_semantically_equal
from kubesim.api.errors import FieldError
from kubesim.api.meta import field, with_fields
from kubesim.api.quantity import milli
from kubesim.api.services import STORAGE_CLASS_ANNOTATION
from kubesim.api.stored import Object
from kubesim.api.validation.field import forbidden
from kubesim.apiserver.defaulting import add_missing_fields, fill_defaults, fill_unset, map_field_or_empty
from kubesim.apiserver.kinds.columns import AGE, NAME, Column, Moment, Printer, spec_of, status_of, wide
from kubesim.apiserver.kinds.core.persistent_volume import (
    access_modes,
    get_warnings_for_persistent_volume,
    storage_class,
)
from kubesim.apiserver.kinds.kind import Kind
from kubesim.apiserver.registry.strategy import Strategy
from kubesim.apiserver.validation.common import validate_immutable
from kubesim.apiserver.validation.go_pod import diff
from kubesim.apiserver.validation.go_pod import internal_struct as go_struct
from kubesim.apiserver.validation.pod_warnings import storage_warnings
from kubesim.apiserver.validation.volume_claim import validate_persistent_volume_claim_spec, without_namespace

ATTRIBUTES_CLASS = "volumeAttributesClassName"
# The groups and kinds that `dataSource` supports without `dataSourceRef`.
LEGACY_DATA_SOURCES = (("", "PersistentVolumeClaim"), ("snapshot.storage.k8s.io", "VolumeSnapshot"))
CLAIM_IMMUTABLE = (
    "spec is immutable after creation except resources.requests and volumeAttributesClassName for bound claims"
)


def default_claim(obj: Object) -> Object:
    """Sets the defaults of a PVC, or of a StatefulSet's PVC template."""
    obj = map_field_or_empty(
        obj,
        "spec",
        lambda spec: add_missing_fields(fill_unset(spec, {"volumeMode": "Filesystem"}), {"resources": {}}),
    )
    return map_field_or_empty(obj, "status", lambda status: fill_defaults(status, {"phase": "Pending"}))


class ClaimStrategy(Strategy):
    """The strategy for PersistentVolumeClaims."""

    returns_deleted: ClassVar[bool] = True
    disabled_fields: ClassVar[tuple[str, ...]] = ("status.healthStatus",)  # CSIVolumeHealth

    def prepare_for_create(self, obj: Object) -> None:
        """Sets the phase to Pending, and normalizes the data source."""
        super().prepare_for_create(obj)
        obj["spec"] = _normalize_data_sources(obj.get("spec") or {}, {})
        obj["status"] = {"phase": "Pending"}

    def prepare_for_update(self, obj: Object, old: Object) -> None:
        """Normalizes the data source."""
        super().prepare_for_update(obj, old)
        obj["spec"] = _normalize_data_sources(obj.get("spec") or {}, old.get("spec") or {})

    def default_client_status(self, obj: Object, old: Object) -> None:  # noqa: ARG002
        """Defaults the phase to Pending."""
        obj["status"] = fill_defaults(status_of(obj), {"phase": "Pending"})

    def validate(self, obj: Object) -> list[FieldError]:
        """Validates the spec."""
        return validate_persistent_volume_claim_spec(obj.get("spec") or {}, "spec")

    def validate_update(self, obj: Object, old: Object) -> list[FieldError]:
        """`volumeName` and `storageClassName` can be set once. A bound PVC can change its size and attributes class."""
        spec = obj.get("spec") or {}
        before = _normalize_data_sources(old.get("spec") or {}, old.get("spec") or {})
        problems = _validate_class_annotation(obj, old)
        if spec == before:
            return problems
        problems += self.validate(obj) + _validate_immutable_fields(spec, before, old)
        status = status_of(old)
        sizes = [
            milli(part.get("storage", 0)) for part in (_requests(spec), _requests(before), status.get("capacity") or {})
        ]
        if sizes[0] < sizes[1] and sizes[0] <= sizes[2]:
            problems.append(forbidden("spec.resources.requests.storage", "field can not be less than status.capacity"))
        problems += validate_immutable("volumeMode", spec.get("volumeMode"), before.get("volumeMode"))
        attributes = spec.get(ATTRIBUTES_CLASS)
        is_applied = status.get("currentVolumeAttributesClassName") is not None
        if is_applied and not attributes and attributes != before.get(ATTRIBUTES_CLASS):
            value = "nil" if attributes is None else "empty string"
            message = f"update to {value} is forbidden when status.currentVolumeAttributesClassName is not nil"
            problems.append(forbidden(f"spec.{ATTRIBUTES_CLASS}", message))
        return problems

    def warnings_on_create(self, obj: Object) -> Sequence[str]:
        """Returns warnings about fractions of bytes and a deprecated annotation."""
        found = [text for text in get_warnings_for_persistent_volume(obj) if STORAGE_CLASS_ANNOTATION in text]
        return found + storage_warnings((obj.get("spec") or {}).get("resources") or {}, "spec")

    def warnings_on_update(self, obj: Object, old: Object) -> Sequence[str]:
        """Returns the same warnings as on create."""
        del old
        return self.warnings_on_create(obj)


def _normalize_data_sources(spec: Object, old: Object) -> Object:
    """Returns the spec with the same source in `dataSource` and `dataSourceRef`, and without unsupported sources."""
    source = spec.get("dataSource")
    reference = spec.get("dataSourceRef")
    if source is None and reference is None:
        return spec
    if reference is not None and reference.get("namespace") and old.get("dataSourceRef") is None:
        reference = None  # The feature gate CrossNamespaceVolumeDataSource is off.
    if reference is None and source is not None:
        is_supported = (source.get("apiGroup") or "", source.get("kind")) in LEGACY_DATA_SOURCES
        if not is_supported and not old.get("dataSource") and not old.get("dataSourceRef"):
            source = None
        reference = source
    elif reference is not None and source is None and not reference.get("namespace"):
        source = without_namespace(reference)
    return with_fields(spec, {"dataSource": source, "dataSourceRef": reference})


def _class_annotation(claim: Object) -> str | None:
    annotations: dict[str, str] = claim["metadata"].get("annotations") or {}
    return annotations.get(STORAGE_CLASS_ANNOTATION)


def _validate_class_annotation(obj: Object, old: Object) -> list[FieldError]:
    """The deprecated annotation is immutable, but it can be replaced with `storageClassName`."""
    annotation = _class_annotation(obj)
    before = _class_annotation(old)
    is_replaced = field(old, "spec.storageClassName") is None and field(obj, "spec.storageClassName") == before
    if annotation is None and is_replaced:
        return []
    return validate_immutable(f"metadata.annotations.{STORAGE_CLASS_ANNOTATION}", annotation or "", before or "")


def _validate_immutable_fields(spec: Object, before: Object, old: Object) -> list[FieldError]:
    if not before.get("volumeName"):
        before = with_fields(before, {"volumeName": spec.get("volumeName")})
    if before.get("storageClassName") is None and _class_annotation(old) in (None, spec.get("storageClassName")):
        spec = with_fields(spec, {"storageClassName": None})
    if status_of(old).get("phase") == "Bound":
        spec = with_fields(_with_requests_of(spec, before), {ATTRIBUTES_CLASS: before.get(ATTRIBUTES_CLASS)})
    if is_semantically_equal(spec, before):
        return []
    printed = diff(*(go_struct(part, "PersistentVolumeClaimSpec") for part in (before, spec)))
    return [forbidden("spec", f"{CLAIM_IMMUTABLE}\n{printed}")] if printed else []


def _requests(spec: Object) -> Object:
    requests: Object = (spec.get("resources") or {}).get("requests") or {}
    return requests


def _with_requests_of(spec: Object, old: Object) -> Object:
    """Returns the spec with the storage request of `old`."""
    if not _requests(spec):
        return spec
    requests = with_fields(_requests(spec), {"storage": _requests(old).get("storage")})
    return with_fields(spec, {"requests": requests}, "resources")


def _cells(claim: Object, _now: Moment) -> list[Any]:
    spec = spec_of(claim)
    status = status_of(claim)
    phase = "Terminating" if claim["metadata"].get("deletionTimestamp") else status.get("phase", "")
    capacity = ""
    modes = ""
    if spec.get("volumeName"):
        modes = access_modes(status.get("accessModes") or ())
        capacity = str((status.get("capacity") or {}).get("storage", 0))
    return [
        phase,
        spec.get("volumeName", ""),
        capacity,
        modes,
        storage_class(claim),
        spec.get(ATTRIBUTES_CLASS, "<unset>"),
        spec.get("volumeMode", "<unset>"),
    ]


PERSISTENT_VOLUME_CLAIM = Kind(
    default_claim,
    ClaimStrategy,
    Printer(
        (
            NAME,
            Column("Status", field="PersistentVolumeClaimStatus.phase"),
            Column("Volume", field="PersistentVolumeClaimSpec.volumeName"),
            Column("Capacity", field="PersistentVolumeClaimStatus.capacity"),
            Column("Access Modes", field="PersistentVolumeClaimStatus.accessModes"),
            Column("StorageClass", description="StorageClass of the pvc"),
            Column("VolumeAttributesClass", field="PersistentVolumeClaimSpec.volumeAttributesClassName"),
            AGE,
            wide("VolumeMode", field="PersistentVolumeClaimSpec.volumeMode"),
        ),
        _cells,
    ),
)
