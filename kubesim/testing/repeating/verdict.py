"""Decides what a few real runs show. One failure proves that a failure is possible; passes prove little."""

from collections import Counter
from collections.abc import Sequence
from enum import Enum
from math import comb
from typing import NamedTuple

from kubesim.phrases import pluralize

CHANCE_MAX = 0.01
REACTION_SECONDS = 2
RUNS_MAX = 100
DEFAULT_RUNS = 3
DEFAULT_RUNS_MAX = 10
ADVICE = "allow more time, or check every state with `always`"
TOO_EARLY = f"kubesim fails within {REACTION_SECONDS} s of a write, which depends on its speed; {ADVICE}"
TOO_SHORT = f"kubesim fails in this way only if it is slower, so a wait may be too short; {ADVICE}"


class Verdict(Enum):
    """The value is the first word of the verdict's sentence."""

    CONFIRMED = "CONFIRMED"
    DIFFERS = "DIFFERS"
    UNDECIDED = "UNDECIDED"
    ONLY_REAL = "FAILS ONLY ON THE REAL CLUSTER"
    NO_FAILURE = "NO FAILURE SEEN"

    @property
    def is_difference(self) -> bool:
        """Whether only one side fails."""
        return self in (Verdict.DIFFERS, Verdict.ONLY_REAL)


class Failure(NamedTuple):
    """How a run failed. Two failures are the same if their `identity` is."""

    identity: tuple[str, ...]  # The broken condition, or the error's type and the test's lines.
    message: str
    is_at_change: bool = False  # A condition was false for a state that the cluster had just reached.

    def is_like(self, other: Failure) -> bool:
        """Compares only the error and its innermost line, because a search calls the test through other functions."""
        return (self.identity[0], self.identity[-1]) == (other.identity[0], other.identity[-1])


class Ending(NamedTuple):
    """The cluster at the moment when a run failed or ended."""

    seconds: float = 0
    is_early: bool = False  # The test's last write was less than REACTION_SECONDS ago.
    is_changing: bool = False  # An object changed shortly afterwards.
    busy_pods: int = 0  # Their containers were starting or stopping.
    is_refused: bool = False  # It is early, and the API server has refused that write.
    delay: str = ""  # What was late in a simulated run, as a clause.
    is_race: bool = False  # The latencies of a search for races have delayed something, and no wait was too short.
    is_slow: bool = False  # They have delayed something, and a wait may have been too short.


class Run(NamedTuple):
    """One run of an example. `problem` says why it is neither a pass nor a failure."""

    failure: Failure | None = None
    ending: Ending = Ending()
    problem: str = ""

    @property
    def result(self) -> str:
        """The result in a few words."""
        if self.failure is not None:
            return self.failure.message
        return "no result" if self.problem else "it passes"

    def fails_as(self, wanted: Failure | None) -> bool:
        """Whether the run has that failure."""
        return self.failure is not None and wanted is not None and self.failure.identity == wanted.identity


class Tally(NamedTuple):
    """The runs of one side that count."""

    failed: int
    runs: int

    def __str__(self) -> str:
        return f"{self.failed} of {pluralize(self.runs, 'run')}" if self.runs else "no run that counts"


class Judgement(NamedTuple):
    """The verdict after some real runs. With `is_final`, more runs would not change it."""

    verdict: Verdict
    sentence: str
    simulated: Tally
    real: Tally
    exclusions: list[str]  # For each real run, why it does not count; "" if it does.

    @property
    def is_final(self) -> bool:
        """Whether further real runs are unnecessary."""
        return self.verdict not in (Verdict.UNDECIDED, Verdict.NO_FAILURE)

    def problem(self, context: str, *, is_expected_to_pass: bool) -> str:
        """Why the test fails, whatever its first run has shown; "" if it keeps that result."""
        if is_expected_to_pass and self.real.failed:
            return f"It fails on the cluster {context}."
        if is_expected_to_pass and self.simulated.failed:
            return "It fails with another seed."
        if not self.real.runs or (is_expected_to_pass and self.verdict is Verdict.UNDECIDED):
            return f"It has no verdict on the cluster {context}."
        return ""


def most_common_failure(runs: Sequence[Run]) -> Failure | None:
    """The failure that most of the runs have, if any fails."""
    failures = [run.failure for run in runs if run.failure is not None]
    counts = Counter(failure.identity for failure in failures)
    return max(failures, key=lambda failure: counts[failure.identity], default=None)


def tally(runs: Sequence[Run], wanted: Failure | None) -> Tally:
    """Counts the runs that pass or have the wanted failure. Another failure is neither."""
    failed = sum(run.fails_as(wanted) for run in runs)
    return Tally(failed, failed + sum(run.failure is None and not run.problem for run in runs))


def judge(found: Run | None, simulated: Sequence[Run], real: Sequence[Run]) -> Judgement:
    """`found` is the failing run of a search. It is not counted, because it was selected for its failure."""
    alike = _failing_alike(found, simulated)
    wanted = alike[0].failure if alike else None
    reference = [run.ending for run in alike or simulated]
    exclusions = [_why_not_counted(run, wanted, alike or simulated) for run in real]
    counted = [run for run, reason in zip(real, exclusions, strict=True) if not reason]
    failing = next((run for run in counted if run.failure is not None), None)
    ours = tally(simulated, wanted)
    theirs = tally(counted, failing and failing.failure)
    if not counted:
        verdict = Verdict.UNDECIDED
        sentence = "no real run counts."
    elif failing is not None:
        verdict, sentence = _after_failure(failing, reference, is_known=wanted is not None)
    elif wanted is None:
        missed = f"a failure that occurs in {1 - 0.05 ** (1 / theirs.runs):.0%} of all runs"
        verdict = Verdict.NO_FAILURE
        sentence = f"{pluralize(theirs.runs, 'real run')} can miss {missed}."
    elif all(each.delay for each in reference):
        verdict = Verdict.UNDECIDED
        sentence = "a pass is no contradiction, because a real run has its own timing."
    else:
        verdict, sentence = _after_passes(ours, counted, reference)
    if all(each.delay for each in reference):
        sentence += f" In kubesim, {reference[0].delay}."
    return Judgement(verdict, sentence, ours, theirs, exclusions)


def why_undecidable(found: Run | None, simulated: Sequence[Run]) -> str:
    """Why a real run can hardly decide: a pass shows nothing, and the same failure would not be counted."""
    alike = _failing_alike(found, simulated)
    if not alike or not all(_why_not_counted(run, run.failure, alike) for run in alike):
        return ""
    return TOO_SHORT if alike[0].ending.is_slow else TOO_EARLY


def reproduces(simulated: Run, real: Run) -> bool:
    """Whether a run with latencies has the real failure, and neither is merely slow."""
    is_slow = simulated.ending.is_slow and not _are_refused(real.ending, [simulated.ending])
    return simulated.fails_as(real.failure) and not is_slow and not _why_not_counted(real, real.failure, [simulated])


def chance_of_none(simulated: Tally, real_runs: int) -> float:
    """Fisher's exact test: the chance that no failure falls on the real runs, if both sides fail equally often."""
    return comb(simulated.runs, simulated.failed) / comb(simulated.runs + real_runs, simulated.failed)


def runs_to_decide(simulated: Tally) -> int | None:
    """How many passing real runs would show a difference; None if the failure is too rare for that."""
    return next((runs for runs in range(1, RUNS_MAX) if chance_of_none(simulated, runs) <= CHANCE_MAX), None)


def default_runs(simulated: Tally) -> int:
    """The most real runs, unless the user chooses. A failure that depends on chance gets more attempts."""
    return min(max(runs_to_decide(simulated) or 0, DEFAULT_RUNS), DEFAULT_RUNS_MAX)


def _failing_alike(found: Run | None, simulated: Sequence[Run]) -> list[Run]:
    """The runs with the failure that the real runs are compared with."""
    wanted = most_common_failure([found] if found else simulated)
    return [run for run in (found, *simulated) if run and run.fails_as(wanted)]


def _why_not_counted(run: Run, wanted: Failure | None, simulated: Sequence[Run]) -> str:
    if run.failure is None:
        return run.problem
    if wanted is not None and not run.fails_as(wanted):
        return "kubesim fails in a different way"
    reference = [each.ending for each in simulated]
    failing = [each.ending for each in simulated if each.fails_as(run.failure)]
    if run.failure.is_at_change or _are_refused(run.ending, failing):
        return ""
    lag = _lag(run.ending, reference)
    if lag and failing and all(each.is_slow for each in failing):
        return TOO_SHORT
    if _is_reacting(run.ending) and not any(each.is_race for each in failing):
        return f"it failed within {REACTION_SECONDS} s of a write, while the cluster was reacting; {ADVICE}"
    if lag and not any(each.is_changing for each in reference):
        return f"{lag}, unlike in kubesim, so its speed may be the cause; {ADVICE}"
    if _is_busier(run.ending, reference) and all(each.failure != run.failure for each in simulated):
        return f"{lag}, which is more than in kubesim, so its speed may be the cause; {ADVICE}"
    return ""


def _are_refused(ending: Ending, failing: Sequence[Ending]) -> bool:
    """Whether both sides fail after a refused write. No wait makes that write succeed."""
    return ending.is_refused and any(each.is_refused for each in failing)


def _is_reacting(ending: Ending) -> bool:
    return ending.is_early and ending.is_changing


def _is_busier(ending: Ending, reference: Sequence[Ending]) -> bool:
    return ending.busy_pods > max(each.busy_pods for each in reference)


def _lag(ending: Ending, reference: Sequence[Ending]) -> str:
    """A sign that the real cluster may be behind the simulated one."""
    if _is_busier(ending, reference):
        return f"the cluster was still starting or stopping {pluralize(ending.busy_pods, 'Pod')}"
    return "the cluster was still changing" if ending.is_changing else ""


def _after_failure(run: Run, reference: Sequence[Ending], *, is_known: bool) -> tuple[Verdict, str]:
    assert run.failure is not None
    caveat = ""
    is_certain = run.failure.is_at_change or (is_known and _are_refused(run.ending, reference))
    if not is_certain and _lag(run.ending, reference):
        caveat = " Both clusters were still changing then, so slower containers may be the cause."
    if is_known:
        return Verdict.CONFIRMED, f"the real cluster fails in the same way.{caveat}"
    return Verdict.ONLY_REAL, f"kubesim differs from this cluster, or the test depends on timing.{caveat}"


def _after_passes(ours: Tally, real: Sequence[Run], reference: Sequence[Ending]) -> tuple[Verdict, str]:
    if all(map(_is_reacting, reference)):
        return Verdict.UNDECIDED, f"{TOO_EARLY}."
    chance = chance_of_none(ours, len(real))
    if chance <= CHANCE_MAX:
        sentence = f"if both sides failed equally often, this result would have a chance of {chance:.2%}."
        if any(_lag(run.ending, reference) for run in real):
            sentence += " The real cluster was still changing at the end, so slower containers may be the cause."
        return Verdict.DIFFERS, sentence
    sentence = f"if both sides fail equally often, this result has a chance of {chance:.0%}."
    if (enough := runs_to_decide(ours)) is None:
        return Verdict.UNDECIDED, f"{sentence} The failure is too rare for real runs to decide."
    return Verdict.UNDECIDED, f"{sentence} --kubesim-runs {enough} would decide."
