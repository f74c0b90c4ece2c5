"""Attaches volumes to the nodes whose Pods use them, and detaches unused ones.

Each sync of a PersistentVolume compares the Pods that use its claim with the VolumeAttachments that exist
(`attach_detach_plan`). The kubelet reads in its node's `status.volumesAttached` which volumes are attached, and writes
into `status.volumesInUse` which it has mounted; those are not detached from a ready node.
Upstream: pkg/controller/volume/attachdetach. Left out: the loop of 100 ms (this one acts when something changes),
in-tree plugins that attach by themselves, and the back-off of single operations.
"""

from __future__ import annotations

import hashlib
from collections.abc import Mapping, Sequence

import msgspec

from kubesim.api.errors import AlreadyExistsError, NotFoundError
from kubesim.api.resources import (
    CSI_DRIVERS,
    NODES,
    PERSISTENT_VOLUME_CLAIMS,
    PERSISTENT_VOLUMES,
    VOLUME_ATTACHMENTS,
)
from kubesim.api.stored import Stored
from kubesim.api.views import CSIDriver, Node, PersistentVolume, PersistentVolumeClaim, Pod, VolumeAttachment
from kubesim.controllers.controller import Controller, ControllerContext
from kubesim.controllers.pods import is_pod_terminal, node_name
from kubesim.controllers.taints import OUT_OF_SERVICE, is_node_ready
from kubesim.controllers.volume.protection_controllers import CLAIM_INDEX, claims_of, pods_by_claim

VOLUME_INDEX = "spec.source.persistentVolumeName"
ATTACHMENT_NODE_INDEX = "spec.nodeName"


class AttachDetachController(Controller):
    """The queue holds names of PersistentVolumes."""

    name = "persistentvolume-attach-detach-controller"
    service_account = "attachdetach-controller"
    event_source = "attachdetach-controller"

    def __init__(self, context: ControllerContext) -> None:
        super().__init__(context)
        self._volumes = self.informers.of(PERSISTENT_VOLUMES)
        self._claims = self.informers.of(PERSISTENT_VOLUME_CLAIMS)
        self._drivers = self.informers.of(CSI_DRIVERS)
        self._nodes = self.informers.of(NODES)
        self._pods = pods_by_claim(self.informers)
        self._attachments = self.informers.of(VOLUME_ATTACHMENTS)
        self._unwanted_since: dict[str, dict[str, float]] = {}  # Volume → node → since when no Pod wants it there.
        self._told: dict[tuple[str, str], None] = {}  # (volume, node) with an event that its Pods wait.
        self._reported: dict[tuple[str, str], None] = {}  # (volume, node) with an event that it is attached.
        self._attachments.add_index(VOLUME_INDEX, lambda one: (volume_of(one),))
        self._attachments.add_index(ATTACHMENT_NODE_INDEX, lambda one: (node_of(one),))
        self._pods.add_handler(on_add=self._pod_seen, on_update=self._pod_updated, on_delete=self._pod_seen)
        self._volumes.add_handler(on_add=self._volume_seen, on_update=lambda _, new: self._volume_seen(new))
        self._claims.add_handler(on_update=lambda _, new: self._claim_seen(new))
        self._drivers.add_handler(on_add=self._driver_seen)
        self._attachments.add_handler(
            on_add=self._attachment_seen, on_update=self._attachment_updated, on_delete=self._attachment_seen
        )
        self._nodes.add_handler(on_update=self._node_updated, on_delete=self._node_seen)

    # -- one sync -------------------------------------------------------------------------------------

    async def reconcile(self, key: str) -> None:
        """Attaches and detaches one volume."""
        volume = self._volumes.get(key)
        if volume is None or not self._is_attachable(volume):
            for attachment in self._made_for(key):
                await self._detach(key, attachment)
            return
        wanted = self._wanted(volume)
        attachments = self._made_for(key)
        places = {node_of(attachment) for attachment in attachments}
        self._note_unwanted(key, [name for name in sorted(places) if name not in wanted])
        now = self.sim.clock.now()
        since = self._unwanted_since.get(key, {})
        unwanted = {name: now - since.get(name, now) for name in sorted(places)}
        nodes = {name: self._nodes.get(name) for name in sorted(places)}
        plan = plan_volume(volume, wanted, attachments, nodes, unwanted)
        for attachment in plan.detach:
            await self._report(node_of(attachment), without=unique_name(volume))
            await self._detach(key, attachment)
        for node in plan.blocked:
            self._record_blocked(volume, node, wanted)
        for node in plan.attach:
            await self._attach(volume, node)
        for attachment in attachments:
            await self._note_attached(volume, attachment, wanted)
        if plan.look_again_seconds is not None and plan.look_again_seconds != float("inf"):
            self.queue.add_after(key, plan.look_again_seconds)

    def _made_for(self, key: str) -> list[Stored]:
        """The attachments of a volume that this controller has made: it leaves those alone that others make."""
        found = [each for each in self._attachments.by_index(VOLUME_INDEX, key) if each.name.startswith(NAME_PREFIX)]
        return sorted(found, key=lambda one: one.name)

    def _wanted(self, volume: Stored) -> dict[str, list[Stored]]:
        """The Pods that use the volume, by their node."""
        wanted: dict[str, list[Stored]] = {}
        reference = volume.view(PersistentVolume).spec.claim_ref
        key = f"{reference.namespace}/{reference.name}" if reference else ""
        claim = self._claims.get(key)
        if claim is None or claim.view(PersistentVolumeClaim).spec.volume_name != volume.name:
            return wanted
        for pod in sorted(self._pods.by_index(CLAIM_INDEX, key), key=lambda one: one.name):
            if node_name(pod) and not is_pod_terminal(pod.view(Pod)):
                wanted.setdefault(node_name(pod), []).append(pod)
        return wanted

    def _note_unwanted(self, key: str, unwanted: list[str]) -> None:
        known = self._unwanted_since.pop(key, {})
        now = self.sim.clock.now()
        if unwanted:
            self._unwanted_since[key] = {node: known.get(node, now) for node in unwanted}

    async def _attach(self, volume: Stored, node: str) -> None:
        source = volume.view(PersistentVolume).spec.csi
        assert source is not None, "only volumes of CSI drivers are attached"
        name = attachment_name(source.volume_handle, source.driver, node)
        spec = {"attacher": source.driver, "nodeName": node, "source": {"persistentVolumeName": volume.name}}
        made = {"apiVersion": "storage.k8s.io/v1", "kind": "VolumeAttachment", "metadata": {"name": name}, "spec": spec}
        self._told.pop((volume.name, node), None)
        try:
            await self.client.create(VOLUME_ATTACHMENTS, made)
        except AlreadyExistsError:
            return  # The cache is behind.

    async def _detach(self, key: str, attachment: Stored) -> None:
        self._reported.pop((key, node_of(attachment)), None)
        if attachment.metadata.deletion_timestamp:
            return
        try:
            await self.client.delete(VOLUME_ATTACHMENTS, attachment.name)
        except NotFoundError:
            return

    async def _note_attached(self, volume: Stored, attachment: Stored, wanted: dict[str, list[Stored]]) -> None:
        """Reports the result of an attachment in the node's status and in events of its Pods."""
        name = volume.name
        node = node_of(attachment)
        status = attachment.view(VolumeAttachment).status
        if node not in wanted or attachment.metadata.deletion_timestamp:
            return
        if status.attached:
            await self._report(node, with_=unique_name(volume))
            if (name, node) not in self._reported:
                self._reported[name, node] = None
                words = f'AttachVolume.Attach succeeded for volume "{name}" '
                for pod in wanted[node]:
                    self.recorder.event(pod, "Normal", "SuccessfulAttachVolume", words)
        elif status.attach_error is not None:
            words = f'AttachVolume.Attach failed for volume "{name}" : {status.attach_error.message}'
            for pod in wanted[node]:
                self.recorder.event(pod, "Warning", "FailedAttachVolume", words)

    def _record_blocked(self, volume: Stored, node: str, wanted: dict[str, list[Stored]]) -> None:
        if (volume.name, node) in self._told:
            return
        self._told[volume.name, node] = None
        others = [pod for name in sorted(wanted) if name != node for pod in wanted[name]]
        for pod in wanted[node]:
            self.recorder.event(pod, "Warning", "FailedAttachVolume", multi_attach_words(volume.name, pod, others))

    async def _report(self, node_name: str, *, with_: str = "", without: str = "") -> None:
        """Adds a volume to `status.volumesAttached` of a node, or removes one."""
        node = self._nodes.get(node_name)
        if node is None:
            return
        attached = (node.object.get("status") or {}).get("volumesAttached") or []
        changed = [each for each in attached if each["name"] != (with_ or without)]
        if with_:
            changed.append({"name": with_, "devicePath": ""})
        if len(changed) == len(attached):
            return
        patch = {"status": {"volumesAttached": sorted(changed, key=lambda each: str(each["name"])) or None}}
        try:
            await self.client.patch(NODES, node_name, patch, subresource="status")
        except NotFoundError:
            return

    def _is_attachable(self, volume: Stored) -> bool:
        source = volume.view(PersistentVolume).spec.csi
        driver = self._drivers.get(source.driver) if source else None
        return driver is not None and driver.view(CSIDriver).spec.attach_required is not False

    # -- informer handlers ----------------------------------------------------------------------------

    def _pod_seen(self, pod: Stored) -> None:
        if not node_name(pod):
            return
        for key in claims_of(pod):
            claim = self._claims.get(key)
            if claim is not None:
                self._claim_seen(claim)

    def _pod_updated(self, old: Stored, pod: Stored) -> None:
        before = old.view(Pod)
        after = pod.view(Pod)
        if not after.spec.volumes:
            return
        if not before.spec.node_name or is_pod_terminal(before) != is_pod_terminal(after):
            self._pod_seen(pod)

    def _claim_seen(self, claim: Stored) -> None:
        if name := claim.view(PersistentVolumeClaim).spec.volume_name:
            self._enqueue_volume(name)

    def _volume_seen(self, volume: Stored) -> None:
        self._enqueue_volume(volume.name)

    def _enqueue_volume(self, name: str) -> None:
        volume = self._volumes.get(name)
        if volume is not None and volume.view(PersistentVolume).spec.csi:
            self.queue.add(name)

    def _driver_seen(self, driver: Stored) -> None:
        for volume in self._volumes.list():
            source = volume.view(PersistentVolume).spec.csi
            if source is not None and source.driver == driver.name:
                self.enqueue(volume)

    def _attachment_seen(self, attachment: Stored) -> None:
        self.queue.add(volume_of(attachment))

    def _attachment_updated(self, _: Stored, attachment: Stored) -> None:
        self._attachment_seen(attachment)

    def _node_updated(self, old: Stored, node: Stored) -> None:
        before = old.view(Node)
        after = node.view(Node)
        if (
            before.status.volumes_in_use != after.status.volumes_in_use
            or before.status.volumes_attached != after.status.volumes_attached
            or before.spec.taints != after.spec.taints
        ):
            self._node_seen(node)

    def _node_seen(self, node: Stored) -> None:
        for attachment in self._attachments.by_index(ATTACHMENT_NODE_INDEX, node.name):
            self.queue.add(volume_of(attachment))


def volume_of(attachment: Stored) -> str:
    """The name of the volume that is attached."""
    return attachment.view(VolumeAttachment).spec.source.persistent_volume_name


# Decides to which nodes a volume has to be attached, and from which it has to be detached. Pure.
#
# If the CSI driver requires it, a volume is attached by a VolumeAttachment: this controller creates and deletes the
# object, the driver's attacher carries it out. A volume that only one node may have at a time is attached once it is
# detached from the other node; until then an event reports a Multi-Attach error. Upstream:
# pkg/controller/volume/attachdetach/{reconciler,cache}, GetAttachmentName in pkg/volume/csi/csi_attacher.go.

FORCE_DETACH_SECONDS = 360.0  # ReconcilerMaxWaitForUnmountDuration
NAME_PREFIX = "csi-"
MANY = ("ReadWriteMany", "ReadOnlyMany")
ALREADY_EXCLUSIVE = "Volume is already exclusively attached to one node and can't be attached to another"


class Plan(msgspec.Struct, frozen=True):
    """For one volume: nodes to attach it to, attachments to delete, and nodes that wait for another node."""

    attach: Sequence[str]
    detach: Sequence[Stored]
    blocked: Sequence[str]
    look_again_seconds: float | None = None


def attachment_name(handle: str, driver: str, node: str) -> str:
    """The name of the VolumeAttachment of a volume on a node."""
    return NAME_PREFIX + hashlib.sha256(f"{handle}{driver}{node}".encode()).hexdigest()


def unique_name(volume: Stored) -> str:
    """The name of a CSI volume in a node's status."""
    source = volume.view(PersistentVolume).spec.csi
    assert source is not None, "only volumes of CSI drivers are attached"
    return f"kubernetes.io/csi/{source.driver}^{source.volume_handle}"


def is_for_many(volume: Stored) -> bool:
    """Whether several nodes may have the volume at once, as is assumed without access modes."""
    modes = volume.view(PersistentVolume).spec.access_modes
    return not modes or any(mode in MANY for mode in modes)


def plan_volume(
    volume: Stored,
    wanted: Mapping[str, Sequence[Stored]],
    attachments: Sequence[Stored],
    nodes: Mapping[str, Stored | None],
    unwanted_seconds: Mapping[str, float],
) -> Plan:
    """Detaches first. `unwanted_seconds`: for how long no Pod has wanted the volume on a node."""
    detach: list[Stored] = []
    look_again: list[float] = []
    for attachment in attachments:
        node_name = node_of(attachment)
        if node_name in wanted or attachment.metadata.deletion_timestamp:
            continue
        left = seconds_to_detach(volume, nodes.get(node_name), unwanted_seconds.get(node_name, 0.0))
        if left <= 0:
            detach.append(attachment)
        else:
            look_again.append(left)
    present = [node_of(attachment) for attachment in attachments]
    attach: list[str] = []
    blocked: list[str] = []
    for node_name in sorted(wanted):
        if node_name in present:
            continue
        taken = [name for name in (*present, *attach) if name != node_name]
        (blocked if taken and not is_for_many(volume) else attach).append(node_name)
    return Plan(attach, detach, blocked, min(look_again, default=None))


def seconds_to_detach(volume: Stored, node: Stored | None, unwanted_seconds: float) -> float:
    """Seconds until a volume may be detached: a ready node has to unmount it first, another has six minutes for that.

    A node that is deleted or has the taint out-of-service is not waited for.
    """
    if node is None or unique_name(volume) not in node.view(Node).status.volumes_in_use:
        return 0.0
    if any(taint.key == OUT_OF_SERVICE for taint in node.view(Node).spec.taints):
        return 0.0
    if is_node_ready(node.view(Node)):
        return float("inf")
    return FORCE_DETACH_SECONDS - unwanted_seconds


def node_of(attachment: Stored) -> str:
    """The name of the node that an attachment is for."""
    return attachment.view(VolumeAttachment).spec.node_name


def multi_attach_words(volume: str, pod: Stored, others: Sequence[Stored]) -> str:
    """The message of the Multi-Attach error: it names the other Pods, and counts those of other namespaces."""
    near = [other.name for other in others if other.namespace == pod.namespace]
    far = len(others) - len(near)
    if near:
        words = f"Volume is already used by pod(s) {', '.join(near)}"
        if far:
            words += f" and {far} pod(s) in different namespaces"
    elif far:
        words = f"Volume is already used by {far} pod(s) in different namespaces"
    else:
        words = ALREADY_EXCLUSIVE
    return f'Multi-Attach error for volume "{volume}" {words}'
