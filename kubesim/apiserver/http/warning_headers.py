"""Turns the warnings of a request into Warning headers, and limits their size, because clients reject large headers.

Upstream: k8s.io/apiserver/pkg/endpoints/filters/warning.go.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator

TOTAL_CHARACTERS_MAX = 4096
TRUNCATED_CHARACTERS_MAX = 256


def warning_headers(warnings: Iterable[str]) -> Iterator[str]:
    """The value of each header. If the warnings are too long in total, each is truncated and the last are dropped."""
    texts = list(dict.fromkeys(warnings))
    if sum(map(len, texts)) > TOTAL_CHARACTERS_MAX:
        texts = [text[:TRUNCATED_CHARACTERS_MAX] for text in texts]
    written = 0
    for text in texts:
        if written >= TOTAL_CHARACTERS_MAX:
            return
        written += len(text)
        clean = "".join(" " if ord(c) < 32 or ord(c) == 127 else c for c in text)
        escaped = clean.replace("\\", "\\\\").replace('"', '\\"')
        yield f'299 - "{escaped}"'
