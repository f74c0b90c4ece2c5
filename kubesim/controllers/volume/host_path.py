"""minikube's default storage: the StorageClass `standard`, and a provisioner of hostPath volumes.

As in minikube, nothing ties a Pod to the node that has its volume's directory. The addon shared-storage mounts one file
system on all nodes at the parent of these directories, so that the data follows the Pod (ADR 43).

Upstream: minikube's deploy/addons/{storageclass,storage-provisioner} and pkg/storage.
"""

from collections.abc import Callable, Iterable

from kubesim.api.meta import field
from kubesim.api.stored import Object, Stored
from kubesim.api.tokens import Trust
from kubesim.client.client import Client
from kubesim.containers.environment import Folder
from kubesim.controllers.program import Program
from kubesim.controllers.volume.provisioner import Provisioner, VolumeType
from kubesim.defaults import SHARED_STORAGE, STORAGE_PROVISIONER
from kubesim.runtime.cri import WORLD_WRITABLE
from kubesim.runtime.disks import make_directory, remove_directory
from kubesim.sim import Simulation

PROVISIONER = "k8s.io/minikube-hostpath"
FOLDER = "/tmp/hostpath-provisioner"
SECONDS = 0.02
NAMESPACE = "kube-system"
LABELS = {"addonmanager.kubernetes.io/mode": "EnsureExists"}
RECONCILED = {"addonmanager.kubernetes.io/mode": "Reconcile"}
ACCOUNT = {"kind": "ServiceAccount", "name": STORAGE_PROVISIONER, "namespace": NAMESPACE}
RBAC = "rbac.authorization.k8s.io"

CLASS_OBJECTS: tuple[Object, ...] = (
    {
        "apiVersion": "storage.k8s.io/v1",
        "kind": "StorageClass",
        "metadata": {
            "name": "standard",
            "annotations": {"storageclass.kubernetes.io/is-default-class": "true"},
            "labels": LABELS,
        },
        "provisioner": PROVISIONER,
    },
)

SHARED_OBJECTS: tuple[Object, ...] = (
    {
        "apiVersion": "v1",
        "kind": "ConfigMap",
        "metadata": {"name": SHARED_STORAGE, "namespace": NAMESPACE},
        "data": {
            "path": FOLDER,
            "note": "All nodes mount one shared file system at this path. Any other hostPath is local to its node.",
        },
    },
)

PROVISIONER_PERMISSIONS: tuple[Object, ...] = (
    {
        "apiVersion": "v1",
        "kind": "ServiceAccount",
        "metadata": {"name": STORAGE_PROVISIONER, "namespace": NAMESPACE, "labels": RECONCILED},
    },
    {
        "apiVersion": f"{RBAC}/v1",
        "kind": "ClusterRoleBinding",
        "metadata": {"name": STORAGE_PROVISIONER, "labels": LABELS},
        "roleRef": {"apiGroup": RBAC, "kind": "ClusterRole", "name": "system:persistent-volume-provisioner"},
        "subjects": [ACCOUNT],
    },
)

PROVISIONER_OBJECTS: tuple[Object, ...] = (
    *PROVISIONER_PERMISSIONS,
    {
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": {
            "name": STORAGE_PROVISIONER,
            "namespace": NAMESPACE,
            "labels": {"integration-test": STORAGE_PROVISIONER, **RECONCILED},
        },
        "spec": {
            "serviceAccountName": STORAGE_PROVISIONER,
            "hostNetwork": True,
            "containers": [
                {
                    "name": STORAGE_PROVISIONER,
                    "image": "gcr.io/k8s-minikube/storage-provisioner:v5",
                    "command": ["/storage-provisioner"],
                    "imagePullPolicy": "IfNotPresent",
                    "volumeMounts": [{"mountPath": "/tmp", "name": "tmp"}],
                }
            ],
            "volumes": [{"name": "tmp", "hostPath": {"path": "/tmp", "type": "Directory"}}],
        },
    },
)


class Directories:
    """Creates and removes the directories of volumes. `locate` finds a host path on each node, the first node first."""

    def __init__(self, locate: Callable[[str], list[tuple[Folder, str]]]) -> None:
        self._locate = locate

    def create(self, volume: Object, others: Iterable[Stored]) -> None:
        """Creates an empty directory on the first node. The data of a retained volume at the same path is kept."""
        path = volume["spec"]["hostPath"]["path"]
        if not any(field(each, "spec.persistentVolumeReclaimPolicy") == "Retain" for each in _at(path, others)):
            self._remove(path)
        for folder, inside in self._locate(path)[:1]:
            make_directory(folder, inside, WORLD_WRITABLE)

    def delete(self, volume: Object, others: Iterable[Stored]) -> None:
        """Removes the directory, unless the volume of a newer PVC with the same name uses it."""
        path = field(volume, "spec.hostPath.path")
        if path and not _at(path, others):
            self._remove(path)

    def _remove(self, path: str) -> None:
        for folder, inside in self._locate(path):
            remove_directory(folder, inside)


def _at(path: str, volumes: Iterable[Stored]) -> list[Object]:
    return [each.object for each in volumes if (each.object["spec"].get("hostPath") or {}).get("path") == path]


def make_program(sim: Simulation, client: Client, trust: Trust, directories: Directories) -> Program:
    """Creates the provisioner, with its own identity."""
    identity = sim.chance.uid()
    kind = VolumeType(
        PROVISIONER,
        SECONDS,
        folder_of,
        lambda _claim: {"hostPathProvisionerIdentity": identity},
        create_storage=directories.create,
        delete_storage=directories.delete,
    )
    source = f"{PROVISIONER}_minikube_{identity}"
    return Program(sim, client, trust, [(lambda context: Provisioner(context, kind), source)])


def folder_of(claim: Object) -> Object:
    """The host directory for a PersistentVolumeClaim."""
    metadata = claim["metadata"]
    return {"hostPath": {"path": f"{FOLDER}/{metadata['namespace']}/{metadata['name']}", "type": ""}}
