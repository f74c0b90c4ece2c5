"""Validation of the volume sources of network and cloud storage, in Pods and in PersistentVolumes (PVs).

The kubelet no longer mounts most of these in-tree volume plugins, but the API server still validates them.
Upstream: validateISCSIVolumeSource and its neighbors in pkg/apis/core/validation.
"""

import re
from collections.abc import Callable

from kubesim.api.errors import FieldError
from kubesim.api.stored import Object
from kubesim.api.validation.field import invalid, not_supported, required
from kubesim.api.validation.metadata import dns_label
from kubesim.apiserver.validation.common import (
    validate_optional_enum,
    validate_optional_name,
    validate_required_fields,
    validate_required_name,
)

Rule = Callable[[Object, str], list[FieldError]]

REQUIRED_FIELDS = {
    "gcePersistentDisk": ("pdName",), "awsElasticBlockStore": ("volumeID",), "iscsi": ("targetPortal", "iqn"),
    "glusterfs": ("endpoints", "path"), "rbd": ("monitors", "image"), "cinder": ("volumeID",), "cephfs": ("monitors",),
    "flexVolume": ("driver",), "azureFile": ("secretName", "shareName"), "vsphereVolume": ("volumePath",),
    "photonPersistentDisk": ("pdID",), "portworxVolume": ("volumeID",), "azureDisk": ("diskName", "diskURI"),
    "scaleIO": ("gateway", "system", "volumeName"), "nfs": ("server", "path"),
}  # fmt: skip
# The required fields of `secretRef`, if a source has one.
POD_SECRET_FIELDS = {"cinder": ("name",), "storageos": ("name",)}
PERSISTENT_SECRET_FIELDS = {"cinder": ("name", "namespace"), "storageos": ("name", "namespace"), "iscsi": ("name",)}
ISCSI_NAMES = {
    "iqn": re.compile(r"iqn\.\d{4}-\d{2}\.[-.A-Za-z0-9]+:[^,;*&$|\s]+\Z").search,
    "eui": re.compile(r"eui.[A-Za-z0-9]{16}").fullmatch,
    "naa": re.compile(r"naa.[A-Za-z0-9]{32}").fullmatch,
}
ISCSI_INTERFACE_LENGTH_MAX = 64
ISCSI_TOO_LONG = (
    "Total length of <volume name>:<iscsi.targetPortal> must be under 64 characters if iscsi.initiatorName is "
    "specified."
)
BYTE_MAX = 255
QUOBYTE_TENANT_LENGTH_MAX = 64
QUOBYTE_REGISTRY = "must be a host:port pair or multiple pairs separated by commas"
AZURE_MANAGED_URI = "/subscriptions/{sub-id}/resourcegroups/{group-name}/providers/microsoft.compute/disks/{disk-id}"
AZURE_BLOB_URI = "https://{account-name}.blob.core.windows.net/{container-name}/{disk-name}.vhd"

_host_port_match = re.compile(r"(\[[^\[\]]*\]|[^:\[\]]*):[^:\[\]]*").fullmatch


def validate_plugin_source(kind: str, source: Object, parent: str, *, persistent: bool) -> list[FieldError]:
    """Validates the source `kind` of the volume or PV spec at `parent`."""
    path = f"{parent}.persistentDisk" if kind == "gcePersistentDisk" else f"{parent}.{kind}"
    problems = validate_required_fields(source, path, *REQUIRED_FIELDS.get(kind, ()))
    if kind == "iscsi":
        problems += _validate_iscsi(source, path, persistent=persistent)
    elif kind in RULES:
        problems += RULES[kind](source, path)
    if source.get("secretRef") is not None:
        fields = PERSISTENT_SECRET_FIELDS if persistent else POD_SECRET_FIELDS
        problems += validate_required_fields(source["secretRef"], f"{path}.secretRef", *fields.get(kind, ()))
    return problems


def is_iscsi_interface_too_long(source: Object, volume_name: str) -> bool:
    """Whether the name of the interface that an iSCSI initiator needs would be too long."""
    interface = f"{volume_name}:{source.get('targetPortal') or ''}"
    return source.get("initiatorName") is not None and len(interface) > ISCSI_INTERFACE_LENGTH_MAX


def _validate_iscsi(source: Object, path: str, *, persistent: bool) -> list[FieldError]:
    problems: list[FieldError] = []
    if source.get("iqn"):
        problems += _validate_iscsi_name(source["iqn"], f"{path}.iqn", persistent=persistent)
    problems += _validate_byte(source, "lun", path, lowest=0)
    if (source.get("chapAuthDiscovery") or source.get("chapAuthSession")) and source.get("secretRef") is None:
        problems.append(required(f"{path}.secretRef"))
    if source.get("initiatorName") is not None:
        problems += _validate_iscsi_name(source["initiatorName"], f"{path}.initiatorname", persistent=persistent)
    return problems


def _validate_iscsi_name(name: str, path: str, *, persistent: bool) -> list[FieldError]:
    match = ISCSI_NAMES.get(name[:3])
    if match is None and not persistent:
        return [invalid(path, name, "must be valid format starting with iqn, eui, or naa")]
    return [] if match is not None and match(name) else [invalid(path, name, "must be valid format")]


def _validate_byte(source: Object, name: str, path: str, *, lowest: int) -> list[FieldError]:
    """Validates an optional number. `lowest` only appears in the message, because 0 means unset."""
    number = source.get(name) or 0
    if 0 <= number <= BYTE_MAX:
        return []
    return [invalid(f"{path}.{name}", number, f"must be between {lowest} and {BYTE_MAX}, inclusive")]


def _validate_partition(source: Object, path: str) -> list[FieldError]:
    return _validate_byte(source, "partition", path, lowest=1)


def _validate_nfs(source: Object, path: str) -> list[FieldError]:
    directory = source.get("path") or ""
    return [] if directory.startswith("/") else [invalid(f"{path}.path", directory, "must be an absolute path")]


def _validate_fibre_channel(source: Object, path: str) -> list[FieldError]:
    targets = source.get("targetWWNs")
    at = f"{path}.targetWWNs"
    if not targets:
        return [] if source.get("wwids") else [required(at, "must specify either targetWWNs or wwids, but not both")]
    problems = []
    if source.get("wwids"):
        problems.append(invalid(at, targets, "targetWWNs and wwids can not be specified simultaneously"))
    if source.get("lun") is None:
        problems.append(required(f"{path}.lun", "lun is required if targetWWNs is specified"))
    return problems + _validate_byte(source, "lun", path, lowest=0)


def _validate_quobyte(source: Object, path: str) -> list[FieldError]:
    registry = source.get("registry")
    at = f"{path}.registry"
    if not registry:
        problems = [required(at, QUOBYTE_REGISTRY)]
    elif len(source.get("tenant") or "") > QUOBYTE_TENANT_LENGTH_MAX:
        problems = [required(f"{path}.tenant", "must be a UUID and may not exceed a length of 64 characters")]
    else:
        pairs = registry.split(",")
        problems = [invalid(at, registry, QUOBYTE_REGISTRY) for pair in pairs if not _host_port_match(pair)]
    return problems + validate_required_fields(source, path, "volume")


def _validate_glusterfs(source: Object, path: str) -> list[FieldError]:
    namespace = source.get("endpointsNamespace")
    at = f"{path}.endpointsNamespace"
    if namespace == "":
        return [invalid(at, "", "if the endpointnamespace is set, it must be a valid namespace name")]
    return validate_optional_name(at, namespace, dns_label)


def _validate_flocker(source: Object, path: str) -> list[FieldError]:
    name = source.get("datasetName") or ""
    problems = []
    if not name and not source.get("datasetUUID"):
        problems.append(required(path, "one of datasetName and datasetUUID is required"))
    if name and source.get("datasetUUID"):
        problems.append(invalid(path, "resource", "datasetName and datasetUUID can not be specified simultaneously"))
    if "/" in name:
        problems.append(invalid(f"{path}.datasetName", name, "must not contain '/'"))
    return problems


def _validate_flex_volume(source: Object, path: str) -> list[FieldError]:
    return [
        invalid(f"{path}.options[{key}]", key, "kubernetes.io and k8s.io namespaces are reserved")
        for key in source.get("options") or ()
        if f".{key.partition('/')[0].lower()}".endswith((".kubernetes.io", ".k8s.io"))
    ]


def _validate_azure_file(source: Object, path: str) -> list[FieldError]:
    return [required(f"{path}.secretNamespace")] if source.get("secretNamespace") == "" else []


def _validate_azure_disk(source: Object, path: str) -> list[FieldError]:
    kind = source.get("kind")
    uri = source.get("diskURI") or ""
    modes = ("None", "ReadOnly", "ReadWrite")
    problems = validate_optional_enum(f"{path}.cachingMode", source.get("cachingMode"), modes)
    problems += validate_optional_enum(f"{path}.kind", kind, ("Dedicated", "Managed", "Shared"))
    if kind == "Managed" and not uri.startswith("/subscriptions/"):
        problems.append(not_supported(f"{path}.diskURI", uri, (AZURE_MANAGED_URI,)))
    if kind not in (None, "Managed") and not uri.startswith("https://"):
        problems.append(not_supported(f"{path}.diskURI", uri, (AZURE_BLOB_URI,)))
    return problems


def _validate_storage_os(source: Object, path: str) -> list[FieldError]:
    namespace = source.get("volumeNamespace") or None
    problems = validate_required_name(f"{path}.volumeName", source.get("volumeName"), dns_label)
    return problems + validate_optional_name(f"{path}.volumeNamespace", namespace, dns_label)


RULES: dict[str, Rule] = {
    "gcePersistentDisk": _validate_partition,
    "awsElasticBlockStore": _validate_partition,
    "nfs": _validate_nfs,
    "fc": _validate_fibre_channel,
    "quobyte": _validate_quobyte,
    "glusterfs": _validate_glusterfs,
    "flocker": _validate_flocker,
    "flexVolume": _validate_flex_volume,
    "azureFile": _validate_azure_file,
    "azureDisk": _validate_azure_disk,
    "storageos": _validate_storage_os,
}
