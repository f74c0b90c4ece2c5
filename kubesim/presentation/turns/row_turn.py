"""Creates the turn "decide each row" from rows and their recorded answers."""

from collections.abc import Mapping, Sequence
from typing import NamedTuple

from msgspec.structs import replace

from kubesim.presentation.turns.rows import Axis, Mark, Row, Rows, describe_row
from kubesim.presentation.turns.turn import Option, Turn, require

FIGURE = "rows"
ONE = "one"  # The group of `select_one`.


class Reply(NamedTuple):
    """What happened to a row, and why. All texts are plain."""

    heading: str
    reason: str
    quote: str = ""  # What Kubernetes itself reports.


class AskedRow(NamedTuple):
    """A row with an option for each of its buttons."""

    row: Row
    options: Sequence[Option]


def ask(row: Row, buttons: Sequence[str], right: str, reply: Reply) -> AskedRow:
    """Makes a row a question, whose group is the row's key. Every button gets the same reply."""
    require(right in buttons, f"{row.title} has no button for the answer {right!r}")
    options = [
        Option(f"{row.key}/{each}", each, each == right, *reply, group=row.key, reveals=each != right)
        for each in buttons
    ]
    return AskedRow(replace(row, group=row.key, buttons=tuple(buttons)), options)


def select_one(rows: Sequence[Row], verb: str, right: str, replies: Mapping[str, Reply]) -> list[AskedRow]:
    """Makes all rows one question. `right` and the keys of `replies` are keys of rows."""
    asked = []
    for row in rows:
        button = f"{verb} {row.key}"
        option = Option(f"{row.key}/{button}", describe_row(row), row.key == right, *replies[row.key], group=ONE)
        asked.append(AskedRow(replace(row, group=ONE, buttons=(button,)), [option]))
    return asked


def row_turn(head: Row, rows: Sequence[AskedRow], axis: Axis | None = None, legend: Sequence[Mark] = ()) -> Turn:
    """The turn with these rows. Its `chosen` is the answer of the last group."""
    options = [option for each in rows for option in each.options]
    state = Rows(head, [each.row for each in rows], axis, legend)
    chosen = [option.key for option in options if option.is_right][-1]
    return Turn(FIGURE, describe_row(head), state, options, chosen)
