"""Pure functions that decide which nodes a volume is attached to and detached from.

The controller requests an attachment by creating a VolumeAttachment, and the CSI driver's attacher performs it. A
volume that only one node can use is attached to a new node only after it has been detached from the old one. Until
then, the Pods get a FailedAttachVolume Event.
Upstream: pkg/controller/volume/attachdetach/{reconciler,cache}, and getAttachmentName in
pkg/volume/csi/csi_attacher.go.
"""

import hashlib
from collections.abc import Mapping, Sequence

import msgspec

from kubesim.api.meta import field
from kubesim.api.stored import Stored
from kubesim.api.views import Node, PersistentVolume, VolumeAttachment
from kubesim.controllers.blockers import blocker_names
from kubesim.controllers.taints import OUT_OF_SERVICE, is_node_ready
from kubesim.sim import Decision, Effect, Rule

FORCE_DETACH_SECONDS = 360.0  # ReconcilerMaxWaitForUnmountDuration
NAME_PREFIX = "csi-"
MULTI_NODE_ACCESS_MODES = ("ReadWriteMany", "ReadOnlyMany")
ALREADY_EXCLUSIVE = (
    "Volume is already exclusively attached to one node, waiting on detach before it can be attached to another node"
)


class AttachDetachPlan(msgspec.Struct, frozen=True):
    """The nodes to attach a volume to, the attachments to delete, and the nodes blocked by another attachment."""

    attach: Sequence[str]
    detach: Sequence[Stored]
    blocked: Sequence[str]
    decisions: Mapping[str, Decision]  # By node name.
    requeue_seconds: float | None = None


def attachment_name(handle: str, driver: str, node: str) -> str:
    """Returns the name of the VolumeAttachment for a volume and a node."""
    return NAME_PREFIX + hashlib.sha256(f"{handle}{driver}{node}".encode()).hexdigest()


def unique_name(volume: Stored) -> str:
    """Returns the name of a CSI volume in a node's status."""
    source = volume.view(PersistentVolume).spec.csi
    assert source is not None, "only volumes of CSI drivers are attached"
    return f"kubernetes.io/csi/{source.driver}^{source.volume_handle}"


def attachment_for(unique: str, node: str) -> str:
    """Returns the name of the VolumeAttachment for a `unique_name`, even if its PersistentVolume has been deleted."""
    driver, _, handle = unique.removeprefix("kubernetes.io/csi/").partition("^")
    return attachment_name(handle, driver, node)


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
    decisions: dict[str, Decision] = {}
    for attachment in attachments:
        node_name = node_of(attachment)
        if node_name in desired or attachment.metadata.deletion_timestamp:
            decisions[node_name] = decide_attachment(volume, attachment)
            continue
        decision = decide_detach(volume, node_name, nodes.get(node_name), unneeded_seconds.get(node_name, 0.0))
        decisions[node_name] = decision
        if decision.rule.effect is Effect.ACTS:
            detach.append(attachment)
        else:
            delays.append(decision.wait_seconds or float("inf"))
    attached_nodes = [node_of(attachment) for attachment in attachments]
    attach: list[str] = []
    blocked: list[str] = []
    for node_name in sorted(desired):
        if node_name in attached_nodes:
            continue
        other_nodes = [name for name in (*attached_nodes, *attach) if name != node_name]
        if other_nodes and not is_multi_attach_allowed(volume):
            blocked.append(node_name)
            users = [pod for name in other_nodes for pod in desired.get(name, ())]
            decisions[node_name] = MULTI_ATTACH(
                volume=volume.name, node=node_name, attached_to=other_nodes[0], waits_for=blocker_names(users)
            )
        else:
            attach.append(node_name)
            decisions[node_name] = ATTACH(volume=volume.name, node=node_name)
    return AttachDetachPlan(attach, detach, blocked, decisions, min(delays, default=None))


def decide_attachment(volume: Stored, attachment: Stored) -> Decision:
    """Returns the state of a VolumeAttachment that is still needed or is already being deleted."""
    view = attachment.view(VolumeAttachment)
    node = view.spec.node_name
    driver = field(attachment.object, "spec.attacher")
    if attachment.metadata.deletion_timestamp:
        return DETACHING(volume=volume.name, node=node, driver=driver)
    if view.status.attached:
        return ATTACHED(volume=volume.name, node=node)
    if view.status.attach_error is not None:
        return ATTACH_FAILED(volume=volume.name, node=node, error=view.status.attach_error.message)
    return ATTACHING(volume=volume.name, node=node, driver=driver)


def decide_detach(volume: Stored, name: str, node: Stored | None, unneeded_seconds: float) -> Decision:
    """Decides whether a volume that no Pod on the node `name` needs can be detached now.

    A ready node has to unmount the volume first. On a node that is not ready or was deleted, the volume is
    force-detached after six minutes. There is no wait if the node has the out-of-service taint.
    """
    if node is None or unique_name(volume) not in node.view(Node).status.volumes_in_use:
        return DETACH(volume=volume.name, node=name)
    if any(taint.key == OUT_OF_SERVICE for taint in node.view(Node).spec.taints):
        return DETACH_OUT_OF_SERVICE(volume=volume.name, node=name)
    if is_node_ready(node.view(Node)):
        return STILL_MOUNTED(volume=volume.name, node=name)
    left = FORCE_DETACH_SECONDS - unneeded_seconds
    if left <= 0:
        return FORCE_DETACH(volume=volume.name, node=name, seconds=FORCE_DETACH_SECONDS)
    return UNMOUNT_TIMEOUT(volume=volume.name, node=name, wait_seconds=left, waits_for=[f"Node {name}"])


def node_of(attachment: Stored) -> str:
    """Returns the name of a VolumeAttachment's node."""
    return attachment.view(VolumeAttachment).spec.node_name


def multi_attach_message(volume: str, pod: Stored, others: Sequence[Stored]) -> str:
    """Returns the message of the Event. Pods in other namespaces are counted but not named."""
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
    return f'Waiting for detach for volume "{volume}" {message}'


# These decisions are recorded about the PersistentVolume, and those that make a Pod wait about the Pod too.
ATTACH = Rule(
    "attach-detach.attach",
    Effect.ACTS,
    brief="a Pod on {node} needs the volume",
    text="The attach/detach controller requested that volume {volume} be attached to Node {node}, because a Pod "
    "there uses it.",
)
ATTACHING = Rule(
    "attach-detach.attaching",
    Effect.WAITS,
    brief="waiting for the CSI driver to attach to {node}",
    text="The attach/detach controller waits for the CSI driver {driver} to attach volume {volume} to Node {node}.",
    remedy="If this takes long, check that the driver's attacher is running.",
)
ATTACH_FAILED = Rule(
    "attach-detach.attach-failed",
    Effect.WAITS,
    brief="attaching to {node} failed",
    text="The CSI driver could not attach volume {volume} to Node {node}: {error}",
    remedy="Fix that error, or run the Pod on another node.",
)
ATTACHED = Rule(
    "attach-detach.attached",
    Effect.SETTLED,
    brief="attached to {node}",
    text="Volume {volume} is attached to Node {node}, where a Pod uses it.",
)
MULTI_ATTACH = Rule(
    "attach-detach.multi-attach",
    Effect.WAITS,
    brief="waiting for detach: still attached to {attached_to}",
    text="Volume {volume} cannot be attached to Node {node}, because its access mode allows only one node, and it "
    "is attached to Node {attached_to}.",
    remedy="The volume is detached after the Pods on Node {attached_to} that use it are gone. For a Deployment, use "
    "the Recreate strategy; to share a volume between nodes, use ReadWriteMany.",
    controlled_by="spec.accessModes",
)
STILL_MOUNTED = Rule(
    "attach-detach.still-mounted",
    Effect.WAITS,
    brief="waiting for the kubelet of {node} to unmount",
    text="Volume {volume} stays attached to Node {node}, although no Pod there needs it, because the kubelet still "
    "reports it as mounted.",
    remedy="The kubelet unmounts the volume and removes it from the node's `status.volumesInUse`.",
)
UNMOUNT_TIMEOUT = Rule(
    "attach-detach.unmount-timeout",
    Effect.WAITS,
    brief="{node} is not ready: forced detach in {wait}",
    text="Volume {volume} stays attached to Node {node}, which is not ready and has not confirmed the unmount. The "
    "attach/detach controller forces the detach in {wait}.",
    remedy="If Node {node} is certainly powered off, the taint node.kubernetes.io/out-of-service detaches the volume "
    "at once. Deleting the Node does not shorten the wait.",
)
DETACH = Rule(
    "attach-detach.detach",
    Effect.ACTS,
    brief="no Pod on {node} uses the volume any more",
    text="The attach/detach controller detached volume {volume} from Node {node}, because no Pod there needed it "
    "and no kubelet reported it as mounted.",
)
DETACH_OUT_OF_SERVICE = Rule(
    "attach-detach.out-of-service",
    Effect.ACTS,
    brief="detached by force: {node} is out of service",
    text="The attach/detach controller detached volume {volume} from Node {node} without waiting for the unmount, "
    "because the node had the taint node.kubernetes.io/out-of-service.",
)
FORCE_DETACH = Rule(
    "attach-detach.force-detach",
    Effect.ACTS,
    brief="detached by force: no unmount was confirmed in {seconds:duration}",
    text="The attach/detach controller forced the detach of volume {volume} from Node {node}, because the node was "
    "not ready and had not confirmed the unmount within {seconds:duration}.",
)
DETACHING = Rule(
    "attach-detach.detaching",
    Effect.WAITS,
    brief="waiting for the CSI driver to detach from {node}",
    text="The attach/detach controller waits for the CSI driver {driver} to detach volume {volume} from Node {node}.",
    remedy="If this takes long, check that the driver's attacher is running.",
)
NOT_NEEDED = Rule(
    "attach-detach.not-needed",
    Effect.SETTLED,
    brief="nothing to attach or detach on {node}",
    text="The attach/detach controller has no pending operation for volume {volume} on Node {node}.",
)
