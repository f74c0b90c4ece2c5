"""Tries the files whose paths name no exercise on the exercises for which their student has submitted nothing.

Such a file counts for at most one exercise, and only if it misses no goal, because it can meet single goals by chance.
A copy of the teacher's manifest can even solve one by chance, so it counts only if the student's edits are needed.
"""

from collections.abc import Sequence
from threading import Lock
from typing import NamedTuple

from kubesim.grading.attempts import Grade
from kubesim.grading.submissions.exercises import UNNAMED
from kubesim.grading.submissions.grading import Submission, grade_submission
from kubesim.lessons.exercise.results import is_missed
from kubesim.serve.profiles.profile import Profile

UNSOLVED = f"{UNNAMED}, and the student's work in it solves none of those without a submission"


class Outcome(NamedTuple):
    """The grades that unnamed files have earned, by exercise, with the files that count and all that were tried."""

    grades: dict[str, Grade]
    counted: set[str]
    tried: set[str]


class StudentGrader:
    """Grades the submissions of one student, in any order and from any thread."""

    def __init__(self, submissions: Sequence[Submission], seconds_max: float | None) -> None:
        self._submissions = submissions
        self._seconds_max = seconds_max
        self._lock = Lock()
        self._outcome: Outcome | None = None

    def grade(self, submission: Submission, profile: Profile) -> Grade:
        """Grades one of them. The first call runs all trials, because each grade lists the unused files."""
        try:
            outcome = self._outcome_of_trials(profile)
        except Exception:  # It must not cost the points of an exercise that has a submission.
            if submission.trials:
                raise
            outcome = Outcome({}, set(), set())
        unused = [each for each in submission.ignored if each.path not in outcome.counted]
        ignored = [each._replace(reason=UNSOLVED) if each.path in outcome.tried else each for each in unused]
        if earned := outcome.grades.get(submission.exercise.name):
            return earned._replace(ignored=[*earned.ignored, *(each._asdict() for each in ignored)])
        return grade_submission(submission._replace(ignored=ignored), self._seconds_max, profile)

    def _outcome_of_trials(self, profile: Profile) -> Outcome:
        with self._lock:
            if self._outcome is None:
                self._outcome = self._run_trials(profile)
            return self._outcome

    def _run_trials(self, profile: Profile) -> Outcome:
        outcome = Outcome({}, set(), set())
        trials = [trial for each in self._submissions for trial in each.trials]
        for paths, submission, unedited in sorted(trials, key=lambda each: len(each.paths)):
            exercise = submission.exercise.name
            if exercise in outcome.grades or not outcome.counted.isdisjoint(paths):
                continue
            outcome.tried.update(paths)
            result = grade_submission(submission, self._seconds_max, profile)
            control = unedited and may_solve(result) and grade_submission(unedited, self._seconds_max, profile)
            if may_solve(result) and not (control and may_solve(control) and control.points >= result.points):
                note = f"graded {', '.join(paths)}, although no path names this exercise"
                outcome.grades[exercise] = result._replace(notes=[*result.notes, note])
                outcome.counted.update(paths)
        return outcome


def may_solve(grade: Grade) -> bool:
    """Whether every goal holds or is undecided."""
    return not any(map(is_missed, grade.goals))
