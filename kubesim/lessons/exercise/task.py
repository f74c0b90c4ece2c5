"""A task in another tool's format: instructions, and scripts that set up a cluster and verify the result.

`kubesim.lessons.exercise.formats` loads tasks. The scripts run unchanged, in the environment that
`kubesim.lessons.exercise.script` provides.
"""

import re
from collections.abc import Mapping
from pathlib import Path
from types import MappingProxyType
from typing import NamedTuple

ANSWER = "answer.txt"  # The file in which a student writes the answer to a task.
CONTEXT = re.compile(r"(?:use-context|--context[= ])\s*[\"']?([A-Za-z0-9][\w.@:/-]*)(?<=\w)")


class Check(NamedTuple):
    """One check: a script that must exit with code 0, or a pattern for the student's answer."""

    say: str
    script: Path | None = None
    answer: str = ""  # A regular expression.
    is_wanted: bool = True  # False: the answer must not match.
    points: int = 1


class Step(NamedTuple):
    """One step of a task: its instructions and checks."""

    title: str
    text: str  # Markdown.
    setup: tuple[Path, ...] = ()  # Scripts that run when the step begins.
    checks: tuple[Check, ...] = ()  # Empty if the step is only for reading.
    hints: tuple[str, ...] = ()
    solution: str = ""  # Markdown.


class Task(NamedTuple):
    """A task. With `in_order`, each step starts when the previous one is done; otherwise all are open at once."""

    name: str
    title: str
    path: Path
    steps: tuple[Step, ...]
    in_order: bool = False
    nodes: tuple[str, ...] = ("node-1", "node-2", "node-3")
    cleanup: Path | None = None
    home_files: Mapping[str, Path] = MappingProxyType({})  # Files for the scripts' home, by relative path.
    programs: tuple[str, ...] = ()  # The home files to make executable.

    @property
    def folder(self) -> Path:
        """The working directory of its scripts."""
        return self.path.resolve().parent

    def scripts(self) -> list[Path]:
        """Every script that it may run, once, in the order of the steps."""
        found = [each for step in self.steps for each in (*step.setup, *(check.script for check in step.checks))]
        return list(dict.fromkeys(filter(None, [*found, self.cleanup])))

    def contexts(self) -> list[str]:
        """The kubeconfig contexts that its texts and scripts name."""
        texts = [step.text for step in self.steps]
        texts += [path.read_text(encoding="utf-8", errors="replace") for path in self.scripts()]
        return list(dict.fromkeys(name for text in texts for name in CONTEXT.findall(text)))

    def question(self, number: int) -> str:
        """The instructions for the student's current step, as Markdown."""
        steps = self.open_steps(number) or self.steps  # A student who has finished sees all steps.
        return "\n\n".join(f"## {step.title}\n\n{step.text}" if step.title else step.text for step in steps)

    def open_steps(self, number: int) -> tuple[Step, ...]:
        """The steps that are open after a student has completed the first `number`."""
        return self.steps[number : number + 1] if self.in_order else self.steps
