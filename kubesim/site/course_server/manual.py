"""Renders the manual for `kubesim course open`, as the trees that page/shared/prose.js turns into elements."""

import json
from base64 import b64encode
from collections.abc import Collection, Mapping
from pathlib import Path

import msgspec
from markdown_it.tree import SyntaxTreeNode

from kubesim.scenario.location import library_folder
from kubesim.site.manual import DECISIONS, Page, Target, absent_lessons, read_pages
from kubesim.site.search.index import cached_index, contents_of
from kubesim.web.markdown import PARSER, Node

PICTURE_TYPES = {".png": "image/png", ".gif": "image/gif", ".svg": "image/svg+xml"}


class LocalManual:
    """Every page but the decision records, and the search index."""

    def __init__(self) -> None:
        self._pages = {name: page for name, page in read_pages().items() if not name.startswith(DECISIONS)}
        self._indexed: tuple[list[tuple[str, bytes]], bytes] | None = None  # The steps in order, and their index.

    def get(self, path: str, steps: Mapping[str, Path]) -> bytes | None:
        """`PAGE.json` or `search.json`, for pages that show these steps. It sees a teacher's latest edit."""
        if path == "search.json":
            return self._index(steps)
        page = self._pages.get(path.removesuffix(".json"))
        return PageRenderer(page, self._pages, absent_lessons(steps)).render() if page else None

    def _index(self, steps: Mapping[str, Path]) -> bytes:
        sources = list(contents_of(steps).items())
        if self._indexed is None or self._indexed[0] != sources:
            self._indexed = (sources, msgspec.json.encode(cached_index(self._pages, steps)))
        return self._indexed[1]


class PageRenderer:
    """A link to a file that is neither one of the `pages` nor a lesson, such as source code, becomes plain text."""

    def __init__(self, page: Page, pages: Collection[str], absent_lessons: Collection[str] = ()) -> None:
        self._page = page
        self._pages = pages
        self._absent_lessons = absent_lessons
        self._anchors = {section.line: section.anchor for section in page.sections}

    def render(self) -> bytes:
        """The page's title and its blocks, as JSON."""
        root = SyntaxTreeNode(PARSER.parse(self._page.text))
        title = self._page.sections[0].title
        return json.dumps({"title": title, "blocks": self._children(root)}).encode()

    def _children(self, parent: SyntaxTreeNode) -> list[Node]:
        return [node for child in parent.children for node in self._convert(child) if node]

    def _convert(self, parsed: SyntaxTreeNode) -> list[Node]:
        children = self._children(parsed)
        match parsed.type:
            case "text":
                return [parsed.content]
            case "softbreak":
                return [" "]
            case "code_inline":
                return [["code", {}, parsed.content]]
            case "fence" | "code_block":
                return [["pre", {}, parsed.content.rstrip("\n")]]
            case "heading" if parsed.map:
                return [[parsed.tag, {"id": f"section-{self._anchors[parsed.map[0]]}"}, *children]]
            case "link":
                address = self._address(str(parsed.attrs["href"]), str(parsed.attrs.get("title", "")))
                return [["a", {"href": address}, *children]] if address else children
            case "image" if source := self._picture(str(parsed.attrs["src"])):
                return [["img", {"src": source, "alt": parsed.content}]]
            case _ if parsed.type in ("inline", "image") or parsed.hidden:
                return children
            case _:
                return [[parsed.tag, {}, *children]]

    def _picture(self, source: str) -> str:
        """A picture of the manual as a data URL, the only kind that the page's Content Security Policy allows."""
        path = library_folder("docs") / self._page.target(source).page
        if path.suffix not in PICTURE_TYPES or not path.is_file():
            return ""
        return f"data:{PICTURE_TYPES[path.suffix]};base64,{b64encode(path.read_bytes()).decode()}"

    def _address(self, href: str, title: str) -> str:
        if href.startswith("#"):
            return href
        return self._address_of(self._page.target(href, title))

    def _address_of(self, target: Target) -> str:
        if target.lesson in self._absent_lessons:
            return ""
        if target.page in self._pages:
            return f"?manual={target.page}#{target.anchor}".removesuffix("#")
        return f"?{target.query}" if target.query else target.url
