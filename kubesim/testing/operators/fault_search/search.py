"""Searches for runs in which an operator fails: first without faults, then with them, the cheapest first.

The fault-free run must pass, and every run with faults must reach the same final state. Values that differ between
two seeds are ignored in that comparison. Each distinct failure is shrunk to the fewest faults, objects and steps.

This module needs no test framework. `kubesim.testing.operators.fault_search.report` turns the findings into text.
"""

import gc
import re
import sys
from collections.abc import Callable, Iterator, Sequence
from contextlib import closing
from itertools import islice
from typing import NamedTuple

import msgspec

from kubesim.cluster import NotReachedError
from kubesim.sim.clock import computing_seconds, wall_seconds
from kubesim.testing.faults import GROWING_SECONDS, Exploration, detours, lost_answers, round_robin, second_replica
from kubesim.testing.operators.fault_search.coverage import Coverage, Tried, coverage_of
from kubesim.testing.operators.fault_search.findings import Arguments, Failure, first_line, known_bug_in
from kubesim.testing.operators.fault_search.life_cycle import LIFE
from kubesim.testing.operators.fault_search.play import Baseline, OperatorTest, Run, Runner
from kubesim.testing.operators.fault_search.search_workers import SearchWorkers
from kubesim.testing.operators.fault_search.shrinking import smaller
from kubesim.testing.operators.fault_search.worker_runs import RUNS_BETWEEN_COLLECTIONS, Passed, Task
from kubesim.testing.operators.injection.final_state import compare
from kubesim.testing.operators.injection.injection_points import (
    AGAIN,
    AT_WRITES,
    DRAWS,
    GROWN,
    OTHER_AWAY,
    OTHER_SLOW,
    REPLICA,
    Fault,
    Faults,
)
from kubesim.testing.operators.injection.varying_values import VaryingValues, find_random_values, with_periodic
from kubesim.testing.test_run.errors import BrokenInvariantError, MistakeError
from kubesim.testing.test_run.evidence import Evidence

__all__ = ["FINDINGS", "Arguments", "Failure", "Progress", "Search"]

FINDINGS = 5
RUNS_AFTER_A_FINDING = 30  # Enough for one fault of each family.
SHRINKING_RUNS_MAX = 40
REPLAYS = 2
WRITE_FAULTS_WITHIN = 100  # A plan that has faults at writes has one among this many.
FAMILIES_OF_A_LONG_PLAN = 10  # With these, the limit ends the search before the plan does.
SECONDS_PER_RUN_MIN = 0.03
OTHER_DRAWS = (Fault(DRAWS, 1),)
PORT_IN_USE = re.compile("address already in use|only one usage of each socket address", re.IGNORECASE)
REPLICA_SKIPPED = (
    "The fault family second_replica was skipped: a second replica cannot start, because its port is in use. To test "
    "a failover, turn off the operator's listeners, for example with --health-probe-bind-address=0, and pass its "
    "webhook server {webhook-port}"
)


class Progress(NamedTuple):
    """The state of a search before a run."""

    runs: int  # Including this one.
    faults: Faults  # Of this run.
    findings: int
    share: float  # How much of the limit is used, from 0 to 1.


class PlannedRun(NamedTuple):
    """A run with faults, and the record of its example."""

    faults: Faults
    arguments: Arguments
    tried: Tried


class Search:
    """Runs a test repeatedly with different faults; `runs` counts the runs.

    It ends after `runs` runs or else after `seconds` of CPU time, but never before a fault has hit a write. Shrinking
    counts towards neither limit. The fault-free runs, which also import the operator, do not count towards `seconds`.
    After a finding it ends early: with `findings` of them, or when `RUNS_AFTER_A_FINDING` runs show nothing new.
    `workers` is the number of processes, or None to choose it automatically; it does not change the result.
    """

    def __init__(
        self,
        subject: OperatorTest,
        exploration: Exploration | None,
        seconds: float,
        runs: int | None,
        *,
        findings: int = FINDINGS,
        workers: int | None = 1,
        on_progress: Callable[[Progress], object] | None = None,
    ) -> None:
        self._subject = subject
        self._exploration = exploration
        self._seconds = seconds
        self._runs_max = runs
        self._findings_max = findings
        self._workers = workers
        self._on_progress = on_progress
        self._baselines: dict[str, Baseline] = {}  # By arguments.
        self._tried: list[Tried] = []  # For each example.
        self._questions: dict[str, str] = {}  # By what they are about.
        self._own: list[Failure] = []  # The distinct findings in the operator's code.
        self._known: list[Failure] = []  # Those in its framework.
        self._seconds_used = 0.0
        self._runs_with_faults = 0
        self._shrinking_runs = 0
        self._last_finding_run = 0
        self.skipped = ""  # Says which fault family cannot be tried, and why.
        self.evidence = Evidence()
        self.runs = 0
        self.runs_in_workers = 0

    @property
    def findings(self) -> list[Failure]:
        """The distinct failures that `find` has found: the operator's own first, then known bugs of its framework."""
        return [*self._own, *self._known]

    @property
    def notice(self) -> str:
        """Says that the operator runs in paced time, or not in the interpreter that it names; otherwise ""."""
        return getattr(self._subject.operator, "notice", "")

    @property
    def is_paced(self) -> bool:
        """Whether the operator keeps the real clock."""
        return self._subject.is_paced

    def with_new_budget(self, *, has_earlier_defaults: bool = False) -> Search:
        """The same search, with none of its time or runs used."""
        return Search(
            self._subject._replace(has_earlier_defaults=has_earlier_defaults),
            self._exploration,
            self._seconds,
            self._runs_max,
            findings=self._findings_max,
            workers=self._workers,
            on_progress=self._on_progress,
        )

    def find(self, examples: Sequence[Arguments]) -> Failure | None:
        """Returns the first of `findings` if the test fails, or None if it passes.

        A known bug of the framework fails the test only if its fault family was selected explicitly.
        """
        workers = SearchWorkers(self._subject, 1 if self._exploration is None else self._workers)
        with closing(workers):
            workers.warm_up(next(iter(examples), {}), self._expected_seconds())
            started = self._start_examples(examples)
            if self._own:
                return self._own[0]
            self._explore(round_robin(self._plan(*each) for each in started), workers)
        if workers.obstacle and not workers.is_automatic:
            self._questions["workers"] = f"Fewer workers than requested, because {workers.obstacle}"
        self._hit_a_write(round_robin(islice(self._plan(*each), WRITE_FAULTS_WITHIN) for each in started))
        return next(iter(self._own if self._is_asking(lost_answers) else self.findings), None)

    def play(self, faults: Sequence[Fault], arguments: Arguments) -> Failure:
        """Runs the test with these faults, after the baseline runs if they are still needed."""
        without = self._baseline(arguments).run
        if without.failure is not None or not faults:
            return Failure((), arguments, without, without.failure or "")
        return self._run_with_faults(tuple(faults), arguments)

    def coverage(self, test: str) -> Coverage:
        """What has been tried, and what is left."""
        advice = "To fail the test for it, set explore=faults.everything() | faults.lost_answers()"
        questions = [*self._questions.values(), *(f"{each.known_bug} {advice}" for each in self._known)]
        questions += filter(None, [self.skipped, self.notice])
        return coverage_of(test, self.runs, self._exploration or Exploration(), self._tried, questions)

    def _start_examples(self, examples: Sequence[Arguments]) -> list[tuple[Arguments, Tried]]:
        """Runs the examples without faults, until one of them fails."""
        started: list[tuple[Arguments, Tried]] = []
        for arguments in examples:
            without = self._baseline(arguments).run
            if without.failure is not None:
                self._add_finding(Failure((), arguments, without, without.failure))
                break
            self._tried.append(Tried(without.seen, [], []))
            started.append((arguments, self._tried[-1]))
            if self._runs_max is not None and self._is_over():
                break
        return started

    def _plan(self, arguments: Arguments, tried: Tried) -> Iterator[PlannedRun]:
        """The runs for one example, the most promising first."""
        if self._exploration is None:
            return
        other_verbs: set[str] = set()
        for faults in self._exploration.faults_of(tried.seen.other_objects_first()):
            other_verbs |= {fault.verb for fault in faults if len(faults) == 1} - {REPLICA}
            if not (self.skipped and has_second_replica(faults)):
                yield PlannedRun(faults, arguments, tried)
            elif len(faults) > 1 and len(other_verbs) < 2:
                return  # All of the endless pairs would be skipped.

    def _explore(self, plan: Iterator[PlannedRun], workers: SearchWorkers) -> None:
        if self._is_over():
            return
        for planned, passed in workers.ahead(plan, self._task_of, self._seconds_left):
            if passed is None:
                self._try(planned)
            else:
                self._accept(planned, passed)
            self._runs_with_faults += 1
            if self._is_over():
                return

    def _task_of(self, planned: PlannedRun) -> Task:
        return Task(planned.faults, planned.arguments, self._baseline(planned.arguments), self._subject.is_slow)

    def _accept(self, planned: PlannedRun, passed: Passed) -> None:
        """Counts a run that passed in a worker as if it had been made here."""
        self._count_run(planned.faults)
        self.runs_in_workers += 1
        self._seconds_used += passed.cpu_seconds
        planned.tried.add(planned.faults, passed.injected)
        self.evidence.add(passed.evidence)
        sys.stdout.write(passed.stdout)
        sys.stderr.write(passed.stderr)

    def _hit_a_write(self, plan: Iterator[PlannedRun]) -> None:
        """Continues beyond the limit until a fault has hit a write, because a pass means little before that."""
        at_writes = [each for each in plan if len(each.faults) == 1 and each.faults[0].verb in AT_WRITES]
        for planned in at_writes:
            if self._own or any(tried.writes_hit for tried in self._tried):
                return
            if planned.faults not in planned.tried.played:
                self._try(planned)
        if at_writes and not self._own and not any(tried.writes_hit for tried in self._tried):
            raise MistakeError("no fault hit a write: the operator does not repeat the writes of its first run")

    def _try(self, planned: PlannedRun) -> None:
        spent_seconds = wall_seconds if self._subject.is_paced else computing_seconds  # A paced run mostly waits.
        began = spent_seconds()
        result = self._run_unless_port_is_in_use(planned)
        self._seconds_used += spent_seconds() - began
        if result is None:
            return
        planned.tried.add(planned.faults, result.run.injected)
        if result.reason and not any(map(result.is_like, self.findings)):
            self._add_finding(result)

    def _run_unless_port_is_in_use(self, planned: PlannedRun) -> Failure | None:
        """Skips `second_replica` if both replicas need one port. On a real cluster, each Pod has a separate address."""
        if not has_second_replica(planned.faults):
            return self._run_with_faults(planned.faults, planned.arguments)
        if self.skipped:  # The run was planned before that.
            return None
        try:
            result = self._run_with_faults(planned.faults, planned.arguments)
            if not result.reason or not PORT_IN_USE.search(f"{result.reason}\n{result.run.story}"):
                return result
        except MistakeError as error:
            if not PORT_IN_USE.search(str(error)):
                raise
        self._exploration = (self._exploration or Exploration()) - second_replica()
        self.skipped = REPLICA_SKIPPED
        return None

    def _add_finding(self, failure: Failure) -> None:
        number = self.runs
        if failure.known_bug:
            self._known.append(failure._replace(run_number=number))
            return
        self._own.append(self._replay(self._shrink(failure))._replace(run_number=number))
        self._shrinking_runs += self.runs - number
        self._last_finding_run = self.runs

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
        if other.failure is not None:
            return Baseline(other._replace(steps=[(0, str(OTHER_DRAWS[0])), *other.steps]), VaryingValues()), ""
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
        if reason and (known_bug := known_bug_in(run, without.run)):
            return Failure(faults, arguments, run, reason, known_bug)
        is_asking = self._is_asking(detours)
        if reason and is_asking and may_be_intended(faults, run, without.run):
            tried = " and ".join(map(str, faults))
            question = f"Should the final state differ with {tried} ({first_line(str(reason))})?"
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
        """Removes faults, objects and steps one at a time, as long as the run does not show another finding."""
        limit = self.runs + SHRINKING_RUNS_MAX
        is_smaller = True
        while is_smaller and self.runs < limit:
            is_smaller = False
            for faults, arguments in smaller(failure):
                found = self.play(faults, arguments)
                needs_no_fault = faults and not found.faults  # The test does not allow these arguments.
                is_other = needs_no_fault or found.known_bug or any(map(found.is_like, self._own))
                if found.reason and type(found.reason) is type(failure.reason) and not is_other:
                    failure = found
                    is_smaller = True
                    break
                if self.runs >= limit:
                    break
        return failure

    def _replay(self, failure: Failure) -> Failure:
        """Repeats a failure of a child process, whose runs are not exactly deterministic."""
        if self._subject.executable is None:
            return failure
        replays = []
        for _ in range(REPLAYS):
            if not failure.faults:
                del self._baselines[repr(failure.arguments)]
            again = self.play(failure.faults, failure.arguments)
            replays.append(bool(again.reason) and again.is_like(failure))
        return failure._replace(replays=tuple(replays))

    def _play(self, faults: Faults, arguments: Arguments, baseline: Baseline | None = None) -> Run:
        self._count_run(faults)
        if (self.runs - self.runs_in_workers) % RUNS_BETWEEN_COLLECTIONS == 0:
            gc.collect(1)  # The last cluster's reference cycles are all young garbage now.
        run = Runner(self._subject, faults, arguments, baseline).run()
        self.evidence.add(run.evidence)
        return run

    def _count_run(self, faults: Faults) -> None:
        if self._on_progress is not None:
            self._on_progress(Progress(self.runs + 1, faults, len(self.findings), min(self._share_used(), 1.0)))
        self.runs += 1

    def _expected_seconds(self) -> float:
        """The CPU time that the search will need at least, as far as that is known before the first run."""
        if self._exploration is None or len(self._exploration.families) < FAMILIES_OF_A_LONG_PLAN:
            return 0.0
        return self._seconds if self._runs_max is None else self._runs_max * SECONDS_PER_RUN_MIN

    def _seconds_left(self, planned_runs: int) -> float:
        """Estimates the CPU time of the rest of the search; 0 before the first run with faults."""
        seconds_per_run = self._seconds_used / max(self._runs_with_faults, 1)
        if self._runs_max is not None:
            return seconds_per_run * min(planned_runs, self._runs_max - self.runs + self._shrinking_runs)
        return min(seconds_per_run * planned_runs, self._seconds - self._seconds_used)

    def _share_used(self) -> float:
        """How much of the limit is used; 1 or more at the end."""
        if self._runs_max is not None:
            return (self.runs - self._shrinking_runs) / self._runs_max if self._runs_max > 0 else 1.0
        return self._seconds_used / self._seconds if self._seconds > 0 else 1.0

    def _is_over(self) -> bool:
        has_enough = len(self._own) >= self._findings_max or self.runs >= self._last_finding_run + RUNS_AFTER_A_FINDING
        return self._share_used() >= 1 or (bool(self._own) and has_enough)

    def _is_asking(self, family: Callable[[], Exploration]) -> bool:
        return self._exploration is not None and family.__name__ in self._exploration.asking


def has_second_replica(faults: Faults) -> bool:
    """Whether two copies of the operator run at once."""
    return any(fault.verb == REPLICA for fault in faults)


def may_be_intended(faults: Faults, run: Run, without: Run) -> bool:
    """Whether a different result after a detour may be intended, as for a one-time request or a history.

    It is not if the operator crashes, or if it cleans up after the first object and then ignores the second.
    """
    taken = {fault.verb for fault in faults} & {AGAIN, GROWN}
    if run.failure is not None:
        return bool(taken) and isinstance(run.failure, AssertionError | NotReachedError) and not run.is_always_a_bug
    forgets = taken == {AGAIN} and not without.left and run.ending.keys() < without.ending.keys()
    return bool(taken) and not forgets
