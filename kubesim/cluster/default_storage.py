"""The storage of a new cluster: minikube's storage addons, without the provisioner's Pod.

The provisioner starts at the first PersistentVolumeClaim, so that a run without one does not pay for it.
"""

from collections.abc import Callable
from functools import partial
from typing import Protocol

from kubesim.api.resources import PERSISTENT_VOLUME_CLAIMS, resource_of
from kubesim.api.tokens import Trust
from kubesim.api.wire import ClientCertificate
from kubesim.apiserver import ApiServer
from kubesim.apiserver.boot import write_missing
from kubesim.apiserver.kinds.storage import default_storage_class
from kubesim.client.client import Client
from kubesim.client.observer import Change, Observer
from kubesim.cluster.waiting import finish_instant
from kubesim.containers.environment import Folder
from kubesim.controllers.program import Program
from kubesim.controllers.volume import host_path
from kubesim.defaults import STORAGE_ADDONS, STORAGE_PROVISIONER
from kubesim.kubelet import NodeConfig
from kubesim.runtime import ContainerRuntime, Disks
from kubesim.runtime.disks import locate
from kubesim.sim import Faults, Process, Simulation

(STORED_CLASS,) = map(default_storage_class, host_path.CLASS_OBJECTS)  # A direct write sets no defaults.
DEFAULT_STORAGE_OBJECTS = (STORED_CLASS, *host_path.PROVISIONER_PERMISSIONS, *host_path.SHARED_OBJECTS)
ACCOUNT = ClientCertificate(
    f"system:serviceaccount:{host_path.NAMESPACE}:{STORAGE_PROVISIONER}", ("system:serviceaccounts",)
)


class Cluster(Protocol):
    """What the storage needs of a `SimCluster`."""

    sim: Simulation
    faults: Faults
    trust: Trust
    observer: Observer
    nodes: tuple[NodeConfig, ...]
    runtimes: dict[str, ContainerRuntime]
    network_disks: Disks
    enabled_addons: list[str]

    @property
    def apiserver(self) -> ApiServer | None:
        """The API server that serves the users."""

    def add(self, name: str, make: Callable[[Client], Program]) -> None:
        """Installs and starts a process."""

    def client_for(self, name: str, credential: ClientCertificate, *, is_built_in: bool) -> Client:
        """Creates an API client."""


async def enable_default_storage(cluster: Cluster) -> None:
    """Stores the addons' objects in a cluster whose API server has started."""
    assert cluster.apiserver is not None, "the observer has synced"
    for obj in DEFAULT_STORAGE_OBJECTS:
        await write_missing(cluster.apiserver, resource_of(obj), obj)
    await finish_instant(cluster.observer)  # They belong to the boot, also if there is no node to wait for.
    share_storage(cluster, True)
    cluster.enabled_addons += STORAGE_ADDONS

    def on_change(change: Change) -> None:
        if change.resource is PERSISTENT_VOLUME_CLAIMS and is_waiting_for_a_claim(cluster):
            cluster.faults.addons.add(STORAGE_PROVISIONER)
            cluster.add(STORAGE_PROVISIONER, lambda _: make_provisioner(cluster))

    cluster.observer.listen(on_change, needs_heartbeats=False)


def is_waiting_for_a_claim(cluster: Cluster) -> bool:
    """Whether the provisioner is enabled, but has not started yet."""
    return STORAGE_PROVISIONER in cluster.enabled_addons and STORAGE_PROVISIONER not in cluster.faults.addons


def make_provisioner(cluster: Cluster) -> Program:
    """Creates the provisioner of the StorageClass `standard`."""
    client = cluster.client_for(STORAGE_PROVISIONER, ACCOUNT, is_built_in=True)
    directories = host_path.Directories(partial(_on_each_node, cluster))
    process = cluster.faults.find(STORAGE_PROVISIONER)
    assert isinstance(process, Process), "it is starting"
    return host_path.make_program(cluster.sim.on(process.host), client, cluster.trust, directories)


def _on_each_node(cluster: Cluster, path: str) -> list[tuple[Folder, str]]:
    return [locate(cluster.runtimes[node.name].written_files, cluster.network_disks, path) for node in cluster.nodes]


def share_storage(cluster: Cluster, on: bool) -> None:
    """Mounts a shared file system on all nodes, or discards it."""
    if on:
        cluster.network_disks.setdefault(host_path.FOLDER, {})
    else:
        cluster.network_disks.pop(host_path.FOLDER, None)
