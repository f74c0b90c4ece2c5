"""Decodes a student's file, as an editor or PowerShell has saved it."""

import re
import unicodedata

NOT_TEXT = "not plain text in a supported encoding; use UTF-8"
# The colors of saved terminal output, soft hyphens and zero-width characters.
INVISIBLE = re.compile("\x1b\\[[0-9;]*[mK]|[\u00ad\u200b\u2060\ufeff]")
TYPOGRAPHY = str.maketrans({"\u2010": "-", "\u2013": "-", "\u2212": "-", "\u2018": "'", "\u2019": "'"})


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


def normalized(text: str) -> str:
    """One form for texts that look the same, such as a composed and a decomposed é."""
    return unicodedata.normalize("NFKC", INVISIBLE.sub("", text)).translate(TYPOGRAPHY)
