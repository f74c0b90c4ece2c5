"""Renders the pages of docs/ for the site, as the trees that page/prose.js turns into elements."""

from __future__ import annotations

import json
import posixpath
import re
from collections.abc import Collection

from markdown_it.tree import SyntaxTreeNode

from kubesim.history.web.markdown import PARSER, SAFE_LINK, Node
from kubesim.lessons.scenario.library import library_folder
from kubesim.serve.pinned_packages import Files

COMMENT = re.compile(r"^<!--.*?-->$", re.DOTALL | re.MULTILINE)
LESSON_LIST = "../scenarios/README"


def manual_files() -> Files:
    """Every page of the manual and of its reference, by its path in the site."""
    folder = library_folder("docs")
    paths = sorted([*folder.glob("*.md"), *folder.glob("reference/*.md")])
    texts = {path.relative_to(folder).with_suffix("").as_posix(): path.read_text("utf-8") for path in paths}
    return {f"manual/{name}.json": ManualPage(name, texts).render(text) for name, text in texts.items()}


class ManualPage:
    """The page `name`. A link to a file that is not one of the `pages`, such as source code, becomes plain text."""

    def __init__(self, name: str, pages: Collection[str]) -> None:
        self._name = name
        self._pages = pages

    def render(self, text: str) -> bytes:
        """The page's title and blocks, as JSON."""
        root = SyntaxTreeNode(PARSER.parse(COMMENT.sub("", text)))
        return json.dumps({"title": plain_text(root.children[0]), "blocks": self._children(root)}).encode()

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
            case "heading":
                anchor = re.sub(r"[^\w -]", "", plain_text(parsed).lower()).replace(" ", "-")
                return [[parsed.tag, {"id": f"section-{anchor}"}, *children]]
            case "link":
                address = self._address(str(parsed.attrs["href"]))
                return [["a", {"href": address}, *children]] if address else children
            case _ if parsed.type in ("inline", "image") or parsed.hidden:
                return children
            case _:
                return [[parsed.tag, {}, *children]]

    def _address(self, target: str) -> str:
        if SAFE_LINK.match(target) or target.startswith("#"):
            return target
        path, separator, anchor = target.partition("#")
        name = posixpath.normpath(posixpath.join(posixpath.dirname(self._name), path)).removesuffix(".md")
        if name == LESSON_LIST:
            return "?course"
        return f"?manual={name}{separator}{anchor}" if name in self._pages else ""


def plain_text(parsed: SyntaxTreeNode) -> str:
    """The text of a heading, without its markup."""
    return "".join(node.content for node in parsed.walk() if node.type in ("text", "code_inline"))
