"""Selects the candidate node on which preemption is least disruptive.

The criteria, in order: fewest PodDisruptionBudget violations, lowest priority of the most important victim, lowest sum
of priorities, fewest victims, latest start time of the most important victims.

Upstream: `pickOneNodeForPreemption` in pkg/scheduler/framework/preemption.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from typing import Any

from kubesim.scheduler.preemption.candidates import Candidate
from kubesim.scheduler.preemption.importance import (
    get_earliest_pod_start_time,
)

ABOVE_ANY_NEGATIVE = 1 << 31  # Added to each priority, so that a negative priority never lowers the sum.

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
        left = kept
        if eliminated:
            yield criterion, kept, eliminated


def best_candidates(candidates: Sequence[Candidate]) -> list[Candidate]:
    """The candidates that tie for best. Upstream picks an arbitrary one of them; callers here pick the first."""
    left = list(candidates)
    for _, measure in CRITERIA:
        if len(left) < 2:
            return left
        measures = [measure(candidate) for candidate in left]
        least = min(measures)
        left = [candidate for candidate, measured in zip(left, measures, strict=True) if measured == least]
    starts = [get_earliest_pod_start_time(candidate.victims) for candidate in left]
    latest = max(starts, default="")
    return [candidate for candidate, start in zip(left, starts, strict=True) if start == latest]
