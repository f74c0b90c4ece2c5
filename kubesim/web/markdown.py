"""Renders Markdown (CommonMark with tables) as a tree of elements, which page/shared/prose.js turns into DOM nodes.

A node is a string or `[tag, attributes, *children]`. No markup is ever parsed in the browser, so raw HTML stays text
and a page needs no sanitizer. Links lead only to http, https and mailto URLs, and only embedded images are shown: a
page loads nothing from other servers.
"""

import re
from collections.abc import Iterable
from functools import lru_cache
from itertools import pairwise
from typing import TYPE_CHECKING, Any

from markdown_it import MarkdownIt
from markdown_it.tree import SyntaxTreeNode

if TYPE_CHECKING:
    from kubesim.api.stored import Object

Node = str | list[Any]

PARSER = MarkdownIt("commonmark", {"html": False}).enable(["table", "strikethrough"])
SAFE_LINK = re.compile(r"https?://|mailto:", re.IGNORECASE)
SHELL_LANGUAGES = ("sh", "bash", "shell")
COMMAND_PREFIXES = ("kubectl ", "kubesim ")  # They identify an indented block as commands.
OBSERVATION = ["strong", {}, "Watch:"]  # It begins a paragraph that describes the result of the commands above it.


@lru_cache(maxsize=64)  # A page requests its exercise every second.
def render(text: str) -> list[Node]:
    """The blocks of a document. The result is shared, and must not be changed."""
    blocks = _nodes(SyntaxTreeNode(PARSER.parse(text.removeprefix("\ufeff"))).children)
    return blocks[:1] + [_fold_observation(previous, block) for previous, block in pairwise(blocks)]


def render_inline(text: str) -> list[Node]:
    """A sentence, with code spans, emphasis and links."""
    return _nodes(SyntaxTreeNode(PARSER.parseInline(text)).children)


def render_question(question: Object) -> Object:
    """Adds to the result of `Question.as_data`, and to each of its choices, the rendered texts as `prose`."""
    choices = [choice | _prose(choice, "text", "say") for choice in question.get("choices", ())]
    return question | _prose(question, "question", "answer") | {"choices": choices}


def render_line(line: Object) -> Object:
    """Adds `prose` to a narrated line that an author wrote. Other lines are plain text."""
    if "ask" in line:
        return line | {"prose": render_inline(line["text"]), "ask": render_question(line["ask"])}
    return line | {"prose": render_inline(line["text"])} if line["style"] == "say" else line


def render_overview(overview: Object) -> Object:
    """Adds `prose` to the library's overview: its glossary definitions and descriptions, keyed by their text."""
    texts = [definition for terms in overview["glossary"].values() for definition in terms.values()]
    texts += [part["about"] for course in overview["courses"] for part in (course, *course["chapters"])]
    texts += [text for course in overview["courses"] for text in (*course["assumes"], *course["outcomes"])]
    return overview | {"prose": {text: render_inline(text) for text in texts}}


def _fold_observation(previous: Node, block: Node) -> Node:
    """Folds the result of a command, so that a student can predict it. Running the command unfolds it."""
    if previous[:2] != ["pre", {"isCommand": True}] or block[:3] != ["p", {}, OBSERVATION]:
        return block
    return ["details", {"class": "observation"}, ["summary", {}, "What to watch"], ["p", {}, *block[3:]]]


def _prose(fields: Object, *names: str) -> Object:
    return {"prose": {name: render_inline(fields.get(name, "")) for name in names}}


def _nodes(parsed: Iterable[SyntaxTreeNode]) -> list[Node]:
    return [node for each in parsed for node in _convert(each) if node]


def _convert(parsed: SyntaxTreeNode) -> list[Node]:
    children = _nodes(parsed.children)
    if parsed.type == "inline" or parsed.hidden:  # The paragraphs of a tight list are hidden.
        return children
    if parsed.type == "link":
        return _link(str(parsed.attrs["href"]), children)
    if parsed.type == "image":
        source = str(parsed.attrs["src"])
        if source.startswith("data:image/"):
            return [["img", {"src": source, "alt": parsed.content}]]
        return _link(source, children or [source])
    return [_element(parsed, children)]


def _element(parsed: SyntaxTreeNode, children: list[Node]) -> Node:
    match parsed.type:
        case "text":
            return parsed.content
        case "softbreak":
            return " "
        case "code_inline":
            return ["code", {}, parsed.content]
        case "fence" | "code_block":
            return _listing(parsed)
        case "heading":
            return ["h4", {}, *children]  # The page has the headings above this level.
        case _:
            return [parsed.tag, {"start": parsed.attrs["start"]} if "start" in parsed.attrs else {}, *children]


def _link(address: str, children: list[Node]) -> list[Node]:
    if not SAFE_LINK.match(address):
        return children
    return [["a", {"href": address, "target": "_blank", "rel": "noreferrer"}, *children]]


def _listing(parsed: SyntaxTreeNode) -> Node:
    """A code block. `isCommand` marks those that a page with a terminal can run."""
    code = parsed.content.rstrip("\n")
    if parsed.type == "fence":
        is_command = parsed.info.strip().partition(" ")[0] in SHELL_LANGUAGES
    else:
        is_command = code.startswith(COMMAND_PREFIXES)
    return ["pre", {"isCommand": is_command}, code]
