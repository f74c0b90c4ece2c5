"""Which figure a scenario shows and whose tables Details opens, at each of its steps."""

from typing import override

from kubesim.presentation.picture.component import ComponentBuilder
from kubesim.sim import Record, Trace

LAYOUT = "layout"  # The event in the trace.
FIGURE = "figure"  # Only a dashboard reads this event.


def announce_layout(trace: Trace, layout: dict[str, object]) -> None:
    """Emits the field `open`, now and for each viewer that starts later."""
    trace.snapshots[LAYOUT] = lambda: trace.emit(LAYOUT, **layout)
    trace.snapshots[LAYOUT]()


def announce_figure(trace: Trace, name: str) -> None:
    """Emits the name of the figure for a running cluster, now and for each viewer that starts later."""
    trace.snapshots[FIGURE] = lambda: trace.emit(FIGURE, name=name)
    trace.snapshots[FIGURE]()


class LayoutBuilder(ComponentBuilder):
    """Builds the entry `open`."""

    name = LAYOUT
    events = (LAYOUT,)

    @override
    def on_record(self, record: Record) -> None:
        for field, value in record.fields.items():
            self.put(field, value)
