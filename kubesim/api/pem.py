"""Decodes and encodes PEM files, the text format of certificates, certificate requests and keys.

Upstream: encoding/pem of Go.
"""

import re
from base64 import b64decode, b64encode
from contextlib import suppress
from typing import NamedTuple

BLOCK = re.compile(
    rb"^-----BEGIN ([A-Z0-9 ]+)-----[ \t\r]*\n((?:.*:.*\n|\n)*+)([A-Za-z0-9+/=\s]*)^-----END \1-----", re.MULTILINE
)
LINE_LENGTH = 64


class PemBlock(NamedTuple):
    """One block of a PEM file. `type` is the text after BEGIN, such as CERTIFICATE."""

    type: str
    content: bytes
    has_headers: bool = False


def pem_blocks(pem: bytes) -> list[PemBlock]:
    """The blocks of a file. Malformed blocks and any other text are skipped."""
    blocks = []
    for match in BLOCK.finditer(pem):
        with suppress(ValueError):
            blocks.append(PemBlock(match[1].decode(), b64decode(match[3]), b":" in match[2]))
    return blocks


def pem_encode(type_: str, content: bytes) -> bytes:
    """One block, without headers."""
    text = b64encode(content).decode()
    lines = (text[start : start + LINE_LENGTH] for start in range(0, len(text), LINE_LENGTH))
    return "\n".join((f"-----BEGIN {type_}-----", *lines, f"-----END {type_}-----\n")).encode()
