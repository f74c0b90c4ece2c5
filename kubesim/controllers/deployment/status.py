"""Pure functions that calculate a Deployment's replica counts and its conditions.

The conditions are Available, Progressing and ReplicaFailure. The reason of Progressing shows the state of a rollout:
NewReplicaSetCreated or FoundNewReplicaSet at the start, ReplicaSetUpdated while it makes progress, and
NewReplicaSetAvailable at the end. It becomes ProgressDeadlineExceeded after `progressDeadlineSeconds` without progress.
Upstream: sync.go, progress.go and util/deployment_util.go in pkg/controller/deployment.
"""

from collections.abc import Sequence

from kubesim.api.stored import Object, Stored
from kubesim.api.views import Deployment, DeploymentCondition, DeploymentStatus, ReplicaSet, deref, read
from kubesim.controllers.deployment.plan import INT32_MAX, Limits
from kubesim.sim import parse_timestamp

PROGRESSING = "Progressing"
AVAILABLE = "Available"
REPLICA_FAILURE = "ReplicaFailure"

REPLICA_SET_CREATED = "NewReplicaSetCreated"
REPLICA_SET_FOUND = "FoundNewReplicaSet"
REPLICA_SET_UPDATED = "ReplicaSetUpdated"
REPLICA_SET_AVAILABLE = "NewReplicaSetAvailable"
REPLICA_SET_CREATE_ERROR = "ReplicaSetCreateError"
DEADLINE_EXCEEDED = "ProgressDeadlineExceeded"
PAUSED = "DeploymentPaused"
RESUMED = "DeploymentResumed"


def progressing_condition(deployment: Stored) -> DeploymentCondition | None:
    """Returns the Progressing condition from the Deployment's status."""
    conditions = deployment.view(Deployment).status.conditions
    return next((condition for condition in conditions if condition.type == PROGRESSING), None)


def make_condition(type_: str, status: str, reason: str, message: str, now: str | None) -> Object:
    """Returns a condition with both timestamps set to `now`."""
    return {
        "type": type_,
        "status": status,
        "lastUpdateTime": now,
        "lastTransitionTime": now,
        "reason": reason,
        "message": message,
    }


def set_condition(conditions: Sequence[Object], condition: Object) -> list[Object]:
    """Appends a condition, replacing the one of the same type.

    Nothing changes if its status and reason are the same. lastTransitionTime changes only if the status does.
    """
    current = next((existing for existing in conditions if existing["type"] == condition["type"]), None)
    if current is not None and current["status"] == condition["status"]:
        if current.get("reason") == condition["reason"]:
            return list(conditions)
        if since := current.get("lastTransitionTime"):
            condition = {**condition, "lastTransitionTime": since}
    return [*remove_condition(conditions, condition["type"]), condition]


def remove_condition(conditions: Sequence[Object], type_: str) -> list[Object]:
    """Returns the conditions without the one of this type."""
    return [condition for condition in conditions if condition["type"] != type_]


def calculate_status(
    deployment: Stored, limits: Limits, sets: Sequence[Stored], new: Stored | None, now: str
) -> Object:
    """Calculates the counts and the Available condition. Counts of 0 are omitted, except `terminatingReplicas`."""
    views = [stored.view(ReplicaSet) for stored in sets]
    available = sum(view.status.available_replicas for view in views)
    desired = sum(view.spec.replicas or 0 for view in views)
    counts = {
        "observedGeneration": deployment.metadata.generation,
        "replicas": sum(view.status.replicas for view in views),
        "updatedReplicas": new.view(ReplicaSet).status.replicas if new is not None else 0,
        "readyReplicas": sum(view.status.ready_replicas for view in views),
        "availableReplicas": available,
        "unavailableReplicas": max(0, desired - available),
    }
    status: Object = {name: count for name, count in counts.items() if count}
    # The sum is unknown if a ReplicaSet has been synced by a controller that does not count terminating Pods.
    if not any(view.status.observed_generation and view.status.terminating_replicas is None for view in views):
        status["terminatingReplicas"] = sum(view.status.terminating_replicas or 0 for view in views)
    if available >= limits.available_min:
        texts = "True", "MinimumReplicasAvailable", "Deployment has minimum availability."
    else:
        texts = "False", "MinimumReplicasUnavailable", "Deployment does not have minimum availability."
    existing = (deployment.object.get("status") or {}).get("conditions") or ()
    status["conditions"] = set_condition(existing, make_condition(AVAILABLE, *texts, now))
    if (collisions := deployment.view(Deployment).status.collision_count) is not None:
        status["collisionCount"] = collisions
    return status


def with_progress(deployment: Stored, status: Object, new: Stored | None, now: str, unix_seconds: float) -> Object:
    """Returns the status with an updated Progressing condition."""
    conditions = status["conditions"]
    if not has_progress_deadline(deployment):
        return with_conditions(status, remove_condition(conditions, PROGRESSING))
    old = deployment.view(Deployment).status
    counts = read(status, DeploymentStatus)
    current = progressing_condition(deployment)
    if counts.replicas == counts.updated_replicas and current is not None and current.reason == REPLICA_SET_AVAILABLE:
        return status  # No rollout is in progress.
    subject = f'ReplicaSet "{new.name}"' if new is not None else f'Deployment "{deployment.name}"'
    if deployment_complete(deployment, counts):
        message = f"{subject} has successfully progressed."
        condition = make_condition(PROGRESSING, "True", REPLICA_SET_AVAILABLE, message, now)
    elif deployment_progressing(old, counts):
        condition = make_condition(PROGRESSING, "True", REPLICA_SET_UPDATED, f"{subject} is progressing.", now)
        if current is not None and current.status == "True":
            condition["lastTransitionTime"] = current.last_transition_time or None
        # Remove the old condition, so that lastUpdateTime advances even if the reason is the same.
        conditions = remove_condition(conditions, PROGRESSING)
    elif deployment_timed_out(deployment, current, unix_seconds):
        message = f"{subject} has timed out progressing."
        condition = make_condition(PROGRESSING, "False", DEADLINE_EXCEEDED, message, now)
    else:
        return status
    return with_conditions(status, set_condition(conditions, condition))


def with_replica_failure(status: Object, sets: Sequence[Stored], new: Stored | None) -> Object:
    """Copies the ReplicaFailure condition of a ReplicaSet into the status, preferring the new ReplicaSet's."""
    candidates = sets if new is None else [new, *sets]
    for stored in candidates:
        for failure in stored.view(ReplicaSet).status.conditions:
            if failure.type == REPLICA_FAILURE:
                since = failure.last_transition_time or None
                condition = make_condition(REPLICA_FAILURE, failure.status, failure.reason, failure.message, since)
                return with_conditions(status, set_condition(status["conditions"], condition))
    return with_conditions(status, remove_condition(status["conditions"], REPLICA_FAILURE))


def deployment_complete(deployment: Stored, status: DeploymentStatus) -> bool:
    """Whether all desired replicas are updated and available, and no old ones remain."""
    desired = deref(deployment.view(Deployment).spec.replicas, 1)
    is_observed = status.observed_generation >= deployment.metadata.generation
    return is_observed and status.updated_replicas == status.replicas == status.available_replicas == desired


def deployment_progressing(old: DeploymentStatus, new: DeploymentStatus) -> bool:
    """Whether the new status has more updated, ready or available replicas, or fewer old ones."""
    return (
        new.updated_replicas > old.updated_replicas
        or new.replicas - new.updated_replicas < old.replicas - old.updated_replicas
        or new.ready_replicas > old.ready_replicas
        or new.available_replicas > old.available_replicas
    )


def deployment_timed_out(deployment: Stored, progressing: DeploymentCondition | None, unix_seconds: float) -> bool:
    """Whether an unfinished rollout has exceeded its progress deadline."""
    if progressing is None or progressing.reason == REPLICA_SET_AVAILABLE:
        return False
    if progressing.reason == DEADLINE_EXCEEDED:
        return True
    return deadline_of(deployment, progressing) < unix_seconds


def seconds_until_deadline(deployment: Stored, unix_seconds: float) -> float | None:
    """Returns the time until the progress deadline, or None if there is none or it has been exceeded."""
    progressing = progressing_condition(deployment)
    if progressing is None or not has_progress_deadline(deployment):
        return None
    if progressing.reason == DEADLINE_EXCEEDED or deployment_complete(deployment, deployment.view(Deployment).status):
        return None
    return deadline_of(deployment, progressing) - unix_seconds


def has_progress_deadline(deployment: Stored) -> bool:
    """Whether the Deployment has a progress deadline."""
    seconds = deployment.view(Deployment).spec.progress_deadline_seconds
    return seconds is not None and seconds != INT32_MAX


def deadline_of(deployment: Stored, progressing: DeploymentCondition) -> float:
    """Returns the Unix time at which the rollout times out unless it makes progress."""
    if not progressing.last_update_time:
        return 0.0  # Another client wrote the condition. A missing time counts as long ago.
    seconds = deployment.view(Deployment).spec.progress_deadline_seconds or 0
    return parse_timestamp(progressing.last_update_time) + seconds


def with_conditions(status: Object, conditions: list[Object]) -> Object:
    """Returns the status with these conditions. An empty list is omitted."""
    if conditions:
        return {**status, "conditions": conditions}
    return {name: value for name, value in status.items() if name != "conditions"}
