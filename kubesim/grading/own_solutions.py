"""Tests the solutions and mistakes of an exercise that `needs` other programs, for `kubesim exercise test`.

The simulated shell lacks those programs, so each script is graded like a student's, on a served cluster.
"""

import shlex
import shutil
import sys
from collections.abc import Sequence
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory

from kubesim.grading.attempts import Grade, GradingAttempt, Solution, grade
from kubesim.grading.jobs import Job, run_jobs
from kubesim.lessons.exercise import Exercise, Result
from kubesim.lessons.exercise.files import write_given_files
from kubesim.lessons.exercise.results import doubts_of
from kubesim.lessons.exercise.schema import Mistake, Repair, Value
from kubesim.lessons.exercise.trial import COMMAND_SECONDS
from kubesim.phrases import join_names
from kubesim.sim.doubts import Doubt
from kubesim.system import IS_WINDOWS

SCRIPT = ".kubesim-solution.sh"  # A file of an exercise cannot have this name.
SCRIPT_SECONDS = 300
PRINT_FIELD = (
    "import json, sys; from kubesim.history.where import value_at; print(value_at(json.load(sys.stdin), sys.argv[1]))"
)


def missing_programs(exercise: Exercise, *, runs_scripts: bool) -> Doubt | None:
    """Why the solutions cannot be tested on this machine, if that is so."""
    reason = "the solutions were not tested"
    if runs_scripts and IS_WINDOWS:
        return Doubt(f"{reason}, because their scripts need bash and its tools", "run the test in WSL")
    needed = dict.fromkeys([*exercise.spec.needs, *(("kubectl", "bash") if runs_scripts else ())])
    if missing := [program for program in needed if shutil.which(program) is None]:
        return Doubt(f"{reason}, because they need {join_names(missing)}", "install that, and add it to PATH")
    return None


def solution_of(exercise: Exercise) -> Repair:
    """The solution as shell commands: its kubectl commands, its files and its scripts."""
    spec = exercise.spec
    commands = [f"kubectl {shlex.join(shlex.split(line))}" for line in spec.solution]
    for name, parts in spec.files.items():
        lines = "; ".join(map(_command_that_prints, parts))
        commands.append(f"mkdir -p {shlex.quote(str(Path(name).parent))}; {{ :; {lines}; }} > {shlex.quote(name)}")
    return Repair(say="The solution", run=[*commands, *spec.scripts])


def _command_that_prints(part: str | Value) -> str:
    if isinstance(part, str):
        return shlex.join(("printf", r"%s\n", part))
    get = shlex.join(("kubectl", "get", part.get, "--namespace", part.namespace, "--output", "json"))
    return f"{get} | {shlex.join((sys.executable, '-P', '-c', PRINT_FIELD, part.field))}"


def try_with_programs(exercise: Exercise, repair: Repair, doubts: list[Doubt]) -> list[str]:
    """Like `try_repair`, with the programs of this machine."""
    graded = _grade_scripts(exercise, repair.run)
    results = [Result(**goal) for goal in graded.goals]
    if graded.problem:
        return [graded.problem.replace(SCRIPT, "the script")]
    if not isinstance(repair, Mistake):
        doubts += doubts_of(results)
        return [
            f"not solved: {each.say}" + (f": {seen}" if (seen := each.found or each.seen) else "")
            for each in results
            if each.is_missed
        ]
    if graded.solved:
        return ["it is accepted as a solution"]
    named = [each for each in results if each.say.startswith(repair.misses) and not each.holds]
    if not any(each.is_missed for each in named):
        doubts += doubts_of(named)
    return [] if named else [f'it does not fail the goal "{repair.misses}"']


def _grade_scripts(exercise: Exercise, scripts: Sequence[str]) -> Grade:
    with TemporaryDirectory(prefix="kubesim-solution-") as directory:
        script = f"\nsleep {COMMAND_SECONDS}\n".join(f"{{ {each}\n}} || exit" for each in scripts)
        write_given_files({**exercise.manifests(), **exercise.spec.gives, SCRIPT: script}, Path(directory))
        attempt = GradingAttempt(
            "author", exercise, Path(directory), seconds_max=SCRIPT_SECONDS, solution=Solution((SCRIPT,))
        )
        return run_jobs([Job(attempt, partial(grade, each=attempt))], 1, lambda *_: None)[0]
