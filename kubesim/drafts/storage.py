"""Finds out where a database or a cache keeps its files, and so whether a new Pod has them."""

from collections.abc import Sequence
from enum import Enum, auto

from kubesim.api.meta import field
from kubesim.api.resources import PERSISTENT_VOLUME_CLAIMS
from kubesim.api.stored import Object
from kubesim.cluster import SimCluster
from kubesim.drafts.roles import store_in
from kubesim.testing.applications.model.workloads import Workload, current, pod_template

NOT_DATA = (
    "/docker-entrypoint",
    "/etc/",
    "/usr/local/etc/",
    "/tmp",
    "/run",
    "/var/run",
    "/var/log",
    "/dev/",
    "/data/configdb",
)
FILE_SOURCES = ("configMap", "secret", "projected", "downwardAPI", "image")


class Storage(Enum):
    """Where the data is. Of several volumes, the one that comes last here counts."""

    CONTAINER = auto()
    EMPTY_DIR = auto()
    HOST_PATH = auto()
    CLAIM = auto()
    OTHER = auto()


def storage_of(cluster: SimCluster, workload: Workload, objects: Sequence[Object]) -> Storage | None:
    """None if the workload stores no data. `objects` are the application's."""
    obj = current(cluster, workload)
    template = pod_template(obj)
    if (container := store_in(template)) is None:
        return None
    volumes = {each["name"]: each for each in template["spec"].get("volumes") or ()}
    mounts = (each for each in container.get("volumeMounts") or () if not each.get("readOnly"))
    names = [each["name"] for each in mounts if not each["mountPath"].startswith(NOT_DATA)]
    on_nodes = [
        each["metadata"]["name"]
        for each in objects
        if each["kind"] == "PersistentVolume" and field(each, "spec.hostPath")
    ]
    found = [Storage.CONTAINER]
    for volume in map(volumes.get, names):
        if volume is None:  # It comes from `volumeClaimTemplates`.
            found.append(Storage.CLAIM)
        elif name := field(volume, "persistentVolumeClaim.claimName"):
            claim = cluster.get(PERSISTENT_VOLUME_CLAIMS, f"{workload.namespace}/{name}")
            is_on_node = claim is not None and field(claim.object, "spec.volumeName") in on_nodes
            found.append(Storage.HOST_PATH if is_on_node else Storage.CLAIM)
        elif "emptyDir" in volume:
            found.append(Storage.EMPTY_DIR)
        elif not any(each in volume for each in FILE_SOURCES):
            found.append(Storage.HOST_PATH if "hostPath" in volume else Storage.OTHER)
    return max(found, key=lambda each: each.value)
