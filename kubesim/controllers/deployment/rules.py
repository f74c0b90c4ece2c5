"""The rules of the Deployment controller.

The rules of a rolling update share the values of `Rollout.numbers`: `replicas`, `total`, `total_max`, `max_surge`,
`available`, `available_min` and `max_unavailable`. In a decision to scale, they describe the state before the step.
"""

from kubesim.sim import Effect, Rule

LIMITS = "spec.strategy.rollingUpdate.maxSurge, spec.strategy.rollingUpdate.maxUnavailable"
SCALED = "The controller of Deployment {name} decided to scale ReplicaSet {replica_set} from {before} to {after}"

# -- rolling update -----------------------------------------------------------------------------------

SCALE_UP_NEW = Rule(
    "deployment.scale-up-new",
    Effect.ACTS,
    brief="up to {total_max:#Pod} may exist, so the new ReplicaSet grows to {after}",
    text=SCALED
    + ". All ReplicaSets together requested {total:#Pod}, and at most {total_max} are allowed ({replicas:#replica} + "
    "maxSurge {max_surge}).",
    controlled_by="spec.strategy.rollingUpdate.maxSurge",
)
SCALE_DOWN_OLD = Rule(
    "deployment.scale-down-old",
    Effect.ACTS,
    brief="only {available_min} of {available:#available Pod} must stay, so the old ReplicaSet shrinks to {after}",
    text=SCALED + ". The Deployment had {available:#available Pod}, and at least {available_min} must stay available "
    "({replicas:#replica} - maxUnavailable {max_unavailable}).",
    controlled_by="spec.strategy.rollingUpdate.maxUnavailable",
)
SCALE_DOWN_UNAVAILABLE = Rule(
    "deployment.scale-down-unavailable",
    Effect.ACTS,
    brief="old Pods are unavailable anyway, so their ReplicaSet shrinks to {after}",
    text=SCALED + ". That old ReplicaSet had unavailable Pods, and removing them does not reduce availability.",
    controlled_by="spec.strategy.rollingUpdate.maxUnavailable",
)
ROLLING_UPDATE_WAITS = Rule(
    "deployment.rolling-update-waits",
    Effect.WAITS,
    brief="waiting for new Pods: at most {total_max} may exist, and {available_min} must stay available",
    text="The rolling update of Deployment {name} is waiting for the new ReplicaSet {replica_set}, which has "
    "{new_available} of {new_replicas:#Pod} available.{needs_surge:? An additional Pod must be available before an "
    "old one is deleted, because maxUnavailable is 0 (a percentage is rounded down).|} The limits allow no further "
    "step: the total is {total} of at most {total_max} (maxSurge {max_surge}), and {available} {available:?is|are} "
    "available of at least {available_min} (maxUnavailable {max_unavailable}).",
    remedy="The rollout continues when a new Pod becomes available. If none can, fix the Pod template or run `kubectl "
    "rollout undo deployment/{name} -n {namespace}`.",
    controlled_by=LIMITS,
)
OLD_STATUS_STALE = Rule(
    "deployment.old-status-stale",
    Effect.WAITS,
    brief="waiting for an old ReplicaSet to scale down",
    text="The rolling update of Deployment {name} is waiting for {waits_for}, whose status still counts available Pods "
    "that its last scale-down removes. A further scale-down based on that count could exceed maxUnavailable.",
    remedy="The ReplicaSet controller deletes those Pods, and then updates the ReplicaSet's status.",
)

# -- Recreate -----------------------------------------------------------------------------------------

RECREATE_SCALE_DOWN = Rule(
    "deployment.recreate-scale-down",
    Effect.ACTS,
    brief="the Recreate strategy stops all old Pods first",
    text=SCALED + ", because the Recreate strategy stops all old Pods before it creates new ones.",
    controlled_by="spec.strategy.type",
)
RECREATE_WAITS = Rule(
    "deployment.recreate-waits",
    Effect.WAITS,
    brief="Recreate: waiting for {old_pods:#old Pod} to terminate",
    text="Deployment {name} uses the Recreate strategy, so it creates no new Pod until every old Pod has terminated. "
    "{old_pods:#old Pod} still {old_pods:?exists|exist}.",
    remedy="Wait for the old Pods to terminate. If a Pod's node is down, restore the node, or force-delete the Pod "
    "once you are sure that it has stopped. The RollingUpdate strategy does not wait for terminating Pods.",
    controlled_by="spec.strategy.type",
)

# -- scaling ------------------------------------------------------------------------------------------

SCALE = Rule(
    "deployment.scale",
    Effect.ACTS,
    brief="the Deployment now needs {replicas:#replica}",
    text=SCALED + ", because spec.replicas was {replicas}. Scaling does not start a rollout. If the Pod template "
    "changes at the same time, the old ReplicaSet is scaled first.",
    controlled_by="spec.replicas",
)
SCALE_SATURATED = Rule(
    "deployment.scale-saturated",
    Effect.ACTS,
    brief="all new Pods are available, so the old ones are not needed",
    text=SCALED + ", because the new ReplicaSet already had all {replicas:#replica} available.",
    controlled_by="spec.replicas",
)
SCALE_PROPORTIONALLY = Rule(
    "deployment.scale-proportionally",
    Effect.ACTS,
    brief="scaled during a rollout, so this ReplicaSet's share is {after}",
    text=SCALED
    + ". During a rollout, the {replicas:#replica} and any surge are divided among the ReplicaSets in proportion to "
    "their sizes.",
    controlled_by="spec.replicas",
)
SCALING_UNRESOLVED = Rule(
    "deployment.scaling-unresolved",
    Effect.REFUSES,
    brief="an unfinished scaling operation blocks the rollout",
    text="The controller of Deployment {name} treats each sync as a scaling event and takes no rollout step, because "
    "the desired-replicas annotation of a ReplicaSet differs from spec.replicas ({replicas}). It finds no ReplicaSet "
    "to resize, so the annotation is not updated.",
    remedy="Set spec.replicas back to the value of the annotation deployment.kubernetes.io/desired-replicas, and "
    "change it again when the rollout is complete.",
    controlled_by="spec.replicas",
)
REPLICA_SET_SCALED = Rule(
    "deployment.replica-set.scaled",
    Effect.ACTS,
    brief="scaled from {before} to {after} by Deployment {deployment}",
    text="Deployment {deployment} scaled its ReplicaSet {name} from {before} to {after}. A Deployment sets the "
    "replicas of all its ReplicaSets, and keeps old ones at 0 for rollbacks.",
    remedy="Scale Deployment {deployment} instead of the ReplicaSet.",
    controlled_by="the Deployment's spec.replicas and spec.revisionHistoryLimit",
)

# -- no step ------------------------------------------------------------------------------------------

PAUSED = Rule(
    "deployment.paused",
    Effect.WAITS,
    brief="paused, so the Pod template is not rolled out",
    text="Deployment {name} is paused, so its controller does not roll out the current Pod template. Scaling still "
    "works.",
    remedy="Run `kubectl rollout resume deployment/{name} -n {namespace}`.",
    controlled_by="spec.paused",
)
UNAVAILABLE = Rule(
    "deployment.unavailable",
    Effect.WAITS,
    brief="{new_available} of {replicas:#replica} available",
    text="Deployment {name} has {new_available} of {replicas:#replica} available. Its ReplicaSet {replica_set} "
    "already has the current Pod template and the desired size, so the controller is waiting for that ReplicaSet's "
    "Pods.",
    remedy="Wait for the Pods of ReplicaSet {replica_set}, or fix what keeps them from being created or becoming "
    "ready.",
)
SURPLUS_PODS = Rule(
    "deployment.surplus-pods",
    Effect.WAITS,
    brief="waiting for surplus Pods to be deleted",
    text="Deployment {name} has all {replicas:#replica} available, and is waiting for {waits_for} to delete surplus "
    "Pods.",
    remedy="The ReplicaSet controller deletes them, and then updates the ReplicaSet's status.",
)
COMPLETE = Rule(
    "deployment.complete",
    Effect.SETTLED,
    brief="{replicas} of {replicas:#replica} up to date and available",
    text="Deployment {name} has {replicas} of {replicas:#replica} up to date and available in ReplicaSet "
    "{replica_set} (revision {revision}). Only a change to spec.template starts a rollout; a changed ConfigMap or "
    "Secret, or a new image under the same tag, does not.{paused:? The Deployment is paused, so such a change would "
    "wait.|}",
    remedy="To replace the Pods, {paused:?resume the Deployment, and then |}change spec.template or run `kubectl "
    "rollout restart deployment/{name} -n {namespace}`.",
    controlled_by="spec.template",
)
CREATE_FAILED = Rule(
    "deployment.create-failed",
    Effect.WAITS,
    brief="the new ReplicaSet could not be created",
    text="The rollout of Deployment {name} has not started, because the last attempt to create ReplicaSet "
    "{replica_set} returned: {error}",
    remedy="Fix that error if it still applies. The controller notices the fix only at its next sync.",
)
BEING_DELETED = Rule(
    "deployment.being-deleted",
    Effect.SETTLED,
    brief="being deleted, so it does not roll out or scale",
    text="Deployment {name} is being deleted, so its controller no longer creates or scales ReplicaSets.",
)

# -- revisions ----------------------------------------------------------------------------------------

NEW_REVISION = Rule(
    "deployment.revision.new",
    Effect.ACTS,
    brief="a new Pod template starts revision {revision}",
    text="No ReplicaSet of Deployment {name} had its Pod template, so the controller requested ReplicaSet "
    "{replica_set} as revision {revision}, starting with {after:#replica}.",
    controlled_by="spec.template",
)
ROLLBACK = Rule(
    "deployment.revision.rollback",
    Effect.ACTS,
    brief="revision {previous} has the same template, and becomes revision {revision}",
    text="The Pod template of Deployment {name} matched its old ReplicaSet {replica_set}, so the controller reused "
    "that ReplicaSet and renumbered it from revision {previous} to {revision}. A rollback is itself the latest "
    "revision, so another `kubectl rollout undo` reverts it instead of going further back.",
    controlled_by="spec.template",
)
ROLLBACK_REQUESTED = Rule(
    "deployment.rollback-requested",
    Effect.ACTS,
    brief="an annotation requests revision {revision}{is_restored:?|, but there is nothing to restore}",
    text="An annotation requested a rollback of Deployment {name} to revision {revision}. The controller removed the "
    "annotation{is_restored:? and restored that Pod template|, but found no other Pod template with that revision}.",
    controlled_by="the annotation deprecated.deployment.rollback.to",
)
HISTORY_LIMIT = Rule(
    "deployment.history.limit",
    Effect.ACTS,
    brief="revision {revision} is deleted: only {limit:#old revision} {limit:?is|are} kept",
    text="ReplicaSet {name} (revision {revision}) was selected for deletion, because it was empty and Deployment "
    "{deployment} had {old:#old ReplicaSet} but keeps only {limit}.",
    controlled_by="spec.revisionHistoryLimit",
)

# -- progress deadline --------------------------------------------------------------------------------

DEADLINE_RUNNING = Rule(
    "deployment.progress.deadline-running",
    Effect.WAITS,
    brief="the rollout must make progress within {wait}",
    text="Unless the rollout of Deployment {name} makes progress, it is marked ProgressDeadlineExceeded in {wait}.",
    remedy="Any progress, such as a new Pod that becomes ready, restarts the deadline of {deadline_seconds:duration}.",
    controlled_by="spec.progressDeadlineSeconds",
)
DEADLINE_EXCEEDED = Rule(
    "deployment.progress.deadline-exceeded",
    Effect.WAITS,
    brief="the rollout missed its deadline, and is not rolled back",
    text="The rollout of Deployment {name} is marked ProgressDeadlineExceeded, because it made no progress within "
    "progressDeadlineSeconds ({deadline_seconds}). This is only a report: Kubernetes does not roll back, and the "
    "controller keeps reconciling.",
    remedy="Fix what blocks the new Pods. If there is an earlier revision, you can also run `kubectl rollout undo "
    "deployment/{name} -n {namespace}`.",
    controlled_by="spec.progressDeadlineSeconds",
)
DEADLINE_INACTIVE = Rule(
    "deployment.progress.deadline-inactive",
    Effect.SETTLED,
    brief="no progress deadline is running",
    text="No progress deadline is running for Deployment {name}. The deadline applies only during a rollout that is "
    "not paused.",
    controlled_by="spec.progressDeadlineSeconds",
)
