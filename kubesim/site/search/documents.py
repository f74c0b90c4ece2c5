"""Lists what a search can find: the sections of the manual, the terms of the glossary, and steps."""

import re
import textwrap
from collections.abc import Iterator, Mapping
from contextlib import suppress
from pathlib import Path
from typing import Any, NamedTuple

import msgspec

from kubesim.lessons.glossary import read_glossary
from kubesim.scenario.errors import ScenarioError
from kubesim.scenario.loading.documents import read_document
from kubesim.site.manual import CONTENTS, DECISIONS, Page, table_of_contents

GLOSSARY = "glossary"
UNSEARCHED_PAGES = (CONTENTS, DECISIONS, GLOSSARY, "reference/rules")
LINKS_SECTION = "Next steps"  # The pages that it lists are better results.
SUMMARY_LENGTH_MAX = 180
NARRATION_FIELDS = ("title", "say", "note", "refused")
LINK = re.compile(r"!?\[([^\[\]]*)\]\([^()]*\)")
MARK = re.compile(r"`|\*\*|\*\b|\b\*")
CODE_BLOCK = re.compile(r"^```.*?^```", re.DOTALL | re.MULTILINE)
# The first cell of a table's row, such as a field, a flag or a symptom.
ROW_LABEL = re.compile(r"^\| ([^|\n]+) \|.*$(?!\n\|-)", re.MULTILINE)
PLACEHOLDER = re.compile(r"\{[^{}]*\}")


class Result(msgspec.Struct, frozen=True, rename="camel"):
    """What a search shows of a document. All of it is plain text."""

    kind: str  # guide, reference, glossary, or the kind of a step.
    target: str  # PAGE#SECTION, or a step's name.
    title: str
    summary: str
    page_title: str = ""  # Empty for a step.


class Document(NamedTuple):
    """A result, and the texts that are searched beside its title and summary."""

    result: Result
    tags: str = ""
    body: str = ""


class PublicSpec(msgspec.Struct):
    """The fields of a step that are searched. An exercise's hints, solution and explanation are not among them."""

    title: str
    tags: list[str] = []
    about: str = ""
    question: str = ""


def manual_documents(pages: Mapping[str, Page]) -> Iterator[Document]:
    """One for each section and each term. A page's first section also has the page's row in the contents."""
    contents = table_of_contents(pages[CONTENTS])
    rows = pages[CONTENTS].text.splitlines()
    for name, page in pages.items():
        if name.startswith(UNSEARCHED_PAGES):
            continue
        kind = "reference" if name in contents["Reference"] else "guide"
        listed = " ".join(row for row in rows if row.startswith("|") and f"({name}.md)" in row)
        first = page.sections[0]
        for section in page.sections:
            if section.title == LINKS_SECTION:
                continue
            text = page.text_of(section, subsections=False).partition("\n")[2]
            target = name if section is first else f"{name}#{section.anchor}"
            result = Result(kind, target, section.title, summary_of(text), first.title)
            yield Document(result, without_markup(listed) if section is first else "", without_markup(text))
    for heading, terms in read_glossary().items():
        target = f"{GLOSSARY}#{heading.lower()}-terms"
        for term, meaning in terms.items():
            yield Document(Result(GLOSSARY, target, term, without_markup(meaning), "Glossary"))


def step_documents(steps: Mapping[str, Path]) -> Iterator[Document]:
    """One for each KIND/NAME. It runs no code of theirs, and skips a broken file, whose own page shows the error."""
    for step, path in steps.items():
        with suppress(ScenarioError, msgspec.ValidationError):
            yield step_document(step, path)


def step_document(step: str, path: Path) -> Document:
    """An exercise's `steps` break its cluster, so only those of lessons and experiments are searched."""
    kind, _, name = step.partition("/")
    written = read_document(path, kind).object.get("spec", {})
    spec = msgspec.convert(written, PublicSpec)
    text = spec.about or spec.question.replace('"', "")  # A summary would cut off the closing quotation mark.
    result = Result(kind, name, spec.title, summary_of(text))
    tags = ", ".join(spec.tags)
    if kind in ("exercise", "practice"):
        return Document(result, tags, without_markup(text))
    return Document(result, tags, without_markup(" ".join([name, text, *narration_in(written)])))


def narration_in(value: Any) -> Iterator[str]:
    """The titles, sentences and expected errors in a part of a scenario, without their placeholders."""
    if isinstance(value, list):
        for item in value:
            yield from narration_in(item)
    elif isinstance(value, dict):
        yield from (PLACEHOLDER.sub("", value[key]) for key in NARRATION_FIELDS if isinstance(value.get(key), str))
        yield from narration_in(list(value.values()))


def summary_of(markdown: str) -> str:
    """The beginning of the first paragraph, or else of a table's first column."""
    blocks = [block.strip("\n") for block in CODE_BLOCK.sub("", markdown).split("\n\n")]
    paragraph = next((block for block in blocks if block and not block.startswith(("#", "|", " ", "!"))), "")
    text = paragraph.removeprefix("- ") or " · ".join(ROW_LABEL.findall(markdown))
    return textwrap.shorten(without_markup(text), SUMMARY_LENGTH_MAX, placeholder=" …")


def without_markup(markdown: str) -> str:
    """Removes the addresses of links, and the marks of code and emphasis."""
    return MARK.sub("", LINK.sub(r"\1", markdown))
