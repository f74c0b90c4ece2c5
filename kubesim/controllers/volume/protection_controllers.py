"""Removes the finalizers of claims and volumes that are being deleted, once they are not in use.

Admission gives each a finalizer. A claim is in use while a Pod mounts it, a volume while it is bound to a claim.
Upstream: pkg/controller/volume/{pvcprotection,pvprotection}.
"""

from __future__ import annotations

from kubesim.api.errors import NotFoundError
from kubesim.api.meta import with_fields
from kubesim.api.resources import (
    PERSISTENT_VOLUME_CLAIMS,
    PERSISTENT_VOLUMES,
    PODS,
    VOLUME_ATTRIBUTES_CLASSES,
    Resource,
)
from kubesim.api.stored import Stored
from kubesim.api.views import PersistentVolume, PersistentVolumeClaim, Pod
from kubesim.client.client import Client
from kubesim.client.informer import Informer, Informers
from kubesim.controllers.controller import Controller, ControllerContext
from kubesim.controllers.pods import is_pod_terminal

CLAIM_FINALIZER = "kubernetes.io/pvc-protection"
VOLUME_FINALIZER = "kubernetes.io/pv-protection"
CLAIM_INDEX = "claim"


class ClaimProtectionController(Controller):
    """Reconciles claims that are being deleted."""

    name = "persistentvolumeclaim-protection-controller"
    service_account = "pvc-protection-controller"

    def __init__(self, context: ControllerContext) -> None:
        super().__init__(context)
        self._claims = self.informers.of(PERSISTENT_VOLUME_CLAIMS)
        self._pods = pods_by_claim(self.informers)
        self._claims.add_handler(on_add=self._changed, on_update=lambda _old, new: self._changed(new))
        self._pods.add_handler(on_update=self._pod_updated, on_delete=self._pod_gone)

    async def reconcile(self, key: str) -> None:
        """Removes the finalizer if no Pod uses the claim."""
        claim = self._claims.get(key)
        if claim is None or not is_waiting(claim, CLAIM_FINALIZER):
            return
        if any(holds(pod, key) for pod in self._pods.by_index(CLAIM_INDEX, key)):
            return  # The deletion of the Pod enqueues it again.
        live = await self.client.list(PODS, claim.namespace)
        if any(holds(pod, key) for pod in live.items):
            return  # The cache is behind.
        await release(self.client, PERSISTENT_VOLUME_CLAIMS, claim, CLAIM_FINALIZER)

    def _changed(self, claim: Stored) -> None:
        if is_waiting(claim, CLAIM_FINALIZER):
            self.enqueue(claim)

    def _pod_updated(self, _: Stored, pod: Stored) -> None:
        if pod.view(Pod).spec.volumes and is_pod_terminal(pod.view(Pod)):
            self._pod_gone(pod)

    def _pod_gone(self, pod: Stored) -> None:
        for key in claims_of(pod):
            claim = self._claims.get(key)
            if claim is not None:
                self._changed(claim)


class VolumeProtectionController(Controller):
    """Reconciles volumes that are being deleted."""

    name = "persistentvolume-protection-controller"
    service_account = "pv-protection-controller"

    def __init__(self, context: ControllerContext) -> None:
        super().__init__(context)
        self._volumes = self.informers.of(PERSISTENT_VOLUMES)
        self._volumes.add_handler(on_add=self._changed, on_update=lambda _old, new: self._changed(new))

    async def reconcile(self, key: str) -> None:
        """Removes the finalizer if the volume is not bound."""
        volume = self._volumes.get(key)
        if volume is None or not is_waiting(volume, VOLUME_FINALIZER):
            return
        if volume.view(PersistentVolume).status.phase != "Bound":
            await release(self.client, PERSISTENT_VOLUMES, volume, VOLUME_FINALIZER)

    def _changed(self, volume: Stored) -> None:
        if is_waiting(volume, VOLUME_FINALIZER):
            self.enqueue(volume)


def pods_by_claim(informers: Informers) -> Informer:
    """The informer of Pods, with the index CLAIM_INDEX."""
    pods = informers.of(PODS)
    if not pods.has_index(CLAIM_INDEX):
        pods.add_index(CLAIM_INDEX, claims_of)
    return pods


def claims_of(pod: Stored) -> tuple[str, ...]:
    """The keys of the claims that a Pod's volumes name, including those made for the Pod."""
    keys = []
    for volume in pod.view(Pod).spec.volumes:
        if volume.persistent_volume_claim:
            keys.append(f"{pod.namespace}/{volume.persistent_volume_claim.claim_name}")
        elif volume.ephemeral is not None:
            keys.append(f"{pod.namespace}/{pod.name}-{volume.name}")
    return tuple(keys)


def holds(pod: Stored, key: str) -> bool:
    """Whether a Pod keeps a claim from being deleted.

    A Pod that names the claim does so until it is deleted itself; for a claim that was made for the Pod it suffices
    that the Pod is shut down. A Pod without a node does not, since no kubelet starts it with a claim that is being
    deleted.
    """
    view = pod.view(Pod)
    if not view.spec.node_name or key not in claims_of(pod):
        return False
    name = key.rpartition("/")[2]
    claims = [volume.persistent_volume_claim for volume in view.spec.volumes]
    is_shut_down = view.metadata.deletion_timestamp and not view.metadata.deletion_grace_period_seconds
    return any(claim.claim_name == name for claim in claims if claim) or not is_shut_down


def is_waiting(stored: Stored, finalizer: str) -> bool:
    """Whether an object is being deleted and still has `finalizer`."""
    return bool(stored.metadata.deletion_timestamp) and finalizer in stored.metadata.finalizers


async def release(client: Client, resource: Resource, stored: Stored, finalizer: str) -> None:
    """Removes a finalizer."""
    kept = [name for name in stored.metadata.finalizers if name != finalizer]
    try:
        await client.update(resource, with_fields(stored.object, {"finalizers": kept or None}, "metadata"))
    except NotFoundError:
        return  # Gone meanwhile.


# -- attributes class protection controller ------------------------------------------------------------
# Removes the finalizer of VolumeAttributesClasses that are being deleted, once they are not in use.
#
# Admission gives each class the finalizer. A claim uses the class in its spec, the present one of its volume, and the
# one that its volume is being modified to; a volume uses the one in its spec. Upstream:
# pkg/controller/volume/vacprotection. Left out: classes from before admission gave them the finalizer.

CLASS_FINALIZER = "kubernetes.io/vac-protection"
CLASS_INDEX = "attributes class"


class AttributesClassProtectionController(Controller):
    """Reconciles classes that are being deleted."""

    name = "volumeattributesclass-protection-controller"

    def __init__(self, context: ControllerContext) -> None:
        super().__init__(context)
        self._classes = self.informers.of(VOLUME_ATTRIBUTES_CLASSES)
        self._users = (self.informers.of(PERSISTENT_VOLUME_CLAIMS), self.informers.of(PERSISTENT_VOLUMES))
        self._classes.add_handler(on_add=self._changed, on_update=lambda _old, new: self._changed(new))
        for users, classes_of in zip(self._users, (classes_of_claim, classes_of_volume), strict=True):
            users.add_index(CLASS_INDEX, classes_of)
            users.add_handler(
                on_update=lambda _old, _new: self._user_changed(), on_delete=lambda _: self._user_changed()
            )

    async def reconcile(self, key: str) -> None:
        """Removes the finalizer if the class is not in use."""
        found = self._classes.get(key)
        if found is None or not is_waiting(found, CLASS_FINALIZER):
            return
        if not any(users.by_index(CLASS_INDEX, key) for users in self._users):
            await release(self.client, VOLUME_ATTRIBUTES_CLASSES, found, CLASS_FINALIZER)

    def _changed(self, found: Stored) -> None:
        if is_waiting(found, CLASS_FINALIZER):
            self.enqueue(found)

    def _user_changed(self) -> None:
        """Enqueues all classes that are being deleted, which are few: one may no longer be in use."""
        for found in self._classes.list():
            self._changed(found)


def classes_of_claim(claim: Stored) -> tuple[str, ...]:
    """The names of the classes that a claim uses."""
    view = claim.view(PersistentVolumeClaim)
    target = view.status.modify_volume_status
    names = [view.spec.volume_attributes_class_name, view.status.current_volume_attributes_class_name]
    names += [target.target_volume_attributes_class_name] if target else []
    return tuple(dict.fromkeys(filter(None, names)))


def classes_of_volume(volume: Stored) -> tuple[str, ...]:
    """The name of the class that a volume uses."""
    name = volume.view(PersistentVolume).spec.volume_attributes_class_name
    return (name,) if name else ()
