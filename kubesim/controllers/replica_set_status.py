"""Calculates the status of a ReplicaSet from its Pods.

Upstream: calculateStatus in pkg/controller/replicaset/replica_set_utils.go.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence

import msgspec

from kubesim.api.stored import Object, Stored
from kubesim.controllers.replica_cache import Replica

REPLICA_FAILURE = "ReplicaFailure"


class ReplicaCounts(msgspec.Struct, frozen=True):
    """The replica counts of a status, and the time until the next ready Pod becomes available, if any."""

    replicas: int = 0
    fully_labeled: int = 0
    ready: int = 0
    available: int = 0
    terminating: int = 0
    next_available_seconds: float | None = None


def count_replicas(
    active: Sequence[Stored], terminating: int, template_labels: Mapping[str, str], min_ready_seconds: int, now: float
) -> ReplicaCounts:
    """Counts the labeled, ready and available Pods in one pass. `now` is a Unix time."""
    fully_labeled = ready = available = 0
    soonest: float | None = None
    for stored in active:
        replica = stored.derived(Replica)
        if replica.has_labels(template_labels):
            fully_labeled += 1
        wait = replica.seconds_until_available(min_ready_seconds, now)
        if wait is None:
            continue
        ready += 1
        if wait <= 0:
            available += 1
        elif soonest is None or wait < soonest:
            soonest = wait
    return ReplicaCounts(len(active), fully_labeled, ready, available, terminating, soonest)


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
