"""Whether a Pod is active, ready, available or terminating, and which of several is deleted first.

Upstream: pkg/api/v1/pod and IsPodActive, IsPodTerminating in pkg/controller/controller_utils.go.
"""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import Callable, Iterable, Mapping, Sequence
from functools import cmp_to_key
from typing import Any, NamedTuple

from kubesim.api.meta import with_fields
from kubesim.api.resources import PODS
from kubesim.api.selectors import Selector
from kubesim.api.services import DISRUPTION_TARGET
from kubesim.api.stored import Object, Stored
from kubesim.api.views import Pod, PodCondition
from kubesim.client.informer import Informer, Informers
from kubesim.sim import NANOSECONDS_PER_SECOND, parse_timestamp


def is_terminal(pod: Pod) -> bool:
    """Whether its containers have ended and will not be restarted."""
    return pod.status.phase in ("Succeeded", "Failed")


def is_active(pod: Pod) -> bool:
    """Whether it counts as a replica: it has not ended and is not being deleted."""
    return not pod.metadata.deletion_timestamp and pod.status.phase not in ("Succeeded", "Failed")


def is_terminating(pod: Pod) -> bool:
    """Whether it is being deleted and its containers have not ended yet."""
    return bool(pod.metadata.deletion_timestamp) and pod.status.phase not in ("Succeeded", "Failed")


def ready_condition(pod: Pod) -> PodCondition | None:
    """The condition Ready, with any status."""
    for condition in pod.status.conditions:
        if condition.type == "Ready":
            return condition
    return None


def is_ready(pod: Pod) -> bool:
    """Whether its condition Ready is True."""
    condition = ready_condition(pod)
    return condition is not None and condition.status == "True"


def seconds_until_available(pod: Pod, min_ready_seconds: int, now: float) -> float | None:
    """0 or less once it has been ready for `min_ready_seconds`; None while it is not ready. `now` is since 1970."""
    condition = ready_condition(pod)
    if condition is None or condition.status != "True":
        return None
    if min_ready_seconds == 0:
        return 0.0
    if not condition.last_transition_time:
        return float(min_ready_seconds)
    return parse_timestamp(condition.last_transition_time) + min_ready_seconds - now


class Replica:
    """The facts that a ReplicaSet reads of each of its Pods at every sync, computed once per revision."""

    __slots__ = ("_like", "_selected_by", "is_active", "is_terminating", "labels", "ready_since")

    def __init__(self, stored: Stored) -> None:
        pod = stored.view(Pod)
        self.is_active = is_active(pod)
        self.is_terminating = is_terminating(pod)
        self.labels = pod.metadata.labels
        condition = ready_condition(pod)
        is_ready_now = condition is not None and condition.status == "True"
        self.ready_since = condition.last_transition_time if is_ready_now and condition is not None else None
        self._selected_by: Selector | None = None
        self._like: Mapping[str, str] | None = None

    def is_selected_by(self, selector: Selector) -> bool:
        """Whether its labels match; the last selector that did is remembered."""
        if self._selected_by is selector:
            return True
        if selector.matches(self.labels):
            self._selected_by = selector
            return True
        return False

    def has_labels(self, wanted: Mapping[str, str]) -> bool:
        """Whether it has these labels, and perhaps others; the last ones that it had are remembered."""
        if self._like is wanted:
            return True
        if wanted.items() <= self.labels.items():
            self._like = wanted
            return True
        return False

    def seconds_until_available(self, min_ready_seconds: int, now: float) -> float | None:
        """0 or less once it has been ready for so long; None while it is not ready. `now` is since 1970."""
        if self.ready_since is None:
            return None
        if min_ready_seconds == 0:
            return 0.0
        if not self.ready_since:
            return float(min_ready_seconds)
        return parse_timestamp(self.ready_since) + min_ready_seconds - now


# Changes a condition of a Pod, and makes the patch that writes it.
#
# Upstream: pkg/api/v1/pod (UpdatePodCondition) and pkg/util/pod (PatchPodStatus).


def with_pod_condition(pod: Object, condition: Object, timestamp: str) -> Object:
    """The Pod with `condition` in place of the one of its type, or at the end.

    `lastTransitionTime` is now if the status changed, else as it was. The same Pod if nothing changes.
    """
    conditions: list[Object] = list(pod["status"].get("conditions") or ())
    index = next((i for i, old in enumerate(conditions) if old["type"] == condition["type"]), None)
    if index is None:
        conditions.append(condition | {"lastTransitionTime": timestamp})
    else:
        old = conditions[index]
        changed = condition["status"] != old["status"]
        new = condition | {"lastTransitionTime": timestamp if changed else old.get("lastTransitionTime")}
        if new == old:
            return pod
        conditions[index] = new
    return with_fields(pod, {"conditions": conditions}, "status")


def disruption_target(pod: Stored, reason: str, message: str) -> Object:
    """The condition DisruptionTarget, which says why the Pod is about to be deleted."""
    return {
        "type": DISRUPTION_TARGET,
        "observedGeneration": pod.metadata.generation,
        "status": "True",
        "reason": reason,
        "message": message,
    }


def status_patch(before: Object, after: Object) -> Object:
    """The strategic merge patch of a Pod's status: changed fields, and those conditions that differ.

    The uid in it makes the write fail if a Pod of the same name took the place of this one.
    """
    old = before["status"]
    new = after["status"]
    status: Object = {
        name: value for name, value in new.items() if name != "conditions" and old.get(name) != value
    }  # fmt: skip
    known: list[Object] = old.get("conditions") or []
    conditions: list[Object] = new.get("conditions") or []
    changed = [condition for condition in conditions if condition not in known]
    if changed:
        status["$setElementOrder/conditions"] = [{"type": condition["type"]} for condition in conditions]
        status["conditions"] = changed
    return {"metadata": {"uid": before["metadata"]["uid"]}, "status": status}


# An index of Pods by their node, which several controllers share.

NODE_INDEX = "spec.nodeName"


def pods_by_node(informers: Informers) -> Informer:
    """The informer of all Pods, with `NODE_INDEX`."""
    pods = informers.of(PODS)
    if not pods.has_index(NODE_INDEX):
        pods.add_index(NODE_INDEX, node_names)
    return pods


def node_names(pod: Stored) -> Iterable[str]:
    """The name of the Pod's node; Pods without one are found under ""."""
    return (node_name(pod),)


def node_name(pod: Stored) -> str:
    """The name of the Pod's node, or ""."""
    return pod.view(Pod).spec.node_name


# -- pod ranking ---------------------------------------------------------------------------------------
# Ranks Pods for deletion when there are too many.
#
# First come Pods that are not assigned yet, not running, not ready, have a low deletion cost, share their node with
# many Pods of the set, have been ready for a short time, were restarted often, or are young. Ages are compared by their
# binary logarithm: a Pod of 40 days and one of 60 count as equally old. Then the UID decides, because always deleting
# the youngest would empty the node that joined last. Upstream: ActivePodsWithRanks in
# pkg/controller/controller_utils.go. Like upstream's, the comparison is not transitive when some ready times are equal
# and others only alike; sorting by UID beforehand keeps it stable.

DELETION_COST_ANNOTATION = "controller.kubernetes.io/pod-deletion-cost"
PHASE_ORDER = {"Pending": 0, "Unknown": 1, "Running": 2}


class Candidate(NamedTuple):
    """What the ranking compares of a Pod: first `standing`, field by field; the smaller one is deleted first."""

    standing: tuple[bool, int, bool, int, int]  # assigned, phase, ready, deletion cost, minus siblings on its node
    ready_since: float | None
    restarts: int
    created: float
    uid: str


def pods_to_delete(pods: Sequence[Stored], count: int, related: Iterable[Stored], now: float) -> list[Stored]:
    """The `count` Pods to delete. `related` are the Pods of all sets of one Deployment; `now` is since 1970."""
    if count >= len(pods):
        return list(pods)
    siblings = Counter(pod.spec.node_name for pod in (stored.view(Pod) for stored in related) if is_active(pod))
    ranked = [(candidate(stored.view(Pod), siblings), stored) for stored in pods]
    in_order: Callable[[Candidate], Any] = cmp_to_key(lambda first, second: compare(first, second, now))
    ranked.sort(key=lambda pair: pair[0].uid)
    ranked.sort(key=lambda pair: in_order(pair[0]))
    return [stored for _, stored in ranked[:count]]


def candidate(pod: Pod, siblings: Counter[str]) -> Candidate:
    """Reads what the ranking compares."""
    ready = ready_condition(pod)
    is_ready = ready is not None and ready.status == "True"
    standing = (
        bool(pod.spec.node_name),
        PHASE_ORDER.get(pod.status.phase, 0),
        is_ready,
        deletion_cost(pod),
        -siblings[pod.spec.node_name],
    )
    ready_since = parse_timestamp(ready.last_transition_time) if ready is not None and is_ready else None
    restarts = max((status.restart_count for status in pod.status.container_statuses), default=0)
    return Candidate(
        standing, ready_since, restarts, parse_timestamp(pod.metadata.creation_timestamp), pod.metadata.uid
    )


def deletion_cost(pod: Pod) -> int:
    """The annotation's value; 0 without one or if it is no number of 32 bits."""
    text = pod.metadata.annotations.get(DELETION_COST_ANNOTATION, "0")
    digits = text[1:] if text.startswith("-") else text
    if not digits.isascii() or not digits.isdigit() or (len(digits) > 1 and digits.startswith("0")):
        return 0
    cost = int(text)
    return cost if -(2**31) <= cost < 2**31 else 0


def compare(first: Candidate, second: Candidate, now: float) -> int:
    """Negative if `first` should be deleted before `second`."""
    if first.standing != second.standing:
        return -1 if first.standing < second.standing else 1
    by_uid = -1 if first.uid < second.uid else 1
    if first.ready_since != second.ready_since and first.ready_since is not None and second.ready_since is not None:
        return age_bucket(first.ready_since, now) - age_bucket(second.ready_since, now) or by_uid
    if first.restarts != second.restarts:
        return second.restarts - first.restarts
    return age_bucket(first.created, now) - age_bucket(second.created, now) or by_uid


def age_bucket(since: float, now: float) -> int:
    """The binary logarithm of an age in nanoseconds, rounded down; -1 if `since` is in the future."""
    age_ns = (now - since) * NANOSECONDS_PER_SECOND
    return int(math.log2(age_ns)) if age_ns >= 1 else -1
