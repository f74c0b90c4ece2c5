"""Pure functions for node taints: which taints a node should have, and how long a Pod tolerates them.

Node conditions are mirrored as NoSchedule taints, so that the scheduler only has to check taints. A node that is not
ready also gets a NoExecute taint, which evicts its Pods.
Upstream: pkg/util/taints, k8s.io/component-helpers/scheduling/corev1, and the tables at the top of
pkg/controller/nodelifecycle/node_lifecycle_controller.go.
"""

from collections.abc import Iterable, Sequence
from typing import NamedTuple

from kubesim.api.scheduling import tolerates
from kubesim.api.stored import Object
from kubesim.api.views import Node, Taint, Toleration

NO_SCHEDULE = "NoSchedule"
NO_EXECUTE = "NoExecute"
FOREVER_SECONDS = 2**63 - 1  # The largest `tolerationSeconds` means the same as none.

NOT_READY = "node.kubernetes.io/not-ready"
UNREACHABLE = "node.kubernetes.io/unreachable"
UNSCHEDULABLE = "node.kubernetes.io/unschedulable"
OUT_OF_SERVICE = "node.kubernetes.io/out-of-service"

# (condition, status) → key of the taint.
CONDITION_TAINTS: dict[tuple[str, str], str] = {
    ("Ready", "False"): NOT_READY,
    ("Ready", "Unknown"): UNREACHABLE,
    ("MemoryPressure", "True"): "node.kubernetes.io/memory-pressure",
    ("DiskPressure", "True"): "node.kubernetes.io/disk-pressure",
    ("NetworkUnavailable", "True"): "node.kubernetes.io/network-unavailable",
    ("PIDPressure", "True"): "node.kubernetes.io/pid-pressure",
}
MANAGED_KEYS = frozenset({*CONDITION_TAINTS.values(), UNSCHEDULABLE})


class TaintKey(NamedTuple):
    """Identifies a taint on a node, regardless of its value and the time it was added."""

    key: str
    effect: str


class TaintPlan(NamedTuple):
    """Taints to add to a node and to remove from it."""

    add: tuple[TaintKey, ...] = ()
    remove: tuple[TaintKey, ...] = ()


UNREACHABLE_NO_EXECUTE = TaintKey(UNREACHABLE, NO_EXECUTE)
NOT_READY_NO_EXECUTE = TaintKey(NOT_READY, NO_EXECUTE)


def plan_no_schedule_taints(node: Node) -> TaintPlan:
    """Reconciles a node's NoSchedule taints with its conditions and `spec.unschedulable`.

    Taints with other keys, such as those added by users, are left alone.
    """
    desired = get_desired_no_schedule_keys(node)
    actual = {t.key: None for t in node.spec.taints if t.effect == NO_SCHEDULE and t.key in MANAGED_KEYS}
    return TaintPlan(
        tuple(TaintKey(key, NO_SCHEDULE) for key in desired if key not in actual),
        tuple(TaintKey(key, NO_SCHEDULE) for key in actual if key not in desired),
    )


def get_desired_no_schedule_keys(node: Node) -> list[str]:
    """Returns the keys of the NoSchedule taints that a node's conditions and `spec.unschedulable` call for."""
    desired: dict[str, None] = {}
    for condition in node.status.conditions:
        key = CONDITION_TAINTS.get((condition.type, condition.status))
        if key is not None:
            desired[key] = None
    if node.spec.unschedulable:
        desired[UNSCHEDULABLE] = None
    return list(desired)


def with_taint(taints: Sequence[Object], taint: TaintKey, time_added: str) -> list[Object]:
    """Returns the taints with `taint` added. It replaces a taint with the same key and effect."""
    new: Object = {"key": taint.key, "effect": taint.effect, "timeAdded": time_added}
    result = [new if matches(old, taint) else old for old in taints]
    return result if new in result else [*result, new]


def without_taint(taints: Sequence[Object], taint: TaintKey) -> list[Object]:
    """Returns the taints without `taint`."""
    return [old for old in taints if not matches(old, taint)]


def is_node_ready(node: Node) -> bool:
    """Whether the node's Ready condition is True."""
    return any(condition.type == "Ready" and condition.status == "True" for condition in node.status.conditions)


def matches(taint: Object, key: TaintKey) -> bool:
    """Whether a taint has this key and effect."""
    return taint.get("key") == key.key and taint.get("effect") == key.effect


def get_no_execute_taints(taints: Iterable[Taint]) -> tuple[Taint, ...]:
    """Returns the taints with the NoExecute effect, which evict Pods."""
    return tuple(taint for taint in taints if taint.effect == NO_EXECUTE)


def tolerates_all(taints: Sequence[Taint], tolerations: Sequence[Toleration]) -> bool:
    """Whether each taint has a matching toleration, for however long."""
    return all(any(tolerates(toleration, taint) for toleration in tolerations) for taint in taints)


def get_min_toleration_seconds(taints: Sequence[Taint], tolerations: Sequence[Toleration]) -> int | None:
    """Returns how many seconds a Pod may stay on a node with these taints. None means forever.

    For each taint, the first matching toleration applies, and the shortest of those wins. A taint that is not tolerated
    gives 0.
    """
    shortest: int | None = None
    for taint in taints:
        used = next((toleration for toleration in tolerations if tolerates(toleration, taint)), None)
        if used is None:
            return 0
        if used.toleration_seconds is not None and used.toleration_seconds < FOREVER_SECONDS:
            seconds = max(0, used.toleration_seconds)
            shortest = seconds if shortest is None else min(shortest, seconds)
    return shortest
