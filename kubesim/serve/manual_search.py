"""Searches the manual and the glossary, for `kubesim manual` and for the pages of `kubesim course open`."""

from __future__ import annotations

import math
from collections.abc import Iterator, Mapping
from typing import NamedTuple

from kubesim.lessons.glossary import read_glossary
from kubesim.serve.manual import UNSEARCHED_PAGES, Page
from kubesim.serve.search_words import stems_of

RESULTS_MAX = 12


class Match(NamedTuple):
    """A section that contains some of the words. A greater match is a better one."""

    words: int
    words_in_title: int
    density: float
    reference: str
    title: str
    page_title: str


class Results(NamedTuple):
    """The best matches, the sentence above them, and the one below if there are more."""

    heading: str
    matches: list[Match]
    remark: str


def search(pages: Mapping[str, Page], wanted: str) -> Results | None:
    """The sections that contain all words, or else as many of them as any section does. None if there are none."""
    stems = stems_of(wanted)
    found = sorted(_matching_sections(pages, stems), reverse=True)
    matches = [match for match in found if match.words == found[0].words]
    if not matches:
        return None
    part = "" if matches[0].words == len(stems) else "some words of "
    omitted = len(matches) - RESULTS_MAX
    remark = f"and {omitted} more; add a word to narrow the search" if omitted > 0 else ""
    return Results(f'Sections that contain {part}"{wanted}":', matches[:RESULTS_MAX], remark)


def definitions(wanted: str) -> Iterator[str]:
    """The glossary's entry for a term."""
    for terms in read_glossary().values():
        for term, meaning in terms.items():
            if stems_of(term.partition(" (")[0]) == stems_of(wanted):
                yield f"{term}: {meaning}"


def _matching_sections(pages: Mapping[str, Page], stems: list[str]) -> Iterator[Match]:
    """The sections that contain any of the words. It searches the same pages as the site."""
    for page in pages.values():
        if page.name.startswith(UNSEARCHED_PAGES) or not any(stem in page.text.lower() for stem in stems):
            continue
        for section in page.sections:
            text = page.text_of(section, subsections=False).lower()
            if found := [stem for stem in stems if stem in text]:
                yield Match(
                    words=len(found),
                    words_in_title=len([stem for stem in found if stem in section.title.lower()]),
                    density=sum(map(text.count, found)) / math.sqrt(len(text)),
                    reference=page.name if section.level == 1 else f"{page.name}#{section.anchor}",
                    title=section.title,
                    page_title=page.sections[0].title,
                )
