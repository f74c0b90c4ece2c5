"""Stores what containers write to volumes: with the Pod, on the node, or on a network disk."""

from __future__ import annotations

import posixpath

from kubesim.api.stored import Object
from kubesim.containers.container import Container
from kubesim.containers.environment import DIRECTORY, File, Folder
from kubesim.runtime.cri import RuntimePod

Disks = dict[str, Folder]  # Network disks by name, visible to all nodes.


class WrittenVolumes:
    """The files that the containers of one node have written to volumes."""

    def __init__(self, disks: Disks | None = None) -> None:
        self.machine: Folder = {}  # The node's own file system.
        self._disks = disks if disks is not None else {}

    def find(self, pod: RuntimePod, name: str, sub_path: str = "") -> tuple[Folder, str]:
        """Returns the file store that backs a volume of `pod`, and the mounted path within that store."""
        place = pod.places.get(name, "")
        if place.startswith("/"):
            return self.machine, f"{place.strip('/')}/{sub_path}".strip("/")
        folder = self._disks.setdefault(place, {}) if place else pod.volumes.setdefault(name, {})
        return folder, sub_path.strip("/")

    def make_sub_paths(self, pod: RuntimePod, container: Container) -> None:
        """Creates a directory for each writable `subPath` mount, unless a file with that name exists."""
        assert container.spec is not None, "a created container has a spec"
        for mount in container.spec.volume_mounts:
            folder, root = self.find(pod, mount.name)
            path = self.find(pod, mount.name, mount.sub_path)[1]
            made = DIRECTORY if folder is self.machine else _like_volume(container.spec.security_context or {})
            while path != root and not mount.read_only and folder.get(path) is None:
                folder.setdefault(f"{path}/", made)
                path = posixpath.dirname(path)


def _like_volume(context: Object) -> File:
    """A directory with the same permissions as its volume."""
    group = context.get("fsGroup")
    return File(mode=0o777) if group is None else File(mode=0o2777, group=group)
