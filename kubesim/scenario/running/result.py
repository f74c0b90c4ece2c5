"""The result of a scenario's run."""

from typing import TYPE_CHECKING

import msgspec

from kubesim.cluster import NotReachedError
from kubesim.history.narration.events import Line
from kubesim.scenario.judging.expectations import TrackedExpectation, TrafficExpectation, Verdict
from kubesim.sim.doubts import Doubt

if TYPE_CHECKING:
    from kubesim.scenario.experiment.readings import Readings


class RunResult(msgspec.Struct):
    """The result of a run."""

    name: str
    seed: int
    seconds: float  # Virtual time from the start of the run to its end.
    judged: list[TrackedExpectation | TrafficExpectation]
    last_lines: list[Line]  # The last lines narrated before the first failure, or before the end.
    is_real: bool = False  # Whether it ran on a real cluster, which has no seed.
    readings: Readings | None = None  # Of an experiment.
    advice: str = ""  # How to decide the property of a counterexample, if this run cannot.
    doubts: list[Doubt] = []  # Those that count against a pass. A run that checks nothing has none.

    @property
    def has_failed(self) -> bool:
        """Whether an expectation does not hold."""
        return any(entry.verdict is not Verdict.MET for entry in self.judged)

    @property
    def is_undecided(self) -> bool:
        """Whether the run has no verdict: it would pass, but has a doubt."""
        return bool(self.doubts) and not self.has_failed

    @property
    def ok(self) -> bool:
        """Whether every expectation holds, and the run has no doubt."""
        return not (self.has_failed or self.doubts)


class StepTimeoutError(NotReachedError):
    """A step's `when` was never met, or its command never finished. `result` still has the verdicts."""

    def __init__(self, message: str, result: RunResult) -> None:
        super().__init__(message)
        self.result = result
