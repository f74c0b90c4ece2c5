"""Finds the objects in its namespace that a Pod refers to. Static Pods and their mirror Pods must not have any.

Upstream: VisitPodSecretNames, VisitPodConfigmapNames and HasAPIObjectReference in pkg/api/pod/util.go.
Left out: the Secrets of network and CSI volumes.
"""

from collections.abc import Iterable, Iterator, Mapping
from types import MappingProxyType
from typing import Any, NamedTuple

import msgspec

from kubesim.api.meta import field
from kubesim.api.stored import Object, Stored
from kubesim.api.views import PodSpec

PROJECTED_TOKEN = "serviceaccounts (via projected volumes)"
CLAIM = "PersistentVolumeClaim"
CONTAINER_LISTS = ("initContainers", "containers", "ephemeralContainers")
# A field of a volume, a projected source, `envFrom` or `valueFrom` → the kind that it refers to.
KINDS = {
    "configMap": "ConfigMap",
    "configMapRef": "ConfigMap",
    "configMapKeyRef": "ConfigMap",
    "secret": "Secret",
    "secretRef": "Secret",
    "secretKeyRef": "Secret",
    "persistentVolumeClaim": CLAIM,
}


class Reference(NamedTuple):
    """An object in the Pod's namespace, and the place that names it."""

    kind: str
    name: str
    keys: tuple[str, ...] = ()  # Those that the Pod names.
    is_required: bool = True  # Whether the Pod cannot start without the object.
    path: str = ""  # `containers[0].envFrom[1].secretRef.name`
    source: Mapping[str, Any] = MappingProxyType({})  # For a volume or a variable: the map that contains the name.
    volume: str = ""
    container: str = ""  # Only for a variable or `envFrom`.
    variable: str = ""


def pod_references(spec: Object) -> Iterator[Reference]:
    """Yields one reference for each place in a Pod spec that names another object, except the default account."""
    if (account := spec.get("serviceAccountName") or spec.get("serviceAccount") or "default") != "default":
        yield Reference("ServiceAccount", account, path="serviceAccountName")
    for index, secret in enumerate(spec.get("imagePullSecrets") or ()):
        if secret.get("name"):
            yield Reference("Secret", secret["name"], is_required=False, path=f"imagePullSecrets[{index}].name")
    yield from _volume_references(spec)
    for group in CONTAINER_LISTS:
        is_needed = group != "ephemeralContainers"
        for index, container in enumerate(spec.get(group) or ()):
            yield from _environment_references(container, f"{group}[{index}]", is_needed)


def _volume_references(spec: Object) -> Iterator[Reference]:
    containers = (each for group in CONTAINER_LISTS for each in spec.get(group) or ())
    mounted = [mount.get("name") for each in containers for mount in each.get("volumeMounts") or ()]
    for index, volume in enumerate(spec.get("volumes") or ()):
        name = volume.get("name", "")
        # The kubelet skips a volume that no container mounts. The scheduler still needs its PVC.
        is_needed = name in mounted or "persistentVolumeClaim" in volume
        yield from _references_in(volume, f"volumes[{index}]", is_needed, volume=name)
        for number, source in enumerate(field(volume, "projected.sources") or ()):
            yield from _references_in(source, f"volumes[{index}].projected.sources[{number}]", is_needed, volume=name)


def _environment_references(container: Object, path: str, is_needed: bool) -> Iterator[Reference]:
    name = container.get("name", "")
    for index, source in enumerate(container.get("envFrom") or ()):
        yield from _references_in(source, f"{path}.envFrom[{index}]", is_needed, container=name)
    for index, variable in enumerate(container.get("env") or ()):
        if source := variable.get("valueFrom"):
            at = f"{path}.env[{index}].valueFrom"
            yield from _references_in(source, at, is_needed, container=name, variable=variable.get("name", ""))


def _references_in(parent: Object, path: str, is_needed: bool, **place: str) -> Iterator[Reference]:
    for key, source in parent.items():
        if key in KINDS and source:
            name_field = next((each for each in ("secretName", "claimName") if each in source), "name")
            name = source.get(name_field, "")
            keys = tuple(each["key"] for each in (source, *(source.get("items") or ())) if each.get("key"))
            is_required = is_needed and not source.get("optional")
            yield Reference(KINDS[key], name, keys, is_required, f"{path}.{key}.{name_field}", source, **place)


def claim_names(pod: Object) -> dict[str, str]:
    """The names of a Pod's PVCs by volume, including those of generic ephemeral volumes."""
    return {each["name"]: name for each in field(pod, "spec.volumes") or () if (name := claim_name(pod, each))}


def claim_name(pod: Object, volume: Object) -> str:
    """The name of the PVC of a persistent or a generic ephemeral volume, or "" for any other."""
    if "ephemeral" in volume:
        return f"{pod['metadata']['name']}-{volume['name']}"
    return str((volume.get("persistentVolumeClaim") or {}).get("claimName", ""))


def single_node_claim(template: Object, claims: Iterable[Stored]) -> str:
    """The name of a ReadWriteOnce PVC that all Pods of a template share, or "". `claims` are those of its namespace."""
    names = [field(each, "persistentVolumeClaim.claimName") for each in field(template, "spec.volumes") or ()]
    shared = (each for each in claims if each.name in names)
    return next((each.name for each in shared if field(each.object, "spec.accessModes") == ["ReadWriteOnce"]), "")


def api_reference(spec: PodSpec) -> str:
    """The first kind of API object that the Pod refers to, or ""."""
    return next(iter(api_references(spec)), "")


def api_references(spec: PodSpec) -> list[str]:
    """The kinds of API objects that the Pod refers to, as error messages name them."""
    kinds = {each.kind for each in pod_references(msgspec.to_builtins(spec))}
    sources = [source for volume in spec.volumes for source in (volume.projected or {}).get("sources") or ()]
    projected = {kind for source in sources for kind in source}
    needs = {
        "serviceaccounts": spec.service_account_name,
        "secrets": "Secret" in kinds,
        "configmaps": "ConfigMap" in kinds,
        "resourceclaims": spec.resource_claims,
        PROJECTED_TOKEN: "serviceAccountToken" in projected,
        "clustertrustbundles": "clusterTrustBundle" in projected,
        "podcertificates": "podCertificate" in projected,
        "csidrivers (via CSI volumes)": any(volume.csi for volume in spec.volumes),
        "persistentvolumeclaims": CLAIM in kinds,
        "persistentvolumeclaims (via ephemeral volumes)": any(volume.ephemeral for volume in spec.volumes),
    }
    return [name for name, is_needed in needs.items() if is_needed]
