"""Applies stabilization windows, scaling policies, minReplicas and maxReplicas to an HPA's recommendation. No I/O.

These limits prevent flapping. They depend on the recent recommendations and scale events, which `ScalingHistory` keeps
in memory.

Left out: upstream keeps some expired recommendations, which count again if a stabilization window is made longer.
Upstream: normalizeDesiredReplicas and normalizeDesiredReplicasWithBehaviors in
pkg/controller/podautoscaler/horizontal.go.
"""

import math
from collections.abc import Iterable, Sequence
from typing import NamedTuple

from kubesim.api.stored import Object
from kubesim.api.views import HorizontalPodAutoscalerBehavior as Behavior
from kubesim.api.views import HorizontalPodAutoscalerSpec, HPAScalingRules, deref

# Without `spec.behavior`, one step scales up to twice the replicas or to four, whichever is more.
SCALE_UP_FACTOR = 2
SCALE_UP_MINIMUM = 4
PERIOD_SECONDS_MAX = 1800  # The longest periodSeconds of a scaling policy.
INT32_MAX = 2**31 - 1


class ConditionValue(NamedTuple):
    """The status, reason and message of a condition."""

    status: str
    reason: str
    message: str


class NormalizedReplicas(NamedTuple):
    """The replica count after all limits, and the AbleToScale and ScalingLimited conditions."""

    replicas: int
    able_to_scale: ConditionValue
    scaling_limited: ConditionValue
    stabilized: int  # The count after the stabilization window, and before the other limits.


class Stabilization(NamedTuple):
    """A stabilization window, and the time at which the last recommendation that prevents scaling leaves it."""

    window_seconds: float
    until: float


READY = ConditionValue("True", "ReadyForNewScale", "recommended size matches current size")
IN_RANGE = ("DesiredWithinRange", "the desired count is within the acceptable range")
TOO_FAST_UP = ("ScaleUpLimit", "the desired replica count is increasing faster than the maximum scale rate")
TOO_FAST_DOWN = ("ScaleDownLimit", "the desired replica count is decreasing faster than the maximum scale rate")
TOO_MANY = ("TooManyReplicas", "the desired replica count is more than the maximum replica count")
TOO_FEW = ("TooFewReplicas", "the desired replica count is less than the minimum replica count")
STABLE_UP = ConditionValue(
    "True",
    "ScaleUpStabilized",
    "recent recommendations were lower than current one, applying the lowest recent recommendation",
)
STABLE_DOWN = ConditionValue(
    "True",
    "ScaleDownStabilized",
    "recent recommendations were higher than current one, applying the highest recent recommendation",
)


class ScalingHistory:
    """The recent recommendations and scale events of one HPA."""

    def __init__(self, replicas: int, now: float, downscale_seconds: float) -> None:
        self._downscale_seconds = downscale_seconds  # The stabilization window, unless the HPA has its own.
        self._recommendations: list[tuple[float, int]] = [(now, replicas)]
        # Whether it was a scale-up → the time and size of each scale event.
        self._scale_events: dict[bool, list[tuple[float, int]]] = {True: [], False: []}

    def store_scale_event(self, behavior: Behavior | None, before: int, after: int, now: float) -> None:
        """Records a scale event for the scaling policies."""
        if behavior is None:
            return
        up = after > before
        longest = max((policy.period_seconds for policy in rules_of(behavior, up=up).policies), default=0)
        events = self._scale_events[up]
        event = (now, abs(after - before))
        # Only one outdated event is replaced. The others still count for longer policies of the other direction.
        outdated = [index for index, (time, _) in enumerate(events) if not is_within(time, longest, now)]
        if outdated:
            events[outdated[-1]] = event
        else:
            events.append(event)

    def normalize_desired_replicas(
        self, spec: HorizontalPodAutoscalerSpec, current: int, desired: int, now: float
    ) -> NormalizedReplicas:
        """Stabilizes a recommendation, and then applies the rate limits and the replica range."""
        minimum = deref(spec.min_replicas, 1)
        maximum = spec.max_replicas
        if spec.behavior is None:
            stable = self._stabilize_recommendation(desired, now)
            replicas, reason = convert_desired_replicas_with_rules(current, stable, minimum, maximum)
            able_to_scale = STABLE_DOWN if stable != desired else READY
        else:
            stable, value = self._stabilize_recommendation_with_behaviors(spec.behavior, current, desired, now)
            able_to_scale = value if stable != desired else READY
            replicas, reason = self._convert_desired_replicas_with_behavior_rate(
                spec.behavior, current, stable, minimum, maximum, now
            )
        scaling_limited = ConditionValue("False" if replicas == stable else "True", *reason)
        return NormalizedReplicas(replicas, able_to_scale, scaling_limited, stable)

    def stabilization(self, behavior: Behavior | None, current: int, desired: int) -> Stabilization | None:
        """Returns until when earlier recommendations hold the replicas at `current`, or None if none does."""
        up = desired > current
        window = 0 if up else self._downscale_seconds
        if behavior is not None:
            window = deref(rules_of(behavior, up=up).stabilization_window_seconds, window)
        holding = [time for time, count in self._recommendations if (count <= current if up else count >= current)]
        if not holding or not window:
            return None
        return Stabilization(window, holding[-1] + window)

    def rate_limit_end(self, behavior: Behavior, current: int, desired: int, syncs: Iterable[float]) -> float | None:
        """Returns the first of the times `syncs` at which the scaling policies allow a step towards `desired`."""
        up = desired > current
        for time in syncs:
            limit = self._calculate_scale_limit(behavior, current, time, up=up)
            if limit > current if up else limit < current:
                return time
        return None

    def _stabilize_recommendation(self, desired: int, now: float) -> int:
        stable = max([desired, *self._recommended_within(self._downscale_seconds, now)])
        self._store_recommendation(desired, self._downscale_seconds, now)
        return stable

    def _stabilize_recommendation_with_behaviors(
        self, behavior: Behavior, current: int, desired: int, now: float
    ) -> tuple[int, ConditionValue]:
        up_seconds = deref(rules_of(behavior, up=True).stabilization_window_seconds, 0)
        down_seconds = deref(rules_of(behavior, up=False).stabilization_window_seconds, self._downscale_seconds)
        # Both windows always apply. Scale up only to the lowest recommendation in the scale-up window, and scale down
        # only to the highest recommendation in the scale-down window.
        up = min([desired, *self._recommended_within(up_seconds, now)])
        down = max([desired, *self._recommended_within(down_seconds, now)])
        self._store_recommendation(desired, max(up_seconds, down_seconds), now)
        stable = min(max(current, up), down)
        return stable, STABLE_UP if desired >= current else STABLE_DOWN

    def _recommended_within(self, window_seconds: float, now: float) -> list[int]:
        return [count for time, count in self._recommendations if is_within(time, window_seconds, now)]

    def _store_recommendation(self, desired: int, window_seconds: float, now: float) -> None:
        self._recommendations = [entry for entry in self._recommendations if is_within(entry[0], window_seconds, now)]
        self._recommendations.append((now, desired))

    def _convert_desired_replicas_with_behavior_rate(
        self, behavior: Behavior, current: int, desired: int, minimum: int, maximum: int, now: float
    ) -> tuple[int, tuple[str, str]]:
        if desired > current:
            rate_limit = max(current, self._calculate_scale_limit(behavior, current, now, up=True))
            upper, reason = (rate_limit, TOO_FAST_UP) if maximum > rate_limit else (maximum, TOO_MANY)
            return (upper, reason) if desired > upper else (desired, IN_RANGE)
        if desired < current:
            rate_limit = min(current, self._calculate_scale_limit(behavior, current, now, up=False))
            lower, reason = (rate_limit, TOO_FAST_DOWN) if minimum < rate_limit else (minimum, TOO_FEW)
            return (lower, reason) if desired < lower else (desired, IN_RANGE)
        return desired, IN_RANGE

    def _calculate_scale_limit(self, behavior: Behavior, current: int, now: float, *, up: bool) -> int:
        """Returns the highest (or lowest) replica count that the scaling policies allow now."""
        rules = rules_of(behavior, up=up)
        if rules.select_policy == "Disabled":
            return current
        limits = []
        for policy in rules.policies:
            added = self._get_replicas_change_per_period(policy.period_seconds, now, up=True)
            removed = self._get_replicas_change_per_period(policy.period_seconds, now, up=False)
            start = current - added + removed
            change = policy.value if up else -policy.value
            share = start * (1 + change / 100)  # With the rounding errors of upstream: 50 + 10% is more than 55.
            if policy.type == "Pods":
                limits.append(start + change)
            else:
                limits.append(math.ceil(share) if up else int(share))
        if not limits:
            return current if up else INT32_MAX
        # selectPolicy chooses the smallest or the largest change, not replica count.
        if rules.select_policy == "Min":
            return min(limits) if up else max(limits)
        return max(limits) if up else min(limits)

    def _get_replicas_change_per_period(self, period_seconds: int, now: float, *, up: bool) -> int:
        return sum(count for time, count in self._scale_events[up] if is_within(time, period_seconds, now))


def is_within(time: float, window_seconds: float, now: float) -> bool:
    """Whether a time is in the window that ends now, regardless of floating-point errors.

    The start of the window is excluded: real syncs take time, so 20 periods of 15 s are just over five minutes.
    """
    return round(now - time, 6) < window_seconds


def convert_desired_replicas_with_rules(
    current: int, desired: int, minimum: int, maximum: int
) -> tuple[int, tuple[str, str]]:
    """Applies the default scale-up limit and the replica range of an HPA without `spec.behavior`."""
    rate_limit = max(SCALE_UP_FACTOR * current, SCALE_UP_MINIMUM)
    upper, reason = (rate_limit, TOO_FAST_UP) if maximum > rate_limit else (maximum, TOO_MANY)
    if desired < minimum:
        return minimum, TOO_FEW
    return (upper, reason) if desired > upper else (desired, IN_RANGE)


def raise_to_min_replicas(normalized: NormalizedReplicas, minimum: int) -> NormalizedReplicas:
    """Overrides the stabilization window and the scaling policies, for a target at zero whose minReplicas is higher."""
    return normalized._replace(replicas=minimum, scaling_limited=ConditionValue("True", *TOO_FEW))


def longest_window_seconds(behavior: Behavior | None, downscale_seconds: float) -> float:
    """Returns how long a recommendation or a scale event can affect later syncs."""
    windows = [downscale_seconds]
    for rules in (rules_of(behavior, up=True), rules_of(behavior, up=False)) if behavior is not None else ():
        windows.append(deref(rules.stabilization_window_seconds, 0))
        windows.extend(policy.period_seconds for policy in rules.policies)
    return max(windows)


def rules_of(behavior: Behavior, *, up: bool) -> HPAScalingRules:
    """Returns the scaling rules for one direction."""
    return (behavior.scale_up if up else behavior.scale_down) or HPAScalingRules()


def set_condition_in_list(conditions: Sequence[Object], type_: str, value: ConditionValue, now: str) -> list[Object]:
    """Returns the conditions with this one set. lastTransitionTime changes only if the status does."""
    condition: Object = {
        "type": type_,
        "status": value.status,
        "lastTransitionTime": now,
        "reason": value.reason,
        "message": value.message,
    }
    changed = list(conditions)
    for number, existing in enumerate(changed):
        if existing["type"] == type_:
            if existing["status"] == value.status:
                condition["lastTransitionTime"] = existing.get("lastTransitionTime") or now
            changed[number] = condition
            return changed
    return [*changed, condition]
