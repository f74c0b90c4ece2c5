"""Generates the field reference of exercise files from their models.

python -m kubesim.lessons.exercise.reference > docs/reference/exercises.md
"""

import re

from kubesim.lessons.exercise.schema import ExerciseFile
from kubesim.scenario.reference import reachable, section
from kubesim.scenario.spec.schema import Scenario

BEGIN = """# Exercise files

The fields of an [exercise](../exercises.md). This page is generated: `make reference`."""


def reference() -> str:
    """The tables of all models that a scenario does not have."""
    known = {model.__name__.lower(): model for model in reachable(Scenario)}
    own = [section(model) for model in reachable(ExerciseFile) if model not in known.values()]
    text = "\n".join([BEGIN, "", *own])
    return re.sub(r"\]\(#(\w+)\)", lambda link: link[0] if link[1] not in known else f"](scenarios.md#{link[1]})", text)


if __name__ == "__main__":
    print(reference(), end="")
