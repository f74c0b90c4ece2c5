"""Compares one case on both clusters, rules out races, and shrinks a difference.

Hypothesis's own shrinker tries hundreds of candidates, and each real run takes about half a minute. This one tries only
the few simplifications that `smaller_cases` lists.
"""

from __future__ import annotations

import tempfile
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from enum import StrEnum
from pathlib import Path
from typing import NamedTuple, Protocol

from kubesim.api.stored import Object
from kubesim.interop.random_comparison.case import Case, smaller_cases
from kubesim.interop.random_comparison.prediction import Difference, Prediction, StepResult, differences
from kubesim.interop.random_comparison.running import simulate
from kubesim.interop.random_comparison.scenario_files import write_case, write_difference
from kubesim.interop.realcluster.errors import RealClusterError
from kubesim.lessons.scenario import Loaded, ScenarioError, load_scenario

SIMULATED_RUNS = 6
SIMULATED_RUNS_TO_CONFIRM = 30  # A value that kubesim produces in any of these runs is not a difference.
REAL_REPEATS = 2


class RealCluster(Protocol):
    """The cluster that kubesim is compared with."""

    def __call__(self, loaded: Loaded, predictions: Sequence[Prediction], *, careful: bool) -> list[StepResult]:
        """Runs the predicted steps in a new namespace; see `run_predicted`."""
        ...


class Verdict(StrEnum):
    """The result of comparing one case."""

    SAME = "same"
    RACE = "race"  # One run differed, but the difference did not repeat.
    DIFFERENT = "different"


class Comparison(NamedTuple):
    """A case as far as it was run, its results on both clusters, and the differences after its last step."""

    case: Case
    real: list[StepResult]
    simulated: list[StepResult]
    differences: list[Difference]

    def shares_a_difference(self, other: Comparison) -> bool:
        """Whether the same fact differs in both."""
        return not {each.fact for each in self.differences}.isdisjoint(each.fact for each in other.differences)


class Search:
    """Compares cases on `nodes`, which are given as in a scenario file. `progress` is called before slow work."""

    def __init__(self, nodes: Sequence[Object], real: RealCluster, progress: Callable[[str], None]) -> None:
        self._nodes = nodes
        self._real = real
        self._progress = progress

    def compare(self, case: Case) -> tuple[Verdict, Comparison]:
        """Runs the case, and repeats it if it differs."""
        first = self._run(case)
        if not first.differences:
            return Verdict.SAME, first
        self._progress(f"step {len(first.real)} differs; repeating it to rule out a race")
        confirmed = self._confirm(first)
        return (Verdict.RACE, first) if confirmed is None else (Verdict.DIFFERENT, confirmed)

    def shrink(self, confirmed: Comparison) -> Comparison:
        """Returns the smallest case that it finds with one of the same differences."""
        smallest = confirmed
        failed: set[str] = set()  # A simplification that lost the difference is not tried again.
        while remaining := [each for each in smaller_cases(smallest.case) if each[0] not in failed]:
            name, candidate = remaining[0]
            self._progress(f"shrinking: {name}")
            attempt = self._run(candidate)
            if attempt.shares_a_difference(smallest):
                smallest = attempt
            else:
                failed.add(name)
        if smallest is confirmed:
            return confirmed
        self._progress("repeating the smallest scenario")
        return self._confirm(smallest) or confirmed

    def save(self, comparison: Comparison, folder: Path) -> Path:
        """Writes a scenario that reproduces the differences, and returns its path."""
        case, real, simulated, found = comparison
        return write_difference(case, self._nodes, folder, real, simulated, found)

    def _confirm(self, suspect: Comparison) -> Comparison | None:
        """Keeps the differences that every further run shows at the same step. Returns None if there is none."""
        remaining = suspect.differences
        with self._loaded(suspect.case) as loaded:
            predictions = simulate(loaded, SIMULATED_RUNS_TO_CONFIRM)
            real = suspect.real
            for repeat in range(1 + REAL_REPEATS):
                if repeat:
                    real = self._real(loaded, predictions, careful=True)
                repeated = _compared(suspect.case, predictions, real)
                remaining = [each for each in repeated.differences if any(map(each.repeats, remaining))]
                if not remaining or repeated.case != suspect.case:
                    return None
        return repeated._replace(differences=remaining)

    def _run(self, case: Case) -> Comparison:
        with self._loaded(case) as loaded:
            predictions = simulate(loaded, SIMULATED_RUNS)
            return _compared(case, predictions, self._real(loaded, predictions, careful=False))

    @contextmanager
    def _loaded(self, case: Case) -> Iterator[Loaded]:
        with tempfile.TemporaryDirectory(prefix="kubesim-random-") as folder:
            try:
                loaded = load_scenario(write_case(case, self._nodes, Path(folder)))
            except ScenarioError as error:
                raise RealClusterError(f"the nodes of this cluster cannot be simulated: {error}") from None
            yield loaded


def _compared(case: Case, predictions: Sequence[Prediction], real: Sequence[StepResult]) -> Comparison:
    count = min(len(real), len(predictions))
    last = real[count - 1]
    found = differences(predictions[count - 1], last.error, last.state)
    return Comparison(case.first_steps(count), list(real[:count]), [each.result for each in predictions[:count]], found)
