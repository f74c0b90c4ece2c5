"""`kubesim manual`: shows and searches the installed manual in the terminal."""

from __future__ import annotations

import difflib
import math
import posixpath
import sys
from collections.abc import Iterator, Mapping
from typing import TYPE_CHECKING, NamedTuple

import click

from kubesim.serve.search_words import stems_of

if TYPE_CHECKING:
    from kubesim.serve.manual import Page

RESULTS_MAX = 12


class Match(NamedTuple):
    """A section that contains some of the words. A greater match is a better one."""

    words: int
    words_in_title: int
    density: float
    reference: str


@click.command(short_help="Read or search the manual.")
@click.argument("words", nargs=-1, metavar="[PAGE[#SECTION] | WORD…]")
def manual(words: tuple[str, ...]) -> None:
    """Show a page of the manual, or one of its sections. Without an argument, show the contents.

    For words that do not name a page, list the sections that contain them. A terminal shows formatted text in
    a pager, and a pipe gets Markdown.

    \b
    Example:
      kubesim manual
      kubesim manual why
      kubesim manual fidelity#the-recordings
      kubesim manual quorum
    """
    from kubesim.serve.manual import CONTENTS, read_pages

    pages = read_pages()
    wanted = " ".join(words).strip()
    name, _, anchor = (wanted or CONTENTS).partition("#")
    page = find_page(pages, name)
    if page is None:
        click.echo("\n".join(search_results(pages, wanted)))
        return
    text = section_text(page, anchor) if anchor else page.text
    if sys.stdout.isatty():
        from kubesim.cli.manual_terminal import show

        show(page, text)
    else:
        click.echo(text, nl=False)


def find_page(pages: Mapping[str, Page], name: str) -> Page | None:
    """Accepts a page's name, its file, or its name without the directory, such as `etcd` for `reference/etcd`."""
    name = name.removeprefix("docs/").lstrip("./").removesuffix(".md").lower()
    exact = [page for page in pages.values() if page.name.lower() == name]
    shortened = [page for page in pages.values() if posixpath.basename(page.name) == name]
    singular = [page for page in pages.values() if posixpath.basename(page.name) == f"{name}s"]
    return next(iter(exact + shortened + singular), None)


def section_text(page: Page, anchor: str) -> str:
    """The Markdown of a section. The error for an unknown one lists the page's main sections."""
    if section := page.section(anchor.lower()):
        return page.text_of(section)
    anchors = ", ".join(section.anchor for section in page.sections if section.level <= 2)
    raise click.UsageError(f'the page {page.name} has no section "{anchor}"; it has: {anchors}')


def search_results(pages: Mapping[str, Page], wanted: str) -> list[str]:
    """One line for each section that contains all words, or else as many of them as any section does."""
    stems = stems_of(wanted)
    found = sorted(matching_sections(pages, stems), reverse=True)
    matches = [match for match in found if match.words == found[0].words]
    if not matches:
        near = difflib.get_close_matches(wanted.partition("#")[0], pages, n=1)
        hint = f'did you mean "{near[0]}"?' if near else "`kubesim manual` lists the pages"
        raise click.UsageError(f'the manual has no page or text "{wanted}"; {hint}')
    part = "" if matches[0].words == len(stems) else "some words of "
    lines = [*definitions(wanted), f'Sections that contain {part}"{wanted}":']
    lines += [f"  kubesim manual {match.reference}" for match in matches[:RESULTS_MAX]]
    if len(matches) > RESULTS_MAX:
        lines.append(f"  and {len(matches) - RESULTS_MAX} more; add a word to narrow the search")
    return lines


def definitions(wanted: str) -> Iterator[str]:
    """The glossary's entry for a term."""
    from kubesim.lessons.glossary import read_glossary

    for terms in read_glossary().values():
        for term, meaning in terms.items():
            if stems_of(term.partition(" (")[0]) == stems_of(wanted):
                yield click.wrap_text(f"{term}: {meaning}") + "\n"


def matching_sections(pages: Mapping[str, Page], stems: list[str]) -> Iterator[Match]:
    """The sections that contain any of the words. It searches the same pages as the site."""
    from kubesim.serve.manual import UNSEARCHED_PAGES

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
                )
