"""Supplies what an application expects from its cluster: Namespaces, Secrets, ServiceAccounts, storage and classes.

These are usually managed separately. A missing ConfigMap or PersistentVolumeClaim, a misspelt ServiceAccount or
Secret, or a wrong key of a Secret that the manifests fill, is a mistake to be found.
"""

from collections.abc import Iterable, Iterator, Sequence
from difflib import ndiff
from typing import NamedTuple

from kubesim.addons.network_disk import DRIVER, is_foreign
from kubesim.api.meta import field, with_fields
from kubesim.api.pod_references import pod_references
from kubesim.api.stored import Object
from kubesim.api.volume_match import annotations_of
from kubesim.controllers.volume.provisioner import ZONAL
from kubesim.importing.cluster.world import Key, key_of, missing_namespaces, pod_specs, secrets_of
from kubesim.testing.applications.installing.secret_names import misspelt_secrets
from kubesim.testing.applications.installing.selection import listing

DEFAULT_CLASS = "storageclass.kubernetes.io/is-default-class"
LEGACY_CLASS = "volume.beta.kubernetes.io/storage-class"
DEFAULT_CLASS_NAME = "zonal-disk"
PLACEHOLDER = "placeholder"
ASSUMED_PRIORITY = 1000
TYPO_CHARACTERS_MAX = 2
# Istio, Linkerd and OpenShift create these in the namespaces that need them.
PUBLISHED_CONFIG_MAPS = ("istio-ca-root-cert", "linkerd-identity-trust-roots", "openshift-service-ca.crt")
INJECTS_CERTIFICATES = ("service.beta.openshift.io/inject-cabundle", "config.openshift.io/inject-trusted-cabundle")
DISKS = (
    "A ReadWriteOnce volume is a cloud disk: it attaches to one node at a time, and stays in the zone of its first Pod"
)


class Supplied(NamedTuple):
    """Objects that are added or replace those of the same name, and the assumption that they stand for."""

    objects: list[Object]
    assumption: str


def supply_prerequisites(
    objects: Sequence[Object], existing: Sequence[Object], custom: Sequence[Object]
) -> list[Supplied]:
    """What `objects` need and neither they nor the cluster's `existing` objects provide.

    `custom` are the application's custom resources, some of which create or fill Secrets and ConfigMaps.
    """
    known = {key_of(obj): obj for obj in (*existing, *objects)}
    supplied = [
        _namespaces(objects, known),
        _missing_secrets(objects, known, custom),
        _filled_secrets(objects, custom),
        _service_accounts(objects, known),
        _config_maps(objects, known, custom),
        _volumes(objects, known),
        _storage_classes(objects, known),
        _csi_drivers(objects, known),
        _priority_classes(objects, known),
        _runtime_classes(objects, known),
    ]
    return [each for each in supplied if each.objects]


def foreign_storage_classes(objects: Sequence[Object], existing: Sequence[Object]) -> list[str]:
    """The StorageClasses whose provisioners are not simulated, if `objects` request any volume."""
    if not any(claim for obj in objects for claim in _claims(obj)):
        return []
    classes = (obj for obj in (*existing, *objects) if obj["kind"] == "StorageClass")
    return [obj["metadata"]["name"] for obj in classes if is_foreign(obj.get("provisioner", DRIVER))]


def _namespaces(objects: Sequence[Object], known: dict[Key, Object]) -> Supplied:
    missing = _unknown(missing_namespaces(objects), known)
    return Supplied(missing, f"These Namespaces exist: {_names(missing)}.")


def _missing_secrets(objects: Sequence[Object], known: dict[Key, Object], custom: Sequence[Object]) -> Supplied:
    misspelt = misspelt_secrets(objects, custom)
    secrets = [
        {
            "apiVersion": "v1",
            "kind": "Secret",
            "metadata": {"name": name, "namespace": namespace},
            "stringData": dict.fromkeys(sorted(keys), PLACEHOLDER),
        }
        for (namespace, name), keys in sorted(secrets_of(list(objects)).items())
        if name and (namespace, name) not in misspelt
    ]
    missing = _unknown(secrets, known)
    return Supplied(missing, f"These Secrets exist, with the keys that the Pods use: {_names(missing)}.")


def _filled_secrets(objects: Sequence[Object], custom: Sequence[Object]) -> Supplied:
    used = secrets_of(list(objects))
    targets = [
        (obj["metadata"]["namespace"], field(obj, "spec.target.name") or obj["metadata"]["name"])
        for obj in custom
        if obj["kind"] == "ExternalSecret"
    ]
    filled = [
        _with_keys(obj, "stringData", keys)
        for obj in objects
        if obj["kind"] == "Secret" and (key_of(obj)[1:] in targets or not (obj.get("data") or obj.get("stringData")))
        if (keys := used.get(key_of(obj)[1:])) and isinstance(obj.get("stringData") or {}, dict)
    ]
    return Supplied(filled, f"A program fills these Secrets with the keys that the Pods use: {_names(filled)}.")


def _with_keys(obj: Object, name: str, keys: Iterable[str]) -> Object:
    return with_fields(obj, {name: dict.fromkeys(sorted(keys), PLACEHOLDER) | (obj.get(name) or {})})


def _service_accounts(objects: Sequence[Object], known: dict[Key, Object]) -> Supplied:
    used = dict.fromkeys(
        (key_of(obj)[1], reference.name)
        for obj in objects
        for spec in pod_specs(obj)
        for reference in pod_references(spec)
        if reference.kind == "ServiceAccount"
    )
    defined = (key_of(obj)[1:] for obj in objects if obj["kind"] == "ServiceAccount")
    unused = [name for namespace, name in defined if (namespace, name) not in used]
    accounts = [
        _namespaced_object("ServiceAccount", namespace, name)
        for namespace, name in used
        if not any(_is_similar(name, each) for each in unused)  # A typo, or the wrong namespace.
    ]
    missing = _unknown(accounts, known)
    return Supplied(missing, f"These ServiceAccounts exist: {_names(missing)}.")


def _is_similar(name: str, other: str) -> bool:
    return sum(not line.startswith(" ") for line in ndiff(name, other)) <= TYPO_CHARACTERS_MAX


def _config_maps(objects: Sequence[Object], known: dict[Key, Object], custom: Sequence[Object]) -> Supplied:
    """The ConfigMaps with CA certificates that a program publishes, such as trust-manager for a Bundle."""
    published = [*PUBLISHED_CONFIG_MAPS, *(obj["metadata"]["name"] for obj in custom if obj["kind"] == "Bundle")]
    used: dict[Key, list[str]] = {}
    for obj in objects:
        for reference in (each for spec in pod_specs(obj) for each in pod_references(spec)):
            if reference.kind == "ConfigMap":
                used.setdefault(("ConfigMap", key_of(obj)[1], reference.name), []).extend(reference.keys)
    own = {key_of(obj): obj for obj in objects}
    filled = []
    for key, keys in used.items():
        metadata = own[key]["metadata"] if key in own and isinstance(own[key].get("data") or {}, dict) else {}
        marks = [*(metadata.get("labels") or ()), *(metadata.get("annotations") or ())]
        if any(each in marks for each in INJECTS_CERTIFICATES) or (key not in known and key[2] in published):
            filled.append(_with_keys(own.get(key) or _namespaced_object(*key), "data", keys))
    return Supplied(filled, f"A program publishes CA certificates in these ConfigMaps: {_names(filled)}.")


def _volumes(objects: Sequence[Object], known: dict[Key, Object]) -> Supplied:
    """The PersistentVolumes that PVCs name. If the manifests have other PersistentVolumes, a name is a mistake."""
    volumes = []
    if not any(obj["kind"] == "PersistentVolume" for obj in objects):
        claims = (obj for obj in objects if obj["kind"] == "PersistentVolumeClaim")
        volumes = [_volume_for(claim) for claim in claims if claim["spec"].get("volumeName")]
    missing = _unknown(volumes, known)
    return Supplied(missing, f"These PersistentVolumes exist, and every node can mount them: {_names(missing)}.")


def _volume_for(claim: Object) -> Object:
    requested = claim["spec"]
    storage_class = _class_of(claim)
    spec = {
        "capacity": {"storage": requested["resources"]["requests"]["storage"]},
        "accessModes": requested["accessModes"],
        "volumeMode": requested.get("volumeMode") or "Filesystem",
        "storageClassName": DEFAULT_CLASS_NAME if storage_class is None else storage_class,
        "claimRef": {"namespace": key_of(claim)[1], "name": key_of(claim)[2]},
        "nfs": {"server": "storage.example.com", "path": "/"},
    }
    return _cluster_object("v1", "PersistentVolume", requested["volumeName"], spec=spec)


def _storage_classes(objects: Sequence[Object], known: dict[Key, Object]) -> Supplied:
    requested = [_class_of(claim) for obj in objects for claim in _claims(obj)]
    # A class that only labels the application's own PersistentVolumes needs no StorageClass.
    static = {obj["spec"].get("storageClassName") for obj in objects if obj["kind"] == "PersistentVolume"}
    names = [name for name in dict.fromkeys(requested) if name and name not in static]
    missing = _unknown([_storage_class(name) for name in names], known)
    has_default = any(annotations_of(obj).get(DEFAULT_CLASS) == "true" for obj in known.values())
    described = [f"the StorageClass {obj['metadata']['name']}" for obj in missing]
    if None in requested and not has_default:
        annotations = {"annotations": {DEFAULT_CLASS: "true"}}
        missing.append(with_fields(_storage_class(DEFAULT_CLASS_NAME), annotations, "metadata"))
        described.append("a default StorageClass")
    return Supplied(missing, f"The cluster has {' and '.join(described)}. {DISKS}.")


def _csi_drivers(objects: Sequence[Object], known: dict[Key, Object]) -> Supplied:
    volumes = [obj["spec"] for obj in objects if obj["kind"] == "PersistentVolume"]
    names = dict.fromkeys(volume["csi"]["driver"] for volume in volumes if volume.get("csi"))
    drivers = [
        _cluster_object("storage.k8s.io/v1", "CSIDriver", name, spec={"attachRequired": False})
        for name in names
        if name != DRIVER
    ]
    missing = _unknown(drivers, known)
    return Supplied(missing, f"These CSI drivers can mount their volumes on any node: {_names(missing)}.")


def _priority_classes(objects: Sequence[Object], known: dict[Key, Object]) -> Supplied:
    classes = [
        _cluster_object("scheduling.k8s.io/v1", "PriorityClass", name, value=ASSUMED_PRIORITY)
        for name in _pod_field_values(objects, "priorityClassName")
        if not name.startswith("system-")
    ]
    missing = _unknown(classes, known)
    return Supplied(missing, f"These PriorityClasses exist, with the value {ASSUMED_PRIORITY}: {_names(missing)}.")


def _runtime_classes(objects: Sequence[Object], known: dict[Key, Object]) -> Supplied:
    classes = [
        _cluster_object("node.k8s.io/v1", "RuntimeClass", name, handler="runc")
        for name in _pod_field_values(objects, "runtimeClassName")
    ]
    missing = _unknown(classes, known)
    return Supplied(missing, f"Every node supports these RuntimeClasses: {_names(missing)}.")


def _claims(obj: Object) -> Iterator[Object]:
    """The PersistentVolumeClaims and the templates for them in an object."""
    if obj["kind"] == "PersistentVolumeClaim":
        yield obj
    yield from (obj.get("spec") or {}).get("volumeClaimTemplates") or ()
    for spec in pod_specs(obj):
        for volume in spec.get("volumes") or ():
            if template := (volume.get("ephemeral") or {}).get("volumeClaimTemplate"):
                yield template


def _class_of(claim: Object) -> str | None:
    """The StorageClass that a claim requests: None for the default, "" for none."""
    annotations = (claim.get("metadata") or {}).get("annotations") or {}
    name: str | None = annotations.get(LEGACY_CLASS, (claim.get("spec") or {}).get("storageClassName"))
    return name


def _storage_class(name: str) -> Object:
    fields = {"provisioner": DRIVER, "parameters": {ZONAL: "true"}, "volumeBindingMode": "WaitForFirstConsumer"}
    return _cluster_object("storage.k8s.io/v1", "StorageClass", name, **fields)


def _cluster_object(api_version: str, kind: str, name: str, **fields: object) -> Object:
    return {"apiVersion": api_version, "kind": kind, "metadata": {"name": name}, **fields}


def _namespaced_object(kind: str, namespace: str, name: str) -> Object:
    return {"apiVersion": "v1", "kind": kind, "metadata": {"name": name, "namespace": namespace}}


def _pod_field_values(objects: Sequence[Object], name: str) -> list[str]:
    return list(dict.fromkeys(spec[name] for obj in objects for spec in pod_specs(obj) if spec.get(name)))


def _unknown(objects: Sequence[Object], known: dict[Key, Object]) -> list[Object]:
    return [obj for obj in objects if key_of(obj) not in known]


def _names(objects: Sequence[Object]) -> str:
    return listing(obj["metadata"]["name"] for obj in objects)
