"""Pure functions that decide which nodes a volume is attached to and detached from.

The controller requests an attachment by creating a VolumeAttachment, and the CSI driver's attacher performs it. A
volume that only one node can use is attached to a new node only after it has been detached from the old one. Until
then, the Pods get a Multi-Attach error Event.
Upstream: pkg/controller/volume/attachdetach/{reconciler,cache}, and getAttachmentName in
pkg/volume/csi/csi_attacher.go.
"""

from __future__ import annotations

import hashlib
from collections.abc import Mapping, Sequence

import msgspec

from kubesim.api.stored import Stored
from kubesim.api.views import Node, PersistentVolume, VolumeAttachment
from kubesim.controllers.taints import OUT_OF_SERVICE, is_node_ready

FORCE_DETACH_SECONDS = 360.0  # ReconcilerMaxWaitForUnmountDuration
NAME_PREFIX = "csi-"
MULTI_NODE_ACCESS_MODES = ("ReadWriteMany", "ReadOnlyMany")
ALREADY_EXCLUSIVE = "Volume is already exclusively attached to one node and can't be attached to another"


class AttachDetachPlan(msgspec.Struct, frozen=True):
    """The nodes to attach a volume to, the attachments to delete, and the nodes blocked by another attachment."""

    attach: Sequence[str]
    detach: Sequence[Stored]
    blocked: Sequence[str]
    requeue_seconds: float | None = None


def attachment_name(handle: str, driver: str, node: str) -> str:
    """Returns the name of the VolumeAttachment for a volume and a node."""
    return NAME_PREFIX + hashlib.sha256(f"{handle}{driver}{node}".encode()).hexdigest()


def unique_name(volume: Stored) -> str:
    """Returns the name of a CSI volume in a node's status."""
    source = volume.view(PersistentVolume).spec.csi
    assert source is not None, "only volumes of CSI drivers are attached"
    return f"kubernetes.io/csi/{source.driver}^{source.volume_handle}"


def is_multi_attach_allowed(volume: Stored) -> bool:
    """Whether the volume can be attached to several nodes at once. This is assumed if it has no access modes."""
    modes = volume.view(PersistentVolume).spec.access_modes
    return not modes or any(mode in MULTI_NODE_ACCESS_MODES for mode in modes)


def plan_volume(
    volume: Stored,
    desired: Mapping[str, Sequence[Stored]],
    attachments: Sequence[Stored],
    nodes: Mapping[str, Stored | None],
    unneeded_seconds: Mapping[str, float],
) -> AttachDetachPlan:
    """Plans the detach and attach operations for one volume.

    `unneeded_seconds` holds, for each node, how long no Pod on it has needed the volume.
    """
    detach: list[Stored] = []
    delays: list[float] = []
    for attachment in attachments:
        node_name = node_of(attachment)
        if node_name in desired or attachment.metadata.deletion_timestamp:
            continue
        left = seconds_to_detach(volume, nodes.get(node_name), unneeded_seconds.get(node_name, 0.0))
        if left <= 0:
            detach.append(attachment)
        else:
            delays.append(left)
    attached_nodes = [node_of(attachment) for attachment in attachments]
    attach: list[str] = []
    blocked: list[str] = []
    for node_name in sorted(desired):
        if node_name in attached_nodes:
            continue
        other_nodes = [name for name in (*attached_nodes, *attach) if name != node_name]
        if other_nodes and not is_multi_attach_allowed(volume):
            blocked.append(node_name)
        else:
            attach.append(node_name)
    return AttachDetachPlan(attach, detach, blocked, min(delays, default=None))


def seconds_to_detach(volume: Stored, node: Stored | None, unneeded_seconds: float) -> float:
    """Returns the time until a volume can be detached from a node.

    A ready node has to unmount the volume first. On a node that is not ready, the volume is force-detached after six
    minutes. There is no wait if the node is deleted or has the out-of-service taint.
    """
    if node is None or unique_name(volume) not in node.view(Node).status.volumes_in_use:
        return 0.0
    if any(taint.key == OUT_OF_SERVICE for taint in node.view(Node).spec.taints):
        return 0.0
    if is_node_ready(node.view(Node)):
        return float("inf")
    return FORCE_DETACH_SECONDS - unneeded_seconds


def node_of(attachment: Stored) -> str:
    """Returns the name of a VolumeAttachment's node."""
    return attachment.view(VolumeAttachment).spec.node_name


def multi_attach_message(volume: str, pod: Stored, others: Sequence[Stored]) -> str:
    """Returns the Multi-Attach error message. Pods in other namespaces are counted but not named."""
    local_names = [other.name for other in others if other.namespace == pod.namespace]
    other_namespace_count = len(others) - len(local_names)
    if local_names:
        message = f"Volume is already used by pod(s) {', '.join(local_names)}"
        if other_namespace_count:
            message += f" and {other_namespace_count} pod(s) in different namespaces"
    elif other_namespace_count:
        message = f"Volume is already used by {other_namespace_count} pod(s) in different namespaces"
    else:
        message = ALREADY_EXCLUSIVE
    return f'Multi-Attach error for volume "{volume}" {message}'
