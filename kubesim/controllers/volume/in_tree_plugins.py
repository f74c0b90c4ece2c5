"""What remains of the volume plugins that are built into the controller manager. Their names begin with kubernetes.io/.

CSI drivers have replaced the plugins of cloud providers. Only hostPath and NFS remain, and neither provisions volumes.
Upstream: pkg/volume/plugins.go, pkg/volume/hostpath and k8s.io/csi-translation-lib.
"""

import re

from kubesim.api.stored import Stored
from kubesim.api.views import PersistentVolume

CSI_DRIVER_OF_PLUGIN = {
    "kubernetes.io/aws-ebs": "ebs.csi.aws.com",
    "kubernetes.io/azure-disk": "disk.csi.azure.com",
    "kubernetes.io/azure-file": "file.csi.azure.com",
    "kubernetes.io/cinder": "cinder.csi.openstack.org",
    "kubernetes.io/gce-pd": "pd.csi.storage.gke.io",
    "kubernetes.io/portworx-volume": "pxd.portworx.com",
    "kubernetes.io/vsphere-volume": "csi.vsphere.vmware.com",
}
DELETABLE_HOST_PATH = re.compile("/tmp/.+")  # It may match anywhere in the path.


def provisioning_error(provisioner: str) -> str:
    """Returns why a StorageClass cannot provision volumes, or "" if an external provisioner is responsible."""
    if provisioner in CSI_DRIVER_OF_PLUGIN or not provisioner.startswith("kubernetes.io/"):
        return ""
    if provisioner == "kubernetes.io/host-path":
        return f'Failed to create provisioner: provisioning in volume plugin "{provisioner}" is disabled'
    if provisioner == "kubernetes.io/nfs":
        return "no provisionable volume plugin matched"
    return f"no volume plugin matched name: {provisioner}"


def deletion_error(volume: Stored) -> str:
    """Returns why no plugin can delete a volume, or "" if one can."""
    host_path = volume.view(PersistentVolume).spec.host_path
    if host_path is None:
        plugin = "deletable volume plugin" if "nfs" in volume.object["spec"] else "volume plugin"
        return f'error getting deleter volume plugin for volume "{volume.name}": no {plugin} matched'
    if not DELETABLE_HOST_PATH.search(host_path.path):
        return f"host_path deleter only supports /tmp/.+ but received provided {host_path.path}"
    return ""
