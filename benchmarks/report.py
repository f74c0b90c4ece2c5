"""Formats results as text for the terminal, as JSON, and as Markdown for docs/reference/speed.md."""

from __future__ import annotations

import json
import os
import platform
from collections.abc import Sequence
from importlib.util import find_spec
from itertools import groupby

from benchmarks.measure import Figure
from benchmarks.results import TOLERANCE_PERCENT, Results, Row

BEGIN = "<!-- The results below are written by `python -m benchmarks --markdown FILE`. -->"
END = "<!-- End of the results. -->"
WORSE = "▲"
MISSED = "✘"


def text_header(results: Results) -> str:
    change = "cost" if results.baseline_version else ""
    return f"{'':<78} {results.baseline_version or '':>10} {results.version:>10} {change:>9} {'limit':>11}"


def text_line(row: Row) -> str:
    figure = row.figure
    baseline = number(row.baseline.measured) if row.baseline else ""
    notes = f" ({figure.note})" if figure.note else ""
    if row.baseline and row.baseline.note:
        notes += f" (baseline: {row.baseline.note})"
    numbers = f"{baseline:>10} {number(figure.measured):>10} {cost_change(row):>9} {limit(figure):>11}"
    return f"  {figure.what:<76} {numbers}  {figure.unit}{notes}"


def summary(results: Results) -> str:
    lines = [f"{MISSED} outside their limit: {sum(row.figure.met is False for row in results.rows)}"]
    if results.baseline_version:
        worse = sum(row.is_worse for row in results.rows)
        lines.append(f"{WORSE} more than {TOLERANCE_PERCENT} % worse than {results.baseline_version}: {worse}")
    if results.failed:
        lines.append(f"failed: {', '.join(results.failed)}")
    return "\n".join(lines)


def as_json(results: Results) -> str:
    rows = [
        {
            "benchmark": row.benchmark,
            **row.figure._asdict(),
            "baseline": row.baseline._asdict() if row.baseline else None,
            "cost_change_percent": row.cost_change_percent,
        }
        for row in results.rows
    ]
    return json.dumps({**vars(results), "machine": machine(), "rows": rows}, indent=2, ensure_ascii=False) + "\n"


def updated_page(page: str, results: Results) -> str:
    """Replaces the results in a page, or appends them if it has none."""
    before, _, rest = page.partition(BEGIN)
    after = rest.partition(END)[2] or "\n"
    return f"{before}{BEGIN}\n\n{as_markdown(results)}\n\n{END}{after}"


def as_markdown(results: Results) -> str:
    parts = [f"Commit {results.version}, on {machine()}."]
    if comparison := real_control_plane_table(results.rows):
        parts += ["### Beside a real control plane", comparison]
    return "\n\n".join([*parts, "### All results", results_table(results)])


def real_control_plane_table(rows: Sequence[Row]) -> str:
    """Empty unless both kubesim and a real control plane were measured."""
    ours = [row.figure for row in rows if row.benchmark == "control-plane"]
    real = {row.figure.what: row.figure for row in rows if row.benchmark == "real-control-plane"}
    if not ours or not real:
        return ""
    lines = [[figure.what, quantity(figure), quantity(real[figure.what]._replace(note=""))] for figure in ours]
    return table(["work", "kubesim", real[ours[0].what].note], lines)


def results_table(results: Results) -> str:
    header = ["benchmark", "work", "result", "limit"]
    if results.baseline_version:
        header += [f"commit {results.baseline_version}", "cost"]
    lines = []
    for benchmark, rows in groupby(results.rows, key=lambda row: row.benchmark):
        if benchmark == "real-control-plane":
            continue
        for index, row in enumerate(rows):
            cells = ["" if index else f"`{benchmark}`", row.figure.what, quantity(row.figure), limit(row.figure)]
            if results.baseline_version:
                cells += [quantity(row.baseline) if row.baseline else "", cost_change(row)]
            lines.append(cells)
    return table(header, lines)


def table(header: Sequence[str], lines: Sequence[Sequence[str]]) -> str:
    text = ["| " + " | ".join(cell.strip() for cell in cells) + " |" for cells in (header, *lines)]
    return "\n".join([text[0], "|---" * len(header) + "|", *text[1:]])


def machine() -> str:
    python = f"{platform.python_implementation()} {platform.python_version()}"
    numpy = "with" if find_spec("numpy") else "without"
    return f"{platform.system()} {platform.machine()} with {os.cpu_count()} CPUs, {python}, {numpy} numpy"


def cost_change(row: Row) -> str:
    if row.cost_change_percent is None:
        return ""
    return f"{round(row.cost_change_percent):+,} % {WORSE if row.is_worse else ' '}"


def limit(figure: Figure) -> str:
    if figure.limit is None:
        return ""
    return f"{figure.better} {figure.limit:,g} {' ' if figure.met else MISSED}"


def quantity(figure: Figure) -> str:
    note = f" ({figure.note})" if figure.note else ""
    return f"{number(figure.measured)} {figure.unit}{note}"


def number(value: float) -> str:
    if abs(value) >= 100:
        return f"{value:,.0f}"
    return f"{value:.1f}" if abs(value) >= 10 else f"{value:.2f}"
