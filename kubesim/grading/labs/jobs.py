"""Grades the labs of a class in parallel."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from typing import NamedTuple

from kubesim.grading.attempts import Grade
from kubesim.grading.labs.grades import grade_of
from kubesim.grading.labs.process import Checked, Workers
from kubesim.grading.labs.submissions import LabSubmission
from kubesim.grading.labs.worker import Limits
from kubesim.labs.results import StageResult


class LabGrade(NamedTuple):
    """A grade, and the details of the stages that were checked."""

    grade: Grade
    stages: Sequence[StageResult]


def grade_submissions(
    submissions: Sequence[LabSubmission], limits: Limits, parallel: int, on_graded: Callable[[Grade, int], None]
) -> list[LabGrade]:
    """Checks the submissions. `on_graded` receives each grade, in order, and the number of grades so far."""
    workers = Workers(limits)

    def grade(submission: LabSubmission) -> LabGrade:
        if submission.directory is None:
            checked = Checked([], "no Python file was submitted for this lab")
        else:
            checked = workers.check(submission.lab, submission.directory)
        return LabGrade(grade_of(submission, checked), checked.stages)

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
