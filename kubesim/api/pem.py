"""Decodes PEM files, the text format of certificates, certificate requests and keys.

Upstream: encoding/pem of Go.
"""

from __future__ import annotations

import re
from base64 import b64decode
from contextlib import suppress
from typing import NamedTuple

BLOCK = re.compile(
    rb"^-----BEGIN ([A-Z0-9 ]+)-----[ \t\r]*\n(?:.*:.*\n|\n)*+([A-Za-z0-9+/=\s]*)^-----END \1-----", re.MULTILINE
)


class PemBlock(NamedTuple):
    """One block of a PEM file. `type` is the text after BEGIN, such as CERTIFICATE."""

    type: str
    content: bytes


def pem_blocks(pem: bytes) -> list[PemBlock]:
    """The blocks of a file. Malformed blocks and any other text are skipped."""
    blocks = []
    for match in BLOCK.finditer(pem):
        with suppress(ValueError):
            blocks.append(PemBlock(match[1].decode(), b64decode(match[2])))
    return blocks
