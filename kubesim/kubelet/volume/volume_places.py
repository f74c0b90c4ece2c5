"""Finds where a volume that outlives its Pod is stored, and who may write to it.

The root directory of a new file system on a block device belongs to root and has the mode 0755, as does a host path
that the runtime creates. `fsGroup` applies to block devices and `local` volumes, but never to a hostPath.

Upstream: the `SetUp` and `GetAttributes` methods in pkg/volume/{hostpath,local,csi}. Left out: `fsGroupPolicy`,
`fsGroupChangePolicy`, the annotation `pv.beta.kubernetes.io/gid`, and the directory lost+found.
"""

from collections.abc import Container

from kubesim.api.services import PROVISIONED_BY
from kubesim.api.stored import Object
from kubesim.runtime.cri import DIRECTORY, WORLD_WRITABLE, Place

BLOCK_DEVICES = (
    "awsElasticBlockStore", "azureDisk", "cinder", "fc", "gcePersistentDisk", "iscsi", "portworxVolume", "rbd",
    "vsphereVolume",
)  # fmt: skip
NFS_LOCATION = "nfs:{server}:{path}"  # All volumes of one export share their files.
CREATING_TYPES = ("", "DirectoryOrCreate")
SYSTEM_PATHS = ("/dev/", "/proc/", "/run/", "/sys/", "/var/run/")  # They have devices and sockets that are not listed.


def place_of_persistent_volume(volume: Object, fs_group: int | None) -> Place:
    """The place of a PersistentVolume. A provisioner makes its host paths writable for all users."""
    spec = volume["spec"]
    name = volume["metadata"]["name"]
    root = WORLD_WRITABLE if PROVISIONED_BY in (volume["metadata"].get("annotations") or {}) else DIRECTORY
    if "hostPath" in spec:
        return Place(spec["hostPath"]["path"], root)
    if "nfs" in spec:
        return place_of_nfs(spec["nfs"])
    if "local" in spec:
        return Place(spec["local"]["path"], root, fs_group)
    if (spec.get("csi") or {}).get("fsType") or any(kind in spec for kind in BLOCK_DEVICES):
        return Place(name, DIRECTORY, fs_group)
    return Place(name)


def place_of_nfs(source: Object) -> Place:
    """The place of an NFS export, which is the same for all volumes that name it."""
    return Place(NFS_LOCATION.format_map(source))


def place_of_host_path(source: Object, node_files: Container[str]) -> Place:
    """The place of a hostPath volume, which is created if its type allows it and it is missing."""
    path = source["path"].rstrip("/")
    exists = not path or path in node_files or f"{path}/" in node_files or f"{path}/".startswith(SYSTEM_PATHS)
    if source.get("type") == "FileOrCreate" and path not in node_files:
        return Place(path, is_file=True)
    is_created = source.get("type", "") in CREATING_TYPES and not exists
    return Place(source["path"], DIRECTORY if is_created else None)
