"""Finds where a written stop disagrees with its figure or its moment, although it can be shown."""

import re
from collections.abc import Iterator, Mapping
from collections.abc import Set as AbstractSet
from typing import Any

from kubesim.presentation.figures.drawn_parts import drawn_parts
from kubesim.presentation.figures.figure import Figure, Focus
from kubesim.presentation.figures.targets import find_target, is_target
from kubesim.presentation.stops.occurrences import AMBIGUOUS_NAMES
from kubesim.presentation.stops.selection import Cue, Omission, StopSpec

# An HPA's replicas or workload, where a sentence needs the value or the target of its metric.
USED_AS_METRIC = re.compile(
    r"\{(?:current|target)\} ?%|target (?:of|is) \{target\}"
    r"|(?:CPU|usage|utilization|load) (?:is|at|of|is at) \{current\}"
)


class Disagreements:
    """Collects the warnings about the stops of a run."""

    def __init__(self) -> None:
        self._targets: dict[str, Omission] = {}  # What the stops show or mark, with the warning if it never exists.
        self._found: list[tuple[set[str], Omission]] = []  # With the targets whose absence would explain each.

    def check(self, cue: Cue, step: int, figure: Figure | None, focus: Focus) -> bool:
        """Notes the problems of a stop at which the figure is. Returns False if its mark is not drawn."""
        for target in filter(is_target, (cue.spec.mark, *focus.shown)):
            reason = f"{target} does not exist at any time of the run"
            self._targets.setdefault(target, Omission(cue.place or 0, reason, step, is_shown=True))
        if cue.place is None:
            return True
        for reason in _misused_placeholders(cue.spec, cue.selected[-1].values if cue.selected else {}):
            self._found.append((set(), Omission(cue.place, reason, step, is_shown=True)))
        return figure is None or self._check_marks(cue, step, figure, focus)

    def _check_marks(self, cue: Cue, step: int, figure: Figure, focus: Focus) -> bool:
        mark = cue.spec.mark
        if not (mark or focus.choices):
            return True
        parts = drawn_parts(figure.state(focus), cue.seconds)
        is_drawn = not mark or not parts.isdisjoint(_outlined_for(mark, figure, focus))
        missing = [] if is_drawn else [mark]
        missing += [each for each in focus.choices if each not in parts]
        others = ", ".join(each for each in figure.marks if each in parts and each not in missing)
        for each in dict.fromkeys(missing):
            reason = f"the figure {figure.name} does not draw the mark {each!r} at this stop; choose another moment"
            reason += f", or one of {others}" if others else " or figure"
            self._found.append(({each, *focus.shown}, Omission(cue.place or 0, reason, step, is_shown=True)))
        return is_drawn

    def take(self, keys: AbstractSet[str]) -> list[Omission]:
        """Returns the warnings when the run has ended. `keys` are those of all its objects."""
        absent = {name: each for name, each in self._targets.items() if keys.isdisjoint(find_target(name, keys))}
        warnings = [*absent.values(), *(each for names, each in self._found if names.isdisjoint(absent))]
        self._targets.clear()
        self._found.clear()
        return warnings


def _outlined_for(mark: str, figure: Figure, focus: Focus) -> list[str]:
    """Without the marked object, a figure outlines something else."""
    outlined = list(figure.highlighted(focus))
    if not is_target(mark):
        return outlined
    return [each for each in outlined if figure.stands_for(each, focus)]


def _misused_placeholders(spec: StopSpec, values: Mapping[str, Any]) -> Iterator[str]:
    is_of_autoscaler = all(name in values for name in AMBIGUOUS_NAMES.values())
    text = " ".join(f"{spec.title} {spec.say} {spec.note}".split())
    if is_of_autoscaler and (found := USED_AS_METRIC.search(text)):
        yield (
            f'"{found[0]}": here {{current}} is the number of replicas, and {{target}} is the workload; '
            "the metric has {usage} and {target_value}"
        )
