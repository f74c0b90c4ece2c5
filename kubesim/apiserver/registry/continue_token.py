"""The `continue` token of a paginated list: the list's revision and the key at which the next page starts.

A token is base64-encoded JSON that clients treat as opaque. Errors for malformed tokens are those of Go's decoders.

Left out: the check for path traversal in the key, since keys here have no prefix.
Upstream: k8s.io/apiserver/pkg/storage/continue.go.
"""

import base64
import re

from kubesim.api import json_codec

VERSION = "meta.k8s.io/v1"
INVALID = "continue key is not valid"
BASE64_ALPHABET = re.compile(r"[A-Za-z0-9_-]*")
BASE64_GROUP_LENGTH = 4  # Four characters encode three bytes; a single trailing character is invalid.
# By first letter.
JSON_LITERALS = {"t": "true", "f": "false", "n": "null"}


def encode_continue(version: int, start: str) -> str:
    """Encodes a token that continues the list at revision `version` from the key `start`."""
    text = json_codec.dumps({"v": VERSION, "rv": version, "start": start})
    return base64.urlsafe_b64encode(text).decode().rstrip("=")


def decode_continue(token: str) -> tuple[int, str]:
    """Returns a token's revision and start key. Raises ValueError if the token is malformed."""
    good = BASE64_ALPHABET.match(token)
    length = good.end() if good else 0
    if length < len(token) or length % BASE64_GROUP_LENGTH == 1:
        at = length if length < len(token) else length - 1
        raise ValueError(f"{INVALID}: illegal base64 data at input byte {at}")
    data = base64.urlsafe_b64decode(token + "=" * (-length % BASE64_GROUP_LENGTH))
    try:
        found = json_codec.loads(data)
    except json_codec.JSONDecodeError:
        raise ValueError(f"{INVALID}: {_json_error(data)}") from None
    encoding = found.get("v", "") if isinstance(found, dict) else ""
    if encoding != VERSION:
        raise ValueError(f"{INVALID}: server does not recognize this encoded version {encoding}")
    version = found.get("rv")
    start = found.get("start")
    if not isinstance(version, int) or version == 0:
        raise ValueError(f"{INVALID}: incorrect encoded start resourceVersion (version {VERSION})")
    if not isinstance(start, str) or not start:
        raise ValueError(f"{INVALID}: encoded start key empty (version {VERSION})")
    return version, start


def _json_error(data: bytes) -> str:
    """Returns the error message of Go's encoding/json for invalid JSON."""
    text = data.decode("latin-1").lstrip(" \t\r\n")
    if not text:
        return "unexpected end of JSON input"
    first = text[0]
    word = JSON_LITERALS.get(first, "")
    for index in range(1, len(word)):
        if index >= len(text):
            return "unexpected end of JSON input"
        if text[index] != word[index]:
            return f"invalid character {_quote_character(text[index])} in literal {word} (expecting '{word[index]}')"
    if first in '{["-0123456789':
        return "unexpected end of JSON input"
    return f"invalid character {_quote_character(first)} looking for beginning of value"


def _quote_character(character: str) -> str:
    if character in "'\"":
        return {"'": "'\\''", '"': "'\"'"}[character]
    if character.isprintable():
        return f"'{character}'"
    return f"'\\x{ord(character):02x}'" if character.isascii() else f"'\\u{ord(character):04x}'"
