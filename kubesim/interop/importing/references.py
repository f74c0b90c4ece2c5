"""Finds the ConfigMaps, Secrets, PersistentVolumeClaims and the ServiceAccount that a Pod spec refers to."""

from __future__ import annotations

from collections.abc import Iterator
from typing import NamedTuple

from kubesim.api.meta import field
from kubesim.api.stored import Object

# A field of a volume, a projected source, `envFrom` or `valueFrom` → the kind that it refers to.
KINDS = {
    "configMap": "ConfigMap",
    "configMapRef": "ConfigMap",
    "configMapKeyRef": "ConfigMap",
    "secret": "Secret",
    "secretRef": "Secret",
    "secretKeyRef": "Secret",
    "persistentVolumeClaim": "PersistentVolumeClaim",
}


class Reference(NamedTuple):
    """An object in the Pod's namespace."""

    kind: str
    name: str
    keys: tuple[str, ...] = ()  # Those that the Pod names.
    is_required: bool = True  # Whether the Pod cannot start without the object.


def pod_references(spec: Object) -> Iterator[Reference]:
    """Yields one reference for each place in a Pod spec that names another object."""
    if (account := spec.get("serviceAccountName") or spec.get("serviceAccount") or "default") != "default":
        yield Reference("ServiceAccount", account)
    for secret in spec.get("imagePullSecrets") or ():
        if secret.get("name"):
            yield Reference("Secret", secret["name"], is_required=False)
    for source in _sources(spec):
        for key, kind in KINDS.items():
            if target := source.get(key):
                name = target.get("secretName") or target.get("claimName") or target.get("name", "")
                keys = tuple(each["key"] for each in (target, *(target.get("items") or ())) if each.get("key"))
                yield Reference(kind, name, keys, is_required=not target.get("optional"))


def _sources(spec: Object) -> Iterator[Object]:
    for volume in spec.get("volumes") or ():
        yield volume
        yield from field(volume, "projected.sources") or ()
    for container in (*(spec.get("initContainers") or ()), *(spec.get("containers") or ())):
        yield from container.get("envFrom") or ()
        yield from (variable.get("valueFrom") or {} for variable in container.get("env") or ())
