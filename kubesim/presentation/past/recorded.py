"""Draws the time between the stops of a recording.

A figure remembers what it has drawn, such as the places of Pods. So the run is observed again by separate figures, and
the stops are the same with and without the slider.
"""

from collections.abc import Collection, Iterator, Sequence
from itertools import accumulate

import msgspec
from msgspec.structs import replace

from kubesim.api.wire import ADDED, DELETED
from kubesim.flags.extra_config import ExtraConfig
from kubesim.history.moment_order import Moment, StepStart
from kubesim.history.recording.moments import Write
from kubesim.presentation.figures.catalog import DEFAULT_FIGURE, FIGURES
from kubesim.presentation.figures.cluster_state import ClusterState, View
from kubesim.presentation.figures.figure import Figure, Focus, Frame
from kubesim.presentation.past.marks import MarkFinder
from kubesim.presentation.past.sampling import DIGITS, Position, may_change, positions_of, sample

FRAMES_MAX = 500  # Besides those at marks and at the ends of the intervals.
DRAWN_OBJECTS_MAX = 100_000  # Frames times Pods and nodes.


class Interval(msgspec.Struct, frozen=True):
    """The moments from `start` to before `end`, which lead to a stop at `seconds`, and how it draws them."""

    start: int
    end: int
    seconds: float
    figure: str = DEFAULT_FIGURE
    focus: Focus = Focus()


class PastFrame(msgspec.Struct):
    """A state of a figure. It is true from `position` until the next frame, unless `outdated` is earlier."""

    figure: str
    position: Position
    state: View
    description: str
    outdated: Position | None = None  # The first later change that has no frame.


class RecordedPast:
    """The marks and the frames of a whole run."""

    def __init__(self, moments: Sequence[Moment], flags: ExtraConfig) -> None:
        self._moments = moments
        self._flags = flags
        self._positions = positions_of(moments, 0)
        self.marks = MarkFinder().find(moments, self._positions)
        self._marked = {mark.position for mark in self.marks}
        self._frames_max = min(FRAMES_MAX, DRAWN_OBJECTS_MAX // (_largest_size(moments) + 1))
        self._initial = next((index for index, each in enumerate(moments) if not _is_initial(each)), len(moments))

    def draw(self, intervals: Sequence[Interval]) -> list[list[PastFrame]]:
        """Returns the frames of each interval. The whole cluster replaces a figure that shows nothing of it."""
        share = self._frames_max // (2 * len(intervals))
        drawn = list(self._draw_all(intervals, share))
        silent = [index for index, each in enumerate(intervals) if _is_constant(drawn[index]) and self._has_news(each)]
        replaced = [replace(intervals[index], figure=DEFAULT_FIGURE, focus=Focus()) for index in silent]
        for index, frames in zip(silent, self._draw_all(replaced, share), strict=True):
            if not _is_constant(frames):
                drawn[index] = frames
        return drawn

    def _has_news(self, interval: Interval) -> bool:
        """Whether anything changes before the instant of the stop, which the stop itself shows."""
        return interval.figure != DEFAULT_FIGURE and any(
            isinstance(self._moments[index].source, Write) or self._positions[index] in self._marked
            for index in range(interval.start, interval.end)
            if self._moments[index].seconds < interval.seconds
        )

    def _draw_all(self, intervals: Sequence[Interval], share: int) -> Iterator[list[PastFrame]]:
        """Each interval gets `share` frames. The other half of all frames goes to those with many moments."""
        cluster = ClusterState()
        cluster.flags = self._flags
        cluster.keeps_cards = any(isinstance(each.source, StepStart) and each.source.stops for each in self._moments)
        figures = {name: FIGURES[name](cluster) for name in dict.fromkeys(each.figure for each in intervals)}
        observed = 0
        for interval in intervals:
            indexes = range(max(interval.start, self._initial), max(interval.end, self._initial))
            for moment in self._moments[observed : indexes.start]:
                _observe(moment, cluster, figures.values())
            count = share + self._frames_max * len(indexes) // (2 * len(self._moments) + 1)
            figure = figures[interval.figure]
            focus = replace(interval.focus, is_asking=False)
            frames = self._draw_interval(indexes, figure, focus, figures.values(), count)
            observed = indexes.stop
            cluster.now = interval.seconds
            list(figure.closing_frames(focus))  # The next interval starts with what this stop has shown.
            yield _scaled(frames, figure, Frame(interval.seconds, figure.state(focus)))

    def _draw_interval(
        self, indexes: range, figure: Figure, focus: Focus, figures: Collection[Figure], count: int
    ) -> list[PastFrame]:
        cluster = figure.cluster
        changing = dict.fromkeys(index for index in indexes if may_change(figure, focus, self._moments[index]))
        chosen = sample(self._moments, self._positions, list(changing), self._marked, count)
        drawn_positions = {self._positions[index] for index in chosen}
        state = figure.state(focus)
        start = Position(round(cluster.now, DIGITS), cluster.revision)
        frames = [PastFrame(figure.name, start, state, figure.describe(state, focus))]
        for index in indexes:
            _observe(self._moments[index], cluster, figures)
            position = self._positions[index]
            if index in chosen:
                state = figure.state(focus)
                if state != frames[-1].state or frames[-1].outdated:
                    frames.append(PastFrame(figure.name, position, state, figure.describe(state, focus)))
            elif index in changing and position not in drawn_positions:
                frames[-1].outdated = frames[-1].outdated or position
        return frames


def _observe(moment: Moment, cluster: ClusterState, figures: Collection[Figure]) -> None:
    cluster.observe(moment)
    for figure in figures:
        figure.observe(moment)


def _scaled(frames: list[PastFrame], figure: Figure, last: Frame) -> list[PastFrame]:
    """Gives the frames the axes of their stop, as far as those reach back."""
    for frame in frames:
        scaled = figure.with_common_scale([Frame(frame.position.seconds, frame.state), last])[0]
        if scaled.now == frame.position.seconds:
            frame.state = scaled.state
    return frames


def _is_constant(frames: Sequence[PastFrame]) -> bool:
    return all(each.state == frames[0].state for each in frames)


def _is_initial(moment: Moment) -> bool:
    return isinstance(moment.source, Write) and moment.source.change.initial


def _largest_size(moments: Sequence[Moment]) -> int:
    """Returns the largest number of Pods and nodes at any time."""
    changes = (each.source.change for each in moments if isinstance(each.source, Write))
    growth = ({ADDED: 1, DELETED: -1}.get(each.verb, 0) for each in changes if each.kind in ("Pod", "Node"))
    return max(accumulate(growth, initial=0))
