"""Grades a class or a set of agents in exercises: one job for each cell of the table of grades, run in parallel."""

from collections.abc import Callable, Iterable, Sequence
from concurrent.futures import Future, ThreadPoolExecutor, wait
from functools import partial
from itertools import groupby
from operator import attrgetter
from pathlib import Path
from queue import SimpleQueue
from tempfile import TemporaryDirectory
from typing import NamedTuple

from kubesim.grading.attempts import Grade, GradingAttempt, grade, not_graded, stop
from kubesim.grading.submissions.grading import Submission
from kubesim.grading.submissions.trials import StudentGrader
from kubesim.lessons.exercise import Exercise, Task
from kubesim.serve.courses.hints import PROFILE
from kubesim.serve.profiles.profile import Profile

STOP_INTERVAL_SECONDS = 0.2


class Job(NamedTuple):
    """One cell of the table of grades. `scripts` are the student's, which the teacher must allow."""

    attempt: GradingAttempt
    grade: Callable[[Profile], Grade]
    scripts: Sequence[str] = ()


def agent_jobs(exercises: Sequence[Exercise | Task], agents: Sequence[str], times: int, limit: float) -> list[Job]:
    """One job per agent, exercise and attempt."""
    attempts = [
        GradingAttempt(command, exercise, None, command, number, limit)
        for command in agents
        for exercise in exercises
        for number in range(1, times + 1)
    ]
    return [Job(each, partial(grade, each=each)) for each in attempts]


def student_jobs(submissions: Iterable[Submission], limit: float | None) -> list[Job]:
    """One job per student and exercise."""
    jobs = []
    for _, group in groupby(submissions, key=attrgetter("student")):
        own = list(group)
        grader = StudentGrader(own, limit)
        for each in own:
            attempt = GradingAttempt(each.student, each.exercise)
            jobs.append(Job(attempt, partial(grader.grade, each), each.script_origins))
    return jobs


def run_jobs(jobs: Sequence[Job], parallel: int, on_graded: Callable[[Grade, int], None]) -> list[Grade]:
    """Runs the jobs on temporary profiles. `on_graded` receives each grade in order, and the count so far.

    Each profile has the name that students use, in a separate data directory, so `-p exercise` in a script selects it.
    """
    with TemporaryDirectory(prefix="kubesim-grade-") as home:
        profiles = [Profile(Path(home, str(number)), PROFILE) for number in range(min(parallel, len(jobs)))]
        free = SimpleQueue[Profile]()
        for profile in profiles:
            free.put(profile)

        def on_a_free_profile(job: Job) -> Grade:
            profile = free.get()
            try:
                return job.grade(profile)
            except Exception as error:  # One failed attempt must not abort the grading of the class.
                stop(profile)
                return not_graded(job.attempt, f"internal error, grade it by hand: {type(error).__name__}: {error}")
            finally:
                free.put(profile)

        grades = []
        pool = ThreadPoolExecutor(len(profiles))
        results = [pool.submit(on_a_free_profile, job) for job in jobs]
        try:
            for result in results:
                grades.append(result.result())
                on_graded(grades[-1], len(grades))
        finally:
            pool.shutdown(wait=False, cancel_futures=True)
            stop_jobs([result for result in results if not result.cancelled()], profiles)
    return grades


def stop_jobs(results: Sequence[Future[Grade]], profiles: Sequence[Profile]) -> None:
    """Stops the profiles until all jobs have ended, because a running job can start another cluster or script."""
    while True:
        have_ended = all(result.done() for result in results)
        for profile in profiles:
            stop(profile)
        if have_ended:
            return
        wait(results, STOP_INTERVAL_SECONDS)
