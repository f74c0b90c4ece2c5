"""Converts the results of a lab into a grade: each stage is a goal that is worth one point."""

from typing import Any

from kubesim.grading.attempts import Grade
from kubesim.grading.labs.process import Checked
from kubesim.grading.labs.submissions import LabSubmission
from kubesim.labs.library import title_of
from kubesim.labs.results import Failure
from kubesim.labs.stage_runner import SEED

NOT_CHECKED = "not checked"


def grade_of(submission: LabSubmission, checked: Checked) -> Grade:
    """The grade, with a goal for every stage of the lab."""
    lab = submission.lab
    results = {stage.number: stage for stage in checked.stages}
    goals: list[dict[str, Any]] = []
    for number, stage in enumerate(lab.definition.stages, 1):
        result = results.get(number)
        seen = NOT_CHECKED if result is None else summary_of(result.failure)
        title = f"{number}. {title_of(lab.stage_text(stage))}"
        goals.append({"say": title, "holds": not seen, "given": False, "lost": False, "seen": seen})
    points = sum(goal["holds"] for goal in goals)
    return Grade(
        student=submission.student,
        exercise=lab.name,
        number=1,
        seed=SEED,
        solved=points == len(goals),
        points=points,
        possible=len(goals),
        seconds=0,
        goals=goals,
        problem=checked.problem,
        notes=submission.notes,
        ignored=[each._asdict() for each in submission.ignored],
    )


def summary_of(failure: Failure | None) -> str:
    """The broken rule in one line; "" for a stage that passed."""
    if failure is None:
        return ""
    first_line = failure.message.partition("\n")[0]
    location = f" [{failure.location}]" if failure.location else ""
    return f"{failure.rule}: {first_line}{location}"
