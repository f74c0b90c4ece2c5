"""Plots the figures of a sweep as SVG: a dot for each run, and a column for each combination of settings."""

from collections.abc import Iterator, Sequence
from html import escape
from statistics import median

from kubesim.testing.sweeps.results import by_settings
from kubesim.testing.sweeps.runs import Outcome

COLUMN_MIN = 100
HEIGHT = 200  # Of one panel.
LEFT = 70
TOP = 50
LINE = 16
LETTER = 7
GRID_LINES = 5
RED = "#c33"
BLUE = "#369"


def plot(outcomes: Sequence[Outcome], *figures: str) -> str:
    """Plots each figure in a panel, skipping the runs that lack it. Raises ValueError if no run has one of them."""
    known = sorted({name for outcome in outcomes for name in (*outcome.figures, *outcome.goals)})
    if not known:
        raise ValueError("there is nothing to plot: no run met an expectation or passed a number to `record_property`")
    for figure in figures:
        if figure not in known:
            raise ValueError(f'no run has a figure "{figure}"; available figures: {", ".join(known)}')
    columns = by_settings(outcomes)
    labels = [[f"{key}={value}" for key, value in runs[0].settings.items()] or ["all seeds"] for runs in columns]
    column = max(COLUMN_MIN, *(LETTER * len(line) + 10 for lines in labels for line in lines))
    bottom = (TOP + HEIGHT) * len(figures)
    width = max(LEFT + column * len(columns), *(LETTER * len(title_of(outcomes, each)) + LINE for each in figures))
    height = bottom + LINE * (len(labels[0]) + 1)
    parts = [
        f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 {width} {height}" font-family="sans-serif"',
        ' font-size="12">',
        '<rect width="100%" height="100%" fill="white"/>',
    ]
    for number, figure in enumerate(figures):
        parts += [f'<g transform="translate(0 {number * (TOP + HEIGHT)})">', *panel(columns, figure, column), "</g>"]
    for number, lines in enumerate(labels):
        for index, line in enumerate(lines, 1):
            parts.append(
                f'<text x="{LEFT + column * number + 6}" y="{bottom + LINE * index + 6}">{escape(line)}</text>'
            )
    return "\n".join([*parts, "</svg>\n"])


def title_of(outcomes: Sequence[Outcome], figure: str) -> str:
    """The name of a figure, with its goal if it has one."""
    return next((f"{figure} (goal: {each.goals[figure].wanted})" for each in outcomes if figure in each.goals), figure)


def panel(columns: Sequence[Sequence[Outcome]], figure: str, column: int) -> Iterator[str]:
    """The elements of one figure. A solid line is a median, and a dashed one the goal."""
    outcomes = [each for runs in columns for each in runs]
    limits = sorted({each.goals[figure].limit for each in outcomes if figure in each.goals})
    values = [*limits, *(each.figures[figure] for each in outcomes if figure in each.figures)]
    least = 0 if limits else min(values)
    most = max(values)
    right = LEFT + column * len(columns)

    def y(value: float) -> float:
        return round(TOP + HEIGHT - (value - least) * HEIGHT / ((most - least) or 1), 1)

    yield f'<text x="8" y="{TOP - LINE - 6}" font-weight="bold">{escape(title_of(outcomes, figure))}</text>'
    for step in range(GRID_LINES if most > least else 1):
        value = least + (most - least) * step / (GRID_LINES - 1)
        yield f'<path d="M{LEFT} {y(value)}H{right}" stroke="#ddd"/><text x="8" y="{y(value) + 4}">{value:.5g}</text>'
    for limit in limits:
        yield f'<path d="M{LEFT} {y(limit)}H{right}" stroke="#2e7d5b" stroke-width="2" stroke-dasharray="6 4"/>'
    for number, runs in enumerate(columns):
        left = LEFT + column * number
        shown = [each for each in runs if figure in each.figures]
        if without_value := [each.goals[figure] for each in runs if figure in each.goals.keys() - each.figures.keys()]:
            goal = without_value[0]  # Such as "over 60 s", which is written above the axis.
            colour = BLUE if goal.is_met else RED
            text = f"{len(without_value)} x {escape(goal.seen)}"
            yield f'<text x="{left + 6}" y="{TOP - 5}" fill="{colour}">{text}</text>'
        elif shown:
            middle = y(median(each.figures[figure] for each in shown))
            yield f'<path d="M{left + 6} {middle}H{left + column - 6}" stroke="#222" stroke-width="2"/>'
        for index, outcome in enumerate(shown):
            x = round(left + 10 + (column - 20) * (index + 0.5) / len(shown), 1)
            misses_goal = figure in outcome.goals and not outcome.goals[figure].is_met
            colour = RED if outcome.failure or misses_goal else BLUE
            dot = f'<circle cx="{x}" cy="{y(outcome.figures[figure])}" r="3.5" fill="{colour}" fill-opacity="0.7">'
            yield f"{dot}<title>seed {outcome.seed}: {outcome.figures[figure]:g}</title></circle>"
