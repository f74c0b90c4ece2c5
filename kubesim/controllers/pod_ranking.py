"""Chooses the Pods to delete when a ReplicaSet scales down.

The first rule that distinguishes two Pods decides. The controller prefers to delete the Pod that:

1. is not scheduled yet,
2. is in an earlier phase (Pending, Unknown, Running),
3. is not ready,
4. has the lower pod-deletion-cost annotation,
5. shares its node with more related Pods,
6. has been ready for a shorter time,
7. has more container restarts,
8. was created later.

Times are compared on a base-2 logarithmic scale, and the UID breaks ties. Always deleting the newest Pod would empty
the node that joined last. As upstream, the comparison is not transitive when some ready times are equal and others only
similar. Sorting by UID first keeps the result deterministic.
Upstream: ActivePodsWithRanks in pkg/controller/controller_utils.go.
"""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import Callable, Iterable, Sequence
from functools import cmp_to_key
from typing import Any, NamedTuple

from kubesim.api.stored import Stored
from kubesim.api.views import Pod
from kubesim.controllers.pods import get_pod_ready_condition, is_pod_active
from kubesim.sim import NANOSECONDS_PER_SECOND, parse_timestamp

DELETION_COST_ANNOTATION = "controller.kubernetes.io/pod-deletion-cost"
PHASE_ORDER = {"Pending": 0, "Unknown": 1, "Running": 2}


class Candidate(NamedTuple):
    """The properties of a Pod that the ranking compares. The Pod with the lower `rank` is deleted first."""

    rank: tuple[bool, int, bool, int, int]  # Rules 1 to 5.
    ready_since: float | None
    restarts: int
    created: float
    uid: str


def get_pods_to_delete(pods: Sequence[Stored], count: int, related: Iterable[Stored], now: float) -> list[Stored]:
    """Returns the `count` Pods to delete. `related` are the Pods of all ReplicaSets of the same Deployment."""
    if count >= len(pods):
        return list(pods)
    siblings = Counter(pod.spec.node_name for pod in (stored.view(Pod) for stored in related) if is_pod_active(pod))
    ranked = [(_make_candidate(stored.view(Pod), siblings), stored) for stored in pods]
    sort_key: Callable[[Candidate], Any] = cmp_to_key(lambda first, second: compare(first, second, now))
    ranked.sort(key=lambda pair: pair[0].uid)
    ranked.sort(key=lambda pair: sort_key(pair[0]))
    return [stored for _, stored in ranked[:count]]


def _make_candidate(pod: Pod, siblings: Counter[str]) -> Candidate:
    """Extracts the properties that the ranking compares."""
    ready = get_pod_ready_condition(pod)
    is_ready = ready is not None and ready.status == "True"
    rank = (
        bool(pod.spec.node_name),
        PHASE_ORDER.get(pod.status.phase, 0),
        is_ready,
        deletion_cost(pod),
        -siblings[pod.spec.node_name],
    )
    ready_since = parse_timestamp(ready.last_transition_time) if ready is not None and is_ready else None
    restarts = max((status.restart_count for status in pod.status.container_statuses), default=0)
    return Candidate(rank, ready_since, restarts, parse_timestamp(pod.metadata.creation_timestamp), pod.metadata.uid)


def deletion_cost(pod: Pod) -> int:
    """Returns the pod-deletion-cost annotation, or 0 if it is missing or not a 32-bit integer."""
    text = pod.metadata.annotations.get(DELETION_COST_ANNOTATION, "0")
    digits = text[1:] if text.startswith("-") else text
    if not digits.isascii() or not digits.isdigit() or (len(digits) > 1 and digits.startswith("0")):
        return 0
    cost = int(text)
    return cost if -(2**31) <= cost < 2**31 else 0


def compare(first: Candidate, second: Candidate, now: float) -> int:
    """Returns a negative number if `first` should be deleted before `second`."""
    if first.rank != second.rank:
        return -1 if first.rank < second.rank else 1
    by_uid = -1 if first.uid < second.uid else 1
    if first.ready_since != second.ready_since and first.ready_since is not None and second.ready_since is not None:
        return age_bucket(first.ready_since, now) - age_bucket(second.ready_since, now) or by_uid
    if first.restarts != second.restarts:
        return second.restarts - first.restarts
    return age_bucket(first.created, now) - age_bucket(second.created, now) or by_uid


def age_bucket(since: float, now: float) -> int:
    """Returns the base-2 logarithm of an age in nanoseconds, rounded down, or -1 if `since` is in the future."""
    age_ns = (now - since) * NANOSECONDS_PER_SECOND
    return int(math.log2(age_ns)) if age_ns >= 1 else -1
