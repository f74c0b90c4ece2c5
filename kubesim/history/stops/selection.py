"""Finds the moments of the stops that an author has written for a step."""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Sequence
from fnmatch import fnmatchcase
from operator import attrgetter
from typing import Any

import msgspec

from kubesim.history.moment_order import Moment
from kubesim.history.stops.occurrences import Occurrence, known_types, occurrences_of
from kubesim.history.where import CheckError, Where, target_of
from kubesim.kubectl.command import unknown

SAME_INSTANT_SECONDS = 1e-6


class StopSpec(msgspec.Struct, frozen=True):
    """A stop as it is written. lessons/scenario/stops.py describes the fields."""

    title: str = ""
    say: str = ""
    note: str = ""
    see: str = ""
    where: dict[str, Any] = {}
    all: bool = False
    after: float | None = None
    figure: str = ""
    mark: str = ""
    output: bool = False
    ask: dict[str, Any] | None = None


class Cue(msgspec.Struct, frozen=True):
    """A stop with its place among the moments of its step."""

    spec: StopSpec
    index: int  # Of the last moment that it includes.
    seconds: float
    selected: Sequence[Occurrence] = ()
    place: int | None = None  # Its index among the written stops. An automatic stop has none, and is not a template.


class Selector:
    """`see: TYPE [KIND[/NAME]]` with its `where`. Raises CheckError if it is invalid."""

    def __init__(self, see: str, where: dict[str, Any]) -> None:
        self._type, _, target = see.strip().partition(" ")
        resource, self._name = target_of(target.strip(), "see") if target.strip() else (None, "")
        self._kind = resource.kind if resource else ""
        self._where = Where(where)

    def check_type(self) -> None:
        """Raises CheckError if this version of kubesim never records the type."""
        if self._type not in known_types():
            raise CheckError(f"see: {unknown(f'moment {self._type!r}', self._type, known_types())}")

    def matches(self, occurrence: Occurrence) -> bool:
        """Whether it selects an occurrence. System objects match only by name."""
        if occurrence.type != self._type or self._kind not in ("", occurrence.kind):
            return False
        is_named = (
            fnmatchcase(occurrence.name, self._name) if self._name else not occurrence.namespace.startswith("kube-")
        )
        return is_named and self._where.holds(occurrence.fields, {})


def select_stops(specs: Sequence[StopSpec], moments: Sequence[Moment], end: float) -> list[Cue | str]:
    """Returns each stop's cue, or the reason why it is omitted. The step's moments last until the time `end`.

    A stop selects the first match after the previous stop. If its only matches are earlier, the stops in between have
    probably selected the wrong moments, so they are omitted as well.
    """
    occurrences = [(index, each) for index, moment in enumerate(moments) for each in occurrences_of(moment)]
    results: list[Cue | str] = []
    for place, spec in enumerate(specs):
        previous = _last_cue(results) or Cue(spec, 0, moments[0].seconds)
        if not spec.see:
            is_orphan = bool(results) and isinstance(results[-1], str)
            cue = Cue(spec, previous.index, previous.seconds, previous.selected, place)
            results.append("the stop before it is omitted" if is_orphan else _run_on(cue, moments, end))
            continue
        selector = Selector(spec.see, spec.where)
        matches = [(index, each) for index, each in occurrences if selector.matches(each)]
        if not matches:
            results.append(f'no "{spec.see}"{" with these values" if spec.where else ""} happens in this step')
            continue
        later = [(index, each) for index, each in matches if _is_after(index, each, previous)]
        if not later:
            results.append(_omit_overtaken(results, spec, *matches[-1]))
            continue
        later = later if spec.all else later[:1]
        index = later[-1][0]
        cue = Cue(spec, index, moments[index].seconds, [each for _, each in later], place)
        results.append(_run_on(cue, moments, end))
    return results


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


def _run_on(cue: Cue, moments: Sequence[Moment], end: float) -> Cue | str:
    if cue.spec.after is None:
        return cue
    seconds = cue.seconds + cue.spec.after
    if seconds > end + SAME_INSTANT_SECONDS:
        return f"the step ends before another {cue.spec.after:g} s have passed"
    index = bisect_right(moments, seconds + SAME_INSTANT_SECONDS, key=attrgetter("seconds")) - 1
    return msgspec.structs.replace(cue, index=index, seconds=seconds)
