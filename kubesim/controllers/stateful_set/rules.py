"""The rules of the StatefulSet controller.

A decision to delete a Pod is recorded about both the StatefulSet and the Pod, so its text names them explicitly.
"""

from kubesim.sim import Effect, Rule

SELECTED = "StatefulSet {owner} selected Pod {pod} for deletion, because "

# -- steps --------------------------------------------------------------------------------------------

CREATE_POD = Rule(
    "statefulset.create-pod",
    Effect.ACTS,
    brief="the StatefulSet needs {replicas:#Pod}, and {pod} is missing",
    text="StatefulSet {name} needed {replicas:#Pod} and had no Pod {pod}, so its controller requested it from "
    "revision {revision}.",
    controlled_by="spec.replicas, spec.podManagementPolicy",
)
REPLACE_TERMINATED = Rule(
    "statefulset.replace-terminated",
    Effect.ACTS,
    brief="{pod} is {phase}, so it is replaced",
    text=SELECTED + "its phase was {phase}. The replacement gets the same name and the same PVCs.",
)
SCALE_DOWN = Rule(
    "statefulset.scale-down",
    Effect.ACTS,
    brief="the StatefulSet needs only {replicas:#Pod}, so {pod} is deleted",
    text=SELECTED
    + "its ordinal was outside the range of the {replicas:#desired replica}. A StatefulSet scales down from the "
    "highest ordinal.",
    controlled_by="spec.replicas, spec.ordinals.start",
)
UPDATE_POD = Rule(
    "statefulset.update-pod",
    Effect.ACTS,
    brief="{pod} is next in the rolling update",
    text=SELECTED
    + "it had the highest ordinal of the Pods that were not at revision {revision} yet. A rolling update replaces "
    "{max_unavailable:?one Pod|up to {max_unavailable} Pods} at a time, because maxUnavailable is {max_unavailable}.",
    controlled_by="spec.template, spec.updateStrategy.rollingUpdate.maxUnavailable",
)
UPDATE_UNAVAILABLE_POD = Rule(
    "statefulset.update-unavailable-pod",
    Effect.ACTS,
    brief="{pod} is outdated and unavailable, so it is updated first",
    text=SELECTED
    + "it was unavailable and not at revision {revision}. With podManagementPolicy Parallel, a rolling update replaces "
    "all such Pods first, regardless of maxUnavailable.",
    controlled_by="spec.template, spec.podManagementPolicy",
)

# -- no step ------------------------------------------------------------------------------------------

ORDERED_READY = Rule(
    "statefulset.ordered-ready",
    Effect.WAITS,
    brief="Pods start in order, and {pod} is not ready yet",
    text="StatefulSet {name} is waiting for Pod {pod} to be Running and Ready. With podManagementPolicy OrderedReady, "
    "it creates no later Pod, does not scale down and takes no update step until then. It has {existing:#Pod}, and "
    "spec.replicas is {replicas}.",
    remedy="Wait for Pod {pod}, or fix what keeps it from becoming ready. With podManagementPolicy Parallel, which "
    "requires creating the StatefulSet again, Pods do not wait for each other.",
    controlled_by="spec.podManagementPolicy",
)
BROKEN_POD_BLOCKS_UPDATE = Rule(
    "statefulset.broken-pod-blocks-update",
    Effect.WAITS,
    brief="the update is blocked, because the old Pod {pod} is not ready",
    text="StatefulSet {name} does not replace Pod {pod}, although that Pod is not at revision {revision}. With "
    "OrderedReady, the controller takes no update step while a Pod is not ready, so even a fixed or rolled-back "
    "template does not reach the broken Pod.",
    remedy="Run `kubectl delete pod {pod} -n {namespace}`. The controller then creates the Pod again.",
    controlled_by="spec.podManagementPolicy",
)
MIN_READY_SECONDS = Rule(
    "statefulset.min-ready-seconds",
    Effect.WAITS,
    brief="{pod} must stay ready for {min_ready_seconds:duration}",
    text="StatefulSet {name} is waiting for Pod {pod}, which is ready but counts as available only after it has "
    "stayed ready for {min_ready_seconds:duration}.",
    remedy="Wait, or lower spec.minReadySeconds.",
    controlled_by="spec.minReadySeconds",
)
POD_TERMINATING = Rule(
    "statefulset.pod-terminating",
    Effect.WAITS,
    brief="waiting for {pod} to be removed",
    text="StatefulSet {name} is waiting for the terminating Pod {pod} to be removed. A StatefulSet runs at most one "
    "Pod with each name, so it never creates a replacement while the old Pod object exists.",
    remedy="Wait for the Pod to terminate. If its node is down, restore the node, delete the Node object, or "
    "force-delete the Pod once you are sure that it has stopped.",
)
UPDATE_WAITS = Rule(
    "statefulset.update-waits",
    Effect.WAITS,
    brief="rolling update: waiting for {pod} to be ready",
    text="The rolling update of StatefulSet {name} is waiting for Pod {pod} to be Running and Ready. Every unavailable "
    "Pod counts towards maxUnavailable, which is {max_unavailable}. The update has {outdated:#old Pod} left.",
    remedy="Wait for Pod {pod}, or fix what keeps it from becoming ready.",
    controlled_by="spec.updateStrategy.rollingUpdate.maxUnavailable",
)
UNAVAILABLE = Rule(
    "statefulset.unavailable",
    Effect.WAITS,
    brief="{unavailable} of {replicas:#Pod} not available",
    text="StatefulSet {name} has {unavailable} of {replicas:#Pod} not available. The controller does not replace a "
    "Pod just because it is not ready.",
    remedy="Wait for {waits_for}, or fix what prevents readiness.",
)
ON_DELETE = Rule(
    "statefulset.on-delete",
    Effect.WAITS,
    brief="OnDelete: waiting for a user to delete {outdated:#old Pod}",
    text="StatefulSet {name} has {outdated:#Pod} with an old revision. Its update strategy is OnDelete, so the "
    "controller updates a Pod only after a user has deleted it.",
    remedy="Delete {waits_for}, or set spec.updateStrategy.type to RollingUpdate.",
    controlled_by="spec.updateStrategy.type",
)
PARTITION = Rule(
    "statefulset.partition",
    Effect.WAITS,
    brief="partition {partition} keeps {outdated:#Pod} at an old revision",
    text="StatefulSet {name} leaves {outdated:#Pod} at an old revision, because its partition is {partition}. "
    "Its ordinals start at {start}, so a Pod with an ordinal below {first_updated} is not updated, even after a "
    "deletion.",
    remedy="Lower spec.updateStrategy.rollingUpdate.partition; 0 updates all Pods.",
    controlled_by="spec.updateStrategy.rollingUpdate.partition",
)
STALE_PVC = Rule(
    "statefulset.stale-pvc",
    Effect.WAITS,
    brief="waiting for an old PVC of {pod} to be deleted",
    text="StatefulSet {name} did not create Pod {pod} in its last sync, because a PVC still belonged to the previous "
    "Pod of that name and was due for garbage collection (whenScaled: Delete).",
    remedy="Once the PVC is gone, the next sync creates the Pod with a new PVC. Any change to the StatefulSet "
    "triggers a sync.",
    controlled_by="spec.persistentVolumeClaimRetentionPolicy.whenScaled",
)
REQUEST_FAILED = Rule(
    "statefulset.request-failed",
    Effect.WAITS,
    brief="a Pod or PVC could not be written",
    text="The last attempt to write a Pod or PVC of StatefulSet {name} failed. That attempt returned: {error}",
    remedy="Fix that error if it still applies. The controller notices the fix only at its next retry.",
)
IN_SYNC = Rule(
    "statefulset.in-sync",
    Effect.SETTLED,
    brief="{replicas} of {replicas:#Pod} up to date and available",
    text="StatefulSet {name} has {replicas} of {replicas:#Pod} available at revision {revision}, so there is nothing "
    "to reconcile. Only a change to spec.template starts a rollout; a changed ConfigMap or Secret does not.",
    controlled_by="spec.replicas, spec.template",
)
BEING_DELETED = Rule(
    "statefulset.being-deleted",
    Effect.SETTLED,
    brief="being deleted, so it replaces no Pods",
    text="StatefulSet {name} is being deleted, so its controller no longer creates or deletes Pods.",
)

# -- PVCs ---------------------------------------------------------------------------------------------

PVC_CREATED = Rule(
    "statefulset.pvc.created",
    Effect.ACTS,
    brief="Pod {pod} needs its own PVC",
    text="StatefulSet {owner} requested PVC {name} for Pod {pod} from its volumeClaimTemplates. Such a PVC outlives "
    "both the Pod and the StatefulSet, unless the PVC retention policy says Delete.",
    controlled_by="spec.volumeClaimTemplates, spec.persistentVolumeClaimRetentionPolicy",
)
PVC_RETENTION = Rule(
    "statefulset.pvc.retention",
    Effect.ACTS,
    brief="retention policy: the PVC is deleted with {deleted_with}",
    text="StatefulSet {owner} applied its PVC retention policy (whenDeleted: {when_deleted}, whenScaled: "
    "{when_scaled}) to the owner references of PVC {name}, so that the garbage collector deletes the PVC with "
    "{deleted_with}.",
    controlled_by="spec.persistentVolumeClaimRetentionPolicy",
)
