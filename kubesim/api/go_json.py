"""Reports JSON syntax errors with the messages of Go's scanner: an unexpected character, or too much nesting.

Upstream: encoding/json/scanner.go, and the limit of 10,000 levels in sigs.k8s.io/json.
"""

import re
from typing import Any

from kubesim.api.go_text import go_quote

TOO_DEEP = "invalid character '[' exceeded max depth"  # Go allows 10,000 levels, we allow fewer.
END = "unexpected end of JSON input"
LITERALS = {"t": "true", "f": "false", "n": "null"}
SPACES = " \t\r\n"
NUMBER_PARTS = (  # Each pattern matches the start of a part. Its group has the digits that must follow.
    (re.compile(r"-?(0|[0-9]*)"), "in numeric literal"),
    (re.compile(r"\.([0-9]*)"), "after decimal point in numeric literal"),
    (re.compile(r"[eE][+-]?([0-9]*)"), "in exponent of numeric literal"),
)
ESCAPES = '"\\/bfnrt'
# Far deeper than any built-in Kubernetes object, and slightly below what all kubesim encoders can handle.
NESTING_MAX = 200


class _SyntaxError(Exception):
    """Unexpected text, or an unexpected end."""


def syntax_error(text: str) -> str:
    """Go's error message for a text; "" if it is valid JSON."""
    text += " "  # Go passes a space to its scanner at the end, so an unfinished token is reported at that space.
    try:
        end = _skip(text, _value(text, _skip(text, 0)))
    except _SyntaxError as error:
        return str(error)
    except RecursionError:
        return TOO_DEEP
    return _unexpected(text, end, "after top-level value") if end < len(text) else ""


def _value(text: str, at: int) -> int:
    """The end of the value that begins at `at`."""
    first = text[at : at + 1]
    if first == "{":
        return _object(text, at + 1)
    if first == "[":
        return _array(text, at + 1)
    if first == '"':
        return _string(text, at + 1)
    if first in LITERALS and first:
        return _literal(text, at, LITERALS[first])
    if first and first in "-0123456789":
        return _number(text, at)
    raise _SyntaxError(_unexpected(text, at, "looking for beginning of value"))


def _object(text: str, at: int) -> int:
    at = _skip(text, at)
    if text[at : at + 1] == "}":
        return at + 1
    while True:
        if text[at : at + 1] != '"':
            raise _SyntaxError(_unexpected(text, at, "looking for beginning of object key string"))
        at = _skip(text, _string(text, at + 1))
        if text[at : at + 1] != ":":
            raise _SyntaxError(_unexpected(text, at, "after object key"))
        at = _skip(text, _value(text, _skip(text, at + 1)))
        if text[at : at + 1] == "}":
            return at + 1
        if text[at : at + 1] != ",":
            raise _SyntaxError(_unexpected(text, at, "after object key:value pair"))
        at = _skip(text, at + 1)


def _array(text: str, at: int) -> int:
    at = _skip(text, at)
    if text[at : at + 1] == "]":
        return at + 1
    while True:
        at = _skip(text, _value(text, at))
        if text[at : at + 1] == "]":
            return at + 1
        if text[at : at + 1] != ",":
            raise _SyntaxError(_unexpected(text, at, "after array element"))
        at = _skip(text, at + 1)


def _string(text: str, at: int) -> int:
    while True:
        char = text[at : at + 1]
        if char == '"':
            return at + 1
        if not char or char < " ":
            raise _SyntaxError(_unexpected(text, at, "in string literal"))
        at += 1
        if char == "\\":
            at = _escape(text, at)


def _escape(text: str, at: int) -> int:
    char = text[at : at + 1]
    if char == "u":
        for index in range(at + 1, at + 5):
            if text[index : index + 1] not in set("0123456789abcdefABCDEF"):
                raise _SyntaxError(_unexpected(text, index, "in \\u hexadecimal character escape"))
        return at + 5
    if not char or char not in ESCAPES:
        raise _SyntaxError(_unexpected(text, at, "in string escape code"))
    return at + 1


def _literal(text: str, at: int, literal: str) -> int:
    for index, wanted in enumerate(literal):
        if text[at + index : at + index + 1] != wanted:
            raise _SyntaxError(_unexpected(text, at + index, f"in literal {literal} (expecting '{wanted}')"))
    return at + len(literal)


def _number(text: str, at: int) -> int:
    for pattern, where in NUMBER_PARTS:
        if match := pattern.match(text, at):
            at = match.end()
            if not match[1]:
                raise _SyntaxError(_unexpected(text, at, where))
    return at


def _skip(text: str, at: int) -> int:
    while text[at : at + 1] and text[at] in SPACES:
        at += 1
    return at


def _unexpected(text: str, at: int, where: str) -> str:
    if at >= len(text):
        return END
    char = chr(text[at].encode(errors="replace")[0])  # Go reports only the first byte of a character.
    quoted = {"'": "'\\''", '"': "'\"'"}.get(char) or f"'{go_quote(char)[1:-1]}'"
    return f"invalid character {quoted} {where}"


def nests_too_deep(value: Any) -> bool:
    """Whether lists and dicts are nested deeper than `NESTING_MAX`."""
    level = [value] if isinstance(value, dict | list) else []
    for _ in range(NESTING_MAX):
        level = [
            child
            for container in level
            for child in (container.values() if isinstance(container, dict) else container)
            if isinstance(child, dict | list)
        ]
        if not level:
            return False
    return bool(level)


def may_nest_too_deep(encoded: bytes) -> bool:
    """Whether the text has enough brackets to nest too deep: a quick check, which is nearly always false."""
    return encoded.count(b"{") + encoded.count(b"[") > NESTING_MAX
