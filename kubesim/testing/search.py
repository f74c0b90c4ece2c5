"""Searches for a run in which an operator fails: first without faults, then with them, the cheapest first.

The fault-free run must pass, and every run with faults must reach the same final state. Values that differ between
two seeds are ignored in that comparison. The first failure is shrunk to the fewest faults, objects and steps. The
search ends after `seconds` of CPU time or after `runs` runs.
"""

from __future__ import annotations

import gc
from collections.abc import Iterator, Mapping, Sequence
from typing import Any, NamedTuple

import msgspec

from kubesim.cluster import NotReachedError
from kubesim.sim.clock import computing_seconds
from kubesim.testing.coverage import Coverage, coverage_of
from kubesim.testing.errors import BrokenInvariantError
from kubesim.testing.fault import AGAIN, DRAWS, GROWN, OTHER_AWAY, OTHER_SLOW, Fault, Faults, InjectionPoints
from kubesim.testing.faults import GROWING_SECONDS, Exploration, detours
from kubesim.testing.final_state import compare
from kubesim.testing.life_cycle import LIFE, simpler_life_cycles
from kubesim.testing.play import Baseline, OperatorTest, Run, Runner
from kubesim.testing.varying import VaryingValues, find_random_values, with_periodic

SHRINKING_RUNS_MAX = 40
RUNS_BETWEEN_COLLECTIONS = 20
OTHER_DRAWS = (Fault(DRAWS, 1),)

Arguments = Mapping[str, Any]


class Failure(NamedTuple):
    """A failed run. `reason` is an error, or the difference in the final state."""

    faults: Faults
    arguments: Arguments
    run: Run
    reason: BaseException | str


class Search:
    """Runs a test repeatedly with different faults; `runs` counts the runs."""

    def __init__(
        self, subject: OperatorTest, exploration: Exploration | None, seconds: float, runs: int | None
    ) -> None:
        self._subject = subject
        self._exploration = exploration
        self._seconds = seconds
        self._ends_at = computing_seconds() + seconds
        self._runs_max = runs
        self._baselines: dict[str, Baseline] = {}  # By arguments.
        self._tried: list[tuple[InjectionPoints, list[Faults]]] = []  # For each example.
        self._questions: dict[str, str] = {}  # By what they are about.
        self.runs = 0

    def with_new_budget(self) -> Search:
        """The same search, with none of its time or runs used."""
        return Search(self._subject, self._exploration, self._seconds, self._runs_max)

    def find(self, examples: Sequence[Arguments]) -> Failure | None:
        """The smallest failure that was found, or None."""
        searches = [self._explore(arguments) for arguments in examples]
        while searches:
            for search in tuple(searches):
                failure = next(search, None)
                if failure is not None and failure.reason:
                    return self._shrink(failure)
                if failure is None:
                    searches.remove(search)
                if self._is_over():
                    return None
        return None

    def play(self, faults: Sequence[Fault], arguments: Arguments) -> Failure:
        """Runs the test with these faults, after the baseline runs if they are still needed."""
        without = self._baseline(arguments).run
        if without.failure is not None or not faults:
            return Failure((), arguments, without, without.failure or "")
        return self._run_with_faults(tuple(faults), arguments)

    def coverage(self, test: str) -> Coverage:
        """What has been tried, and what is left."""
        return coverage_of(
            test, self.runs, self._exploration or Exploration(), self._tried, list(self._questions.values())
        )

    def _explore(self, arguments: Arguments) -> Iterator[Failure]:
        """Yields one run after another. A run that passed has an empty reason."""
        without = self._baseline(arguments).run
        tried: list[Faults] = []
        self._tried.append((without.seen, tried))
        yield Failure((), arguments, without, without.failure or "")
        if self._exploration is not None:
            for faults in self._exploration.faults_of(without.seen):
                tried.append(faults)
                yield self._run_with_faults(faults, arguments)

    def _baseline(self, arguments: Arguments) -> Baseline:
        """The baseline for these arguments. Behavior that may be intended becomes a question."""
        key = repr(arguments)
        if key in self._baselines:
            return self._baselines[key]
        baseline, change = self._run_baseline(arguments)
        if change and not self._subject.is_slow and not baseline.run.is_restless:
            self._subject = self._subject._replace(is_slow=True)  # The operator may just not have finished yet.
            baseline, change = self._run_baseline(arguments)
        run = baseline.run
        if self._subject.rests and change:
            failure = BrokenInvariantError(f"the operator does not become idle; minutes later:\n{change}")
            baseline = baseline._replace(run=run._replace(failure=failure))
        if self._subject.rests is None and (change or run.is_restless):
            what = first_line(change) or "the cluster is never quiet"
            self._questions["rests"] = f"Should the operator keep making changes ({what})? If not, set rests=True"
        if run.left:
            self._questions["keeps"] = f"Should {run.left[0].text}, be kept? If not, set keeps=[]"
        self._baselines[key] = baseline
        return baseline

    def _run_baseline(self, arguments: Arguments) -> tuple[Baseline, str]:
        """Runs without faults, and again with another seed to find the random and periodic values."""
        run = self._play((), arguments)
        if run.failure is not None or (self._exploration is None and not self._subject.rests):
            return Baseline(run, VaryingValues()), ""
        other = self._play(OTHER_DRAWS, arguments)
        drawn = with_periodic(find_random_values(run.ending, other.ending), other.ending, other.later)
        return Baseline(run, drawn), compare(other.ending, other.later, VaryingValues())

    def _run_with_faults(self, faults: Faults, arguments: Arguments) -> Failure:
        without = self._baseline(arguments)
        run = self._play(faults, arguments, without)
        others = [fault for fault in faults if fault.verb in (OTHER_AWAY, OTHER_SLOW)]
        if run.difference and others:
            # The test has waited longer, and a schedule has gone on meanwhile: compare with a run that only waits.
            waited = self._play(tuple(msgspec.structs.replace(fault, name="") for fault in others), arguments)
            run = self._play(faults, arguments, without._replace(run=waited))
        reason = run.failure or run.difference
        is_asking = self._exploration is not None and detours.__name__ in self._exploration.asking
        if reason and is_asking and may_be_intended(faults, run, without.run):
            question = f"Should the final state differ with {faults[0]} ({first_line(str(reason))})?"
            advice = "If not, set explore=faults.everything() | faults.detours()"
            self._questions.setdefault("detours", f"{question} {advice}")
            reason = ""
        elif run.difference and is_asking and self._depends_on_first_size(arguments):
            # The fault may have hidden the initial size, which is a detour too. Retry without scaling up.
            return self._run_with_faults(faults, {**arguments, LIFE: {**arguments.get(LIFE, {}), "grows": False}})
        return Failure(faults, arguments, run, reason)

    def _depends_on_first_size(self, arguments: Arguments) -> bool:
        """Whether the default life cycle scales up, and the final state depends on the initial size."""
        without = self._baseline(arguments)
        if not without.run.has_usual_life or not arguments.get(LIFE, {}).get("grows", True):
            return False
        sized = [step.number for step in without.run.seen.steps if step.has_size]
        return bool(sized and self._play((Fault(GROWN, sized[0], GROWING_SECONDS),), arguments, without).difference)

    def _shrink(self, failure: Failure) -> Failure:
        """Removes faults, objects and steps one at a time, as long as the run still fails."""
        limit = self.runs + SHRINKING_RUNS_MAX
        is_smaller = True
        while is_smaller and self.runs < limit:
            is_smaller = False
            for faults, arguments in smaller(failure):
                found = self.play(faults, arguments)
                if found.reason and type(found.reason) is type(failure.reason):
                    failure = found
                    is_smaller = True
                    break
                if self.runs >= limit:
                    break
        return failure

    def _play(self, faults: Faults, arguments: Arguments, baseline: Baseline | None = None) -> Run:
        self.runs += 1
        if self.runs % RUNS_BETWEEN_COLLECTIONS == 0:
            gc.collect(1)  # The last cluster's reference cycles are all young garbage now.
        return Runner(self._subject, faults, arguments, baseline).run()

    def _is_over(self) -> bool:
        if self._runs_max is not None:
            return self.runs >= self._runs_max
        return computing_seconds() >= self._ends_at


def may_be_intended(faults: Faults, run: Run, without: Run) -> bool:
    """Whether a different result after a detour may be intended, as for a one-time request or a history.

    It is not if the operator crashes, or if it cleans up after the first object and then ignores the second.
    """
    taken = {fault.verb for fault in faults} & {AGAIN, GROWN}
    if run.failure is not None:
        return bool(taken) and isinstance(run.failure, AssertionError | NotReachedError)
    forgets = taken == {AGAIN} and not without.left and run.ending.keys() < without.ending.keys()
    return bool(taken) and not forgets


def first_line(text: str) -> str:
    """The first line of a difference or an error."""
    return text.strip().partition("\n")[0]


def smaller(failure: Failure) -> Iterator[tuple[Faults, Arguments]]:
    """Yields smaller variants of a failure: one fault fewer, one list item fewer, or a simpler life cycle."""
    if len(failure.faults) > 1:
        for number in range(len(failure.faults)):
            yield (*failure.faults[:number], *failure.faults[number + 1 :]), failure.arguments
    for name, value in failure.arguments.items():
        if isinstance(value, list) and len(value) > 1:
            for number in range(len(value)):
                yield failure.faults, {**failure.arguments, name: [*value[:number], *value[number + 1 :]]}
    if failure.run.has_usual_life:
        for life in simpler_life_cycles(failure.arguments.get(LIFE) or {}):
            yield from ((faults, {**failure.arguments, LIFE: life}) for faults in earlier(failure.faults))


def earlier(faults: Faults) -> Iterator[Faults]:
    """The same faults, and a lone one also at an earlier write or step: with fewer objects there are fewer of them."""
    yield faults
    if len(faults) == 1:
        (fault,) = faults
        for number in range(fault.number - 1, 0, -1):
            yield (msgspec.structs.replace(fault, number=number),)
