"""What `kubesim run` does with a scenario: loads it, runs it, prints the narration and writes the recording."""

import asyncio
import io
import os
import sys
from collections.abc import Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Any, NamedTuple

import click
from msgspec.structs import replace

from kubesim.cli.learn.run_progress import mark_run_done, save_answer
from kubesim.cli.main import FAILED, NO_VERDICT
from kubesim.cli.shared.many_nodes import advise_numpy
from kubesim.cli.shared.output_files import check_page_path, check_trace_path, refuse_inputs, write_trace
from kubesim.cli.shared.quiz import Quiz
from kubesim.cli.shared.run_ending import complete_run
from kubesim.cli.shared.timeline import Timeline
from kubesim.cli.shared.trust import load_with_consent
from kubesim.cluster import NotReachedError, SimCluster
from kubesim.history.narration.events import Line
from kubesim.history.narration.traffic_outages import OutageMerger
from kubesim.scenario import (
    Loaded,
    RunResult,
    ScenarioError,
    Verdict,
    run_scenario,
)
from kubesim.scenario.running.result import StepTimeoutError
from kubesim.scenario.spec.questions import Question, result_name
from kubesim.sim import Mode, SimLoop, SimulationError
from kubesim.sim import run as run_on_virtual_time
from kubesim.sim.clock import wall_seconds
from kubesim.sim.doubts import assumptions

if TYPE_CHECKING:
    from kubesim.cli.learn.stop_printer import StopPrinter
    from kubesim.presentation.stops.storyboard import Stop
    from kubesim.presentation.turns.turn import Turn
    from kubesim.scenario.experiment.outcomes import Outcome
    from kubesim.scenario.teaching.commentary import OrderedCommentary
    from kubesim.serve.bridge.run_bus import RunBus


def load(scenario: str, overrides: tuple[str, ...], *, untrusted: bool) -> Loaded:
    """Loads the scenario, after the user has agreed to its Python code and outside files."""
    os.environ.setdefault("PYDANTIC_DISABLE_PLUGINS", "1")  # Otherwise pydantic reads every installed package's files.
    try:
        loaded = load_with_consent(scenario, overrides, refuses=untrusted, needs_steps=False)
        if loaded.experiment is not None:
            from kubesim.scenario.experiment.outcomes import load_case

            for case in loaded.experiment.cases:
                load_case(loaded, case)
    except ScenarioError as error:
        raise click.UsageError(str(error)) from None
    nodes = loaded.scenario.spec.cluster.nodes
    advise_numpy(nodes if isinstance(nodes, int) else len(nodes))
    return loaded


def finish(loaded: Loaded, result: RunResult | None, error: str, command: str) -> int:
    """Returns the exit code. Marks a lesson as seen unless it has failed, and prints `command` after a failure."""
    if result is not None and not result.has_failed and not error:
        mark_run_done("lesson", loaded.path)
        return NO_VERDICT if result.is_undecided else 0
    if loaded.variation.is_changed_lesson and not error:
        return 0 if loaded.variation.may_differ else FAILED
    sys.stdout.flush()
    click.echo(f"{error}To reproduce it: {command}", err=True)
    return FAILED


class RunOptions(NamedTuple):
    """How to run a scenario. None means maximum speed, and no log."""

    seed: int
    speed: float | None
    tell: str
    log: str | None


class RunPrinter:
    """Prints a run: its title, its stops or lines, its questions and its results."""

    def __init__(self, loaded: Loaded, options: RunOptions, *, quiet: bool, asks: bool) -> None:
        shows_stops = options.tell == "stops" and not quiet
        self.timeline = Timeline(sys.stdout, quiet=quiet, shows_stops=shows_stops)
        self.stops: StopPrinter | None = None
        self.commentary: OrderedCommentary | None = None
        self._loaded = loaded
        self._outages: OutageMerger[Line] = OutageMerger()
        self._seconds = 0.0  # Of the latest line.
        if shows_stops:
            from kubesim.cli.learn import stop_printer  # It imports the figures.

            self.stops = stop_printer.StopPrinter(
                loaded, self.timeline, self._ask_at, is_paced=options.speed is not None
            )
        elif loaded.scenario.spec.has_stops:
            from kubesim.scenario.teaching import commentary

            self.commentary = commentary.OrderedCommentary(loaded, self._show, is_paced=options.speed is not None)
        self.timeline.title(loaded.scenario, options.seed)
        self._is_read = not quiet and sys.stdout.isatty()
        self._quiz = Quiz(self.timeline) if asks and self._is_read and sys.stdin.isatty() else None
        self._is_changed_lesson = loaded.variation.is_changed_lesson
        self._speed = options.speed
        self._started = wall_seconds()

    def tell(self, line: Line) -> None:
        """Processes the next line of the narration."""
        if self.stops is not None:
            self.stops.tell(line)
        elif self.commentary is not None:
            self.commentary.tell(line)
        else:
            self._show(line)

    @property
    def omits_stops(self) -> bool:
        """Whether a written stop has caused a warning."""
        viewer = self.stops or self.commentary
        return viewer is not None and bool(viewer.storyboard.omissions)

    def _show(self, line: Line) -> None:
        self._seconds = max(self._seconds, line.seconds)
        self._outages.add(line.seconds, line, line)
        if self._speed is not None:  # A paced run reports each recovery when it happens.
            self._outages.release()
        self._show_merged()

    def _show_merged(self) -> None:
        for original, merged in self._outages.take(self._seconds):
            if original.ask is not None:
                self._ask(original.ask)
            else:
                self.timeline.show_line(merged or original)

    def end(self, *, is_complete: bool) -> None:
        """Finishes the narration. A run that an error has ended asks no more questions."""
        self._speed = None  # The loop has ended.
        if self.stops is not None:
            self.stops.end(is_complete=is_complete)
        if self.commentary is not None:
            self._quiz = self._quiz if is_complete else None
            self.commentary.end()
        self._outages.release()
        self._show_merged()
        self.timeline.end_progress()
        if self.commentary is not None and is_complete:
            from kubesim.cli.learn.stop_printer import warn_about

            for omission in self.commentary.storyboard.omissions:
                warn_about(self._loaded, omission)

    def sum_up(self, result: RunResult, outcome: Outcome | None, argument: str, *, has_report: bool) -> RunResult:
        """Prints the results and suggests further options. `argument` is how the user has named the scenario.

        Returns the result, which for an experiment has the doubts about all its cases.
        """
        if outcome is not None:
            from kubesim.cli.learn.experiment_results import conclude_experiment

            return replace(result, doubts=conclude_experiment(argument, self._loaded, outcome, self.timeline))
        notes = []
        if self._loaded.scenario.spec.levels:
            notes.append(
                "This is one round of a drill. In a terminal and without options, `kubesim run` asks all levels."
            )
        if self._quiz is not None and self._quiz.judged:
            notes.append(f"Correct answers: {sum(self._quiz.judged)} of {len(self._quiz.judged)}.")
        if self._is_read and self.stops is not None:
            notes.append("--tell story prints every change.")
        if self._is_read and not has_report:
            notes.append("--report run.html saves the run as an interactive page.")
        if notes:
            self.timeline.paragraph()
            self.timeline.paragraph(" ".join(notes), "dim")
        self.timeline.verdicts(result, wall_seconds() - self._started, is_changed_lesson=self._is_changed_lesson)
        if result.has_failed and not self._is_changed_lesson:
            failed = [entry for entry in result.judged if entry.verdict is Verdict.FAILED]
            self.timeline.failures(failed, result.last_lines)
            for line in assumptions(result.doubts):
                self.timeline.advice(line)
        if result.advice:
            self.timeline.advice(result.advice)
        return result

    def _ask_at(self, stop: Stop) -> None:
        """Asks a stop's question, and stores the result under the words that the lesson's page shows."""
        words = stop.words
        result = self._ask(stop.named_words.ask or {}, stop.turns)
        if result and words.ask and not self._is_changed_lesson:
            save_answer(self._loaded.path, result_name(words.title, words.ask["question"]), result)

    def _ask(self, question: dict[str, Any], turns: Sequence[Turn] = ()) -> str:
        """Returns the result, or "" if the question is not asked."""
        result = ""
        if self._quiz is None:
            return result
        asked = wall_seconds()
        loop = asyncio.get_running_loop() if self._speed is not None else None
        if isinstance(loop, SimLoop):
            loop.pause()  # Otherwise the clock would catch up on the time that the user took to answer.
        if turns:
            result = self._quiz.play(question["question"], turns, question.get("answer", ""))
        elif "decide" not in question:
            result = self._quiz.ask(Question.model_validate(question))
        self._started += wall_seconds() - asked
        if isinstance(loop, SimLoop) and self._speed is not None:
            loop.pace(self._speed, work_takes_time=False)
        return result


class OutputFiles(NamedTuple):
    """The files that a run writes."""

    trace: Path | None
    report: Path | None

    def check(self, scenario: Path) -> None:
        """Checks before the run that the files can be written, and that they are not inputs."""
        if self.report is not None:
            check_page_path(self.report, [scenario])
        if self.trace is not None:
            refuse_inputs(self.trace, [scenario])
            check_trace_path(self.trace)
        if self.trace is not None and self.report is not None and self.trace.resolve() == self.report.resolve():
            raise click.UsageError(f"{self.trace} is both the trace and the report; specify another file")

    def write(self, recording: io.BytesIO | None) -> None:
        """Writes the recording and the report, also after a failure, when they are most useful."""
        if recording is None or not recording.tell():
            return
        if self.trace is not None:
            write_trace(self.trace, recording.getvalue())
        if self.report is not None:
            from kubesim.cli.inspect.report import write_report  # Most runs have none.
            from kubesim.history.recording import decode_lines

            write_report(self.report, decode_lines(recording.getvalue().splitlines()))


class RecordingSinks(NamedTuple):
    """The destinations of a run's recording, other than the screen."""

    recording: io.BytesIO | None
    bus: RunBus | None

    def write(self, line: bytes) -> None:
        """Writes one line to all sinks."""
        for outlet in self:
            if outlet is not None:
                outlet.write(line)


def bus_for(url: str | None, name: str) -> RunBus | None:
    """The bus that a run is published on."""
    if not url:
        return None
    from kubesim.cli.shared.bus_options import broker  # Most runs use no broker.

    address = broker(url)
    if address.is_teacher:
        raise click.UsageError("a run can only be published to an MQTT broker; use mqtt://HOST:1883/classroom")
    from kubesim.serve.bridge.run_bus import RunBus

    return RunBus(address, name)


def play_and_write(
    loaded: Loaded, telling: RunPrinter, options: RunOptions, files: OutputFiles, mqtt: str | None
) -> tuple[RunResult | None, Outcome | None, str]:
    """Like `play`, and writes the recording to the files and the broker. Also runs the other cases of an experiment."""
    outlets = RecordingSinks(io.BytesIO() if any(files) else None, bus_for(mqtt, loaded.scenario.metadata.name))
    try:
        result, error = play(loaded, telling, options, outlets)
        outcome = None if result is None else complete_run(loaded, result, outlets.recording)
        return result, outcome, error
    finally:
        files.write(outlets.recording)
        if outlets.bus is not None and (lost := outlets.bus.close()):
            click.echo(f"Warning: {lost}", err=True)


def play(
    loaded: Loaded, telling: RunPrinter, options: RunOptions, outlets: RecordingSinks
) -> tuple[RunResult | None, str]:
    """Runs the scenario at maximum or the given speed. Returns its result, and a message if an error ended it."""
    viewer = telling.stops or telling.commentary

    def begin(cluster: SimCluster) -> None:
        telling.timeline.follow(cluster.sim.clock, loaded.scenario.spec.until)
        if outlets.bus is not None:
            outlets.bus.follow(cluster, loaded)
        if options.speed is not None:
            pace_when_booted(cluster, options.speed)
        if options.log is not None:
            from kubesim.cli.learn.run_logs import log_to  # Lazy: structlog is slow to import.

            for_stops = viewer.events if viewer and not any(outlets) else ()
            log_to(cluster.sim, sys.stderr, as_json=options.log == "json", without=for_stops)

    async def main() -> RunResult:
        return await run_scenario(
            loaded,
            telling.tell,
            seed=options.seed,
            trace_to=outlets if any(outlets) else None,
            everything=options.tell == "everything",
            on_cluster=begin,
            viewer=viewer,
            shows_secrets=not any(outlets),
        )

    result: RunResult | None = None
    try:
        result = run_on_virtual_time(main)
    except KeyboardInterrupt:
        telling.stops = None  # The remaining stops could answer an open question.
        telling.commentary = None
        raise
    except ScenarioError as error:
        raise click.UsageError(str(error)) from None
    except (SimulationError, NotReachedError) as error:
        return error.result if isinstance(error, StepTimeoutError) else None, f"Error: {error}\n"
    finally:
        telling.end(is_complete=result is not None)
    return result, ""


def pace_when_booted(cluster: SimCluster, speed: float) -> None:
    """Boots as fast as possible, then lets time pass at `speed`."""
    loop = cluster.sim.loop
    assert isinstance(loop, SimLoop)

    def pace() -> None:
        if loop.mode is Mode.VIRTUAL:
            loop.pace(speed, work_takes_time=False)  # Then printing cannot change the run.

    cluster.on_booted.append(pace)
