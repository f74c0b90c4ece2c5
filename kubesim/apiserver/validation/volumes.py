"""Validation of a Pod's volumes, and of its containers' volume mounts and devices.

Network and cloud storage is in volume_plugins.py.
Left out: upstream lets an update keep an image volume without a `reference`.
Upstream: ValidateVolumes, validateVolumeSource, ValidateVolumeMounts and ValidateVolumeDevices in
pkg/apis/core/validation.
"""

from collections.abc import Mapping
from typing import Any

from kubesim.api.errors import FieldError
from kubesim.api.quantity import parse
from kubesim.api.stored import Object
from kubesim.api.validation.field import (
    duplicate,
    each,
    forbidden,
    invalid,
    missing,
    not_supported,
    required,
    show,
    too_long,
)
from kubesim.api.validation.metadata import dns_label, dns_subdomain
from kubesim.apiserver.validation.common import validate_enum, validate_required_fields
from kubesim.apiserver.validation.file_paths import (
    validate_local_descending_path,
    validate_path_no_backsteps,
)
from kubesim.apiserver.validation.projections import (
    validate_config_map_volume_source,
    validate_downward_api_volume_source,
    validate_projected_volume_source,
    validate_secret_volume_source,
)
from kubesim.apiserver.validation.volume_claim import validate_persistent_volume_claim_template
from kubesim.apiserver.validation.volume_plugins import (
    ISCSI_TOO_LONG,
    Rule,
    is_iscsi_interface_too_long,
    validate_plugin_source,
)

HOST_PATH_TYPES = (
    "", "BlockDevice", "CharDevice", "Directory", "DirectoryOrCreate", "File", "FileOrCreate", "Socket",
)  # fmt: skip
PULL_POLICIES = ("Always", "IfNotPresent", "Never")
DRIVER_LENGTH_MAX = 63
ONE_TYPE = "may not specify more than 1 volume type"
NO_TYPE = "must specify a volume type"
# In the order in which upstream checks them.
SOURCES = (
    "emptyDir", "hostPath", "gitRepo", "gcePersistentDisk", "awsElasticBlockStore", "secret", "nfs", "iscsi",
    "glusterfs", "flocker", "persistentVolumeClaim", "rbd", "cinder", "cephfs", "quobyte", "downwardAPI", "fc",
    "flexVolume", "configMap", "azureFile", "vsphereVolume", "photonPersistentDisk", "portworxVolume", "azureDisk",
    "storageos", "projected", "scaleIO", "csi", "ephemeral", "image",
)  # fmt: skip

# Upstream misspells these two in the error about a second source.
MISSPELLED = {"cephfs": "cephFS", "downwardAPI": "downwarAPI"}

PROPAGATIONS = ("Bidirectional", "HostToContainer", "None")
RECURSIVE = ("Disabled", "Enabled", "IfPossible")
BLOCK_SOURCES = ("persistentVolumeClaim", "ephemeral")
ONLY_PRIVILEGED = "Bidirectional mount propagation is available only to privileged containers"
NOT_BLOCK = "can only use volume source type of PersistentVolumeClaim or Ephemeral for block mode"

Volumes = Mapping[str, Object]


def validate_volumes(
    volumes: list[Object], path: str, pod_name: str = ""
) -> tuple[dict[str, Object], list[FieldError]]:
    """Returns the valid volumes by name, and the errors of the others."""
    valid: dict[str, Object] = {}
    problems: list[FieldError] = []
    result = {f"{pod_name}-{volume.get('name')}" for volume in volumes if pod_name and volume.get("ephemeral")}
    for index, volume in enumerate(volumes):
        at = f"{path}[{index}]"
        name = volume.get("name") or ""
        found = _validate_single_source(volume, at, pod_name)
        found += each(f"{at}.name", name, dns_label(name)) if name else [required(f"{at}.name")]
        if name in valid:
            found.append(duplicate(f"{at}.name", name))
        if not found:
            valid[name] = volume
        problems += found
        claim = (volume.get("persistentVolumeClaim") or {}).get("claimName")
        if claim in result:
            message = "must not reference a PVC that gets created for an ephemeral volume"
            problems.append(invalid(f"{at}.persistentVolumeClaim.claimName", claim, message))
    return valid, problems


def _validate_single_source(volume: Object, at: str, pod_name: str) -> list[FieldError]:
    given = [kind for kind in SOURCES if volume.get(kind) is not None]
    if not given:
        return [required(at, NO_TYPE)]
    kind = given[0]
    name = volume.get("name") or ""
    if kind in RULES:
        problems = RULES[kind](volume[kind], f"{at}.{kind}")
    else:
        problems = validate_plugin_source(kind, volume[kind], at, persistent=False)
    if kind == "image":
        problems = validate_required_fields(volume[kind], f"{at}.image", "reference") + problems
    if kind == "ephemeral" and pod_name and name:
        claim = f"{pod_name}-{name}"
        messages = [f"PVC name {show(claim)}: {message}" for message in dns_subdomain(claim)]
        problems += each(f"{at}.name", name, messages)
    if "iscsi" in given and is_iscsi_interface_too_long(volume["iscsi"], name):
        problems.append(invalid(f"{at}.name", name, ISCSI_TOO_LONG))
    return problems + [forbidden(f"{at}.{MISSPELLED.get(other, other)}", ONE_TYPE) for other in given[1:]]


def _validate_empty_directory(source: Object, path: str) -> list[FieldError]:
    if source.get("sizeLimit") is not None and parse(source["sizeLimit"]).nano < 0:
        return [forbidden(f"{path}.sizeLimit", "SizeLimit field must be a valid resource quantity")]
    return []


def validate_host_path(source: Object, path: str) -> list[FieldError]:
    """Validates a hostPath volume."""
    if not source.get("path"):
        return [required(f"{path}.path")]
    problems = validate_path_no_backsteps(source["path"], f"{path}.path")
    if source.get("type") is not None and source["type"] not in HOST_PATH_TYPES:
        problems.append(not_supported(f"{path}.type", source["type"], HOST_PATH_TYPES))
    return problems


def validate_csi_driver_name(name: str, path: str) -> list[FieldError]:
    """Validates the name of a CSI driver."""
    if not name:
        return [required(path)]
    problems = [too_long(path, DRIVER_LENGTH_MAX)] if len(name) > DRIVER_LENGTH_MAX else []
    return problems + each(path, name, dns_subdomain(name.lower()))


def _validate_csi(source: Object, path: str) -> list[FieldError]:
    problems = validate_csi_driver_name(source.get("driver") or "", f"{path}.driver")
    secret = source.get("nodePublishSecretRef")
    if secret is not None:
        name = secret.get("name") or ""
        where = f"{path}.name" if name else f"{path}.nodePublishSecretRef.name"
        problems += each(where, name, dns_subdomain(name)) if name else [required(where)]
    return problems


def _validate_ephemeral(source: Object, path: str) -> list[FieldError]:
    template = source.get("volumeClaimTemplate")
    where = f"{path}.volumeClaimTemplate"
    return validate_persistent_volume_claim_template(template, where) if template is not None else [required(where)]


def _validate_image(source: Object, path: str) -> list[FieldError]:
    return validate_enum(f"{path}.pullPolicy", source.get("pullPolicy"), PULL_POLICIES)


def _validate_claim_reference(source: Object, path: str) -> list[FieldError]:
    return validate_required_fields(source, path, "claimName")


def _validate_git(source: Object, path: str) -> list[FieldError]:
    problems = validate_required_fields(source, path, "repository")
    return problems + validate_local_descending_path(source.get("directory") or "", f"{path}.directory")


RULES: dict[str, Rule] = {
    "emptyDir": _validate_empty_directory,
    "hostPath": validate_host_path,
    "gitRepo": _validate_git,
    "secret": validate_secret_volume_source,
    "persistentVolumeClaim": _validate_claim_reference,
    "downwardAPI": validate_downward_api_volume_source,
    "configMap": validate_config_map_volume_source,
    "projected": validate_projected_volume_source,
    "csi": _validate_csi,
    "ephemeral": _validate_ephemeral,
    "image": _validate_image,
}


def validate_volume_mounts(container: Object, path: str, volumes: Volumes) -> list[FieldError]:
    """Validates a container's volume mounts and devices. `path` is that of the container."""
    mounts = container.get("volumeMounts") or ()
    devices = container.get("volumeDevices") or ()
    if not mounts and not devices:
        return []
    device_paths = {device.get("name") or "": device.get("devicePath") or "" for device in devices}
    mount_paths = {mount.get("name") or "": mount.get("mountPath") or "" for mount in mounts}
    problems: list[FieldError] = []
    seen: set[str] = set()
    for index, mount in enumerate(mounts):
        problems += _validate_mount(mount, f"{path}.volumeMounts[{index}]", volumes, seen, device_paths)
        problems += _validate_mount_options(mount, container, f"{path}.volumeMounts", index)
    return problems + _validate_devices(devices, f"{path}.volumeDevices", volumes, mount_paths)


def _validate_mount(
    mount: Object, at: str, volumes: Volumes, seen: set[str], devices: dict[str, str]
) -> list[FieldError]:
    name = mount.get("name") or ""
    mount_path = mount.get("mountPath") or ""
    problems = [] if name else [required(f"{at}.name")]
    if name not in volumes:
        problems.append(missing(f"{at}.name", name))
    if not mount_path:
        problems.append(required(f"{at}.mountPath"))
    if mount_path in seen:
        problems.append(invalid(f"{at}.mountPath", mount_path, "must be unique"))
    seen.add(mount_path)
    if name in devices:
        problems.append(invalid(f"{at}.name", name, "must not already exist in volumeDevices"))
    if mount_path in devices.values():
        message = "must not already exist as a path in volumeDevices"
        problems.append(invalid(f"{at}.mountPath", mount_path, message))
    return problems


def _validate_mount_options(mount: Object, container: Object, path: str, index: int) -> list[FieldError]:
    """Validates the options of a mount. Upstream omits the mount's index from most of these field paths."""
    problems: list[FieldError] = []
    sub_path = mount.get("subPath") or ""
    expression = mount.get("subPathExpr") or ""
    if sub_path:
        problems += validate_local_descending_path(sub_path, f"{path}.subPath")
    if expression:
        if sub_path:
            message = "subPathExpr and subPath are mutually exclusive"
            problems.append(invalid(f"{path}[{index}].subPathExpr", expression, message))
        problems += validate_local_descending_path(expression, f"{path}.subPathExpr")
    propagation = mount.get("mountPropagation")
    if propagation is not None:
        at = f"{path}.mountPropagation"
        if propagation not in PROPAGATIONS:
            problems.append(not_supported(at, propagation, PROPAGATIONS))
        if propagation == "Bidirectional" and not (container.get("securityContext") or {}).get("privileged"):
            problems.append(forbidden(at, ONLY_PRIVILEGED))
    recursive = mount.get("recursiveReadOnly")
    if recursive is not None:
        problems += _validate_recursive_read_only(recursive, mount, f"{path}.recursiveReadOnly")
    return problems


def _validate_recursive_read_only(mode: str, mount: Object, path: str) -> list[FieldError]:
    if mode not in RECURSIVE:
        return [not_supported(path, mode, RECURSIVE)]
    problems = []
    if mode != "Disabled":
        if not mount.get("readOnly"):
            problems.append(forbidden(path, "may only be specified when readOnly is true"))
        if mount.get("mountPropagation") not in (None, "None"):
            message = "may only be specified when mountPropagation is None or not specified"
            problems.append(forbidden(path, message))
    return problems


def _validate_devices(devices: Any, path: str, volumes: Volumes, mounts: dict[str, str]) -> list[FieldError]:
    problems: list[FieldError] = []
    names: set[str] = set()
    paths: set[str] = set()
    for index, device in enumerate(devices):
        at = f"{path}[{index}]"
        name = device.get("name") or ""
        device_path = device.get("devicePath") or ""
        if not name:
            problems.append(required(f"{at}.name"))
        if name in names:
            problems.append(invalid(f"{at}.name", name, "must be unique"))
        if name not in volumes:
            problems.append(missing(f"{at}.name", name))
        elif not any(volumes[name].get(kind) is not None for kind in BLOCK_SOURCES):
            problems.append(invalid(f"{at}.name", name, NOT_BLOCK))
        if not device_path:
            problems.append(required(f"{at}.devicePath"))
        if device_path in paths:
            problems.append(invalid(f"{at}.devicePath", device_path, "must be unique"))
        if validate_path_no_backsteps(device_path, path):
            problems.append(invalid(f"{at}.devicePath", device_path, "can not contain backsteps ('..')"))
        else:
            paths.add(device_path)
        if name in mounts:
            problems.append(invalid(f"{at}.name", name, "must not already exist in volumeMounts"))
        if device_path in mounts.values():
            message = "must not already exist as a path in volumeMounts"
            problems.append(invalid(f"{at}.devicePath", device_path, message))
        if name:
            names.add(name)
    return problems
