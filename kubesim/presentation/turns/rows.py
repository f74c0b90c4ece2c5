"""The figure of the turn "decide each row": a heading row, and rows with cells and buttons.

web/page/turns/row_figure.js draws it. In its texts, `**` encloses bold words. A tone is the name of a colour in the
style sheet, such as `running`, `waiting`, `failed`, `unknown`, `accent`, `quiet` or `pod-2`.
"""

from collections.abc import Sequence
from typing import Literal

from kubesim.presentation.figures.cluster_state import View

PodState = Literal["ready", "starting", "terminating", "stopped", "open"]
MarkKind = Literal[
    "band", "span", "text", "shade", "line", "grid", "wire", "beat", "tick", "cross", "read", "write", "version"
]  # fmt: skip
MarkStyle = Literal["", "solid", "empty", "open", "stem"]  # A solid or empty band, an open span, a line's lower half.


class Words(View, frozen=True, tag="words"):
    """A cell with lines of text. Those after the first are smaller."""

    lines: Sequence[str]
    caption: str = ""
    note: str = ""
    is_quiet: bool = False
    is_narrow: bool = False


class Chips(View, frozen=True, tag="chips"):
    """A cell with short values, such as labels."""

    chips: Sequence[str]
    caption: str = ""
    note: str = ""
    tone: str = ""
    marked: Sequence[str] = ()  # The chips that have changed.


class Mark(View, frozen=True):
    """A shape in a lane. `start` and `end` are positions on the axis."""

    kind: MarkKind
    track: int = 0
    start: float = 0
    end: float | None = None
    text: str = ""
    tone: str = ""
    style: MarkStyle = ""
    after: str = ""  # It appears when this group is answered.


class Lane(View, frozen=True, tag="lane"):
    """A cell with marks on tracks. Its row must state the same facts in `says`."""

    tracks: int
    marks: Sequence[Mark]
    labels: Sequence[str] = ()  # One for each track.


Cell = Words | Chips | Lane


class PodSymbol(View, frozen=True):
    """The square that stands for a Pod."""

    letter: str
    state: PodState


class Row(View, frozen=True):
    """One object and its facts."""

    key: str
    title: str
    cells: Sequence[Cell]
    notes: Sequence[str] = ()  # Below the title.
    pod: PodSymbol | None = None
    says: str = ""  # The facts of its lanes, for a terminal and a screen reader.
    is_stacked: bool = False  # Its cells are below each other.
    is_summary: bool = False  # It follows from the rows above, and does not share their columns.
    group: str = ""  # The functions of row_turn.py set this field and the next.
    buttons: Sequence[str] = ()


class Axis(View, frozen=True):
    """The scale of all lanes, from 0 to `end`."""

    end: float
    ticks: Sequence[tuple[float, str]] = ()
    has_lines: bool = False
    gutter: float = 0  # The width of the tracks' labels, in em.


class Rows(View, frozen=True):
    """All that the figure draws."""

    head: Row
    rows: Sequence[Row]
    axis: Axis | None = None
    legend: Sequence[Mark] = ()  # The text of each mark explains it.


def describe_row(row: Row) -> str:
    """A row's facts as plain text."""
    title = f"{row.title} ({', '.join(row.notes)})" if row.notes else row.title
    facts = "; ".join(filter(None, [*map(_describe_cell, row.cells), row.says]))
    return (f"{title}: {facts}" if facts else title).replace("**", "").removesuffix(".") + "."


def _describe_cell(cell: Cell) -> str:
    if isinstance(cell, Lane):
        return ""
    values = ", ".join(each.removesuffix(".") for each in (cell.lines if isinstance(cell, Words) else cell.chips))
    return " ".join(filter(None, [cell.caption and f"{cell.caption}:", values, cell.note and f"({cell.note})"]))
