"""The PersistentVolumes of a replay, and minikube's hostPath provisioner, which replaces kubesim's."""

from collections.abc import Callable, Collection

from kubesim.api.errors import ApiError, ForbiddenError, NotFoundError, TransportError
from kubesim.api.meta import field
from kubesim.api.resources import PERSISTENT_VOLUMES, STORAGE_CLASSES
from kubesim.api.stored import Object
from kubesim.client.client import Client
from kubesim.compare.real_cluster.errors import RealClusterError
from kubesim.compare.real_cluster.progress import DELETING
from kubesim.defaults import STORAGE_CLASS, STORAGE_PROVISIONER

REPLACED_ADDONS = (STORAGE_CLASS, STORAGE_PROVISIONER, "network-disk")
STANDARD = "standard"
HOST_PATH = "k8s.io/minikube-hostpath"
# By the field and the value that they replace.
HOST_PATH_VALUES = {("storageClassName", "network-disk"): STANDARD, ("provisioner", "disk.csi.kubesim.dev"): HOST_PATH}


async def storage_needed(client: Client) -> list[str]:
    """Says how to get minikube's StorageClass, unless the cluster has it."""
    try:
        classes = (await client.list(STORAGE_CLASSES)).items
    except (ApiError, TransportError) as error:
        raise RealClusterError(f"the StorageClasses of the cluster cannot be read: {error}") from None
    if any(each.name == STANDARD and each.object["provisioner"] == HOST_PATH for each in classes):
        return []
    return ["needs minikube's StorageClass standard; enable its addons default-storageclass and storage-provisioner"]


def provisioned_for(volume: Object) -> str:
    """The namespace of the PVC for which a provisioner has created a PersistentVolume; "" for any other object."""
    if volume["metadata"]["name"] != f"pvc-{field(volume, 'spec.claimRef.uid')}":
        return ""
    return str(field(volume, "spec.claimRef.namespace"))


async def reclaim_volumes(client: Client, namespaces: Collection[str], tell: Callable[[str], None]) -> None:
    """Lets the provisioner delete the volumes that it created for these namespaces, even with the policy Retain."""
    try:
        volumes = (await client.list(PERSISTENT_VOLUMES)).items
    except ForbiddenError:
        return  # A replay does not require this permission.
    for volume in volumes:
        is_ours = provisioned_for(volume.object) in namespaces
        if is_ours and field(volume.object, "spec.persistentVolumeReclaimPolicy") == "Retain":
            tell(f"{DELETING} persistentvolume {volume.name}")
            patch = {"spec": {"persistentVolumeReclaimPolicy": "Delete"}}
            try:
                await client.merge_patch(PERSISTENT_VOLUMES, volume.name, patch)
            except NotFoundError:
                continue
            except ForbiddenError as error:
                tell(f"clean up: ask an administrator to delete persistentvolume {volume.name}: {error}")
