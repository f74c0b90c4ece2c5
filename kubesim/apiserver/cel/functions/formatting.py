"""The format function: `'%s has %d'.format([name, count])`. Upstream: cel-go ext/formatting.go."""

import math
import re
from collections.abc import Mapping, Sequence
from typing import Any

from kubesim.api.go_text import go_quote
from kubesim.apiserver.cel.errors import EvaluationError
from kubesim.apiserver.cel.functions.conversions import to_bytes, to_string
from kubesim.apiserver.cel.types import DYN, STRING, Type
from kubesim.apiserver.cel.values import ORDERED_TYPES, type_of

_CLAUSE = re.compile(r"%%|%(?:\.([0-9]{1,4}))?(.?)", re.DOTALL)
_PRECISION_DEFAULT = 6
_PRINTABLE = (*ORDERED_TYPES, "list", "map", "type", "null_type")
_HEX = (("int", "uint", "string", "bytes"), "only integers, byte buffers, and strings can be formatted as hex")
# The types that each verb accepts, and its error for any other.
_VERBS: dict[str, tuple[tuple[str, ...], str]] = {
    "s": (
        _PRINTABLE,
        "string clause can only be used on strings, bools, bytes, ints, doubles, maps, lists, types, durations, "
        "and timestamps",
    ),
    "d": (("int", "uint"), "decimal clause can only be used on integers"),
    "f": (("double", "string"), "fixed-point clause can only be used on doubles"),
    "e": (("double", "string"), "scientific clause can only be used on doubles"),
    "b": (("int", "uint", "bool"), "only integers and bools can be formatted as binary"),
    "o": (("int", "uint"), "octal clause can only be used on integers"),
    "x": _HEX,
    "X": _HEX,
}
_SUPERSCRIPTS = str.maketrans("-0123456789", "⁻⁰¹²³⁴⁵⁶⁷⁸⁹", "+")


def format_text(template: str, arguments: Sequence[Any]) -> str:
    """The template with its clauses filled in."""
    parse_clauses(template, len(arguments))
    values = iter(arguments)

    def fill(clause: re.Match[str]) -> str:
        if clause[0] == "%%":
            return "%"
        return _format_value(clause[2], next(values), int(clause[1] or _PRECISION_DEFAULT))

    return _CLAUSE.sub(fill, template)


def parse_clauses(template: str, argument_count: int) -> list[str]:
    """Returns the verb of each clause. Raises EvaluationError if one is invalid or has no argument."""
    verbs = [clause[2] for clause in _CLAUSE.finditer(template) if clause[0] != "%%"]
    for index, verb in enumerate(verbs):
        if not verb:
            raise EvaluationError("unexpected end of string")
        if index >= argument_count:
            raise EvaluationError(f"index {index} out of range")
        if verb not in _VERBS:
            raise EvaluationError(f'could not parse formatting clause: unrecognized formatting clause "{verb}"')
    return verbs


def argument_error(verb: str, type_: Type) -> str:
    """The error for an argument of this type, or "" if the verb accepts it."""
    accepted, _ = _VERBS[verb]
    return "" if type_ == DYN or type_.name in accepted else _wrong_type(verb, type_)


def _wrong_type(verb: str, type_: Type) -> str:
    _, rule = _VERBS[verb]
    return f"error during formatting: {rule}, was given {type_.runtime_name}"


def _format_value(verb: str, value: Any, precision: int) -> str:
    if message := argument_error(verb, type_of(value)):
        raise EvaluationError(message)
    if verb == "s":
        return _format_string(value)
    if verb in "fe":
        return _format_double(verb, value, precision)
    if isinstance(value, int):
        return format(value, verb)
    digits = to_bytes(value).hex()
    return digits.upper() if verb == "X" else digits


def _format_double(verb: str, value: float | str, precision: int) -> str:
    """Formats a double for the locale en-US. As upstream, %e ignores the precision."""
    if isinstance(value, str) and value not in ("NaN", "Infinity", "-Infinity"):
        raise EvaluationError(_wrong_type(verb, STRING))
    number = float(value)
    if not math.isfinite(number):
        return to_string(number).removeprefix("+").replace("Inf", "∞")
    if verb == "f":
        return f"{number:,.{precision}f}"
    mantissa, exponent = f"{number:e}".split("e")
    return f"{mantissa}\N{MULTIPLICATION SIGN}10{exponent.translate(_SUPERSCRIPTS)}"


def _format_string(value: Any) -> str:
    if value is None:
        return "null"
    if isinstance(value, list | tuple):
        return f"[{', '.join(map(_format_element, value))}]"
    if isinstance(value, Mapping):
        entries = sorted((_format_element(key), _format_element(item)) for key, item in value.items())
        return "{" + ", ".join(map(":".join, entries)) + "}"
    return value.runtime_name if isinstance(value, Type) else to_string(value)


def _format_element(value: Any) -> str:
    """Formats an element of a list or map as a CEL literal."""
    kind = type_of(value).name
    if kind not in _PRINTABLE:
        raise EvaluationError(f"error during formatting: no formatting function for {kind}")
    if kind == "double" and math.isfinite(value):
        return f"{value:f}"
    text = _format_string(value)
    if kind in ("timestamp", "duration"):
        return f'{kind}("{text}")'
    if kind == "bytes":
        return f"b{go_quote(text)}"
    return go_quote(text) if kind in ("string", "double") else text
