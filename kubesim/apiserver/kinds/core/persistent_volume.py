"""PersistentVolumes (PVs).

Upstream: pkg/apis/core/v1/defaults.go, ValidatePersistentVolumeSpec in pkg/apis/core/validation,
pkg/api/persistentvolume/util.go, pkg/registry/core/persistentvolume, printPersistentVolume.
"""

from collections.abc import Sequence
from posixpath import normpath
from typing import Any, ClassVar

from kubesim.api.errors import FieldError
from kubesim.api.meta import field, with_fields
from kubesim.api.quantity import canonical, parse, value
from kubesim.api.services import STORAGE_CLASS_ANNOTATION
from kubesim.api.stored import Object
from kubesim.api.validation.field import IMMUTABLE, each, forbidden, invalid, not_supported, required, show
from kubesim.api.validation.metadata import dns_label, dns_subdomain
from kubesim.apiserver.defaulting import fill_defaults, fill_unset, map_field_or_empty
from kubesim.apiserver.kinds.columns import AGE, NAME, Column, Moment, Printer, spec_of, status_of, wide
from kubesim.apiserver.kinds.core.pod_defaults import default_volume_sources
from kubesim.apiserver.kinds.kind import Kind
from kubesim.apiserver.registry.strategy import ClockedStrategy
from kubesim.apiserver.validation.common import validate_immutable, validate_required_fields, validate_required_name
from kubesim.apiserver.validation.file_paths import validate_path_no_backsteps
from kubesim.apiserver.validation.go_pod import diff, internal_value
from kubesim.apiserver.validation.go_pod import internal_struct as go_struct
from kubesim.apiserver.validation.pod_warnings import VOLUME_NAMES, VOLUMES, node_term_warnings
from kubesim.apiserver.validation.selectors import validate_node_selector
from kubesim.apiserver.validation.volume_claim import NOT_POSITIVE, validate_access_modes, validate_volume_mode
from kubesim.apiserver.validation.volume_plugins import (
    ISCSI_TOO_LONG,
    is_iscsi_interface_too_long,
    validate_plugin_source,
)
from kubesim.apiserver.validation.volumes import (
    MISSPELLED,
    NO_TYPE,
    ONE_TYPE,
    validate_csi_driver_name,
    validate_host_path,
)

TRANSITION_TIME = "lastPhaseTransitionTime"
ATTRIBUTES_CLASS = "volumeAttributesClassName"
RECLAIM_POLICIES = ("Delete", "Recycle", "Retain")
SOURCES = (
    "hostPath", "gcePersistentDisk", "awsElasticBlockStore", "glusterfs", "flocker", "nfs", "rbd", "quobyte", "cephfs",
    "iscsi", "cinder", "fc", "flexVolume", "azureFile", "vsphereVolume", "photonPersistentDisk", "portworxVolume",
    "azureDisk", "scaleIO", "local", "storageos", "csi",
)  # fmt: skip
WITHOUT_MOUNT_OPTIONS = (
    "hostPath",
    "flocker",
    "fc",
    "flexVolume",
    "portworxVolume",
    "scaleIO",
    "local",
    "storageos",
    "csi",
)
DEPRECATED_SOURCES = ("cephfs", "photonPersistentDisk", "scaleIO", "storageos", "glusterfs", "rbd")
STABLE_LABELS = {
    "failure-domain.beta.kubernetes.io/zone": "topology.kubernetes.io/zone",
    "failure-domain.beta.kubernetes.io/region": "topology.kubernetes.io/region",
    "beta.kubernetes.io/os": "kubernetes.io/os",
    "beta.kubernetes.io/arch": "kubernetes.io/arch",
    "beta.kubernetes.io/instance-type": "node.kubernetes.io/instance-type",
}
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
    obj = map_field_or_empty(obj, "spec", default_persistent_volume_spec)
    return map_field_or_empty(obj, "status", lambda status: fill_defaults(status, {"phase": "Pending"}))


def default_persistent_volume_spec(spec: Object) -> Object:
    """Sets the defaults of a PersistentVolume's spec."""
    spec = fill_defaults(spec, {"persistentVolumeReclaimPolicy": "Retain"})
    return default_volume_sources(fill_unset(spec, {"volumeMode": "Filesystem"}))


class VolumeStrategy(ClockedStrategy):
    """The strategy for PersistentVolumes."""

    returns_deleted: ClassVar[bool] = True

    def prepare_for_create(self, obj: Object) -> None:
        """Sets the phase to Pending. The PersistentVolume controller changes it later."""
        super().prepare_for_create(obj)
        obj["status"] = {"phase": "Pending", TRANSITION_TIME: self.now()}

    def prepare_for_status_update(self, obj: Object, old: Object) -> None:
        """Records when the phase changes, unless the client sets that time."""
        super().prepare_for_status_update(obj, old)
        status = status_of(obj)
        before = status_of(old)
        time = status.get(TRANSITION_TIME) or before.get(TRANSITION_TIME)
        if status.get("phase") != before.get("phase") and time == before.get(TRANSITION_TIME):
            time = self.now()
        obj["status"] = with_fields(status, {TRANSITION_TIME: time})

    def default_client_status(self, obj: Object, old: Object) -> None:  # noqa: ARG002
        """Defaults the phase to Pending."""
        obj["status"] = fill_defaults(status_of(obj), {"phase": "Pending"})

    def validate(self, obj: Object) -> list[FieldError]:
        """Validates the capacity, the source and the other fields."""
        problems = validate_persistent_volume(obj.get("spec") or {}, obj["metadata"].get("name") or "")
        return problems + _validate_mount_options_annotation(obj)

    def warnings_on_create(self, obj: Object) -> Sequence[str]:
        """Returns warnings about deprecated fields."""
        return get_warnings_for_persistent_volume(obj)

    def warnings_on_update(self, obj: Object, old: Object) -> Sequence[str]:
        """Returns the same warnings as on create."""
        del old
        return get_warnings_for_persistent_volume(obj)

    def validate_update(self, obj: Object, old: Object) -> list[FieldError]:
        """The source, the volume mode and the node affinity cannot change."""
        spec = obj.get("spec") or {}
        if spec == old.get("spec"):
            return _validate_mount_options_annotation(obj)
        before = default_persistent_volume_spec(old.get("spec") or {})  # Earlier releases set fewer defaults.
        problems = self.validate(obj) + _validate_source_update(spec, before)
        problems += validate_immutable("volumeMode", spec.get("volumeMode"), before.get("volumeMode"))
        affinity = spec.get("nodeAffinity")
        if before.get("nodeAffinity") is not None and not _is_same_affinity(affinity, before["nodeAffinity"]):
            message = f"{IMMUTABLE}, except for updating from beta label to GA"
            problems.append(invalid("nodeAffinity", internal_value(affinity, "*core.v1.VolumeNodeAffinity"), message))
        if before.get(ATTRIBUTES_CLASS) is not None and spec.get(ATTRIBUTES_CLASS) is None:
            problems.append(forbidden(f"spec.{ATTRIBUTES_CLASS}", "update from non-nil value to nil is forbidden"))
        return problems


def _validate_source_update(spec: Object, old: Object) -> list[FieldError]:
    if old.get("csi") and spec.get("csi") and old["csi"].get("controllerExpandSecretRef") is None:
        spec = with_fields(spec, {"controllerExpandSecretRef": None}, "csi")  # It can be added later.
    printed = diff(*(go_struct(part, "PersistentVolumeSource") for part in (old, spec)))
    message = f"spec.persistentvolumesource is immutable after creation\n{printed}"
    return [forbidden("spec.persistentvolumesource", message)] if printed else []


def _is_same_affinity(affinity: Object | None, old: Object) -> bool:
    """Whether a node affinity is unchanged, except that beta labels may be replaced with their successors."""
    text = show(affinity)
    before = show(old)
    for beta, stable in STABLE_LABELS.items():
        if text.count(beta) > before.count(beta):
            return False
        text = text.replace(beta, stable)
        before = before.replace(beta, stable)
    return text == before


def _validate_mount_options_annotation(obj: Object) -> list[FieldError]:
    if OPTIONS_ANNOTATION not in (obj["metadata"].get("annotations") or {}):
        return []
    if any(spec_of(obj).get(kind) is not None for kind in SOURCES if kind not in WITHOUT_MOUNT_OPTIONS):
        return []
    message = "may not specify mount options for this volume type"
    return [forbidden(f"metadata.annotations.{OPTIONS_ANNOTATION}", message)]


def validate_persistent_volume(spec: Object, volume_name: str = "") -> list[FieldError]:
    """Validates the capacity, the source and the other fields."""
    problems = validate_access_modes(spec, "spec", "")
    capacity: Object = spec.get("capacity") or {}
    if not capacity:
        problems.append(required("spec.capacity"))
    if list(capacity) != ["storage"]:
        problems.append(not_supported("spec.capacity", spec.get("capacity"), ("storage",)))
    for name, amount in sorted(capacity.items()):
        if parse(amount).nano < 0:
            problems.append(invalid(f"spec.capacity[{name}]", value(amount), "must be a valid resource quantity"))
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
    problems += validate_persistent_volume_source(spec, "spec", volume_name)
    if normpath(field(spec, "hostPath.path") or "") in ("/", "//") and policy == "Recycle":
        message = "may not be 'recycle' for a hostPath mount of '/'"
        problems.append(forbidden("spec.persistentVolumeReclaimPolicy", message))
    if storage_class := spec.get("storageClassName"):
        problems += each("spec.storageClassName", storage_class, dns_subdomain(storage_class))
    problems += validate_volume_mode(spec, "spec")
    if spec.get(ATTRIBUTES_CLASS) is not None:
        at = f"spec.{ATTRIBUTES_CLASS}"
        problems += validate_required_name(at, spec[ATTRIBUTES_CLASS], dns_subdomain, "an empty string is disallowed")
        if spec.get("csi") is None:
            problems.append(required("spec.csi", f"has to be specified when using {ATTRIBUTES_CLASS}"))
    return problems


def validate_persistent_volume_source(spec: Object, path: str, volume_name: str) -> list[FieldError]:
    """Validates the volume source in the PersistentVolume spec at `path`."""
    given = [kind for kind in SOURCES if spec.get(kind) is not None]
    if not given:
        return [required(path, NO_TYPE)]
    kind = given[0]
    source: Object = spec[kind]
    if kind == "hostPath":
        problems = validate_host_path(source, f"{path}.hostPath")
    elif kind == "local":
        problems = _validate_local(spec, path)
    elif kind == "csi":
        problems = _validate_csi(source, f"{path}.csi")
    else:
        problems = validate_plugin_source(kind, source, path, persistent=True)
    if kind == "iscsi" and is_iscsi_interface_too_long(source, volume_name):
        problems.append(invalid(f"{path}.iscsi.targetportal", source.get("targetPortal") or "", ISCSI_TOO_LONG))
    for other in given[1:]:
        if other == "flexVolume":  # Upstream accepts it beside an earlier source.
            problems += validate_plugin_source(other, spec[other], path, persistent=True)
        else:
            problems.append(forbidden(f"{path}.{MISSPELLED.get(other, other)}", ONE_TYPE))
    return problems


def _validate_local(spec: Object, path: str) -> list[FieldError]:
    problems = validate_required_fields(spec["local"], f"{path}.local", "path")
    problems += validate_path_no_backsteps(spec["local"].get("path") or "", f"{path}.local.path")
    if spec.get("nodeAffinity") is None:
        problems.append(required(f"{path}.nodeAffinity", "Local volume requires node affinity"))
    return problems


def _validate_csi(source: Object, path: str) -> list[FieldError]:
    problems = validate_csi_driver_name(source.get("driver") or "", f"{path}.driver")
    problems += validate_required_fields(source, path, "volumeHandle")
    for name in SECRETS:
        secret = source.get(name)
        if secret is not None:
            problems += validate_required_name(f"{path}.{name}.name", secret.get("name"), dns_subdomain)
            problems += validate_required_name(f"{path}.{name}.namespace", secret.get("namespace"), dns_label)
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
    terms = "spec.nodeAffinity.required.nodeSelectorTerms"
    for index, term in enumerate(field(obj, terms) or ()):
        found += node_term_warnings(term, f"{terms}[{index}]", check_values=False)
    deprecated = [kind for kind in DEPRECATED_SOURCES if spec_of(obj).get(kind) is not None]
    return found + [f"spec.{VOLUME_NAMES.get(kind, kind)}: {VOLUMES[kind]}" for kind in deprecated]


def _cells(volume: Object, _now: Moment) -> list[Any]:
    spec = spec_of(volume)
    status = status_of(volume)
    claim = spec.get("claimRef")
    phase = status.get("phase", "")
    return [
        str((spec.get("capacity") or {}).get("storage", "")),
        access_modes(spec.get("accessModes") or ()),
        spec.get("persistentVolumeReclaimPolicy", ""),
        "Terminating" if volume["metadata"].get("deletionTimestamp") else phase,
        f"{claim.get('namespace', '')}/{claim.get('name', '')}" if claim is not None else "",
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
    annotations: dict[str, str] = obj["metadata"].get("annotations") or {}
    name: str = spec_of(obj).get("storageClassName", "")
    return annotations.get(STORAGE_CLASS_ANNOTATION, name)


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
