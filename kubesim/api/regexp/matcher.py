"""Compiles a pattern into instructions, and matches text with them, reading each character once.

A state is the set of instructions at which the machine can be. The next state for a character is computed once and then
remembered, so a pattern that is used again costs a look-up per character.

Upstream: regexp/syntax/compile.go, regexp/exec.go; the states are those of RE2 (dfa.cc).
"""

from functools import lru_cache
from typing import NamedTuple

from kubesim.api.regexp.syntax import (
    WORD,
    Assertion,
    BackReference,
    Character,
    Choice,
    LookAround,
    Mark,
    Node,
    Parser,
    PatternError,
    Repeat,
    Sequence,
    Test,
)

INSTRUCTIONS_MAX = 20_000
NODES_MAX = 5 * INSTRUCTIONS_MAX  # An empty group needs no instruction, but it takes time to compile.


class _State:
    """A matcher state: positions in the program, and the kind of the previous character."""

    __slots__ = ("before", "next", "places")

    def __init__(self, places: tuple[int, ...], before: str) -> None:
        self.places = places
        self.before = before
        self.next: dict[str, _State | None] = {}  # None: there is a match before this character.


class Pattern:
    """A compiled pattern."""

    remembered_max = 1_000_000  # The total of positions in all cached states: about 40 MB for a worst-case pattern.

    def __init__(self, text: str, parser: Parser | None = None) -> None:
        try:
            compiler = Compiler(text, (parser or Parser(text)).parse())
        except RecursionError:
            raise PatternError("expression nests too deeply", text[:20]) from None
        self._program = compiler.instructions
        self._start = compiler.start
        self._states: dict[tuple[tuple[int, ...], str], _State] = {}
        self._remembered = 0
        self._looks_around = any(isinstance(instruction, Place) for instruction in self._program)

    def matches(self, text: str) -> bool:
        """Whether the pattern is found anywhere in the text."""
        state = self._state((SEARCH,), "")
        for sign in (*text, ""):
            try:
                found = state.next[sign]
            except KeyError:
                found = state.next[sign] = self._step(state, sign)
            if found is None:
                return True
            if not found.places:
                return False
            state = found
        return False

    def find(self, text: str, start: int = 0) -> tuple[int, int] | None:
        """The (start, end) of the leftmost match; of several with that start, the one with the highest priority."""
        found: tuple[int, int] | None = None
        threads: list[tuple[int, int]] = []  # The position in the program, and where in the text the thread started.
        for at in range(start, len(text) + 1):
            if found is None:
                threads.append((self._start, at))
            if not threads:
                break
            before = text[at - 1 : at] if at else ""
            after = text[at : at + 1]
            seen = set[int]()
            reached = threads
            threads = []
            for place, begin in reached:
                for read in self._reads(place, before, after, seen):
                    if read == MATCH:
                        found = (begin, at)
                        break
                    instruction = self._program[read]
                    assert isinstance(instruction, Read), "only these are left"
                    if after and instruction.test(after):
                        threads.append((instruction.then, begin))
                else:
                    continue
                break
        return found

    def find_all(self, text: str, limit: int = -1) -> list[str]:
        """All matches, one after another; an empty one right after another match does not count."""
        matches = list[str]()
        at = 0
        last = -1
        while at <= len(text) and len(matches) != limit:
            found = self.find(text, at)
            if found is None:
                break
            begin, end = found
            if begin != end or begin != last:
                matches.append(text[begin:end])
            at = max(end, at + (end == at))
            last = end
        return matches

    def _state(self, places: tuple[int, ...], before: str) -> _State:
        kind = ""
        if self._looks_around and before:
            kind = "\n" if before == "\n" else "a" if before in WORD else " "
        state = self._states.get((places, kind))
        if state is None:
            state = self._states[places, kind] = _State(places, kind)
        return state

    def _step(self, state: _State, sign: str) -> _State | None:
        self._remembered += 1 + len(state.places)
        if self._remembered > self.remembered_max:
            self._states.clear()
            self._remembered = 0
        seen = set[int]()
        then = set[int]()
        answers = dict[Test, bool]()  # Cached, because a repetition can contain the same test a thousand times.
        for place in state.places:
            is_read = isinstance(self._program[place], Read)
            for read in (place,) if is_read else self._reads(place, state.before, sign, seen):
                instruction = self._program[read]
                if not isinstance(instruction, Read):
                    return None
                test, on = instruction
                if test not in answers:
                    answers[test] = bool(sign) and test(sign)
                if answers[test]:
                    then.add(on)
        return self._state(tuple(sorted(then)), sign)  # Their order does not affect whether there is a match.

    def _reads(self, place: int, before: str, after: str, seen: set[int]) -> list[int]:
        """The Read and Match instructions that are reachable from `place`, in order of priority."""
        found = list[int]()
        waiting = [place]
        while waiting:
            place = waiting.pop()
            if place in seen:
                continue
            seen.add(place)
            instruction = self._program[place]
            if isinstance(instruction, Split):
                waiting += (instruction.second, instruction.first)
            elif isinstance(instruction, Place):
                if is_at(instruction.place, before, after):
                    waiting.append(instruction.then)
            elif isinstance(instruction, Save):
                waiting.append(instruction.then)
            else:
                found.append(place)
                if isinstance(instruction, Match):
                    break
        return found


def is_at(place: str, before: str, after: str) -> bool:
    """Whether an assertion holds between two characters ("" is the start or end of the text)."""
    if place == "begin of text":
        return not before
    if place == "end of text":
        return not after
    if place == "begin of line":
        return before in ("", "\n")
    if place == "end of line":
        return after in ("", "\n")
    if place in ("no word before", "no word after"):
        return (before if place == "no word before" else after) not in WORD
    return (before in WORD) != (after in WORD) if place == "word boundary" else (before in WORD) == (after in WORD)


@lru_cache(1024)
def compile(pattern: str) -> Pattern:  # noqa: A001 (what Go calls it)
    """Compiles a pattern. Raises PatternError with Go's message if it is invalid."""
    return Pattern(pattern)


class Read(NamedTuple):
    """Consumes the next character if it passes the test, and continues at `then`."""

    test: Test
    then: int


class Place(NamedTuple):
    """Continues at `then` if the assertion holds at this position."""

    place: str
    then: int


class Split(NamedTuple):
    """Continues at both targets; the first has priority."""

    first: int
    second: int


class Match(NamedTuple):
    """The pattern has matched."""


class Save(NamedTuple):
    """Stores the position in a slot, and continues at `then`."""

    slot: int
    then: int


class Recall(NamedTuple):
    """Continues at `then` after the text that a group has captured."""

    group: int
    ignores_case: bool
    then: int

    def is_at(self, recalled: str, text: str, at: int) -> bool:
        """Whether the captured text occurs at a position."""
        found = text[at : at + len(recalled)]
        return found.lower() == recalled.lower() if self.ignores_case else found == recalled


class Look(NamedTuple):
    """Continues at `then` if the `length` instructions from `start` match ahead of the position, or behind it."""

    start: int
    length: int
    is_behind: bool
    is_negated: bool
    then: int


type Instruction = Read | Place | Split | Match | Save | Recall | Look
# The positions of the Match instruction and of the start of a search (MATCH + 1 skips a character).
MATCH = 0
SEARCH = 1


class Compiler:
    """Compiles a pattern from its end to its start, so that each instruction knows its successor."""

    def __init__(self, pattern: str, tree: Node) -> None:
        self._pattern = pattern
        self._nodes = 0
        self.instructions: list[Instruction] = [Match(), Match(), Read(lambda _: True, SEARCH)]
        self.start = self._make(tree, MATCH)
        self.instructions[SEARCH] = Split(self.start, SEARCH + 1)

    def _append(self, instruction: Instruction) -> int:
        self.instructions.append(instruction)
        if len(self.instructions) > INSTRUCTIONS_MAX:
            raise PatternError("expression too large", self._pattern)
        return len(self.instructions) - 1

    def _make(self, node: Node, then: int) -> int:
        self._nodes += 1
        if self._nodes > NODES_MAX:
            raise PatternError("expression too large", self._pattern)
        if isinstance(node, Character):
            return self._append(Read(node.test, then))
        if isinstance(node, Assertion):
            return self._append(Place(node.place, then))
        if isinstance(node, Sequence):
            for part in reversed(node.parts):
                then = self._make(part, then)
            return then
        if isinstance(node, Choice):
            start = self._make(node.options[-1], then)
            for option in reversed(node.options[:-1]):
                start = self._append(Split(self._make(option, then), start))
            return start
        if isinstance(node, Repeat):
            return self._repeat(node, then)
        return self._append(self._extension(node, then))

    def _extension(self, node: Mark | BackReference | LookAround, then: int) -> Instruction:
        if isinstance(node, Mark):
            return Save(node.slot, then)
        if isinstance(node, BackReference):
            return Recall(node.group, node.ignores_case, then)
        before = len(self.instructions)
        start = self._make(node.part, MATCH)
        return Look(start, len(self.instructions) - before, node.is_behind, node.is_negated, then)

    def _repeat(self, node: Repeat, then: int) -> int:
        def either(part: int, on: int) -> Split:
            return Split(part, on) if node.greedy else Split(on, part)

        start = then
        copies = node.least
        if node.most is None:
            loop = self._append(Match())
            start = self._make(node.part, loop)
            self.instructions[loop] = either(start, then)
            if copies:
                copies -= 1  # The loop contains the last copy.
            elif isinstance(node.part, Character):
                start = loop
            else:  # `(x+)?` keeps the priority of an empty match of x.
                start = self._append(either(start, then))
        else:
            for _ in range(node.most - node.least):
                start = self._append(either(self._make(node.part, start), then))
        for _ in range(copies):
            start = self._make(node.part, start)
        return start
