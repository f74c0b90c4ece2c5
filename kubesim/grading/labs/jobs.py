"""Grades the labs of a class in parallel."""

from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from typing import NamedTuple

from msgspec.structs import replace

from kubesim.grading.attempts import Grade
from kubesim.grading.labs.grades import grade_of
from kubesim.grading.labs.limits import Limits
from kubesim.grading.labs.process import Checked, Workers
from kubesim.grading.labs.submissions import LabSubmission
from kubesim.labs.results import StageResult
from kubesim.labs.workloads import DEFAULT_SEED


class LabGrade(NamedTuple):
    """A grade, and the details of the stages that were checked."""

    grade: Grade
    stages: Sequence[StageResult]


def grade_submissions(
    submissions: Sequence[LabSubmission],
    limits: Limits,
    parallel: int,
    on_graded: Callable[[Grade, int], None],
    seed: int | None = None,
) -> list[LabGrade]:
    """Checks the submissions. `on_graded` receives each grade, in order, and the number of grades so far."""
    workers = Workers(limits, DEFAULT_SEED if seed is None else seed)

    def grade(submission: LabSubmission) -> LabGrade:
        if submission.directory is None:
            checked = Checked([], "no Python file was submitted for this lab")
        else:
            checked = workers.check(submission.lab, submission.directory)
        submission = submission._replace(notes=[*submission.notes, *checked.notices])
        # Students see these results, and must not learn the seed of the hidden tests.
        return LabGrade(grade_of(submission, checked), [without_seed(stage) for stage in checked.stages])

    grades = []
    pool = ThreadPoolExecutor(parallel)
    try:
        for graded in pool.map(grade, submissions):
            grades.append(graded)
            on_graded(graded.grade, len(grades))
    finally:
        workers.stop()
        pool.shutdown(cancel_futures=True)
    return grades


def without_seed(stage: StageResult) -> StageResult:
    """Removes the seed from a stage's failure."""
    return stage if stage.failure is None else replace(stage, failure=replace(stage.failure, seed=None))
