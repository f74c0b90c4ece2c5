"""The table of `kubesim sweep` for an experiment: a row for each combination, and a column for each measurement."""

import math
from collections.abc import Sequence

from kubesim.testing.sweeps.results import by_settings
from kubesim.testing.sweeps.runs import Outcome


def experiment_table(outcomes: Sequence[Outcome]) -> list[str]:
    """Returns the lines of the table; none if no run has measured anything."""
    first = next((each for each in outcomes if each.goals), None)
    if first is None:
        return []
    rows = [
        [*first.settings, *first.goals, "all goals"],
        [*("" for _ in first.settings), *(f"goal: {each.wanted}" for each in first.goals.values())],
    ]
    groups = by_settings(outcomes)
    rows += ([*(runs[0].settings[name] for name in first.settings), *result_cells(runs)] for runs in groups)
    widths = [max(len(row[index]) for row in rows if index < len(row)) for index in range(len(rows[0]))]
    lines = ["  ".join(map(str.ljust, row, widths, strict=False)).rstrip() for row in rows]
    solutions = sum(all(each.meets_goals for each in runs) for runs in groups)
    return [*lines, "", f"Combinations that meet all goals with every seed: {solutions} of {len(groups)}."]


def result_cells(runs: Sequence[Outcome]) -> list[str]:
    """The range of each measurement over the seeds of one combination, and how often all goals were met."""
    measured = [each for each in runs if each.goals]
    if not measured:
        return ["rejected" if runs[0].skipped else "failed"]
    cells = [range_cell(measured, title) for title in measured[0].goals]
    solved = sum(each.meets_goals for each in runs)
    if solved:
        cells.append("yes" if solved == len(runs) else f"{solved} of {len(runs)} seeds")
    elif any(each.no_verdict for each in runs):
        cells.append("no verdict")
    return cells


def range_cell(runs: Sequence[Outcome], title: str) -> str:
    """`✔ 14 to 22`. The tick means that every seed meets the goal."""
    ordered = [each.goals[title] for each in sorted(runs, key=lambda each: each.figures.get(title, math.inf))]
    mark = "✔" if all(each.is_met for each in ordered) else "✘"
    return f"{mark} {' to '.join(dict.fromkeys((ordered[0].seen, ordered[-1].seen)))}"
