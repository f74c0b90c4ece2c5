"""Matches a user's patterns where the caller cannot yield: nginx locations, Ingress paths, Redis keys, SQL's LIKE.

One `LimitedMatcher` serves one request. All of its matches share a fixed number of steps, as PCRE has a match limit.
"""

import re
from collections.abc import Generator
from typing import Any

from kubesim.api.regexp.searcher import Searcher, Submatches, TooComplexError
from kubesim.api.regexp.syntax import PatternError

STEPS_MAX = 400_000
COMPILE_STEPS = 4  # For each instruction and each character of a pattern.
GLOB_PART = re.compile(r"\*+|\[[!^]?\]?[^\]]{0,256}\]|\\?.", re.DOTALL)


class LimitedMatcher:
    """Its methods raise PatternError for an invalid pattern, and TooComplexError when the steps are used up."""

    def __init__(self) -> None:
        self._remaining = STEPS_MAX
        self._compiled: dict[tuple[str, str], Searcher[None]] = {}

    def contains(self, pattern: str, text: str, *, flags: str = "") -> bool:
        """Whether a regular expression matches anywhere in the text."""
        return _result_of(self.compile(pattern, flags).contains(text))

    def search(self, pattern: str, text: str, *, flags: str = "", anchored: bool = False) -> Submatches | None:
        """The first match with its groups, as Perl finds it; if `anchored`, only one at the start of the text."""
        return _result_of(self.compile(pattern, flags).search(text, anchored=anchored))

    def matches_glob(self, pattern: str, text: str) -> bool:
        """Whether the whole text matches a pattern with `*`, `?` and `[…]`. An invalid pattern matches nothing."""
        if pattern == "*":
            return True
        self._spend(1 + len(pattern) // 4)
        try:
            return self.contains(f"^{''.join(map(_glob_part, GLOB_PART.findall(pattern)))}$", text, flags="s")
        except PatternError:
            return False

    def compile(self, pattern: str, flags: str = "") -> Searcher[None]:
        """The compiled pattern."""
        if (pattern, flags) not in self._compiled:
            self._spend(COMPILE_STEPS * len(pattern))
            searcher = Searcher[None](pattern, self._spend, flags=flags, longest=False)
            self._spend(COMPILE_STEPS * searcher.size)
            self._compiled[pattern, flags] = searcher
        return self._compiled[pattern, flags]

    def _spend(self, steps: int) -> tuple[()]:
        self._remaining -= steps
        if self._remaining < 0:
            raise TooComplexError("match limit exceeded: simplify the pattern")
        return ()


def matching_names(pattern: str, names: list[str]) -> list[str]:
    """The names of files or objects that match a glob; none if the pattern is too complex for any real name."""
    matcher = LimitedMatcher()
    try:
        return [name for name in names if matcher.matches_glob(pattern, name)]
    except TooComplexError:
        return []


def quote_meta(text: str) -> str:
    """A regular expression that matches exactly this text."""
    return re.sub(r"[\\.+*?()|\[\]{}^$]", r"\\\g<0>", text)


def _glob_part(part: str) -> str:
    if part.startswith("*"):
        return ".*"
    if part == "?":
        return "."
    if part.startswith("[") and len(part) > 1:
        return f"[^{part[2:]}" if part[1] == "!" else part
    return quote_meta(part[-1])


def _result_of[Result](steps: Generator[None, Any, Result]) -> Result:
    try:
        next(steps)
    except StopIteration as end:
        result: Result = end.value
        return result
    raise AssertionError("`_spend` never asks for a pause")
