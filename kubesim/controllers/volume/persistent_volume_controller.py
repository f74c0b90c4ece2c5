"""Binds claims to volumes, and reclaims volumes whose claim was deleted.

A binding is two references, written one after the other: the volume names the claim (spec.claimRef), the claim the
volume (spec.volumeName). If a write fails, the next sync continues from there. A claim with a storage class waits for
the provisioner, or with WaitForFirstConsumer for a Pod. A volume whose claim was deleted is Released: with Retain it
stays so, with Delete it is deleted.
Upstream: pkg/controller/volume/persistentvolume/pv_controller.go. Left out: provisioners in the controller manager
(all are external), the policy Recycle, and deleters other than that of hostPath.
"""

from __future__ import annotations

import asyncio
import re
from typing import Any

from kubesim.api.errors import NotFoundError
from kubesim.api.meta import with_fields
from kubesim.api.resources import PERSISTENT_VOLUME_CLAIMS, PERSISTENT_VOLUMES, STORAGE_CLASSES
from kubesim.api.services import BIND_COMPLETED, BOUND_BY_CONTROLLER, NO_PROVISIONER, PROVISIONED_BY, SELECTED_NODE
from kubesim.api.stored import Object, Stored
from kubesim.api.views import PersistentVolume, PersistentVolumeClaim, Pod, StorageClass
from kubesim.api.volume_match import annotations_of, class_of, is_for, matches, mismatch
from kubesim.controllers.controller import Controller, ControllerContext
from kubesim.controllers.ownership import get_live_object
from kubesim.controllers.volume.protection_controllers import CLAIM_INDEX, pods_by_claim
from kubesim.sim import Tasks

PROVISIONER = "volume.kubernetes.io/storage-provisioner"
PROVISIONER_BETA = "volume.beta.kubernetes.io/storage-provisioner"
DEFAULT_CLASS = "storageclass.kubernetes.io/is-default-class"
RESYNC_SECONDS = 15
TEMPORARY = re.compile("/tmp/.+")
YES = "yes"

NOTHING_FITS = "no persistent volumes available for this claim and no storage class is set"
WAITS = "waiting for first consumer to be created before binding"
WAITS_FOR_PODS = "waiting for {} {} to be scheduled"
EXTERNAL = (
    "Waiting for a volume to be created either by the external provisioner '{}' or manually by the system "
    "administrator. If volume creation is delayed, please verify that the provisioner is running and correctly "
    "registered."
)
LOST_REFERENCE = "Bound claim has lost reference to PersistentVolume. Data on the volume is lost!"
LOST_VOLUME = "Bound claim has lost its PersistentVolume. Data on the volume is lost!"
MISBOUND = "Two claims are bound to the same volume, this one is bound incorrectly"


class PersistentVolumeBinder(Controller):
    """Keys are "claim/NAMESPACE/NAME" and "volume/NAME", in one queue, so that their syncs do not overlap."""

    name = "persistent-volume-binder"
    event_source = "persistentvolume-controller"

    def __init__(self, context: ControllerContext) -> None:
        super().__init__(context)
        self.claims = self.informers.of(PERSISTENT_VOLUME_CLAIMS)
        self.volumes = self.informers.of(PERSISTENT_VOLUMES)
        self.classes = self.informers.of(STORAGE_CLASSES)
        self.pods = pods_by_claim(self.informers)
        self.claims.add_handler(
            on_add=self._claim_seen, on_update=lambda _, new: self._claim_seen(new), on_delete=self._claim_gone
        )
        self.volumes.add_handler(
            on_add=self._volume_seen, on_update=lambda _, new: self._volume_seen(new), on_delete=self._volume_gone
        )

    def background(self, tasks: Tasks) -> None:
        """Starts the loop that syncs unbound claims every 15 s."""
        tasks.spawn(self._resync(), "resync")

    async def reconcile(self, key: str) -> None:
        """Takes the next step for one claim or one volume."""
        kind, name = key.split("/", 1)
        stored = (self.claims if kind == "claim" else self.volumes).get(name)
        if stored is None:
            return
        if kind == "volume":
            await self._sync_volume(stored)
        elif BIND_COMPLETED in stored.metadata.annotations:
            await self._sync_bound(stored)
        else:
            await self._sync_unbound(stored)

    # -- claims ---------------------------------------------------------------------------------------

    async def _sync_unbound(self, claim: Stored) -> None:
        name = claim.view(PersistentVolumeClaim).spec.volume_name
        if name:
            await self._sync_named(claim, name)
            return
        waits = self._waits(claim)
        has_no_class = claim.view(PersistentVolumeClaim).spec.storage_class_name is None
        if volumes := matches(claim.object, self.volumes.open_to(claim), only_named=waits):
            await self._bind(volumes[0], claim)
        elif has_no_class and (default := self._default_class()) is not None:
            fields = {"storageClassName": default.name}
            await self.client.update(PERSISTENT_VOLUME_CLAIMS, with_fields(claim.object, fields, "spec"))
        elif waits:
            self._record_waiting(claim)
        elif class_of(claim.object):
            await self._provision(claim)
        else:
            self.recorder.event(claim, "Normal", "FailedBinding", NOTHING_FITS)

    async def _sync_named(self, claim: Stored, name: str) -> None:
        """Binds a claim that names a volume, which the user or an earlier sync has set."""
        volume = self.volumes.get(name)
        if volume is None:
            return
        if not volume.view(PersistentVolume).spec.claim_ref:
            if why := mismatch(volume.object, claim.object):
                words = f'Cannot bind to requested volume "{name}": {why}'
                self.recorder.event(claim, "Warning", "VolumeMismatch", words)
            else:
                await self._bind(volume, claim)
        elif is_for(volume.object, claim.object):
            await self._bind(volume, claim)
        elif BOUND_BY_CONTROLLER not in claim.metadata.annotations:
            words = f'volume "{name}" already bound to a different claim.'
            self.recorder.event(claim, "Warning", "FailedBinding", words)

    async def _sync_bound(self, claim: Stored) -> None:
        name = claim.view(PersistentVolumeClaim).spec.volume_name
        volume = self.volumes.get(name) if name else None
        if volume is None:
            await self._lose(claim, "ClaimLost", LOST_VOLUME if name else LOST_REFERENCE)
        elif not volume.view(PersistentVolume).spec.claim_ref or is_for(volume.object, claim.object):
            await self._bind(volume, claim)
        else:
            await self._lose(claim, "ClaimMisbound", MISBOUND)

    async def _lose(self, claim: Stored, reason: str, words: str) -> None:
        if claim.view(PersistentVolumeClaim).status.phase != "Lost":
            await self.client.update_status(
                PERSISTENT_VOLUME_CLAIMS, with_fields(claim.object, {"status": {"phase": "Lost"}})
            )
            self.recorder.event(claim, "Warning", reason, words)

    async def _provision(self, claim: Stored) -> None:
        """Requests a volume from the external provisioner of the storage class."""
        name = class_of(claim.object)
        class_ = self.classes.get(name)
        if class_ is None:
            words = f'storageclass.storage.k8s.io "{name}" not found'
            self.recorder.event(claim, "Warning", "ProvisioningFailed", words)
            return
        provisioner = class_.view(StorageClass).provisioner
        if provisioner == NO_PROVISIONER:
            words = f"no volume plugin matched name: {NO_PROVISIONER}"
            self.recorder.event(claim, "Warning", "ProvisioningFailed", words)
            return
        annotations = claim.metadata.annotations
        asked = {PROVISIONER_BETA: provisioner, PROVISIONER: provisioner}
        if not asked.items() <= annotations.items():
            changed = with_fields(claim.object, {"annotations": {**annotations, **asked}}, "metadata")
            await self.client.update(PERSISTENT_VOLUME_CLAIMS, changed)
        self.recorder.event(claim, "Normal", "ExternalProvisioning", EXTERNAL.format(provisioner))

    def _waits(self, claim: Stored) -> bool:
        """Whether the scheduler has to select a node first."""
        if SELECTED_NODE in claim.metadata.annotations:
            return False
        class_ = self.classes.get(class_of(claim.object))
        return class_ is not None and class_.view(StorageClass).volume_binding_mode == "WaitForFirstConsumer"

    def _record_waiting(self, claim: Stored) -> None:
        pods = self.pods.by_index(CLAIM_INDEX, claim.key)
        using = sorted(pod.name for pod in pods if uses(pod.view(Pod), claim.name))
        if using:
            words = WAITS_FOR_PODS.format("pod" if len(using) == 1 else "pods", ",".join(using))
            self.recorder.event(claim, "Normal", "WaitForPodScheduled", words)
        else:
            self.recorder.event(claim, "Normal", "WaitForFirstConsumer", WAITS)

    def _default_class(self) -> Stored | None:
        """The newest default class, then the first by name."""
        defaults = [one for one in self.classes.list() if one.metadata.annotations.get(DEFAULT_CLASS) == "true"]
        by_name = sorted(defaults, key=lambda one: one.name)
        return max(by_name, key=lambda one: one.metadata.creation_timestamp, default=None)

    # -- binding: up to four writes, without those that are done already ----------------------------------

    async def _bind(self, volume: Stored, claim: Stored) -> None:
        volume = await self._bind_volume(volume, claim)
        await self._set_phase(volume, "Bound")
        claim = await self._bind_claim(claim, volume)
        spec = volume.view(PersistentVolume).spec
        status: Object = {"phase": "Bound", "accessModes": list(spec.access_modes), "capacity": spec.capacity}
        old = claim.object.get("status") or {}
        if any(old.get(name) != value for name, value in status.items()):
            await self.client.update_status(PERSISTENT_VOLUME_CLAIMS, with_fields(claim.object, status, "status"))

    async def _bind_volume(self, volume: Stored, claim: Stored) -> Stored:
        reference = volume.view(PersistentVolume).spec.claim_ref
        if reference and reference.uid == claim.uid:
            return volume
        changed = volume.object if reference else annotated(volume.object)
        wanted = {
            "kind": "PersistentVolumeClaim", "namespace": claim.namespace, "name": claim.name, "uid": claim.uid,
            "apiVersion": "v1", "resourceVersion": claim.metadata.resource_version,
        }  # fmt: skip
        return await self.client.update(PERSISTENT_VOLUMES, with_fields(changed, {"claimRef": wanted}, "spec"))

    async def _bind_claim(self, claim: Stored, volume: Stored) -> Stored:
        changed = claim.object
        if claim.view(PersistentVolumeClaim).spec.volume_name != volume.name:
            changed = annotated(with_fields(changed, {"volumeName": volume.name}, "spec"))
        if BIND_COMPLETED not in annotations_of(changed):
            annotations = {**annotations_of(changed), BIND_COMPLETED: YES}
            changed = with_fields(changed, {"annotations": annotations}, "metadata")
        return claim if changed is claim.object else await self.client.update(PERSISTENT_VOLUME_CLAIMS, changed)

    # -- volumes --------------------------------------------------------------------------------------

    async def _sync_volume(self, volume: Stored) -> None:
        reference = volume.view(PersistentVolume).spec.claim_ref
        if not reference or not reference.uid:
            await self._set_phase(volume, "Available")
            return
        claim = self.claims.get(f"{reference.namespace}/{reference.name}")
        if claim is None or claim.uid != reference.uid:
            namespace = reference.namespace
            name = reference.name
            uid = reference.uid
            claim = await get_live_object(self.client, PERSISTENT_VOLUME_CLAIMS, namespace, name, uid)
        if claim is None:
            if volume.view(PersistentVolume).status.phase not in ("Released", "Failed"):
                volume = await self._set_phase(volume, "Released")
            await self._reclaim(volume)
        elif not claim.view(PersistentVolumeClaim).spec.volume_name:
            self.queue.add(f"claim/{claim.key}")
        elif claim.view(PersistentVolumeClaim).spec.volume_name == volume.name:
            await self._set_phase(volume, "Bound")
        else:
            await self._unbind(volume)

    async def _unbind(self, volume: Stored) -> None:
        """Removes the reference to a claim that is bound elsewhere; one that a user wrote only loses its uid."""
        annotations = volume.metadata.annotations
        fields: dict[str, Any] = {"claimRef": None}
        changed = volume.object
        if BOUND_BY_CONTROLLER in annotations:
            rest = {name: value for name, value in annotations.items() if name != BOUND_BY_CONTROLLER}
            changed = with_fields(changed, {"annotations": rest or None}, "metadata")
        else:
            reference = changed["spec"]["claimRef"]
            fields = {"claimRef": {name: value for name, value in reference.items() if name != "uid"}}
        fresh = await self.client.update(PERSISTENT_VOLUMES, with_fields(changed, fields, "spec"))
        await self._set_phase(fresh, "Available")

    async def _reclaim(self, volume: Stored) -> None:
        spec = volume.view(PersistentVolume).spec
        is_external = PROVISIONED_BY in volume.metadata.annotations or spec.csi
        if spec.persistent_volume_reclaim_policy != "Delete" or is_external or volume.metadata.deletion_timestamp:
            return
        if spec.host_path is None:
            why = f'error getting deleter volume plugin for volume "{volume.name}": no deletable volume plugin matched'
        elif not TEMPORARY.fullmatch(spec.host_path.path):
            why = f"host_path deleter only supports /tmp/.+ but received provided {spec.host_path.path}"
        else:
            try:
                await self.client.delete(PERSISTENT_VOLUMES, volume.name)
            except NotFoundError:
                return
            return
        if volume.view(PersistentVolume).status.phase != "Failed":
            await self._set_phase(volume, "Failed", why)
            self.recorder.event(volume, "Warning", "VolumeFailedDelete", why)

    async def _set_phase(self, volume: Stored, phase: str, message: str = "") -> Stored:
        if volume.view(PersistentVolume).status.phase == phase:
            return volume
        status: Object = {"phase": phase, "lastPhaseTransitionTime": self.sim.clock.timestamp()}
        if message:
            status["message"] = message
        return await self.client.update_status(PERSISTENT_VOLUMES, with_fields(volume.object, {"status": status}))

    # -- informer handlers ----------------------------------------------------------------------------

    def _claim_seen(self, claim: Stored) -> None:
        self.queue.add(f"claim/{claim.key}")

    def _claim_gone(self, claim: Stored) -> None:
        if name := claim.view(PersistentVolumeClaim).spec.volume_name:
            self.queue.add(f"volume/{name}")

    def _volume_seen(self, volume: Stored) -> None:
        self.queue.add(f"volume/{volume.name}")

    def _volume_gone(self, volume: Stored) -> None:
        if reference := volume.view(PersistentVolume).spec.claim_ref:
            self.queue.add(f"claim/{reference.namespace}/{reference.name}")

    async def _resync(self) -> None:
        while True:
            await asyncio.sleep(RESYNC_SECONDS)
            for claim in self.claims.list():
                if claim.view(PersistentVolumeClaim).status.phase != "Bound":
                    self._claim_seen(claim)


def annotated(obj: Object) -> Object:
    """The object with the annotation that the controller, not the user, has bound it."""
    return with_fields(obj, {"annotations": {**annotations_of(obj), BOUND_BY_CONTROLLER: YES}}, "metadata")


def uses(pod: Pod, claim: str) -> bool:
    """Whether a Pod without a node mounts the claim."""
    sources = [volume.persistent_volume_claim for volume in pod.spec.volumes]
    return not pod.spec.node_name and any(source.claim_name == claim for source in sources if source)
