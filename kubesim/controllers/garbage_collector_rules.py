"""The rules of the garbage collector."""

from kubesim.sim import Effect, Rule

OWNER_GONE = Rule(
    "gc.owner-gone",
    Effect.ACTS,
    brief="the {owners:?owner|owners} {owners:list} {owners:?is|are} gone",
    text="The garbage collector deleted {kind} {name}, because its {owners:?owner|owners} {owners:list} could not "
    "be found. An owner is identified by its UID, and a namespaced owner is looked up only in the dependent's "
    "own namespace.",
    controlled_by="metadata.ownerReferences",
)
OWNER_DELETING = Rule(
    "gc.owner-deleting",
    Effect.ACTS,
    brief="the {owners:?owner|owners} {owners:list} {owners:?is|are} being deleted, dependents first",
    text="The garbage collector deleted {kind} {name}, because its {owners:?owner|owners} {owners:list} "
    "{owners:?was|were} being deleted in the foreground, which deletes dependents first.",
    controlled_by="metadata.ownerReferences, propagationPolicy",
)
OTHER_OWNER = Rule(
    "gc.other-owner",
    Effect.ACTS,
    brief="kept, because it has another owner",
    text="The garbage collector kept {kind} {name} and removed only its reference to {removed:list}, because it "
    "also has the {owners:?owner|owners} {owners:list}.",
    controlled_by="metadata.ownerReferences",
)
ORPHAN_DEPENDENT = Rule(
    "gc.orphaned",
    Effect.ACTS,
    brief="kept, because {owner} was deleted with the policy Orphan",
    text="The garbage collector kept {kind} {name} and removed its owner reference, because {owner} was deleted "
    "with the propagation policy Orphan (`--cascade=orphan`).",
    controlled_by="propagationPolicy",
)
DEPENDENTS_REMAIN = Rule(
    "gc.finalizer.dependents-remain",
    Effect.WAITS,
    brief="foreground deletion waits for {dependents:#dependent}",
    text="{kind} {name} is being deleted in the foreground, so it remains until its dependents with "
    "blockOwnerDeletion are gone: {waits_for}.",
    remedy="Fix what keeps those objects from being deleted, or set `blockOwnerDeletion: false` in their owner "
    "references.",
    controlled_by="propagationPolicy, metadata.ownerReferences[].blockOwnerDeletion",
)
DEPENDENTS_GONE = Rule(
    "gc.finalizer.dependents-gone",
    Effect.ACTS,
    brief="no dependent blocks the deletion any more",
    text="The garbage collector removed the finalizer foregroundDeletion from {kind} {name}, because no dependent "
    "with blockOwnerDeletion remained.",
    controlled_by="propagationPolicy",
)
DEPENDENTS_ORPHANED = Rule(
    "gc.finalizer.dependents-orphaned",
    Effect.ACTS,
    brief="its dependents are orphaned, so the deletion can finish",
    text="The garbage collector removed the finalizer orphan from {kind} {name}, after it had removed the "
    "references to it from its dependents.",
    controlled_by="propagationPolicy",
)
