"""Eviction thresholds: decides when a node is under pressure, and when the pressure has ended.

A threshold is *met* when less than its amount of a signal is available. A hard threshold causes evictions immediately,
and a soft one after it has been met for its grace period. In both cases the node condition is set immediately. It stays
set for the transition period after the threshold was last met, so that it does not flap. With a minimum reclaim, a
threshold stays met until that additional amount is available.

Upstream: pkg/kubelet/eviction/helpers.go, api/types.go, and `synchronize` in eviction_manager.go.
"""

import re
from collections.abc import Iterable, Mapping, Sequence
from typing import NamedTuple

from kubesim.api.quantity import value
from kubesim.kubelet.node_config import (
    DEFAULT_TRANSITION_SECONDS,
    DISABLED_THRESHOLDS,
    KubeletConfiguration,
    threshold_quantity,
)
from kubesim.sim import NANOSECONDS_PER_SECOND, Decision, Effect, Rule

INTERVAL_NS = 10_000_000_000  # The time between two checks.
MEMORY = "memory.available"
ALLOCATABLE_MEMORY = "allocatableMemory.available"
NODEFS = "nodefs.available"
NODEFS_INODES = "nodefs.inodesFree"
IMAGEFS = "imagefs.available"
IMAGEFS_INODES = "imagefs.inodesFree"
PIDS = "pid.available"
RESOURCES = {
    MEMORY: "memory", ALLOCATABLE_MEMORY: "memory", NODEFS: "ephemeral-storage", IMAGEFS: "ephemeral-storage",
    NODEFS_INODES: "inodes", IMAGEFS_INODES: "inodes", PIDS: "pids",
}  # fmt: skip
CONDITIONS = {
    "memory": "MemoryPressure", "ephemeral-storage": "DiskPressure", "inodes": "DiskPressure", "pids": "PIDPressure",
}  # fmt: skip


class Observation(NamedTuple):
    """The current value of an eviction signal."""

    available: int
    capacity: int


class Threshold(NamedTuple):
    """The minimum amount of a signal that must stay available."""

    signal: str
    amount: str  # `100Mi` or `10%`.
    grace_seconds: float = 0.0
    min_reclaim: str = ""

    @property
    def resource(self) -> str:
        """The resource that the signal measures."""
        return RESOURCES[self.signal]

    @property
    def is_hard(self) -> bool:
        """Whether the threshold has no grace period."""
        return not self.grace_seconds

    def quantity(self, capacity: int) -> int:
        """The threshold as an absolute amount, for this capacity."""
        return threshold_quantity(self.amount, capacity)

    def is_met(self, observation: Observation, *, with_reclaim: bool = False) -> bool:
        """Whether too little is available. `with_reclaim` adds the minimum reclaim to the threshold."""
        wanted = self.quantity(observation.capacity)
        if with_reclaim and self.min_reclaim:
            wanted += threshold_quantity(self.min_reclaim, observation.capacity)
        return observation.available < wanted


Observations = Mapping[str, Observation]


def thresholds_of(configuration: KubeletConfiguration) -> tuple[Threshold, ...]:
    """All thresholds of a kubelet, hard ones first. 0% and 100% disable a threshold."""
    found = []
    for hard, amounts in ((True, configuration.eviction_hard), (False, configuration.eviction_soft)):
        for signal, amount in sorted(amounts.items()):
            if signal not in RESOURCES:
                raise ValueError(f'unknown eviction signal "{signal}"')
            if amount in DISABLED_THRESHOLDS:
                continue
            if not hard and signal not in configuration.eviction_soft_grace_period:
                raise ValueError(f"grace period must be specified for the soft eviction threshold {signal}")
            grace_seconds = 0.0 if hard else configuration.eviction_soft_grace_period[signal]
            reclaim = configuration.eviction_minimum_reclaim.get(signal, "")
            found.append(Threshold(signal, amount, grace_seconds, reclaim))
            if signal == MEMORY and not grace_seconds:
                found.append(Threshold(ALLOCATABLE_MEMORY, amount, grace_seconds, reclaim))
    return tuple(found)


def thresholds_met(
    thresholds: Iterable[Threshold], observations: Observations, *, with_reclaim: bool = False
) -> list[Threshold]:
    """The thresholds that the observations meet."""
    return [
        each
        for each in thresholds
        if each.signal in observations and each.is_met(observations[each.signal], with_reclaim=with_reclaim)
    ]


def conditions_of(thresholds: Iterable[Threshold]) -> list[str]:
    """The node conditions that these thresholds cause."""
    return list(dict.fromkeys(CONDITIONS[each.resource] for each in thresholds))


def by_eviction_priority(thresholds: Sequence[Threshold]) -> list[Threshold]:
    """Sorts memory thresholds first."""
    return sorted(thresholds, key=lambda each: each.resource != "memory")


def amount_is_valid(text: str) -> bool:
    """Whether the text is a valid threshold: a quantity or a percentage."""
    if match := re.fullmatch(r"(\d+(?:\.\d+)?)%", text):
        return 0 <= float(match[1]) <= 100
    try:
        return value(text) >= 0
    except ValueError:
        return False


class Pressure:
    """Tracks since when each of a node's thresholds has been met, and the resulting node conditions."""

    def __init__(self, configuration: KubeletConfiguration) -> None:
        self.thresholds = thresholds_of(configuration)
        self.conditions: tuple[str, ...] = ()
        transition_seconds = configuration.eviction_pressure_transition_period or DEFAULT_TRANSITION_SECONDS
        self._transition_ns = round(transition_seconds * NANOSECONDS_PER_SECOND)
        self._met: list[Threshold] = []
        self._first_observed_ns: dict[Threshold, int] = {}
        self._last_observed_ns: dict[str, int] = {}  # By condition.

    @property
    def is_active(self) -> bool:
        """Whether any threshold is met or any pressure condition is still set."""
        return bool(self.conditions or self._first_observed_ns)

    def update(self, observations: Observations, now_ns: int) -> list[Threshold]:
        """Records new observations, and returns the thresholds that require an eviction now."""
        low = thresholds_met(self.thresholds, observations)
        low += [each for each in thresholds_met(self._met, observations, with_reclaim=True) if each not in low]
        self._first_observed_ns = {each: self._first_observed_ns.get(each, now_ns) for each in low}
        self._last_observed_ns |= dict.fromkeys(conditions_of(low), now_ns)
        self._last_observed_ns = {
            name: at for name, at in self._last_observed_ns.items() if now_ns - at < self._transition_ns
        }
        self.conditions = tuple(sorted(self._last_observed_ns))
        self._met = [
            each
            for each in low
            if now_ns - self._first_observed_ns[each] >= each.grace_seconds * NANOSECONDS_PER_SECOND
        ]
        return list(self._met)

    def explain(self, condition: str, now_ns: int) -> Decision:
        """Why a condition has its value after the last `update`."""
        if condition not in self.conditions:
            return NO_PRESSURE(part=condition)
        low = [each for each in (*self._met, *self._first_observed_ns) if CONDITIONS[each.resource] == condition]
        if not low:
            wait_seconds = _until_check(self._last_observed_ns[condition] + self._transition_ns - now_ns)
            period = self._transition_ns / NANOSECONDS_PER_SECOND
            return TRANSITION_PERIOD(part=condition, period=period, wait_seconds=wait_seconds)
        first = low[0]
        if first in self._met:
            return THRESHOLD_MET(part=condition, signal=first.signal, threshold=first.amount)
        end_ns = self._first_observed_ns[first] + round(first.grace_seconds * NANOSECONDS_PER_SECOND)
        return SOFT_GRACE_PERIOD(
            part=condition,
            signal=first.signal,
            threshold=first.amount,
            grace=first.grace_seconds,
            wait_seconds=_until_check(end_ns - now_ns),
        )


def _until_check(remaining_ns: int) -> float:
    """The seconds until the first check at which this much time has passed."""
    return (remaining_ns + -remaining_ns % INTERVAL_NS) / NANOSECONDS_PER_SECOND


THRESHOLD_MET = Rule(
    "kubelet.pressure.threshold-met",
    Effect.WAITS,
    brief="{part}: {signal} is below {threshold}",
    text="Node {name} has {part}, because {signal} fell below the eviction threshold of {threshold}. The kubelet "
    "evicts Pods one at a time until enough is available, but never static or system-critical Pods.",
    remedy="Free that resource on the node, and set limits on the Pods that use it up.",
    controlled_by="evictionHard, evictionSoft, evictionMinimumReclaim",
)
SOFT_GRACE_PERIOD = Rule(
    "kubelet.pressure.soft-grace-period",
    Effect.WAITS,
    brief="{part}: evictions begin in {wait}",
    text="Node {name} has {part}, because {signal} is below the soft eviction threshold of {threshold}. That threshold "
    "has a grace period of {grace:duration}, so it leads to evictions in {wait} if it is still met.",
    remedy="Free that resource on the node before the grace period ends.",
    controlled_by="evictionSoft, evictionSoftGracePeriod",
)
TRANSITION_PERIOD = Rule(
    "kubelet.pressure.transition-period",
    Effect.WAITS,
    brief="{part} clears in {wait}",
    text="Node {name} has enough resources again, but the kubelet keeps {part} set for a transition period of "
    "{period:duration}, so that the condition does not flap. It clears in {wait}.",
    remedy="Wait, or lower the kubelet's evictionPressureTransitionPeriod.",
    controlled_by="evictionPressureTransitionPeriod",
)
NO_PRESSURE = Rule(
    "kubelet.pressure.cleared",
    Effect.SETTLED,
    brief="{part} cleared",
    text="The kubelet of Node {name} no longer reports {part}.",
)
