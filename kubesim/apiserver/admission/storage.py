"""The admission plugins for storage: DefaultStorageClass, StorageObjectInUseProtection, PersistentVolumeClaimResize.

A PersistentVolumeClaim (PVC) without a StorageClass gets the default one. PVCs, PVs and VolumeAttributesClasses get a
finalizer that protects them while they are in use. A bound PVC can be expanded only if its StorageClass allows it.
Upstream: plugin/pkg/admission/storage.
"""

from kubesim.api.meta import field, with_fields
from kubesim.api.quantity import parse
from kubesim.api.resources import (
    PERSISTENT_VOLUME_CLAIMS,
    PERSISTENT_VOLUMES,
    STORAGE_CLASSES,
    VOLUME_ATTRIBUTES_CLASSES,
)
from kubesim.api.services import STORAGE_CLASS_ANNOTATION
from kubesim.api.stored import Object
from kubesim.api.volume_match import class_of
from kubesim.apiserver.admission.plugin import CREATE, UPDATE, AdmissionPlugin, Attributes, Target
from kubesim.apiserver.explanation import Explanation
from kubesim.apiserver.kinds.storage import IS_DEFAULT, newest_default
from kubesim.sim import Effect, Rule

FINALIZERS = {
    PERSISTENT_VOLUME_CLAIMS: "kubernetes.io/pvc-protection",
    PERSISTENT_VOLUMES: "kubernetes.io/pv-protection",
    VOLUME_ATTRIBUTES_CLASSES: "kubernetes.io/vac-protection",
}
CANNOT_GROW = (
    "only dynamically provisioned pvc can be resized and the storageclass that provisions the pvc must support resize"
)


class DefaultStorageClass(AdmissionPlugin):
    """Sets the default StorageClass on PVCs."""

    name = "DefaultStorageClass"

    def handles(self, target: Target) -> bool:
        """New PVCs."""
        return target == (CREATE, PERSISTENT_VOLUME_CLAIMS, "")

    def mutate(self, attributes: Attributes) -> Object:
        """Sets storageClassName to the newest default StorageClass, unless the PVC names a class."""
        obj = attributes.obj
        annotations = obj["metadata"].get("annotations") or {}
        if STORAGE_CLASS_ANNOTATION in annotations or (obj.get("spec") or {}).get("storageClassName") is not None:
            return obj
        found = newest_default(self.lookup_all(STORAGE_CLASSES), IS_DEFAULT)
        if found is None:
            return obj
        attributes.note_mutation(DEFAULT_CLASS(storage_class=found.name, part=self.name))
        return with_fields(obj, {"storageClassName": found.name}, "spec")


class StorageObjectInUseProtection(AdmissionPlugin):
    """Adds the protection finalizers."""

    name = "StorageObjectInUseProtection"

    def handles(self, target: Target) -> bool:
        """New PVCs, PVs and VolumeAttributesClasses."""
        return target.operation == CREATE and not target.subresource and target.resource in FINALIZERS

    def mutate(self, attributes: Attributes) -> Object:
        """Appends the finalizer if it is missing."""
        finalizer = FINALIZERS[attributes.context.request.resource]
        present = attributes.obj["metadata"].get("finalizers") or []
        if finalizer in present:
            return attributes.obj
        return with_fields(attributes.obj, {"finalizers": [*present, finalizer]}, "metadata")


class PersistentVolumeClaimResize(AdmissionPlugin):
    """Rejects the expansion of a PVC whose StorageClass does not allow it."""

    name = "PersistentVolumeClaimResize"

    def handles(self, target: Target) -> bool:
        """PVC updates."""
        return target == (UPDATE, PERSISTENT_VOLUME_CLAIMS, "")

    def validate(self, attributes: Attributes) -> None:
        """Allows a larger request only for a bound PVC whose StorageClass has allowVolumeExpansion."""
        old = attributes.old
        assert old is not None, "this is an update"
        sizes = [field(obj, "spec.resources.requests") or {} for obj in (attributes.obj, old)]
        new_size, old_size = (parse(size.get("storage", 0)).nano for size in sizes)
        if new_size <= old_size:
            return
        if field(old, "status.phase") != "Bound":
            raise attributes.refuse("Only bound persistent volume claims can be expanded")
        names = [class_of(obj) for obj in (attributes.obj, old)]
        found = self.lookup(STORAGE_CLASSES, names[0], "") if names[0] and names[0] == names[1] else None
        if found is None or not found.object.get("allowVolumeExpansion"):
            explanation = None
            if found is not None:
                explanation = Explanation(NOT_EXPANDABLE(storage_class=found.name), (f"StorageClass {found.name}",))
            raise attributes.refuse(CANNOT_GROW, explanation)


DEFAULT_CLASS = Rule(
    "admission.mutation.default-storage-class",
    Effect.SETTLED,
    brief="gets the default StorageClass {storage_class}",
    text="PersistentVolumeClaim {name} named no StorageClass, so the DefaultStorageClass admission plugin gave it the "
    'default, {storage_class}. Only `storageClassName: ""` requests a volume without a class.',
    controlled_by="spec.storageClassName, StorageClass annotation storageclass.kubernetes.io/is-default-class",
)
NOT_EXPANDABLE = Rule(
    "admission.volume-not-expandable",
    Effect.REFUSES,
    brief="StorageClass {storage_class} did not allow expansion",
    text="The API server rejected a request to expand {target}, because StorageClass {storage_class} did not allow "
    "volume expansion.",
    remedy="Set allowVolumeExpansion: true on StorageClass {storage_class}, and send the request again.",
    controlled_by="StorageClass allowVolumeExpansion",
)
