"""Converts the pages of the manual into Zensical's input, and checks their links and figures.

The pages are CommonMark. Zensical's dialect reads nested lists and table cells differently, so it gets only headings
and code blocks as Markdown, and the other blocks as HTML.
"""

import posixpath
from collections.abc import Collection, Iterator, Mapping
from html import escape
from pathlib import Path

from markdown_it.token import Token
from markdown_it.tree import SyntaxTreeNode

from kubesim.scenario import load_scenario
from kubesim.scenario.library import library
from kubesim.site.manual import CONTENTS, FIGURE, Page, Target, plain_text
from kubesim.web.markdown import PARSER


class PageSource:
    """One of the `pages` in the directory `docs`. Converting it fills `problems`."""

    def __init__(self, page: Page, pages: Mapping[str, Page], docs: Path, absent_lessons: Collection[str]) -> None:
        self._page = page
        self._pages = pages
        self._docs = docs
        self._absent_lessons = absent_lessons
        self.problems: list[str] = []

    def markdown(self) -> str:
        """The page as Zensical reads it."""
        blocks = [self._block(node) for node in SyntaxTreeNode(PARSER.parse(self._page.text)).children]
        return "\n\n".join(blocks) + "\n"

    def _block(self, node: SyntaxTreeNode) -> str:
        tokens = node.to_tokens()
        if node.type == "fence":
            return f"{node.markup}{node.info.partition(' ')[0]}\n{node.content}{node.markup}"
        if node.type == "code_block":
            return f"```\n{node.content}```"
        if node.type == "heading" and node.map:
            section = next(each for each in self._page.sections if each.line == node.map[0])
            return f"{'#' * section.level} {self._html(tokens[1:-1])} {{#{section.anchor}}}"
        if node.type == "paragraph" and len(parts := node.children[0].children) == 1 and is_figure(parts[0].attrs):
            return self._figure(parts[0])
        if node.type == "table":
            tokens[0].attrs["tabindex"] = 0  # So that the keyboard can scroll a wide one.
        return self._html(tokens)

    def _html(self, tokens: list[Token]) -> str:
        for token in tokens:
            if token.children:
                token.children = list(self._with_site_links(token.children))
        html: str = PARSER.renderer.render(tokens, PARSER.options, {})
        return html.strip()

    def _with_site_links(self, tokens: list[Token]) -> Iterator[Token]:
        """Rewrites each link's address, or keeps only its text if the site does not have the target."""
        address = ""
        for token in tokens:
            if token.type == "image":
                self._address(self._page.target(str(token.attrs["src"])))
            if token.type == "link_open":
                if is_figure(token.attrs):
                    self._report(f"the figure {token.attrs['href']} is not a separate paragraph")
                address = self._address(self._page.target(str(token.attrs["href"])))
                token.attrs["href"] = address
            if address or token.type not in ("link_open", "link_close"):
                yield token

    def _figure(self, link: SyntaxTreeNode) -> str:
        title = str(link.attrs["title"])
        target = self._page.target(str(link.attrs["href"]), title)
        caption = escape(plain_text(link.to_tokens()))
        if target.lesson in self._absent_lessons:
            return f"<p>{caption} (<code>kubesim run {target.lesson}</code>)</p>"
        if not (target.lesson and FIGURE.fullmatch(title)):
            self._report('a figure is a link to a lesson.md with the title "figure: stop N" or "figure: lesson"')
        elif target.lesson in library() and title != "figure: lesson":
            steps = load_scenario(library()[target.lesson]).scenario.spec.steps
            if not 1 <= target.stop <= sum(len(step.stops or ()) for step in steps):
                self._report(f"the lesson {target.lesson} has no stop {target.stop}")
        address = self._address(target)
        source = f"{address}&embed=stop" if target.stop else f"{address}&embed"
        return (
            f'<figure class="live"><iframe src="{escape(source)}" title="{caption}" loading="lazy"></iframe>'
            f'<figcaption><a href="{escape(address)}">{caption}</a></figcaption></figure>'
        )

    def _address(self, target: Target) -> str:
        if target.lesson in self._absent_lessons:
            return ""
        if target.lesson and target.lesson not in library():
            self._report(f"there is no lesson {target.lesson}")
        is_checkout = (self._docs.parent / "pyproject.toml").is_file()
        if target.file and is_checkout and not (self._docs / target.file).exists():
            self._report(f"there is no file {target.file}")
        if target.query:
            return f"{'../' * (self._page.name.count('/') + 1)}?{target.query}"
        if not target.page:
            return target.url
        path = target.page
        if target.page in self._pages:
            path = html_path(target.page)
            if target.anchor and not self._pages[target.page].section(target.anchor):
                self._report(f"{target.page}.md has no section #{target.anchor}")
        elif not (self._docs / target.page).is_file():
            self._report(f"there is no page or image {target.page}")
        relative = posixpath.relpath(f"/{path}", f"/{posixpath.dirname(self._page.name)}")
        return f"{relative}#{target.anchor}".removesuffix("#")

    def _report(self, problem: str) -> None:
        self.problems.append(f"{self._page.name}.md: {problem}")


def is_figure(attributes: Mapping[str, object]) -> bool:
    """Whether a link's title asks for a live figure."""
    return str(attributes.get("title", "")).startswith("figure")


def html_path(name: str) -> str:
    """The file that Zensical writes for a page."""
    directory, stem = posixpath.split(name)
    return posixpath.join(directory, "index.html" if stem == CONTENTS else f"{stem}.html")
