"""Chooses the moments at which a figure is computed, because that takes time in proportion to the cluster."""

from bisect import bisect_right
from collections.abc import Collection, Iterable, Sequence
from itertools import pairwise
from typing import NamedTuple

from kubesim.api.traffic import CLIENT_REQUEST
from kubesim.history.moment_order import Moment
from kubesim.history.recording.moments import Write
from kubesim.presentation.figures.catalog import DEFAULT_FIGURE
from kubesim.presentation.figures.figure import Figure, Focus
from kubesim.sim import Record

UNDRAWN_KINDS = ("Event", "Lease")
DIGITS = 6  # Of a position's seconds, as in recordings.


class Position(NamedTuple):
    """A point in a cluster's history. Many writes can share an instant."""

    seconds: float
    revision: int  # Of the latest write.


def positions_of(moments: Iterable[Moment], revision: int) -> list[Position]:
    """Returns the position of each moment. `revision` is that of the last write before them."""
    positions = []
    for moment in moments:
        if isinstance(moment.source, Write):
            revision = moment.source.change.revision
        positions.append(Position(round(moment.seconds, DIGITS), revision))
    return positions


def is_needed_by(figure: Figure, moment: Moment) -> bool:
    """Whether a figure observes a moment."""
    return not isinstance(moment.source, Record) or moment.source.event in figure.events


def may_change(figure: Figure, focus: Focus, moment: Moment) -> bool:
    """Whether a moment can change the drawing. Most moments of a large cluster are heartbeats."""
    source = moment.source
    if isinstance(source, Write):
        return source.change.kind not in UNDRAWN_KINDS
    if isinstance(source, Record) and source.event == CLIENT_REQUEST and figure.name == DEFAULT_FIGURE:
        return "requests" in focus.shown
    return is_needed_by(figure, moment)


def sample(
    moments: Sequence[Moment],
    positions: Sequence[Position],
    changing: Sequence[int],
    marked: Collection[Position],
    count: int,
) -> set[int]:
    """Chooses among the indexes `changing`: the last one, one for each marked position, and `count` more.

    The states that last longest come first, so that most of the slider is exact. A quarter is spread over all moments.
    Beyond that, trace records such as heartbeats and traffic only get what is left.
    """
    last_at = {positions[index]: index for index in changing}
    if len(last_at) <= count:
        return set(last_at.values())
    changes = sorted({last_at[positions[each]] for each in changing if not isinstance(moments[each].source, Record)})
    durations = {
        index: positions[following].seconds - positions[index].seconds
        for index, following in pairwise([*changes, changing[-1]])
    }
    lasting = sorted(filter(durations.get, changes), key=durations.__getitem__, reverse=True)
    chosen = {*lasting[: count // 2], *_spread(list(last_at.values()), count // 4)}
    for candidates in (lasting, changes, last_at.values()):
        chosen.update(_spread([index for index in candidates if index not in chosen], count - len(chosen)))
    return chosen | {changing[-1]} | _at_marks(positions, changing, marked)


def _spread(indexes: Sequence[int], count: int) -> list[int]:
    count = min(count, len(indexes))
    return [indexes[place * len(indexes) // count] for place in range(count)]


def _at_marks(positions: Sequence[Position], changing: Sequence[int], marked: Collection[Position]) -> set[int]:
    """Returns the last change up to each marked position."""
    ends = {positions[index]: index for index in range(changing[0], changing[-1]) if positions[index] in marked}
    counts = (bisect_right(changing, end) for end in ends.values())
    return {changing[count - 1] for count in counts if count}
