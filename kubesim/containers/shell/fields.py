"""Turns one shell word into several: brace expansion, field splitting and globbing.

Upstream: POSIX, "Word Expansions"; bash, "Brace Expansion".
"""

import re
from collections.abc import Sequence
from functools import partial
from typing import Protocol

from kubesim.containers.program import KEPT_BYTES
from kubesim.containers.shell.errors import ScriptError, UnsupportedSyntaxError
from kubesim.containers.shell.files import LISTING_STEPS, PATH_LENGTH_MAX, Files, absolute_from
from kubesim.containers.shell.processes import Processes
from kubesim.containers.shell.work import SCANNED_BYTES_PER_STEP, Work, Working

INTEGER = r"(0|-?[1-9]\d{0,17})"
BRACES = re.compile(rf"(?<!\$)\{{(?:{INTEGER}\.\.{INTEGER}|([^{{}}\s,'\"]*,[^{{}}\s'\"]*))\}}")
# {a..z}, {01..09}
OTHER_RANGE = re.compile(r"(?<!\$)\{(?:[a-zA-Z]\.\.[a-zA-Z]|-?\d{1,18}(?:\.\.-?\d{1,18}){1,2})\}")
NOT_EXPANDED = re.compile(r"""\\.|'[^']*'|"(?:\\.|[^"\\])*"|\$\([^)]*\)""", re.DOTALL)  # Braces in these are text.
BLANKS = " \t\n"
BREAK = "\0"  # Between the words of a quoted "$@".
WORDS_MAX = 500_000  # The limit for one command, loop or array.
PATHS_MAX = 20_000  # The limit on matches of one glob pattern.
SPLIT_LENGTH = 1 << 14  # A longer text is split piece by piece.

Pieces = list[tuple[str, bool]]  # The parts of an expanded word, and whether each is quoted.


class Scope(Protocol):
    """What splitting and globbing need of a shell."""

    name: str
    variables: dict[str, str]
    directory: str
    files: Files
    processes: Processes

    @property
    def work(self) -> Work:
        """The CPU time and memory of its session."""

    def notice(self, subject: str, consequence: str = "") -> None:
        """Reports that something is not simulated."""


def fields(pieces: Pieces, scope: Scope) -> Working[list[str]]:
    """Splits unquoted pieces at the characters of $IFS, and expands glob patterns."""
    whole = "".join([text for text, _ in pieces])
    if pieces and BREAK not in whole and all(quoted for _, quoted in pieces):
        return [whole]
    if "IFS" not in scope.variables and whole.isalnum():  # A fast path for `$i`.
        return [whole]
    separators = dict.fromkeys(map(ord, set(scope.variables.get("IFS", BLANKS))), BREAK)
    if any(chr(code) * 2 in whole for code in separators if chr(code) not in BLANKS):
        scope.notice(f"{scope.name}: an empty field between two characters of IFS", "it is dropped")
    words: list[str] = []
    word: list[str] = []  # The parts of the current word; none if it has not begun.
    is_pattern = False
    for text, quoted in pieces:
        is_literal = quoted or text in ("*", "?", "[")
        for start in range(0, len(text) or 1, SPLIT_LENGTH):
            chunk = text[start : start + SPLIT_LENGTH]
            first, *others = (chunk if is_literal else chunk.translate(separators)).split(BREAK)
            word += [first] if first or is_literal else []
            is_pattern |= is_literal and not quoted
            if others:
                words += yield from _finished(word, scope, is_pattern=is_pattern)
                words += others[:-1] if is_literal else filter(None, others[:-1])
                word = [others[-1]] if others[-1] or is_literal else []
                is_pattern = False
            if len(words) > WORDS_MAX:
                yield from scope.work.run_out_of_memory()
            yield from scope.work.spend(2 + len(chunk) // SCANNED_BYTES_PER_STEP)
    return words + (yield from _finished(word, scope, is_pattern=is_pattern))


def _finished(parts: list[str], scope: Scope, *, is_pattern: bool) -> Working[list[str]]:
    if not parts:
        return []
    return (yield from _matching("".join(parts), scope)) if is_pattern else ["".join(parts)]


def _matching(word: str, scope: Scope) -> Working[list[str]]:
    """The paths that match a pattern, directory by directory; the pattern itself if there are none."""
    if len(word) > PATH_LENGTH_MAX:
        return [word]
    found = [""]
    parts = word.split("/")
    first = next((place for place, part in enumerate(parts) if set(part) & set("*?]")), len(parts))
    for place, part in enumerate(parts):
        slash = "/" if place + 1 < len(parts) else ""
        if place < first or not part:
            found = [f"{folder}{part}{slash}" for folder in found]
            yield from scope.work.spend(len(found) // 8)
            continue
        folders = found
        found = []
        for folder in folders:
            yield from scope.work.spend(LISTING_STEPS + scope.files.access_steps())
            for name in scope.files.entries(absolute_from(scope.directory, folder or ".")):
                is_hidden = name.startswith(".") and not part.startswith(".")
                if not is_hidden and (yield from scope.processes.patterns.matches_glob(name, part)):
                    found.append(f"{folder}{name}{slash}")
            if len(found) > PATHS_MAX:
                raise ScriptError(f"{word}: Argument list too long")
    return found or [word]


def braces(raw: str, work: Work) -> Working[list[str]]:
    """Expands `{1..3}` and `{a,b}` as bash does; returns no words if there is no such expression."""
    masked = NOT_EXPANDED.sub(lambda match: '"' * len(match[0]), raw)
    if other := next((each for each in OTHER_RANGE.finditer(masked) if not BRACES.fullmatch(each[0])), None):
        raise UnsupportedSyntaxError(f"the brace expansion {other[0]}")
    found = [""]
    place = 0
    for match in BRACES.finditer(masked):
        middles: Sequence[object] = (match[3] or "").split(",")
        if match[3] is None:
            first = int(match[1])
            last = int(match[2])
            step = 1 if first <= last else -1
            middles = range(first, last + step, step)
        count = len(found) * len(middles)
        if count > WORDS_MAX or count * len(raw) > 2 * KEPT_BYTES:
            raise ScriptError(f"brace expansion: too many words ({count}); use a loop or `seq` in a pipe")
        starts = found
        found = []
        for start in starts:
            prefix = start + raw[place : match.start()]
            found += yield from work.map(partial("{}{}".format, prefix), middles)
        place = match.end()
    return (yield from work.map(lambda word: word + raw[place:], found)) if place else []
