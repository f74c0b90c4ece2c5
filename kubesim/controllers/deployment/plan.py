"""Pure functions that decide the size of each ReplicaSet of a Deployment.

A rolling update respects two limits at every step: at most `replicas + maxSurge` Pods in total, and at least `replicas
- maxUnavailable` available Pods. The new ReplicaSet is scaled up as far as the first limit allows. The old ones are
scaled down as far as the second allows, starting with their unavailable Pods.

If the Deployment is scaled during a rollout, all its ReplicaSets are scaled proportionally.
Upstream: rolling.go, sync.go and util/deployment_util.go in pkg/controller/deployment.
"""

import math
from collections.abc import Sequence

import msgspec

from kubesim.controllers.deployment import rules
from kubesim.sim import Rule

INT32_MAX = 2**31 - 1  # As revisionHistoryLimit or progressDeadlineSeconds, this means no limit.


class Limits(msgspec.Struct, frozen=True):
    """The desired replicas of a Deployment, with maxSurge and maxUnavailable as absolute numbers."""

    replicas: int
    max_surge: int = 0
    max_unavailable: int = 0

    @property
    def total_max(self) -> int:
        """The maximum number of Pods across all ReplicaSets."""
        return self.replicas + self.max_surge

    @property
    def available_min(self) -> int:
        """The minimum number of available Pods."""
        return self.replicas - self.max_unavailable


class SetSize(msgspec.Struct, frozen=True):
    """The size of a ReplicaSet: `replicas` from its spec, and `available` from its status."""

    name: str
    created: str
    replicas: int
    available: int = 0
    desired_before: int | None = None  # The Deployment's replicas when this ReplicaSet was last scaled.
    max_before: int = 0  # The Deployment's replicas plus maxSurge at that time.


class Scale(msgspec.Struct, frozen=True):
    """The new size of a ReplicaSet."""

    name: str
    replicas: int


class ScalingPlan(msgspec.Struct, frozen=True):
    """The steps that follow a change of `replicas`, and the rule that they come from."""

    rule: Rule
    steps: Sequence[Scale] = ()


def resolve_limits(replicas: int, max_surge: int | str | None, max_unavailable: int | str | None) -> Limits:
    """Converts percentages to Pods. maxSurge is rounded up, and maxUnavailable is rounded down.

    If both are 0, the rollout could never make progress, so one Pod may be unavailable.
    """
    surge = get_scaled_value(max_surge or 0, replicas, round_up=True)
    unavailable = get_scaled_value(max_unavailable or 0, replicas, round_up=False)
    if surge == 0 and unavailable == 0:
        unavailable = 1
    return Limits(replicas, surge, min(unavailable, replicas))


def get_scaled_value(value: int | str, total: int, *, round_up: bool) -> int:
    """Returns an integer unchanged, and a percentage such as "25%" as that share of `total`."""
    if isinstance(value, int):
        return value
    hundredths = int(value.rstrip("%")) * total
    return -(-hundredths // 100) if round_up else hundredths // 100


def plan_new_set(limits: Limits, new: SetSize, total: int) -> int:
    """Returns the next size of the new ReplicaSet. `total` is the sum of `spec.replicas` of all ReplicaSets."""
    if new.replicas >= limits.replicas:
        return limits.replicas
    room = limits.total_max - total
    if room <= 0:
        return new.replicas
    return new.replicas + min(room, limits.replicas - new.replicas)


def plan_old_sets(limits: Limits, new: SetSize, old: Sequence[SetSize]) -> list[Scale]:
    """Returns the steps that scale down the old ReplicaSets: unavailable Pods first, then available ones.

    Unavailable Pods of the new ReplicaSet count against maxUnavailable. Otherwise a new revision that never becomes
    ready would take down the old one.

    An old ReplicaSet that reports more available Pods than its spec requests has not caught up with its last
    scale-down. Its surplus Pods would be counted as spare, so the plan stops there.
    """
    sizes = {size.name: size.replicas for size in sort_by_creation(old) if size.replicas > 0}
    available = {size.name: size.available for size in old}
    total = new.replicas + sum(sizes.values())
    budget = total - limits.available_min - (new.replicas - new.available)
    if not sizes or budget <= 0:
        return []
    steps: list[Scale] = []
    for name in sizes:
        cleaned = min(budget, sizes[name] - available[name])
        if budget > 0 and cleaned < 0:
            return steps
        if cleaned > 0:
            budget -= cleaned
            sizes[name] -= cleaned
            steps.append(Scale(name, sizes[name]))
    spare = new.available + sum(available[name] for name in sizes) - limits.available_min
    for name in sizes:
        removed = min(sizes[name], spare)
        if removed > 0:
            spare -= removed
            sizes[name] -= removed
            steps.append(Scale(name, sizes[name]))
    return steps


def plan_scaling(
    limits: Limits, is_rolling: bool, status_replicas: int, new: SetSize | None, old: Sequence[SetSize]
) -> ScalingPlan:
    """Distributes the replicas over the ReplicaSets of a Deployment that is paused or has just been scaled."""
    single = find_active_or_latest(new, old)
    if single is not None:
        steps = [] if single.replicas == limits.replicas else [Scale(single.name, limits.replicas)]
        return ScalingPlan(rules.SCALE, steps)
    active = [size for size in old if size.replicas > 0]
    if is_saturated(limits, new):
        return ScalingPlan(rules.SCALE_SATURATED, [Scale(size.name, 0) for size in active])
    if not is_rolling:
        return ScalingPlan(rules.SCALING_UNRESOLVED)
    if new is not None and new.replicas > 0:
        active.append(new)
    return ScalingPlan(rules.SCALE_PROPORTIONALLY, scale_proportionally(limits, status_replicas, active))


def find_active_or_latest(new: SetSize | None, old: Sequence[SetSize]) -> SetSize | None:
    """Returns the only ReplicaSet with replicas, or the latest if none has any, or None if several have."""
    all_sets = sort_by_creation(old, reverse=True)
    if new is not None:
        all_sets.append(new)
    active = [size for size in all_sets if size.replicas > 0]
    if len(active) > 1 or not all_sets:
        return None
    if active:
        return active[0]
    return new if new is not None else all_sets[0]


def is_saturated(limits: Limits, new: SetSize | None) -> bool:
    """Whether the new ReplicaSet has all desired replicas, and all of them are available."""
    desired = limits.replicas
    return new is not None and new.replicas == new.desired_before == new.available == desired


def scale_proportionally(limits: Limits, status_replicas: int, active: Sequence[SetSize]) -> list[Scale]:
    """Scales all ReplicaSets proportionally. The largest one gets the rounding remainder."""
    allowed = limits.total_max if limits.replicas > 0 else 0
    to_add = allowed - sum(size.replicas for size in active)
    # Among ReplicaSets of equal size, scale up the newest first and scale down the oldest first.
    ordered = sorted(sort_by_creation(active, reverse=to_add > 0), key=lambda size: size.replicas, reverse=True)
    added = 0
    sizes: dict[str, int] = {}
    for size in ordered:
        part = get_replica_set_proportion(limits, status_replicas, size, to_add, added)
        sizes[size.name] = size.replicas + part
        added += part
    if ordered and to_add != added:
        biggest = ordered[0].name
        sizes[biggest] = max(0, sizes[biggest] + to_add - added)
    return [Scale(name, replicas) for name, replicas in sizes.items()]


def get_replica_set_proportion(limits: Limits, status_replicas: int, size: SetSize, to_add: int, added: int) -> int:
    """Returns one ReplicaSet's share of the `to_add` replicas, of which `added` are already assigned."""
    if size.replicas == 0 or to_add in (0, added):
        return 0
    rest = to_add - added
    part = get_replica_set_fraction(limits, status_replicas, size)
    return min(part, rest) if to_add > 0 else max(part, rest)


def get_replica_set_fraction(limits: Limits, status_replicas: int, size: SetSize) -> int:
    """Returns the change in replicas that keeps a ReplicaSet's share of the Deployment constant."""
    if limits.replicas == 0:
        return -size.replicas
    before = size.max_before or status_replicas
    if before == 0:
        return 0
    return math.floor(size.replicas * limits.total_max / before + 0.5) - size.replicas


def sort_by_creation(sizes: Sequence[SetSize], *, reverse: bool = False) -> list[SetSize]:
    """Sorts by creation time, then by name."""
    return sorted(sizes, key=lambda size: (size.created, size.name), reverse=reverse)
