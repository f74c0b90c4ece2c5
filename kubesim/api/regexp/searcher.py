"""Matches a pattern in small steps, with submatches: for programs that must not block the event loop.

Every method is a generator. It reports its work to `spend`, and yields whatever that returns, so the caller decides
when to pause. `contains` uses the states of `matcher.py`. `search` tries one path after another but never visits the
same instruction twice at one position, so its time also grows only with the text times the pattern. Back-references
and look-around have no such bound: they are limited by the number of states that a search may remember.

Upstream: regexp/backtrack.go.
"""

import re
from collections.abc import Callable, Generator, Iterable
from typing import Any, NamedTuple

from kubesim.api.regexp.extended import ExtendedParser
from kubesim.api.regexp.matcher import SEARCH, Look, Pattern, Place, Read, Recall, Save, Split, is_at
from kubesim.api.regexp.syntax import PatternError

PATTERN_LENGTH_MAX = 10_000
VISITED_MAX = 400_000
# The approximate size of one entry.
VISITED_BYTES = 160
REMEMBERED_BYTES = 40
CHUNK_LENGTH = 4096
# For the states, and for `str.find`.
CHARACTERS_PER_STEP = 8
SCANNED_PER_STEP = 256
STEPS_PER_REPORT = 200
LITERAL = re.compile(r"(?:[^\\.^$*+?()\[\]{}|]|\\(?![\w<>])[\0-\x7f])*")

Slots = tuple[int, ...]  # The start and end of the match and of each group; -1 where a group did not match.


class TooComplexError(Exception):
    """A search needs more memory than it may use."""


class Submatches(NamedTuple):
    """A match and its groups."""

    text: str
    slots: Slots

    @property
    def start(self) -> int:
        """Where the match starts."""
        return self.slots[0]

    @property
    def end(self) -> int:
        """Where the match ends."""
        return self.slots[1]

    def group(self, number: int = 0) -> str:
        """The text of a group, or of the whole match; empty if the group did not match."""
        start, end = self.slots[2 * number : 2 * number + 2]
        return self.text[start:end] if start >= 0 else ""


class Searcher[Pause](Pattern):
    """A compiled pattern in the syntax of `extended.py`; PatternError if it is invalid.

    Of the leftmost matches, `longest` selects the longest as POSIX does; otherwise the pattern's preference counts, as
    in Perl. The work that is reported depends on earlier calls, so do not share an instance between simulations.
    """

    remembered_max = 50_000

    def __init__(
        self, text: str, spend: Callable[[int], Iterable[Pause]], *, flags: str = "", longest: bool = True
    ) -> None:
        if len(text) > PATTERN_LENGTH_MAX:
            raise PatternError("expression too large", text[:20])
        parser = ExtendedParser(text, flags)
        super().__init__(text, parser)
        self.group_count = parser.group_count
        self.size = len(self._program) + len(text)
        self._spend = spend
        self._longest = longest
        self._literal = re.sub(r"(?s)\\(.)", r"\1", text) if "i" not in flags and LITERAL.fullmatch(text) else None
        self._recalls = any(isinstance(each, Recall) for each in self._program)
        self._is_regular = not self._recalls and not any(isinstance(each, Look) for each in self._program)
        self._test_steps = 1 + len(text) // 64  # A long bracket expression is a long list of tests.
        self._visited_count = 0  # The total of all paused searches.

    def held_bytes(self) -> int:
        """The approximate memory of its states and of the searches that are paused."""
        return (self._remembered + self.size) * REMEMBERED_BYTES + self._visited_count * VISITED_BYTES

    def contains(self, text: str) -> Generator[Pause, Any, bool]:
        """Whether the pattern matches anywhere in the text."""
        if self._literal is not None:
            yield from self._spend(1 + len(text) // SCANNED_PER_STEP)
            return self._literal in text
        if not self._is_regular:
            return (yield from self.search(text)) is not None
        state = self._state((SEARCH,), "")
        for start in range(0, len(text), CHUNK_LENGTH):
            chunk = text[start : start + CHUNK_LENGTH]
            yield from self._spend(1 + len(chunk) // CHARACTERS_PER_STEP)
            for sign in chunk:
                try:
                    following = state.next[sign]
                except KeyError:
                    following = state.next[sign] = self._step(state, sign)
                    yield from self._spend(self.size)
                if following is None:
                    return True
                state = following
        if "" not in state.next:
            state.next[""] = self._step(state, "")
            yield from self._spend(self.size)
        return state.next[""] is None

    def search(self, text: str, start: int = 0, *, anchored: bool = False) -> Generator[Pause, Any, Submatches | None]:
        """The first match from `start` on; if `anchored`, only one that starts there."""
        if self._literal is not None:
            found = text.find(self._literal, start, start + len(self._literal) if anchored else None)
            yield from self._spend(2 + ((len(text) if found < 0 else found) - start) // SCANNED_PER_STEP)
            return Submatches(text, (found, found + len(self._literal))) if found >= 0 else None
        if self._is_regular and not start and not anchored and not (yield from self.contains(text)):
            return None
        unset = (-1,) * (2 * self.group_count + 1)
        visited: set[object] = set()  # A state that failed from one start position also fails from the next.
        for begin in range(start, (start if anchored else len(text)) + 1):
            if len(visited) > VISITED_MAX // 2:
                visited = set()
            slots = yield from self._run(text, self._start, begin, (begin, *unset), visited, None)
            if slots is not None:
                return Submatches(text, slots)
        return None

    def search_next(self, previous: Submatches) -> Generator[Pause, Any, Submatches | None]:
        """The match after another one. An empty match directly after it does not count."""
        found = yield from self.search(previous.text, previous.end)
        if found is not None and found.end == previous.end:
            return (yield from self.search(previous.text, found.end + 1)) if found.end < len(found.text) else None
        return found

    def _run(
        self, text: str, place: int, at: int, slots: Slots, visited: set[object], end: int | None
    ) -> Generator[Pause, Any, Slots | None]:
        """The best match of the instructions from `place` at position `at`; with `end`, only one that ends there."""
        best: Slots | None = None
        paths = [(place, at, slots)]
        steps = 0
        while paths:
            place, at, slots = paths.pop()
            instruction = self._program[place]
            steps += 1
            if isinstance(instruction, Read):
                steps += self._test_steps
                if at < len(text) and instruction.test(text[at]):
                    paths.append((instruction.then, at + 1, slots))
            elif isinstance(instruction, Split):
                key = (place, at, slots[2:]) if self._recalls else at * self.size + place
                if key not in visited:
                    visited.add(key)
                    paths += ((instruction.second, at, slots), (instruction.first, at, slots))
            elif isinstance(instruction, Place):
                if is_at(instruction.place, text[at - 1] if at else "", text[at : at + 1]):
                    paths.append((instruction.then, at, slots))
            elif isinstance(instruction, Save):
                paths.append((instruction.then, at, (*slots[: instruction.slot], at, *slots[instruction.slot + 1 :])))
            elif isinstance(instruction, Recall):
                recalled = Submatches(text, slots).group(instruction.group)
                steps += len(recalled) // SCANNED_PER_STEP
                if slots[2 * instruction.group + 1] >= 0 and instruction.is_at(recalled, text, at):
                    paths.append((instruction.then, at + len(recalled), slots))
            elif isinstance(instruction, Look):
                captured = yield from self._look_around(instruction, text, at, slots)
                if (captured is None) is instruction.is_negated:
                    paths.append((instruction.then, at, captured or slots))
            elif end in (None, at) and (best is None or at > best[1]):
                best = (slots[0], at, *slots[2:])
                if not self._longest or at == len(text):
                    break
            if steps > STEPS_PER_REPORT:
                yield from self._report(steps, len(visited) * (1 + self.group_count // 4))
                steps = 0
        yield from self._spend(steps)
        return best

    def _report(self, steps: int, visited_count: int) -> Generator[Pause, Any]:
        if visited_count > VISITED_MAX:
            raise TooComplexError("memory exhausted: simplify the pattern, or use shorter lines")
        self._visited_count += visited_count
        try:
            yield from self._spend(steps)
        finally:
            self._visited_count -= visited_count

    def _look_around(self, look: Look, text: str, at: int, slots: Slots) -> Generator[Pause, Any, Slots | None]:
        """The slots with the groups of a lookaround's subexpression; None if it does not match."""
        end = at if look.is_behind else None
        visited: set[object] = set()
        for begin in range(at, max(at - look.length, 0) - 1, -1) if look.is_behind else (at,):
            captured = yield from self._run(text, look.start, begin, slots, visited, end)
            if captured is not None:
                return captured
        return None
