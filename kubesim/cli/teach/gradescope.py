"""Writes the grades of labs and exercises as Gradescope's results.json."""

import re
from collections.abc import Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Any, NamedTuple

import click

from kubesim.api import json_codec
from kubesim.cli.shared.goal_results import why_undecided
from kubesim.cli.teach.grade_report import remarks_on, why_missed

if TYPE_CHECKING:
    from kubesim.grading.attempts import Grade
    from kubesim.grading.labs.jobs import LabGrade

FILE = "results.json"
NOT_COUNTED = "This was already true at the start. It counts once you have reached another goal."
MAY_COUNT = "This was already true at the start. It counts if an undecided goal is reached."


class Report(NamedTuple):
    """A grade, and Gradescope's tests for it."""

    grade: Grade
    tests: list[dict[str, Any]]


def write_gradescope(directory: Path, reports: Sequence[Report], *, is_one_student: bool) -> None:
    """Writes results.json, or for a class STUDENT/results.json for each student."""
    if is_one_student:
        write_results(directory, reports)
        return
    used: set[str] = set()
    for student in dict.fromkeys(each.grade.student for each in reports):
        name = re.sub(r"^\.|[/\\\0]", "_", student)
        while name.casefold() in used:
            name += "_"
        used.add(name.casefold())
        write_results(directory / name, [each for each in reports if each.grade.student == student])


def write_results(directory: Path, reports: Sequence[Report]) -> None:
    """Writes the results.json of one student."""
    remarks = remarks_on([each.grade for each in reports])
    if undecided := sum(each.grade.undecided for each in reports):
        remarks.insert(0, f"Undecided points, which the score omits and a teacher has to check: {undecided}")
    results = {
        "score": sum(each.grade.points for each in reports),
        "output": "\n".join(remarks),
        "output_format": "text",  # By default, Gradescope renders HTML, and the output quotes the student's files.
        "test_output_format": "text",
        "test_name_format": "text",
        "tests": [test for each in reports for test in each.tests],
    }
    try:
        directory.mkdir(parents=True, exist_ok=True)
        (directory / FILE).write_bytes(json_codec.dumps(results, indent=True))
    except OSError as error:
        raise click.ClickException(f"cannot write {directory / FILE}: {error.strerror}") from None


def lab_report(graded: LabGrade) -> Report:
    """One test for each stage. A failed one has the text that `kubesim lab check` prints."""
    from kubesim.cli.learn.lab_output import failure_lines  # Exercises are graded without the labs.

    failures = {stage.number: stage.failure for stage in graded.stages}
    tests = []
    for number, goal in enumerate(graded.grade.goals, 1):
        if (failure := failures.get(number)) is not None:
            output = click.unstyle("\n".join(failure_lines(failure))).strip()
        else:
            output = "" if goal["holds"] else f"Not checked: {graded.grade.problem}"
        tests.append(gradescope_test(f"{graded.grade.exercise}: {goal['say']}", 1, output, passed=goal["holds"]))
    return Report(graded.grade, tests)


def exercise_report(grade: Grade) -> Report:
    """One test for each goal. Students read the output, so it omits `found`, which can reveal the solution."""
    tests = []
    for goal in grade.goals:
        name = f"{grade.exercise}: {goal['say']}"
        passed = goal["holds"] and grade.points > 0
        if goal.get("undecided") or (goal["holds"] and not passed and grade.undecided):
            # The format has only the statuses passed and failed, but a test may omit its status and its score.
            output = MAY_COUNT if goal["holds"] else f"Undecided: {why_undecided(goal)}."
            tests.append({"name": f"{name} (undecided)", "max_score": goal["points"], "output": output})
            continue
        reason = NOT_COUNTED if goal["holds"] else why_missed({**goal, "found": "", "given": False})
        output = "" if passed else reason
        tests.append(gradescope_test(name, goal["points"], output, passed=passed))
    return Report(grade, tests)


def gradescope_test(name: str, points: int, output: str, *, passed: bool) -> dict[str, Any]:
    """An entry of `tests`."""
    return {
        "name": name,
        "score": points if passed else 0,
        "max_score": points,
        "status": "passed" if passed else "failed",
        "output": output,
    }
