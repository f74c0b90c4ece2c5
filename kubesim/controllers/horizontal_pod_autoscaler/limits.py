"""Limits the recommendations of an autoscaler: stabilisation windows, policies, minReplicas and maxReplicas. Pure.

For this it keeps the recent recommendations and changes of size, each with its time.
Upstream: normalizeDesiredReplicas and its kin in pkg/controller/podautoscaler/horizontal.go.
"""

from __future__ import annotations

import math
from collections.abc import Sequence
from typing import NamedTuple

from kubesim.api.stored import Object
from kubesim.api.views import HorizontalPodAutoscalerBehavior as Behavior
from kubesim.api.views import HorizontalPodAutoscalerSpec, HPAScalingRules, deref

STABILIZATION_SECONDS = 300.0  # --horizontal-pod-autoscaler-downscale-stabilization
# Without rules: at most double, or four.
SCALE_UP_FACTOR = 2
SCALE_UP_MINIMUM = 4
INT32_MAX = 2**31 - 1


class Said(NamedTuple):
    """Status, reason and message of a condition."""

    status: str
    reason: str
    message: str


class Limited(NamedTuple):
    """The number of replicas after all limits, and the conditions AbleToScale and ScalingLimited."""

    replicas: int
    able: Said
    limited: Said


READY = Said("True", "ReadyForNewScale", "recommended size matches current size")
IN_RANGE = ("DesiredWithinRange", "the desired count is within the acceptable range")
TOO_FAST_UP = ("ScaleUpLimit", "the desired replica count is increasing faster than the maximum scale rate")
TOO_FAST_DOWN = ("ScaleDownLimit", "the desired replica count is decreasing faster than the maximum scale rate")
TOO_MANY = ("TooManyReplicas", "the desired replica count is more than the maximum replica count")
TOO_FEW = ("TooFewReplicas", "the desired replica count is less than the minimum replica count")
STABLE_UP = Said(
    "True", "ScaleUpStabilized", "recent recommendations were lower than current one, applying the lowest recent "
    "recommendation",
)  # fmt: skip
STABLE_DOWN = Said(
    "True", "ScaleDownStabilized", "recent recommendations were higher than current one, applying the highest recent "
    "recommendation",
)  # fmt: skip


class History:
    """What one autoscaler recommended and did lately."""

    def __init__(self, replicas: int, now: float) -> None:
        self._recommended: list[tuple[float, int]] = [(now, replicas)]
        self._scaled: dict[bool, list[tuple[float, int]]] = {True: [], False: []}  # Up or not: when, and by how much.

    def note_scale(self, behavior: Behavior | None, before: int, after: int, now: float) -> None:
        """Records a change of size for the policies."""
        if behavior is None:
            return
        up = after > before
        longest = max((policy.period_seconds for policy in rules_of(behavior, up=up).policies), default=0)
        self._scaled[up] = [entry for entry in self._scaled[up] if entry[0] >= now - longest]
        self._scaled[up].append((now, abs(after - before)))

    def limit(self, spec: HorizontalPodAutoscalerSpec, current: int, desired: int, now: float) -> Limited:
        """Stabilises a recommendation and brings it within the limits."""
        minimum = deref(spec.min_replicas, 1)
        maximum = spec.max_replicas
        if spec.behavior is None:
            stable = self._highest(desired, now)
            replicas, reason = without_rules(current, stable, minimum, maximum)
            able = STABLE_DOWN if stable != desired else READY
        else:
            stable, said = self._stabilized(spec.behavior, current, desired, now)
            able = said if stable != desired else READY
            replicas, reason = self._with_rules(spec.behavior, current, stable, minimum, maximum, now)
        return Limited(replicas, able, Said("False" if replicas == stable else "True", *reason))

    def _highest(self, desired: int, now: float) -> int:
        since = now - STABILIZATION_SECONDS
        self._recommended = [entry for entry in self._recommended if entry[0] >= since]
        stable = max([desired, *(count for _, count in self._recommended)])
        self._recommended.append((now, desired))
        return stable

    def _stabilized(self, behavior: Behavior, current: int, desired: int, now: float) -> tuple[int, Said]:
        up_seconds = deref(rules_of(behavior, up=True).stabilization_window_seconds, 0)
        down_seconds = deref(rules_of(behavior, up=False).stabilization_window_seconds, STABILIZATION_SECONDS)
        # Both windows always hold: the result is at most the lowest recommendation of the one for scaling up, and at
        # least the highest of the one for scaling down.
        up = min([desired, *(count for time, count in self._recommended if time > now - up_seconds)])
        down = max([desired, *(count for time, count in self._recommended if time > now - down_seconds)])
        self._recommended = [entry for entry in self._recommended if entry[0] >= now - max(up_seconds, down_seconds)]
        self._recommended.append((now, desired))
        stable = up if current < up else down if current > down else current
        return stable, STABLE_UP if desired >= current else STABLE_DOWN

    def _with_rules(
        self, behavior: Behavior, current: int, desired: int, minimum: int, maximum: int, now: float
    ) -> tuple[int, tuple[str, str]]:
        if desired > current:
            fastest = max(current, self._fastest(behavior, current, now, up=True))
            most, reason = (fastest, TOO_FAST_UP) if maximum > fastest else (maximum, TOO_MANY)
            return (most, reason) if desired > most else (desired, IN_RANGE)
        if desired < current:
            fastest = min(current, self._fastest(behavior, current, now, up=False))
            least, reason = (fastest, TOO_FAST_DOWN) if minimum < fastest else (minimum, TOO_FEW)
            return (least, reason) if desired < least else (desired, IN_RANGE)
        return desired, IN_RANGE

    def _fastest(self, behavior: Behavior, current: int, now: float, *, up: bool) -> int:
        """The number of replicas that is furthest from the current one within the policies."""
        rules = rules_of(behavior, up=up)
        if rules.select_policy == "Disabled":
            return current
        limits = []
        for policy in rules.policies:
            added, removed = (self._changed(policy.period_seconds, now, up=each) for each in (True, False))
            start = current - added + removed
            change = policy.value if up else -policy.value
            share = start * (100 + change) / 100
            limits.append(start + change if policy.type == "Pods" else math.ceil(share) if up else int(share))
        takes_lowest = up == (rules.select_policy == "Min")
        return (min if takes_lowest else max)(limits, default=current if up else INT32_MAX)

    def _changed(self, period_seconds: int, now: float, *, up: bool) -> int:
        return sum(count for time, count in self._scaled[up] if time > now - period_seconds)


def without_rules(current: int, desired: int, minimum: int, maximum: int) -> tuple[int, tuple[str, str]]:
    """The limits without `behavior`: at most double (or four), between `minimum` and `maximum`."""
    fastest = max(SCALE_UP_FACTOR * current, SCALE_UP_MINIMUM)
    most, reason = (fastest, TOO_FAST_UP) if maximum > fastest else (maximum, TOO_MANY)
    if desired < minimum:
        return minimum, TOO_FEW
    return (most, reason) if desired > most else (desired, IN_RANGE)


def rules_of(behavior: Behavior, *, up: bool) -> HPAScalingRules:
    """The rules of one direction."""
    return (behavior.scale_up if up else behavior.scale_down) or HPAScalingRules()


def with_said(conditions: Sequence[Object], type_: str, said: Said, now: str) -> list[Object]:
    """The conditions with this one set; lastTransitionTime changes only with the status."""
    made: Object = {
        "type": type_, "status": said.status, "lastTransitionTime": now, "reason": said.reason, "message": said.message,
    }  # fmt: skip
    changed = list(conditions)
    for number, known in enumerate(changed):
        if known["type"] == type_:
            if known["status"] == said.status:
                made["lastTransitionTime"] = known["lastTransitionTime"]
            changed[number] = made
            return changed
    return [*changed, made]
