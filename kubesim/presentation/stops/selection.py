"""Finds the moments of the stops that an author has written for a step."""

import re
from bisect import bisect_left, bisect_right
from collections.abc import Sequence
from difflib import get_close_matches
from fnmatch import fnmatchcase
from itertools import islice, takewhile
from operator import itemgetter
from typing import Any

import msgspec

from kubesim.history.moment_order import Moment
from kubesim.history.narration.events import What
from kubesim.history.recording.moments import Write
from kubesim.history.rule_catalog import all_rules
from kubesim.history.where import ANY_OF, CheckError, Where, target_of
from kubesim.kubectl.command import unknown
from kubesim.presentation.stops.occurrences import Occurrence, is_known_type, known_types, occurrences_of

SAME_INSTANT_SECONDS = 1e-6


class StopSpec(msgspec.Struct, frozen=True):
    """A stop as it is written. scenario/spec/stops.py describes the fields."""

    title: str = ""
    say: str = ""
    note: str = ""
    see: str = ""
    where: dict[str, Any] = {}
    all: bool = False
    within: float | None = None
    after: float | None = None
    figure: str = ""
    mark: str = ""
    show: tuple[str, ...] | None = None
    output: bool = False
    ask: dict[str, Any] | None = None

    @property
    def choice_marks(self) -> tuple[str, ...]:
        """The parts of the figure that answer its question."""
        return tuple(each["mark"] for each in (self.ask or {}).get("choices", ()) if each.get("mark"))


class Cue(msgspec.Struct, frozen=True):
    """A stop with its place among the moments of its step."""

    spec: StopSpec
    index: int  # Of the last moment that it includes.
    seconds: float
    selected: Sequence[Occurrence] = ()
    place: int | None = None  # Its index among the written stops. An automatic stop has none, and is not a template.


class Omission(msgspec.Struct, frozen=True):
    """A written stop that does not resolve. If it `is_shown`, it only lacks an object, a mark or its question."""

    place: int
    reason: str
    step: int = -1
    is_shown: bool = False

    def __str__(self) -> str:
        return f"steps.{self.step}.stops.{self.place}{'' if self.is_shown else ' is omitted'}: {self.reason}"


class Selector:
    """`see: TYPE [KIND[/NAME]]` with its `where`. Raises CheckError if it is invalid."""

    def __init__(self, see: str, where: dict[str, Any]) -> None:
        self._type, _, target = see.strip().partition(" ")
        if len(words := target.split()) == 2 and "/" not in target:
            raise CheckError(f'see: write "{self._type} {words[0].lower()}/{words[1]}", with a slash before the name')
        resource, self._name = target_of(target.strip(), "see") if target.strip() else (None, "")
        self._kind = resource.kind if resource else ""
        self._where = Where(where)
        self._seen: dict[str, None] = {}  # The names of the values that `where` has been tested on.

    @property
    def type(self) -> str:
        """The type of the moments that it selects."""
        return self._type

    def check_type(self) -> None:
        """Raises CheckError if this version of kubesim never records the type."""
        if not is_known_type(self._type):
            near = " or ".join(f'"{each}"' for each in _similar_types(self._type))
            problem = f"unknown moment {self._type!r}" + (f"; did you mean {near}?" if near else "")
            raise CheckError(f"see: {problem} (`kubesim narrate --moments` lists the moments)")

    def matches(self, occurrence: Occurrence) -> bool:
        """Whether it selects an occurrence. System objects match only by name."""
        if occurrence.type != self._type or self._kind not in ("", occurrence.kind):
            return False
        is_named = (
            fnmatchcase(occurrence.name, self._name) if self._name else not occurrence.namespace.startswith("kube-")
        )
        if not is_named:
            return False
        fields = occurrence.fields
        self._seen |= dict.fromkeys(fields)
        return self._where.holds(fields, {})

    def unknown_value(self) -> str:
        """Describes a key of `where` that none of the tested moments has; "" if there is none."""
        names = (re.split(r"[.\[]", path)[0] for path in self._where.wanted if path != ANY_OF)
        name = next((each for each in names if each not in self._seen), None)
        if name is None or not self._seen:
            return ""
        return f"where: {unknown(f'value {name!r}', name, list(self._seen))} (it has {', '.join(self._seen)})"


def _similar_types(name: str) -> list[str]:
    """Up to three known types: almost this spelling, a rule that reports this state, a similar word, the closest."""
    topic = name.partition(".")[0]
    related = [each for each in known_types() if each.startswith(f"{topic}.")]
    candidates = related or known_types()
    last_word = re.split(r"[.-]", name)[-1]
    with_word = [each for each in related if get_close_matches(last_word, re.split(r"[.-]", each), cutoff=0.7)]
    state = re.compile(rf"\{{name\}} (has|is) {re.escape(last_word)}\b")  # As in "Job {name} has failed".
    with_state = [rule.id for rule in all_rules() if rule.id in related and state.search(rule.text)]
    misspelled = get_close_matches(name, candidates, cutoff=0.85)
    found = [*misspelled, *with_state, *with_word, *get_close_matches(name, candidates)]
    return list(dict.fromkeys(found))[:3]


Match = tuple[int, Occurrence]  # With the index of its moment.


class WrittenStops:
    """Follows the moments of one step, and resolves each of its stops as soon as later moments cannot change it.

    A stop selects the first match after the previous stop. If its only matches are earlier, the stops in between have
    probably selected the wrong moments, so they are omitted as well.
    """

    def __init__(self, specs: Sequence[StopSpec]) -> None:
        self._specs = _with_commands_run(specs)
        self._selectors = {place: Selector(spec.see, spec.where) for place, spec in enumerate(specs) if spec.see}
        self._types = {selector.type for selector in self._selectors.values()}
        self._selects_writes = not self._types.isdisjoint(What)
        self._matches: list[list[Match]] = [[] for _ in specs]
        self._times: list[float] = []  # Of each moment.
        self._taken = 0
        self.settled = 0  # The index before which no further cue can be.
        self.due: float | None = None  # When the next stop's `after` and `within` have passed.

    def add(self, index: int, moment: Moment) -> None:
        """Processes the next moment. `index` counts from the start of the step."""
        if self._taken == len(self._specs):
            self.settled = index
            return
        self._times.append(moment.seconds)
        if isinstance(moment.source, Write) and not self._selects_writes:
            return
        for occurrence in occurrences_of(moment):
            for place, selector in self._selectors.items() if occurrence.type in self._types else ():
                if selector.matches(occurrence):
                    self._matches[place].append((index, occurrence))

    def take(self, now: float) -> list[Cue]:
        """Returns the cues that are certain if all moments before `now` have been added."""
        cues: list[Cue] = []
        if self._taken == len(self._specs):
            return cues
        self.due = None
        chain: list[Cue] = []  # The stops that later moments cannot move, though they may still be omitted.
        for place, spec in enumerate(self._specs):
            previous = chain[-1] if chain else None
            cue = None if spec.all and spec.within is None else self._cue_of(place, previous)
            if cue is None:
                break
            wait = max((each for each in (spec.after, spec.within) if each is not None), default=None)
            if wait is not None and cue.seconds + wait + SAME_INSTANT_SECONDS >= now:
                self.due = cue.seconds + wait + SAME_INSTANT_SECONDS
                break
            chain.append(self._run_on(cue))
        cues = list(takewhile(lambda cue: not self._may_be_overtaken(cue, chain), chain[self._taken :]))
        self._taken += len(cues)
        self.settled = chain[self._taken - 1].index if self._taken else 0
        if self._taken == len(chain) and all(spec.see for spec in self._specs[self._taken : self._taken + 1]):
            ahead = (_after(each, self.settled) for each in self._matches[self._taken :])
            self.settled = min((each[0][0] for each in ahead if each), default=len(self._times) - 1)
        return cues

    def end_step(self, end: float) -> list[Cue | Omission]:
        """Returns the cue of each remaining stop, or the reason why it is omitted. The step lasts until `end`."""
        if self._taken == len(self._specs):
            return []
        results: list[Cue | str] = []
        for place, spec in enumerate(self._specs):
            matches = self._matches[place]
            cue = self._cue_of(place, _last_cue(results))
            if not spec.see and results and isinstance(results[-1], str):
                results.append("the stop before it is omitted")
            elif cue is None and matches:
                results.append(_omit_overtaken(results, spec, *matches[-1]))
            elif cue is None:
                absent = f'no "{spec.see}"{" with these values" if spec.where else ""} happens in this step'
                results.append(self._selectors[place].unknown_value() or absent)
            elif cue.seconds + (spec.after or 0) > end + SAME_INSTANT_SECONDS:
                results.append(f"the step ends before another {spec.after:g} s have passed")
            else:
                results.append(self._run_on(cue))
        remaining = list(enumerate(results))[self._taken :]
        return [Omission(place, each) if isinstance(each, str) else each for place, each in remaining]

    def _cue_of(self, place: int, previous: Cue | None) -> Cue | None:
        """Returns the moment that a stop selects, before its `after`."""
        spec = self._specs[place]
        previous = previous or Cue(spec, 0, self._times[0])
        if not spec.see:
            return Cue(spec, previous.index, previous.seconds, previous.selected, place)
        has_run_past = previous.seconds > self._times[previous.index] + SAME_INSTANT_SECONDS
        first = previous.index + 1 if has_run_past else previous.index
        later = (each for each in _after(self._matches[place], first) if _is_after(*each, previous))
        chosen = list(later if spec.all else islice(later, 1))
        if not chosen:
            return None
        if spec.within is not None:
            end = self._times[chosen[0][0]] + spec.within + SAME_INSTANT_SECONDS
            chosen = [each for each in chosen if self._times[each[0]] <= end]
        index = chosen[-1][0]
        return Cue(spec, index, max(previous.seconds, self._times[index]), [each for _, each in chosen], place)

    def _run_on(self, cue: Cue) -> Cue:
        if cue.spec.after is None:
            return cue
        seconds = cue.seconds + cue.spec.after
        index = bisect_right(self._times, seconds + SAME_INSTANT_SECONDS) - 1
        return msgspec.structs.replace(cue, index=index, seconds=seconds)

    def _may_be_overtaken(self, cue: Cue, chain: Sequence[Cue]) -> bool:
        """Whether an unresolved stop has so far matched only before the cue, and would then have it omitted."""
        last_matches = (each[-1] for each in self._matches[len(chain) :] if each)
        earlier = [each for each in chain if each.index <= cue.index]
        return any(
            index < cue.index and not any(match in each.selected for each in earlier) for index, match in last_matches
        )


def _with_commands_run(specs: Sequence[StopSpec]) -> list[StopSpec]:
    """The start of a step is before its commands, so a stop there that shows their output finishes the instant."""
    at_start = list(takewhile(lambda spec: not spec.see and spec.after is None, specs))
    finished = [msgspec.structs.replace(spec, after=0.0) if spec.output else spec for spec in at_start]
    return [*finished, *specs[len(at_start) :]]


def _after(matches: list[Match], index: int) -> list[Match]:
    return matches[bisect_left(matches, index, key=itemgetter(0)) :]


def _last_cue(results: Sequence[Cue | str]) -> Cue | None:
    return next((each for each in reversed(results) if isinstance(each, Cue)), None)


def _is_after(index: int, occurrence: Occurrence, previous: Cue) -> bool:
    """One write can have several facts, so a stop may select another aspect of the previous stop's moment."""
    return index > previous.index or (index == previous.index and occurrence not in previous.selected)


def _omit_overtaken(results: list[Cue | str], spec: StopSpec, index: int, match: Occurrence) -> str:
    """Omits the stops that come after a stop's last match, unless one of them has used that match itself."""
    if any(isinstance(each, Cue) and match in each.selected for each in results):
        return f'"{spec.see}" does not happen again after the previous stop'
    for place, each in enumerate(results):
        if isinstance(each, Cue) and each.index > index:
            results[place] = f'its moment comes after "{spec.see}", but it is written first'
    return f'"{spec.see}" happens only before the previous stop'
