"""Encodes and decodes untyped JSON, on msgspec.

Hashes, and therefore the names of Pods, depend on these bytes, as do traces and stored files. For a typed struct, use
msgspec directly. Invalid UTF-8 and unpaired surrogates are rejected, where Go replaces them with U+FFFD.
"""

import json
import re
from collections.abc import Callable
from json import JSONDecodeError
from typing import Any

import msgspec

__all__ = ["JSONDecodeError", "dumps", "loads"]

# With all digits replaced by 0, a substring search finds the rare numbers that need a second look. A regular
# expression would take longer than the encoding.
SHAPES = bytes.maketrans(b"123456789]}", b"000000000,,")
LONG_INTEGER = b"0" * 19
STRING_OR_EXPONENT = re.compile(rb'("[^"\\]*(?:\\.[^"\\]*)*")|e(?=\d)')


def dumps(
    value: object, *, sort_keys: bool = False, indent: bool = False, default: Callable[[Any], object] | None = None
) -> bytes:
    """Encodes a value as UTF-8. `default` converts a value of an unsupported type. NaN and infinity become null."""
    if sort_keys or default:
        hook = _to_builtin if default is None else lambda unsupported: _to_builtin(unsupported, default)
        encoded = msgspec.json.encode(value, enc_hook=hook, order="deterministic" if sort_keys else None)
    else:
        encoded = _encode(value)
    shape = encoded.translate(SHAPES) + b","
    if b"0e00," in shape or b"0e000," in shape:
        encoded = STRING_OR_EXPONENT.sub(lambda found: found[1] or b"e+", encoded)  # 1e+21 as in Go, not 1e21.
    return msgspec.json.format(encoded, indent=2) if indent else encoded


def loads(text: bytes | bytearray | str) -> Any:
    """Decodes a document, or raises `JSONDecodeError`. As in Go, an integer beyond 64 bits becomes a float."""
    try:
        encoded = text.encode() if isinstance(text, str) else text
        value = _decode(encoded)
        if LONG_INTEGER in encoded.translate(SHAPES):
            return json.loads(encoded, parse_int=_parse_integer)
    except RecursionError:
        raise JSONDecodeError("exceeded max depth", "", 0) from None
    except (msgspec.DecodeError, UnicodeError, OverflowError) as error:
        raise _locate(error, text) from None
    return value


def _to_builtin(value: object, default: Callable[[Any], object] | None = None) -> object:
    """Converts subclasses of str and int, which msgspec rejects."""
    if isinstance(value, str):
        return str.__str__(value)
    if isinstance(value, int):
        return int(value)
    if default is None:
        raise TypeError(f"Type is not JSON serializable: {type(value).__name__}")
    return default(value)


def _parse_integer(digits: str) -> int | float:
    number = int(digits)
    return number if -(2**63) <= number < 2**64 else float(number)


def _locate(error: Exception, text: bytes | bytearray | str) -> JSONDecodeError:
    """The error with a line and a column. msgspec has only a byte offset, in its message."""
    encoded = text.encode(errors="replace") if isinstance(text, str) else text
    message, _, offset = str(error).removeprefix("JSON is malformed: ").partition(" (byte ")
    before = encoded[: int(offset.rstrip(")")) if offset else None].decode(errors="replace")
    return JSONDecodeError(message, before, len(before))


_encode = msgspec.json.Encoder(enc_hook=_to_builtin).encode
_decode = msgspec.json.Decoder().decode
