"""The storage of a new cluster: minikube's storage addons, without the provisioner's Pod.

The provisioner starts at the first PersistentVolumeClaim, so that a run without one does not pay for it.
"""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING

from kubesim.api.resources import PERSISTENT_VOLUME_CLAIMS, resource_of
from kubesim.api.wire import ClientCertificate
from kubesim.apiserver.boot import write_missing
from kubesim.client.observer import Change
from kubesim.containers.environment import Folder
from kubesim.controllers.program import Program
from kubesim.controllers.volume import host_path
from kubesim.defaults import STORAGE_ADDONS, STORAGE_PROVISIONER
from kubesim.runtime.disks import locate
from kubesim.sim import Process

if TYPE_CHECKING:
    from kubesim.cluster.sim_cluster import SimCluster

DEFAULT_STORAGE_OBJECTS = (*host_path.CLASS_OBJECTS, *host_path.PROVISIONER_PERMISSIONS, *host_path.SHARED_OBJECTS)
ACCOUNT = ClientCertificate(
    f"system:serviceaccount:{host_path.NAMESPACE}:{STORAGE_PROVISIONER}", ("system:serviceaccounts",)
)


async def enable_default_storage(cluster: SimCluster) -> None:
    """Stores the addons' objects in a cluster whose API server has started."""
    assert cluster.apiserver is not None, "the observer has synced"
    for obj in DEFAULT_STORAGE_OBJECTS:
        await write_missing(cluster.apiserver, resource_of(obj), obj)
    share_storage(cluster, True)
    cluster.enabled_addons += STORAGE_ADDONS

    def on_change(change: Change) -> None:
        if change.resource is PERSISTENT_VOLUME_CLAIMS and is_waiting_for_a_claim(cluster):
            cluster.faults.addons.add(STORAGE_PROVISIONER)
            cluster.add(STORAGE_PROVISIONER, lambda _: make_provisioner(cluster))

    cluster.observer.listen(on_change, needs_heartbeats=False)


def is_waiting_for_a_claim(cluster: SimCluster) -> bool:
    """Whether the provisioner is enabled, but has not started yet."""
    return STORAGE_PROVISIONER in cluster.enabled_addons and STORAGE_PROVISIONER not in cluster.faults.addons


def make_provisioner(cluster: SimCluster) -> Program:
    """Creates the provisioner of the StorageClass `standard`."""
    client = cluster.client_for(STORAGE_PROVISIONER, ACCOUNT, is_built_in=True)
    directories = host_path.Directories(partial(_on_each_node, cluster))
    process = cluster.faults.find(STORAGE_PROVISIONER)
    assert isinstance(process, Process), "it is starting"
    return host_path.make_program(cluster.sim.on(process.host), client, cluster.trust, directories)


def _on_each_node(cluster: SimCluster, path: str) -> list[tuple[Folder, str]]:
    return [locate(cluster.runtimes[node.name].written_files, cluster.network_disks, path) for node in cluster.nodes]


def share_storage(cluster: SimCluster, on: bool) -> None:
    """Mounts a shared file system on all nodes, or discards it."""
    if on:
        cluster.network_disks.setdefault(host_path.FOLDER, {})
    else:
        cluster.network_disks.pop(host_path.FOLDER, None)
