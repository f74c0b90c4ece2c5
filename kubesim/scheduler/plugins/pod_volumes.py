"""Helpers for the volume plugins: a Pod's PersistentVolumeClaims (PVCs) and inline disks.

Upstream: k8s.io/component-helpers/storage/ephemeral and pkg/scheduler/framework/plugins/volumerestrictions.
"""

from __future__ import annotations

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


def disk_of(volume: Volume) -> dict[str, Any] | None:
    """The volume's inline disk source, if it is of a type with restrictions on sharing."""
    return volume.gce_persistent_disk or volume.aws_elastic_block_store or volume.iscsi or volume.rbd


def has_restricted_volumes(pod: PodInfo) -> bool:
    """Whether the Pod has volumes that affect scheduling. Volumes are not part of a Pod's shape."""
    return any(volume.persistent_volume_claim or volume.ephemeral or disk_of(volume) for volume in pod.pod.spec.volumes)
