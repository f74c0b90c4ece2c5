"""Checks a student's directory against the stages of a lab. This runs the student's code in this process."""

from collections.abc import Callable, Collection, Iterator
from dataclasses import replace
from functools import partial, wraps
from importlib.util import find_spec
from itertools import chain, islice
from pathlib import Path
from typing import NamedTuple

import msgspec

from kubesim.extras import install_advice
from kubesim.labs.definition import Stage
from kubesim.labs.errors import ENDLESS_LOOP, LabError
from kubesim.labs.library import LoadedLab, error_in_lab, title_of
from kubesim.labs.results import Crash, Failure, LabResult, ScoreRow, StageResult
from kubesim.labs.run import Run
from kubesim.labs.stage_runner import StageRunner
from kubesim.labs.submission import Submission
from kubesim.labs.workloads import DEFAULT_SEED, Case, shrink

REQUIRED_MODULES = ("kubernetes", "time_machine")


class Outcome(NamedTuple):
    """A finished run, and the rule that it broke."""

    runner: StageRunner
    failure: Failure | None


def check_lab(
    lab: LoadedLab,
    directory: Path,
    *,
    stages: Collection[int] = (),
    keep_going: bool = False,
    records: bool = False,
    scores: bool = True,
    seed: int = DEFAULT_SEED,
    on_stage: Callable[[StageResult], object] | None = None,
) -> LabResult:
    """Checks the stages in order, and computes the score if all of them were checked and passed.

    Args:
        lab: The lab.
        directory: The student's directory.
        stages: The numbers of the stages to check, from 1. The default is all.
        keep_going: Whether to continue after a stage has failed.
        records: Whether each result includes a recording.
        scores: Whether to compute the score.
        seed: Selects the generated cases. A seed that the students do not know gives hidden tests.
        on_stage: Called with each result as soon as it is known.

    Raises:
        LabError: The lab or the directory cannot be used.
    """
    definition = lab.definition
    count = len(definition.stages)
    if unknown := [number for number in stages if not 1 <= number <= count]:
        raise LabError(f"there is no stage {unknown[0]}; the lab {lab.name} has stages 1 to {count}")
    check_dependencies(lab)
    submission = Submission(directory, definition)
    if definition.prepare is not None:
        StageRunner(lab, definition.prepare, submission).check()
    results: list[StageResult] = []
    for number in sorted(set(stages)) or range(1, count + 1):
        result = check_stage(lab, number, submission, records=records, seed=seed)
        results.append(result)
        if on_stage is not None:
            on_stage(result)
        if result.failure is not None and not keep_going:
            break
    is_complete = sum(result.failure is None for result in results) == count
    return LabResult(lab.name, count, tuple(results), score(lab, submission) if scores and is_complete else ())


def check_dependencies(lab: LoadedLab) -> None:
    """Raises LabError if the packages for running a student's program are not installed."""
    if lab.definition.programs and not all(map(find_spec, REQUIRED_MODULES)):
        raise LabError(f"this lab needs the official Kubernetes client from {install_advice('labs')}")


def check_stage(
    lab: LoadedLab, number: int, submission: Submission, *, records: bool, seed: int = DEFAULT_SEED
) -> StageResult:
    """Runs a stage until one of its runs fails."""
    stage = lab.definition.stages[number - 1]
    new_runner = partial(StageRunner, lab, submission=submission, records=records)
    fixed = (Outcome(runner, runner.check()) for runner in runners_of(lab, stage, partial(new_runner, stage)))
    runs = 0
    crashes: dict[str, Crash] = {}
    for outcome in chain(fixed, generated_outcomes(lab, stage, seed, new_runner)):
        runs += 1
        for crash in outcome.runner.run.crashes:
            crashes.setdefault(crash.location, crash)
        if outcome.failure is not None:
            break
    runner, failure = outcome
    recording = "" if runner.recorder is None else runner.recorder.finish(failure)
    title = title_of(lab.stage_text(stage))
    return StageResult(number, stage.name, title, runs, failure, recording, tuple(crashes.values()))


def generated_outcomes(
    lab: LoadedLab, stage: Stage, seed: int, new_runner: Callable[[Stage], StageRunner]
) -> Iterator[Outcome]:
    """Runs the generated cases of a stage, and shrinks one that fails."""
    if (workload := stage.workload) is None:
        return

    def check(case: Case) -> Outcome:
        @wraps(stage.script)
        async def script(run: Run) -> None:
            await workload.script(run, case)

        runner = new_runner(replace(stage, script=script, cluster=workload.cluster or stage.cluster))
        if (failure := runner.check()) is None:
            return Outcome(runner, None)
        return Outcome(runner, msgspec.structs.replace(failure, example=tuple(map(str, case)), seed=seed))

    try:
        cases = list(workload.cases_of(stage.name, seed))
    except Exception as error:
        raise error_in_lab(lab.directory, error) from error
    for case in cases:
        yield smallest_outcome(case, check, workload.shrink_runs)


def smallest_outcome(case: Case, check: Callable[[Case], Outcome], runs: int) -> Outcome:
    """Runs a case. If it fails, returns the outcome of the smallest case that breaks the same rule."""
    smallest = check(case)
    if smallest.failure is None or (rule := smallest.failure.rule) == ENDLESS_LOOP:  # Each such run takes seconds.
        return smallest

    def still_fails(candidate: Case) -> bool:
        nonlocal smallest
        outcome = check(candidate)
        if outcome.failure is None or outcome.failure.rule != rule:
            return False
        smallest = outcome
        return True

    shrink(case, still_fails, runs)
    return smallest


def runners_of(lab: LoadedLab, stage: Stage, new_runner: Callable[..., StageRunner]) -> Iterator[StageRunner]:
    """Yields the runs of a stage. Each must have passed before the next one is requested."""
    if stage.search is None or not lab.definition.programs:
        yield new_runner()
        return
    for program in lab.definition.programs_of(stage):
        baseline = new_runner(target=program.name)
        yield baseline
        for faults in islice(stage.search.faults.faults_of(baseline.injection_points()), stage.search.runs):
            yield new_runner(target=program.name, faults=faults)


def score(lab: LoadedLab, submission: Submission) -> tuple[ScoreRow, ...]:
    """Runs the lab's benchmark with the student's programs and with the built-in components."""
    if lab.definition.score is None:
        return ()
    student = StageRunner(lab, lab.definition.score, submission)
    built_in = StageRunner(lab, lab.definition.score, submission, is_built_in=True)
    failure = student.check()
    built_in.check()
    missing = "-" if failure is None else f"broke the rule {failure.rule}"
    return tuple(
        ScoreRow(name, str(student.run.score.get(name, missing)), str(built_in.run.score.get(name, "-")))
        for name in built_in.run.score | student.run.score
    )
