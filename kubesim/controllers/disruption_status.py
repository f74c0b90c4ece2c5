"""Pure functions that calculate the status of a PodDisruptionBudget (PDB).

Upstream: pkg/controller/disruption/disruption.go.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping

import msgspec

from kubesim.api.disruption import condition_of, with_allowed_condition
from kubesim.api.services import DISRUPTION_TARGET
from kubesim.api.stored import Object, Stored
from kubesim.api.views import Pod, PodDisruptionBudgetSpec
from kubesim.controllers.deployment.plan import get_scaled_value
from kubesim.controllers.pods import is_pod_active, is_pod_ready
from kubesim.sim import parse_timestamp

DELETION_TIMEOUT_SECONDS = 120  # How long an evicted Pod that is not deleted counts as disrupted.
STALE_SECONDS = 120  # How long the condition DisruptionTarget of a Pod that is not deleted stays True.


class ExpectedPodCount(msgspec.Struct, frozen=True):
    """The expected number of Pods, and how many of them must be healthy."""

    pods: int
    healthy: int


class DisruptedPods(msgspec.Struct, frozen=True):
    """The eviction time of each disrupted Pod, the Pods that were not deleted in time, and when to check again."""

    pods: Mapping[str, str]
    overdue: tuple[Stored, ...]
    recheck_seconds: float | None


def needs_scale(spec: PodDisruptionBudgetSpec) -> bool:
    """Whether the expected number of Pods has to be read from their controllers."""
    return spec.max_unavailable is not None or isinstance(spec.min_available, str)


def get_expected_pod_count(spec: PodDisruptionBudgetSpec, pods: int, scale: int) -> ExpectedPodCount:
    """Applies minAvailable or maxUnavailable. `scale` is the controllers' total, used only if `needs_scale`."""
    maximum = spec.max_unavailable
    minimum = spec.min_available
    if maximum is not None:
        return ExpectedPodCount(scale, max(0, scale - get_scaled_value(maximum, scale, round_up=True)))
    if isinstance(minimum, str):
        return ExpectedPodCount(scale, get_scaled_value(minimum, scale, round_up=True))
    return ExpectedPodCount(pods, minimum) if minimum is not None else ExpectedPodCount(0, 0)


def build_disrupted_pod_map(pods: Iterable[Stored], recorded: Mapping[str, str], now: float) -> DisruptedPods:
    """Finds the Pods that are `recorded` as evicted but are not terminating yet."""
    disrupted = {}
    overdue = []
    recheck: float | None = None
    for pod in pods:
        since = recorded.get(pod.name)
        if since is None or pod.metadata.deletion_timestamp:
            continue
        left = parse_timestamp(since) + DELETION_TIMEOUT_SECONDS - now
        if left < 0:
            overdue.append(pod)
            continue
        disrupted[pod.name] = since
        recheck = left if recheck is None else min(left, recheck)
    return DisruptedPods(disrupted, tuple(overdue), recheck)


def count_healthy_pods(pods: Iterable[Stored], disrupted: Mapping[str, str]) -> int:
    """Counts the Pods that are ready and neither terminating nor being evicted."""
    return sum(
        pod.name not in disrupted and not pod.metadata.deletion_timestamp and is_pod_ready(pod.view(Pod))
        for pod in pods
    )


def new_status(
    pdb: Stored, expected: ExpectedPodCount, healthy: int, disrupted: Mapping[str, str], timestamp: str
) -> Object | None:
    """Returns the new status, or None if it has not changed.

    A PDB without Pods allows no disruptions, so that its first Pods are protected before they have been counted.
    """
    old = pdb.object.get("status") or {}
    generation = pdb.metadata.generation
    allowed = max(0, healthy - expected.healthy) if expected.pods > 0 else 0
    status: Object = {"observedGeneration": generation} if generation else {}
    if disrupted:
        status["disruptedPods"] = dict(disrupted)
    status |= {
        "disruptionsAllowed": allowed,
        "currentHealthy": healthy,
        "desiredHealthy": expected.healthy,
        "expectedPods": expected.pods,
    }
    if old.get("conditions"):
        status["conditions"] = old["conditions"]
    before = condition_of(old)
    status = with_allowed_condition(status, timestamp)
    unchanged = {**status, "conditions": None} == {**old, "conditions": None}
    same = ("status", "reason", "observedGeneration")
    if unchanged and all(before.get(name) == condition_of(status).get(name) for name in same):
        return None
    return status


def seconds_until_stale(pod: Stored, now: float) -> float | None:
    """Returns the time until a Pod's DisruptionTarget condition is stale, or None if there is nothing to reset."""
    view = pod.view(Pod)
    if not is_pod_active(view):
        return None
    for condition in view.status.conditions:
        if condition.type == DISRUPTION_TARGET:
            if condition.status != "True" or condition.reason == "TerminationByKubelet":
                return None
            return max(0.0, parse_timestamp(condition.last_transition_time) + STALE_SECONDS - now)
    return None
