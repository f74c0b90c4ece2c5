"""The text of a practice that is shown one part at a time, and the predictions that a student makes in it."""

import re
from collections.abc import Sequence
from typing import NamedTuple

from kubesim.scenario.spec.questions import Choice, Question

CODE_OR_HEADING = re.compile(r"^```.*?^```$|^## +([^\n]+)$", re.MULTILINE | re.DOTALL)
PREDICT = re.compile(r"^\*\*Predict:\*\*((?:.+\n?)+)", re.MULTILINE)
CHOICES = re.compile(r"(?:\s*^- \[[ x]\] .+(?:\n +\S.*)*$)+", re.MULTILINE)
CHOICE = re.compile(r"^- \[([ x])\] (.+(?:\n +\S.*)*)$", re.MULTILINE)
WATCH = re.compile(r"^\*\*Watch:\*\* *((?:.+\n?)+)", re.MULTILINE)


class Part(NamedTuple):
    """A section of the text. `after` is the Markdown that a student sees only after answering the prediction."""

    title: str
    before: str
    prediction: Question | None = None
    after: str = ""


def parse_parts(text: str) -> list[Part]:
    """Splits Markdown at its `##` headings. Raises ValueError if it is not in that form."""
    headings = [match for match in CODE_OR_HEADING.finditer(text) if match[1]]
    if not headings or text[: headings[0].start()].strip():
        raise ValueError('with inParts, the question must begin with a heading, such as "## Create a Pod"')
    ends = [*(heading.start() for heading in headings[1:]), len(text)]
    return [_parse_part(each[1].strip(), text[each.end() : end]) for each, end in zip(headings, ends, strict=True)]


def _parse_part(title: str, text: str) -> Part:
    asked = PREDICT.search(text)
    if asked is None:
        return Part(title, text.strip("\n"))
    listed = CHOICES.match(text, asked.end())
    choices = [
        Choice(text=" ".join(words.split()), right=box == "x", say="")
        for box, words in CHOICE.findall(listed[0] if listed else "")
    ]
    if listed is None or len(choices) < 2 or sum(choice.right for choice in choices) != 1:
        raise ValueError(
            f'the prediction in "{title}" needs an empty line and then a list of choices: '
            '"- [x] TEXT" for the correct one, and "- [ ] TEXT" for each other one'
        )
    after = text[listed.end() :].strip("\n")  # An indented block keeps its spaces.
    if PREDICT.search(after):
        raise ValueError(f'"{title}" has two predictions; begin a new part for the second')
    prediction = Question(question=" ".join(asked[1].split()), choices=choices, after=0, answer="")
    return Part(title, text[: asked.start()].strip("\n"), prediction, after)


def printed_text(parts: Sequence[Part]) -> str:
    """Returns all parts as one text for a terminal or a handout, with the results of the predictions at its end."""
    paragraphs: list[str] = []
    answers: list[str] = []
    for number, part in enumerate(parts, 1):
        paragraphs += [f"**Part {number}: {part.title}**", part.before]
        if part.prediction is None:
            continue
        choices = part.prediction.lettered
        correct = next(letter for letter, choice in choices.items() if choice.right)
        result = WATCH.search(part.after)
        paragraphs += [
            f"**Predict:** {part.prediction.question}",
            "\n\n".join(f"({letter}) {choice.text}" for letter, choice in choices.items()),
            WATCH.sub("The result is at the end of this text.\n", part.after, count=1).strip("\n"),
        ]
        answers.append(f"Part {number}: ({correct}) {result[1].strip() if result else choices[correct].text}")
    if answers:
        paragraphs += ["**Results of the predictions**", *answers]
    return "\n\n".join(filter(None, paragraphs)) + "\n"
