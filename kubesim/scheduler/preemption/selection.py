"""Selects the candidate node on which preemption is least disruptive.

The criteria, in order: fewest PodDisruptionBudget violations, lowest priority of the most important victim, lowest sum
of priorities, fewest victims, latest start time of the most important victims.

Upstream: `pickOneNodeForPreemption` in pkg/scheduler/framework/preemption.
"""

from collections.abc import Callable, Iterator, Sequence
from typing import Any

from kubesim.scheduler.preemption.candidates import Candidate
from kubesim.scheduler.preemption.importance import (
    get_earliest_pod_start_time,
)

ABOVE_ANY_NEGATIVE = 1 << 31  # Added to each priority, so that a negative priority never lowers the sum.
LOWEST_SUM = "lowest sum of the victims' priorities"
FEWEST_VICTIMS = "fewest victims"

# The criteria in order, each with its explanation for the user. Smaller is better.
CRITERIA: tuple[tuple[str, Callable[[Candidate], Any]], ...] = (
    ("fewest violated disruption budgets", lambda candidate: candidate.violations),
    ("lowest priority of the most important victim", lambda candidate: candidate.victims[0].priority),
    (LOWEST_SUM, lambda candidate: sum(victim.priority + ABOVE_ANY_NEGATIVE for victim in candidate.victims)),
    (FEWEST_VICTIMS, lambda candidate: len(candidate.victims)),
)

LATEST_START: tuple[str, Callable[[Candidate], Any]] = (
    "latest start of the most important victims", lambda candidate: get_earliest_pod_start_time(candidate.victims)
)  # fmt: skip


def elimination_rounds(candidates: Sequence[Candidate]) -> Iterator[tuple[str, list[Candidate], list[Candidate]]]:
    """Yields (criterion, remaining, eliminated) for each criterion that eliminates candidates."""
    left = list(candidates)
    for criterion, measure in (*CRITERIA, LATEST_START):
        if len(left) < 2:
            return
        measures = [measure(candidate) for candidate in left]
        best = max(measures) if criterion == LATEST_START[0] else min(measures)
        kept = [candidate for candidate, measured in zip(left, measures, strict=True) if measured == best]
        eliminated = [candidate for candidate, measured in zip(left, measures, strict=True) if measured != best]
        if criterion == LOWEST_SUM:
            # Each victim adds ABOVE_ANY_NEGATIVE, so more victims lose here even if their priorities add up to less.
            count = max(len(candidate.victims) for candidate in kept)
            if with_more := [candidate for candidate in eliminated if len(candidate.victims) > count]:
                eliminated = [candidate for candidate in eliminated if len(candidate.victims) <= count]
                yield FEWEST_VICTIMS, kept + eliminated, with_more
        left = kept
        if eliminated:
            yield criterion, kept, eliminated


def best_candidates(candidates: Sequence[Candidate]) -> list[Candidate]:
    """The candidates that tie for best. Upstream picks an arbitrary one of them; callers here pick the first."""
    left = list(candidates)
    for _, remaining, _ in elimination_rounds(candidates):
        left = remaining
    return left
