"""Runs a task in another tool's format on a profile's cluster: prepares its steps and checks the student's work.

    HOME/PROFILE/task/           the programs and the home directory of its scripts
    HOME/PROFILE/task.json       the current step and the results of the last check

Only the command line runs scripts. The service reads their results for the dashboard.
"""

import re
import shutil
from pathlib import Path

import msgspec

from kubesim.lessons.exercise import Result, read_task
from kubesim.lessons.exercise.files import quoted, read
from kubesim.lessons.exercise.saved_text import NOT_TEXT
from kubesim.lessons.exercise.script import ScriptEnvironment, ScriptResult
from kubesim.lessons.exercise.task import ANSWER, Check, Task
from kubesim.scenario import ScenarioError
from kubesim.serve.courses.hints import forget_hints
from kubesim.serve.courses.script_environment import check_scripts_can_run, make_place, speed_up_clock
from kubesim.serve.errors import ServiceError
from kubesim.serve.profiles.profile import Profile, write_atomically

PLACE = "task"
SCRIPT_SECONDS_MAX = 60.0  # In real time, which is an hour of virtual time.


class TaskProgress(msgspec.Struct, frozen=True):
    """A student's progress. `results` are those of the last check, in the order of the checks."""

    step: int = 0
    results: tuple[Result, ...] = ()

    @classmethod
    def of(cls, profile: Profile) -> TaskProgress:
        """Loads the stored progress, or the initial progress if there is none."""
        try:
            return msgspec.json.decode(standing_file(profile).read_bytes(), type=cls)
        except OSError, msgspec.MsgspecError:
            return cls()

    def goals(self, task: Task) -> list[Result]:
        """The last result of every goal: one per check, or one per step if the steps are sequential."""
        if task.in_order:
            seen = {self.step: next((each.seen for each in self.results if not each.holds), "")}
            return [
                Result(step.title, number < self.step, seen=seen.get(number, ""))
                for number, step in enumerate(task.steps)
            ]
        checks = [check for step in task.steps for check in step.checks]
        return list(self.results) or [Result(check.say, holds=False, points=check.points) for check in checks]

    def keep(self, profile: Profile) -> None:
        """Stores the progress."""
        write_atomically(standing_file(profile), msgspec.json.encode(self))


def standing_file(profile: Profile) -> Path:
    """The file that stores a task's progress."""
    return profile.folder / "task.json"


class TaskRun:
    """The task of a profile. `files` is the directory in which the student works."""

    def __init__(self, profile: Profile, task: Task, files: Path) -> None:
        self._profile = profile
        self._task = task
        self._files = files
        self._place = ScriptEnvironment(profile.folder / PLACE)

    def begin(self) -> list[str]:
        """Sets up a new cluster, and returns the errors of the scripts."""
        check_scripts_can_run()
        make_place(self._profile, PLACE, self._task.contexts() or [self._profile.name])
        for name, source in self._task.home_files.items():
            target = self._place.home / name
            target.parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(source, target)
            if name in self._task.programs:
                target.chmod(0o755)
        TaskProgress().keep(self._profile)
        return self._set_up(0)

    def check(self) -> list[str]:
        """Checks the open steps, stores the results, and advances to the next step when one is done.

        Returns the errors from setting up that step.
        """
        standing = TaskProgress.of(self._profile)
        checks = [check for step in self._task.open_steps(standing.step) for check in step.checks]
        with speed_up_clock(self._profile):
            results = tuple(map(self._judge, checks))
        problems: list[str] = []
        if self._task.in_order and standing.step < len(self._task.steps) and all(each.holds for each in results):
            standing = TaskProgress(standing.step + 1)
            problems = self._set_up(standing.step)
            forget_hints(self._profile)
            rest = self._task.steps[standing.step :]
            if not any(step.checks for step in rest) and not any(step.setup for step in rest[1:]):
                standing = TaskProgress(len(self._task.steps))  # The remaining steps are only for reading.
        else:
            standing = TaskProgress(standing.step, results)
        standing.keep(self._profile)
        return problems

    def clean_up(self) -> None:
        """Runs the task's cleanup script."""
        if self._task.cleanup is not None and self._place.kubeconfig.exists():
            with speed_up_clock(self._profile):
                self._run(self._task.cleanup)

    def _set_up(self, number: int) -> list[str]:
        scripts = [script for step in self._task.open_steps(number) for script in step.setup]
        with speed_up_clock(self._profile):
            ended = [(script, self._run(script)) for script in scripts]
        return [each.problem(script.name) for script, each in ended if each.code != 0]

    def _judge(self, check: Check) -> Result:
        if check.script is None and not check.answer:
            return Result(check.say, holds=False, seen="its verification script is missing", points=check.points)
        if check.script is None:
            return self._judge_answer(check)
        ended = self._run(check.script)
        seen = ended.last_line if ended.code else ended.problem(check.script.name)
        return Result(check.say, ended.code == 0, seen=seen, points=check.points)

    def _judge_answer(self, check: Check) -> Result:
        try:
            answer = read(self._files, ANSWER)
        except UnicodeError:
            return Result(check.say, holds=False, seen=f"{ANSWER} is {NOT_TEXT}", points=check.points)
        if answer is None:
            return Result(check.say, holds=False, seen=f"there is no {ANSWER} in {self._files}", points=check.points)
        holds = (re.search(check.answer, answer) is not None) == check.is_wanted
        return Result(check.say, holds, seen="" if holds else quoted(ANSWER, answer), points=check.points)

    def _run(self, script: Path) -> ScriptResult:
        return self._place.run(script, self._task.folder, SCRIPT_SECONDS_MAX)


def task_run(profile: Profile) -> TaskRun:
    """The task that a profile's cluster was created for. Raises ServiceError if it can no longer be read."""
    settings = profile.settings()
    try:
        task = read_task(Path(settings.exercise))
    except ScenarioError as error:
        raise ServiceError(str(error)) from None
    assert task is not None, "only tasks have scripts"
    return TaskRun(profile, task, Path(settings.exercise_files))
