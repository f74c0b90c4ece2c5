"""Prints the stops of a running scenario, with its commands, their output and the expectations."""

import asyncio
import sys
from collections.abc import Callable, Sequence

import click

from kubesim.api.stored import Object
from kubesim.cli.shared.timeline import Timeline
from kubesim.cli.visible import visible
from kubesim.history.narration.events import Line, What
from kubesim.presentation.stops.news import is_command_output
from kubesim.presentation.stops.selection import Omission
from kubesim.presentation.stops.sentences import escape_markdown
from kubesim.presentation.stops.storyboard import Stop
from kubesim.scenario import Loaded
from kubesim.scenario.teaching.live_stops import LiveStops, describe_omission

Ask = Callable[[Stop], None]
UPDATE_SECONDS = 0.25  # Of virtual time.
REPEATED = ("evicting pod", "error when evicting", "Waiting for ")  # By `drain` and `rollout status`; printed once.


def warn_about(loaded: Loaded, omission: Omission) -> None:
    """Prints the warning about an omitted stop."""
    sys.stdout.flush()
    click.echo(f"Warning: {visible(describe_omission(loaded, omission))}", err=True)


class StopPrinter:
    """Follows the rows of a run. `ask` gets the stops with questions. If it `is_paced`, timers print stops on time."""

    def __init__(self, loaded: Loaded, timeline: Timeline, ask: Ask, *, is_paced: bool) -> None:
        self._loaded = loaded
        self._timeline = timeline
        self._ask = ask
        self._is_paced = is_paced
        self._stops = LiveStops(loaded)
        self.storyboard = self._stops.storyboard
        self.events = self._stops.events
        self._verdicts: list[Line] = []
        self._output: dict[str, float] = {}  # The current command's lines, each with its first time.
        self._warned = 0
        self._updated = 0.0
        self._origin: float | None = None  # The loop's time at the start of the run.
        self._timer: asyncio.TimerHandle | None = None

    def add(self, row: Object) -> None:
        """Processes the next row. It may be written inside a component, which must not get the errors of printing."""
        self._stops.add(row)
        if self._is_paced:
            loop = asyncio.get_running_loop()
            self._origin = loop.time() if self._origin is None else self._origin
            if self._timer is None or self._timer.when() > loop.time() + UPDATE_SECONDS:
                self._wake_in(UPDATE_SECONDS)

    def tell(self, line: Line) -> None:
        """Prints the stops that are certain by the time of a narration line."""
        if not self._is_paced and line.seconds >= self._updated + UPDATE_SECONDS:
            self._updated = line.seconds
            self._print(self.storyboard.take())
            self._timeline.show_progress(line.seconds)

    def end(self, *, is_complete: bool) -> None:
        """Prints the remaining stops, and then the expectations. Stops that an error has prevented get no warning."""
        stops = self.storyboard.take(is_complete=True)
        if not is_complete:
            del self.storyboard.omissions[self._warned :]
        self._print(stops, asks=is_complete)
        if self._verdicts:
            self._timeline.paragraph()
        for line in self._verdicts:
            self._timeline.show_verdict(line)

    def _wake_in(self, seconds: float) -> None:
        if self._timer is not None:
            self._timer.cancel()
        self._timer = asyncio.get_running_loop().call_later(seconds, self._update)

    def _update(self) -> None:
        self._timer = None
        now = asyncio.get_running_loop().time() - (self._origin or 0.0)
        self.storyboard.advance(now)
        self._print(self.storyboard.take())
        sys.stdout.flush()
        if (due := self.storyboard.due) is not None:
            self._wake_in(max(due - now, UPDATE_SECONDS))

    def _print(self, stops: Sequence[Stop], *, asks: bool = True) -> None:
        for stop in stops:
            self._print_stop(stop)
            if stop.named_words.ask is not None and asks:
                self._ask(stop)
        if self.storyboard.is_holding:
            return
        lines = self.storyboard.lines
        self.storyboard.lines = []
        self._print_lines(lines)
        for omission in self.storyboard.omissions[self._warned :]:
            self._timeline.end_progress()
            warn_about(self._loaded, omission)
        self._warned = len(self.storyboard.omissions)

    def _print_stop(self, stop: Stop) -> None:
        words = stop.named_words
        if not stop.is_script:
            self._print_lines(stop.lines, shown=f"{words.say} {words.note}")
            self._timeline.show_stop(stop.seconds, words, "" if stop.actor == "fault" else stop.actor)
            return
        # A step's `say` introduces its actions. Without one, the commands speak for themselves.
        said = next((n for n, line in enumerate(stop.lines) if line.style == "say" and line.text == words.say), None)
        self._print_lines(stop.lines[:said])
        if said is not None:
            self._timeline.show_remark(stop.lines[said].seconds, words.say)
            self._print_lines(stop.lines[said:])
        if words.note and not any(line.actor == "packet" for line in stop.lines):  # Its line has the same result.
            self._timeline.show_note(words.note)

    def _print_lines(self, lines: Sequence[Line], shown: str = "") -> None:
        """Prints what a user did and saw, and the scenario's own reports unless they are `shown` in a stop."""
        for line in lines:
            is_report = line.style in ("output", "warning") and line.type in (What.OUTPUT, What.REMARK)
            if line.type == What.VERDICT:
                self._verdicts.append(line)
            elif line.style == "step" or line.type == What.FAULT:
                self._output.clear()
                self._timeline.show_action(line)
            elif is_command_output(line):
                is_first = self._output.setdefault(line.text, line.seconds) == line.seconds
                if is_first or not line.text.startswith(REPEATED):
                    self._timeline.show_action(line)
            elif is_report and escape_markdown(line.text) not in shown:
                self._timeline.show_action(line)
