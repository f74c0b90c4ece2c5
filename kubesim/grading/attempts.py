"""Grades the work of students or agents. Each attempt gets a new cluster with a different seed.

A student's files come with a `Solution`, which says what to run (see `kubesim.grading.submissions`). An agent is a
command that gets the question on its standard input and starts in an empty directory. Submissions are copied first, so
the originals are not changed.
"""

import os
import re
import shutil
from collections.abc import Sequence
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any, NamedTuple
from zlib import crc32

from kubesim.lessons.exercise import Exercise, Result, Task
from kubesim.lessons.exercise.files import write_given_files
from kubesim.lessons.exercise.results import is_missed, points_of, undecided_points_of
from kubesim.lessons.exercise.script import ScriptEnvironment
from kubesim.lessons.exercise.task import ANSWER
from kubesim.serve.agent_tools import OF_A_CANDIDATE, client_settings, need_mcp, parse_tools
from kubesim.serve.control.client import ask
from kubesim.serve.courses.exercise_cluster import renew, settings_of
from kubesim.serve.courses.script_environment import check_scripts_can_run, make_place, real_kubectl, speed_up_clock
from kubesim.serve.courses.task_run import TaskProgress, task_run
from kubesim.serve.errors import ServiceError
from kubesim.serve.profiles import daemon
from kubesim.serve.profiles.profile import Profile
from kubesim.system.processes import split_command

PLACE = "student"
CONTEXT = "exercise"  # As for a student who works with `kubesim exercise`.
WAIT_SECONDS = 16.0  # The virtual time between two checks of the goals.
LOOKS_MAX = 18  # These checks span no more time than `kubesim exercise test` observes the initial state.
TASK_WAIT_SECONDS = 60.0  # The scripts of a task check only once, and many do not wait for Pods to start.
MISSING_OBJECT = re.compile(r'" not found|no matches for kind|no PriorityClass')
COMMAND_NOT_FOUND = re.compile(r"line \d+: \S{1,80}: command not found")


class Solution(NamedTuple):
    """What to run of a student's files, by path. With neither scripts nor manifests, the files are only read."""

    scripts: tuple[str, ...] = ()  # One for each step; "" for a step without a script.
    manifests: tuple[str, ...] = ()

    @property
    def name(self) -> str:
        """The names of its files."""
        return ", ".join(self.files)

    @property
    def files(self) -> list[str]:
        """The scripts and manifests."""
        return list(filter(None, (*self.scripts, *self.manifests)))


class GradingAttempt(NamedTuple):
    """One attempt of a student or agent at one exercise. `command` is empty for a student."""

    student: str
    exercise: Exercise | Task
    handed_in: Path | None = None
    command: str = ""
    number: int = 1
    seconds_max: float = 60.0
    solution: Solution = Solution()

    @property
    def seed(self) -> int:
        """The seed: reproducible for the same attempt, and different for each one."""
        return crc32(f"{self.student}/{self.exercise.name}/{self.number}".encode()) or 1


class Grade(NamedTuple):
    """The result of an attempt. `problem` is why it could not be graded, or how the submitted program failed."""

    student: str
    exercise: str
    number: int
    seed: int
    solved: bool
    points: int
    possible: int
    seconds: float  # The virtual time until the student's work finished.
    goals: list[dict[str, Any]]
    problem: str = ""
    notes: Sequence[str] = ()  # Explains any deviation from normal grading.
    ignored: Sequence[dict[str, str]] = ()  # The `path` and `reason` of each submitted file that was not used.
    undecided: int = 0  # The points that are neither earned nor lost.


def grade(profile: Profile, each: GradingAttempt) -> Grade:
    """Starts an exercise's cluster in a profile, runs the student's or agent's work, and grades the result."""
    try:
        return grade_submission(profile, each)
    except (ServiceError, OSError) as error:
        stop(profile)  # The next attempt starts a new background process.
        return not_graded(each, str(error))


def not_graded(each: GradingAttempt, problem: str) -> Grade:
    """A grade with no points, and the reason."""
    return grade_goals(each, [goal._asdict() for goal in goals_of(each.exercise)], [problem])


def grade_submission(profile: Profile, each: GradingAttempt) -> Grade:
    """Grades an attempt that has a submission."""
    with TemporaryDirectory(prefix="kubesim-") as name:
        files = Path(name) / each.exercise.name
        files.mkdir()
        if isinstance(each.exercise, Exercise):
            write_given_files(each.exercise.spec.gives, files)
        problems = renew(profile, each.exercise, settings_of(each.exercise, files, each.seed))
        if each.handed_in is not None:  # Only after the setup: an answer that exists at the start would not count.
            shutil.copytree(each.handed_in, files, dirs_exist_ok=True)
        contexts = each.exercise.contexts() if isinstance(each.exercise, Task) else []
        place = make_place(profile, PLACE, [CONTEXT, *contexts])
        began = cluster_seconds(profile)
        for step in range(steps_of(each.exercise)):
            problems += work(profile, place, each, files, step)
            done = cluster_seconds(profile)
            if isinstance(each.exercise, Task):
                ask(profile, "POST", "skip", {"seconds": TASK_WAIT_SECONDS})
                problems += task_run(profile).check()
                goals = ask(profile, "GET", "exercise")["goals"]
            else:
                goals = wait_for_goals(profile)
            if not any(map(is_missed, goals)) or TaskProgress.of(profile).step <= step:
                break
    # That directory was deleted.
    goals = [{**goal, "seen": goal["seen"].removesuffix(f" in {files}")} for goal in goals]
    return grade_goals(each, goals, problems, done - began)


def grade_goals(each: GradingAttempt, goals: list[dict[str, Any]], problems: list[str], seconds: float = 0) -> Grade:
    """Computes the grade from the results of the goals."""
    results = [Result(**goal) for goal in goals]
    return Grade(
        student=each.student,
        exercise=each.exercise.name,
        number=each.number,
        seed=each.seed,
        solved=all(goal["holds"] for goal in goals),
        points=points_of(results),
        undecided=undecided_points_of(results),
        possible=sum(goal["points"] for goal in goals),
        seconds=round(seconds, 1),
        goals=goals,
        problem="; ".join(problems),
    )


def goals_of(exercise: Exercise | Task) -> list[Result]:
    """The goals, none of them reached."""
    if isinstance(exercise, Task):
        return TaskProgress().goals(exercise)
    return [Result(goal.say, holds=False, points=goal.points) for goal in exercise.spec.expect]


def steps_of(exercise: Exercise | Task) -> int:
    """The number of sequential steps."""
    return len(exercise.steps) if isinstance(exercise, Task) and exercise.in_order else 1


def cluster_seconds(profile: Profile) -> float:
    """The cluster's age in virtual time."""
    seconds: float = ask(profile, "GET", "clock")["seconds"]
    return seconds


def work(profile: Profile, place: ScriptEnvironment, each: GradingAttempt, files: Path, step: int) -> list[str]:
    """Runs the student's or agent's work on a step, and returns the errors."""
    if each.command:
        question = each.exercise.question(step) if isinstance(each.exercise, Task) else each.exercise.spec.question
        environment = {**os.environ, "KUBECONFIG": str(place.kubeconfig)}
        program, *arguments = (with_mcp(word, profile) for word in split_command(each.command))
        if os.path.dirname(program):  # The agent starts in another directory.
            program = os.path.abspath(program)
        ended = place.run_command([program, *arguments], files, each.seconds_max, environment, question.encode())
        if not (files / ANSWER).exists():
            (files / ANSWER).write_text(ended.output, encoding="utf-8")
        return [ended.problem(each.command)] if ended.code != 0 else []
    script = each.solution.scripts[step] if each.solution.scripts else ""
    manifests = () if step else each.solution.manifests
    if not script and not manifests:
        return []
    with speed_up_clock(profile):
        if script:
            check_scripts_can_run()
            try:
                ended = place.run(files / script, files, each.seconds_max)
            finally:  # Deleting the profile also deletes the script's output.
                if not profile.pid():
                    raise ServiceError(f"{script} stopped or deleted the cluster before its goals were checked")
            missing = COMMAND_NOT_FOUND.search(ended.output)  # The exit code is only that of the last command.
            problems = [ended.problem(script) or (f"{script}: {missing[0]}" if missing else "")]
        else:
            problems = apply_manifests(place, manifests, files, each.seconds_max)
    return list(filter(None, problems))


def apply_manifests(place: ScriptEnvironment, manifests: Sequence[str], files: Path, seconds_max: float) -> list[str]:
    """Applies the manifests one by one, and returns the error of each, or ""."""
    command = [real_kubectl(), "apply", "-f", "-"]
    problems: dict[str, str] = {}
    waiting = list(manifests)
    for name in waiting:
        # kubectl would split a file name at its commas, and treat some names as URLs.
        ended = place.run_command(command, files, seconds_max, place.environment(), (files / name).read_bytes())
        if ended.code and name not in problems and MISSING_OBJECT.search(ended.output):
            waiting.append(name)  # A later file may create that object, such as a Pod's ServiceAccount.
        problems[name] = ended.problem(f"kubectl apply -f {name}")
        if ended.code is None:
            break
    return list(problems.values())


def with_mcp(word: str, profile: Profile) -> str:
    """Replaces `{mcp}` or `{mcp:kubectl,why}` in an agent's command with the path of an MCP configuration file."""
    if (found := re.search(r"\{mcp(?::([^}]*))?\}", word)) is None:
        return word
    need_mcp()
    path = profile.folder / "mcp.json"
    path.write_text(client_settings(profile, parse_tools(found[1]) if found[1] else OF_A_CANDIDATE), encoding="utf-8")
    return word.replace(found[0], str(path))


def wait_for_goals(profile: Profile) -> list[dict[str, Any]]:
    """Gives the cluster a few virtual minutes to reach the goals, and returns their results.

    An undecided goal may still come to hold. But it is not lost by waiting, as when its Job is deleted after its TTL.
    """
    undecided: list[dict[str, Any]] = []
    for _ in range(LOOKS_MAX):
        goals: list[dict[str, Any]] = ask(profile, "GET", "exercise")["goals"]
        if all(goal["holds"] or goal["lost"] for goal in goals):
            return goals
        if all(goal["lost"] or not is_missed(goal) for goal in goals):
            undecided = goals
        ask(profile, "POST", "skip", {"seconds": WAIT_SECONDS})
    return undecided or goals


def stop(profile: Profile) -> None:
    """Stops the student's processes and the cluster of a profile."""
    ScriptEnvironment(profile.folder / PLACE).stop()
    daemon.stop(profile)
