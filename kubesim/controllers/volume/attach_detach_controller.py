"""The attach/detach controller: attaches volumes to the nodes whose Pods use them, and detaches unused ones.

For each PersistentVolume, the desired state is the set of nodes with a Pod that uses its PVC, and the actual state is
its VolumeAttachments. `attach_detach_plan.py` compares the two.

The controller and the kubelet communicate through the node's status. The controller lists attached volumes in
`status.volumesAttached`. The kubelet lists mounted volumes in `status.volumesInUse`, and those are not detached from a
ready node.

Left out: the 100 ms reconciler loop (this controller reacts to events), in-tree volume plugins, and the backoff of
individual operations. A volume whose driver has no CSIDriver object is not attached. Volumes are identified by
their PersistentVolume instead of their handle, so one whose PersistentVolume is gone is detached even if it is mounted.
A failed attachment blocks other nodes like a successful one.
Upstream: pkg/controller/volume/attachdetach.
"""

from collections.abc import Mapping, Sequence
from contextlib import nullcontext

from msgspec.structs import replace

from kubesim.api.errors import AlreadyExistsError, NotFoundError
from kubesim.api.resources import CSI_DRIVERS, NODES, PERSISTENT_VOLUME_CLAIMS, PERSISTENT_VOLUMES, VOLUME_ATTACHMENTS
from kubesim.api.stored import Stored
from kubesim.api.views import CSIDriver, Node, PersistentVolume, PersistentVolumeClaim, Pod, VolumeAttachment
from kubesim.controllers.consistency import ConsistencyStore
from kubesim.controllers.controller import Controller, ControllerContext
from kubesim.controllers.pods import NODE_INDEX, node_name, pods_by_node
from kubesim.controllers.volume.attach_detach_plan import (
    MULTI_ATTACH,
    NAME_PREFIX,
    NOT_NEEDED,
    attachment_for,
    attachment_name,
    multi_attach_message,
    node_of,
    plan_volume,
    unique_name,
)
from kubesim.controllers.volume.protection_controllers import CLAIM_INDEX, claims_of, is_pod_terminated, pods_by_claim
from kubesim.sim import Decision, DecisionScope, Effect, subject_name

VOLUME_INDEX = "spec.source.persistentVolumeName"
ATTACHMENT_NODE_INDEX = "spec.nodeName"


class AttachDetachController(Controller):
    """Reconciles VolumeAttachments. The queue holds the names of PersistentVolumes."""

    name = "persistentvolume-attach-detach-controller"
    kind = "PersistentVolume"
    service_account = "attachdetach-controller"
    event_source = "attachdetach-controller"

    def __init__(self, context: ControllerContext) -> None:
        super().__init__(context)
        self._volumes = self.informers.of(PERSISTENT_VOLUMES)
        self._claims = self.informers.of(PERSISTENT_VOLUME_CLAIMS)
        self._drivers = self.informers.of(CSI_DRIVERS)
        self._nodes = self.informers.of(NODES)
        self._pods = pods_by_claim(self.informers)
        self._pods_by_node = pods_by_node(self.informers)
        self._attachments = self.informers.of(VOLUME_ATTACHMENTS)
        # Volume → node → the time since which no Pod on that node has needed it.
        self._detach_requested_at: dict[str, dict[str, float]] = {}
        # Volume → the blocked nodes, whose Pods have got the FailedAttachVolume Event.
        self._multi_attach_reported: dict[str, Sequence[str]] = {}
        # The UIDs of the VolumeAttachments whose success has been reported.
        self._attach_reported: set[str] = set()
        # Volume → the deleted VolumeAttachments that their node may still list.
        self._deleted_attachments: dict[str, list[Stored]] = {}
        self._consistency = ConsistencyStore()
        # Volume → the objects that wait for it, each with the decision that ends the wait.
        self._waiting: dict[str, list[tuple[Stored, Decision]]] = {}
        # Node's UID → its `status.volumesAttached`. A patch replaces the whole list, and the cache may lack the last.
        self._listed_volumes: dict[str, set[str]] = {}
        # What remains known of deleted nodes: the volumes that they never unmounted.
        self._deleted_nodes: dict[str, Stored] = {}
        self._attachments.add_index(VOLUME_INDEX, lambda one: (volume_of(one),))
        self._attachments.add_index(ATTACHMENT_NODE_INDEX, lambda one: (node_of(one),))
        self._pods.add_handler(on_add=self._pod_changed, on_update=self._pod_updated, on_delete=self._pod_changed)
        self._volumes.add_handler(on_add=self._volume_changed, on_update=lambda _, new: self._volume_changed(new))
        self._claims.add_handler(on_update=lambda _, new: self._claim_changed(new))
        self._drivers.add_handler(on_add=self._driver_added)
        self._attachments.add_handler(
            on_add=self._attachment_added, on_update=self._attachment_updated, on_delete=self._attachment_deleted
        )
        self._nodes.add_handler(on_add=self._node_added, on_update=self._node_updated, on_delete=self._node_deleted)

    # -- one sync -------------------------------------------------------------------------------------

    async def reconcile(self, key: str) -> None:
        """Reconciles the VolumeAttachments of one PersistentVolume."""
        await self._unlist_deleted_attachments(key)
        volume = self._volumes.get(key)
        attachments = self._managed_attachments(key)
        if volume is None or not self._is_attachable(volume, is_attached=bool(attachments)):
            self._end_waits(key, [])
            self._consistency.clear(key)
            for attachment in attachments:
                await self._detach(attachment)
            return
        attached_nodes = {node_of(attachment) for attachment in attachments}
        desired = self._desired_nodes(volume, attached_nodes)
        self._track_detach_requests(key, [name for name in sorted(attached_nodes) if name not in desired])
        now = self.sim.clock.now()
        since = self._detach_requested_at.get(key, {})
        unneeded = {name: now - since.get(name, now) for name in sorted(attached_nodes)}
        nodes = {name: self._nodes.get(name) or self._deleted_nodes.get(name) for name in sorted(attached_nodes)}
        plan = plan_volume(volume, desired, attachments, nodes, unneeded)
        if plan.attach:
            self._consistency.ensure_ready(key)  # The cache may lack an attachment to another node.
        scopes = self._record_decisions(volume, plan.decisions, desired)
        for attachment in plan.detach:
            with scopes.pop(node_of(attachment), nullcontext()):
                await self._detach(attachment)
        self._report_multi_attach_errors(volume, plan.blocked, desired)
        for node in plan.attach:
            with scopes[node]:
                await self._attach(volume, node)
        for attachment in attachments:
            await self._report_attach_result(volume, attachment, desired)
        if plan.requeue_seconds is not None and plan.requeue_seconds != float("inf"):
            self.queue.add_after(key, plan.requeue_seconds)

    def _record_decisions(
        self, volume: Stored, decisions: Mapping[str, Decision], desired: dict[str, list[Stored]]
    ) -> dict[str, DecisionScope]:
        """Records each node's decision about the volume and about the Pods that wait. Returns the scopes by node."""
        scopes = {}
        waiting = []
        for node, decision in decisions.items():
            scopes[node] = self.decide(volume, replace(decision, part=node))
            waiting.append((volume, NOT_NEEDED(volume=volume.name, node=node, part=node)))
            for_pod = replace(decision, part=volume.name)
            if decision.rule is MULTI_ATTACH:  # The volume's other decisions say why it is not detached.
                for_pod = replace(for_pod, waits_for=(*decision.waits_for, subject_name(volume)))
            for pod in desired.get(node, ()):
                if decision.rule.effect is Effect.WAITS:
                    self.decide(pod, for_pod)
                    waiting.append((pod, NOT_NEEDED(volume=volume.name, node=node, part=volume.name)))
                else:
                    self.resolve(pod, for_pod)
        self._end_waits(volume.name, waiting)
        return scopes

    def _end_waits(self, key: str, waiting: list[tuple[Stored, Decision]]) -> None:
        """Ends the waits of the previous sync that are not in `waiting` any more."""
        current = {(subject.key, end.part) for subject, end in waiting}
        for subject, end in self._waiting.pop(key, ()):
            if (subject.key, end.part) not in current:
                self.resolve(subject, end)
        if waiting:
            self._waiting[key] = waiting

    def _managed_attachments(self, key: str) -> list[Stored]:
        """Returns the VolumeAttachments that this controller created for a volume. Others are left alone."""
        found = [each for each in self._attachments.by_index(VOLUME_INDEX, key) if each.name.startswith(NAME_PREFIX)]
        return sorted(found, key=lambda one: one.name)

    def _desired_nodes(self, volume: Stored, attached_nodes: set[str]) -> dict[str, list[Stored]]:
        """Returns the Pods that use the volume, by node name. A node must exist unless it has the volume already."""
        desired: dict[str, list[Stored]] = {}
        reference = volume.view(PersistentVolume).spec.claim_ref
        claim = self._claims.get(f"{reference.namespace}/{reference.name}") if reference else None
        if reference is None or claim is None or claim.uid != reference.uid:
            return desired
        if claim.view(PersistentVolumeClaim).spec.volume_name != volume.name:
            return desired
        for pod in sorted(self._pods.by_index(CLAIM_INDEX, claim.key), key=lambda one: one.name):
            node = node_name(pod)
            is_known = node in attached_nodes or self._nodes.get(node) is not None
            if is_known and not is_pod_terminated(pod.view(Pod)):
                desired.setdefault(node, []).append(pod)
        return desired

    def _track_detach_requests(self, key: str, unneeded: list[str]) -> None:
        previous = self._detach_requested_at.pop(key, {})
        now = self.sim.clock.now()
        if unneeded:
            self._detach_requested_at[key] = {node: previous.get(node, now) for node in unneeded}

    async def _attach(self, volume: Stored, node: str) -> None:
        source = volume.view(PersistentVolume).spec.csi
        assert source is not None, "only volumes of CSI drivers are attached"
        name = attachment_name(source.volume_handle, source.driver, node)
        spec = {"attacher": source.driver, "nodeName": node, "source": {"persistentVolumeName": volume.name}}
        attachment = {
            "apiVersion": "storage.k8s.io/v1",
            "kind": "VolumeAttachment",
            "metadata": {"name": name},
            "spec": spec,
        }
        try:
            created = await self.client.create(VOLUME_ATTACHMENTS, attachment)
        except AlreadyExistsError:
            return  # The cache was stale.
        self._consistency.wrote_at(volume.name, self._attachments, created.revision)

    async def _unlist_deleted_attachments(self, key: str) -> None:
        """Removes the VolumeAttachments that a user has deleted from the status of their nodes."""
        for attachment in self._deleted_attachments.get(key, ()):
            await self._update_volumes_attached(node_of(attachment), remove=attachment.name)
        self._deleted_attachments.pop(key, None)

    async def _detach(self, attachment: Stored) -> None:
        await self._update_volumes_attached(node_of(attachment), remove=attachment.name)
        if attachment.metadata.deletion_timestamp:
            return
        try:
            await self.client.delete(VOLUME_ATTACHMENTS, attachment.name)
        except NotFoundError:
            return

    async def _report_attach_result(self, volume: Stored, attachment: Stored, desired: dict[str, list[Stored]]) -> None:
        """Reports the result of an attach operation in the node's status and in Events on the Pods."""
        name = volume.name
        node = node_of(attachment)
        status = attachment.view(VolumeAttachment).status
        if node not in desired or attachment.metadata.deletion_timestamp:
            return
        if status.attached:
            await self._update_volumes_attached(node, add=unique_name(volume))
            if attachment.uid not in self._attach_reported:
                self._attach_reported.add(attachment.uid)
                message = f'AttachVolume.Attach succeeded for volume "{name}" '
                for pod in desired[node]:
                    self.recorder.event(pod, "Normal", "SuccessfulAttachVolume", message)
        elif status.attach_error is not None:
            message = f'AttachVolume.Attach failed for volume "{name}" : {status.attach_error.message}'
            for pod in desired[node]:
                self.recorder.event(pod, "Warning", "FailedAttachVolume", message)

    def _report_multi_attach_errors(
        self, volume: Stored, blocked: Sequence[str], desired: dict[str, list[Stored]]
    ) -> None:
        """Records an Event on the Pods of each node that was not blocked in the previous sync."""
        reported = self._multi_attach_reported.pop(volume.name, ())
        if blocked:
            self._multi_attach_reported[volume.name] = blocked
        users = [pod for name in sorted(desired) if name not in blocked for pod in desired[name]]
        newly_blocked = [pod for name in blocked if name not in reported for pod in desired[name]]
        for pod in newly_blocked:
            self.recorder.event(pod, "Warning", "FailedAttachVolume", multi_attach_message(volume.name, pod, users))

    async def _update_volumes_attached(self, node_name: str, *, add: str = "", remove: str = "") -> None:
        """Adds a volume to a node's `status.volumesAttached`, or removes that of the VolumeAttachment `remove`."""
        node = self._nodes.get(node_name)
        if node is None:
            return
        cached = {each["name"] for each in node.view(Node).status.volumes_attached}
        before = self._listed_volumes.get(node.uid, cached)
        names = before | {add} if add else {name for name in before if attachment_for(name, node_name) != remove}
        self._listed_volumes[node.uid] = names
        if names == before == cached:
            return
        attached = [{"name": name, "devicePath": ""} for name in sorted(names)]
        patch = {"status": {"volumesAttached": attached or None}}
        try:
            await self.client.patch(NODES, node_name, patch, subresource="status")
        except NotFoundError:
            return

    def _is_attachable(self, volume: Stored, *, is_attached: bool) -> bool:
        source = volume.view(PersistentVolume).spec.csi
        if source is None:
            return False
        driver = self._drivers.get(source.driver)
        return is_attached if driver is None else driver.view(CSIDriver).spec.attach_required is not False

    # -- informer handlers ----------------------------------------------------------------------------

    def _pod_changed(self, pod: Stored) -> None:
        if not node_name(pod):
            return
        for key in claims_of(pod):
            claim = self._claims.get(key)
            if claim is not None:
                self._claim_changed(claim)

    def _pod_updated(self, old: Stored, pod: Stored) -> None:
        before = old.view(Pod)
        after = pod.view(Pod)
        if not after.spec.volumes:
            return
        if not before.spec.node_name or is_pod_terminated(before) != is_pod_terminated(after):
            self._pod_changed(pod)

    def _claim_changed(self, claim: Stored) -> None:
        if name := claim.view(PersistentVolumeClaim).spec.volume_name:
            self._enqueue_volume(name)

    def _volume_changed(self, volume: Stored) -> None:
        self._enqueue_volume(volume.name)

    def _enqueue_volume(self, name: str) -> None:
        volume = self._volumes.get(name)
        if volume is not None and volume.view(PersistentVolume).spec.csi:
            self.queue.add(name)

    def _driver_added(self, driver: Stored) -> None:
        for volume in self._volumes.list():
            source = volume.view(PersistentVolume).spec.csi
            if source is not None and source.driver == driver.name:
                self.enqueue(volume)

    def _attachment_added(self, attachment: Stored) -> None:
        if attachment.view(VolumeAttachment).status.attached:  # It was attached before this controller started.
            self._attach_reported.add(attachment.uid)
        self.queue.add(volume_of(attachment))

    def _attachment_updated(self, _: Stored, attachment: Stored) -> None:
        self.queue.add(volume_of(attachment))

    def _attachment_deleted(self, attachment: Stored) -> None:
        self._attach_reported.discard(attachment.uid)
        self._deleted_attachments.setdefault(volume_of(attachment), []).append(attachment)
        self.queue.add(volume_of(attachment))

    def _node_added(self, node: Stored) -> None:
        self._enqueue_volumes_of_node(node)
        for pod in self._pods_by_node.by_index(NODE_INDEX, node.name):
            self._pod_changed(pod)

    def _node_updated(self, old: Stored, node: Stored) -> None:
        before = old.view(Node)
        after = node.view(Node)
        if (
            before.status.volumes_in_use != after.status.volumes_in_use
            or before.status.volumes_attached != after.status.volumes_attached
            or before.spec.taints != after.spec.taints
        ):
            self._enqueue_volumes_of_node(node)

    def _node_deleted(self, node: Stored) -> None:
        self._listed_volumes.pop(node.uid, None)
        self._deleted_nodes.pop(node.name, None)
        if in_use := node.view(Node).status.volumes_in_use:
            remains = {"metadata": {"name": node.name}, "status": {"volumesInUse": list(in_use)}}
            self._deleted_nodes[node.name] = Stored(node.revision, remains)
        self._enqueue_volumes_of_node(node)

    def _enqueue_volumes_of_node(self, node: Stored) -> None:
        for attachment in self._attachments.by_index(ATTACHMENT_NODE_INDEX, node.name):
            self.queue.add(volume_of(attachment))


def volume_of(attachment: Stored) -> str:
    """Returns the name of a VolumeAttachment's PersistentVolume."""
    return attachment.view(VolumeAttachment).spec.source.persistent_volume_name
