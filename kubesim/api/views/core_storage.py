"""PersistentVolumes and PersistentVolumeClaims.

Upstream: k8s.io/api/core/v1/types.go.
"""

from typing import Any

from msgspec import field

from kubesim.api.views.base import Quantity, View
from kubesim.api.views.core_affinity import NodeSelector
from kubesim.api.views.core_config import ObjectReference
from kubesim.api.views.meta import ApiObject, LabelSelector


class PersistentVolumeClaimSpec(View, frozen=True):
    """The requested storage."""

    access_modes: tuple[str, ...] = ()
    resources: dict[str, Any] | None = None
    selector: LabelSelector | None = None
    storage_class_name: str | None = None
    volume_attributes_class_name: str = ""
    volume_name: str = ""


class ModifyVolumeStatus(View, frozen=True):
    """The class that the volume is being modified to."""

    target_volume_attributes_class_name: str = ""


class PersistentVolumeClaimStatus(View, frozen=True):
    """The phase of a claim, and the storage that is bound to it."""

    capacity: dict[str, Quantity] = field(default_factory=dict)
    current_volume_attributes_class_name: str = ""
    modify_volume_status: ModifyVolumeStatus | None = None
    phase: str = ""


class PersistentVolumeClaim(ApiObject, frozen=True):
    """A request for storage."""

    spec: PersistentVolumeClaimSpec = PersistentVolumeClaimSpec()
    status: PersistentVolumeClaimStatus = PersistentVolumeClaimStatus()


class VolumeNodeAffinity(View, frozen=True):
    """The nodes from which a volume can be accessed."""

    required: NodeSelector | None = None


class CSIPersistentVolumeSource(View, frozen=True):
    """A volume of a CSI driver."""

    driver: str = ""
    volume_handle: str = ""


class HostPathVolumeSource(View, frozen=True):
    """A directory on a node."""

    path: str = ""


class PersistentVolumeSpec(View, frozen=True):
    """The specification of a PersistentVolume."""

    access_modes: tuple[str, ...] = ()
    capacity: dict[str, Quantity] = field(default_factory=dict)
    claim_ref: ObjectReference | None = None
    csi: CSIPersistentVolumeSource | None = None
    host_path: HostPathVolumeSource | None = None
    node_affinity: VolumeNodeAffinity | None = None
    persistent_volume_reclaim_policy: str = ""
    storage_class_name: str = ""
    volume_attributes_class_name: str = ""


class PersistentVolumeStatus(View, frozen=True):
    """The phase of a PersistentVolume."""

    phase: str = ""


class PersistentVolume(ApiObject, frozen=True):
    """A piece of storage that a claim can be bound to."""

    spec: PersistentVolumeSpec = PersistentVolumeSpec()
    status: PersistentVolumeStatus = PersistentVolumeStatus()


# Pod volumes: the sources whose fields the kubelet or the scheduler reads.
#
# Other sources, such as cloud disks, have no view.
# Upstream: k8s.io/api/core/v1/types.go.


class PersistentVolumeClaimVolumeSource(View, frozen=True):
    """The name of a claim in the Pod's namespace."""

    claim_name: str = ""


class Volume(View, frozen=True):
    """A name and one source. The sources without a view are dicts with wire names."""

    name: str = ""
    aws_elastic_block_store: dict[str, Any] | None = None
    config_map: dict[str, Any] | None = None
    csi: dict[str, Any] | None = None
    downward_api: dict[str, Any] | None = None
    empty_dir: dict[str, Any] | None = None
    ephemeral: dict[str, Any] | None = None
    gce_persistent_disk: dict[str, Any] | None = None
    host_path: dict[str, Any] | None = None
    image: dict[str, Any] | None = None
    iscsi: dict[str, Any] | None = None
    nfs: dict[str, Any] | None = None
    persistent_volume_claim: PersistentVolumeClaimVolumeSource | None = None
    projected: dict[str, Any] | None = None
    rbd: dict[str, Any] | None = None
    secret: dict[str, Any] | None = None
