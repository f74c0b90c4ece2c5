"""Reads from a Pod's spec what it needs, with the table of references that `kubesim why` uses."""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING, NamedTuple

from kubesim.api.stored import Object
from kubesim.presentation.figures.dependencies.views import CONFIGURATION, IMAGES, PERMISSIONS, VOLUMES

if TYPE_CHECKING:
    from kubesim.why.references.reference import Field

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
    from kubesim.why.references.names import POD_NAMES, is_built_in
    from kubesim.why.references.reference import fields_at

    spec = pod.get("spec") or {}
    namespace = pod["metadata"].get("namespace", "")
    for row in POD_NAMES:
        for found in fields_at(spec, row.pattern):
            if is_built_in(row.kind, namespace, found.value):
                continue
            target = f"{row.kind} {namespace}/{found.value}"
            if row.kind == "ServiceAccount":
                yield Reference(PERMISSIONS, target)
            elif row.kind == CLAIM:
                yield Reference(VOLUMES, target, volume=_elements(spec, found.path)[0]["name"])
            elif found.path.startswith("imagePullSecrets"):
                yield Reference(IMAGES, target)
            elif row.kind in ("ConfigMap", "Secret"):
                yield from _uses(pod, found, target)
    for volume in spec.get("volumes") or ():
        if "ephemeral" in volume:
            claim = f"{CLAIM} {namespace}/{pod['metadata']['name']}-{volume['name']}"
            yield Reference(VOLUMES, claim, volume=volume["name"])


def _uses(pod: Object, found: Field, target: str) -> Iterator[Reference]:
    elements = _elements(pod["spec"], found.path)
    name = elements[0]["name"]
    reference = Reference(CONFIGURATION, target, is_optional=bool(found.parent.get("optional")))
    if not found.path.startswith("volumes"):
        keys: tuple[str, ...] = (found.parent["key"],) if "key" in found.parent else ()
        yield reference._replace(use=VARIABLE, label=elements[1].get("name", ""), container=name, keys=keys)
        return
    paths = {each["path"]: each["key"] for each in found.parent.get("items") or ()}
    for container in containers_of(pod):
        for mount in (each for each in container.get("volumeMounts") or () if each["name"] == name):
            mounted = reference._replace(label=mount["mountPath"], container=container["name"], volume=name)
            if path := mount.get("subPath"):
                keys = tuple(key for file, key in paths.items() if file == path or file.startswith(f"{path}/"))
                yield mounted._replace(use=SUB_PATH, keys=keys or (path,))
            else:
                yield mounted._replace(use=SUB_PATH if mount.get("subPathExpr") else FILE, keys=tuple(paths.values()))


def _elements(spec: Object, path: str) -> list[Object]:
    """Returns the list elements at the start of a path such as `containers[0].env[1].valueFrom`."""
    elements = [spec]
    for step in path.split("."):
        name, _, index = step.removesuffix("]").partition("[")
        if not index:
            break
        elements.append(elements[-1][name][int(index)])
    return elements[1:]
