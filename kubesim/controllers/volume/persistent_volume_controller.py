"""The PersistentVolume controller: binds PVCs to PVs, and reclaims a PV when its PVC is deleted.

A binding consists of two references: the PV's `spec.claimRef` and the PVC's `spec.volumeName`. They cannot be written
atomically, so if a write fails, the next sync continues from the partial state. A PVC that no PV matches waits for the
provisioner of its StorageClass. With WaitForFirstConsumer, it first waits for a Pod to be scheduled.

When its PVC is deleted, a PV becomes Released. Retain keeps it, Delete deletes it, and Recycle empties it for reuse.

Left out: the CSI migration of existing volumes, and reclaiming a PV that is already being deleted. A PV that is
pre-bound to a PVC is always preferred, even to one with fewer access modes.
Upstream: pkg/controller/volume/persistentvolume/pv_controller.go.
"""

from contextlib import suppress
from functools import cached_property
from typing import Any

from kubesim.api.errors import ConflictError, NotFoundError
from kubesim.api.meta import with_fields
from kubesim.api.quantity import canonical
from kubesim.api.resources import PERSISTENT_VOLUME_CLAIMS, PERSISTENT_VOLUMES, STORAGE_CLASSES
from kubesim.api.services import (
    BIND_COMPLETED,
    BOUND_BY_CONTROLLER,
    NO_PROVISIONER,
    PROVISIONED_BY,
    SELECTED_NODE,
    STORAGE_CLASS_ANNOTATION,
)
from kubesim.api.stored import Object, Stored
from kubesim.api.views import PersistentVolume, PersistentVolumeClaim, Pod, StorageClass
from kubesim.api.volume_match import annotations_of, class_of, find_prebound, is_for, mismatch, volume_mode
from kubesim.client.available_volumes import AvailableVolumes, MatchingVolumes
from kubesim.controllers.blockers import blocker_names
from kubesim.controllers.controller import Controller, ControllerContext
from kubesim.controllers.ownership import get_live_object
from kubesim.controllers.volume import binder_rules as rules
from kubesim.controllers.volume import recycler
from kubesim.controllers.volume.binder_rules import describe_candidates
from kubesim.controllers.volume.in_tree_plugins import CSI_DRIVER_OF_PLUGIN, deletion_error, provisioning_error
from kubesim.controllers.volume.protection_controllers import CLAIM_INDEX, is_pod_terminated, pods_by_claim
from kubesim.sim import Rule, Tasks

PROVISIONER = "volume.kubernetes.io/storage-provisioner"
PROVISIONER_BETA = "volume.beta.kubernetes.io/storage-provisioner"
DEFAULT_CLASS = "storageclass.kubernetes.io/is-default-class"
DEFAULT_CLASS_BETA = "storageclass.beta.kubernetes.io/is-default-class"
PRE_RESIZE_CAPACITY = "volume.alpha.kubernetes.io/pre-resize-capacity"
RESYNC_SECONDS = 15
YES = "yes"

NO_VOLUMES_MESSAGE = "no persistent volumes available for this claim and no storage class is set"
WAIT_FOR_CONSUMER_MESSAGE = "waiting for first consumer to be created before binding"
WAIT_FOR_PODS_MESSAGE = "waiting for {} {} to be scheduled"
EXTERNAL = (
    "Waiting for a volume to be created either by the external provisioner '{}' or manually by the system "
    "administrator. If volume creation is delayed, please verify that the provisioner is running and correctly "
    "registered."
)
LOST_REFERENCE = "Bound claim has lost reference to PersistentVolume. Data on the volume is lost!"
LOST_VOLUME = "Bound claim has lost its PersistentVolume. Data on the volume is lost!"
MISBOUND = "Two claims are bound to the same volume, this one is bound incorrectly"


class PersistentVolumeBinder(Controller):
    """Reconciles PVCs and PVs with a single worker, so that two PVCs cannot race for the same PV.

    The queue keys are "claim/NAMESPACE/NAME" and "volume/NAME".
    """

    name = "persistent-volume-binder"
    event_source = "persistentvolume-controller"

    def __init__(self, context: ControllerContext) -> None:
        super().__init__(context)
        self.claims = self.informers.of(PERSISTENT_VOLUME_CLAIMS)
        self.volumes = self.informers.of(PERSISTENT_VOLUMES)
        self.classes = self.informers.of(STORAGE_CLASSES)
        self.pods = pods_by_claim(self.informers)
        self._watches_recyclers = False
        self._postponed_recycling: list[str] = []  # The PVs whose recycling is retried at the next resync.
        self.claims.add_handler(
            on_add=self._enqueue_claim, on_update=lambda _, new: self._enqueue_claim(new), on_delete=self._delete_claim
        )
        self.volumes.add_handler(
            on_add=self._enqueue_volume,
            on_update=lambda _, new: self._enqueue_volume(new),
            on_delete=self._delete_volume,
        )

    def background(self, tasks: Tasks) -> None:
        """Starts the loop that resyncs incomplete bindings every 15 s."""
        tasks.spawn(self._resync(), "resync")

    async def reconcile(self, key: str) -> None:
        """Syncs one PVC or one PV."""
        kind, name = key.split("/", 1)
        informer = self.claims if kind == "claim" else self.volumes
        stored = informer.get(name)
        if kind == "volume" and self._watches_recyclers and not recycler.needs_recycling(stored):
            await recycler.delete_finished_pod(self.client, self.pods, name)
        if stored is None:
            return
        if kind == "volume":
            await self._sync_volume(stored)
        elif BIND_COMPLETED in stored.metadata.annotations:
            await self._sync_bound_claim(stored)
        else:
            await self._sync_unbound_claim(stored)

    def subject_of(self, key: str) -> str:
        """Returns the PVC or the PV that a key refers to."""
        return storage_subject(key)

    # -- claims ---------------------------------------------------------------------------------------

    @cached_property
    def _available(self) -> AvailableVolumes:
        return AvailableVolumes(self.volumes, by_location=False)

    async def _sync_unbound_claim(self, claim: Stored) -> None:
        if claim.view(PersistentVolumeClaim).status.phase == "Lost":  # A user has removed BIND_COMPLETED.
            pending = with_fields(claim.object, {"phase": "Pending"}, "status")
            claim = await self.client.update_status(PERSISTENT_VOLUME_CLAIMS, pending)
        name = claim.view(PersistentVolumeClaim).spec.volume_name
        if name:
            await self._sync_prebound_claim(claim, name)
            return
        delay_binding = self._should_delay_binding(claim)
        has_no_class = claim.view(PersistentVolumeClaim).spec.storage_class_name is None
        has_no_class = has_no_class and STORAGE_CLASS_ANNOTATION not in claim.metadata.annotations
        matching = MatchingVolumes(claim.object, self._available)
        if (reserved := find_prebound(claim.object, self.volumes.reserved_for(claim))) is not None:
            with self.decide(claim, rules.BIND_RESERVED(volume=reserved.name)):
                await self._bind(reserved, claim)
        elif not delay_binding and (groups := matching.groups()):
            # Volumes with more access modes are kept for the PVCs that need them, even if they are smaller.
            volumes = [available.volume for available in sorted(group[0] for group in groups)]
            best = min(volumes, key=lambda volume: len(volume.view(PersistentVolume).spec.access_modes))
            with self.decide(claim, rules.BEST_MATCH(volume=best.name, matching=sum(map(len, groups)))):
                await self._bind(best, claim)
        elif has_no_class and (default := self._default_class()) is not None:
            fields = {"storageClassName": default.name}
            with self.decide(claim, rules.USE_DEFAULT_CLASS(storage_class=default.name)):
                await self.client.update(PERSISTENT_VOLUME_CLAIMS, with_fields(claim.object, fields, "spec"))
        elif delay_binding and SELECTED_NODE not in claim.metadata.annotations:
            self._emit_event_for_unbound_delay_binding_claim(claim)
        elif class_of(claim.object):
            await self._provision_claim(claim)
        else:
            self._decide_no_match(claim, rules.NO_CLASS)
            self.recorder.event(claim, "Normal", "FailedBinding", NO_VOLUMES_MESSAGE)

    def _decide_no_match(self, claim: Stored, rule: Rule, **values: Any) -> None:
        volumes = self.volumes.list()
        candidates = describe_candidates(claim, volumes)
        self.decide(claim, rule(**values, candidates=candidates, waits_for=rules.released_matches(claim, volumes)))

    async def _sync_prebound_claim(self, claim: Stored, name: str) -> None:
        """Binds a PVC whose `spec.volumeName` was set by the user or by an earlier sync."""
        volume = self.volumes.get(name)
        if volume is None:
            self.decide(claim, rules.NAMED_MISSING(volume=name))
            return
        reference = volume.view(PersistentVolume).spec.claim_ref
        if not reference and (problem := mismatch(volume.object, claim.object)):
            self.decide(
                claim,
                rules.NAMED_MISMATCH(volume=name, problem=problem, values=rules.compare_fields(volume, claim, problem)),
            )
            message = f'Cannot bind to requested volume "{name}": {problem}'
            self.recorder.event(claim, "Warning", "VolumeMismatch", message)
        elif not reference or is_for(volume.object, claim.object):
            with self.decide(claim, rules.BIND_NAMED(volume=name)):
                await self._bind(volume, claim)
        else:
            problem = rules.describe_claim_ref(volume, claim)
            self.decide(claim, rules.NAMED_TAKEN(volume=name, problem=problem, waits_for=blocker_names([volume])))
            message = f'volume "{name}" already bound to a different claim.'
            self.recorder.event(claim, "Warning", "FailedBinding", message)

    async def _sync_bound_claim(self, claim: Stored) -> None:
        name = claim.view(PersistentVolumeClaim).spec.volume_name
        volume = self.volumes.get(name) if name else None
        if volume is None:
            with self.decide(claim, rules.LOST()):
                await self._mark_claim_lost(claim, "ClaimLost", LOST_VOLUME if name else LOST_REFERENCE)
        elif (reference := volume.view(PersistentVolume).spec.claim_ref) is None or reference.uid == claim.uid:
            self.resolve(claim, rules.BOUND(volume=name))
            await self._bind(volume, claim)
        else:
            with self.decide(claim, rules.MISBOUND(volume=name)):
                await self._mark_claim_lost(claim, "ClaimMisbound", MISBOUND)

    async def _mark_claim_lost(self, claim: Stored, reason: str, message: str) -> None:
        if claim.view(PersistentVolumeClaim).status.phase != "Lost":
            status = {"phase": "Lost", "accessModes": None, "capacity": None, "currentVolumeAttributesClassName": None}
            await self.client.update_status(PERSISTENT_VOLUME_CLAIMS, with_fields(claim.object, status, "status"))
            self.recorder.event(claim, "Warning", reason, message)

    async def _provision_claim(self, claim: Stored) -> None:
        """Requests a PV from the external provisioner of the PVC's StorageClass."""
        name = class_of(claim.object)
        class_ = self.classes.get(name)
        if class_ is None:
            self._decide_no_match(claim, rules.CLASS_MISSING, storage_class=name)
            message = f'storageclass.storage.k8s.io "{name}" not found'
            self.recorder.event(claim, "Warning", "ProvisioningFailed", message)
            return
        provisioner = class_.view(StorageClass).provisioner
        if message := provisioning_error(provisioner):
            self._decide_no_match(claim, rules.NO_PROVISIONING, storage_class=name)
            self.recorder.event(claim, "Warning", "ProvisioningFailed", message)
            return
        provisioner = CSI_DRIVER_OF_PLUGIN.get(provisioner, provisioner)
        scope = self.decide(claim, rules.WAIT_FOR_PROVISIONER(storage_class=name, provisioner=provisioner))
        annotations = claim.metadata.annotations
        provisioner_annotations = {PROVISIONER_BETA: provisioner, PROVISIONER: provisioner}
        if not provisioner_annotations.items() <= annotations.items():
            changed = with_fields(claim.object, {"annotations": {**annotations, **provisioner_annotations}}, "metadata")
            with scope:
                await self.client.update(PERSISTENT_VOLUME_CLAIMS, changed)
        self.recorder.event(claim, "Normal", "ExternalProvisioning", EXTERNAL.format(provisioner))

    def _should_delay_binding(self, claim: Stored) -> bool:
        """Whether binding is left to the scheduler, which selects a PV or a node to provision one for."""
        class_ = self.classes.get(class_of(claim.object))
        return class_ is not None and class_.view(StorageClass).volume_binding_mode == "WaitForFirstConsumer"

    def _emit_event_for_unbound_delay_binding_claim(self, claim: Stored) -> None:
        pods = self.pods.by_index(CLAIM_INDEX, claim.key)
        consumers = sorted(pod.name for pod in pods if is_unscheduled_consumer(pod.view(Pod)))
        storage_class = class_of(claim.object)
        if consumers:
            waits_for = blocker_names(f"Pod {claim.namespace}/{name}" for name in consumers)
            class_ = self.classes.get(storage_class)
            is_static = class_ is not None and class_.view(StorageClass).provisioner == NO_PROVISIONER
            no_match = rules.describe_no_match(claim, self.volumes.list()) if is_static else ""
            decision = rules.WAIT_FOR_SCHEDULING(storage_class=storage_class, no_match=no_match, waits_for=waits_for)
            self.decide(claim, decision)
            message = WAIT_FOR_PODS_MESSAGE.format("pod" if len(consumers) == 1 else "pods", ",".join(consumers))
            self.recorder.event(claim, "Normal", "WaitForPodScheduled", message)
        else:
            other_classes = rules.describe_other_classes(claim, self.volumes.list())
            self.decide(claim, rules.WAIT_FOR_CONSUMER(storage_class=storage_class, other_classes=other_classes))
            self.recorder.event(claim, "Normal", "WaitForFirstConsumer", WAIT_FOR_CONSUMER_MESSAGE)

    def _default_class(self) -> Stored | None:
        """Returns the newest default StorageClass. Ties are broken by name."""
        defaults = [one for one in self.classes.list() if is_default_class(one)]
        by_name = sorted(defaults, key=lambda one: one.name)
        return max(by_name, key=lambda one: one.metadata.creation_timestamp, default=None)

    # -- binding: up to four writes, each skipped if it is already done -------------------------------

    async def _bind(self, volume: Stored, claim: Stored) -> None:
        volume = await self._bind_volume_to_claim(volume, claim)
        await self._update_volume_phase(volume, "Bound")
        claim = await self._bind_claim_to_volume(claim, volume)
        status = bound_claim_status(claim, volume)
        old = claim.object.get("status") or {}
        if any(old.get(name) != value for name, value in status.items()):
            await self.client.update_status(PERSISTENT_VOLUME_CLAIMS, with_fields(claim.object, status, "status"))

    async def _bind_volume_to_claim(self, volume: Stored, claim: Stored) -> Stored:
        if refers_to_claim(volume, claim):
            return volume
        changed = volume.object if is_for(volume.object, claim.object) else with_bound_by_controller(volume.object)
        claim_ref = {
            "kind": "PersistentVolumeClaim",
            "namespace": claim.namespace,
            "name": claim.name,
            "uid": claim.uid,
            "apiVersion": "v1",
            "resourceVersion": claim.metadata.resource_version,
        }
        return await self.client.update(PERSISTENT_VOLUMES, with_fields(changed, {"claimRef": claim_ref}, "spec"))

    async def _bind_claim_to_volume(self, claim: Stored, volume: Stored) -> Stored:
        changed = claim.object
        if claim.view(PersistentVolumeClaim).spec.volume_name != volume.name:
            changed = with_bound_by_controller(with_fields(changed, {"volumeName": volume.name}, "spec"))
        if BIND_COMPLETED not in annotations_of(changed):
            annotations = {**annotations_of(changed), BIND_COMPLETED: YES}
            changed = with_fields(changed, {"annotations": annotations}, "metadata")
        return claim if changed is claim.object else await self.client.update(PERSISTENT_VOLUME_CLAIMS, changed)

    # -- volumes --------------------------------------------------------------------------------------

    async def _sync_volume(self, volume: Stored) -> None:
        reference = volume.view(PersistentVolume).spec.claim_ref
        key = f"{reference.namespace}/{reference.name}" if reference else ""
        if not reference or not reference.uid:
            with self.decide(volume, rules.RESERVED(claim=key) if reference else rules.AVAILABLE()):
                volume = await self._update_volume_phase(volume, "Available")
            if volume.revision > self.volumes.revision:
                self._available.put(volume)  # A PVC from the same manifest is synced before the watch event arrives.
            return
        claim = self.claims.get(key)
        if claim is None or claim.uid != reference.uid:
            namespace = reference.namespace
            name = reference.name
            uid = reference.uid
            claim = await get_live_object(self.client, PERSISTENT_VOLUME_CLAIMS, namespace, name, uid)
        volume_name = claim.view(PersistentVolumeClaim).spec.volume_name if claim else ""
        if claim is None or (volume_name not in ("", volume.name) and is_disposable(volume)):
            if volume.view(PersistentVolume).status.phase not in ("Released", "Failed"):
                with self.decide(volume, rules.SURPLUS(claim=key) if claim else rules.RELEASE(claim=key)):
                    volume = await self._update_volume_phase(volume, "Released")
            await self._reclaim_volume(volume, key)
        elif not volume_name:
            self.decide(volume, rules.RESERVED(claim=key))
            self._sync_reserved_volume(volume, claim)
        elif volume_name == volume.name:
            with self.decide(volume, rules.VOLUME_BOUND(claim=key)):
                await self._update_volume_phase(volume, "Bound")
        else:
            with self.decide(volume, rules.UNBIND(claim=key)):
                await self._unbind_volume(volume)

    def _sync_reserved_volume(self, volume: Stored, claim: Stored) -> None:
        """Leaves the binding to the PVC's sync, unless the volume modes rule it out."""
        if volume_mode(volume.object) == volume_mode(claim.object):
            self._enqueue_claim(claim)
            return
        message = "Cannot bind PersistentVolume{} to requested PersistentVolumeClaim{} due to incompatible volumeMode."
        self.recorder.event(volume, "Warning", "VolumeMismatch", message.format("", f' "{claim.name}"'))
        self.recorder.event(claim, "Warning", "VolumeMismatch", message.format(f' "{volume.name}"', ""))

    async def _unbind_volume(self, volume: Stored) -> None:
        """Unbinds a PV whose PVC is bound to another PV. If a user set the claimRef, only its UID is removed."""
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
        await self._update_volume_phase(fresh, "Available")

    async def _reclaim_volume(self, volume: Stored, claim: str) -> None:
        spec = volume.view(PersistentVolume).spec
        is_external = PROVISIONED_BY in volume.metadata.annotations or spec.csi
        if volume.metadata.deletion_timestamp:
            self.resolve(volume, rules.ALREADY_DELETED())
            return
        if spec.persistent_volume_reclaim_policy == "Recycle":
            await self._recycle_volume(volume, claim)
            return
        if spec.persistent_volume_reclaim_policy != "Delete":
            self.decide(volume, rules.RETAIN(claim=claim, policy=spec.persistent_volume_reclaim_policy))
            return
        if is_external:
            self.decide(volume, rules.WAIT_FOR_DELETER())
            return
        problem = deletion_error(volume)
        if not problem:
            version = volume.metadata.resource_version  # A PV that has changed may have a new PVC by now.
            with self.decide(volume, rules.RECLAIM(claim=claim)), suppress(NotFoundError, ConflictError):
                await self.client.delete(PERSISTENT_VOLUMES, volume.name, resource_version=version)
            return
        scope = self.decide(volume, rules.RECLAIM_FAILED(problem=problem))
        if volume.view(PersistentVolume).status.phase != "Failed":
            with scope:
                await self._update_volume_phase(volume, "Failed", problem)
            self.recorder.event(volume, "Warning", "VolumeFailedDelete", problem)

    async def _recycle_volume(self, volume: Stored, claim: str) -> None:
        if volume.name in self._postponed_recycling:
            return
        if (await self.client.get(PERSISTENT_VOLUMES, volume.name)).revision != volume.revision:
            return  # The PV may have a new PVC by now. Its watch event causes another sync.
        users = [pod for pod in self.pods.by_index(CLAIM_INDEX, claim) if not is_pod_terminated(pod.view(Pod))]
        if users and self.claims.get(claim) is None:  # Otherwise, the Pods use a new PVC with the same name.
            self._postponed_recycling.append(volume.name)
            self.decide(volume, recycler.IN_USE(waits_for=blocker_names(users)))
            names = ",".join(sorted(pod.key for pod in users))
            self.recorder.event(volume, "Normal", "VolumeFailedRecycle", f"Volume is used by pods: {names}")
            return
        if not self._watches_recyclers:
            self._watches_recyclers = True
            self.pods.add_handler(
                on_update=lambda _, new: self._recycler_changed(new), on_delete=self._recycler_changed
            )
        outcome = await recycler.recycle(self, volume)
        if outcome == "":
            self.recorder.event(volume, "Normal", "VolumeRecycled", "Volume recycled")
            with self.decide(volume, recycler.RECYCLED(claim=claim)):
                await self._unbind_volume(volume)
        elif outcome is not None:
            if outcome != recycler.NO_RECYCLER:
                self._postponed_recycling.append(volume.name)
            with self.decide(volume, recycler.RECYCLE_FAILED(problem=outcome)):
                await self._update_volume_phase(volume, "Failed", outcome)
            if volume.view(PersistentVolume).status.phase != "Failed":
                self.recorder.event(volume, "Warning", "VolumeFailedRecycle", outcome)

    async def _update_volume_phase(self, volume: Stored, phase: str, message: str = "") -> Stored:
        if volume.view(PersistentVolume).status.phase == phase:
            return volume
        status: Object = {"phase": phase, "lastPhaseTransitionTime": self.sim.clock.timestamp()}
        if message:
            status["message"] = message
        return await self.client.update_status(PERSISTENT_VOLUMES, with_fields(volume.object, {"status": status}))

    # -- informer handlers ----------------------------------------------------------------------------

    def _enqueue_claim(self, claim: Stored) -> None:
        self.queue.add(f"claim/{claim.key}")

    def _delete_claim(self, claim: Stored) -> None:
        if name := claim.view(PersistentVolumeClaim).spec.volume_name:
            self.queue.add(f"volume/{name}")

    def _enqueue_volume(self, volume: Stored) -> None:
        self.queue.add(f"volume/{volume.name}")

    def _recycler_changed(self, pod: Stored) -> None:
        if pod.name.startswith(recycler.POD_PREFIX):
            self.queue.add(f"volume/{pod.name.removeprefix(recycler.POD_PREFIX)}")

    def _delete_volume(self, volume: Stored) -> None:
        if reference := volume.view(PersistentVolume).spec.claim_ref:
            self.queue.add(f"claim/{reference.namespace}/{reference.name}")

    async def _resync(self) -> None:
        while True:
            await self.sim.loop.sleep_period(RESYNC_SECONDS, self._has_nothing_to_resync)
            for claim in self.claims.list():
                if not self._is_claim_bound(claim):
                    self._enqueue_claim(claim)
            for volume in self.volumes.list():
                if self._is_binding_incomplete(volume):
                    self._enqueue_volume(volume)
            for name in self._postponed_recycling:
                self.queue.add(f"volume/{name}")
            self._postponed_recycling.clear()

    def _has_nothing_to_resync(self) -> bool:
        if self._postponed_recycling:
            return False
        claims_are_bound = all(map(self._is_claim_bound, self.claims.list()))
        return claims_are_bound and not any(map(self._is_binding_incomplete, self.volumes.list()))

    def _is_claim_bound(self, claim: Stored) -> bool:
        """Whether a PVC is Bound and still agrees with its PV. No event about that PV would sync the PVC."""
        view = claim.view(PersistentVolumeClaim)
        volume = self.volumes.get(view.spec.volume_name)
        if view.status.phase != "Bound" or volume is None:
            return False
        access_modes = list(volume.view(PersistentVolume).spec.access_modes)
        return refers_to_claim(volume, claim) and claim.object["status"].get("accessModes") == access_modes

    def _is_binding_incomplete(self, volume: Stored) -> bool:
        """Whether a PV is assigned to a PVC that does not name it. No event about that PVC would sync the PV."""
        view = volume.view(PersistentVolume)
        reference = view.spec.claim_ref
        if reference is None or not reference.uid or view.status.phase in ("Released", "Failed"):
            return False
        claim = self.claims.get(f"{reference.namespace}/{reference.name}")
        return claim is None or claim.view(PersistentVolumeClaim).spec.volume_name != volume.name


def storage_subject(key: str) -> str:
    """Returns the object that a key "claim/NAMESPACE/NAME" or "volume/NAME" refers to."""
    kind, name = key.split("/", 1)
    return f"PersistentVolumeClaim {name}" if kind == "claim" else f"PersistentVolume {name}"


def refers_to_claim(volume: Stored, claim: Stored) -> bool:
    """Whether a PV's claimRef has the namespace, the name and the UID of a PVC."""
    reference = volume.view(PersistentVolume).spec.claim_ref
    if reference is None:
        return False
    return (reference.namespace, reference.name, reference.uid) == (claim.namespace, claim.name, claim.uid)


def with_bound_by_controller(obj: Object) -> Object:
    """Returns the object with the annotation that it was bound by the controller and not by a user."""
    return with_fields(obj, {"annotations": {**annotations_of(obj), BOUND_BY_CONTROLLER: YES}}, "metadata")


def bound_claim_status(claim: Stored, volume: Stored) -> Object:
    """Returns the status fields of a bound PVC. After the binding, only a resizer changes its capacity."""
    spec = volume.view(PersistentVolume).spec
    phase = claim.view(PersistentVolumeClaim).status.phase
    status: Object = {"phase": "Bound", "accessModes": list(spec.access_modes)}
    if phase != "Bound":
        status["capacity"] = spec.capacity
        with suppress(KeyError, ValueError):  # The file system of a resized PV may not have been expanded yet.
            status["capacity"] = {"storage": canonical(volume.metadata.annotations[PRE_RESIZE_CAPACITY])}
    if phase == "Pending" and spec.volume_attributes_class_name:
        status["currentVolumeAttributesClassName"] = spec.volume_attributes_class_name
    return status


def is_default_class(storage_class: Stored) -> bool:
    """Whether a StorageClass is marked as the default."""
    return any(storage_class.metadata.annotations.get(name) == "true" for name in (DEFAULT_CLASS, DEFAULT_CLASS_BETA))


def is_disposable(volume: Stored) -> bool:
    """Whether a PV was provisioned for one PVC and is to be deleted after use."""
    policy = volume.view(PersistentVolume).spec.persistent_volume_reclaim_policy
    return PROVISIONED_BY in volume.metadata.annotations and policy == "Delete"


def is_unscheduled_consumer(pod: Pod) -> bool:
    """Whether a Pod that uses a PVC is waiting to be scheduled."""
    return not pod.spec.node_name and not is_pod_terminated(pod)
