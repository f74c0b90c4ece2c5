"""What a meter has observed in one run. Times are seconds from the start of the run."""

from collections.abc import Sequence
from typing import NamedTuple

from kubesim.scenario.experiment.schema import Moments, ObjectCount
from kubesim.scenario.running.traffic import RequestResult
from kubesim.scenario.spec.schema import Check
from kubesim.sim.doubts import Doubt

WHOLE = ""  # The only row of a count that is not split by a field.
PERCENTILE = 0.95


class Window(NamedTuple):
    """A period of a run."""

    begin: float
    end: float

    def includes(self, seconds: float) -> bool:
        """Whether a time is in it."""
        return self.begin <= seconds < self.end


class StepFunction[Value]:
    """A value over time."""

    def __init__(self, initial: Value) -> None:
        self._initial = initial
        self._values: dict[float, Value] = {}

    def set(self, seconds: float, value: Value) -> None:
        """Changes the value from now on. Only the last value of an instant counts."""
        self._values[seconds] = value

    def within(self, window: Window) -> list[tuple[float, Value]]:
        """The value at the beginning of a window, and its later changes."""
        steps = [(window.begin, self._initial)]
        for seconds, value in self._values.items():
            if seconds <= window.begin:
                steps[0] = (window.begin, value)
            elif seconds < window.end and value != steps[-1][1]:
                steps.append((seconds, value))
        return steps


class Sighting(NamedTuple):
    """A selected moment."""

    order: int  # Among all sightings of the run.
    seconds: float
    name: str  # Of its object, or else of the component that acted.


class Readings:
    """The requests, counts, checks and moments that an experiment names. Equal descriptions share a reading."""

    def __init__(self) -> None:
        self.requests: dict[str, list[RequestResult]] = {}  # By traffic.
        self.doubts: list[Doubt] = []  # About selectors that are probably misspelled.
        self.doubts_of_run: list[Doubt] = []  # Settings that miss a goal may cause these.
        self._counts: dict[tuple[str, str], StepFunction[dict[str, int]]] = {}
        self._checks: dict[str, StepFunction[bool]] = {}
        self._sightings: dict[str, list[Sighting]] = {}

    def count(self, count: ObjectCount, per: str = "") -> StepFunction[dict[str, int]]:
        """A count for each value of the field `per`."""
        return self._counts.setdefault((repr(count), per), StepFunction({}))

    def check(self, check: Check) -> StepFunction[bool]:
        """Whether a check holds."""
        return self._checks.setdefault(repr(check), StepFunction(False))

    def sightings(self, moments: Moments) -> list[Sighting]:
        """The selected moments, in order."""
        return self._sightings.setdefault(repr(moments), [])

    def totals(self, count: ObjectCount, window: Window) -> list[tuple[float, int]]:
        """The steps of a count."""
        return [(seconds, rows.get(WHOLE, 0)) for seconds, rows in self.count(count).within(window)]

    def times(self, moments: Moments, window: Window) -> list[float]:
        """When something happened."""
        return [each.seconds for each in self.sightings(moments) if window.includes(each.seconds)]

    def holds_since(self, check: Check, window: Window) -> float | None:
        """The time from which a check holds until the end of the window, if there is one."""
        seconds, holds = self.check(check).within(window)[-1]
        return seconds if holds else None

    def sent(self, traffic: str, window: Window) -> list[RequestResult]:
        """The requests that were sent in a window."""
        return [each for each in self.requests.get(traffic, ()) if window.includes(each.sent_seconds)]


def latency_of(requests: Sequence[RequestResult]) -> float | None:
    """The 95th percentile of the answered requests, if there are any."""
    ordered = sorted(each.latency_seconds for each in requests if each.latency_seconds is not None)
    return round(ordered[int(PERCENTILE * len(ordered))], 3) if ordered else None


def failures_in(requests: Sequence[RequestResult]) -> int:
    """The number of failed requests."""
    return sum(each.latency_seconds is None for each in requests)
