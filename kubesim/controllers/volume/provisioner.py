"""An external provisioner: creates PersistentVolumes for claims, and deletes them when they are released.

The volume binder in kube-controller-manager only writes the provisioner's name to the claim's annotation
`volume.kubernetes.io/storage-provisioner`, and waits. The provisioner creates a PersistentVolume that refers to the
claim, and the binder binds the two. When the claim is deleted and the volume is Released with the reclaim policy
Delete, the provisioner deletes the volume.

Upstream: sigs.k8s.io/sig-storage-lib-external-provisioner, used by minikube's storage-provisioner and every CSI driver.
Left out: leader election, capacity tracking, cloning and snapshots, a threshold of failed attempts, and restoring the
finalizer when the reclaim policy returns to Delete.
"""

import asyncio
from collections.abc import Callable, Iterable, Iterator
from typing import Any

import msgspec

from kubesim.api.errors import AlreadyExistsError, NotFoundError
from kubesim.api.meta import with_fields
from kubesim.api.resources import NODES, PERSISTENT_VOLUME_CLAIMS, PERSISTENT_VOLUMES, STORAGE_CLASSES
from kubesim.api.services import PROVISIONED_BY, SELECTED_NODE
from kubesim.api.stored import Object, Stored
from kubesim.api.volume_match import annotations_of, class_of
from kubesim.controllers.controller import Controller, ControllerContext
from kubesim.controllers.volume.persistent_volume_controller import storage_subject
from kubesim.sim import Effect, Rule

ASKED = ("volume.kubernetes.io/storage-provisioner", "volume.beta.kubernetes.io/storage-provisioner")
FINALIZER = "external-provisioner.volume.kubernetes.io/finalizer"
ZONAL = "zonal"  # A StorageClass parameter: with "true", a volume can be used only in the zone of its first Pod.
ZONE = "topology.kubernetes.io/zone"
SHARED_MODES = {"ReadWriteMany", "ReadOnlyMany"}


class VolumeType(msgspec.Struct, frozen=True):
    """What a provisioner creates: its name, the provisioning delay, and the fields of the volume's spec."""

    provisioner: str
    seconds: float
    source: Callable[[Object], Object]
    annotations: Callable[[Object], dict[str, str]] = lambda _claim: {}
    has_finalizer: bool = False
    supports_block: bool = False
    replaces: Callable[[str], bool] = lambda _provisioner: False  # Whether it also does another provisioner's work.
    # Called with a volume that is about to be created or deleted, and all other PersistentVolumes.
    create_storage: Callable[[Object, Iterable[Stored]], None] = lambda _volume, _others: None
    delete_storage: Callable[[Object, Iterable[Stored]], None] = lambda _volume, _others: None


class Provisioner(Controller):
    """Provisions and deletes PersistentVolumes. Queue keys are "claim/NAMESPACE/NAME" and "volume/NAME"."""

    name = "provisioner"
    workers = 4

    def __init__(self, context: ControllerContext, kind: VolumeType) -> None:
        super().__init__(context)
        self._kind = kind
        self._claims = self.informers.of(PERSISTENT_VOLUME_CLAIMS)
        self._volumes = self.informers.of(PERSISTENT_VOLUMES)
        self._classes = self.informers.of(STORAGE_CLASSES)
        self._claims.add_handler(on_add=self._claim_seen, on_update=lambda _, new: self._claim_seen(new))
        self._volumes.add_handler(on_add=self._volume_seen, on_update=lambda _, new: self._volume_seen(new))
        self._classes.add_handler(on_add=self._class_added)

    async def reconcile(self, key: str) -> None:
        """Provisions the volume for one PersistentVolumeClaim, or deletes one PersistentVolume."""
        kind, name = key.split("/", 1)
        if kind == "claim":
            claim = self._claims.get(name)
            if claim is not None and self._is_asked(claim):
                await self._provision(claim)
            return
        volume = self._volumes.get(name)
        if volume is not None and self._is_to_delete(volume):
            with self.decide(volume, DELETE(provisioner=self._kind.provisioner)):
                await self._delete(volume)
        elif volume is not None and self._has_unneeded_finalizer(volume):
            await self._remove_finalizer(volume)

    def subject_of(self, key: str) -> str:
        """Returns the PVC or the PV that a key refers to."""
        return storage_subject(key)

    async def _provision(self, claim: Stored) -> None:
        name = f"pvc-{claim.uid}"
        class_ = self._classes.get(class_of(claim.object))
        if class_ is None or self._volumes.get(name) is not None:
            return
        if claim.object["spec"].get("volumeMode") == "Block" and not self._kind.supports_block:
            self.decide(claim, BLOCK_UNSUPPORTED(provisioner=self._kind.provisioner))
            words = f"{self._kind.provisioner} does not support block volume provisioning"
            self.recorder.event(claim, "Warning", "ProvisioningFailed", words)
            return
        words = f'External provisioner is provisioning volume for claim "{claim.key}"'
        self.recorder.event(claim, "Normal", "Provisioning", words)
        if claim.object["spec"].get("selector"):
            self.decide(claim, SELECTOR_UNSUPPORTED(provisioner=self._kind.provisioner))
            words = f'failed to provision volume with StorageClass "{class_.name}": claim Selector is not supported'
            self.recorder.event(claim, "Warning", "ProvisioningFailed", words)
            return
        await asyncio.sleep(self._kind.seconds)
        volume = self._volume(name, claim.object, class_.object)
        if zone := await self._zone_for(claim.object, class_.object):
            terms = [{"matchExpressions": [{"key": ZONE, "operator": "In", "values": [zone]}]}]
            volume = with_fields(volume, {"nodeAffinity": {"required": {"nodeSelectorTerms": terms}}}, "spec")
        self._kind.create_storage(volume, self._other_volumes(name))
        try:
            with self.decide(claim, PROVISION(provisioner=self._kind.provisioner, volume=name)):
                await self.client.create(PERSISTENT_VOLUMES, volume)
        except AlreadyExistsError:
            return
        self.recorder.event(claim, "Normal", "ProvisioningSucceeded", f"Successfully provisioned volume {name}")

    async def _zone_for(self, claim: Object, class_: Object) -> str:
        """The zone of the node that the scheduler selected; "" if the volume is not restricted to a zone."""
        node_name = annotations_of(claim).get(SELECTED_NODE)
        is_zonal = (class_.get("parameters") or {}).get(ZONAL) == "true" or self._kind.replaces(class_["provisioner"])
        if not (is_zonal and node_name) or SHARED_MODES.intersection(claim["spec"]["accessModes"]):
            return ""
        node = await self.client.get(NODES, node_name)
        return str((node.object["metadata"].get("labels") or {}).get(ZONE, ""))

    def _volume(self, name: str, claim: Object, class_: Object) -> Object:
        metadata = claim["metadata"]
        spec = claim["spec"]
        annotations = {**self._kind.annotations(claim), PROVISIONED_BY: self._kind.provisioner}
        described: dict[str, Any] = {"name": name, "annotations": annotations}
        if self._kind.has_finalizer:
            described["finalizers"] = [FINALIZER]
        reference = {
            "kind": "PersistentVolumeClaim", "namespace": metadata["namespace"], "name": metadata["name"],
            "uid": metadata["uid"], "apiVersion": "v1", "resourceVersion": metadata["resourceVersion"],
        }  # fmt: skip
        made: dict[str, Any] = {
            "capacity": {"storage": spec["resources"]["requests"]["storage"]},
            "accessModes": spec["accessModes"],
            "claimRef": reference,
            "persistentVolumeReclaimPolicy": class_.get("reclaimPolicy", "Delete"),
            "storageClassName": class_["metadata"]["name"],
            "volumeMode": spec.get("volumeMode", "Filesystem"),
            **self._kind.source(claim),
        }
        if spec.get("volumeAttributesClassName"):
            made["volumeAttributesClassName"] = spec["volumeAttributesClassName"]
        if class_.get("mountOptions"):
            made["mountOptions"] = class_["mountOptions"]
        return {"apiVersion": "v1", "kind": "PersistentVolume", "metadata": described, "spec": made}

    async def _delete(self, volume: Stored) -> None:
        await asyncio.sleep(self._kind.seconds)
        self._kind.delete_storage(volume.object, self._other_volumes(volume.name))
        try:
            remaining = await self.client.delete(PERSISTENT_VOLUMES, volume.name)
            if remaining is not None and FINALIZER in (remaining.object["metadata"].get("finalizers") or ()):
                await self._remove_finalizer(remaining)
        except NotFoundError:
            return

    async def _remove_finalizer(self, volume: Stored) -> None:
        kept = [each for each in volume.metadata.finalizers if each != FINALIZER]
        await self.client.update(
            PERSISTENT_VOLUMES, with_fields(volume.object, {"finalizers": kept or None}, "metadata")
        )

    def _has_unneeded_finalizer(self, volume: Stored) -> bool:
        """The finalizer ensures that the storage is deleted, so only the reclaim policy Delete needs it."""
        if volume.object["spec"].get("persistentVolumeReclaimPolicy") == "Delete":
            return False
        is_own = annotations_of(volume.object).get(PROVISIONED_BY) == self._kind.provisioner
        return is_own and FINALIZER in volume.metadata.finalizers

    def _other_volumes(self, name: str) -> Iterator[Stored]:
        return (each for each in self._volumes.list() if each.name != name)

    def _is_asked(self, claim: Stored) -> bool:
        """Whether the binder has requested a volume and, for WaitForFirstConsumer, a node has been selected."""
        annotations = annotations_of(claim.object)
        if claim.object["spec"].get("volumeName") or "deletionTimestamp" in claim.object["metadata"]:
            return False
        asked = [annotations[name] for name in ASKED if name in annotations]
        if self._kind.provisioner not in asked and not any(map(self._kind.replaces, asked)):
            return False
        class_ = self._classes.get(class_of(claim.object))
        waits = class_ is not None and class_.object.get("volumeBindingMode") == "WaitForFirstConsumer"
        return not waits or SELECTED_NODE in annotations

    def _is_to_delete(self, volume: Stored) -> bool:
        if annotations_of(volume.object).get(PROVISIONED_BY) != self._kind.provisioner:
            return False
        if volume.object["spec"].get("persistentVolumeReclaimPolicy") != "Delete":
            return False
        if "deletionTimestamp" in volume.object["metadata"] and not self._kind.has_finalizer:
            return False
        return (volume.object.get("status") or {}).get("phase") in ("Released", "Failed")

    def _claim_seen(self, claim: Stored) -> None:
        if self._is_asked(claim):
            self.queue.add(f"claim/{claim.key}")
        elif claim.object["spec"].get("volumeName"):
            self.resolve(claim, NOT_NEEDED())

    def _class_added(self, _: Stored) -> None:
        for claim in filter(self._is_asked, self._claims.list()):
            self._claim_seen(claim)

    def _volume_seen(self, volume: Stored) -> None:
        if self._is_to_delete(volume) or self._has_unneeded_finalizer(volume):
            self.queue.add(f"volume/{volume.name}")


PROVISION = Rule(
    "provisioner.provision",
    Effect.ACTS,
    brief="the provisioner creates PV {volume} for the PVC",
    text="The provisioner {provisioner} created PersistentVolume {volume} for PVC {name}, because the PVC's "
    "StorageClass names this provisioner.",
    controlled_by="spec.storageClassName",
)
SELECTOR_UNSUPPORTED = Rule(
    "provisioner.selector-unsupported",
    Effect.REFUSES,
    brief="a PVC with a selector is not provisioned",
    text="The provisioner {provisioner} creates no volume for PVC {name}, because the PVC has a selector. Such a "
    "PVC can bind only to an existing PersistentVolume.",
    remedy="An existing PersistentVolume needs the selected labels and the PVC's storageClassName. Only a PVC without "
    "`spec.selector` gets a new, empty volume.",
    controlled_by="spec.selector",
)
BLOCK_UNSUPPORTED = Rule(
    "provisioner.block-unsupported",
    Effect.REFUSES,
    brief="this provisioner creates no block volumes",
    text="The provisioner {provisioner} creates no volume for PVC {name}, because it does not support "
    "volumeMode Block.",
    remedy="Recreate the PVC with `volumeMode: Filesystem`, or with a StorageClass for disks, such as network-disk.",
    controlled_by="spec.volumeMode",
)
NOT_NEEDED = Rule(
    "provisioner.not-needed",
    Effect.SETTLED,
    brief="the PVC already has a volume",
    text="PVC {name} has a PersistentVolume, so there is nothing to provision.",
)
DELETE = Rule(
    "provisioner.delete",
    Effect.ACTS,
    brief="its PVC is gone, and the reclaim policy is Delete",
    text="The provisioner {provisioner} deleted PersistentVolume {name}, because its PVC had been deleted and its "
    "reclaim policy was Delete.",
    controlled_by="spec.persistentVolumeReclaimPolicy",
)
