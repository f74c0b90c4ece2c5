"""Turns the rows of a recording into stops, with their sentences and the frames of their figures."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from typing import Any

import msgspec

from kubesim.history.figures.catalog import DEFAULT_FIGURE, FIGURES
from kubesim.history.figures.cluster_state import ClusterState
from kubesim.history.figures.figure import Figure, Focus, Frame
from kubesim.history.moment_order import Moment, MomentOrder, StepStart
from kubesim.history.narration.events import Line
from kubesim.history.stops.automatic import automatic_stops
from kubesim.history.stops.frames import FrameRecorder
from kubesim.history.stops.selection import Cue, StopSpec, select_stops
from kubesim.history.stops.sentences import SentenceError, Words, fill_words

# Computing a figure takes time in proportion to the cluster, so only the last moments before a stop become frames.
DRAWN_MOMENTS_MAX = 1500
DRAWN_OBJECTS_MAX = 30_000  # Moments times Pods and nodes.


class Stop(msgspec.Struct, frozen=True):
    """All that the terminal and the page show at one stop."""

    seconds: float
    step: int  # The number of the scenario's step; -1 before the first.
    actor: str
    words: Words  # A Pod is a letter: `B`.
    named_words: Words  # For a reader who also sees kubectl's output: `B (krrfl)`.
    lines: Sequence[Line]  # All narration since the previous stop, including commands, their output and verdicts.
    command: str  # The latest kubectl command, if it ran since the previous stop or its output is shown.
    output: Sequence[str]  # Its output, if the stop shows it.
    figure: str
    highlighted: Sequence[str] = ()
    description: str = ""
    frames: Sequence[Frame] = ()
    revision: int = 0  # Of the last write before it. Several stops can share an instant.


class Storyboard:
    """Takes rows one by one, and returns the stops of each step when it has ended. Without `draws`, it omits frames."""

    def __init__(self, *, draws: bool = True) -> None:
        self.warnings: list[str] = []  # One for each written stop that is omitted.
        self.lines: list[Line] = []  # The narration since the last stop.
        self._draws = draws
        self._order = MomentOrder()
        self._cluster = ClusterState()
        self._figures = {name: figure(self._cluster) for name, figure in FIGURES.items()}
        self._figure = DEFAULT_FIGURE
        self._step: list[Moment] = []  # The moments of the current step.
        self._observed = 0  # How many of them the figures have observed.
        self._skipped: list[Moment] = []  # Moments after the last stop of earlier steps, which the next stop shows.
        self._command = ""
        self._seconds = 0.0

    def add(self, row: Mapping[str, Any]) -> None:
        """Processes the next row of the recording."""
        self._order.add(row)
        self._seconds = max(self._seconds, row["t"])

    def take(self, *, is_complete: bool = False) -> list[Stop]:
        """Returns the stops that have become known since the last call. `is_complete` says that no rows follow."""
        stops: list[Stop] = []
        for moment in self._order.take(None if is_complete else self._seconds):
            if isinstance(moment.source, StepStart):
                stops += self._end_step(moment.seconds)
            self._step.append(moment)
        if is_complete:
            stops += self._end_step(self._seconds)
            self.lines += [each.source for each in self._skipped if isinstance(each.source, Line)]
        return stops

    def _end_step(self, end: float) -> list[Stop]:
        if not self._step:
            return []
        start = self._step[0].source
        number = start.number if isinstance(start, StepStart) else -1
        results: Sequence[Cue | str]
        if isinstance(start, StepStart) and start.stops is not None:
            results = select_stops(msgspec.convert(start.stops, list[StopSpec]), self._step, end)
        else:
            results = automatic_stops(self._step)
        stops = []
        for place, result in enumerate(results):
            stop = result if isinstance(result, str) else self._run_to(result, number)
            if isinstance(stop, str):
                self.warnings.append(f"steps.{number}.stops.{place} is omitted: {stop}")
            else:
                stops.append(stop)
        self._skipped += self._step[self._observed :]
        self._step = []
        self._observed = 0
        return stops

    def _run_to(self, cue: Cue, step: int) -> Stop | str:
        """Advances the figures to a cue. Returns its stop, or the reason why it is omitted."""
        spec = cue.spec
        self._figure = spec.figure or (self._figure if cue.place is not None else DEFAULT_FIGURE)
        figure = self._figures.get(self._figure) or self._figures[DEFAULT_FIGURE]
        focus = Focus(self._objects_of(cue), spec.mark, spec.ask is not None)
        moments = self._skipped + self._step[self._observed : cue.index + 1]
        self._skipped = []
        self._observed = max(self._observed, cue.index + 1)
        frames = self._observe(moments, figure, focus, cue.seconds)
        try:
            words, named_words = self._words(cue, figure, focus)
        except SentenceError as error:
            return str(error)
        lines, self.lines = self.lines, []
        is_new_command = any(line.style == "step" for line in lines)
        return Stop(
            cue.seconds,
            step,
            cue.selected[-1].by if cue.selected and (spec.see or cue.place is None) else "",
            words,
            named_words,
            lines,
            self._command if is_new_command or spec.output else "",
            self._output_at(cue.index) if spec.output else (),
            figure.name,
            figure.highlighted(focus) if self._draws else (),
            figure.describe(focus) if self._draws else "",
            frames,
            self._cluster.revision,
        )

    def _observe(self, moments: Sequence[Moment], drawn: Figure, focus: Focus, seconds: float) -> list[Frame]:
        size = len(self._cluster.all("Pod")) + len(self._cluster.node_keys()) + 1 if self._draws else 1
        is_booting = (isinstance(each.source, StepStart) and each.source.number == 0 for each in moments)
        boot = next((index for index, is_first in enumerate(is_booting) if is_first), 0)
        first = max(boot, len(moments) - min(DRAWN_MOMENTS_MAX, DRAWN_OBJECTS_MAX // size))
        recorder = None
        for index, moment in enumerate(moments):
            if self._draws and index == first:
                recorder = FrameRecorder(drawn, focus)
            self._cluster.observe(moment)
            for figure in self._figures.values():
                figure.observe(moment)
            if isinstance(moment.source, Line):
                self.lines.append(moment.source)
                self._command = moment.source.text if moment.source.style == "step" else self._command
            if recorder is not None:
                recorder.add(moment)
        if self._draws and recorder is None:
            recorder = FrameRecorder(drawn, focus)
        self._cluster.now = seconds
        return recorder.finish(seconds) if recorder else []

    def _objects_of(self, cue: Cue) -> tuple[str, ...]:
        keys = [each.key for each in cue.selected]
        for each in cue.selected:  # A fault names hosts and processes, such as `node-2` or `kubelet/node-2`.
            hosts = (str(each.values.get(end, "")).rpartition("/")[2] for end in ("target", "peer"))
            keys += [f"Node {host}" for host in hosts if "verb" in each.values and self._cluster.get(f"Node {host}")]
        return tuple(dict.fromkeys(filter(None, keys)))

    def _words(self, cue: Cue, figure: Figure, focus: Focus) -> tuple[Words, Words]:
        spec = cue.spec
        if cue.place is None:
            words = Words(spec.title, spec.say, spec.note, spec.ask)
            return words, words
        values = values_of(cue, figure, focus) | {"elapsed": cue.seconds - self._step[0].seconds}
        cluster = self._cluster

        def with_name(key: str) -> str:
            return f"{letter} ({cluster.suffix_of(key)})" if (letter := cluster.letter_of(key)) else key

        return fill_words(spec, values, lambda key: cluster.letter_of(key) or key), fill_words(spec, values, with_name)

    def _output_at(self, index: int) -> list[str]:
        """Returns the output of the step's latest command. kubectl prints it after the writes that a stop selects."""
        output: list[str] = []
        for place, moment in enumerate(self._step):
            line = moment.source
            if isinstance(line, Line) and line.style == "step":
                if place > index:
                    break
                output = []
            elif isinstance(line, Line) and line.style == "output" and not line.actor and not line.due:
                output.append(line.text.removeprefix("refused, as expected: "))
        return output


def values_of(cue: Cue, figure: Figure, focus: Focus) -> dict[str, Any]:
    """Returns the values of the figure, and over them those of the selected moment."""
    values = figure.values(focus)
    if not cue.selected:
        return values
    values |= {name: value for name, value in cue.selected[-1].fields.items() if value != ""}
    values["names"] = list(dict.fromkeys(each.name for each in cue.selected))
    if pods := list(dict.fromkeys(each.key for each in cue.selected if each.kind == "Pod" and each.key)):
        values |= {"pod": pods[-1], "pods": pods}
    return values


def stops_of(rows: Iterable[Mapping[str, Any]], *, draws: bool = True) -> tuple[list[Stop], list[str]]:
    """Returns the stops of a whole recording, and a warning for each written stop that is omitted."""
    storyboard = Storyboard(draws=draws)
    for row in rows:
        storyboard.add(row)
    return storyboard.take(is_complete=True), storyboard.warnings
