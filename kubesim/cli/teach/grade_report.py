"""Prints the results of `kubesim grade`: as tables for a terminal, or as CSV for a gradebook."""

import csv
import re
import sys
from collections.abc import Iterable, Mapping, Sequence
from typing import TYPE_CHECKING, Any

import click

from kubesim.cli.shared.goal_results import why_undecided
from kubesim.cli.shared.service_options import print_table
from kubesim.cli.visible import visible
from kubesim.lessons.exercise.results import is_missed

if TYPE_CHECKING:
    from kubesim.grading.attempts import Grade

# Where a formula could begin. In many locales a spreadsheet also splits a line at semicolons and tabs.
FORMULA = re.compile(r"(^|[;\t\n])(?=[\s\"]*[=+@-])")


def print_grades(grades: Sequence[Grade]) -> None:
    """Prints a table with a row per student and a column per exercise, transposed if that is narrower."""
    students = list(dict.fromkeys(each.student for each in grades))
    exercises = list(dict.fromkeys(each.exercise for each in grades))
    cells = {
        (student, exercise): [each for each in grades if (each.student, each.exercise) == (student, exercise)]
        for student in students
        for exercise in exercises
    }
    if len(exercises) <= len(students):
        rows = [(name, *(points(cells[name, each]) for each in exercises), total(grades, name)) for name in students]
        print_table(("STUDENT", *exercises, "POINTS"), rows)
    else:
        rows = [(name, *(points(cells[each, name]) for each in students)) for name in exercises]
        print_table(("EXERCISE", *students), [*rows, ("POINTS", *(total(grades, each) for each in students))])
    for heading, goals_of in (("MISSED", missed_goals), ("UNDECIDED", undecided_goals)):
        if goals := [(each.student, each.exercise, *goal) for each in grades for goal in goals_of(each)]:
            click.echo()
            print_table(("STUDENT", "EXERCISE", heading, "WHY"), list(dict.fromkeys(goals)))
    for student in students:
        own = [each for each in grades if each.student == student]
        for remark in remarks_on(own):
            click.echo(visible(f"{student}, {remark}"), err=True)


def remarks_on(grades: Sequence[Grade]) -> list[str]:
    """The problems, notes and ignored files of one student."""
    remarks = [f"{each.exercise}: {text}" for each in grades for text in (each.problem, *each.notes) if text]
    return [*remarks, *ignored_remarks(file for each in grades for file in each.ignored)]


def ignored_remarks(ignored: Iterable[Mapping[str, str]]) -> list[str]:
    """One remark for each reason, which names each of its files once."""
    by_reason: dict[str, dict[str, None]] = {}
    for file in ignored:
        by_reason.setdefault(file["reason"], {})[file["path"]] = None
    return [f"ignored {', '.join(paths)} ({reason})" for reason, paths in by_reason.items()]


def missed_goals(found: Grade) -> list[tuple[str, str]]:
    """The goals that an attempt missed, each with the actual state. Empty if its cluster never started."""
    if found.problem and not any(goal["given"] or goal["holds"] for goal in found.goals) and not found.seconds:
        return []
    return [(goal["say"], why_missed(goal)) for goal in found.goals if is_missed(goal)]


def undecided_goals(found: Grade) -> list[tuple[str, str]]:
    """The undecided goals of an attempt, each with the reason and the remedy."""
    return [(goal["say"], why_undecided(goal)) for goal in found.goals if goal.get("undecided")]


def why_missed(goal: Mapping[str, Any]) -> str:
    """The reason why a goal was missed."""
    seen: str = goal.get("found") or goal["seen"]
    if goal["lost"]:
        return f"violated during the attempt: {seen}" if seen else "violated during the attempt"
    return seen or ("it was true at the start, but is no longer" if goal["given"] else "this goal was not met")


def print_csv(grades: Sequence[Grade]) -> None:
    """Prints a row per student: the points of each exercise, the total, and the goals that do not hold."""
    exercises = list(dict.fromkeys(each.exercise for each in grades))
    writer = csv.writer(sys.stdout, lineterminator="\n")
    has_undecided = any(each.undecided for each in grades)
    totals = ("points", "possible", "percent", *(["undecided"] if has_undecided else []))
    writer.writerow(("student", *map(cell, exercises), *totals, "remarks"))
    for student in dict.fromkeys(each.student for each in grades):
        own = [each for each in grades if each.student == student]
        earned = sum(each.points for each in own)
        possible = sum(each.possible for each in own)
        remarks = [f"{each.exercise}: {say} ({why})" for each in own for say, why in missed_goals(each)]
        remarks += [f"{each.exercise}: {say} (undecided: {why})" for each in own for say, why in undecided_goals(each)]
        remarks += remarks_on(own)
        undecided = [sum(each.undecided for each in own)] if has_undecided else []
        by_exercise = (sum(each.points for each in own if each.exercise == name) for name in exercises)
        percent = round(100 * earned / possible) if possible else 0
        writer.writerow((cell(student), *by_exercise, earned, possible, percent, *undecided, cell("; ".join(remarks))))


def cell(text: str) -> str:
    """Escapes text so that a spreadsheet does not interpret it as a formula."""
    return FORMULA.sub(r"\1'", visible(text))


def points(tries: Sequence[Grade]) -> str:
    """The points, such as `2/3`, or for several attempts how many solved the exercise."""
    if len(tries) > 1:
        undecided = sum(bool(each.undecided) and not any(map(is_missed, each.goals)) for each in tries)
        return f"{sum(each.solved for each in tries)} of {len(tries)} attempts{undecided_text(undecided)}"
    return f"{tries[0].points}/{tries[0].possible}{' ✔' * tries[0].solved}{undecided_text(tries[0].undecided)}"


def total(grades: Sequence[Grade], student: str) -> str:
    """All points of a student."""
    own = [each for each in grades if each.student == student]
    undecided = undecided_text(sum(each.undecided for each in own))
    return f"{sum(each.points for each in own)}/{sum(each.possible for each in own)}{undecided}"


def undecided_text(count: int) -> str:
    """The suffix of a number of points or attempts."""
    return f" ({count} undecided)" if count else ""
