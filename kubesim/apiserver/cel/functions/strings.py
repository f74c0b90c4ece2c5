"""Text: the standard functions, cel-go's extensions (charAt, split, format …) and Kubernetes' find and findAll.

Upstream: cel-go common/stdlib, ext/strings.go, k8s.io/apiserver/pkg/cel/library/regex.go.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping, Sequence
from datetime import datetime, timedelta
from typing import Any

from kubesim.api import regexp
from kubesim.apiserver.cel.functions.overload import Implementation
from kubesim.apiserver.cel.functions.times import duration_text, timestamp_text
from kubesim.apiserver.cel.types import Type
from kubesim.apiserver.cel.values import EvaluationError, type_of

# `'%s has %d'.format([name, count])`. Upstream: cel-go ext/formatting.go.

_CLAUSE = re.compile(r"%(?:\.(\d+))?(.?)", re.DOTALL)
_PRECISION_DEFAULT = 6


def format_text(template: str, arguments: Sequence[Any]) -> str:
    """The template with its clauses filled in."""
    used = 0

    def fill(found: re.Match[str]) -> str:
        nonlocal used
        verb = found[2]
        if verb == "%":
            return "%"
        if verb not in _VERBS:
            raise EvaluationError(f'could not parse formatting clause: unrecognized formatting clause "{verb}"')
        if used >= len(arguments):
            raise EvaluationError(f"index {used} out of range")
        used += 1
        return _VERBS[verb](arguments[used - 1], int(found[1] or _PRECISION_DEFAULT))

    return _CLAUSE.sub(fill, template)


def show(value: Any) -> str:
    """A value as %s writes it."""
    if value is None:
        return "null"
    if isinstance(value, bool):
        return "true" if value else "false"
    if isinstance(value, float):
        return str(int(value)) if value.is_integer() else repr(value)
    if isinstance(value, bytes):
        return value.decode(errors="replace")
    if isinstance(value, datetime):
        return timestamp_text(value)
    if isinstance(value, timedelta):
        return duration_text(value)
    if isinstance(value, list | tuple):
        return f"[{', '.join(map(show, value))}]"
    if isinstance(value, Mapping):
        return "{" + ", ".join(sorted(f"{show(key)}: {show(one)}" for key, one in value.items())) + "}"
    if isinstance(value, str | int | Type):
        return str(value)
    raise EvaluationError(
        f"error during formatting: string clause can only be used on strings, bools, bytes, ints, "
        f"doubles, maps, lists, types, durations, and timestamps, was given {type_of(value)}"
    )


def _decimal(value: Any, _precision: int) -> str:
    if not isinstance(value, int) or isinstance(value, bool):
        given = type_of(value)
        raise EvaluationError(
            f"error during formatting: decimal clause can only be used on integers, was given {given}"
        )
    return str(value)


def _number(value: Any, clause: str) -> float:
    if not isinstance(value, int | float) or isinstance(value, bool):
        given = type_of(value)
        raise EvaluationError(
            f"error during formatting: {clause} clause can only be used on doubles, was given {given}"
        )
    return float(value)


def _in_base(verb: str) -> Any:
    def write(value: Any, _precision: int) -> str:
        if isinstance(value, bool) and verb == "b":
            return str(int(value))
        if isinstance(value, int):
            return format(value, verb)
        if verb in "xX" and isinstance(value, str | bytes):
            text = (value.encode() if isinstance(value, str) else value).hex()
            return text.upper() if verb == "X" else text
        raise EvaluationError(f"error during formatting: {verb} clause cannot be used on {type_of(value)}")

    return write


_VERBS: dict[str, Callable[[Any, int], str]] = {
    "s": lambda value, _precision: show(value),
    "d": _decimal,
    "f": lambda value, precision: f"{_number(value, 'fixed-point'):.{precision}f}",
    "e": lambda value, precision: f"{_number(value, 'scientific'):.{precision}e}",
    **{verb: _in_base(verb) for verb in "bxXo"},
}


_SPACE = (
    " \t\n\v\f\r\x85\xa0\u1680\u2000\u2001\u2002\u2003\u2004\u2005\u2006\u2007\u2008\u2009\u200a"
    "\u2028\u2029\u202f\u205f\u3000"
)
_UPPER = {code: code - 32 for code in range(ord("a"), ord("z") + 1)}
_LOWER = {code: code + 32 for code in range(ord("A"), ord("Z") + 1)}


def pattern(text: str) -> regexp.Pattern:
    """A compiled pattern."""
    try:
        return regexp.compile(text)
    except regexp.PatternError as error:
        raise EvaluationError(str(error)) from None


def _matches(text: str, expression: str) -> bool:
    return pattern(expression).matches(text)


def _find(text: str, expression: str) -> str:
    begin, end = pattern(expression).find(text) or (0, 0)
    return text[begin:end]


def _find_all(text: str, expression: str, limit: int = -1) -> list[str]:
    return pattern(expression).find_all(text, limit)


def _char_at(text: str, at: int) -> str:
    if not 0 <= at <= len(text):
        raise EvaluationError(f"index out of range: {at}")
    return text[at : at + 1]


def _index_of(text: str, wanted: str, start: int = 0) -> int:
    if wanted and not 0 <= start < max(len(text), 1):
        if start == 0:
            return -1
        raise EvaluationError(f"index out of range: {start}")
    return text.find(wanted, start)


def _last_index_of(text: str, wanted: str, start: int | None = None) -> int:
    if start is None:
        return text.rfind(wanted)
    if not 0 <= start < max(len(text), 1):
        raise EvaluationError(f"index out of range: {start}")
    return text.rfind(wanted, 0, start + len(wanted))


def _replace(text: str, old: str, new: str, limit: int = -1) -> str:
    return text.replace(old, new, max(limit, -1))


def _split(text: str, separator: str, limit: int = -1) -> list[str]:
    if limit == 0:
        return []
    if not separator:
        signs = list(text)
        return signs if limit < 0 or len(signs) <= limit else [*signs[: limit - 1], "".join(signs[limit - 1 :])]
    return text.split(separator, limit - 1 if limit > 0 else -1)


def _substring(text: str, start: int, end: int | None = None) -> str:
    if not 0 <= start <= len(text):
        raise EvaluationError(f"index out of range: {start}")
    if end is None:
        return text[start:]
    if not 0 <= end <= len(text):
        raise EvaluationError(f"index out of range: {end}")
    if start > end:
        raise EvaluationError(f"invalid substring range. start: {start}, end: {end}")
    return text[start:end]


def _join(parts: Sequence[Any], separator: str = "") -> str:
    if not all(isinstance(part, str) for part in parts):
        raise EvaluationError("no such overload")
    return separator.join(parts)


_QUOTED = {"\a": "\\a", "\b": "\\b", "\f": "\\f", "\n": "\\n", "\r": "\\r", "\t": "\\t", "\v": "\\v",
           "\\": "\\\\", '"': '\\"'}  # fmt: skip


def quote(text: str) -> str:
    """In quotation marks, with what is special escaped."""
    return '"' + "".join(_QUOTED.get(sign, sign) for sign in text) + '"'


FUNCTIONS: tuple[tuple[str, Implementation], ...] = (
    ("matches(string, string): bool", _matches),
    ("string::matches(string): bool", _matches),
    ("string::contains(string): bool", lambda text, wanted: wanted in text),
    ("string::startsWith(string): bool", str.startswith),
    ("string::endsWith(string): bool", str.endswith),
    ("string::find(string): string", _find),
    ("string::findAll(string): list(string)", _find_all),
    ("string::findAll(string, int): list(string)", _find_all),
    ("string::charAt(int): string", _char_at),
    ("string::indexOf(string): int", _index_of),
    ("string::indexOf(string, int): int", _index_of),
    ("string::lastIndexOf(string): int", _last_index_of),
    ("string::lastIndexOf(string, int): int", _last_index_of),
    ("list(string)::join(): string", _join),
    ("list(string)::join(string): string", _join),
    ("string::lowerAscii(): string", lambda text: text.translate(_LOWER)),
    ("string::upperAscii(): string", lambda text: text.translate(_UPPER)),
    ("string::replace(string, string): string", _replace),
    ("string::replace(string, string, int): string", _replace),
    ("string::split(string): list(string)", _split),
    ("string::split(string, int): list(string)", _split),
    ("string::substring(int): string", _substring),
    ("string::substring(int, int): string", _substring),
    ("string::trim(): string", lambda text: text.strip(_SPACE)),
    ("strings.quote(string): string", quote),
    ("string::format(list(dyn)): string", format_text),
)
