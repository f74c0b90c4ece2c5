"""Matches PersistentVolumes to claims, for the volume controller and for the scheduler's delayed binding.

The best match is the smallest volume that is large enough and has the claim's classes, volume mode, access modes and
selected labels. If a volume is pre-bound to the claim, no other is considered, and its storage class does not matter.
Upstream's controller would first try the volumes that have fewer access modes than the pre-bound one.

Upstream: pkg/controller/volume/persistentvolume/index.go and volume.FindMatchingVolume in component-helpers.
"""

from collections.abc import Hashable, Iterable

from kubesim.api.quantity import parse
from kubesim.api.services import STORAGE_CLASS_ANNOTATION
from kubesim.api.stored import Object, Stored


def annotations_of(obj: Object) -> dict[str, str]:
    """The annotations, {} if there are none."""
    return obj["metadata"].get("annotations") or {}


def class_of(obj: Object) -> str:
    """The storage class of a claim or a volume, "" for none."""
    old = annotations_of(obj).get(STORAGE_CLASS_ANNOTATION)
    name: str = old if old is not None else obj["spec"].get("storageClassName", "")
    return name


def size(quantities: Object | None) -> int:
    """The storage in a capacity or in requests, in billionths of a byte."""
    return parse((quantities or {}).get("storage", "0")).nano


def wanted_size(claim: Object) -> int:
    """The storage that a claim requests."""
    return size((claim["spec"].get("resources") or {}).get("requests"))


def is_for(volume: Object, claim: Object) -> bool:
    """Whether a volume's claimRef refers to this claim."""
    reference = volume["spec"].get("claimRef")
    if not reference:
        return False
    metadata = claim["metadata"]
    if (reference.get("name"), reference.get("namespace")) != (metadata["name"], metadata["namespace"]):
        return False
    return reference.get("uid", "") in ("", metadata["uid"])


def mismatch(volume: Object, claim: Object, *, ignores_class: bool = False) -> str:
    """Why the volume that a claim names does not satisfy it; "" if it does."""
    if "deletionTimestamp" in volume["metadata"]:
        return f'the volume is marked for deletion "{volume["metadata"]["name"]}"'
    if size(volume["spec"].get("capacity")) < wanted_size(claim):
        return "requested PV is too small"
    if class_of(volume) != class_of(claim) and not ignores_class:
        return "storageClassName does not match"
    if volume["spec"].get("volumeAttributesClassName", "") != claim["spec"].get("volumeAttributesClassName", ""):
        return "volumeAttributesClassName does not match"
    if volume_mode(volume) != volume_mode(claim):
        return "incompatible volumeMode"
    if not set(claim["spec"].get("accessModes") or ()) <= set(volume["spec"].get("accessModes") or ()):
        return "incompatible accessMode"
    return ""


def matched_properties(volume: Object) -> Hashable:
    """Everything that `mismatch` compares with a claim. Volumes with equal properties satisfy the same claims."""
    spec = volume["spec"]
    attributes_class = spec.get("volumeAttributesClassName", "")
    access_modes = tuple(spec.get("accessModes") or ())
    return size(spec.get("capacity")), class_of(volume), attributes_class, volume_mode(volume), access_modes


def volume_mode(obj: Object) -> str:
    """The volumeMode of a claim or a volume."""
    mode: str = obj["spec"].get("volumeMode", "Filesystem")
    return mode


def find_prebound(claim: Object, volumes: Iterable[Stored]) -> Stored | None:
    """The first volume that is pre-bound to the claim and satisfies it."""
    for volume in volumes:
        if is_for(volume.object, claim) and not mismatch(volume.object, claim, ignores_class=True):
            return volume
    return None
