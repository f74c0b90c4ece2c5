"""Lays out the answer of `kubesim why` for the terminal, `kubesim top` and notebooks.

The input is the answer as JSON data, so that a client of a served cluster does not have to import the `why` package.
"""

from collections.abc import Callable, Iterable, Iterator, Mapping
from typing import Any, NamedTuple

from kubesim.phrases import format_duration


class Section(NamedTuple):
    """A part of an answer. The first section has no heading, and begins with the headline. The others are lists."""

    heading: str
    paragraphs: list[str]


def sections_of(answer: Mapping[str, Any], *, verbose: bool = False) -> list[Section]:
    """Returns the sections that are not empty, without the timeline."""
    if verbose:
        shown = {"headline": answer["now"], "reasons": answer["said"], "remedies": [], "changes": [], **answer}
        awaited = answer["awaited"]
    else:
        shown = answer["summary"]
        awaited = [each for each in answer["awaited"] if not each["rule"]]  # A decision states its own deadline.
    waits = [f"In {format_duration(each['seconds'] - answer['seconds'])} {each['text']}." for each in awaited]
    notes = list(answer.get("notes", ()))
    if "knownSince" in answer and (verbose or shown["changes"]):
        notes.append(f"The history before {answer['knownSince']} is no longer available.")
    if "namesakes" in answer:
        notes.append(f"Other objects have the name that you asked about: {', '.join(answer['namesakes'])}.")
    sections = [
        Section("", [shown["headline"], *shown["reasons"]]),
        Section("What would change it", [*shown["remedies"], *waits]),
        Section("How it got here", shown["changes"]),
        Section("Notes", notes),
    ]
    return [section for section in sections if section.paragraphs]


def lines_of(paragraph: str, wrap: Callable[[str], Iterable[str]]) -> Iterator[str]:
    """Wraps the first line of a paragraph. The others are a quotation, which is only indented."""
    text, *quoted = paragraph.split("\n")
    yield from wrap(text) if text else ()
    yield from (f"    {line}".rstrip() for line in quoted)
