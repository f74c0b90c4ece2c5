"""Renders the inline Markdown of a lesson for a terminal."""

from __future__ import annotations

import re
from functools import cache
from typing import TYPE_CHECKING

from rich.text import Text

from kubesim.cli.visible import visible

if TYPE_CHECKING:
    from markdown_it import MarkdownIt

STYLES = {"strong": "bold", "em": "italic", "code": "cyan", "s": "strike", "a": "underline"}
MARKUP = re.compile(r"[\\`*_\[<&~]")
# An escaped character, code, or bold words.
SIMPLE = re.compile(
    r"\\(?P<escaped>[!-/:-@\[-`{-~])"
    r"|(?<!`)`(?P<code>[^` ][^`]*)`(?!`)"
    r"|(?<!\*)\*\*(?=[^\W_])(?P<strong>[^\\`*_\[<&~]+)(?<=\w)\*\*(?!\*)"
)


def styled(markdown: str, style: str = "") -> Text:
    """Returns a paragraph with its emphasis and code as styles. Everything else stays text."""
    markdown = " ".join(markdown.split())
    if not MARKUP.search(SIMPLE.sub("", markdown)):
        return _styled_simply(markdown, style)
    return _styled_by_parser(markdown, style)


def _styled_simply(markdown: str, style: str) -> Text:
    """Renders a paragraph that has only `SIMPLE` markup. Most have, and the parser is slow to import."""
    text = Text(style=style)
    end = 0
    for found in SIMPLE.finditer(markdown):
        tag = found.lastgroup or ""
        text.append(visible(markdown[end : found.start()]))
        text.append(visible(found[tag]), STYLES.get(tag))
        end = found.end()
    return text.append(visible(markdown[end:]))


def _styled_by_parser(markdown: str, style: str) -> Text:
    text = Text(style=style)
    opened: list[tuple[int, str]] = []  # Where each open element starts, and its address if it is a link.
    for token in _parser().parseInline(markdown)[0].children or ():
        if token.nesting > 0:
            opened.append((len(text), str(token.attrs.get("href", ""))))
        elif token.nesting < 0:
            start, address = opened.pop()
            text.stylize(STYLES.get(token.tag, ""), start)
            text.append(visible(f" ({address})") if address not in ("", text.plain[start:]) else "")
        else:
            text.append(visible(token.content), STYLES.get(token.tag))
    return text


@cache
def _parser() -> MarkdownIt:
    from markdown_it import MarkdownIt  # It is slow to import.

    return MarkdownIt("commonmark", {"html": False}).enable("strikethrough")
