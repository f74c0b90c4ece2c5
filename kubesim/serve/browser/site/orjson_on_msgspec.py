"""The part of orjson that kubesim uses, on msgspec. A site has this file as orjson.py: PyPI has none for Pyodide."""

from __future__ import annotations

from collections.abc import Callable
from json import JSONDecodeError
from typing import Any

import msgspec

OPT_INDENT_2 = 1
OPT_SORT_KEYS = 32
OPT_APPEND_NEWLINE = 1024


def dumps(value: object, default: Callable[[Any], Any] | None = None, option: int | None = None) -> bytes:
    """Encodes compact JSON, unless an option changes the format."""
    if not option:
        return msgspec.json.encode(value, enc_hook=default)
    data = msgspec.json.encode(value, enc_hook=default, order="sorted" if option & OPT_SORT_KEYS else None)
    if option & OPT_INDENT_2:
        data = msgspec.json.format(data, indent=2)
    return data + b"\n" if option & OPT_APPEND_NEWLINE else data


def loads(data: bytes | str) -> Any:
    """Decodes JSON. Raises JSONDecodeError if it is invalid."""
    try:
        return msgspec.json.decode(data)
    except (msgspec.DecodeError, UnicodeError) as error:
        raise JSONDecodeError(str(error), "", 0) from None
