"""Renders the inline Markdown of a lesson for a terminal."""

from functools import cache
from typing import TYPE_CHECKING

from rich.text import Text

from kubesim.cli.visible import visible

if TYPE_CHECKING:
    from markdown_it import MarkdownIt

STYLES = {"strong": "bold", "em": "italic", "code": "cyan", "s": "strike", "a": "underline"}


def styled(markdown: str, style: str = "") -> Text:
    """Returns a paragraph with its emphasis and code as styles. Everything else stays text."""
    text = Text(style=style)
    opened: list[tuple[int, str]] = []  # Where each open element starts, and its address if it is a link.
    for token in _parser().parseInline(" ".join(markdown.split()))[0].children or ():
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
