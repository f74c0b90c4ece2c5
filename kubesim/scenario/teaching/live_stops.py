"""Resolves the stops of a scenario while it runs, from only those rows of its recording that the stops need."""

from kubesim.api import json_codec
from kubesim.api.stored import Object
from kubesim.api.traffic import CLIENT_REQUEST
from kubesim.history.moment_order import LINE_DELAY_SECONDS
from kubesim.history.narration.events import Line
from kubesim.history.recording import ATTEMPT
from kubesim.presentation.figures.catalog import DEFAULT_FIGURE, FIGURES
from kubesim.presentation.figures.figure import Focus
from kubesim.presentation.stops.commentary import lines_of
from kubesim.presentation.stops.figure_choice import figure_that_draws
from kubesim.presentation.stops.occurrences import RECORD_TYPES, record_events
from kubesim.presentation.stops.selection import Omission, Selector
from kubesim.presentation.stops.storyboard import Stop, Storyboard
from kubesim.presentation.turns.question import role_named
from kubesim.scenario.loading.loaded import Loaded
from kubesim.scenario.running.staged_run import recorded_events


class LiveStops:
    """Feeds a storyboard with the rows of a run. `events` are the trace records that the run must produce for it."""

    def __init__(
        self, loaded: Loaded, delay_seconds: float = LINE_DELAY_SECONDS, *, awaits_decisions: bool = True
    ) -> None:
        self._narrates_stops = loaded.scenario.spec.narrates_stops
        figures: set[str] = set()
        selected: set[str] = set()
        figure = DEFAULT_FIGURE
        shown: tuple[str, ...] = ()
        for step in loaded.scenario.spec.steps:
            if step.stops is None:
                figure = DEFAULT_FIGURE
                shown = ()
            for stop in step.stops or ():
                figure = stop.figure or figure
                shown = shown if stop.show is None else tuple(stop.show)
                figures |= {figure, figure_that_draws(figure, Focus(shown=shown))}
                selected.add(Selector(stop.see, {}).type)
                if "requests" in (stop.show or ()):
                    selected.add(CLIENT_REQUEST)
                if stop.ask and stop.ask.decide:
                    selected.update(RECORD_TYPES.get(each, each) for each in role_named(stop.ask.decide).events)
        events = {event for event in record_events() if RECORD_TYPES.get(event, event) in selected}
        # The default figure needs its records only to draw.
        self.events = frozenset(events.union(*(FIGURES[name].events for name in figures - {DEFAULT_FIGURE})))
        self.storyboard = Storyboard(
            draws=False, figures=figures, delay_seconds=delay_seconds, awaits_decisions=awaits_decisions
        )
        self._has_written_stops = bool(figures)
        self._needs_all_rows = loaded.scenario.spec.explains_counterexample
        if self._needs_all_rows:
            self.events = recorded_events()

    def add(self, row: Object) -> None:
        """Processes the next row, which has not been encoded."""
        event = ATTEMPT if "attempt" in row else row.get("record")
        if event is not None and event not in self.events and not self._needs_all_rows:
            return
        if (self._has_written_stops or self._needs_all_rows) and "verb" not in row:
            row = json_codec.loads(json_codec.dumps(row))  # `where` must see the same values as in a recording.
        self.storyboard.add(row)

    def lines_of(self, stop: Stop) -> list[Line]:
        """Returns the narration of a stop, unless the runner narrates a second text."""
        return lines_of(stop) if self._narrates_stops else []

    def take_lines(self, *, is_complete: bool = False) -> list[Line]:
        """Returns the narration of the stops that have become known since the last call."""
        return [line for stop in self.storyboard.take(is_complete=is_complete) for line in self.lines_of(stop)]


def describe_omission(loaded: Loaded, omission: Omission) -> str:
    """Returns the warning about an omitted stop, with its file and line."""
    return f"{loaded.locate('spec', 'steps', omission.step, 'stops', omission.place)}: {omission}"
