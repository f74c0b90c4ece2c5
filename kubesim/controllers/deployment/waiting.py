"""Pure functions that say what a Deployment is waiting for when a sync has scaled nothing."""

from kubesim.api.stored import Stored
from kubesim.api.views import ReplicaSet
from kubesim.controllers.blockers import blocker_names
from kubesim.controllers.deployment import rules
from kubesim.controllers.deployment import status as progress
from kubesim.controllers.deployment.revision import revision_of
from kubesim.controllers.deployment.rollout import Rollout, size_of
from kubesim.sim import Decision

SKEW_SECONDS = 1  # Timestamps have a resolution of one second, so requeue one second late.


def decide_without_step(rollout: Rollout) -> Decision:
    """Returns why there is no step to take: the Deployment is paused, waits for Pods, or is complete."""
    new = rollout.new
    has_old_replicas = any(size_of(stored).replicas > 0 for stored in rollout.old)
    if new is None or (rollout.spec.paused and has_old_replicas):
        return rules.PAUSED()  # Only a paused Deployment gets here without a new ReplicaSet.
    size = size_of(new)
    values = {
        "replica_set": new.name,
        "new_replicas": size.replicas,
        "new_available": size.available,
        **rollout.numbers(),
    }
    if stale := [stored for stored in rollout.old if 0 < size_of(stored).replicas < size_of(stored).available]:
        return rules.OLD_STATUS_STALE(waits_for=blocker_names(stale))
    if has_old_replicas:
        needs_surge = values["max_unavailable"] == 0
        return rules.ROLLING_UPDATE_WAITS(waits_for=blocker_names([new]), needs_surge=needs_surge, **values)
    if size.available < size.replicas:
        return rules.UNAVAILABLE(waits_for=blocker_names([new]), **values)
    if shrinking := [stored for stored in (new, *rollout.old) if _has_surplus_pods(stored)]:
        return rules.SURPLUS_PODS(waits_for=blocker_names(shrinking), **values)
    return rules.COMPLETE(revision=revision_of(new), paused=rollout.spec.paused, **values)


def _has_surplus_pods(replica_set: Stored) -> bool:
    return replica_set.view(ReplicaSet).status.replicas > size_of(replica_set).replicas


def decide_progress(rollout: Rollout, seconds_left: float | None) -> Decision | None:
    """Returns the state of the progress deadline, or None if no deadline applies."""
    condition = progress.progressing_condition(rollout.deployment)
    if condition is None or condition.reason == progress.REPLICA_SET_AVAILABLE:
        return None
    limit = rollout.spec.progress_deadline_seconds
    if condition.reason == progress.DEADLINE_EXCEEDED:
        return rules.DEADLINE_EXCEEDED(deadline_seconds=limit)
    if seconds_left is None:
        return None
    return rules.DEADLINE_RUNNING(deadline_seconds=limit, wait_seconds=max(0, seconds_left) + SKEW_SECONDS)
