"""Renders the inline Markdown of a lesson for a terminal."""

from __future__ import annotations

import re
from collections.abc import Iterable
from typing import Any

from rich.text import Text

from kubesim.cli.visible import visible

STYLES = {"strong": "bold", "em": "italic", "code": "cyan", "s": "strike", "a": "underline"}
MARKUP = re.compile(r"[\\`*_\[<&~]")


def styled(markdown: str, style: str = "") -> Text:
    """Returns a paragraph with its emphasis and code as styles. Everything else stays text."""
    markdown = " ".join(markdown.split())
    if not MARKUP.search(markdown):
        return Text(visible(markdown), style)
    from kubesim.history.web.markdown import render_inline  # The parser is slow to import.

    return _text_of(render_inline(markdown), style)


def _text_of(nodes: Iterable[Any], style: str) -> Text:
    text = Text(style=style)
    for node in nodes:
        if isinstance(node, str):
            text.append(visible(node))
            continue
        tag, attributes, *children = node
        inner = _text_of(children or [attributes.get("alt", " ")], STYLES.get(tag, ""))
        text.append(inner)
        if tag == "a" and attributes["href"] != inner.plain:
            text.append(visible(f" ({attributes['href']})"))
    return text
