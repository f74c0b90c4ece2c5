"""Pure functions that calculate the status of a PodDisruptionBudget (PDB).

Upstream: pkg/controller/disruption/disruption.go.
"""

from collections.abc import Iterable, Mapping, Sequence

import msgspec

from kubesim.api.disruption import condition_of, with_allowed_condition
from kubesim.api.services import DISRUPTION_TARGET
from kubesim.api.stored import Object, Stored
from kubesim.api.views import Pod, PodDisruptionBudgetSpec
from kubesim.controllers.blockers import blocker_names
from kubesim.controllers.deployment.plan import get_scaled_value
from kubesim.controllers.pods import is_pod_active, is_pod_ready
from kubesim.sim import Decision, Effect, Rule, parse_timestamp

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


def find_unhealthy_pods(pods: Iterable[Stored], disrupted: Mapping[str, str]) -> list[Stored]:
    """Returns the Pods that are not ready, are terminating, or are being evicted."""
    return [
        pod
        for pod in pods
        if pod.name in disrupted or pod.metadata.deletion_timestamp or not is_pod_ready(pod.view(Pod))
    ]


def allowed_disruptions(expected: ExpectedPodCount, healthy: int) -> int:
    """Returns how many healthy Pods may be evicted."""
    return max(0, healthy - expected.healthy) if expected.pods > 0 else 0


def decide_budget(
    spec: PodDisruptionBudgetSpec, expected: ExpectedPodCount, pods: int, unhealthy: Sequence[Stored]
) -> Decision:
    """Returns the reason for the number of allowed disruptions of a PDB that selects `pods` Pods."""
    if not pods:
        return NO_PODS()
    if not expected.pods:
        return NO_EXPECTED_PODS()
    setting = f"minAvailable: {spec.min_available}"
    if spec.max_unavailable is not None:
        setting = f"maxUnavailable: {spec.max_unavailable}"
    healthy = pods - len(unhealthy)
    values: Object = {"setting": setting, "expected": expected.pods, "required": expected.healthy, "healthy": healthy}
    values["rounding"] = _describe_rounding(spec, expected.pods)
    if allowed := allowed_disruptions(expected, healthy):
        return ALLOWS(allowed=allowed, **values)
    if expected.healthy >= expected.pods:
        return NO_SLACK(**values)
    return TOO_FEW_HEALTHY(waits_for=blocker_names(unhealthy), **values)


def _describe_rounding(spec: PodDisruptionBudgetSpec, pods: int) -> str:
    """A sentence about a percentage that is no whole number of Pods, or ""."""
    value = spec.min_available if spec.max_unavailable is None else spec.max_unavailable
    if not isinstance(value, str):
        return ""
    rounded = get_scaled_value(value, pods, round_up=True)
    is_exact = rounded == get_scaled_value(value, pods, round_up=False)
    return "" if is_exact else f" {value} of {pods} is rounded up to {rounded}."


def new_status(
    pdb: Stored, expected: ExpectedPodCount, healthy: int, disrupted: Mapping[str, str], timestamp: str
) -> Object | None:
    """Returns the new status, or None if it has not changed.

    A PDB without Pods allows no disruptions, so that its first Pods are protected before they have been counted.
    """
    old = pdb.object.get("status") or {}
    generation = pdb.metadata.generation
    allowed = allowed_disruptions(expected, healthy)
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
            if not condition.last_transition_time:
                return 0.0
            return max(0.0, parse_timestamp(condition.last_transition_time) + STALE_SECONDS - now)
    return None


ALLOWS = Rule(
    "pdb.allows",
    Effect.SETTLED,
    brief="needs {required:#healthy Pod} and has {healthy}, so it allows {allowed:#eviction}",
    text="PodDisruptionBudget {name} allows {allowed:#disruption}: `{setting}` requires {required} of "
    "{expected:#Pod} to be healthy, and {healthy} {healthy:?is|are}.{rounding} A PDB limits only evictions, not "
    "rollouts, scaling or direct deletions.",
    controlled_by="spec.minAvailable, spec.maxUnavailable",
)
NO_SLACK = Rule(
    "pdb.requires-all-pods",
    Effect.REFUSES,
    brief="needs {required} of {expected:#Pod}, so it allows no eviction",
    text="PodDisruptionBudget {name} allows no disruptions, because `{setting}` requires {required:#healthy Pod} "
    "out of an expected total of {expected}.{rounding} With that total, it blocks a drain even when all of them are "
    "healthy.",
    remedy="Lower `minAvailable` or raise `maxUnavailable`. More replicas also help, except with "
    "`minAvailable: 100%` or `maxUnavailable: 0`.",
    controlled_by="spec.minAvailable, spec.maxUnavailable",
)
TOO_FEW_HEALTHY = Rule(
    "pdb.too-few-healthy",
    Effect.WAITS,
    brief="needs {required:#healthy Pod} and has {healthy}, so it allows no eviction",
    text="PodDisruptionBudget {name} allows no disruptions, because `{setting}` requires {required} of "
    "{expected:#Pod} to be healthy, and only {healthy} {healthy:?is|are}.{rounding} Pods that are not ready or are "
    "terminating do not count.",
    remedy="Evictions of healthy Pods resume when more than {required} are ready. `unhealthyPodEvictionPolicy: "
    "AlwaysAllow` lets a drain evict the unhealthy ones.",
    controlled_by="spec.minAvailable, spec.maxUnavailable",
)
NO_PODS = Rule(
    "pdb.no-pods",
    Effect.WAITS,
    brief="the selector matches no Pods",
    text="PodDisruptionBudget {name} shows 0 allowed disruptions, because its selector matches no Pod in the "
    "namespace {namespace}. It protects nothing.",
    remedy="Make `spec.selector` match the labels of the Pods.",
    controlled_by="spec.selector",
)
NOT_UPDATED = Rule(
    "pdb.overlaps",
    Effect.REFUSES,
    brief="shares Pods with {chosen}, so its status is not updated",
    text="The status of PodDisruptionBudget {name} can be out of date, because PodDisruptionBudget {chosen} also "
    "selected one of its Pods when that Pod changed. The disruption controller then updates only one of them.",
    remedy="Change the selectors or delete PodDisruptionBudgets until only one selects each Pod. The status is "
    "updated at the next change to the PodDisruptionBudget or one of its Pods.",
    controlled_by="spec.selector",
)
NO_EXPECTED_PODS = Rule(
    "pdb.no-expected-pods",
    Effect.REFUSES,
    brief="expects no Pods, so it allows no eviction",
    text="PodDisruptionBudget {name} allows no disruptions, because it expects 0 Pods. That happens if its Pods "
    "have no controller, if their controller has 0 replicas, or if it sets neither minAvailable nor "
    "maxUnavailable.",
    remedy="Set `minAvailable` to a number, which does not depend on a controller's replicas.",
    controlled_by="spec.minAvailable, spec.maxUnavailable",
)
SCALE_UNKNOWN = Rule(
    "pdb.sync-failed",
    Effect.REFUSES,
    brief="cannot count the expected Pods, so it allows no eviction",
    text="PodDisruptionBudget {name} allows no disruptions, because the disruption controller cannot read the "
    "replicas of its Pods' controller: {error}.",
    remedy="Set `minAvailable` to a number. Percentages and `maxUnavailable` need a controller with a scale "
    "subresource.",
    controlled_by="spec.minAvailable, spec.maxUnavailable",
)
