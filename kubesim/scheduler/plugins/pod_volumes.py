"""Helpers for the volume plugins: a Pod's PersistentVolumeClaims (PVCs) and inline disks, and queueing hints for PVCs.

Upstream: k8s.io/component-helpers/storage/ephemeral and pkg/scheduler/framework/plugins/volumerestrictions.
"""

from typing import Any

import msgspec

from kubesim.api.views.core_storage import Volume
from kubesim.scheduler.pod_info import PodInfo


class MountedClaim(msgspec.Struct, frozen=True):
    """The name of a PVC. The PVC of a generic ephemeral volume must be owned by the Pod."""

    name: str
    is_ephemeral: bool


def claims_of(pod: PodInfo) -> list[MountedClaim]:
    """The PVCs that the Pod uses. The PVC of a generic ephemeral volume is named POD-VOLUME."""
    claims = []
    for volume in pod.pod.spec.volumes:
        if volume.persistent_volume_claim:
            claims.append(MountedClaim(volume.persistent_volume_claim.claim_name, False))
        elif volume.ephemeral:
            claims.append(MountedClaim(f"{pod.name}-{volume.name}", True))
    return claims


def uses_claim(pod: PodInfo, _old: Any, new: Any) -> bool:
    """A queueing hint: retries if the Pod uses this PVC."""
    return new.namespace == pod.namespace and any(claim.name == new.name for claim in claims_of(pod))


def uses_named_claim(pod: PodInfo, _old: Any, new: Any) -> bool:
    """A queueing hint: retries if the Pod uses this PVC, other than for an ephemeral volume."""
    return new.namespace == pod.namespace and MountedClaim(new.name, is_ephemeral=False) in claims_of(pod)


def uses_new_claim(pod: PodInfo, old: Any, new: Any) -> bool:
    """A queueing hint: retries if one of the Pod's PVCs was created."""
    return old is None and uses_claim(pod, old, new)


# These hints are false unless the Pod uses the PVC, so the scheduling queue does not call them for other Pods.
OWN_CLAIM_HINTS = (uses_claim, uses_named_claim, uses_new_claim)


def disk_of(volume: Volume) -> dict[str, Any] | None:
    """The volume's inline disk source, if it is of a type with restrictions on sharing."""
    return volume.gce_persistent_disk or volume.aws_elastic_block_store or volume.iscsi or volume.rbd


def has_restricted_volumes(pod: PodInfo) -> bool:
    """Whether the Pod has volumes that affect filtering. They are not part of a Pod's shape."""
    return any(volume.persistent_volume_claim or volume.ephemeral or disk_of(volume) for volume in pod.pod.spec.volumes)
