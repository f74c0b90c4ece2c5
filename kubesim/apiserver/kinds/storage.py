"""The group storage.k8s.io: storage classes, CSI drivers, and attachments.

Upstream: pkg/apis/storage/{v1/defaults.go,validation}, printStorageClass, printVolumeAttachment, printCSIDriver, …
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, ClassVar

from kubesim.api.errors import FieldError
from kubesim.api.stored import Object
from kubesim.api.validation.field import IMMUTABLE, each, forbidden, invalid, not_supported, required
from kubesim.api.validation.metadata import qualified_name
from kubesim.apiserver.defaulting import add_missing_fields, fill_defaults, map_field_or_empty
from kubesim.apiserver.kinds.columns import AGE, NAME, Column, Moment, Printer, class_name, spec_of, status_of
from kubesim.apiserver.kinds.kind import Kind
from kubesim.apiserver.registry.strategy import ReturnDeletedStrategy, Strategy

_DRIVER: Object = {
    "attachRequired": True,
    "podInfoOnMount": False,
    "storageCapacity": False,
    "fsGroupPolicy": "ReadWriteOnceWithFSType",
    "volumeLifecycleModes": ["Persistent"],
    "requiresRepublish": False,
    "seLinuxMount": False,
}
RECLAIM_POLICIES = ("Delete", "Retain")
BINDING_MODES = ("Immediate", "WaitForFirstConsumer")
CLASS_FIELDS = ("parameters", "provisioner", "reclaimPolicy", "volumeBindingMode")
IS_DEFAULT = ("storageclass.kubernetes.io/is-default-class", "storageclass.beta.kubernetes.io/is-default-class")


def default_storage_class(obj: Object) -> Object:
    """Sets the defaults of a StorageClass."""
    return fill_defaults(obj, {"reclaimPolicy": "Delete", "volumeBindingMode": "Immediate"})


def default_volume_attachment(obj: Object) -> Object:
    """Sets the defaults of a VolumeAttachment."""
    return map_field_or_empty(obj, "status", lambda status: add_missing_fields(status, {"attached": False}))


def default_csi_driver(obj: Object) -> Object:
    """Sets the defaults of a CSIDriver."""
    return map_field_or_empty(obj, "spec", lambda spec: fill_defaults(spec, _DRIVER))


class StorageClassStrategy(Strategy):
    """The strategy for StorageClasses."""

    returns_deleted: ClassVar[bool] = True

    def validate(self, obj: Object) -> list[FieldError]:
        """The provisioner is required."""
        provisioner = obj.get("provisioner") or ""
        at = "provisioner"
        problems = each(at, provisioner, qualified_name(provisioner.lower())) if provisioner else [required(at)]
        if "" in (obj.get("parameters") or {}):
            problems.append(invalid("parameters", "", "field can not be empty."))
        for name, allowed in (("reclaimPolicy", RECLAIM_POLICIES), ("volumeBindingMode", BINDING_MODES)):
            if obj.get(name) not in (None, *allowed):
                problems.append(not_supported(name, obj[name], allowed))
        return problems

    def validate_update(self, obj: Object, old: Object) -> list[FieldError]:
        """A class cannot change, except whether it allows expansion."""
        problems = self.validate(obj)
        for name in CLASS_FIELDS:
            value: Any = obj.get(name)
            if value != old.get(name):
                message = "updates to parameters are forbidden." if name == "parameters" else IMMUTABLE
                problem = forbidden(name, message) if name == "parameters" else invalid(name, value, message)
                problems.append(problem)
        return problems


class VolumeAttachmentStrategy(ReturnDeletedStrategy):
    """The strategy for VolumeAttachments."""

    reset_fields: ClassVar[Mapping[str, tuple[str, ...]]] = {"status": ("metadata",)}


class CSIDriverStrategy(Strategy):
    """The strategy for CSIDrivers."""

    returns_deleted: ClassVar[bool] = True
    disabled_fields: ClassVar[tuple[str, ...]] = ("spec.preventPodSchedulingIfMissing",)  # VolumeLimitScaling


def _storage_class_cells(storage_class: Object, _now: Moment) -> list[Any]:
    return [
        storage_class.get("provisioner", ""),
        storage_class.get("reclaimPolicy") or "Delete",
        storage_class.get("volumeBindingMode") or "Immediate",
        bool(storage_class.get("allowVolumeExpansion", False)),
    ]


def _attachment_cells(attachment: Object, _now: Moment) -> list[Any]:
    spec = spec_of(attachment)
    return [
        spec.get("attacher", ""),
        (spec.get("source") or {}).get("persistentVolumeName", ""),
        spec.get("nodeName", ""),
        bool(status_of(attachment).get("attached", False)),
    ]


def _attributes_class_cells(attributes_class: Object, _now: Moment) -> list[Any]:
    return [attributes_class.get("driverName", "")]


def _driver_cells(driver: Object, _now: Moment) -> list[Any]:
    spec = spec_of(driver)
    tokens = ",".join(token.get("audience", "") for token in spec.get("tokenRequests") or ())
    return [
        spec.get("attachRequired", True),
        spec.get("podInfoOnMount", False),
        spec.get("storageCapacity", False),
        tokens or "<unset>",
        spec.get("requiresRepublish", False),
        ",".join(spec.get("volumeLifecycleModes") or ()) or "<none>",
    ]


def _csi_node_cells(node: Object, _now: Moment) -> list[Any]:
    return [len(spec_of(node).get("drivers") or ())]


def _capacity_cells(capacity: Object, _now: Moment) -> list[Any]:
    return [capacity.get("storageClassName", ""), str(capacity.get("capacity") or "<unset>")]


STORAGE_CLASS = Kind(
    default_storage_class,
    StorageClassStrategy,
    Printer(
        (
            class_name(*IS_DEFAULT),
            Column("Provisioner", field="StorageClass.provisioner"),
            Column("ReclaimPolicy", field="StorageClass.reclaimPolicy"),
            Column("VolumeBindingMode", field="StorageClass.volumeBindingMode"),
            Column("AllowVolumeExpansion", field="StorageClass.allowVolumeExpansion"),
            AGE,
        ),
        _storage_class_cells,
    ),
)
VOLUME_ATTACHMENT = Kind(
    default_volume_attachment,
    VolumeAttachmentStrategy,
    Printer(
        (NAME, Column("Attacher", format="name"), Column("PV"), Column("Node"), Column("Attached", "boolean"), AGE),
        _attachment_cells,
    ),
)
VOLUME_ATTRIBUTES_CLASS = Kind(
    strategy=ReturnDeletedStrategy, printer=Printer((NAME, Column("DriverName"), AGE), _attributes_class_cells)
)
CSI_DRIVER = Kind(
    default_csi_driver,
    CSIDriverStrategy,
    Printer(
        (
            NAME,
            Column("AttachRequired", "boolean"),
            Column("PodInfoOnMount", "boolean"),
            Column("StorageCapacity", "boolean"),
            Column("TokenRequests"),
            Column("RequiresRepublish", "boolean"),
            Column("Modes"),
            AGE,
        ),
        _driver_cells,
    ),
)
CSI_NODE = Kind(
    strategy=ReturnDeletedStrategy, printer=Printer((NAME, Column("Drivers", "integer"), AGE), _csi_node_cells)
)
CSI_STORAGE_CAPACITY = Kind(printer=Printer((NAME, Column("StorageClassName"), Column("Capacity")), _capacity_cells))
