"""Reads the pages, sections and links of the manual, from docs/ or from its copy in the wheel.

The static site, the course server and `kubesim manual` all show these pages.
"""

import posixpath
import re
from collections import Counter
from collections.abc import Iterable, Mapping
from functools import cached_property
from itertools import pairwise
from pathlib import Path
from typing import NamedTuple

from markdown_it.token import Token

from kubesim.scenario.library import NUMBER, library
from kubesim.scenario.location import library_folder
from kubesim.web.markdown import PARSER, SAFE_LINK

CONTENTS = "README"
DECISIONS = "adr/"
COMMENT = re.compile(r"^<!--.*?-->$\n?", re.DOTALL | re.MULTILINE)
LESSON = re.compile(r"\.\./scenarios/([^/]+)(?:/lesson)?")
LESSON_LIST = "../scenarios/README"
# The title of a link to a lesson that the static site shows as a live figure.
FIGURE = re.compile(r"figure: (?:stop (\d+)|lesson)")


class Section(NamedTuple):
    """A heading, and the index of its line. The anchor is the one that GitHub generates."""

    title: str
    anchor: str
    level: int
    line: int


class Target(NamedTuple):
    """Where a link leads."""

    url: str = ""  # On another site.
    page: str = ""
    anchor: str = ""
    query: str = ""  # Of the browser version.
    lesson: str = ""
    stop: int = 0
    file: str = ""  # Outside the manual, such as source code. Only a checkout has it.


class Page:
    """A page, whose name is its path in the manual without `.md`."""

    def __init__(self, name: str, text: str) -> None:
        self.name = name
        self.text = COMMENT.sub("", text)

    @cached_property
    def sections(self) -> list[Section]:
        """All headings. The first is the page's title."""
        sections = []
        seen = Counter[str]()
        for opening, inline in pairwise(PARSER.parse(self.text)):
            if opening.type == "heading_open" and opening.map:
                title = plain_text(inline.children or ())
                slug = re.sub(r"[^\w -]", "", title.lower()).replace(" ", "-")
                anchor = f"{slug}-{seen[slug]}" if seen[slug] else slug
                seen[slug] += 1
                sections.append(Section(title, anchor, int(opening.tag[1]), opening.map[0]))
        return sections

    def section(self, anchor: str) -> Section | None:
        """The section with this anchor."""
        return next((section for section in self.sections if section.anchor == anchor), None)

    def text_of(self, section: Section, *, subsections: bool = True) -> str:
        """The Markdown of a section, with its heading."""
        later = [other for other in self.sections if other.line > section.line]
        end = next((other.line for other in later if other.level <= section.level or not subsections), None)
        return "\n".join(self.text.split("\n")[section.line : end]).rstrip() + "\n"

    def target(self, href: str, title: str = "") -> Target:
        """Resolves a link on this page, without checking that its target exists."""
        if SAFE_LINK.match(href):
            return Target(url=href)
        path, _, anchor = href.partition("#")
        if not path:
            return Target(page=self.name, anchor=anchor)
        path = posixpath.normpath(posixpath.join(posixpath.dirname(self.name), path))
        name = path.removesuffix(".md")
        if name == LESSON_LIST:
            return Target(query="course")
        if found := LESSON.fullmatch(name):
            lesson = NUMBER.sub("", found[1])
            figure = FIGURE.fullmatch(title)
            stop = int(figure[1] or 0) if figure else 0
            return Target(query=f"lesson={lesson}" + (f"&stop={stop}" if stop else ""), lesson=lesson, stop=stop)
        return Target(file=path) if name.startswith("../") else Target(page=name, anchor=anchor)


def read_pages(directory: Path | None = None) -> dict[str, Page]:
    """Every page by its name."""
    directory = directory or library_folder("docs")
    paths = {path.relative_to(directory).with_suffix("").as_posix(): path for path in sorted(directory.rglob("*.md"))}
    return {name: Page(name, path.read_text("utf-8")) for name, path in paths.items()}


def absent_lessons(steps: Mapping[str, Path]) -> set[str]:
    """The built-in lessons that a site with these steps lacks. Its manual does not link to them."""
    return {name for name, path in library().items() if steps.get(f"lesson/{name}") != path}


def table_of_contents(contents: Page) -> dict[str, dict[str, str]]:
    """Heading → page → label, from the links in the first column of the table below each heading of the contents."""
    tokens = PARSER.parse(contents.text)
    parts: dict[str, dict[str, str]] = {}
    listed: dict[str, str] = {}
    for before, opening, inline in zip(tokens, tokens[1:], tokens[2:], strict=False):
        children = inline.children or []
        if opening.type == "heading_open" and opening.tag == "h2":
            listed = parts[plain_text(children)] = {}
        elif (before.type, opening.type) == ("tr_open", "td_open"):
            targets = [contents.target(str(link.attrs["href"])) for link in children if link.type == "link_open"]
            listed |= {target.page: plain_text(children) for target in targets if target.page}
    return parts


def plain_text(tokens: Iterable[Token]) -> str:
    """The text of a heading or a table cell, without its markup."""
    return "".join(token.content for token in tokens if token.type in ("text", "code_inline"))
