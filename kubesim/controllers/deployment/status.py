"""The status of a Deployment: counts over its ReplicaSets, and the conditions Available, Progressing, ReplicaFailure.

The reason of Progressing shows how far a rollout is: NewReplicaSetCreated or FoundNewReplicaSet, ReplicaSetUpdated
while something moves, NewReplicaSetAvailable at the end, or ProgressDeadlineExceeded when nothing moved for
`progressDeadlineSeconds`. All functions are pure; conditions are plain objects as on the wire.
Upstream: sync.go, progress.go and util/deployment_util.go in pkg/controller/deployment.
"""

from __future__ import annotations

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
    """The condition Progressing of the stored status."""
    conditions = deployment.view(Deployment).status.conditions
    return next((condition for condition in conditions if condition.type == PROGRESSING), None)


def make_condition(type_: str, status: str, reason: str, message: str, now: str) -> Object:
    """A condition that holds since now."""
    return {
        "type": type_, "status": status, "lastUpdateTime": now, "lastTransitionTime": now,
        "reason": reason, "message": message,
    }  # fmt: skip


def set_condition(conditions: Sequence[Object], condition: Object) -> list[Object]:
    """Adds a condition, or replaces the one of its type, at the end of the list.

    Nothing changes if status and reason are as before; lastTransitionTime stays if the status does.
    """
    current = next((known for known in conditions if known["type"] == condition["type"]), None)
    if current is not None and current["status"] == condition["status"]:
        if current.get("reason") == condition["reason"]:
            return list(conditions)
        condition = {**condition, "lastTransitionTime": current["lastTransitionTime"]}
    return [*remove_condition(conditions, condition["type"]), condition]


def remove_condition(conditions: Sequence[Object], type_: str) -> list[Object]:
    """All but those of that type."""
    return [condition for condition in conditions if condition["type"] != type_]


def compute_status(deployment: Stored, limits: Limits, sets: Sequence[Stored], new: Stored | None, now: str) -> Object:
    """Counts and the condition Available; zeros are left out, except `terminatingReplicas`."""
    views = [stored.view(ReplicaSet) for stored in sets]
    available = sum(view.status.available_replicas for view in views)
    wanted = sum(view.spec.replicas or 0 for view in views)
    counts = {
        "observedGeneration": deployment.metadata.generation,
        "replicas": sum(view.status.replicas for view in views),
        "updatedReplicas": new.view(ReplicaSet).status.replicas if new is not None else 0,
        "readyReplicas": sum(view.status.ready_replicas for view in views),
        "availableReplicas": available,
        "unavailableReplicas": max(0, wanted - available),
    }
    status: Object = {name: count for name, count in counts.items() if count}
    status["terminatingReplicas"] = sum(view.status.terminating_replicas or 0 for view in views)
    if available >= limits.available_min:
        texts = "True", "MinimumReplicasAvailable", "Deployment has minimum availability."
    else:
        texts = "False", "MinimumReplicasUnavailable", "Deployment does not have minimum availability."
    known = (deployment.object.get("status") or {}).get("conditions") or ()
    status["conditions"] = set_condition(known, make_condition(AVAILABLE, *texts, now))
    if (collisions := deployment.view(Deployment).status.collision_count) is not None:
        status["collisionCount"] = collisions
    return status


def with_progress(deployment: Stored, status: Object, new: Stored | None, now: str, unix_seconds: float) -> Object:
    """The status with the condition Progressing updated."""
    conditions = status["conditions"]
    if not has_deadline(deployment):
        return with_conditions(status, remove_condition(conditions, PROGRESSING))
    old = deployment.view(Deployment).status
    counts = read(status, DeploymentStatus)
    current = progressing_condition(deployment)
    if counts.replicas == counts.updated_replicas and current is not None and current.reason == REPLICA_SET_AVAILABLE:
        return status  # No rollout is under way, so there is no progress to judge.
    subject = f'ReplicaSet "{new.name}"' if new is not None else f'Deployment "{deployment.name}"'
    if is_complete(deployment, counts):
        message = f"{subject} has successfully progressed."
        condition = make_condition(PROGRESSING, "True", REPLICA_SET_AVAILABLE, message, now)
    elif is_progressing(old, counts):
        condition = make_condition(PROGRESSING, "True", REPLICA_SET_UPDATED, f"{subject} is progressing.", now)
        if current is not None and current.status == "True":
            condition["lastTransitionTime"] = current.last_transition_time
        # Removed first: lastUpdateTime must move even when the reason stays.
        conditions = remove_condition(conditions, PROGRESSING)
    elif has_timed_out(deployment, current, unix_seconds):
        message = f"{subject} has timed out progressing."
        condition = make_condition(PROGRESSING, "False", DEADLINE_EXCEEDED, message, now)
    else:
        return status
    return with_conditions(status, set_condition(conditions, condition))


def with_replica_failure(status: Object, sets: Sequence[Stored], new: Stored | None) -> Object:
    """The status with the condition ReplicaFailure of a ReplicaSet, preferably the new one."""
    for stored in ([new] if new is not None else []) + list(sets):
        for failure in stored.view(ReplicaSet).status.conditions:
            if failure.type == REPLICA_FAILURE:
                since = failure.last_transition_time
                condition = make_condition(REPLICA_FAILURE, failure.status, failure.reason, failure.message, since)
                return with_conditions(status, set_condition(status["conditions"], condition))
    return with_conditions(status, remove_condition(status["conditions"], REPLICA_FAILURE))


def is_complete(deployment: Stored, status: DeploymentStatus) -> bool:
    """Whether all wanted Pods are of the new template and available, and no others exist."""
    wanted = deref(deployment.view(Deployment).spec.replicas, 1)
    is_observed = status.observed_generation >= deployment.metadata.generation
    return is_observed and status.updated_replicas == status.replicas == status.available_replicas == wanted


def is_progressing(old: DeploymentStatus, new: DeploymentStatus) -> bool:
    """Whether between two statuses updated Pods came, outdated ones went, or more became ready or available."""
    return (
        new.updated_replicas > old.updated_replicas
        or new.replicas - new.updated_replicas < old.replicas - old.updated_replicas
        or new.ready_replicas > old.ready_replicas
        or new.available_replicas > old.available_replicas
    )


def has_timed_out(deployment: Stored, progressing: DeploymentCondition | None, unix_seconds: float) -> bool:
    """Whether an unfinished rollout has shown no progress for longer than its deadline."""
    if progressing is None or progressing.reason == REPLICA_SET_AVAILABLE:
        return False
    if progressing.reason == DEADLINE_EXCEEDED:
        return True
    return deadline_of(deployment, progressing) < unix_seconds


def seconds_until_deadline(deployment: Stored, unix_seconds: float) -> float | None:
    """Seconds until an unfinished rollout times out; None if it cannot, or already has."""
    progressing = progressing_condition(deployment)
    if progressing is None or not has_deadline(deployment):
        return None
    if progressing.reason == DEADLINE_EXCEEDED or is_complete(deployment, deployment.view(Deployment).status):
        return None
    return deadline_of(deployment, progressing) - unix_seconds


def has_deadline(deployment: Stored) -> bool:
    """Whether its rollouts may time out."""
    seconds = deployment.view(Deployment).spec.progress_deadline_seconds
    return seconds is not None and seconds != INT32_MAX


def deadline_of(deployment: Stored, progressing: DeploymentCondition) -> float:
    """When the rollout times out unless something moves, in seconds since 1970."""
    seconds = deployment.view(Deployment).spec.progress_deadline_seconds or 0
    return parse_timestamp(progressing.last_update_time) + seconds


def with_conditions(status: Object, conditions: list[Object]) -> Object:
    """The status with other conditions, without the field if there are none."""
    return (
        {**status, "conditions": conditions} if conditions else {k: v for k, v in status.items() if k != "conditions"}
    )
