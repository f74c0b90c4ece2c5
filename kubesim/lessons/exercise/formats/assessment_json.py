"""Mock exams: a directory with `assessment.json`, in the format of the CK-X simulator.

These fields and neighbouring files are read:

    questions[]                     id, question, concepts
      .verification[]               description, verificationScriptFile, weightage
    scripts/setup/qID_setup.sh      prepares a question, if it is there
    scripts/validation/FILE         a check: exit code 0 means that it holds
    answers.md                      the solutions, if it is there: a heading `## Question ID` for each
    config.json                     lab, which is its name, and workerNodes
"""

import re
from pathlib import Path

from kubesim.api.consent import is_inside
from kubesim.lessons.exercise.formats.fields import Fields, json_file, name_of, plain_name
from kubesim.lessons.exercise.task import Check, Step, Task
from kubesim.phrases import pluralize
from kubesim.scenario import ScenarioError

FILE = "assessment.json"
ANSWER_HEADING = re.compile(r"^(#+ *Question +(\w+)[^\n]*\n)", re.MULTILINE | re.IGNORECASE)
WORKERS_MAX = 100
# Questions refer to the nodes of CK-X's cluster by name.
SERVER = "k3d-cluster-server-0"
AGENT = "k3d-cluster-agent-"


def read(path: Path) -> Task:
    """Loads the exam in an `assessment.json`. All its questions are open from the start."""
    questions = json_file(path).parts("questions")
    if not questions:
        raise ScenarioError(f"{path}: there are no questions")
    config = path.with_name("config.json")
    settings = json_file(config) if config.is_file() else Fields(path, {})
    workers = min(settings.number("workerNodes", 1), WORKERS_MAX)
    nodes = (*(f"{AGENT}{number}" for number in range(workers)), SERVER)
    solutions = answers(path.with_name("answers.md"))
    steps = tuple(question(path, each, solutions) for each in questions)
    name = plain_name(settings.text("lab")) or name_of(path)
    return Task(name, f"An exam with {pluralize(len(steps), 'question')}", path, steps, nodes=nodes)


def question(path: Path, fields: Fields, solutions: dict[str, str]) -> Step:
    """One question with its checks."""
    number = fields.needed("id")
    setup = path.resolve().parent / "scripts" / "setup" / f"q{number}_setup.sh"
    checks = tuple(
        Check(
            f"{number}. {each.text('description') or each.needed('verificationScriptFile')}",
            script=verification(path, each),
            points=each.number("weightage", 1),
        )
        for each in fields.parts("verification")
        if each.needed("verificationScriptFile")
    )
    if not checks:
        raise fields.wrong("verification", "is missing, so the question cannot be checked")
    concepts = ", ".join(fields.texts("concepts"))
    return Step(
        title=f"Question {number}",
        text=fields.needed("question"),
        setup=(setup,) if setup.is_file() else (),
        checks=checks,
        hints=(f"Question {number} is about {concepts}.",) if concepts else (),
        solution=solutions.get(number, ""),
    )


def verification(path: Path, fields: Fields) -> Path | None:
    """The script of a check. As in CK-X, a missing script earns no points and does not stop the exam."""
    name = "verificationScriptFile"
    folder = "scripts/validation"
    return fields.files(name, folder=folder)[0] if (path.parent / folder / fields.text(name)).exists() else None


def answers(path: Path) -> dict[str, str]:
    """Question → solution, from the headings of `answers.md`."""
    if not path.is_file():
        return {}
    if not is_inside(path, path.parent):
        raise ScenarioError(f"{path} is a link to a file outside of {path.parent}; replace it with a copy")
    _, *parts = ANSWER_HEADING.split(path.read_text(encoding="utf-8-sig", errors="replace"))
    found: dict[str, str] = {}
    for heading, number, text in zip(parts[::3], parts[1::3], parts[2::3], strict=True):
        # A repeated number is a subheading, or a comment in a script.
        found[number] = found[number] + heading + text if number in found else text
    return {number: text.strip() for number, text in found.items()}
