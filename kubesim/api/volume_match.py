"""Matches PersistentVolumes to claims, for the volume controller and for the scheduler's delayed binding.

The best match is the smallest volume that is large enough and has the claim's classes, volume mode, access modes and
selected labels. If a volume is pre-bound to the claim, no other is considered, and its storage class does not matter.

Upstream: pkg/controller/volume/persistentvolume/index.go and volume.FindMatchingVolume in component-helpers.
"""

from __future__ import annotations

from collections.abc import Iterable

from kubesim.api.quantity import parse
from kubesim.api.selectors import label_selector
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


def volume_mode(obj: Object) -> str:
    """The volumeMode of a claim or a volume."""
    mode: str = obj["spec"].get("volumeMode", "Filesystem")
    return mode


def matches(claim: Object, volumes: Iterable[Stored], *, only_named: bool = False) -> list[Stored]:
    """The volumes that can be bound, best match first. With `only_named`, only those pre-bound to the claim."""
    selector = claim["spec"].get("selector")
    free = []
    for stored in volumes:
        volume = stored.object
        if volume["spec"].get("claimRef"):
            if is_for(volume, claim) and not mismatch(volume, claim, ignores_class=True):
                return [stored]
        elif not only_named and (volume.get("status") or {}).get("phase") == "Available":
            is_selected = selector is None or label_selector(selector).matches(volume["metadata"].get("labels"))
            if is_selected and not mismatch(volume, claim):
                free.append(stored)
    return sorted(free, key=lambda stored: size(stored.object["spec"].get("capacity")))
