"""The moments of a run: when a fact gets a new value during a step. Those that are not races become expectations."""

from collections.abc import Sequence
from typing import Any, NamedTuple

from kubesim.compare.random_scenarios.state import Fact, Measure, State

LASTING_SECONDS = 2.0  # A real controller may skip a value that lasts less long, or report it at another time.
SPREAD_SECONDS_MAX = 2.0  # The default tolerance of a comparison.

Timeline = Sequence[tuple[float, State]]  # The state before a step, and after each change, in seconds from its start.


class Moment(NamedTuple):
    """The first time during a step that a fact has a value. None stands for a fact that is left out."""

    step: int
    fact: Fact
    value: Any

    @property
    def subject(self) -> str:
        """`status.availableReplicas of deployment/web becomes 3`."""
        change = "begins" if self.value is True else f"becomes {self.value or 'none'}"
        return f"{self.fact.text} {change}"

    @property
    def text(self) -> str:
        """The text of its expectation, which is unique in a case."""
        return f"step {self.step}: {self.subject}"


def moments_of(step: int, timeline: Timeline, end_seconds: float) -> dict[Moment, float]:
    """The time of each moment of a step whose value lasts. An evicted Pod is seen however briefly it exists."""
    found: dict[Moment, float] = {}
    for fact in sorted({fact for _, state in timeline for fact in state}):
        values = [(0.0, timeline[0][1].get(fact))]
        for seconds, state in timeline:
            if state.get(fact) != values[-1][1]:
                values.append((seconds, state.get(fact)))
        ends = [*(seconds for seconds, _ in values[1:]), end_seconds]
        seen: list[Any] = []
        for (seconds, value), end in zip(values, ends, strict=True):
            is_eviction = fact.measure is Measure.EVICTION
            if seen and not _was_passed(value, seen) and (is_eviction or end - seconds >= LASTING_SECONDS):
                found[Moment(step, fact, value)] = seconds
            seen.append(value)
    return found


def _was_passed(value: Any, seen: Sequence[Any]) -> bool:
    """A real counter may report every number between two values, where a simulated one jumps."""
    if all(isinstance(each, int | None) for each in (value, *seen)):
        numbers = [each or 0 for each in seen]
        return min(numbers) <= (value or 0) <= max(numbers)
    return value in seen


def common_moments(runs: Sequence[dict[Moment, float]]) -> list[Moment]:
    """The moments that all runs have at about the same time, in the order of the first run."""
    common = []
    for moment in sorted(runs[0], key=runs[0].__getitem__):
        times = [run[moment] for run in runs if moment in run]
        if len(times) == len(runs) and max(times) - min(times) <= SPREAD_SECONDS_MAX:
            common.append(moment)
    return common
