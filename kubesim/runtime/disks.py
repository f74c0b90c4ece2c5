"""Stores what containers write to volumes: with the Pod, on the node, on a network disk or on a shared file system."""

import posixpath
from collections.abc import Iterator, Mapping

from kubesim.api.stored import Object
from kubesim.containers.container import Container
from kubesim.containers.environment import DIRECTORY, File, Folder, large_file, size_of
from kubesim.runtime.cri import DIRECTORY_BITS, WORLD_WRITABLE, WRITE_BITS, Place, RuntimePod

# The storage that all nodes can reach: network disks by name, and shared file systems by their mount point on a node.
Disks = dict[str, Folder]
Mount = tuple[str, Folder, str]  # A mount point, its file store, and the mounted path within that store.
NAMES_MAX = 2
TEMPORARY = File(mode=0o1777)


class WrittenVolumes:
    """The files that the containers of one node have written to volumes."""

    def __init__(self, disks: Disks | None = None) -> None:
        self.machine: Folder = {}  # The node's own file system.
        self._disks = disks if disks is not None else {}

    def find(self, pod: RuntimePod, name: str, sub_path: str = "") -> tuple[Folder, str]:
        """Returns the file store that backs a volume of `pod`, and the mounted path within that store."""
        location = pod.places.get(name, "")
        if location.startswith("/"):
            return locate(self.machine, self._disks, f"{location}/{sub_path}")
        folder = self._disks.setdefault(location, {}) if location else pod.volumes.setdefault(name, {})
        return folder, sub_path.strip("/")

    def file_names(self, pod: RuntimePod, name: str) -> list[str]:
        """The names of the newest files in a volume of `pod`."""
        folder, root = self.find(pod, name)
        paths = (path for path, file in folder.items() if file is not None and not path.endswith("/"))
        return [posixpath.basename(path) for path in paths if not root or path.startswith(f"{root}/")][-NAMES_MAX:]

    def mounts(self, pod: RuntimePod, container: Container) -> Iterator[Mount]:
        """Yields a container's volume mounts. A host path includes the shared file systems below it."""
        for mount in container.spec.volume_mounts if container.spec is not None else ():
            mount_path = mount.mount_path.rstrip("/")
            folder, inside = self.find(pod, mount.name, mount.sub_path)
            yield mount_path, folder, inside
            if folder is self.machine:
                yield from shared_mounts(self._disks, f"/{inside}", mount_path)

    def set_up(self, pod: RuntimePod, container: Container, places: Mapping[str, Place]) -> None:
        """Creates the directories that a new container mounts. `fsGroup` is applied once for each Pod."""
        assert container.spec is not None, "a created container has a spec"
        for name, place in places.items():
            if name in pod.places:
                continue
            pod.places[name] = place.location
            folder, root = self.find(pod, name)
            if place.is_file and folder.get(root) is None:
                folder[root] = File()
            if place.root is not None:
                make_directory(folder, root, place.root)
            if place.fs_group is not None:
                set_volume_ownership(folder, root, place.fs_group)
        for mount in container.spec.volume_mounts:
            folder, root = self.find(pod, mount.name)
            path = self.find(pod, mount.name, mount.sub_path)[1]
            default = DIRECTORY if folder is self.machine else _like_volume(container.spec.security_context or {})
            made = folder.get(f"{root}/") or default
            while len(path) > len(root) and not mount.read_only and folder.get(path) is None:
                folder.setdefault(f"{path}/", made)
                path = posixpath.dirname(path)


def locate(machine: Folder, disks: Disks, host_path: str) -> tuple[Folder, str]:
    """Returns the file store that has a path of the node `machine`, and the path within that store."""
    path = posixpath.normpath(f"/{host_path.strip('/')}")
    for mount_point in filter(posixpath.isabs, disks):
        if f"{path}/".startswith(f"{mount_point}/"):
            return disks[mount_point], path[len(mount_point) + 1 :]
    return machine, path[1:]


def shared_mounts(disks: Disks, host_path: str = "/", mounted_at: str = "") -> list[Mount]:
    """The shared file systems below a host path, as they appear where that path is mounted."""
    above = host_path.rstrip("/")
    return [(mounted_at + path[len(above) :], disks[path], "") for path in disks if path.startswith(f"{above}/")]


def make_directory(folder: Folder, path: str, directory: File) -> None:
    """Creates a directory and its parents, unless the path exists."""
    while folder.get(path) is None and folder.get(f"{path}/") is None:
        folder[f"{path}/"] = directory
        path = posixpath.dirname(path)
        if not path:
            return
        directory = TEMPORARY if path == "tmp" else DIRECTORY


def remove_directory(folder: Folder, path: str) -> None:
    """Removes a directory and everything in it."""
    for name in [name for name in folder if name.startswith(f"{path}/")]:
        del folder[name]


def set_volume_ownership(folder: Folder, root: str, group: int) -> None:
    """Gives a group all files of a volume, and lets it write to them. Upstream: pkg/volume/volume_linux.go."""
    for name, file in list(folder.items()):
        if file is not None and (not root or name.startswith(f"{root}/")):
            mode = file.mode | WRITE_BITS | (DIRECTORY_BITS if name.endswith("/") else 0)
            owned = File(file.data, mode, file.user, group)
            folder[name] = owned if size_of(file) == len(file.data) else large_file(size_of(file), owned, file.data)


def _like_volume(context: Object) -> File:
    """A directory with the same permissions as its volume."""
    group = context.get("fsGroup")
    return WORLD_WRITABLE if group is None else File(mode=0o2777, group=group)
