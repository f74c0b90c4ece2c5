"""Decodes a student's file, as an editor or PowerShell has saved it."""

from __future__ import annotations

import re

NOT_TEXT = "not plain text in a supported encoding; use UTF-8"


def decode_text(content: bytes) -> str:
    """The text, normalized by `with_line_feeds`. Raises UnicodeError if the content is not text."""
    from ftfy import guess_bytes  # It is slow to import, and the browser version does not have it.

    text, _ = guess_bytes(content)
    if "\0" in text:
        raise UnicodeError(NOT_TEXT)
    return with_line_feeds(text)


def with_line_feeds(text: str) -> str:
    """Normalizes the line endings, and removes the byte-order mark."""
    return re.sub("\r\n?", "\n", text.removeprefix("\ufeff"))
