"""The dry run: finds the victims on each node where preemption may help, and chooses one of these nodes.

All Pods of lower priority are taken off a copy of the node. If the Pod fits then, they are put back one after
another, the most important first and those before all whose disruption budget would be overdrawn; a Pod that can stay
while the preemptor still fits is spared, the rest are the victims.
Upstream: `SelectVictimsOnNode` in pkg/scheduler/framework/plugins/defaultpreemption, `DryRunPreemption` in
pkg/scheduler/framework/preemption.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import Any, ClassVar

import msgspec

from kubesim.api.selectors import Selector, label_selector
from kubesim.api.stored import Stored
from kubesim.api.views import PodDisruptionBudget
from kubesim.scheduler.framework.cycle_state import CycleState
from kubesim.scheduler.framework.interface import Filters, PluginError
from kubesim.scheduler.framework.status import SUCCESS, Status, failed, unresolvable
from kubesim.scheduler.node_info import NodeInfo
from kubesim.scheduler.pod_info import PodInfo

NO_VICTIMS = unresolvable("No preemption victims found for incoming pod")


class Candidate(msgspec.Struct, frozen=True):
    """A node on which the Pod fits once `victims` (the most important first) have left.

    `spared` were of lower priority too, but may stay; `violations` counts victims whose budget is overdrawn. Those
    whose budget would be, were all of lower priority to leave, are `protected`: they are put back before others.
    """

    node: str
    victims: tuple[PodInfo, ...]
    spared: tuple[PodInfo, ...] = ()
    violations: int = 0
    protected: tuple[PodInfo, ...] = ()


class DryRun(msgspec.Struct):
    """What was found: candidates (those that violate no budget first) and, for other nodes, why not.

    It is left in the cycle's state under `KEY`, for explanations: of `helpable` nodes, from the `offset`th on.
    """

    KEY: ClassVar[str] = "dry run"

    candidates: list[Candidate]
    statuses: dict[str, Status]
    helpable: int = 0
    offset: int = 0


class Found(msgspec.Struct, frozen=True):
    """The result of the dry run on one node, with the node and its nominated Pods at that time."""

    node: NodeInfo
    generation: int
    renewals: int
    promised: Sequence[PodInfo]
    result: Candidate | Status


Memo = dict[str, Found]  # By node, for one shape of Pod and one priority.


class VictimSearch:
    """Tries Pods off and on copies of nodes, for one Pod that wants room.

    `memo` holds what was found for Pods like this one; None where a node alone does not decide.
    """

    def __init__(
        self, filters: Filters, state: CycleState, pod: PodInfo, budgets: Sequence[Budget], memo: Memo | None = None
    ) -> None:
        self._memo = memo
        self._filters = filters
        self._state = state
        self._pod = pod
        self._budgets = budgets

    def run(self, nodes: Sequence[NodeInfo], offset: int, wanted: int) -> DryRun:
        """Looks at `nodes` from `offset` on, until there are `wanted` candidates and one of them violates nothing."""
        clean: list[Candidate] = []
        violating: list[Candidate] = []
        statuses: dict[str, Status] = {}
        for step in range(len(nodes)):
            node = nodes[(offset + step) % len(nodes)]
            found = self._try_node(node)
            if isinstance(found, Status):
                statuses[node.name] = found
                continue
            (violating if found.violations else clean).append(found)
            if clean and len(clean) + len(violating) >= wanted:
                break
        return DryRun(clean[:wanted] + violating[:wanted], statuses, len(nodes), offset)

    def _try_node(self, node: NodeInfo) -> Candidate | Status:
        """`on_node`, or what it said of the same node before; a plugin that fails spoils its node only."""
        memo = self._memo
        promised = self._filters.promised(node.name)
        if self._pod in promised:
            memo = None  # The Pod's own nomination counts only against other Pods of its shape.
        if memo is not None and (known := memo.get(node.name)) is not None and _holds(known, node, promised):
            return known.result
        try:
            result = self.on_node(node)
            if memo is not None:
                memo[node.name] = Found(node, node.generation, node.renewals, promised, result)
            return result
        except PluginError as error:
            return failed(str(error))

    def on_node(self, node: NodeInfo) -> Candidate | Status:
        """The victims on one node, or why it cannot be helped."""
        priority = self._pod.priority
        lower = [pod for pod in node.pods.values() if pod.priority < priority]
        if not lower:
            return NO_VICTIMS
        emptier = node.clone()
        state = self._state.clone()
        for pod in lower:
            self._remove(state, pod, emptier)
        status = self._fits(state, emptier)
        if status is not SUCCESS:
            return status
        violating, others = split_by_budget(by_importance(lower), self._budgets)
        spared: list[PodInfo] = []
        victims: list[PodInfo] = []
        violations = 0
        for number, pod in enumerate((*violating, *others)):
            self._add(state, pod, emptier)
            if self._fits(state, emptier) is SUCCESS:
                spared.append(pod)
                continue
            self._remove(state, pod, emptier)
            victims.append(pod)
            violations += number < len(violating)
        if violating and others:
            victims = by_importance(victims)
        return Candidate(node.name, tuple(victims), tuple(spared), violations, tuple(violating))

    def _fits(self, state: CycleState, node: NodeInfo) -> Status:
        return self._filters.run_filters_with_nominated(state, self._pod, node)

    def _add(self, state: CycleState, pod: PodInfo, node: NodeInfo) -> None:
        node.add_pod(pod)
        self._filters.run_add_pod(state, self._pod, pod, node)

    def _remove(self, state: CycleState, pod: PodInfo, node: NodeInfo) -> None:
        node.remove_pod(pod.uid)
        self._filters.run_remove_pod(state, self._pod, pod, node)


def _holds(known: Found, node: NodeInfo, promised: Sequence[PodInfo]) -> bool:
    """Whether a cached result still holds: node, nominated Pods and the Pods' own revisions are the same."""
    return (
        known.node is node
        and known.generation == node.generation
        and known.renewals == node.renewals
        and known.promised == promised
    )


# -- budgets -------------------------------------------------------------------------------------------
# Finds victims whose PodDisruptionBudget would be violated. Preemption avoids that where it can.
#
# Upstream: `filterPodsWithPDBViolation` in pkg/scheduler/framework/plugins/defaultpreemption.


class Budget:
    """A PodDisruptionBudget as far as preemption reads it."""

    __slots__ = ("allowed", "disrupted", "namespace", "selector")

    def __init__(self, budget: PodDisruptionBudget, selector: Selector) -> None:
        self.namespace = budget.metadata.namespace
        self.selector = selector
        self.allowed = budget.status.disruptions_allowed
        self.disrupted = budget.status.disrupted_pods  # `status.disruptedPods`: terminating already, and counted.

    def covers(self, pod: PodInfo) -> bool:
        """Whether evicting the Pod counts against this budget."""
        return (
            self.namespace == pod.namespace
            and self.selector.matches(pod.pod.metadata.labels)
            and pod.name not in self.disrupted
        )


def read_budgets(stored: Iterable[Stored]) -> list[Budget]:
    """Budgets that select something; one with an invalid selector selects nothing."""
    budgets = []
    for each in stored:
        view = each.view(PodDisruptionBudget)
        try:
            selector = label_selector(view.spec.selector)
        except ValueError:
            continue
        if not selector.empty and not selector.nothing:
            budgets.append(Budget(view, selector))
    return budgets


def split_by_budget(pods: Sequence[PodInfo], budgets: Sequence[Budget]) -> tuple[list[PodInfo], list[PodInfo]]:
    """(those whose budget is overdrawn when they leave in this order, the others), each in the order given."""
    left = [budget.allowed for budget in budgets]
    violating: list[PodInfo] = []
    others: list[PodInfo] = []
    for pod in pods:
        is_violated = False
        for number, budget in enumerate(budgets if pod.pod.metadata.labels else ()):
            if budget.covers(pod):
                left[number] -= 1
                is_violated = is_violated or left[number] < 0
        (violating if is_violated else others).append(pod)
    return violating, others


# -- importance ----------------------------------------------------------------------------------------
# Which of two Pods is more important: the one of higher priority, then the one that runs longer.
#
# A Pod without `status.startTime` counts as starting now, where every look at the clock is a little later than the one
# before. So of two such Pods the one that is asked about first is "more important", and Go's sort, which inserts one
# after another into short slices, turns their order round. Which Pods are spared depends on it.
# Upstream: `MoreImportantPod` and `GetPodStartTime` in pkg/scheduler/util/utils.go.

INSERTION_MAX = 12  # Up to here Go's sort inserts one after another.
NOT_STARTED = "9"  # After every date.


def is_more_important(pod: PodInfo, other: PodInfo) -> bool:
    """Whether `pod` should be spared before `other`."""
    if pod.priority != other.priority:
        return pod.priority > other.priority
    since = pod.pod.status.start_time
    other_since = other.pod.status.start_time
    if not since:
        return not other_since
    return not other_since or since < other_since


def by_importance(pods: Iterable[PodInfo]) -> list[PodInfo]:
    """The most important first; equals as Go's sort leaves them."""
    ordered = list(pods)
    if len(ordered) > INSERTION_MAX:
        ordered.reverse()
        return sorted(ordered, key=lambda pod: (-pod.priority, pod.pod.status.start_time or NOT_STARTED))
    for end in range(1, len(ordered)):
        place = end
        while place > 0 and is_more_important(ordered[place], ordered[place - 1]):
            ordered[place], ordered[place - 1] = ordered[place - 1], ordered[place]
            place -= 1
    return ordered


def earliest_start(victims: Sequence[PodInfo]) -> str:
    """When the first of the victims of the highest priority started."""
    highest = max(pod.priority for pod in victims)
    return min(pod.pod.status.start_time or NOT_STARTED for pod in victims if pod.priority == highest)


# -- selection -----------------------------------------------------------------------------------------
# Chooses the node whose preemption does the least harm.
#
# Fewest overdrawn budgets; then the lowest priority of the highest victim; then the lowest sum of priorities; then
# the fewest victims; then where the highest victims started last; then the first.
# Upstream: `pickOneNodeForPreemption` in pkg/scheduler/framework/preemption.

ABOVE_ANY_NEGATIVE = 1 << 31  # Added to every priority, so that one more victim never makes a sum smaller.

# The criteria in order, each with its explanation for the user. Smaller is better.
CRITERIA: tuple[tuple[str, Callable[[Candidate], Any]], ...] = (
    ("fewest violated disruption budgets", lambda candidate: candidate.violations),
    ("lowest priority of the most important victim", lambda candidate: candidate.victims[0].priority),
    (
        "lowest sum of the victims' priorities",
        lambda candidate: sum(victim.priority + ABOVE_ANY_NEGATIVE for victim in candidate.victims),
    ),
    ("fewest victims", lambda candidate: len(candidate.victims)),
)

LATEST_START: tuple[str, Callable[[Candidate], Any]] = (
    "latest start of the most important victims", lambda candidate: earliest_start(candidate.victims)
)  # fmt: skip


def rounds(candidates: Sequence[Candidate]) -> Iterator[tuple[str, list[Candidate], list[Candidate]]]:
    """(criterion, candidates left, candidates ruled out) for every criterion that ruled some out."""
    left = list(candidates)
    for criterion, measure in (*CRITERIA, LATEST_START):
        if len(left) < 2:
            return
        measures = [measure(candidate) for candidate in left]
        best = max(measures) if criterion == LATEST_START[0] else min(measures)
        kept = [candidate for candidate, measured in zip(left, measures, strict=True) if measured == best]
        beaten = [candidate for candidate, measured in zip(left, measures, strict=True) if measured != best]
        left = kept
        if beaten:
            yield criterion, kept, beaten


def best_candidates(candidates: Sequence[Candidate]) -> list[Candidate]:
    """The best, and all that are as good; which of those is taken is chance upstream, the first one here."""
    left = list(candidates)
    for _, measure in CRITERIA:
        if len(left) < 2:
            return left
        measures = [measure(candidate) for candidate in left]
        least = min(measures)
        left = [candidate for candidate, measured in zip(left, measures, strict=True) if measured == least]
    starts = [earliest_start(candidate.victims) for candidate in left]
    latest = max(starts, default="")
    return [candidate for candidate, start in zip(left, starts, strict=True) if start == latest]
