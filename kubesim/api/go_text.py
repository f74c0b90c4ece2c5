"""Formats values like Go's %v and %q, as error messages and kubectl's templates do, and parses integers."""

import re
from typing import Any

GO_TYPES = {dict: "map[string]interface {}", list: "[]interface {}", str: "string", bool: "bool", int: "int64",
            float: "float64", type(None): "<nil>"}  # fmt: skip
ESCAPES = {"\a": r"\a", "\b": r"\b", "\f": r"\f", "\n": r"\n", "\r": r"\r", "\t": r"\t", "\v": r"\v",
           '"': r"\"", "\\": r"\\"}  # fmt: skip
# Go's JSON encoder escapes these characters, for use with `str.translate`.
HTML_ESCAPES = str.maketrans({"<": "\\u003c", ">": "\\u003e", "&": "\\u0026", "\u2028": "\\u2028", "\u2029": "\\u2029"})
INTEGER = re.compile(r"[+-]?[0-9]+")
INT64_DIGITS_MAX = 19


def go_quote(text: str) -> str:
    """Formats a string as Go's %q does."""
    if text.isprintable() and '"' not in text and "\\" not in text:
        return f'"{text}"'
    return f'"{"".join(map(_escape, text))}"'


def _escape(character: str) -> str:
    if character in ESCAPES:
        return ESCAPES[character]
    if character.isprintable():
        return character
    code = ord(character)
    if code < 0x80:
        return f"\\x{code:02x}"
    return f"\\u{code:04x}" if code <= 0xFFFF else f"\\U{code:08x}"


def go_text(value: Any) -> str:
    """Formats a value as Go does, with sorted keys: `{"a": 1, "b": ["x", None]}` → `map[a:1 b:[x <nil>]]`."""
    if isinstance(value, dict):
        return f"map[{' '.join(f'{name}:{go_text(value[name])}' for name in sorted(value))}]"
    if isinstance(value, list):
        return f"[{' '.join(map(go_text, value))}]"
    if value is None:
        return "<nil>"
    if isinstance(value, bool):
        return "true" if value else "false"
    return _float_text(value) if isinstance(value, float) else str(value)


def _float_text(number: float) -> str:
    """Go uses an exponent from one million on. A whole number is exempt, because JSON turns it into an integer."""
    text = str(number).removesuffix(".0")
    if 1e6 <= abs(number) < 1e16 and not number.is_integer():
        digits = sum(map(str.isdigit, text))
        return f"{number:.{digits - 1}e}"
    return text


def json_type(value: Any) -> str:
    """The name that Go's JSON decoder uses for the type of a value."""
    names = {dict: "object", list: "array", str: "string", bool: "bool", int: "number", float: "number"}
    return names.get(type(value), "null")


def go_type(value: Any) -> str:
    """The Go type of a value that was decoded from JSON."""
    return GO_TYPES.get(type(value), "<nil>")


def parse_int64(text: str) -> int:
    """Parses a decimal integer. Raises ValueError with the reason that Go's strconv.ParseInt gives."""
    if not INTEGER.fullmatch(text):
        raise ValueError("invalid syntax")
    if len(text.lstrip("+-0")) > INT64_DIGITS_MAX or not -(2**63) <= int(text) < 2**63:
        raise ValueError("value out of range")
    return int(text)
