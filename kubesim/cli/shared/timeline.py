"""Prints the narration or the stops of a run as it proceeds, with colours and a progress line on a terminal."""

from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING, TextIO

from rich.text import Text

from kubesim.cli.shared.markdown_text import styled
from kubesim.cli.shared.prose import prose_width, wrapped
from kubesim.cli.shared.terminal import Terminal
from kubesim.cli.visible import visible
from kubesim.history.narration.events import Line, What
from kubesim.history.narration.formats import clock
from kubesim.sim import Clock
from kubesim.sim.clock import wall_seconds

if TYPE_CHECKING:  # `why` and `watch` print lines without a simulator.
    from kubesim.presentation.stops.sentences import Words
    from kubesim.scenario import RunResult, Scenario, TrackedExpectation, TrafficExpectation

STYLES = {
    "say": "italic cyan", "step": "bold", "fault": "bold red", "warning": "yellow", "met": "green",
    "failed": "bold red", "output": "dim", "ask": "bold magenta",
}  # fmt: skip
ACTOR_COLUMN = 10 + 2
ACTOR_WIDTH = 25
COLUMNS_MIN = 90  # On a narrower terminal, the text starts right after the actor.
LASTED_SECONDS_MIN = 0.2
PROGRESS_AFTER_SECONDS = 2.0
PROGRESS_EVERY_SECONDS = 0.2


class Timeline:
    """Renders lines to a stream. `time_of` formats the time of a line, by default as minutes since the start."""

    def __init__(
        self, out: TextIO, *, quiet: bool = False, time_of: Callable[[float], str] = clock, shows_stops: bool = False
    ) -> None:
        self._renders_markdown = shows_stops
        self._has_stops = False
        self._is_in_action = False  # Whether a step's `say` or a command was printed last.
        self._console = Terminal(file=out, highlight=False, markup=False, emoji=False, soft_wrap=True)
        self._width = prose_width(out)
        self._quiet = quiet
        self._time_of = time_of
        self._last_clock = ""
        self._clock: Clock | None = None
        self._until = 0.0
        self._started = wall_seconds()
        self._shown = self._started
        self._has_progress = False

    def title(self, scenario: Scenario, seed: int | None) -> None:
        """Prints the scenario's title and introduction."""
        if self._quiet:
            return
        self._console.print(
            Text(visible(scenario.spec.title), style="bold"),
            Text("" if seed is None else f"(seed {seed})", style="dim"),
        )
        for paragraph in scenario.spec.about.strip().split("\n\n"):
            if paragraph:
                self.prose(" ".join(paragraph.split()), "dim")
        self._console.print()

    def follow(self, virtual: Clock, until: float) -> None:
        """Enables the progress line for a long run."""
        self._clock = virtual
        self._until = until

    def show_line(self, line: Line) -> None:
        """Prints one line of the narration. Questions are left to `Quiz`."""
        if line.style == "ask":
            return
        if self._quiet and line.style not in ("met", "failed") and line.type != What.VERDICT:
            self.show_progress(line.seconds)
            return
        self.end_progress()
        self._console.print(self._rendered(line))

    def show_stop(self, seconds: float, words: Words, actor: str) -> None:
        """Prints a stop's title with its actor, and its sentences."""
        self._separate()
        heading = Text(visible(words.title), "bold")
        self._print_text(
            Text.assemble(heading, (visible(f"  [{actor}]") if actor else "", "blue")), self._time(seconds)
        )
        for markdown, style in ((words.say, ""), (words.note, "dim")):
            if markdown:
                self._print_text(styled(markdown, style))
        self._is_in_action = False

    def show_note(self, markdown: str) -> None:
        """Prints a note below the actions that it is about."""
        self._print_text(styled(markdown, "dim"))

    def show_remark(self, seconds: float, markdown: str) -> None:
        """Prints the `say` of a step."""
        self._separate()
        self._print_text(styled(markdown, "magenta"), self._time(seconds))
        self._is_in_action = True
        self._last_clock = self._time_of(seconds)

    def show_action(self, line: Line) -> None:
        """Prints a command, a fault or output between the stops."""
        mark = {"step": "$ ", "fault": "! "}.get(line.style, "  ")
        is_new_time = self._time_of(line.seconds) != self._last_clock
        if not self._is_in_action or (is_new_time and mark.strip()):
            self._separate()
        self.end_progress()
        time = self._time(line.seconds) if is_new_time or not self._is_in_action else ""
        self._is_in_action = True
        self._last_clock = self._time_of(line.seconds)
        actor = f"{line.actor}: " if line.actor not in ("", "you", "fault") else ""
        for each in f"{actor}{line.text}".splitlines() or [""]:
            parts = wrapped(each, self._width - ACTOR_COLUMN, mark, "    ")
            text = Text(f"\n{' ' * ACTOR_COLUMN}".join(parts), STYLES[line.style])
            self._console.print(Text.assemble((f"{time:>10}  ", "dim"), text))
            time = ""
            mark = "  "

    def show_verdict(self, line: Line) -> None:
        """Prints the result of an expectation after the stops."""
        self.end_progress()
        margin = " " * (ACTOR_COLUMN - 2)
        self._console.print("\n".join(wrapped(line.text, self._width, margin, f"{margin}  ")), style=STYLES[line.style])

    def prose(self, markdown: str = "", style: str = "", mark: str = "") -> None:
        """Like `paragraph`, but renders Markdown if this timeline shows stops."""
        if self._renders_markdown and markdown:
            self._print_text(styled(markdown, style), Text(mark, style), indent=ACTOR_COLUMN if mark else 0)
        else:
            self.paragraph(markdown, style, mark)

    def paragraph(self, text: str = "", style: str = "", mark: str = "") -> None:
        """Prints wrapped text. With a `mark` before it, the text starts in the actors' column."""
        self.end_progress()
        first = f"{mark:>{ACTOR_COLUMN - 2}}  " if mark else ""
        self._console.print("\n".join(wrapped(text, self._width, first, " " * len(first))), style=style)

    def verdicts(self, result: RunResult, wall: float, *, is_changed_lesson: bool = False) -> None:
        """Prints how many expectations were met, and how long the run took."""
        from kubesim.scenario import Verdict

        self.end_progress()
        met = sum(entry.verdict is Verdict.MET for entry in result.judged)
        total = len(result.judged)
        style = "bold green" if result.ok else "bold red"
        told = f"{met} of {total} expectations met" if total else "no expectations were given"
        if is_changed_lesson and total:
            style = "bold"
            told = f"Same result as the lesson in {met} of {total} checks"
        if result.is_undecided:
            style = "bold yellow"
            told = f"No verdict, with {met} of {total} expectations met" if total else "No verdict"
        length = clock(result.seconds).strip().partition(".")[0]
        if ":" in length:
            length += " minutes"
        time = f"{length} of virtual time in {wall:.1f} s, seed {result.seed}"
        if result.is_real:
            time = f"{length} of cluster time"
        self._console.print()
        self._console.print(Text(told, style=style), Text(f"({time})", style="dim"))

    def failures(self, failed: Sequence[TrackedExpectation | TrafficExpectation], last_lines: list[Line]) -> None:
        """For each failed expectation: what was expected, what was observed, and the last related events."""
        for entry in failed:
            self._console.print()
            at = f" at {clock(entry.at_seconds).strip()}" if entry.at_seconds is not None else ""
            self._console.print(Text(visible(f"✘ {entry.text}"), style="bold red"))
            for text in (f"expected: {entry.wanted}, {entry.limits}", f"seen{at}: {entry.seen}"):
                self._console.print("\n".join(wrapped(text, self._width, "  ", "    ")))
        self._console.print("\nThe last events before that:")
        for line in last_lines:
            self._console.print(self._rendered(line, with_time=True))

    def advice(self, text: str) -> None:
        """Prints a paragraph. Any further lines are commands, which stay whole so that they can be copied."""
        paragraph, *commands = text.split("\n")
        self.paragraph()
        self.paragraph(paragraph)
        for command in commands:
            self._console.print(Text(visible(command), style="bold"))

    def end_progress(self) -> None:
        """Clears the progress line, if there is one."""
        if self._has_progress:
            self._console.file.write("\r\x1b[K")
            self._has_progress = False

    def _separate(self) -> None:
        self.end_progress()
        if self._has_stops:
            self._console.print()
        self._has_stops = True

    def _time(self, seconds: float) -> str:
        return self._time_of(seconds).strip()

    def _print_text(self, text: Text, mark: Text | str = "", indent: int = ACTOR_COLUMN) -> None:
        """Wraps styled text, with a mark or a time in the margin of its first line."""
        margin = Text(mark, "dim") if isinstance(mark, str) else mark
        for line in text.wrap(self._console, self._width - indent):
            line.rstrip()
            self._console.print(Text.assemble(" " * (indent - 2 - len(margin)), margin, "  " if indent else "", line))
            margin = Text()

    def _rendered(self, line: Line, *, with_time: bool = False) -> Text:
        shown = self._time_of(line.seconds)
        text = Text()
        text.append(f"{shown if with_time or shown != self._last_clock else '':>10}  ", style="dim")
        self._last_clock = shown
        below = f"\n{' ' * ACTOR_COLUMN}"
        if line.style == "say":
            return text.append(below.join(wrapped(line.text, self._width - ACTOR_COLUMN)), style=STYLES[line.style])
        actor, told, cause = lay_out_line(line, self._width)
        text.append(actor, style="blue" if line.style == "change" else STYLES[line.style])
        text.append(told, style=STYLES.get(line.style, ""))
        return text.append(cause, style="dim")

    def show_progress(self, seconds: float) -> None:
        """Updates the progress line of a long run on a terminal."""
        now = wall_seconds()
        if not self._console.is_terminal or now - self._started < PROGRESS_AFTER_SECONDS:
            return
        if now - self._shown >= PROGRESS_EVERY_SECONDS:
            self._shown = now
            self._has_progress = True
            share = min(1.0, seconds / self._until) if self._until else 0.0
            self._console.file.write(f"\r{clock(seconds)} of {clock(self._until).strip()} ({share:.0%})")
            self._console.file.flush()


def lay_out_line(line: Line, width: int) -> tuple[str, str, str]:
    """Lays out a line's actor, text and cause, starting at the actor's column and wrapping with a hanging indent.

    The cause follows the text, or goes below it if it does not fit. An obvious cause is omitted.
    """
    is_wide = width >= COLUMNS_MIN
    name = visible(line.actor)
    actor = f"{name}: " if name else "  "
    if is_wide:
        actor = f"{name:<{ACTOR_WIDTH}} "
    rest = " " * (ACTOR_WIDTH + 1 if is_wide else 2)
    room = width - ACTOR_COLUMN
    below = f"\n{' ' * ACTOR_COLUMN}"
    lasted = f", the last {line.lasted:.1f} s later" if line.lasted >= LASTED_SECONDS_MIN else ""
    lines = wrapped(line.text + lasted, room, actor, rest)
    cause = visible(f"  ← {line.because}") if line.because and not line.obvious else ""
    if len(lines[-1]) + len(cause) > room:
        cause = "".join(below + each for each in wrapped(cause.strip(), room, f"{rest}  ", f"{rest}    "))
    return actor, below.join(lines)[len(actor) :], cause
