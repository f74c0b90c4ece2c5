"""Tasks for agents: a directory with `task.yaml`, `setup.sh`, `verify.sh` and `cleanup.sh`, as k8s-ai-bench has them.

    script:                     the instructions; `promptFile` refers to a file instead
      - prompt: …
    setup, verifier, cleanup:   scripts; the defaults are setup.sh, verify.sh and cleanup.sh, if they exist
    expect:                     regular expressions for the answer: `contains` or `notContains`

`difficulty`, `isolation` and `timeout` are ignored: every task gets a separate cluster. A selected task is graded even
if it is `disabled`. If a task has a verifier and `expect`, both must pass; k8s-ai-bench requires only one.
"""

import re
from pathlib import Path

from kubesim.lessons.exercise.formats.fields import Fields, name_of
from kubesim.lessons.exercise.task import ANSWER, Check, Step, Task
from kubesim.scenario import ScenarioError
from kubesim.scenario.loading.documents import read_document

FILE = "task.yaml"
EXPECTATIONS = {
    "contains": "The answer contains the expected text",
    "notContains": "The answer contains no forbidden text",
}


def read(path: Path) -> Task:
    """The task of a `task.yaml`."""
    task = Fields(path, read_document(path, "task").object)
    prompts = [part.text("prompt") or part.markdown("promptFile") for part in task.parts("script")]
    if not any(prompts):
        raise ScenarioError(f"{path}: script has no prompt, so there is nothing to do")
    verifiers = script(path, task, "verifier", "verify.sh")
    checks = [Check("The task is completed", script=each) for each in verifiers]
    checks += [check for part in task.parts("expect") for check in answer_checks(part)]
    if not checks:
        raise ScenarioError(f"{path}: there is neither a verifier nor expect, so nothing can be checked")
    text = "\n\n".join(prompts)
    if any(check.answer for check in checks):
        text += f"\n\nWrite your answer into the file {ANSWER}."
    step = Step("", text, script(path, task, "setup", "setup.sh"), tuple(checks))
    cleanup = next(iter(script(path, task, "cleanup", "cleanup.sh")), None)
    return Task(name_of(path), first_sentence(prompts[0]), path, (step,), cleanup=cleanup)


def script(path: Path, task: Fields, field: str, usual: str) -> tuple[Path, ...]:
    """The script that a field names, or else the one with the default name."""
    found = path.resolve().parent / usual
    return task.files(field) or ((found,) if found.is_file() else ())


def answer_checks(part: Fields) -> list[Check]:
    """The checks of one entry of `expect`."""
    checks = []
    for name in filter(part.text, EXPECTATIONS):
        try:
            re.compile(part.text(name))
        except re.error as error:
            raise part.wrong(name, f"is not a valid regular expression: {error}") from None
        checks.append(Check(EXPECTATIONS[name], answer=part.text(name), is_wanted=name == "contains"))
    if not checks:
        raise part.wrong("contains", "is missing")
    return checks


def first_sentence(text: str) -> str:
    """The first sentence of a text, for use as a title."""
    return re.split(r"(?<=[.?!])\s", " ".join(text.split()), maxsplit=1)[0]
