"""Timestamps and bytes: scalars with a canonical text form that the server stores.

Upstream: k8s.io/apimachinery/pkg/apis/meta/v1/{time,micro_time}.go, and Go's time and encoding/base64.
Left out: Go's zero time (the year 1) does not become null, and bytes cannot be given as a list of numbers.
"""

import binascii
import re
from datetime import UTC, datetime

from kubesim.api.go_text import go_quote

TIME_LAYOUT = "2006-01-02T15:04:05Z07:00"
MICRO_TIME_LAYOUT = "2006-01-02T15:04:05.000000Z07:00"

# A valid date and time of day. February 29 is left to the parser.
_DAY = r"(?:0[1-9]|1[0-2])-(?:0[1-9]|1\d|2[0-8])|(?:0[13-9]|1[0-2])-(?:29|30)|(?:0[13578]|1[02])-31"
_SECOND = rf"[1-9]\d{{3}}-(?:{_DAY})T(?:[01]\d|2[0-3]):[0-5]\d:[0-5]\d"
# Whether a text is already in canonical form.
is_canonical_time = re.compile(rf"{_SECOND}Z", re.ASCII).fullmatch
is_canonical_micro_time = re.compile(rf"{_SECOND}\.\d{{6}}Z", re.ASCII).fullmatch

# The elements of Go's layouts, each with what it accepts.
_UP_TO_SECONDS = (
    ("2006", r"\d{4}"), ("-", "-"), ("01", r"\d\d"), ("-", "-"), ("02", r"\d\d"), ("T", "T"), ("15", r"\d\d?"),
    (":", ":"), ("04", r"\d\d"), (":", ":"), ("05", r"\d\d"),
)  # fmt: skip
_ZONE = ("Z07:00", r"Z|[+-]\d\d:\d\d")
_ELEMENTS = {
    TIME_LAYOUT: (*_UP_TO_SECONDS, ("", r"([.,]\d+)?"), _ZONE),
    # Upstream also rejects a time without decimals. Python's `isoformat` omits them at a whole second, which is rare in
    # real time but common in virtual time, so correct programs would fail.
    MICRO_TIME_LAYOUT: (*_UP_TO_SECONDS, (".000000", r"[.,]\d{6}|(?![.,])"), _ZONE),
}
_BASE64 = frozenset("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/")


def canonical_time(text: str) -> str:
    """RFC 3339 in UTC, with whole seconds. Raises ValueError with Go's message if it is invalid."""
    return _parse(text, TIME_LAYOUT).isoformat(timespec="seconds").replace("+00:00", "Z")


def canonical_micro_time(text: str) -> str:
    """RFC 3339 in UTC with exactly six decimals."""
    return _parse(text, MICRO_TIME_LAYOUT).isoformat(timespec="microseconds").replace("+00:00", "Z")


def canonical_bytes(text: str) -> str:
    """Base64 without line breaks. Raises ValueError with Go's message if it is invalid."""
    position = _base64_error(text)
    if position is not None:
        raise ValueError(f"illegal base64 data at input byte {position}")
    return binascii.b2a_base64(binascii.a2b_base64(text), newline=False).decode()


def is_canonical_bytes(text: object) -> bool:
    """Whether a value is base64 as it is stored."""
    if type(text) is not str:
        return False
    try:
        # The standard decoder is lenient in ways that differ between Python versions: encode again and compare.
        return binascii.b2a_base64(binascii.a2b_base64(text), newline=False).decode() == text
    except ValueError:
        return False


def _parse(text: str, layout: str) -> datetime:
    rest = text
    for element, pattern in _ELEMENTS[layout]:
        match = re.match(pattern, rest, re.ASCII)
        if match is None:
            raise ValueError(
                f'parsing time {go_quote(text)} as "{layout}": cannot parse {go_quote(rest)} as "{element}"'
            )
        rest = rest[match.end() :]
    if rest:
        raise ValueError(f'parsing time "{text}": extra text: "{rest}"')
    padded = re.sub(r"T(\d):", r"T0\1:", text)
    try:
        return datetime.fromisoformat(padded).astimezone(UTC)
    except OverflowError as error:
        raise ValueError(f'parsing time "{text}": year out of range') from error
    except ValueError as error:
        raise ValueError(f'parsing time "{text}": {str(error).split()[0]} out of range') from error


def _base64_error(text: str) -> int | None:
    """The position of the error that Go's decoder reports, or None."""
    letters = [(at, letter) for at, letter in enumerate(text) if letter not in "\r\n"]
    index = 0
    while index < len(letters):
        quantum = letters[index : index + 4]
        for place, (at, letter) in enumerate(quantum):
            if letter in _BASE64:
                continue
            if letter != "=" or place < 2:
                return at
            return _padding_error(letters[index:], place, len(text))
        if len(quantum) < 4:
            return len(text) - len(quantum)
        index += 4
    return None


def _padding_error(letters: list[tuple[int, str]], place: int, length: int) -> int | None:
    """The position of an error from the first `=` on; `place` is its index in its group of four characters."""
    if place == 2:
        if len(letters) < 4:
            return length
        if letters[3][1] != "=":
            return letters[3][0] - 1
    return letters[4][0] if len(letters) > 4 else None
