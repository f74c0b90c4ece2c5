"""Turns the rows of a recording into stops, with their sentences and the frames of their figures."""

import re
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from contextlib import suppress
from functools import partial
from itertools import chain, cycle, zip_longest
from typing import Any

import msgspec

from kubesim.api.stored import Object
from kubesim.api.wire import ADDED, DELETED
from kubesim.flags.history import flags_at, recorded_flags
from kubesim.history.moment_order import LINE_DELAY_SECONDS, Moment, StepStart, has_written_stops
from kubesim.history.narration.events import REFUSED, Line, What
from kubesim.history.narration.old_recordings import with_typed_lines
from kubesim.history.narration.traffic_outages import CLIENT
from kubesim.history.recording.moments import Write
from kubesim.history.where import CheckError
from kubesim.phrases import format_duration
from kubesim.presentation.figures.catalog import DEFAULT_FIGURE, FIGURES
from kubesim.presentation.figures.cluster_state import ClusterState, key_of
from kubesim.presentation.figures.figure import Figure, Focus, Frame
from kubesim.presentation.figures.targets import find_target, is_target
from kubesim.presentation.past.marks import Mark
from kubesim.presentation.past.recorded import Interval, PastFrame, RecordedPast
from kubesim.presentation.picture.actors import component_of
from kubesim.presentation.picture.entries import short
from kubesim.presentation.stops.agreement import Disagreements
from kubesim.presentation.stops.automatic import INSTANT_SECONDS, AutomaticStops
from kubesim.presentation.stops.clock import elapsed_on_clock
from kubesim.presentation.stops.counterexample.race_moments import race_moments
from kubesim.presentation.stops.counterexample.reads import COUNTEREXAMPLE, READING_COMMANDS, Reads
from kubesim.presentation.stops.experiment import ExperimentOutline, ExperimentStops
from kubesim.presentation.stops.figure_choice import choose_figure, figure_that_draws
from kubesim.presentation.stops.frames import FrameRecorder
from kubesim.presentation.stops.merged_order import MergedOrder
from kubesim.presentation.stops.news import is_command_output, is_refusal
from kubesim.presentation.stops.selection import SAME_INSTANT_SECONDS, Cue, Omission, StopSpec, WrittenStops
from kubesim.presentation.stops.sentences import SentenceError, Words, fill_words
from kubesim.presentation.stops.transcript import fitting_output
from kubesim.presentation.turns.question import DecisionQuestion
from kubesim.presentation.turns.turn import Turn
from kubesim.sim import DecisionRecord, Record

# Computing a figure takes time in proportion to the cluster, so only the last moments before a stop become frames.
DRAWN_MOMENTS_MAX = 1500
EXPERIMENT_DRAWN_MOMENTS_MAX = 60  # Most of its moments are requests, and a reader waits while they are drawn.
DRAWN_OBJECTS_MAX = 30_000  # Moments times Pods and nodes.
NAME = r"[a-z0-9](?:[-.a-z0-9]*[a-z0-9])?"
POD_KEY = re.compile(rf"Pod {NAME}/({NAME})")
REACHED_POD = re.compile(rf"(answered by|connected to) ({NAME}/{NAME})")  # In the result of a packet.
POD_IN_TRACE = re.compile(rf"\b[Tt]he (Pod {NAME}/{NAME})")
POD_NAMES = re.compile(rf"\b(Pods? (?:such as )?)({NAME}(?:(?:, | and ){NAME})*)")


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
    is_script: bool = False  # It shows the `say`, an action or a question of a step without written stops.
    shown: Sequence[str] = ()  # Its `show`.
    commentary: Words | None = None  # Of a written stop, for a reader without its figure: Pods have their full names.
    etcd_revision: int = 0  # Like `revision`, but including the writes that are not recorded, such as heartbeats.
    turns: Sequence[Turn] = ()  # If its question has `decide`. Without turns, such a question is not asked.


class Storyboard:
    """Takes rows one by one, and returns each stop as soon as later rows cannot change it.

    Without `draws`, stops have no frames. Then `figures` may name the only figures whose values the stops use.
    It waits `delay_seconds` for merged narration lines, which only automatic stops and `Stop.lines` need in order.
    With `awaits_decisions`, it returns no stop while a question waits for the decision that answers it.
    """

    def __init__(
        self,
        *,
        draws: bool = True,
        figures: Collection[str] = FIGURES,
        delay_seconds: float = LINE_DELAY_SECONDS,
        awaits_decisions: bool = True,
    ) -> None:
        self.omissions: list[Omission] = []
        self.lines: list[Line] = []  # The narration since the last stop.
        self._draws = draws
        self._moments: list[Moment] = []  # With `draws`: all so far.
        self._intervals: list[Interval] = []  # With `draws`: the moments that lead to each stop.
        self._drawn_moments_max = DRAWN_MOMENTS_MAX
        self._order = MergedOrder(delay_seconds)
        self._cluster = ClusterState()
        self._figures = {name: FIGURES[name](self._cluster) for name in FIGURES if draws or name in figures}
        self._figure = DEFAULT_FIGURE
        self._shown: tuple[str, ...] = ()
        self._outline = ExperimentOutline()
        self._automatic = AutomaticStops()
        self._chooser: AutomaticStops | WrittenStops = self._automatic  # Of the current step.
        self._step = -1
        self._began = 0.0
        self._count = 0  # The number of moments in the step.
        self._unobserved: list[Moment] = []  # The latest moments, which the figures have not observed yet.
        self._printed: list[tuple[int, Line]] = []  # The commands of the step and their output, with their indexes.
        self._command = self._earlier_command = ""  # The latest command now, and at the previous stop.
        self._errors: dict[str, Frame] = {}  # By figure: the last frame with an error response.
        self._seconds = 0.0
        self._etcd_revision = 0
        self._last_stop: StopSpec | None = None  # The conclusion of a counterexample.
        self._rows: list[Object] | None = None  # Only of a counterexample, whose stops are chosen when it has ended.
        self._has_stop = self._has_lines = False
        self._keys: set[str] = set()  # Of all objects so far. Only used for membership tests.
        self._recorded: set[str] = set()  # The types of the trace records so far.
        self._disagreements = Disagreements()
        self._awaits_decisions = awaits_decisions
        self._questions: dict[DecisionQuestion, Omission] = {}  # The open ones, each with the place of its stop.
        self._held: list[Stop] = []

    @property
    def cluster(self) -> ClusterState:
        """The objects and decisions that the figures have observed."""
        return self._cluster

    @property
    def is_holding(self) -> bool:
        """Whether it holds back stops, which precede `lines`."""
        return bool(self._held)

    @property
    def warnings(self) -> list[str]:
        """One for each written stop that is omitted, or disagrees with its figure."""
        return list(map(str, self.omissions))

    @property
    def due(self) -> float | None:
        """After `take`, the time after which it may return more, even if no row is added until then."""
        if self._rows is not None:
            return None
        chosen = None if self._order.is_holding else self._chooser.due
        times = (self._order.due, None if chosen is None else chosen + self._order.delay_seconds)
        return min((each for each in times if each is not None), default=None)

    def add(self, row: Mapping[str, Any]) -> None:
        """Processes the next row of the recording."""
        if "meta" in row:
            self._cluster.flags = flags_at(recorded_flags([row]), 0)
            self._rows = [] if row["meta"].get(COUNTEREXAMPLE) else None
            with suppress(KeyError, msgspec.ValidationError):  # It is no experiment, or one of another release.
                self._outline = msgspec.convert(row["meta"]["experiment"], ExperimentOutline)
                self._chooser = self._automatic = ExperimentStops(self._outline)
                self._drawn_moments_max = EXPERIMENT_DRAWN_MOMENTS_MAX
                self._order.merges = False  # Its stops show only the first outage, and its charts all others.
        if "end" in row and isinstance(stop := row.get("stop"), dict):
            title, say, note = (str(stop.get(name, "")) for name in ("title", "say", "note"))
            self._last_stop = StopSpec(title, say, note)
        if self._rows is not None:
            self._rows.append(dict(row))
        self._order.add(row)
        self._has_lines |= "line" in row
        self._cluster.keeps_cards |= has_written_stops(row)
        if not row.get("initial"):  # Those rows have the times of the boot.
            self.advance(row["t"])

    def advance(self, seconds: float) -> None:
        """Notes that the run has reached a time."""
        self._seconds = max(self._seconds, seconds)

    def take(self, *, is_complete: bool = False) -> list[Stop]:
        """Returns the stops that have become known since the last call. `is_complete` says that no rows follow."""
        self._held += self._resolve(is_complete=is_complete)
        for question, place in list(self._questions.items()):
            if is_complete:
                question.close()
            if question.problem:
                self.omissions.append(msgspec.structs.replace(place, reason=question.problem))
            if not question.is_open:
                del self._questions[question]
        if self._questions:
            return []
        stops = self._held
        self._held = []
        return stops

    def _resolve(self, *, is_complete: bool) -> list[Stop]:
        if self._rows is not None:
            return self._take_counterexample(self._rows) if is_complete else []
        stops: list[Stop] = []
        for moment in self._order.take(None if is_complete else self._seconds):
            if isinstance(start := moment.source, StepStart):
                stops += self._end_step(moment.seconds, continues=start.stops is None)
                self._begin_step(start, moment.seconds)
            elif isinstance(line := moment.source, Line) and (line.style == "step" or is_command_output(line)):
                self._printed.append((self._count, line))
            elif isinstance(write := moment.source, Write) and write.change.kind != "Event":
                self._keys.add(key_of(write))
            elif isinstance(moment.source, Record):
                self._recorded.add(moment.source.event)
            self._chooser.add(self._count, moment)
            self._unobserved.append(moment)
            if self._draws:
                self._moments.append(moment)
            self._count += 1
        if not is_complete:
            stops += self._stops_of(self._chooser.take(self._order.complete_until(self._seconds)))
            self._observe(self._moments_before(self._chooser.settled - (DRAWN_MOMENTS_MAX if self._draws else 0)))
            return stops
        stops += self._end_step(self._seconds, continues=False)
        self.omissions += self._disagreements.take(self._keys)
        if self._last_stop is not None:
            stops += self._stops_of([Cue(self._last_stop, self._count - 1, self._seconds)])
            self._last_stop = None
        if self._has_lines and not self._has_stop:
            spec = StopSpec("The end", f"The run ends after {format_duration(self._seconds)}.")
            stops += self._stops_of([Cue(spec, self._count - 1, self._seconds)])
        if self._questions:
            self._observe(self._moments_before(self._count))
        self.lines += [each.source for each in self._moments_before(self._count) if isinstance(each.source, Line)]
        return stops

    def _take_counterexample(self, rows: list[Object]) -> list[Stop]:
        from kubesim.presentation.stops.counterexample.choice import CounterexampleStops  # It imports `why`.

        self._rows = None
        reads = Reads(is_reached=False)
        with suppress(KeyError, msgspec.ValidationError):  # An error has ended the run.
            reads = msgspec.convert(next((row for row in reversed(rows) if "end" in row), {})["reads"], Reads)
        moments = race_moments(self._order, rows, reads)
        self._unobserved = list(moments)
        self._moments = moments if self._draws else []
        self._count = len(moments)
        self._recorded = {each.source.event for each in moments if isinstance(each.source, Record)}
        stops = self._stops_of(CounterexampleStops(rows, moments, reads, self._seconds).cues(self._last_stop))
        self._last_stop = None
        for index, stop in enumerate(stops):
            if stop.command.startswith(READING_COMMANDS) and not stop.is_script:  # The output would hide its text.
                stops[index] = msgspec.structs.replace(stop, command="", output=())
        return stops + self._resolve(is_complete=True)

    def with_common_layouts(self, stops: Sequence[Stop]) -> list[Stop]:
        """Gives each figure one layout for all drawn stops of the lesson."""
        states = {}
        for name in dict.fromkeys(stop.figure for stop in stops):
            drawn = [frame.state for stop in stops if stop.figure == name for frame in stop.frames]
            states[name] = iter(self._figures[name].with_common_layout(drawn))
        result = []
        for stop in stops:
            frames = [msgspec.structs.replace(frame, state=next(states[stop.figure])) for frame in stop.frames]
            result.append(msgspec.structs.replace(stop, frames=frames))
        return result

    def draw_past(self, stops: Sequence[Stop]) -> tuple[list[PastFrame], list[Mark]]:
        """Returns the frames and marks for the slider. `stops` are all that `take` has returned."""
        last = self._intervals[-1] if stops else Interval(0, 0, 0)
        rest = msgspec.structs.replace(last, start=last.end, end=len(self._moments), seconds=self._seconds)
        past = RecordedPast(self._moments, self._cluster.flags)
        drawn = past.draw([*self._intervals, rest])
        # The frames of the stops take part in the layout, so that it does not change when the slider leaves a stop.
        laid_out: list[PastFrame] = []
        for frames, stop in zip_longest(drawn, stops):
            laid_out += frames
            for frame in stop.frames[-1:] if stop else ():
                laid_out.append(PastFrame(stop.figure, frames[-1].position, frame.state, ""))
        for name in dict.fromkeys(frame.figure for frame in laid_out):
            own = [frame for frame in laid_out if frame.figure == name]
            states = self._figures[name].with_common_layout([frame.state for frame in own])
            for each, state in zip(own, states, strict=True):
                each.state = state
        return list(chain.from_iterable(drawn)), past.marks

    def _begin_step(self, start: StepStart, seconds: float) -> None:
        self._step = start.number
        self._began = seconds
        self._count = 0
        # A stop can show the output of the latest command, even if an earlier step has run it.
        latest = max((place for place, (_, line) in enumerate(self._printed) if line.style == "step"), default=0)
        self._printed = [(-1, line) for _, line in self._printed[latest:]]
        if start.stops is None:
            self._use_automatic_stops()
            return
        try:
            specs = msgspec.convert(start.stops, list[StopSpec])
            for place, spec in enumerate(specs):  # A stop passes its figure and `show` on even if it is omitted.
                self._figure = spec.figure or self._figure
                self._shown = self._shown if spec.show is None else spec.show
                specs[place] = msgspec.structs.replace(spec, figure=self._figure, show=self._shown)
            self._chooser = WrittenStops(specs)
        except (msgspec.ValidationError, CheckError) as error:  # Another release has written the recording.
            self.omissions += [Omission(place, str(error), start.number) for place in range(len(start.stops))]
            self._use_automatic_stops()

    def _use_automatic_stops(self) -> None:
        self._chooser = self._automatic
        self._figure = DEFAULT_FIGURE
        self._shown = ()

    def _end_step(self, end: float, *, continues: bool) -> list[Stop]:
        if isinstance(self._chooser, WrittenStops):
            return self._stops_of(self._chooser.end_step(end))
        return self._stops_of(self._chooser.end_step(end, continues=continues))

    def _stops_of(self, results: Iterable[Cue | Omission]) -> list[Stop]:
        stops = []
        for result in results:
            stop = result if isinstance(result, Omission) else self._run_to(result)
            if isinstance(stop, Omission):
                self.omissions.append(msgspec.structs.replace(stop, step=self._step))
            else:
                stops.append(stop)
                self._has_stop = True
        return stops

    def _moments_before(self, index: int) -> list[Moment]:
        """Removes and returns the unobserved moments before an index of the current step."""
        moments = self._unobserved[: max(0, len(self._unobserved) - self._count + index)]
        del self._unobserved[: len(moments)]
        return moments

    def _run_to(self, cue: Cue) -> Stop | Omission:
        """Advances the figures to a cue. Returns its stop, or the reason why it is omitted."""
        if cue.place is None:
            cue = msgspec.structs.replace(cue, spec=self._outline.with_figure(cue.spec, self._step))
        spec = cue.spec
        name = spec.figure if spec.figure in FIGURES else DEFAULT_FIGURE
        moments = self._moments_before(cue.index + 1)
        focus = self._focus_of(cue, moments)
        if cue.place is None and cue.selected and not spec.figure:
            name, focus = choose_figure(cue.selected[0].type, focus, moments, self._cluster, self._recorded)
        source_of_values = self._figures.get(name)
        name = figure_that_draws(name, focus)
        figure = self._figures.get(name)
        frames: Sequence[Frame] = ()
        if self._draws and figure:
            frames = self._with_refusal(cue, name, self._draw(moments, figure, focus, cue.seconds))
        else:
            self._observe(moments)
            if figure and cue.place is not None:
                figure.closing_frames(focus)  # They advance a figure that shows one moment in stages.
        self._cluster.now = cue.seconds
        try:
            words, named_words, commentary = self._words(cue, source_of_values, focus)
        except SentenceError as error:
            return Omission(cue.place or 0, str(error))
        is_marked = self._disagreements.check(cue, self._step, figure, focus)
        lines, self.lines = self.lines, []
        command, output = self._command_of(cue, lines, named_words)
        self._earlier_command = self._command
        if self._draws:
            start = self._intervals[-1].end if self._intervals else 0
            self._intervals.append(
                Interval(start, len(self._moments) - len(self._unobserved), cue.seconds, name, focus)
            )
        return Stop(
            cue.seconds,
            self._step,
            cue.selected[-1].by if cue.selected and (spec.see or cue.place is None) else "",
            words,
            named_words,
            lines,
            command,
            output,
            name,
            self._highlighted(cue, figure, focus) if self._draws and figure and is_marked else (),
            figure.describe(figure.state(focus), focus) if self._draws and figure else "",
            frames,
            self._cluster.revision,
            _is_script(cue),
            focus.shown,
            commentary,
            max(self._cluster.revision, self._etcd_revision),
            self._open_question(cue, focus),
        )

    def _open_question(self, cue: Cue, focus: Focus) -> Sequence[Turn]:
        """Returns a list that later moments fill."""
        ask = cue.spec.ask
        if not (self._awaits_decisions and ask and "decide" in ask):
            return ()
        question = DecisionQuestion(ask, self._cluster, focus.objects)
        self._questions[question] = Omission(cue.place or 0, "", self._step, is_shown=True)
        return question.turns

    def _observe(self, moments: Iterable[Moment], recorder: FrameRecorder | None = None) -> None:
        for moment in moments:
            source = moment.source
            if isinstance(source, DecisionRecord) and not self._figures:
                continue
            for question in self._questions:
                question.observe(moment)
            self._cluster.observe(moment)
            for figure in self._figures.values():
                figure.observe(moment)
            if isinstance(source, Line):
                self.lines.append(source)
                self._command = source.text if source.style == "step" else self._command
            elif isinstance(source, Write):
                self._etcd_revision = source.change.revision
            elif not isinstance(source, StepStart):
                self._etcd_revision = source.after
            if recorder is not None:
                recorder.add(moment)

    def _draw(self, moments: Sequence[Moment], figure: Figure, focus: Focus, seconds: float) -> list[Frame]:
        is_booted = (isinstance(each.source, StepStart) and each.source.number == 0 for each in moments)
        boot = next((index for index, is_first in enumerate(is_booted) if is_first), 0)
        while boot < len(moments) and isinstance(write := moments[boot].source, Write) and write.change.initial:
            boot += 1
        first = max(boot, len(moments) - self._drawn_moments_max)
        self._observe(moments[:first])
        changes = (each.source.change for each in moments[first:] if isinstance(each.source, Write))
        size = sum(change.verb == ADDED and change.kind in ("Pod", "Node") for change in changes)
        size += len(self._cluster.all("Pod")) + len(self._cluster.node_keys()) + 1
        drawn = max(first, len(moments) - DRAWN_OBJECTS_MAX // size)
        self._observe(moments[first:drawn])
        recorder = FrameRecorder(figure, focus)
        self._observe(moments[drawn:], recorder)
        self._cluster.now = seconds
        return figure.with_common_scale(recorder.finish(seconds))

    def _with_refusal(self, cue: Cue, figure: str, frames: list[Frame]) -> list[Frame]:
        """An automatic stop that explains a refusal repeats the response if the stop of the command has shown it."""
        if cue.place is not None:
            return frames
        errors = [frame for frame in frames if any(each.kind == "error" for each in frame.messages)]
        if errors:
            self._errors[figure] = errors[-1]
        elif (
            (error := self._errors.get(figure))
            and cue.seconds - error.now <= INSTANT_SECONDS
            and is_refusal(cue.selected[0].type if cue.selected else "")
        ):
            return [*frames, Frame(cue.seconds, frames[-1].state, error.messages)]
        return frames

    def _focus_of(self, cue: Cue, moments: Sequence[Moment]) -> Focus:
        spec = cue.spec
        actor = cue.selected[-1].by if cue.selected else ""
        explains_refusal = cue.place is None and any(is_refusal(each.type) for each in cue.selected[:1])
        choices = spec.choice_marks
        focus = Focus(
            (), spec.mark, spec.ask is not None, spec.show or (), explains_refusal, actor=actor, choices=choices
        )
        if is_target(spec.mark):
            exists = dict.fromkeys(self._cluster.keys(), True)
            writes = (each.source for each in moments if isinstance(each.source, Write))
            exists |= {key_of(write): write.change.verb != DELETED for write in writes}
            marked = find_target(spec.mark, (key for key in exists if exists[key]))
            return msgspec.structs.replace(focus, objects=tuple(marked), mark="")
        keys = [each.key for each in cue.selected]
        if hosts := _fault_targets(cue):
            changes = (each.source.change for each in moments if isinstance(each.source, Write))
            new = {change.new.name for change in changes if change.kind == "Node"}
            keys += [f"Node {host}" for host in hosts if host in new or self._cluster.get(f"Node {host}")]
        return msgspec.structs.replace(focus, objects=tuple(dict.fromkeys(filter(None, keys))))

    def _highlighted(self, cue: Cue, figure: Figure, focus: Focus) -> Sequence[str]:
        """An automatic stop about nothing that exists, such as a refused Pod, highlights the component that acts."""
        if cue.place is not None or any(map(self._cluster.get, focus.objects)):
            return figure.highlighted(focus)
        actors = [*_fault_targets(cue), *(each.by.partition("/")[0] for each in cue.selected if each.by)]
        if "traffic" in actors:
            return (
                ["requests"] if "requests" in focus.shown and "requests" in figure.marks else figure.highlighted(focus)
            )
        return [each for each in map(component_of, actors) if each in figure.marks][:1] or figure.highlighted(focus)

    def _words(self, cue: Cue, figure: Figure | None, focus: Focus) -> tuple[Words, Words, Words | None]:
        cluster = self._cluster

        def letter(key: str) -> str:
            return cluster.letter_of(key) or _pod_name(key)

        def with_name(key: str) -> str:
            return f"{letter(key)} ({cluster.suffix_of(key)})" if cluster.letter_of(key) else letter(key)

        if cue.place is None:
            return _with_letters(cue, letter), _with_letters(cue, with_name), None
        values = values_of(cue, figure, focus) | {"elapsed": elapsed_on_clock(self._began, cue.seconds)}
        fill = partial(fill_words, cue.spec, values)
        return fill(letter), fill(with_name), fill(_pod_name)

    def _command_of(self, cue: Cue, lines: Sequence[Line], words: Words) -> tuple[str, Sequence[str]]:
        """Returns the command that a stop shows, and its output."""
        lines = [line for line in lines if line.seconds >= self._began - SAME_INSTANT_SECONDS]  # Of this step.
        if cue.place is not None:
            is_shown = cue.spec.output or any(line.style == "step" for line in lines)
            return self._command if is_shown else "", self._output_at(cue) if cue.spec.output else ()
        printed = [line for line in lines if line.style == "step" or is_command_output(line)]
        if not printed:
            return "", ()
        command = printed.pop(0).text if printed[0].style == "step" else self._earlier_command
        output = [f"$ {line.text}" if line.style == "step" else line.text.removeprefix(REFUSED) for line in printed]
        return command, fitting_output(output, command, words.say, words.note)

    def _output_at(self, cue: Cue) -> list[str]:
        """Returns what the latest command has printed. kubectl prints after the writes that a stop selects."""
        output: list[Line] = []
        for index, line in self._printed:
            if line.style == "step" and index > cue.index:
                break
            if line.style == "step":
                output = []
            elif not output or line.seconds <= max(cue.seconds, output[0].seconds) + INSTANT_SECONDS:
                output.append(line)
        return [line.text.removeprefix(REFUSED) for line in output]


def _pod_name(key: str) -> str:
    return found[1] if (found := POD_KEY.fullmatch(key)) else key


def _fault_targets(cue: Cue) -> list[str]:
    """Returns the hosts and components of the selected faults: `node-2` for `node-2` and for `kubelet/node-2`."""
    ends = (each.values.get(end) for each in cue.selected if each.type == What.FAULT for end in ("target", "peer"))
    return [str(end).rpartition("/")[2] for end in ends if end]


def _is_script(cue: Cue) -> bool:
    return cue.place is None and any(each.type == What.REMARK for each in cue.selected)


def _with_letters(cue: Cue, name_pod: Callable[[str], str]) -> Words:
    """Replaces the names of Pods in the sentences of an automatic stop. An author's text stays as it is."""
    spec = cue.spec
    if _is_script(cue):
        note = REACHED_POD.sub(lambda found: f"{found[1]} Pod " + name_pod(f"Pod {found[2]}"), spec.note)
        return Words(spec.title, spec.say, note, spec.ask)
    if any(each.by.startswith(CLIENT) for each in cue.selected):
        say, note = (
            POD_IN_TRACE.sub(lambda found: f"Pod {name_pod(found[1])}", each) for each in (spec.say, spec.note)
        )
        return Words(spec.title, say, note)
    namespaces = (each.name if each.kind == "Namespace" else each.namespace for each in cue.selected)
    namespace = next(filter(None, namespaces), "default")
    pods = [each for each in cue.selected if each.kind == "Pod"]
    # Pods of several namespaces can have the same name. A sentence lists them in the order of their selection.
    keys = {pod.name: cycle([each.key for each in pods if each.name == pod.name]) for pod in pods}

    def key_of_pod(name: str) -> str:
        return next(keys[name]) if name in keys else f"Pod {namespace}/{name}"

    def replace(found: re.Match[str]) -> str:
        return found[1] + re.sub(NAME, lambda name: name_pod(key_of_pod(name[0])), found[2])

    return Words(spec.title, POD_NAMES.sub(replace, spec.say), POD_NAMES.sub(replace, spec.note))


def values_of(cue: Cue, figure: Figure | None, focus: Focus) -> dict[str, Any]:
    """Returns the values of the figure, and over them those of the selected moment."""
    values = dict(figure.values(focus)) if figure else {}
    if figure and is_target(cue.spec.mark):
        values["marked"] = [
            key if key.startswith("Pod ") else short(key) for key in focus.objects if figure.cluster.get(key)
        ]
    if not cue.selected:
        return values
    values |= {name: value for name, value in cue.selected[-1].fields.items() if value != "" or name not in values}
    values["names"] = list(dict.fromkeys(each.name for each in cue.selected if each.name))
    if pods := list(dict.fromkeys(each.key for each in cue.selected if each.kind == "Pod" and each.key)):
        values |= {"pod": pods[-1], "pods": pods}
    return values


def storyboard_of(rows: Iterable[Mapping[str, Any]], *, draws: bool = True) -> Storyboard:
    """Returns a storyboard that has all rows of a recording."""
    storyboard = Storyboard(draws=draws)
    for row in with_typed_lines(list(rows)):
        storyboard.add(row)
    return storyboard


def stops_of(rows: Iterable[Mapping[str, Any]], *, draws: bool = True) -> tuple[list[Stop], list[str]]:
    """Returns the stops of a whole recording, and a warning for each written stop that is omitted."""
    storyboard = storyboard_of(rows, draws=draws)
    stops = storyboard.take(is_complete=True)
    return storyboard.with_common_layouts(stops) if draws else stops, storyboard.warnings
