"""String functions: the standard ones, cel-go's extensions (charAt, split, format …), and Kubernetes' find and findAll.

Upstream: cel-go common/stdlib, ext/strings.go, k8s.io/apiserver/pkg/cel/library/regex.go.
"""

from collections.abc import Sequence
from typing import Any

from kubesim.api import regexp
from kubesim.apiserver.cel.errors import EvaluationError
from kubesim.apiserver.cel.functions.formatting import format_text
from kubesim.apiserver.cel.functions.overload import Implementation

_SPACE = (
    " \t\n\v\f\r\x85\xa0\u1680\u2000\u2001\u2002\u2003\u2004\u2005\u2006\u2007\u2008\u2009\u200a"
    "\u2028\u2029\u202f\u205f\u3000"
)
_UPPER = {code: code - 32 for code in range(ord("a"), ord("z") + 1)}
_LOWER = {code: code + 32 for code in range(ord("A"), ord("Z") + 1)}


def pattern(text: str, error_prefix: str = "") -> regexp.Pattern:
    """A compiled pattern."""
    try:
        return regexp.compile(text)
    except regexp.PatternError as error:
        raise EvaluationError(f"{error_prefix}{error}") from None


def _matches(text: str, expression: str) -> bool:
    return pattern(expression).matches(text)


def _find(text: str, expression: str) -> str:
    begin, end = pattern(expression, "Illegal regex: ").find(text) or (0, 0)
    return text[begin:end]


def _find_all(text: str, expression: str, limit: int = -1) -> list[str]:
    return pattern(expression, "Illegal regex: ").find_all(text, limit)


def _char_at(text: str, at: int) -> str:
    if not 0 <= at <= len(text):
        raise EvaluationError(f"index out of range: {at}")
    return text[at : at + 1]


def _index_of(text: str, wanted: str, start: int = 0) -> int:
    if not wanted:
        return start
    if start < 0:
        raise EvaluationError(f"index out of range: {start}")
    return text.find(wanted, start)


def _last_index_of(text: str, wanted: str, start: int | None = None) -> int:
    if start is None:
        return text.rfind(wanted)
    if not wanted:
        return start
    if start < 0:
        raise EvaluationError(f"index out of range: {start}")
    return text.rfind(wanted, 0, start + len(wanted)) if start < len(text) else -1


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
    if end is not None and start > end:
        raise EvaluationError(f"invalid substring range. start: {start}, end: {end}")
    if not 0 <= start <= len(text):
        raise EvaluationError(f"index out of range: {start}")
    if end is None:
        return text[start:]
    if not 0 <= end <= len(text):
        raise EvaluationError(f"index out of range: {end}")
    return text[start:end]


def _join(parts: Sequence[Any], separator: str = "") -> str:
    if not all(isinstance(part, str) for part in parts):
        raise EvaluationError("no such overload")
    return separator.join(parts)


_QUOTED = {"\a": "\\a", "\b": "\\b", "\f": "\\f", "\n": "\\n", "\r": "\\r", "\t": "\\t", "\v": "\\v",
           "\\": "\\\\", '"': '\\"'}  # fmt: skip


def quote(text: str) -> str:
    """Returns the string in double quotes, with special characters escaped."""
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
