"""Creates the directories of PersistentVolumes in a cluster that was stored without the files of its nodes.

The kubelet mounts a `local` volume, or a hostPath of the type Directory, only if its directory exists, so the Pods that
ran before would not start again.
"""

import msgspec

from kubesim.api.meta import field
from kubesim.api.resources import NODES, PERSISTENT_VOLUMES
from kubesim.api.scheduling import compile_terms
from kubesim.api.stored import Object
from kubesim.api.views import Node, NodeSelector
from kubesim.cluster import SimCluster
from kubesim.containers.environment import DIRECTORY
from kubesim.kubelet.volume.volume_files import clean_path
from kubesim.kubelet.volume.volume_sources import PATH_TYPES
from kubesim.runtime.disks import make_directory


def create_local_directories(cluster: SimCluster) -> None:
    """Creates the empty directory of each such PersistentVolume, on the nodes that its node affinity selects."""
    nodes = [node for node in cluster.all(NODES) if node.name in cluster.runtimes]
    for volume in cluster.all(PERSISTENT_VOLUMES):
        path = clean_path(_required_path(volume.object))
        if not path or path.startswith("dev/") or f"/{path}" in PATH_TYPES:  # Every node has these.
            continue
        required = field(volume.object, "spec.nodeAffinity.required")
        matches = compile_terms(msgspec.convert(required or {}, NodeSelector).node_selector_terms)
        for node in nodes:
            if not required or matches(node.view(Node)):
                make_directory(cluster.runtimes[node.name].written_files, path, DIRECTORY)


def _required_path(volume: Object) -> str:
    """The path that has to exist before a PersistentVolume is mounted, or ""."""
    kind = "hostPath" if field(volume, "spec.hostPath.type") == "Directory" else "local"
    return field(volume, f"spec.{kind}.path") or ""
