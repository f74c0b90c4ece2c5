"""Reads from a Pod's spec what it needs, and how its containers use it."""

from collections.abc import Iterator
from posixpath import normpath
from typing import NamedTuple

from kubesim.api import pod_references
from kubesim.api.stored import Object
from kubesim.presentation.figures.dependencies.views import CONFIGURATION, IMAGES, PERMISSIONS, VOLUMES

CLAIM = "PersistentVolumeClaim"
VARIABLE = "variable"
FILE = "file"
SUB_PATH = "subPath"


class Reference(NamedTuple):
    """One use of an object by a Pod."""

    topic: str
    target: str  # The key of the object.
    use: str = ""  # For configuration: `VARIABLE`, `FILE` or `SUB_PATH`.
    label: str = ""  # The name of the variable, or the mount path.
    container: str = ""
    volume: str = ""
    keys: tuple[str, ...] = ()  # Without any, the Pod reads all keys.
    is_optional: bool = False


def containers_of(pod: Object) -> list[Object]:
    """Returns a Pod's init containers and containers."""
    spec = pod.get("spec") or {}
    return [*(spec.get("initContainers") or ()), *(spec.get("containers") or ())]


def statuses_of(pod: Object) -> dict[str, Object]:
    """Returns the status of each container, by name."""
    status = pod.get("status") or {}
    both = (*(status.get("initContainerStatuses") or ()), *(status.get("containerStatuses") or ()))
    return {each["name"]: each for each in both}


def references_of(pod: Object) -> Iterator[Reference]:
    """Yields a Pod's references, except those that every Pod has."""
    from kubesim.why.references.names import is_built_in

    namespace = pod["metadata"].get("namespace", "")
    named = pod_references.pod_references(pod.get("spec") or {})
    used = [each for each in named if each.name and not is_built_in(each.kind, namespace, each.name)]
    used.sort(key=lambda each: (not each.container, each.kind))
    for found in used:
        if found.source and found.kind != CLAIM and not found.path.startswith("ephemeralContainers"):
            yield from _uses(pod, found, f"{found.kind} {namespace}/{found.name}")
    for volume, claim in pod_references.claim_names(pod).items():
        yield Reference(VOLUMES, f"{CLAIM} {namespace}/{claim}", volume=volume)
    for found in (each for each in used if not each.source):
        yield Reference(IMAGES if found.kind == "Secret" else PERMISSIONS, f"{found.kind} {namespace}/{found.name}")


def _uses(pod: Object, found: pod_references.Reference, target: str) -> Iterator[Reference]:
    reference = Reference(CONFIGURATION, target, is_optional=bool(found.source.get("optional")))
    if found.container:
        yield reference._replace(use=VARIABLE, label=found.variable, container=found.container, keys=found.keys)
        return
    name = found.volume
    paths = {normpath(each["path"]): each["key"] for each in found.source.get("items") or ()}
    for container in containers_of(pod):
        for mount in (each for each in container.get("volumeMounts") or () if each["name"] == name):
            mounted = reference._replace(label=mount["mountPath"], container=container["name"], volume=name)
            if (path := normpath(mount.get("subPath") or ".")) != ".":
                keys = tuple(key for file, key in paths.items() if file == path or file.startswith(f"{path}/"))
                yield mounted._replace(use=SUB_PATH, keys=keys or (path,))
            else:
                is_sub_path = mount.get("subPath") or mount.get("subPathExpr")
                yield mounted._replace(use=SUB_PATH if is_sub_path else FILE, keys=tuple(paths.values()))
