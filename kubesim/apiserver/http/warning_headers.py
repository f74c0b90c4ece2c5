"""Turns the warnings of a request into Warning headers, and limits their size, because clients reject large headers.

Upstream: k8s.io/apiserver/pkg/endpoints/filters/warning.go.
"""

import re
from collections.abc import Iterable, Iterator

TOTAL_CHARACTERS_MAX = 4096
TRUNCATED_CHARACTERS_MAX = 256
CONTROL_CHARACTER = re.compile(r"[\x00-\x1f\x7f-\x9f]")


def warning_headers(warnings: Iterable[str]) -> Iterator[str]:
    """The value of each header. If the warnings are too long in total, each is truncated and the last are dropped."""
    texts = [text for text in dict.fromkeys(warnings) if text and not CONTROL_CHARACTER.search(text)]
    if sum(map(len, texts)) > TOTAL_CHARACTERS_MAX:
        texts = [text[:TRUNCATED_CHARACTERS_MAX] for text in texts]
    written = 0
    for text in texts:
        if written >= TOTAL_CHARACTERS_MAX:
            return
        written += len(text)
        escaped = text.replace("\\", "\\\\").replace('"', '\\"')
        yield f'299 - "{escaped}"'
