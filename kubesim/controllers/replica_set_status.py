"""Calculates the status of a ReplicaSet from its Pods.

Upstream: calculateStatus in pkg/controller/replicaset/replica_set_utils.go.
"""

from collections.abc import Mapping, Sequence

import msgspec

from kubesim.api.stored import Object, Stored
from kubesim.controllers.blockers import blocker_names
from kubesim.controllers.replica_cache import Replica
from kubesim.sim import Decision, Effect, Rule

REPLICA_FAILURE = "ReplicaFailure"


class ReplicaCounts(msgspec.Struct, frozen=True):
    """The replica counts of a status, and the time until the next ready Pod becomes available, if any."""

    replicas: int = 0
    fully_labeled: int = 0
    ready: int = 0
    available: int = 0
    terminating: int = 0
    next_available_seconds: float | None = None
    unready: Sequence[Stored] = ()


def count_replicas(
    active: Sequence[Stored], terminating: int, template_labels: Mapping[str, str], min_ready_seconds: int, now: float
) -> ReplicaCounts:
    """Counts the labeled, ready and available Pods in one pass. `now` is a Unix time."""
    fully_labeled = ready = available = 0
    soonest: float | None = None
    unready = []
    for stored in active:
        replica = stored.derived(Replica)
        if replica.has_labels(template_labels):
            fully_labeled += 1
        wait = replica.seconds_until_available(min_ready_seconds, now)
        if wait is None:
            unready.append(stored)
            continue
        ready += 1
        if wait <= 0:
            available += 1
        elif soonest is None or wait < soonest:
            soonest = wait
    return ReplicaCounts(len(active), fully_labeled, ready, available, terminating, soonest, unready)


def decide_availability(counts: ReplicaCounts, min_ready_seconds: int) -> Decision | None:
    """Returns why some active Pods are not available, or None if all are."""
    if counts.unready:
        return NOT_READY(actual=counts.replicas, ready=counts.ready, waits_for=blocker_names(counts.unready))
    if counts.next_available_seconds is not None:
        return MIN_READY_SECONDS(
            actual=counts.replicas,
            available=counts.available,
            min_ready_seconds=min_ready_seconds,
            wait_seconds=counts.next_available_seconds,
        )
    return None


NOT_READY = Rule(
    "replicaset.availability.not-ready",
    Effect.WAITS,
    brief="{ready} of {actual:#Pod} ready",
    text="{kind} {name} has {ready} of {actual:#Pod} ready. A Pod that is not ready still counts as a replica, so the "
    "controller does not replace it.",
    remedy="Wait for {waits_for} to become ready, or fix what prevents that. A Pod that you delete is replaced from "
    "the same template.",
)
MIN_READY_SECONDS = Rule(
    "replicaset.availability.min-ready-seconds",
    Effect.WAITS,
    brief="the next Pod counts as available in {wait} (minReadySeconds)",
    text="All Pods of {kind} {name} are ready, but only {available} of {actual} count as available, because a Pod must "
    "first stay ready for {min_ready_seconds:duration}. The next Pod becomes available in {wait}.",
    remedy="Wait, or lower spec.minReadySeconds.",
    controlled_by="spec.minReadySeconds",
)
AVAILABLE = Rule(
    "replicaset.availability.available",
    Effect.SETTLED,
    brief="no Pod is unavailable",
    text="{kind} {name} has no active Pod that is unavailable.",
)


def calculate_status(
    counts: ReplicaCounts, generation: int, conditions: Sequence[Object], *, terminating: bool
) -> Object:
    """Builds the status. As in Go, counts of 0 are omitted, except `replicas` and `terminatingReplicas`."""
    status: Object = {"replicas": counts.replicas}
    for name, value in (
        ("fullyLabeledReplicas", counts.fully_labeled),
        ("readyReplicas", counts.ready),
        ("availableReplicas", counts.available),
    ):
        if value:
            status[name] = value
    if terminating:
        status["terminatingReplicas"] = counts.terminating
    status["observedGeneration"] = generation
    if conditions:
        status["conditions"] = list(conditions)
    return status


def failure_conditions(conditions: Sequence[Object], surplus: int, error: Exception | None, now: str) -> list[Object]:
    """Adds the ReplicaFailure condition after an error, and removes it after a successful sync.

    An existing condition is left unchanged. `surplus` is the actual minus the desired number of Pods; its sign shows
    whether a creation or a deletion failed.
    """
    failed = any(condition["type"] == REPLICA_FAILURE for condition in conditions)
    if error is None:
        return [condition for condition in conditions if condition["type"] != REPLICA_FAILURE]
    if failed:
        return list(conditions)
    condition = {"type": REPLICA_FAILURE, "status": "True", "lastTransitionTime": now}
    condition["reason"] = "FailedCreate" if surplus < 0 else "FailedDelete"
    condition["message"] = str(error)
    return [*conditions, condition]
