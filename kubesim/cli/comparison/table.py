"""A comparison on a terminal: a lesson's table of expectations, and what differs in each step."""

import sys
import textwrap
from collections.abc import Iterable, Sequence
from statistics import median

from rich.table import Table
from rich.text import Text

from kubesim.cli.shared.terminal import Terminal
from kubesim.history.compare.expectation_rows import NOT_COMPARABLE
from kubesim.history.compare.lesson_results import MARKS
from kubesim.history.compare.pair import step_actions
from kubesim.history.compare.runs import Item, Report, side_description
from kubesim.phrases import pluralize

STYLES = {
    "same": "green", "later": "yellow", "earlier": "yellow", "different": "bold red", "missing": "bold red",
    "extra": "bold red", "varies": "dim",
}  # fmt: skip
ORDER = ("different", "missing", "extra", "later", "earlier", "same")
ROW_STYLES = {
    "agrees": "dim", "explained": "yellow", "varies": "yellow", "differs": "bold red", "not recorded": "dim",
    NOT_COMPARABLE: "yellow",
}  # fmt: skip
CELL_STYLES = {"✔": "green", "✘": "bold red", "≠": "bold red", "-": "dim"}
VERDICT_WIDTH = 18
BASIS_WIDTH = 76
INDENT = " " * VERDICT_WIDTH


def print_report(report: Report, *, everything: bool) -> None:
    """Prints the whole report."""
    print_lines(heading(report))
    if report.expectations is None:
        print_lines([counts(report), *differences(report), *footnotes(report)])
    else:
        print_lines([Text()])
        print_table(report)
    if everything:
        print_lines(titled("The same in both", report.same, "same", report))
        print_lines(titled("Notes: events that differ, and do not decide the verdict", report.notes, "", report))
    if report.expectations is not None:
        print_lines([Text(), *lesson_verdict(report, everything=everything)])


def print_lines(lines: Iterable[Text]) -> None:
    """Prints lines without wrapping them."""
    console = Terminal(file=sys.stdout, highlight=False, soft_wrap=True)
    for text in lines:
        console.print(text)


def print_table(report: Report) -> None:
    """Prints when each side met each expectation of a lesson, and then the other differences."""
    table = Table(*report.names, "", box=None, padding=(0, 2, 0, 0))
    for column in table.columns[:2]:
        column.no_wrap = True
    table.columns[-1].overflow = "fold"
    for row in report.expectations or ():
        cells = (Text(cell, style=CELL_STYLES[mark]) for cell, mark in zip(row.cells, row.marks, strict=True))
        text = Text(row.text)
        if row.remark:
            text.append(f"\n{row.marked_remark}", style=ROW_STYLES[row.status])
        table.add_row(*cells, text)
    if table.rows:
        console = Terminal(file=sys.stdout, highlight=False)
        for segments in console.render_lines(table, pad=False):
            line = Text.assemble(*((segment.text, segment.style or "") for segment in segments))
            line.rstrip()
            console.print(line)
    print_lines([*differences(report), *footnotes(report)])


def heading(report: Report) -> list[Text]:
    """The lines that say what was compared."""
    lines = [Text(report.name or "two recordings", style="bold")]
    for name, runs in zip(aligned(report.names), (report.a, report.b), strict=True):
        lines.append(Text(f"  {name}  {side_description(runs)}", style="dim"))
    lines += [Text(f"  On the real cluster: {text}", style="dim") for text in report.adaptations]
    if report.widened and report.expectations is None:
        slow = f"The apiserver took {max(run.delay for run in (*report.a, *report.b)):.2f} s for a write"
        lines.append(Text(f"  {slow}, so times may differ by {report.widened:g} s (--tolerance).", style="dim"))
    return lines


def aligned(names: Sequence[str]) -> list[str]:
    """The names of the sides, padded to the same width."""
    return [name.ljust(max(map(len, names))) for name in names]


def counts(report: Report) -> Text:
    """The result of a comparison event by event."""
    if has_nothing_to_compare(report):
        return Text("? nothing to compare: neither recording has an event", style="bold yellow")
    counted = [f"{count} {verdict}" for verdict in ORDER if (count := report.count(verdict))]
    known = sum(item.known is not None for item in report.differences)
    told = ", ".join(counted) or "nothing in every pair of runs"
    told += f" ({known} of the differences have a known reason)" if known else ""
    told += f"; {len(report.varying)} vary from run to run" if report.varying else ""
    verdict = ("✘ the runs differ", "bold red") if report.differences else ("✔ no differences", "bold green")
    return Text.assemble(verdict, f": {told}")


def has_nothing_to_compare(report: Report) -> bool:
    """Whether a comparison event by event has found no event."""
    return report.expectations is None and not (report.differences or report.same or report.varying)


def lesson_verdict(report: Report, *, everything: bool) -> list[Text]:
    """The result of a lesson's comparison, and what it rests on."""
    if report.is_inconclusive:
        lines = [Text(f"? {report.headline}", style="bold yellow")]
    else:
        style = "bold red" if report.differences else "bold green"
        lines = [Text(f"{MARKS[report.status]} {report.headline}", style=style)]
    lines += [Text(f"  {line}") for line in textwrap.wrap(report.basis, BASIS_WIDTH)]
    if report.not_compared:
        lines.append(Text(f"  {report.not_compared}"))
    if report.notes and not everything:
        notes = pluralize(len(report.notes), "note")
        lines.append(Text(f"  Single events do not decide this. --all lists {notes} on them.", style="dim"))
    return lines


def differences(report: Report) -> list[Text]:
    """The differences grouped by step, followed by those that vary between runs."""
    lines: list[Text] = []
    step: int | None = None
    for item in report.other_differences:
        if item.finding.step != step:
            step = item.finding.step
            lines += [Text(), Text(step_title(report, step), style="bold")]
        lines += rendered(item, item.finding.verdict, report)
    if report.expectations is None:
        lines += titled("Not in every pair of runs", report.varying, "varies", report)
    return lines


def titled(title: str, items: Sequence[Item], verdict: str, report: Report) -> list[Text]:
    """The lines for some items under a separate title. With no `verdict`, each item has its own."""
    lines = [Text(), Text(title, style="bold")] if items else []
    for item in items:
        lines += rendered(item, verdict or item.finding.verdict, report)
    return lines


def step_title(report: Report, step: int) -> str:
    """The title of a step, such as `step 2 (at 5 s) kill_node: node-2`."""
    if not 0 <= step < len(report.a[0].steps):
        return "before the first step" if step < 0 else f"step {step}"
    seconds, what = report.a[0].steps[step]
    return textwrap.shorten(f"step {step} (at {round(seconds, 1):g} s) {step_actions(what)}", 110, placeholder=" …")


def rendered(item: Item, verdict: str, report: Report) -> list[Text]:
    """The lines for one item: the verdict and the object, then the value on each side."""
    finding = item.finding
    pairs = report.pairs
    head = verdict if not finding.seconds or verdict == "varies" else f"{verdict} by {abs(finding.seconds):.1f} s"
    text = Text.assemble(
        (f"{head} ".ljust(VERDICT_WIDTH), STYLES[verdict]), (finding.object, "bold"), f"  {finding.what}"
    )
    if pairs > 1 and verdict == "varies":
        text.append(f"  ({finding.verdict} in {item.pairs} of {pairs} pairs)", style="dim")
    if item.known in report.known:
        text.append(f"  [{report.known.index(item.known) + 1}]", style="dim")
    lines = [text]
    if verdict != "same":
        pairs = pairs if finding.aspect == "time" else 1  # Otherwise the text differs, not the times.
        a, b = aligned(report.names)
        lines.append(Text(f"{INDENT}  {a} {spread(item.times_a, pairs) or finding.expected}"))
        lines.append(Text(f"{INDENT}  {b} {spread(item.times_b, pairs) or finding.found}"))
    return lines


def footnotes(report: Report) -> list[Text]:
    """The explanations of known differences, as footnotes."""
    notes = [Text(f"  [{index}] {each.why} ({each.command})") for index, each in enumerate(report.known, 1)]
    return [Text(), Text("Known", style="bold"), *notes] if notes else []


def spread(times: Sequence[float], pairs: int) -> str:
    """The minimum, median and maximum time of several runs; "" for a single run."""
    if pairs == 1 or not times:
        return ""
    return f"{min(times):.3f} … {median(times):.3f} … {max(times):.3f} s after the step, in {len(times)} runs"
