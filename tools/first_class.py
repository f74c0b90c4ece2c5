"""Writes the steps of the first class into docs/course.md, between its two markers: python -m tools.first_class."""

from __future__ import annotations

import textwrap
from collections.abc import Iterator
from pathlib import Path

from kubesim.lessons.course import file_of, read_course
from kubesim.lessons.exercise import load_exercise

PAGE = Path(__file__).parents[1] / "docs" / "course.md"
MARK = "<!-- From courses/practice by `make reference` -->"
COMMANDS = {"lesson": "Lesson: `kubesim run {}`.", "exercise": "Follow-up exercise: `{}`."}
# What a step's separate cluster provides, and the single cluster of this page does not.
PREPARATIONS = {
    "practice/pod": "kubectl create deployment frontend --image=nginx:1.27\nkubectl rollout status deployment/frontend",
    "practice/compose": "kubectl delete deployment frontend",
}


def paragraphs() -> Iterator[str]:
    """Each practice with its questions and answers, and the steps that follow it."""
    number = 0
    for step in read_course("first-class").steps:
        kind, _, name = step.partition("/")
        if kind in COMMANDS:
            yield COMMANDS[kind].format(name)
            continue
        spec, number = load_exercise(file_of(step)).spec, number + 1
        yield f"### {number}. {spec.title}"
        if step in PREPARATIONS:
            yield f"Prepare the cluster:\n\n```sh\n{PREPARATIONS[step]}\n```"
        yield from (spec.question.strip(), textwrap.fill(spec.because, 120))
        yield from (textwrap.fill(f"*{each.question}* {each.reply('').text}", 120) for each in spec.ask)


def page() -> str:
    """The page as it should be."""
    before, _, after = PAGE.read_text(encoding="utf-8").split(MARK)
    return before + "\n\n".join([MARK, *paragraphs(), MARK]) + after


if __name__ == "__main__":
    PAGE.write_text(page(), encoding="utf-8")
