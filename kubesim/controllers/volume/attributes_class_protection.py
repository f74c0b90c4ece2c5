"""Keeps a deleted VolumeAttributesClass until no PVC or PV uses it, and then removes its finalizer.

An admission plugin adds the finalizer. A PVC uses the class in its spec, the current class of its volume, and the class
that its volume is being modified to. A PV uses the class in its spec.
Upstream: pkg/controller/volume/vacprotection.
"""

from kubesim.api.resources import PERSISTENT_VOLUME_CLAIMS, PERSISTENT_VOLUMES, VOLUME_ATTRIBUTES_CLASSES
from kubesim.api.stored import Stored
from kubesim.api.views import PersistentVolume, PersistentVolumeClaim
from kubesim.controllers.blockers import blocker_names
from kubesim.controllers.controller import Controller, ControllerContext
from kubesim.controllers.volume.protection_controllers import add_finalizer, needs_sync, remove_finalizer
from kubesim.sim import Effect, Rule

CLASS_FINALIZER = "kubernetes.io/vac-protection"
CLASS_INDEX = "attributes class"


class AttributesClassProtectionController(Controller):
    """Reconciles the finalizer of VolumeAttributesClasses."""

    name = "volumeattributesclass-protection-controller"
    kind = "VolumeAttributesClass"

    def __init__(self, context: ControllerContext) -> None:
        super().__init__(context)
        self._classes = self.informers.of(VOLUME_ATTRIBUTES_CLASSES)
        self._users = (self.informers.of(PERSISTENT_VOLUME_CLAIMS), self.informers.of(PERSISTENT_VOLUMES))
        self._classes.add_handler(
            on_add=self._enqueue_if_needed, on_update=lambda _old, new: self._enqueue_if_needed(new)
        )
        for users, classes_of in zip(self._users, (classes_of_claim, classes_of_volume), strict=True):
            users.add_index(CLASS_INDEX, classes_of)
            users.add_handler(
                on_update=lambda _old, _new: self._user_changed(), on_delete=lambda _: self._user_changed()
            )

    async def reconcile(self, key: str) -> None:
        """Removes the finalizer if the class is not in use."""
        attributes_class = self._classes.get(key)
        if attributes_class is None or not needs_sync(attributes_class, CLASS_FINALIZER):
            return
        if not attributes_class.metadata.deletion_timestamp:
            await add_finalizer(self.client, VOLUME_ATTRIBUTES_CLASSES, attributes_class, CLASS_FINALIZER)
            return
        users = [user for informer in self._users for user in informer.by_index(CLASS_INDEX, key)]
        if users:
            self.decide(attributes_class, IN_USE(waits_for=blocker_names(users)))
            return
        with self.decide(attributes_class, UNUSED()):
            await remove_finalizer(self.client, VOLUME_ATTRIBUTES_CLASSES, attributes_class, CLASS_FINALIZER)

    def _enqueue_if_needed(self, attributes_class: Stored) -> None:
        if needs_sync(attributes_class, CLASS_FINALIZER):
            self.enqueue(attributes_class)

    def _user_changed(self) -> None:
        """Enqueues all classes that are being deleted. There are few, and any of them may now be unused."""
        for attributes_class in self._classes.list():
            self._enqueue_if_needed(attributes_class)


def classes_of_claim(claim: Stored) -> tuple[str, ...]:
    """Returns the names of the classes that a PVC uses."""
    view = claim.view(PersistentVolumeClaim)
    target = view.status.modify_volume_status
    names = [view.spec.volume_attributes_class_name, view.status.current_volume_attributes_class_name]
    names += [target.target_volume_attributes_class_name] if target else []
    return tuple(dict.fromkeys(filter(None, names)))


def classes_of_volume(volume: Stored) -> tuple[str, ...]:
    """Returns the name of the class that a PV uses, if any."""
    name = volume.view(PersistentVolume).spec.volume_attributes_class_name
    return (name,) if name else ()


IN_USE = Rule(
    "vac-protection.in-use",
    Effect.WAITS,
    brief="still used by {waits_for}",
    text="VolumeAttributesClass {name} stays Terminating, because it is still used by {waits_for}.",
    remedy="Delete those objects, or change their `volumeAttributesClassName`.",
    controlled_by="metadata.finalizers",
)
UNUSED = Rule(
    "vac-protection.unused",
    Effect.ACTS,
    brief="not in use, so the deletion can finish",
    text="The protection controller removed its finalizer from the deleted VolumeAttributesClass {name}, because "
    "no PVC or PersistentVolume used it.",
)
