"""The results of a sweep: a file with one JSON line per run, and their summary and plot."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from html import escape
from pathlib import Path
from statistics import median
from typing import NamedTuple

import msgspec

from kubesim.testing.sweep_runs import Outcome


def read_results(path: Path) -> list[Outcome]:
    """Reads a results file, ignoring a truncated last line. Raises ValueError if the file is invalid."""
    outcomes = []
    lines = path.read_bytes().splitlines(keepends=True)
    for number, line in enumerate(lines, 1):
        try:
            outcomes.append(msgspec.json.decode(line, type=Outcome))
        except msgspec.DecodeError as error:
            if number == len(lines) and not line.endswith(b"\n"):
                break
            raise ValueError(f"{path}: line {number} is not a sweep result ({error})") from None
    return outcomes


def write_results(path: Path, outcomes: Iterable[Outcome]) -> None:
    """Rewrites the whole file."""
    path.write_bytes(b"".join(as_line(outcome) for outcome in outcomes))


def as_line(outcome: Outcome) -> bytes:
    """One line of the file."""
    return msgspec.json.encode(outcome) + b"\n"


class Cause(NamedTuple):
    """Failures that differ only in numbers and generated names. `simplest` is the shortest, with the lowest seed."""

    times: int
    simplest: Outcome


def causes_of(outcomes: Iterable[Outcome]) -> list[Cause]:
    """Groups the failures by cause, the most frequent first."""
    by_cause: dict[str, list[Outcome]] = {}
    for outcome in outcomes:
        if outcome.failure:
            by_cause.setdefault(outcome.cause, []).append(outcome)
    causes = [Cause(len(alike), min(alike, key=size_of)) for alike in by_cause.values()]
    return sorted(causes, key=lambda cause: (-cause.times, cause.simplest.seed))


def size_of(outcome: Outcome) -> tuple[int, int, list[tuple[int, str]], int]:
    """The sort key for simplicity: short failure messages first, then small settings and low seeds."""
    settings = [(len(value), value) for _, value in sorted(outcome.settings.items())]
    return len(outcome.failure.splitlines()), len(outcome.settings), settings, outcome.seed


class Summary(NamedTuple):
    """A figure over all runs that have it."""

    name: str
    least: float
    median: float
    most: float


def summaries_of(outcomes: Sequence[Outcome]) -> list[Summary]:
    """Every figure, in order of appearance."""
    values: dict[str, list[float]] = {}
    for outcome in outcomes:
        for name, value in outcome.figures.items():
            values.setdefault(name, []).append(value)
    return [Summary(name, min(found), median(found), max(found)) for name, found in values.items()]


# The plot of a figure has one dot per run and one column per combination of settings.

COLUMN = 120
HEIGHT = 300
LEFT = 70
TOP = 40
BOTTOM = 40
LINES = 5


def plot(outcomes: Sequence[Outcome], figure: str) -> str:
    """Plots a figure as SVG, skipping the runs that lack it. Raises ValueError if no run has it."""
    columns: dict[str, list[Outcome]] = {}
    for outcome in sorted(outcomes, key=lambda each: each.seed):
        if figure in outcome.figures:
            columns.setdefault(name_of(outcome), []).append(outcome)
    if not columns:
        known = sorted({name for outcome in outcomes for name in outcome.figures})
        raise ValueError(f'no run has a figure "{figure}"; available figures: {", ".join(known) or "none"}')
    values = [outcome.figures[figure] for column in columns.values() for outcome in column]
    least = min(values)
    most = max(values)
    scale = HEIGHT / ((most - least) or 1)

    def y(value: float) -> float:
        return round(TOP + HEIGHT - (value - least) * scale, 1)

    width = LEFT + COLUMN * len(columns)
    height = TOP + HEIGHT + BOTTOM
    parts = [
        f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 {width} {height}" font-family="sans-serif"',
        ' font-size="12">',
        '<rect width="100%" height="100%" fill="white"/>',
        f'<text x="8" y="20" font-weight="bold">{escape(figure)}</text>',
    ]
    for step in range(LINES if most > least else 1):
        value = least + (most - least) * step / (LINES - 1)
        parts.append(
            f'<path d="M{LEFT} {y(value)}H{width}" stroke="#ddd"/><text x="8" y="{y(value) + 4}">{value:.5g}</text>'
        )
    for number, (name, column) in enumerate(columns.items()):
        left = LEFT + COLUMN * number
        parts.append(f'<text x="{left + 10}" y="{height - 14}">{escape(name)}</text>')
        for index, outcome in enumerate(column):
            x = round(left + 10 + (COLUMN - 20) * (index + 0.5) / len(column), 1)
            colour = "#c33" if outcome.failure else "#369"
            dot = f'<circle cx="{x}" cy="{y(outcome.figures[figure])}" r="2.5" fill="{colour}" fill-opacity="0.6">'
            parts.append(f"{dot}<title>seed {outcome.seed}: {outcome.figures[figure]:g}</title></circle>")
        middle = y(median(outcome.figures[figure] for outcome in column))
        parts.append(f'<path d="M{left + 6} {middle}H{left + COLUMN - 6}" stroke="#222" stroke-width="2"/>')
    return "\n".join([*parts, "</svg>\n"])


def name_of(outcome: Outcome) -> str:
    """The label of a column."""
    return ", ".join(f"{key}={value}" for key, value in sorted(outcome.settings.items())) or "all seeds"
