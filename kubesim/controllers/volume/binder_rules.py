"""The rules of the PersistentVolume controller, and the reasons why no PV matches a PVC."""

from collections.abc import Collection, Iterable

from kubesim.api.meta import field
from kubesim.api.selectors import label_selector
from kubesim.api.stored import Stored
from kubesim.api.views import PersistentVolume
from kubesim.api.volume_match import class_of, is_for, mismatch
from kubesim.controllers.blockers import blocker_names
from kubesim.sim import Effect, Rule

CANDIDATES_MAX = 3
NOT_AVAILABLE = "it is not Available yet"


def describe_candidates(claim: Stored, volumes: Iterable[Stored]) -> str:
    """Returns why the existing PVs do not match a PVC. Those without a PVC come first."""
    candidates = sorted(volumes, key=lambda each: (each.view(PersistentVolume).status.phase == "Bound", each.name))
    reasons = [f"{volume.name}: {rejection_reason(volume, claim)}" for volume in candidates[:CANDIDATES_MAX]]
    if len(candidates) > CANDIDATES_MAX:
        reasons.append(f"and {len(candidates) - CANDIDATES_MAX} more")
    return "; ".join(reasons) or "there are no PersistentVolumes"


def released_matches(claim: Stored, volumes: Iterable[Stored]) -> list[str]:
    """Returns the names of the Released PVs that would match a PVC without their claimRef."""
    released = (each for each in volumes if each.view(PersistentVolume).status.phase == "Released")
    selector = label_selector(claim.object["spec"].get("selector") or {})
    selected = (each for each in released if selector.matches(each.metadata.labels))
    return blocker_names(each for each in selected if not mismatch(each.object, claim.object))


def rejection_reason(volume: Stored, claim: Stored) -> str:
    """Returns why a PV cannot be bound to a PVC."""
    reference = volume.view(PersistentVolume).spec.claim_ref
    selector = claim.object["spec"].get("selector")
    if volume.metadata.deletion_timestamp:
        return "it is being deleted"
    if reference and not is_for(volume.object, claim.object):
        return f"it {describe_claim_ref(volume, claim)}"
    if problem := mismatch(volume.object, claim.object, ignores_class=reference is not None):
        return problem + compare_fields(volume, claim, problem)
    if selector is not None and not label_selector(selector).matches(volume.metadata.labels):
        return "its labels do not match the selector"
    return NOT_AVAILABLE


def describe_claim_ref(volume: Stored, claim: Stored) -> str:
    """Returns a predicate for a PV whose claimRef does not refer to this PVC."""
    phase = volume.view(PersistentVolume).status.phase
    namespace = field(volume.object, "spec.claimRef.namespace")
    name = field(volume.object, "spec.claimRef.name")
    if not namespace:
        return f"has a claimRef without a namespace, so it matches no PVC, not even one named {name}"
    if phase in ("Released", "Failed"):
        return f"is {phase}, and its claimRef still names a deleted PVC"
    if f"{namespace}/{name}" == claim.key:
        return "has a claimRef with the UID of another PVC of the same name"
    return f"belongs to PVC {namespace}/{name}"


def compare_fields(volume: Stored, claim: Stored, problem: str) -> str:
    """Returns the two values that the message of `mismatch` is about, in brackets."""
    specs = [volume.object["spec"], claim.object["spec"]]
    if volume.metadata.deletion_timestamp:
        return ""
    if "volumeAttributesClassName" in problem:
        values = [f'"{each.get("volumeAttributesClassName", "")}"' for each in specs]
    elif "storageClassName" in problem:
        values = [f'"{class_of(each.object)}"' for each in (volume, claim)]
    elif "accessMode" in problem:
        values = [", ".join(each.get("accessModes") or ()) for each in specs]
    elif "volumeMode" in problem:
        values = [each.get("volumeMode", "Filesystem") for each in specs]
    else:
        values = [field(volume.object, "spec.capacity.storage"), field(claim.object, "spec.resources.requests.storage")]
    return f" [the PV has {values[0]}, the PVC requests {values[1]}]"


def describe_no_match(claim: Stored, volumes: Collection[Stored]) -> str:
    """Returns a sentence for a PVC whose class has no provisioner; "" if a PV may match it."""
    if any(rejection_reason(volume, claim) == NOT_AVAILABLE for volume in volumes):
        return ""
    candidates = describe_candidates(claim, volumes)
    return f" That class does not provision volumes, and no PersistentVolume matches the PVC ({candidates})."


def describe_other_classes(claim: Stored, volumes: Iterable[Stored]) -> str:
    """Returns a sentence about the Available PVs whose class differs from the PVC's; "" if there are none."""
    available = (each for each in volumes if each.view(PersistentVolume).status.phase == "Available")
    others = [each for each in available if class_of(each.object) != class_of(claim.object)]
    if not others:
        return ""
    return (
        f" The PVC cannot bind to the Available PersistentVolume {others[0].name}, which has the storageClassName "
        f'"{class_of(others[0].object)}". To use that volume, create the PVC with the same storageClassName.'
    )


# -- PVCs ---------------------------------------------------------------------------------------------

RESERVE = " Any matching PVC can take a volume, even without a selector, unless the volume's claimRef reserves it."

BEST_MATCH = Rule(
    "pvc.best-match",
    Effect.ACTS,
    brief="{volume} is the smallest PV that matches",
    text="The PersistentVolume controller bound PVC {name} to PersistentVolume {volume}, because it was the "
    "smallest available one with the requested class and size, and with the fewest unneeded access modes. Matching "
    "volumes: {matching}. A PVC gets the whole volume, even if it requests less.",
    controlled_by="spec.storageClassName, spec.accessModes, spec.resources, spec.volumeMode, spec.selector",
)
BIND_RESERVED = Rule(
    "pvc.reserved-volume",
    Effect.ACTS,
    brief="PV {volume} is reserved for the PVC",
    text="The PersistentVolume controller bound PVC {name} to PersistentVolume {volume}, because that volume's "
    "claimRef named the PVC.",
    controlled_by="PersistentVolume spec.claimRef",
)
BIND_NAMED = Rule(
    "pvc.named-volume",
    Effect.ACTS,
    brief="the PVC requests PV {volume} by name",
    text="The PersistentVolume controller bound PVC {name} to PersistentVolume {volume}, because the PVC's "
    "volumeName named it.",
    controlled_by="spec.volumeName",
)
BOUND = Rule(
    "pvc.bound",
    Effect.SETTLED,
    brief="bound to PV {volume}",
    text="PVC {name} is bound to PersistentVolume {volume}.",
)
USE_DEFAULT_CLASS = Rule(
    "pvc.default-class",
    Effect.ACTS,
    brief="the PVC gets the default StorageClass {storage_class}",
    text="The PersistentVolume controller chose for PVC {name} the default StorageClass {storage_class}, because the "
    "PVC had no class and no PersistentVolume matched it.",
    controlled_by="spec.storageClassName",
)
NO_CLASS = Rule(
    "pvc.no-class",
    Effect.WAITS,
    brief="no matching PV, and no StorageClass",
    text="PVC {name} is Pending, because no PersistentVolume matches it ({candidates}), and it has no StorageClass "
    "that could provision one.",
    remedy="Create a matching PersistentVolume, or a default StorageClass with a provisioner. A PVC with "
    '`storageClassName: ""` never gets the default class.' + RESERVE,
    controlled_by="spec.storageClassName, spec.accessModes, spec.resources, spec.volumeMode, spec.selector",
)
CLASS_MISSING = Rule(
    "pvc.class-not-found",
    Effect.WAITS,
    brief="StorageClass {storage_class} does not exist",
    text="PVC {name} is Pending, because no PersistentVolume matches it ({candidates}). None can be provisioned, "
    "because its StorageClass {storage_class} does not exist.",
    remedy="Create the StorageClass or a matching PersistentVolume, or recreate the PVC with a class from `kubectl "
    "get storageclass`." + RESERVE,
    controlled_by="spec.storageClassName",
)
NO_PROVISIONING = Rule(
    "pvc.no-provisioner",
    Effect.WAITS,
    brief="no matching PV, and the class cannot provision one",
    text="PVC {name} is Pending, because no PersistentVolume matches it ({candidates}), and StorageClass "
    "{storage_class} does not provision volumes.",
    remedy="Create a matching PersistentVolume with `storageClassName: {storage_class}`." + RESERVE,
    controlled_by="spec.storageClassName, spec.accessModes, spec.resources, spec.volumeMode, spec.selector",
)
WAIT_FOR_PROVISIONER = Rule(
    "pvc.external-provisioner",
    Effect.WAITS,
    brief="waiting for the provisioner {provisioner}",
    text="PVC {name} is Pending until {provisioner}, the provisioner of StorageClass {storage_class}, creates a "
    "PersistentVolume. No existing one matches.",
    remedy="If this takes long, check that the provisioner {provisioner} is installed and running, or create a "
    "matching PersistentVolume.",
    controlled_by="StorageClass provisioner",
)
WAIT_FOR_CONSUMER = Rule(
    "pvc.wait-for-first-consumer",
    Effect.WAITS,
    brief="waiting for a Pod that uses the PVC",
    text="PVC {name} is Pending, because StorageClass {storage_class} uses WaitForFirstConsumer, which binds a PVC "
    "only when the scheduler places a Pod that uses it. At the last sync, no such Pod was waiting to be "
    "scheduled.{other_classes}",
    remedy="Create a Pod that uses the PVC. Do not set its `nodeName`, because that bypasses the scheduler.",
    controlled_by="StorageClass volumeBindingMode",
)
WAIT_FOR_SCHEDULING = Rule(
    "pvc.wait-for-scheduling",
    Effect.WAITS,
    brief="waiting for its Pod to be scheduled",
    text="PVC {name} is Pending until the scheduler selects a node for {waits_for}, because StorageClass "
    "{storage_class} uses WaitForFirstConsumer.{no_match}",
    remedy="Fix what keeps {waits_for} from being scheduled.",
    controlled_by="StorageClass volumeBindingMode",
)
NAMED_MISSING = Rule(
    "pvc.named-volume-not-found",
    Effect.WAITS,
    brief="the requested PV {volume} does not exist",
    text="PVC {name} is Pending, because it requests PersistentVolume {volume} by name, which does not exist.",
    remedy="Create PersistentVolume {volume}, or recreate the PVC without `volumeName`.",
    controlled_by="spec.volumeName",
)
NAMED_MISMATCH = Rule(
    "pvc.named-volume-mismatch",
    Effect.REFUSES,
    brief="the requested PV {volume} does not match",
    text="PVC {name} is Pending, because PersistentVolume {volume}, which it requests by name, does not satisfy "
    "it: {problem}{values}.",
    remedy="Change the PersistentVolume, or recreate the PVC so that class, size, access modes and volume mode match.",
    controlled_by="spec.volumeName",
)
NAMED_TAKEN = Rule(
    "pvc.named-volume-taken",
    Effect.REFUSES,
    brief="the requested PV {volume} belongs to another PVC",
    text="PVC {name} is Pending, because PersistentVolume {volume}, which it requests by name, {problem}.",
    remedy="If no other PVC uses the volume, remove its `spec.claimRef`, or set only the namespace {namespace} and the "
    "name {name} there. Otherwise use another volume.",
    controlled_by="spec.volumeName",
)
LOST = Rule(
    "pvc.lost",
    Effect.REFUSES,
    brief="Lost, because its PV is gone",
    text="PVC {name} is Lost, because the PersistentVolume that it was bound to no longer exists.",
    remedy="Recreate the PersistentVolume under its old name, or recreate the PVC.",
    controlled_by="spec.volumeName",
)
MISBOUND = Rule(
    "pvc.misbound",
    Effect.REFUSES,
    brief="Lost, because PV {volume} belongs to another PVC",
    text="PVC {name} is Lost, because the claimRef of its PersistentVolume {volume} refers to another PVC.",
    remedy="Correct the volume's `spec.claimRef`, or recreate the PVC.",
    controlled_by="spec.volumeName",
)

# -- PVs ----------------------------------------------------------------------------------------------

AVAILABLE = Rule(
    "pv.available",
    Effect.SETTLED,
    brief="Available, because no PVC is bound to it",
    text="PersistentVolume {name} is Available, because no PVC is bound to it.",
    controlled_by="spec.claimRef",
)
RESERVED = Rule(
    "pv.reserved",
    Effect.SETTLED,
    brief="reserved for PVC {claim}",
    text="The claimRef of PersistentVolume {name} reserves it for PVC {claim}, so no other PVC can bind to it.",
    controlled_by="spec.claimRef",
)
VOLUME_BOUND = Rule(
    "pv.bound",
    Effect.SETTLED,
    brief="bound to PVC {claim}",
    text="PersistentVolume {name} is bound to PVC {claim}. A PersistentVolume serves only one PVC, whatever its "
    "size and access modes.",
    controlled_by="spec.claimRef",
)
UNBIND = Rule(
    "pv.unbind",
    Effect.ACTS,
    brief="PVC {claim} uses another PV, so this one is unbound",
    text="The PersistentVolume controller unbound PersistentVolume {name}, because PVC {claim} was bound to "
    "another volume.",
)
RELEASE = Rule(
    "pv.release",
    Effect.ACTS,
    brief="its PVC {claim} was deleted",
    text="The PersistentVolume controller marked PersistentVolume {name} as Released, because its PVC {claim} had "
    "been deleted.",
)
SURPLUS = Rule(
    "pv.surplus",
    Effect.ACTS,
    brief="PVC {claim} uses another PV, so this one is released",
    text="The PersistentVolume controller released PersistentVolume {name}, because it was provisioned for PVC "
    "{claim}, which was bound to another volume.",
    controlled_by="spec.persistentVolumeReclaimPolicy",
)
RETAIN = Rule(
    "pv.retain",
    Effect.REFUSES,
    brief="stays Released, because the reclaim policy is {policy}",
    text="PersistentVolume {name} is kept after the deletion of its PVC {claim}, because its reclaim policy is "
    "{policy}. It keeps its data and its claimRef, so no new PVC can bind to it, even one of the same name.",
    remedy="Remove `spec.claimRef` to make the volume Available again, with its data.",
    controlled_by="spec.persistentVolumeReclaimPolicy",
)
WAIT_FOR_DELETER = Rule(
    "pv.external-deleter",
    Effect.WAITS,
    brief="waiting for the provisioner to delete the PV",
    text="PersistentVolume {name} is Released with the reclaim policy Delete, and waits for its external "
    "provisioner to delete it.",
    remedy="If this takes long, check that the volume's provisioner is running, or delete the PersistentVolume.",
    controlled_by="spec.persistentVolumeReclaimPolicy",
)
RECLAIM = Rule(
    "pv.reclaim",
    Effect.ACTS,
    brief="its PVC is gone, and the reclaim policy is Delete",
    text="The PersistentVolume controller deleted PersistentVolume {name}, because its PVC {claim} had been "
    "deleted and its reclaim policy was Delete.",
    controlled_by="spec.persistentVolumeReclaimPolicy",
)
RECLAIM_FAILED = Rule(
    "pv.reclaim-failed",
    Effect.REFUSES,
    brief="Failed, because the volume cannot be deleted",
    text="PersistentVolume {name} is Failed, because its reclaim policy is Delete and the controller cannot delete "
    "this volume: {problem}.",
    remedy="Delete the PersistentVolume yourself, or remove `spec.claimRef` to reuse it.",
    controlled_by="spec.persistentVolumeReclaimPolicy",
)
ALREADY_DELETED = Rule(
    "pv.deleting",
    Effect.SETTLED,
    brief="already being deleted, so it is not reclaimed",
    text="PersistentVolume {name} has no PVC and is already being deleted, so the PersistentVolume controller does "
    "not reclaim it.",
)
