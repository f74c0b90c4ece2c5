"""PersistentVolumes (PVs).

Upstream: pkg/apis/core/v1/defaults.go, ValidatePersistentVolumeSpec in pkg/apis/core/validation,
pkg/api/persistentvolume/util.go, pkg/registry/core/persistentvolume, printPersistentVolume.
Left out: the details of the sources that v1.36 no longer mounts.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any, ClassVar

from kubesim.api.errors import FieldError
from kubesim.api.quantity import canonical, parse
from kubesim.api.services import STORAGE_CLASS_ANNOTATION
from kubesim.api.stored import Object
from kubesim.api.validation.field import IMMUTABLE, each, forbidden, invalid, not_supported, required
from kubesim.api.validation.metadata import dns_label, dns_subdomain
from kubesim.apiserver.defaulting import fill_defaults, map_field_or_empty
from kubesim.apiserver.kinds.columns import AGE, NAME, Column, Moment, Printer, spec_of, status_of, wide
from kubesim.apiserver.kinds.kind import Kind
from kubesim.apiserver.registry.strategy import Strategy
from kubesim.apiserver.validation.file_paths import validate_path_no_backsteps
from kubesim.apiserver.validation.go_pod import diff
from kubesim.apiserver.validation.go_pod import internal_struct as go_struct
from kubesim.apiserver.validation.selectors import validate_node_selector
from kubesim.apiserver.validation.volume_claim import NOT_POSITIVE, validate_access_modes, validate_volume_mode
from kubesim.apiserver.validation.volumes import NO_TYPE, ONE_TYPE, validate_csi_driver_name, validate_volume_source

# The fields of the spec that are not volume sources.
NOT_A_SOURCE = ("capacity", "accessModes", "claimRef", "persistentVolumeReclaimPolicy", "storageClassName",
                "mountOptions", "volumeMode", "nodeAffinity", "volumeAttributesClassName")  # fmt: skip
RECLAIM_POLICIES = ("Delete", "Recycle", "Retain")
SOURCES = (
    "hostPath", "gcePersistentDisk", "awsElasticBlockStore", "glusterfs", "flocker", "nfs", "rbd", "quobyte", "cephfs",
    "iscsi", "cinder", "fc", "flexVolume", "azureFile", "vsphereVolume", "photonPersistentDisk", "portworxVolume",
    "azureDisk", "scaleIO", "local", "storageos", "csi",
)  # fmt: skip
SECRETS = ("controllerPublishSecretRef", "controllerExpandSecretRef", "nodePublishSecretRef", "nodeExpandSecretRef")
OPTIONS_ANNOTATION = "volume.beta.kubernetes.io/mount-options"
CLASS_DEPRECATED = 'deprecated since v1.8; use "storageClassName" attribute instead'
OPTIONS_DEPRECATED = 'deprecated since v1.31; use "mountOptions" attribute instead'
RECYCLE_DEPRECATED = (
    "The Recycle reclaim policy is deprecated. Instead, the recommended approach is to use dynamic provisioning."
)
SHORT_MODES = {"ReadWriteOnce": "RWO", "ReadOnlyMany": "ROX", "ReadWriteMany": "RWX", "ReadWriteOncePod": "RWOP"}


def default_persistent_volume(obj: Object) -> Object:
    """Sets the defaults of a PersistentVolume."""
    spec = {"persistentVolumeReclaimPolicy": "Retain", "volumeMode": "Filesystem"}
    obj = map_field_or_empty(obj, "spec", lambda part: fill_defaults(part, spec))
    return map_field_or_empty(obj, "status", lambda status: fill_defaults(status, {"phase": "Pending"}))


class VolumeStrategy(Strategy):
    """The strategy for PersistentVolumes."""

    returns_deleted: ClassVar[bool] = True

    def prepare_for_create(self, obj: Object) -> None:
        """Sets the phase to Pending. The PersistentVolume controller changes it later."""
        super().prepare_for_create(obj)
        obj["status"] = {"phase": "Pending"}

    def validate(self, obj: Object) -> list[FieldError]:
        """Validates the capacity, the source and the other fields."""
        return validate_persistent_volume(obj.get("spec") or {})

    def warnings_on_create(self, obj: Object) -> Sequence[str]:
        """Returns warnings about deprecated fields."""
        return get_warnings_for_persistent_volume(obj)

    def validate_update(self, obj: Object, old: Object) -> list[FieldError]:
        """The source cannot change."""
        spec = obj.get("spec") or {}
        before = old.get("spec") or {}
        if spec == before:
            return []
        problems = self.validate(obj)
        sources = [{name: part[name] for name in part if name not in NOT_A_SOURCE} for part in (before, spec)]
        if sources[0] != sources[1]:
            printed = diff(*(go_struct(source, "PersistentVolumeSource") for source in sources))
            message = f"spec.persistentvolumesource is immutable after creation\n{printed}"
            problems.append(forbidden("spec.persistentvolumesource", message))
        if spec.get("volumeMode") != before.get("volumeMode"):
            problems.append(invalid("volumeMode", spec.get("volumeMode"), IMMUTABLE))
        return problems


def validate_persistent_volume(spec: Object) -> list[FieldError]:
    """Validates the capacity, the source and the other fields."""
    problems = validate_access_modes(spec, "spec", "")
    capacity: Object = spec.get("capacity") or {}
    if not capacity:
        problems.append(required("spec.capacity"))
    if list(capacity) != ["storage"]:
        problems.append(not_supported("spec.capacity", capacity or None, ("storage",)))
    for name, amount in sorted(capacity.items()):
        if parse(amount).nano <= 0:
            problems.append(invalid(f"spec.capacity[{name}]", canonical(amount), NOT_POSITIVE))
    policy = spec.get("persistentVolumeReclaimPolicy")
    if policy and policy not in RECLAIM_POLICIES:
        problems.append(not_supported("spec.persistentVolumeReclaimPolicy", policy, RECLAIM_POLICIES))
    nodes: Object | None = spec.get("nodeAffinity")
    if nodes is not None:
        at = "spec.nodeAffinity.required"
        if nodes.get("required") is None:
            problems.append(required(at, "must specify required node constraints"))
        else:
            problems += validate_node_selector(nodes["required"], at)
    problems += _validate_volume_source(spec)
    if (spec.get("hostPath") or {}).get("path") == "/" and policy == "Recycle":
        message = "may not be 'recycle' for a hostPath mount of '/'"
        problems.append(forbidden("spec.persistentVolumeReclaimPolicy", message))
    if storage_class := spec.get("storageClassName"):
        problems += each("spec.storageClassName", storage_class, dns_subdomain(storage_class))
    return problems + validate_volume_mode(spec, "spec")


def _validate_volume_source(spec: Object) -> list[FieldError]:
    given = [kind for kind in SOURCES if spec.get(kind) is not None]
    if not given:
        return [required("spec", NO_TYPE)]
    kind = given[0]
    source: Object = spec[kind]
    if kind == "local":
        problems = _validate_local(source, has_nodes=spec.get("nodeAffinity") is not None)
    elif kind == "csi":
        problems = _validate_csi(source)
    else:
        problems = validate_volume_source(kind, source, "spec")
    return problems + [forbidden(f"spec.{other}", ONE_TYPE) for other in given[1:]]


def _validate_local(source: Object, *, has_nodes: bool) -> list[FieldError]:
    at = "spec.local.path"
    path = source.get("path") or ""
    problems = validate_path_no_backsteps(path, at) if path else [required(at)]
    return problems if has_nodes else [*problems, required("spec.nodeAffinity", "Local volume requires node affinity")]


def _validate_csi(source: Object) -> list[FieldError]:
    problems = validate_csi_driver_name(source.get("driver") or "", "spec.csi.driver")
    if not source.get("volumeHandle"):
        problems.append(required("spec.csi.volumeHandle"))
    for name in SECRETS:
        secret = source.get(name)
        if secret is None:
            continue
        for field, rule in (("name", dns_subdomain), ("namespace", dns_label)):
            at = f"spec.csi.{name}.{field}"
            value = secret.get(field) or ""
            problems += each(at, value, rule(value)) if value else [required(at)]
    return problems


def get_warnings_for_persistent_volume(obj: Object) -> list[str]:
    """Returns warnings about deprecated fields."""
    annotations = obj["metadata"].get("annotations") or {}
    found = [
        f"metadata.annotations[{key}]: {message}"
        for key, message in ((STORAGE_CLASS_ANNOTATION, CLASS_DEPRECATED), (OPTIONS_ANNOTATION, OPTIONS_DEPRECATED))
        if key in annotations
    ]
    if (obj.get("spec") or {}).get("persistentVolumeReclaimPolicy") == "Recycle":
        found.append(f"spec.persistentVolumeReclaimPolicy: {RECYCLE_DEPRECATED}")
    return found


def _cells(volume: Object, _now: Moment) -> list[Any]:
    spec = spec_of(volume)
    status = status_of(volume)
    claim = spec.get("claimRef") or {}
    phase = status.get("phase", "")
    return [
        str((spec.get("capacity") or {}).get("storage", "")),
        access_modes(spec.get("accessModes") or ()),
        spec.get("persistentVolumeReclaimPolicy", ""),
        "Terminating" if volume["metadata"].get("deletionTimestamp") else phase,
        f"{claim.get('namespace', '')}/{claim.get('name', '')}" if claim else "",
        storage_class(volume),
        spec.get("volumeAttributesClassName") or "<unset>",
        status.get("reason", ""),
        spec.get("volumeMode", "<unset>"),
    ]


def access_modes(modes: Any) -> str:
    """Formats access modes as `RWO,ROX`, in upstream's order."""
    return ",".join(short for mode, short in SHORT_MODES.items() if mode in modes)


def storage_class(obj: Object) -> str:
    """Returns the StorageClass name. The deprecated annotation takes precedence over the field."""
    annotations = obj["metadata"].get("annotations") or {}
    name: str = annotations.get("volume.beta.kubernetes.io/storage-class") or spec_of(obj).get("storageClassName", "")
    return name


PERSISTENT_VOLUME = Kind(
    default_persistent_volume,
    VolumeStrategy,
    Printer(
        (
            NAME,
            Column("Capacity", field="PersistentVolumeSpec.capacity"),
            Column("Access Modes", field="PersistentVolumeSpec.accessModes"),
            Column("Reclaim Policy", field="PersistentVolumeSpec.persistentVolumeReclaimPolicy"),
            Column("Status", field="PersistentVolumeStatus.phase"),
            Column("Claim", field="PersistentVolumeSpec.claimRef"),
            Column("StorageClass", description="StorageClass of the pv"),
            Column("VolumeAttributesClass", field="PersistentVolumeSpec.volumeAttributesClassName"),
            Column("Reason", field="PersistentVolumeStatus.reason"),
            AGE,
            wide("VolumeMode", field="PersistentVolumeSpec.volumeMode"),
        ),
        _cells,
    ),
)
