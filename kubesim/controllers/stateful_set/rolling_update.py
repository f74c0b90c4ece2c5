"""Selects the Pods that one step of a StatefulSet's rolling update deletes. No I/O.

`maxUnavailable` limits how many replicas may be unavailable, whatever the cause. An outdated Pod that is already
unavailable is always deleted, because that reduces no availability. Only the Parallel policy can have such a Pod here:
with OrderedReady, a sync takes an update step only if all replicas are available.
Upstream: updateStatefulSetAfterInvariantEstablished in pkg/controller/statefulset/stateful_set_control.go.
"""

from collections.abc import Callable
from itertools import filterfalse, islice
from typing import NamedTuple

from kubesim.api.stored import Stored
from kubesim.api.views import StatefulSetSpec, deref
from kubesim.controllers.deployment.plan import get_scaled_value
from kubesim.controllers.stateful_set.pod_index import PodIndex
from kubesim.controllers.stateful_set.pods import get_ordinal, get_pod_revision, is_terminating


class UpdateStep(NamedTuple):
    """The outdated Pods to delete, each list with the highest ordinal first."""

    unavailable: list[Stored]
    available: list[Stored]
    blocker: Stored | None  # If `maxUnavailable` holds back an outdated Pod: the highest unavailable replica.


def plan_update_step(
    spec: StatefulSetSpec, pods: PodIndex, revision: str, is_unavailable: Callable[[Stored], bool]
) -> UpdateStep:
    """Returns the next step towards the update revision. Pods below the partition are never deleted."""
    targets = pods.desired[get_partition(spec) :]
    unavailable = list(filter(is_unavailable, reversed(pods.unsettled_replicas())))
    broken = [
        pod
        for pod in unavailable
        if get_ordinal(pod.name) in targets and get_pod_revision(pod) != revision and not is_terminating(pod)
    ]
    missing = len(pods.desired) - pods.count_replicas(pods.desired.stop)
    budget = max(0, get_stateful_set_max_unavailable(spec) - len(unavailable) - missing)
    candidates = filterfalse(is_unavailable, pods.outdated_descending(revision, targets))
    available = list(islice(candidates, budget))
    is_held_back = next(candidates, None) is not None
    return UpdateStep(broken, available, unavailable[0] if is_held_back and unavailable else None)


def get_stateful_set_max_unavailable(spec: StatefulSetSpec) -> int:
    """Returns `maxUnavailable` as a number of Pods. A percentage is rounded down, but not to 0."""
    rolling = spec.update_strategy.rolling_update
    if rolling is None or rolling.max_unavailable is None:
        return 1
    return max(1, get_scaled_value(rolling.max_unavailable, deref(spec.replicas, 1), round_up=False))


def get_partition(spec: StatefulSetSpec) -> int:
    """Returns how many of the lowest ordinals keep their revision."""
    rolling = spec.update_strategy.rolling_update
    return deref(rolling.partition, 0) if rolling else 0
