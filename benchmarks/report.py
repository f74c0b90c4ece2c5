"""Formats results as text for the terminal, and as JSON."""

import json
import os
import platform
import re
from collections import Counter
from collections.abc import Sequence
from importlib.util import find_spec
from pathlib import Path

from benchmarks.measure import Figure
from benchmarks.results import LEAD_TO_MARK, Results, Row, Verdict

MARKS = {Verdict.REGRESSION: "✘", Verdict.NOISY: "?", Verdict.UNCONFIRMED: "?"}


def text_header(results: Results) -> str:
    return f"{'':<64} {results.baseline_version or '':>9} {'now':>9} {'':<19} {'cost':>5}"


def text_section(rows: Sequence[Row], seconds: float) -> str:
    """The rows of one benchmark."""
    heading = f"{rows[0].benchmark} ({seconds:.0f} s, runs: {len(rows[0].figures)})"
    return "\n".join([heading, *map(text_line, rows)])


def text_line(row: Row) -> str:
    figure = row.figure
    baseline = number(row.baseline.measured) if row.baseline else ""
    cost = f"{row.cost_ratio:.2f}" if row.cost_ratio else ""
    remarks = "; ".join(filter(None, (verdict(row), limit(figure), figure.note)))
    columns = f"{baseline:>9} {number(figure.measured):>9} {figure.unit:<19} {cost:>5}"
    return f"  {figure.what:<62} {columns}  {remarks}".rstrip()


def verdict(row: Row) -> str:
    """The verdict of a row that has not passed, with the result of each run."""
    if row.verdict not in MARKS:
        return ""
    values = [figure.measured for figure in row.figures] if row.figure.has_limit else row.cost_ratios
    return f"{MARKS[row.verdict]} {row.verdict.value} ({' '.join(map(number, values))})"


def limit(figure: Figure) -> str:
    if figure.at_least is not None:
        return f"limit: at least {figure.at_least:g}"
    return "" if figure.at_most is None else f"limit: at most {figure.at_most:g}"


def summary(results: Results) -> str:
    counts = Counter(row.verdict for row in results.rows)
    shown = [verdict for verdict in Verdict if counts[verdict] or verdict is Verdict.REGRESSION]
    lines = [", ".join(f"{verdict.value}: {counts[verdict]}" for verdict in shown)]
    if counts[Verdict.UNCONFIRMED]:
        lines.append(f"A mark needs at least {LEAD_TO_MARK} runs: repeat the benchmark with --runs.")
    if results.failed:
        lines.append(f"could not be run: {', '.join(results.failed)}")
    return "\n".join(lines)


def as_json(results: Results) -> str:
    rows = [
        {
            "benchmark": row.benchmark,
            **row.figure._asdict(),
            "baseline": row.baseline._asdict() if row.baseline else None,
            "cost_ratio": row.cost_ratio,
            "cost_ratios": row.cost_ratios,
            "verdict": row.verdict.value,
        }
        for row in results.rows
    ]
    return json.dumps({**vars(results), "machine": machine(), "rows": rows}, indent=2, ensure_ascii=False) + "\n"


def machine() -> str:
    models = re.findall(r"^model name\s*: (.*)", Path("/proc/cpuinfo").read_text(encoding="utf-8"), re.MULTILINE)
    model = models[0].replace("(R)", "") if models else platform.machine()
    python = f"{platform.python_implementation()} {platform.python_version()}"
    numpy = "with" if find_spec("numpy") else "without"
    return f"{platform.system()} with {os.cpu_count()} CPUs ({model}), {python} {numpy} numpy"


def number(value: float) -> str:
    if abs(value) >= 100:
        return f"{value:,.0f}"
    return f"{value:.1f}" if abs(value) >= 10 else f"{value:.2f}"
