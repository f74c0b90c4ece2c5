"""The group storage.k8s.io: storage classes, CSI drivers, and attachments. Validation is in storage_rules.py.

Upstream: pkg/apis/storage/{v1/defaults.go,validation}, printStorageClass, printVolumeAttachment, printCSIDriver, …
"""

from collections.abc import Iterable, Mapping, Sequence
from typing import Any, ClassVar

from kubesim.api.errors import FieldError
from kubesim.api.stored import Object, Stored
from kubesim.api.validation.field import forbidden
from kubesim.apiserver.decoding import Decoder
from kubesim.apiserver.defaulting import (
    add_missing_fields,
    always_serialized,
    fill_unset,
    map_field,
    map_field_or_empty,
)
from kubesim.apiserver.kinds import storage_rules
from kubesim.apiserver.kinds.columns import AGE, NAME, Column, Moment, Printer, spec_of, status_of
from kubesim.apiserver.kinds.core.pod_defaults import default_volume_sources
from kubesim.apiserver.kinds.kind import Kind
from kubesim.apiserver.registry.strategy import ReturnDeletedStrategy, Strategy, reset_object_meta_for_status
from kubesim.apiserver.validation import declarative
from kubesim.apiserver.validation.common import validate_immutable
from kubesim.apiserver.validation.go_pod import internal_value
from kubesim.apiserver.validation.pod_warnings import NODE_LABELS
from kubesim.apiserver.validation.selectors import selector_as_go_struct

_DRIVER: Object = {
    "attachRequired": True,
    "podInfoOnMount": False,
    "storageCapacity": False,
    "fsGroupPolicy": "ReadWriteOnceWithFSType",
    "volumeLifecycleModes": ["Persistent"],
    "requiresRepublish": False,
    "seLinuxMount": False,
    "preventPodSchedulingIfMissing": False,
}
CLASS_FIELDS = ("provisioner", "parameters", "reclaimPolicy", "volumeBindingMode")
TOKEN_IN_SECRETS_UNSET = (
    "spec.serviceAccountTokenInSecrets is unset; if supported by this CSI driver, set to true to prevent possible "
    "logging of tokens in volume attributes"
)
IS_DEFAULT = ("storageclass.kubernetes.io/is-default-class", "storageclass.beta.kubernetes.io/is-default-class")


def default_storage_class(obj: Object) -> Object:
    """Sets the defaults of a StorageClass."""
    return fill_unset(obj, {"reclaimPolicy": "Delete", "volumeBindingMode": "Immediate"})


def default_volume_attachment(obj: Object) -> Object:
    """Sets the defaults of a VolumeAttachment."""

    def source(part: Object) -> Object:
        return map_field(part, "inlineVolumeSpec", default_volume_sources)

    obj = map_field(obj, "spec", lambda spec: map_field(spec, "source", source))
    return map_field_or_empty(obj, "status", lambda status: add_missing_fields(status, {"attached": False}))


def default_csi_driver(obj: Object) -> Object:
    """Sets the defaults of a CSIDriver."""

    def spec(part: Object) -> Object:
        part = fill_unset(part, _DRIVER)
        return part if part["volumeLifecycleModes"] else {**part, "volumeLifecycleModes": ["Persistent"]}

    return map_field_or_empty(obj, "spec", spec)


class StorageClassStrategy(ReturnDeletedStrategy):
    """The strategy for StorageClasses."""

    def validate(self, obj: Object) -> list[FieldError]:
        """Validates the provisioner, its parameters and the topologies."""
        return storage_rules.validate_storage_class(obj)

    def validate_update(self, obj: Object, old: Object) -> list[FieldError]:
        """The fields that determine how volumes are provisioned are immutable."""
        problems = self.validate(obj)
        for name in CLASS_FIELDS:
            problems += declarative.immutable(name, obj.get(name), old.get(name))
        return problems

    def warnings_on_create(self, obj: Object) -> Sequence[str]:
        """Warns about deprecated node labels."""
        return [
            f"allowedTopologies[{index}].matchLabelExpressions[{number}].key: {NODE_LABELS[expression['key']]}"
            for index, term in enumerate(obj.get("allowedTopologies") or ())
            for number, expression in enumerate(term.get("matchLabelExpressions") or ())
            if expression.get("key") in NODE_LABELS
        ]

    def warnings_on_update(self, obj: Object, old: Object) -> Sequence[str]:
        """Returns the same warnings as on create."""
        del old
        return self.warnings_on_create(obj)


class VolumeAttributesClassStrategy(ReturnDeletedStrategy):
    """The strategy for VolumeAttributesClasses."""

    def validate(self, obj: Object) -> list[FieldError]:
        """Validates the driver and its parameters."""
        return storage_rules.validate_volume_attributes_class(obj)

    def validate_update(self, obj: Object, old: Object) -> list[FieldError]:
        """The driver and its parameters are immutable."""
        changed = [name for name in ("driverName", "parameters") if obj.get(name) != old.get(name)]
        problems = [forbidden(name, f"updates to {name} are forbidden.") for name in changed]
        return problems + self.validate(obj) if problems else []


class VolumeAttachmentStrategy(ReturnDeletedStrategy):
    """The strategy for VolumeAttachments."""

    allow_unconditional_update: ClassVar[bool] = False
    reset_fields: ClassVar[Mapping[str, tuple[str, ...]]] = {"status": ("metadata",)}

    def prepare_for_status_update(self, obj: Object, old: Object) -> None:
        """A status update cannot change the metadata."""
        super().prepare_for_status_update(obj, old)
        reset_object_meta_for_status(obj, old)

    def validate(self, obj: Object) -> list[FieldError]:
        """Validates the attacher, the volume and the node."""
        return storage_rules.validate_volume_attachment(spec_of(obj))

    def validate_update(self, obj: Object, old: Object) -> list[FieldError]:
        """The spec is immutable."""
        problems = declarative.immutable("spec", spec_of(obj), spec_of(old))
        return self.validate(obj) + problems if problems else []


class CSIDriverDecoder(Decoder):
    """The decoder for CSIDrivers."""

    def decode_stored(self, obj: Object) -> Object:
        """Also sets the defaults, so that they do not count as a change at the next update."""
        return default_csi_driver(super().decode_stored(obj))


class CSIDriverStrategy(Strategy):
    """The strategy for CSIDrivers."""

    allow_unconditional_update: ClassVar[bool] = False
    returns_deleted: ClassVar[bool] = True

    def prepare_for_update(self, obj: Object, old: Object) -> None:
        """Increments the generation if the spec changed. A new CSIDriver has no generation."""
        super().prepare_for_update(obj, old)
        if self.is_new_generation(obj, old):
            obj["metadata"]["generation"] = old["metadata"].get("generation", 0) + 1

    def validate(self, obj: Object) -> list[FieldError]:
        """Validates the spec."""
        return storage_rules.validate_csi_driver(spec_of(obj))

    def validate_update(self, obj: Object, old: Object) -> list[FieldError]:
        """Whether volumes are attached, and their lifecycle modes, are immutable."""
        problems = super().validate_update(obj, old)
        for name, printed in (("attachRequired", "attachedRequired"), ("volumeLifecycleModes", "volumeLifecycleModes")):
            problems += validate_immutable(f"spec.{printed}", spec_of(obj).get(name), spec_of(old).get(name))
        return problems

    def warnings_on_create(self, obj: Object) -> Sequence[str]:
        """Warns if the driver would receive tokens in volume attributes."""
        spec = spec_of(obj)
        is_unset = spec.get("tokenRequests") and spec.get("serviceAccountTokenInSecrets") is None
        return (TOKEN_IN_SECRETS_UNSET,) if is_unset else ()

    def warnings_on_update(self, obj: Object, old: Object) -> Sequence[str]:
        """Returns the same warning as on create, if the token requests changed."""
        is_changed = spec_of(obj).get("tokenRequests") != spec_of(old).get("tokenRequests")
        return self.warnings_on_create(obj) if is_changed else ()


class CSINodeStrategy(ReturnDeletedStrategy):
    """The strategy for CSINodes."""

    allow_unconditional_update: ClassVar[bool] = False
    reset_fields: ClassVar[Mapping[str, tuple[str, ...]]] = {"status": ("metadata",)}

    def prepare_for_status_update(self, obj: Object, old: Object) -> None:
        """Reverts all changes: the only field of the status, `storageHealth`, is disabled."""
        super().prepare_for_status_update(obj, old)
        reset_object_meta_for_status(obj, old)
        obj["status"] = {}

    def validate(self, obj: Object) -> list[FieldError]:
        """Validates the drivers."""
        return storage_rules.validate_csi_node(spec_of(obj))

    def validate_update(self, obj: Object, old: Object) -> list[FieldError]:
        """Drivers can be added and removed. Of an existing driver, only `allocatable` can change."""
        problems = super().validate_update(obj, old)
        before = {driver.get("name"): _driver_identity(driver) for driver in spec_of(old).get("drivers") or ()}
        for driver in spec_of(obj).get("drivers") or ():
            if driver.get("name") in before:
                problems += validate_immutable("spec.drivers", _driver_identity(driver), before[driver.get("name")])
        return problems


def _driver_identity(driver: Object) -> Any:
    keys = driver.get("topologyKeys") or None
    return internal_value({**driver, "topologyKeys": keys, "allocatable": None}, "storage.v1.CSINodeDriver")


class CSIStorageCapacityStrategy(Strategy):
    """The strategy for CSIStorageCapacities."""

    allow_unconditional_update: ClassVar[bool] = False

    def validate(self, obj: Object) -> list[FieldError]:
        """Validates the topology, the class and the capacity."""
        return storage_rules.validate_csi_storage_capacity(obj)

    def validate_update(self, obj: Object, old: Object) -> list[FieldError]:
        """The topology and the class are immutable."""
        topologies = [selector_as_go_struct(capacity.get("nodeTopology")) for capacity in (obj, old)]
        problems = self.validate(obj) + validate_immutable("nodeTopology", *topologies)
        return problems + validate_immutable(
            "storageClassName", obj.get("storageClassName"), old.get("storageClassName")
        )

    def warnings_on_create(self, obj: Object) -> Sequence[str]:
        """Warns about deprecated node labels."""
        topology: Object = obj.get("nodeTopology") or {}
        found = []
        for index, expression in enumerate(topology.get("matchExpressions") or ()):
            key = expression["key"]
            if key in NODE_LABELS:
                found.append(f"nodeTopology.matchExpressions[{index}].key: {key} is {NODE_LABELS[key]}")
        keys = topology.get("matchLabels") or ()
        return found + [f"nodeTopology.matchLabels.{key}: {NODE_LABELS[key]}" for key in keys if key in NODE_LABELS]

    def warnings_on_update(self, obj: Object, old: Object) -> Sequence[str]:
        """Returns the same warnings as on create."""
        del old
        return self.warnings_on_create(obj)


def newest_default(classes: Iterable[Stored], annotations: tuple[str, ...]) -> Stored | None:
    """Returns the newest class that is marked as default. Ties are broken by name."""
    marked = [
        stored
        for stored in classes
        if any((stored.object["metadata"].get("annotations") or {}).get(name) == "true" for name in annotations)
    ]
    marked.sort(key=lambda stored: stored.name)
    return max(marked, key=lambda stored: stored.object["metadata"].get("creationTimestamp", ""), default=None)


def _storage_class_cells(storage_class: Object, _now: Moment) -> list[Any]:
    return [
        storage_class.get("provisioner", ""),
        storage_class.get("reclaimPolicy", "Delete"),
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
        tokens if spec.get("tokenRequests") else "<unset>",
        spec.get("requiresRepublish", False),
        ",".join(spec.get("volumeLifecycleModes") or ()) or "<none>",
    ]


def _csi_node_cells(node: Object, _now: Moment) -> list[Any]:
    return [len(spec_of(node).get("drivers") or ())]


STORAGE_CLASS = Kind(
    default_storage_class,
    StorageClassStrategy,
    Printer(
        (
            NAME,
            Column("Provisioner", field="StorageClass.provisioner"),
            Column("ReclaimPolicy", field="StorageClass.reclaimPolicy"),
            Column("VolumeBindingMode", field="StorageClass.volumeBindingMode"),
            Column("AllowVolumeExpansion", field="StorageClass.allowVolumeExpansion"),
            AGE,
        ),
        _storage_class_cells,
        marked_default=lambda classes: newest_default(classes, IS_DEFAULT),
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
    strategy=VolumeAttributesClassStrategy, printer=Printer((NAME, Column("DriverName"), AGE), _attributes_class_cells)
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
    CSIDriverDecoder,
)
CSI_NODE = Kind(
    always_serialized(status={}), CSINodeStrategy, Printer((NAME, Column("Drivers", "integer"), AGE), _csi_node_cells)
)
CSI_STORAGE_CAPACITY = Kind(strategy=CSIStorageCapacityStrategy)
