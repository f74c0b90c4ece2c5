"""Writes the grades of labs as Gradescope's results.json."""

from __future__ import annotations

import re
from collections.abc import Sequence
from pathlib import Path
from typing import Any

import click

from kubesim.api import json_codec
from kubesim.cli.grade_report import remarks_on
from kubesim.cli.lab_output import failure_lines
from kubesim.grading.labs.jobs import LabGrade

FILE = "results.json"


def write_class_results(directory: Path, grades: Sequence[LabGrade]) -> None:
    """Writes STUDENT/results.json for each student."""
    used: set[str] = set()
    for student in dict.fromkeys(each.grade.student for each in grades):
        name = re.sub(r"^\.|[/\\\0]", "_", student)
        while name.casefold() in used:
            name += "_"
        used.add(name.casefold())
        write_results(directory / name, [each for each in grades if each.grade.student == student])


def write_results(directory: Path, grades: Sequence[LabGrade]) -> None:
    """Writes the results.json of one student."""
    results = {
        "score": sum(each.grade.points for each in grades),
        "output": "\n".join(remarks_on([each.grade for each in grades])),
        "tests": [test for each in grades for test in tests_of(each)],
    }
    try:
        directory.mkdir(parents=True, exist_ok=True)
        (directory / FILE).write_bytes(json_codec.dumps(results, indent=True))
    except OSError as error:
        raise click.ClickException(f"cannot write {directory / FILE}: {error.strerror}") from None


def tests_of(graded: LabGrade) -> list[dict[str, Any]]:
    """One test for each stage. A failed one has the text that `kubesim lab check` prints."""
    failures = {stage.number: stage.failure for stage in graded.stages}
    tests = []
    for number, goal in enumerate(graded.grade.goals, 1):
        if (failure := failures.get(number)) is not None:
            output = click.unstyle("\n".join(failure_lines(failure))).strip()
        else:
            output = "" if goal["holds"] else f"Not checked: {graded.grade.problem}"
        tests.append(
            {
                "name": f"{graded.grade.exercise}: {goal['say']}",
                "score": int(goal["holds"]),
                "max_score": 1,
                "status": "passed" if goal["holds"] else "failed",
                "output": output,
            }
        )
    return tests
