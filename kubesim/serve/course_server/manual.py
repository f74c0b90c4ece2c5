"""Renders the manual for `kubesim course open`, as the trees that page/shared/prose.js turns into elements."""

from __future__ import annotations

import json
from collections.abc import Collection, Iterator
from urllib.parse import unquote

from markdown_it.tree import SyntaxTreeNode

from kubesim.serve.manual import DECISIONS, Page, read_pages
from kubesim.serve.manual_search import Match, definitions, search
from kubesim.web.markdown import PARSER, Node, render_inline

SEARCH = "search/"


class LocalManual:
    """Every page but the decision records, and the results of a search as another page."""

    def __init__(self) -> None:
        self._pages = {name: page for name, page in read_pages().items() if not name.startswith(DECISIONS)}

    def get(self, path: str) -> bytes | None:
        """The JSON for `PAGE.json` or `search/WORDS.json`, which web/page/site/manual.js requests."""
        name = path.removesuffix(".json")
        if name.startswith(SEARCH):
            wanted = unquote(name.removeprefix(SEARCH))
            return json.dumps({"title": f"Search: {wanted}", "blocks": list(self._results(wanted))}).encode()
        page = self._pages.get(name)
        return PageRenderer(page, self._pages).render() if page else None

    def _results(self, wanted: str) -> Iterator[Node]:
        yield ["h1", {}, "Search results"]
        for definition in definitions(wanted):
            yield ["p", {}, *render_inline(definition)]
        results = search(self._pages, wanted)
        if results is None:
            yield ["p", {}, f'The manual has no text "{wanted}".']
            return
        yield ["p", {}, results.heading]
        yield ["ul", {}, *map(_list_item, results.matches)]
        if results.remark:
            yield ["p", {}, f"… {results.remark}."]


def _list_item(match: Match) -> Node:
    place = "" if match.title == match.page_title else f" · {match.page_title}"
    return ["li", {}, ["a", {"href": f"?manual={match.reference}"}, match.title], place]


class PageRenderer:
    """A link to a file that is neither one of the `pages` nor a lesson, such as source code, becomes plain text."""

    def __init__(self, page: Page, pages: Collection[str]) -> None:
        self._page = page
        self._pages = pages
        self._anchors = {section.line: section.anchor for section in page.sections}

    def render(self) -> bytes:
        """The page's title and blocks, as JSON."""
        root = SyntaxTreeNode(PARSER.parse(self._page.text))
        return json.dumps({"title": self._page.sections[0].title, "blocks": self._children(root)}).encode()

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
            case _ if parsed.type in ("inline", "image") or parsed.hidden:
                return children
            case _:
                return [[parsed.tag, {}, *children]]

    def _address(self, href: str, title: str) -> str:
        if href.startswith("#"):
            return href
        target = self._page.target(href, title)
        if target.page in self._pages:
            return f"?manual={target.page}#{target.anchor}".removesuffix("#")
        return f"?{target.query}" if target.query else target.url
