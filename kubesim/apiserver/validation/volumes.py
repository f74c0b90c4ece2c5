"""What is wrong with a Pod's volumes, and with where its containers mount them.

Left out: the details of the sources that v1.36 no longer mounts.
Upstream: ValidateVolumes, validateVolumeSource, ValidateVolumeMounts and ValidateVolumeDevices in
pkg/apis/core/validation.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any

from kubesim.api.errors import FieldError
from kubesim.api.quantity import canonical, parse
from kubesim.api.stored import Object
from kubesim.api.validation.field import duplicate, each, forbidden, invalid, missing, not_supported, required
from kubesim.api.validation.metadata import dns_label, dns_subdomain, validate_annotations, validate_labels
from kubesim.apiserver.validation.environment import validate_field_reference, validate_resource_reference
from kubesim.apiserver.validation.file_paths import descending, no_backsteps, not_reserved
from kubesim.apiserver.validation.selectors import validate_label_selector

# -- projections ---------------------------------------------------------------------------------------
# What is wrong with volumes whose files are made of API objects.
#
# Upstream: validateProjectionSources and its kin in pkg/apis/core/validation.

MODE_MAX = 0o777
MODE_RULE = "must be a number between 0 and 0777 (octal), both inclusive"
VOLUME_FIELDS = ("metadata.annotations", "metadata.labels", "metadata.name", "metadata.namespace", "metadata.uid")
TOKEN_SECONDS_MIN = 600
TOKEN_SECONDS_MAX = 1 << 32
CONFLICT = "conflicting duplicate paths"


# One hour and seven seconds: the default, which marks that the user has not chosen a lifetime.
MOUNTED_TOKEN_SECONDS = 3607
# What the server itself mounts into Pods. It is the same in every Pod, so they all share it; and it is fine.
_NAMESPACE = {"path": "namespace", "fieldRef": {"apiVersion": "v1", "fieldPath": "metadata.namespace"}}
TOKEN_PROJECTION: Object = {
    "sources": [
        {"serviceAccountToken": {"expirationSeconds": MOUNTED_TOKEN_SECONDS, "path": "token"}},
        {"configMap": {"name": "kube-root-ca.crt", "items": [{"key": "ca.crt", "path": "ca.crt"}]}},
        {"downwardAPI": {"items": [_NAMESPACE]}},
    ],
    "defaultMode": 420,
}


def validate_secret(source: Object, path: str) -> list[FieldError]:
    """What is wrong with a Secret as a volume."""
    problems = [] if source.get("secretName") else [required(f"{path}.secretName")]
    return problems + _mode(source, "defaultMode", path) + _items(source, path)


def validate_config_map(source: Object, path: str) -> list[FieldError]:
    """What is wrong with a ConfigMap as a volume."""
    problems = [] if source.get("name") else [required(f"{path}.name")]
    return problems + _mode(source, "defaultMode", path) + _items(source, path)


def validate_downward(source: Object, path: str) -> list[FieldError]:
    """What is wrong with fields of the Pod as a volume."""
    problems = _mode(source, "defaultMode", path)
    for item in source.get("items") or ():
        problems += _downward_file(item, path)
    return problems


def validate_projected(source: Object, path: str) -> list[FieldError]:
    """What is wrong with several sources in one volume."""
    if source is TOKEN_PROJECTION:  # Nearly every Pod has it, and nothing else.
        return []
    problems = _mode(source, "defaultMode", path)
    taken: set[str] = set()
    for index, part in enumerate(source.get("sources") or ()):
        at = f"{path}.sources[{index}]"
        given = [kind for kind in ("secret", "configMap", "downwardAPI", "serviceAccountToken", "clusterTrustBundle",
                                   "podCertificate") if part.get(kind) is not None]  # fmt: skip
        for kind in given:
            problems += _projection(kind, part[kind], path, f"{at}.{kind}", taken)
        if len(given) > 1:
            problems.append(forbidden(at, "may not specify more than 1 volume type per source"))
    return problems


def _projection(kind: str, part: Object, path: str, at: str, taken: set[str]) -> list[FieldError]:
    problems: list[FieldError] = []
    if kind in ("secret", "configMap"):
        problems += [] if part.get("name") else [required(f"{at}.name")]
        for index, item in enumerate(part.get("items") or ()):
            problems += _item(item, f"{at}.items[{index}]")
            problems += _take(item.get("path"), taken, path, part.get("name") or "")
    elif kind == "downwardAPI":
        for item in part.get("items") or ():
            problems += _downward_file(item, at)
            problems += _take(item.get("path"), taken, path, item.get("path") or "")
    elif kind == "serviceAccountToken":
        problems += _token(part, path, at)
    elif kind == "clusterTrustBundle":
        if part.get("name") is None and part.get("signerName") is None:
            problems.append(required(at, "either name or signerName must be specified"))
        problems += [] if part.get("path") else [required(f"{at}.path")]
        problems += not_reserved(part.get("path") or "", f"{at}.path")
        problems += _take(part.get("path"), taken, path, part.get("path") or "")
    return problems


def _token(part: Object, path: str, at: str) -> list[FieldError]:
    problems: list[FieldError] = []
    seconds = part.get("expirationSeconds", 0)
    if seconds < TOKEN_SECONDS_MIN:
        words = "may not specify a duration less than 10 minutes"
        problems.append(invalid(f"{at}.expirationSeconds", seconds, words))
    if seconds > TOKEN_SECONDS_MAX:
        words = "may not specify a duration larger than 2^32 seconds"
        problems.append(invalid(f"{at}.expirationSeconds", seconds, words))
    if not part.get("path"):
        return [*problems, required(f"{path}.path")]
    return problems + not_reserved(part["path"], f"{path}.path")


def _take(file_path: str | None, taken: set[str], path: str, shown: str) -> list[FieldError]:
    if not file_path:
        return []
    if file_path in taken:
        return [invalid(path, shown, CONFLICT)]
    taken.add(file_path)
    return []


def _items(source: Object, path: str) -> list[FieldError]:
    return [
        problem
        for index, item in enumerate(source.get("items") or ())
        for problem in _item(item, f"{path}.items[{index}]")
    ]


def _item(item: Object, path: str) -> list[FieldError]:
    problems = [required(f"{path}.{name}") for name in ("key", "path") if not item.get(name)]
    return problems + not_reserved(item.get("path") or "", f"{path}.path") + _mode(item, "mode", path)


def _downward_file(item: Object, path: str) -> list[FieldError]:
    problems = [] if item.get("path") else [required(f"{path}.path")]
    problems += not_reserved(item.get("path") or "", f"{path}.path")
    field = item.get("fieldRef")
    resource = item.get("resourceFieldRef")
    if field is not None:
        problems += validate_field_reference(field, f"{path}.fieldRef", VOLUME_FIELDS)
        if resource is not None:
            words = "fieldRef and resourceFieldRef can not be specified simultaneously"
            problems.append(invalid(path, "resource", words))
    elif resource is not None:
        problems += validate_resource_reference(resource, f"{path}.resourceFieldRef", in_volume=True)
    else:
        problems.append(required(path, "one of fieldRef and resourceFieldRef is required"))
    return problems + _mode(item, "mode", path)


def _mode(source: Object, name: str, path: str) -> list[FieldError]:
    mode = source.get(name)
    return [invalid(f"{path}.{name}", mode, MODE_RULE)] if mode is not None and not 0 <= mode <= MODE_MAX else []


# -- volumes -------------------------------------------------------------------------------------------

HOST_PATH_TYPES = (
    "", "BlockDevice", "CharDevice", "Directory", "DirectoryOrCreate", "File", "FileOrCreate", "Socket",
)  # fmt: skip
PULL_POLICIES = ("Always", "IfNotPresent", "Never")
DRIVER_LENGTH_MAX = 63
ONE_TYPE = "may not specify more than 1 volume type"
NO_TYPE = "must specify a volume type"
# In the order in which they are looked at.
SOURCES = (
    "emptyDir", "hostPath", "gitRepo", "gcePersistentDisk", "awsElasticBlockStore", "secret", "nfs", "iscsi",
    "glusterfs", "flocker", "persistentVolumeClaim", "rbd", "cinder", "cephfs", "quobyte", "downwardAPI", "fc",
    "flexVolume", "configMap", "azureFile", "vsphereVolume", "photonPersistentDisk", "portworxVolume", "azureDisk",
    "storageos", "projected", "scaleIO", "csi", "ephemeral", "image",
)  # fmt: skip
REQUIRED_FIELDS = {
    "gitRepo": ("repository",), "gcePersistentDisk": ("pdName",), "awsElasticBlockStore": ("volumeID",),
    "iscsi": ("targetPortal", "iqn"), "glusterfs": ("endpoints", "path"), "persistentVolumeClaim": ("claimName",),
    "rbd": ("monitors", "image"), "cinder": ("volumeID",), "cephfs": ("monitors",), "flexVolume": ("driver",),
    "azureFile": ("secretName", "shareName"), "vsphereVolume": ("volumePath",), "photonPersistentDisk": ("pdID",),
    "portworxVolume": ("volumeID",), "azureDisk": ("diskName", "diskURI"), "storageos": ("volumeName",),
    "scaleIO": ("gateway", "system", "volumeName"), "quobyte": ("registry", "volume"),
}  # fmt: skip

Rule = Callable[[Object, str], list[FieldError]]
PROPAGATIONS = ("Bidirectional", "HostToContainer", "None")
RECURSIVE = ("Disabled", "Enabled", "IfPossible")
BLOCK_SOURCES = ("persistentVolumeClaim", "ephemeral")
ONLY_PRIVILEGED = "Bidirectional mount propagation is available only to privileged containers"
NOT_BLOCK = "can only use volume source type of PersistentVolumeClaim or Ephemeral for block mode"

Volumes = Mapping[str, Object]


def validate_volumes(
    volumes: list[Object], path: str, pod_name: str = ""
) -> tuple[dict[str, Object], list[FieldError]]:
    """The volumes by name that are fine, and what is wrong with the others."""
    fine: dict[str, Object] = {}
    problems: list[FieldError] = []
    made = {f"{pod_name}-{volume.get('name')}" for volume in volumes if pod_name and volume.get("ephemeral")}
    for index, volume in enumerate(volumes):
        at = f"{path}[{index}]"
        name = volume.get("name") or ""
        found = _sources(volume, at, pod_name)
        found += each(f"{at}.name", name, dns_label(name)) if name else [required(f"{at}.name")]
        if name in fine:
            found.append(duplicate(f"{at}.name", name))
        if not found:
            fine[name] = volume
        problems += found
        claim = (volume.get("persistentVolumeClaim") or {}).get("claimName")
        if claim in made:
            words = "must not reference a PVC that gets created for an ephemeral volume"
            problems.append(invalid(f"{at}.persistentVolumeClaim.claimName", claim, words))
    return fine, problems


def _sources(volume: Object, at: str, pod_name: str) -> list[FieldError]:
    given = [kind for kind in SOURCES if volume.get(kind) is not None]
    if not given:
        return [required(at, NO_TYPE)]
    problems = validate_source(given[0], volume[given[0]], at, is_pod=bool(pod_name))
    name = volume.get("name")
    if given[0] == "ephemeral" and pod_name and name:
        claim = f"{pod_name}-{name}"
        problems += each(f"{at}.name", name, (f'PVC name "{claim}": {words}' for words in dns_subdomain(claim)))
    return problems + [forbidden(f"{at}.{kind}", ONE_TYPE) for kind in given[1:]]


def validate_source(kind: str, source: Object, at: str, *, is_pod: bool = True) -> list[FieldError]:
    """What is wrong with one source."""
    path = f"{at}.persistentDisk" if kind == "gcePersistentDisk" else f"{at}.{kind}"
    problems = [required(f"{path}.{name}") for name in REQUIRED_FIELDS.get(kind, ()) if not source.get(name)]
    if kind == "image" and not is_pod:
        return _pull_policy(source, path)
    rule = RULES.get(kind)
    return problems + rule(source, path) if rule is not None else problems


def _empty_directory(source: Object, path: str) -> list[FieldError]:
    if source.get("sizeLimit") is not None and parse(source["sizeLimit"]).nano < 0:
        return [forbidden(f"{path}.sizeLimit", "SizeLimit field must be a valid resource quantity")]
    return []


def validate_host_path(source: Object, path: str) -> list[FieldError]:
    """What is wrong with a path on the node."""
    if not source.get("path"):
        return [required(f"{path}.path")]
    problems = no_backsteps(source["path"], f"{path}.path")
    if source.get("type") is not None and source["type"] not in HOST_PATH_TYPES:
        problems.append(not_supported(f"{path}.type", source["type"], HOST_PATH_TYPES))
    return problems


def validate_nfs(source: Object, path: str) -> list[FieldError]:
    """What is wrong with a directory of a file server."""
    problems = [required(f"{path}.{name}") for name in ("server", "path") if not source.get(name)]
    if not (source.get("path") or "").startswith("/"):
        problems.append(invalid(f"{path}.path", source.get("path") or "", "must be an absolute path"))
    return problems


def driver_problems(name: str, path: str) -> list[FieldError]:
    """What is wrong with the name of a CSI driver."""
    problems = [] if name else [required(path)]
    if len(name) > DRIVER_LENGTH_MAX:
        problems.append(
            FieldError("FieldValueTooLong", path, f"Too long: may not be more than {DRIVER_LENGTH_MAX} bytes")
        )
    return problems + each(path, name, dns_subdomain(name.lower()))


def _csi(source: Object, path: str) -> list[FieldError]:
    problems = driver_problems(source.get("driver") or "", f"{path}.driver")
    secret = source.get("nodePublishSecretRef")
    if secret is not None:
        name = secret.get("name") or ""
        where = f"{path}.name" if name else f"{path}.nodePublishSecretRef.name"
        problems += each(where, name, dns_subdomain(name)) if name else [required(where)]
    return problems


def _ephemeral(source: Object, path: str) -> list[FieldError]:
    template = source.get("volumeClaimTemplate")
    where = f"{path}.volumeClaimTemplate"
    return validate_claim_template(template, where) if template is not None else [required(where)]


def _image(source: Object, path: str) -> list[FieldError]:
    problems = [] if source.get("reference") else [required(f"{path}.reference")]
    return problems + _pull_policy(source, path)


def _pull_policy(source: Object, path: str) -> list[FieldError]:
    policy = source.get("pullPolicy") or ""
    if policy in PULL_POLICIES:
        return []
    where = f"{path}.pullPolicy"
    return [not_supported(where, policy, PULL_POLICIES) if policy else required(where)]


def _git(source: Object, path: str) -> list[FieldError]:
    return descending(source.get("directory") or "", f"{path}.directory")


RULES: dict[str, Rule] = {
    "emptyDir": _empty_directory,
    "hostPath": validate_host_path,
    "gitRepo": _git,
    "secret": validate_secret,
    "nfs": validate_nfs,
    "downwardAPI": validate_downward,
    "configMap": validate_config_map,
    "projected": validate_projected,
    "csi": _csi,
    "ephemeral": _ephemeral,
    "image": _image,
}


def validate_mounts(container: Object, path: str, volumes: Volumes) -> list[FieldError]:
    """What is wrong with mounts and devices of a container; `path` is the container's."""
    mounts = container.get("volumeMounts") or ()
    devices = container.get("volumeDevices") or ()
    if not mounts and not devices:
        return []
    device_paths = {device.get("name") or "": device.get("devicePath") or "" for device in devices}
    mount_paths = {mount.get("name") or "": mount.get("mountPath") or "" for mount in mounts}
    problems: list[FieldError] = []
    seen: set[str] = set()
    for index, mount in enumerate(mounts):
        problems += _mount(mount, f"{path}.volumeMounts[{index}]", volumes, seen, device_paths)
        problems += _options(mount, container, f"{path}.volumeMounts")
    return problems + _devices(devices, f"{path}.volumeDevices", volumes, mount_paths)


def _mount(mount: Object, at: str, volumes: Volumes, seen: set[str], devices: dict[str, str]) -> list[FieldError]:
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
        words = "must not already exist as a path in volumeDevices"
        problems.append(invalid(f"{at}.mountPath", mount_path, words))
    return problems


def _options(mount: Object, container: Object, path: str) -> list[FieldError]:
    """Upstream leaves the index out of these paths."""
    problems: list[FieldError] = []
    sub_path = mount.get("subPath") or ""
    expression = mount.get("subPathExpr") or ""
    problems += descending(sub_path, f"{path}.subPath")
    if expression:
        if sub_path:
            words = "subPathExpr and subPath are mutually exclusive"
            problems.append(invalid(f"{path}.subPathExpr", expression, words))
        problems += descending(expression, f"{path}.subPathExpr")
    propagation = mount.get("mountPropagation")
    if propagation is not None:
        at = f"{path}.mountPropagation"
        if propagation not in PROPAGATIONS:
            problems.append(not_supported(at, propagation, PROPAGATIONS))
        if propagation == "Bidirectional" and not (container.get("securityContext") or {}).get("privileged"):
            problems.append(forbidden(at, ONLY_PRIVILEGED))
    recursive = mount.get("recursiveReadOnly")
    if recursive is not None:
        problems += _recursive(recursive, mount, f"{path}.recursiveReadOnly")
    return problems


def _recursive(mode: str, mount: Object, path: str) -> list[FieldError]:
    if mode not in RECURSIVE:
        return [not_supported(path, mode, RECURSIVE)]
    problems = []
    if mode != "Disabled":
        if not mount.get("readOnly"):
            problems.append(forbidden(path, "may only be specified when readOnly is true"))
        if mount.get("mountPropagation") not in (None, "None"):
            words = "may only be specified when mountPropagation is None or not specified"
            problems.append(forbidden(path, words))
    return problems


def _devices(devices: Any, path: str, volumes: Volumes, mounts: dict[str, str]) -> list[FieldError]:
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
        if no_backsteps(device_path, path):
            problems.append(invalid(f"{at}.devicePath", device_path, "can not contain backsteps ('..')"))
        else:
            paths.add(device_path)
        if name in mounts:
            problems.append(invalid(f"{at}.name", name, "must not already exist in volumeMounts"))
        if device_path in mounts.values():
            words = "must not already exist as a path in volumeMounts"
            problems.append(invalid(f"{at}.devicePath", device_path, words))
        if name:
            names.add(name)
    return problems


# -- volume claim --------------------------------------------------------------------------------------
# What is wrong with a claim for storage, also as a template.
#
# Upstream: ValidatePersistentVolumeClaimSpec and ValidatePersistentVolumeClaimTemplate in pkg/apis/core/validation.

MODES = ("ReadOnlyMany", "ReadWriteMany", "ReadWriteOnce", "ReadWriteOncePod")
VOLUME_MODES = ("Block", "Filesystem")
CLAIM = "PersistentVolumeClaim"
NOT_POSITIVE = "must be greater than zero"


def validate_access_modes(spec: Object, path: str, detail: str) -> list[FieldError]:
    """What is wrong with access modes: at least one is required, and ReadWriteOncePod must be the only one."""
    modes = spec.get("accessModes") or ()
    problems = [] if modes else [required(f"{path}.accessModes", detail)]
    problems += [not_supported(f"{path}.accessModes", mode, MODES) for mode in modes if mode not in MODES]
    if "ReadWriteOncePod" in modes and any(mode in MODES and mode != "ReadWriteOncePod" for mode in modes):
        words = "may not use ReadWriteOncePod with other access modes"
        problems.append(forbidden(f"{path}.accessModes", words))
    return problems


def validate_claim_spec(spec: Object, path: str) -> list[FieldError]:
    """What is wrong with the spec of a claim."""
    problems = validate_access_modes(spec, path, "at least 1 access mode is required")
    problems += validate_label_selector(spec.get("selector"), f"{path}.selector")
    wanted = ((spec.get("resources") or {}).get("requests") or {}).get("storage")
    if wanted is None:
        problems.append(required(f"{path}.resources[storage]"))
    elif parse(wanted).nano <= 0:
        problems.append(invalid(f"{path}.resources[storage]", canonical(wanted), NOT_POSITIVE))
    for name in ("storageClassName", "volumeAttributesClassName"):
        if spec.get(name):
            problems += each(f"{path}.{name}", spec[name], dns_subdomain(spec[name]))
        if name == "storageClassName":
            problems += validate_volume_mode(spec, path) + _data_source(spec, path)
    return problems


def validate_volume_mode(spec: Object, path: str) -> list[FieldError]:
    """What is wrong with a volume mode."""
    mode = spec.get("volumeMode")
    return [] if mode in (None, *VOLUME_MODES) else [not_supported(f"{path}.volumeMode", mode, VOLUME_MODES)]


def validate_claim_template(template: Object, path: str) -> list[FieldError]:
    """A template has labels and annotations, and nothing else in its metadata."""
    metadata = template.get("metadata") or {}
    problems = validate_annotations(metadata.get("annotations") or {}, f"{path}.metadata.annotations")
    problems += validate_labels(metadata.get("labels") or {}, f"{path}.metadata.labels")
    for name, value in metadata.items():
        if value and name not in ("labels", "annotations"):
            problems.append(forbidden(f"{path}.metadata.{name}", "cannot be set"))
    return problems + validate_claim_spec(template.get("spec") or {}, f"{path}.spec")


def _data_source(spec: Object, path: str) -> list[FieldError]:
    problems: list[FieldError] = []
    for name in ("dataSource", "dataSourceRef"):
        source = spec.get(name)
        if source is None:
            continue
        at = f"{path}.{name}"
        group = source.get("apiGroup") or ""
        problems += [required(f"{at}.{field}") for field in ("name", "kind") if not source.get(field)]
        if not group and source.get("kind") != CLAIM:
            words = f"must be '{CLAIM}' when referencing the default apiGroup"
            problems.append(invalid(at, source.get("kind", ""), words))
        if group:
            problems += each(f"{at}.apiGroup", group, dns_subdomain(group))
        if source.get("namespace"):
            problems += each(f"{at}.namespace", source["namespace"], dns_label(source["namespace"]))
    return problems
