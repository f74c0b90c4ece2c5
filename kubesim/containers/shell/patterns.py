"""Regular expressions and glob patterns of the shell and its tools, translated for the linear engine (ADR 11).

No pattern of a user reaches Python's `re` or `fnmatch`, which backtrack and cannot be interrupted.
Upstream: POSIX, "Regular Expressions" and "Pattern Matching Notation".
"""

import re
from collections.abc import Callable

from kubesim.api.regexp import PatternError
from kubesim.api.regexp.searcher import PATTERN_LENGTH_MAX, Searcher, Submatches, TooComplexError
from kubesim.api.regexp.syntax import POSIX
from kubesim.containers.program import KEPT_BYTES, Effect
from kubesim.containers.shell.work import BYTES_PER_STEP, Work, Working

SPECIAL = "(){}|+?"  # Special when unescaped in extended expressions, and when escaped in basic ones.
ESCAPES = {"<": r"\b\<", ">": r"\b\>", "`": r"\A", "'": r"\z"} | {sign: f"\\{sign}" for sign in "wWsSbBntrdD"}
GLOB_BRACKET = re.compile(r"\[([!^]?)(\]?(?:\[:[a-z]{1,6}:\]|(?!\[:[a-z]{1,6}:\])[^]]){0,255})\]")
GLOB_MEMBER = re.compile(r"\[:([a-z]+):\]|(.)-(.)|(.)", re.DOTALL)
COMPILED_MAX = 64
COMPILE_STEPS = 4  # Per instruction.

Regex = Searcher[Effect]


class Patterns:
    """The compiled patterns of one session. A shared cache would make virtual time depend on other sessions."""

    def __init__(self, work: Work) -> None:
        self._work = work
        self._compiled: dict[tuple[str, str, bool], Regex] = {}

    def compile(self, text: str, flags: str = "", *, longest: bool = True) -> Regex:
        """A pattern in the engine's syntax; PatternError if it is invalid. `flags` are `i` and `m`."""
        key = (text, flags, longest)
        if key not in self._compiled:
            if len(self._compiled) >= COMPILED_MAX:
                del self._compiled[next(iter(self._compiled))]
            regex = Searcher(text, self._work.spend, flags=flags if "m" in flags else f"{flags}s", longest=longest)
            self._work.add(regex.size * COMPILE_STEPS)
            self._compiled[key] = regex
        return self._compiled[key]

    def posix(self, pattern: str, flags: str = "", *, extended: bool) -> Regex:
        """A basic or an extended regular expression; PatternError if it is invalid."""
        self._work.add(len(pattern) // 2)
        return self.compile(posix_regex(pattern, extended=extended), flags)

    def glob(self, regex: str) -> Regex:
        """A pattern that contains the result of `glob_regex`; TooComplexError if it is too long."""
        try:
            return self.compile(regex, longest=False)
        except PatternError:
            raise TooComplexError("the pattern is too long") from None

    def matches_glob(self, text: str, pattern: str) -> Working[bool]:
        """Whether a glob pattern matches the whole text."""
        if not any(sign in pattern for sign in "*?["):
            yield from self._work.spend(1)
            return text == pattern
        self._work.add(len(pattern) // 2)
        return (yield from self.glob(rf"\A{glob_regex(pattern)}\z").contains(text))

    def held_bytes(self) -> int:
        """The approximate memory of all patterns."""
        return sum(regex.held_bytes() for regex in self._compiled.values())


def substitute(
    regex: Regex, text: str, replace: Callable[[Submatches], str], work: Work, *, everywhere: bool, first: int = 1
) -> Working[tuple[str, int]]:
    """Replaces match number `first`, and if `everywhere` all later ones; the result and the number of replacements."""
    parts: list[str] = []
    size = place = number = count = 0
    found = yield from regex.search(text)
    while found is not None:
        number += 1
        if number >= first:
            parts.append(text[place : found.start] + replace(found))
            place = found.end
            size += len(parts[-1])
            count += 1
            if size + len(text) - place > KEPT_BYTES:
                yield from work.run_out_of_memory()
            if not everywhere:
                break
        found = yield from regex.search_next(found)
    if not count:
        return text, 0
    yield from work.spend(count + (size + len(text)) // BYTES_PER_STEP)
    return "".join(parts) + text[place:], count


def posix_regex(pattern: str, *, extended: bool) -> str:
    """A POSIX regular expression in the engine's syntax."""
    if len(pattern) > PATTERN_LENGTH_MAX:
        raise PatternError("expression too large", pattern[:20])
    parts = [""]
    place = 0
    while place < len(pattern):
        sign = pattern[place]
        following = pattern[place + 1 : place + 2]
        place += 1
        is_first = parts[-1] in ("", "(", "|")
        if sign == "[":
            text, place = _bracket(pattern, place)
        elif sign == "\\" and following:
            place += 1
            text = _escape(following, extended=extended)
        elif sign == "*":
            text = r"\*" if is_first or parts[-1] == "^" else sign
        elif extended:
            text = sign
        elif sign == "$":
            text = sign if place == len(pattern) or pattern.startswith(("\\)", "\\|"), place) else r"\$"
        else:
            text = f"\\{sign}" if sign in SPECIAL or (sign == "^" and not is_first) else sign
        parts.append("0," if text == "," and parts[-1] == "{" else text)
    return "".join(parts)


def _escape(sign: str, *, extended: bool) -> str:
    if sign in SPECIAL:
        return f"\\{sign}" if extended else sign
    if sign in "123456789":
        return f"\\{sign}"
    return ESCAPES.get(sign, re.escape(sign))


def _bracket(pattern: str, place: int) -> tuple[str, int]:
    """Translates `[^]a-z[:digit:]]` from after its first character; also returns where it ends."""
    parts = ["["]
    if pattern.startswith("^", place):
        parts.append("^")
        place += 1
    begin = place
    while place < len(pattern) and (pattern[place] != "]" or place == begin):
        if pattern.startswith("[:", place) and (end := pattern.find(":]", place, place + 12)) > 0:
            parts.append(pattern[place : end + 2])
            place = end + 2
        elif pattern[place] == "\\" and pattern[place + 1 : place + 2] in ("n", "t", "\\", "]", "/"):
            parts.append(pattern[place : place + 2])
            place += 2
        else:
            parts.append(f"\\{pattern[place]}" if pattern[place] in "[]\\" else pattern[place])
            place += 1
    return "".join(parts) + pattern[place : place + 1], place + 1


def glob_regex(pattern: str, *, is_lazy: bool = False) -> str:
    """A glob pattern in the engine's syntax. With `is_lazy`, `*` matches as little as possible."""
    if len(pattern) > PATTERN_LENGTH_MAX:
        raise TooComplexError("the pattern is too long")
    parts = list[str]()
    place = 0
    while place < len(pattern):
        sign = pattern[place]
        if sign == "[" and (bracket := GLOB_BRACKET.match(pattern, place)) and bracket[2]:
            parts.append(_glob_bracket(bracket[2], is_negated=bool(bracket[1])))
            place = bracket.end()
            continue
        parts.append({"*": ".*?" if is_lazy else ".*", "?": "."}.get(sign) or re.escape(sign))
        place += 1
    return "".join(parts)


def _glob_bracket(members: str, *, is_negated: bool) -> str:
    """Translates the bracket expression of a glob pattern. A reversed range matches nothing."""
    parts = []
    for name, low, high, single in GLOB_MEMBER.findall(members):
        if name in POSIX:
            parts.append(f"[:{name}:]")
        elif not name and low <= high:
            parts.append(re.escape(single) if single else f"{re.escape(low)}-{re.escape(high)}")
    if not parts:
        return "." if is_negated else r"[^\d\D]"
    return f"[{'^' if is_negated else ''}{''.join(parts)}]"
