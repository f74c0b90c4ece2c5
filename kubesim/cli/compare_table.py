"""A comparison on a terminal: the summary first, then what differs, step by step."""

from __future__ import annotations

import sys
import textwrap
from collections.abc import Sequence
from statistics import median

from rich.text import Text

from kubesim.cli.terminal import Terminal
from kubesim.history.compare.pair import step_words
from kubesim.history.compare.runs import Item, Report, by_reason
from kubesim.plurals import pluralize

STYLES = {
    "same": "green", "later": "yellow", "earlier": "yellow", "different": "bold red", "missing": "bold red",
    "extra": "bold red", "varies": "dim",
}  # fmt: skip
ORDER = ("different", "missing", "extra", "later", "earlier", "same")
NOTES_TITLE = "Notes: differences in wording and speed, not in behavior"
VERDICT_WIDTH = 18
INDENT = " " * VERDICT_WIDTH


def print_report(report: Report, *, everything: bool) -> None:
    """Prints the whole report."""
    console = Terminal(file=sys.stdout, highlight=False, soft_wrap=True)
    for text in (*summary(report), *differences(report)):
        console.print(text)
    if everything:
        for text in titled("The same in both", report.same, "same", report):
            console.print(text)
        for text in titled("Notes", report.notes, "", report):
            console.print(text)
    for text in footnotes(report):
        console.print(text)
    print_reasons(NOTES_TITLE, report.notes)


def print_differences(report: Report) -> None:
    """Prints only the differences, with their known reasons."""
    console = Terminal(file=sys.stdout, highlight=False, soft_wrap=True)
    for text in (*differences(report), *footnotes(report)):
        console.print(text)


def print_reasons(title: str, items: Sequence[Item]) -> None:
    """Prints the known reason of the items, each reason once, with a count and the largest example."""
    console = Terminal(file=sys.stdout, highlight=False, soft_wrap=True)
    if items:
        console.print(Text(f"\n{title}", style="bold"))
    for why, group in by_reason(items).items():
        finding = max((item.finding for item in group), key=lambda each: abs(each.seconds))
        subject = "" if finding.what == finding.expected else f" {finding.what}"
        console.print(Text(f"{len(group):>5}  {why}"))
        for line in (f"for example {finding.object}{subject}", f"A {finding.expected}", f"B {finding.found}"):
            console.print(Text(f"         {line}", style="dim"))


def summary(report: Report) -> list[Text]:
    """The lines that say what was compared, and the overall result."""
    lines = [Text(report.name or "two recordings", style="bold")]
    for letter, runs in (("A", report.a), ("B", report.b)):
        server = runs[0].meta.get("server") or runs[0].meta.get("serverVersion") or ""
        more = f" and {len(runs) - 1} more" if len(runs) > 1 else ""
        server = runs[0].replay.get("recordedOn") or server
        lines.append(Text(f"  {letter}  {runs[0].label}{more}" + (f"  ({server})" if server else ""), style="dim"))
    lines += [Text(f"  On the real cluster: {text}", style="dim") for text in report.adaptations]
    if report.widened:
        slow = f"The apiserver took {max(run.delay for run in (*report.a, *report.b)):.2f} s for a write"
        lines.append(Text(f"  {slow}, so times may differ by {report.widened:g} s (--tolerance).", style="dim"))
    counts = [f"{count} {verdict}" for verdict in ORDER if (count := report.count(verdict))]
    known = sum(item.known is not None for item in report.differences)
    told = ", ".join(counts) or "nothing to compare"
    told += f" ({known} of the differences have a known reason)" if known else ""
    told += f"; {len(report.varying)} vary from run to run" if report.varying else ""
    told += f"; {pluralize(len(report.notes), 'note')}" if report.notes else ""
    verdict = "✔ no differences in behavior" if report.notes else "✔ no differences"
    if report.differences:
        verdict = "✘ the runs differ"
    lines.append(Text.assemble((verdict, "bold red" if report.differences else "bold green"), f": {told}"))
    return lines


def differences(report: Report) -> list[Text]:
    """The differences grouped by step, followed by those that vary between runs."""
    lines: list[Text] = []
    step: int | None = None
    for item in report.differences:
        if item.finding.step != step:
            step = item.finding.step
            lines += [Text(), Text(step_title(report, step), style="bold")]
        lines += rendered(item, item.finding.verdict, report)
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
    return textwrap.shorten(f"step {step} (at {seconds:g} s) {step_words(what)}", 110, placeholder=" …")


def rendered(item: Item, verdict: str, report: Report) -> list[Text]:
    """The lines for one item: the verdict and the object, then the value on each side."""
    finding = item.finding
    pairs = report.pairs
    head = verdict if not finding.seconds or verdict == "varies" else f"{verdict} by {abs(finding.seconds):.1f} s"
    text = Text.assemble((f"{head:<{VERDICT_WIDTH}}", STYLES[verdict]), (finding.object, "bold"), f"  {finding.what}")
    if pairs > 1 and verdict == "varies":
        text.append(f"  ({finding.verdict} in {item.pairs} of {pairs} pairs)", style="dim")
    if item.known in report.known:
        text.append(f"  [{report.known.index(item.known) + 1}]", style="dim")
    lines = [text]
    if verdict != "same":
        pairs = pairs if finding.aspect == "time" else 1  # Otherwise the text differs, not the times.
        lines.append(Text(f"{INDENT}  A {spread(item.times_a, pairs) or finding.expected}"))
        lines.append(Text(f"{INDENT}  B {spread(item.times_b, pairs) or finding.found}"))
    return lines


def footnotes(report: Report) -> list[Text]:
    """The explanations of known differences, as footnotes."""
    notes = [Text(f"  [{index}] {each.why} ({each.link})") for index, each in enumerate(report.known, 1)]
    where = Text("  The directory docs/ is in the kubesim repository.", style="dim")
    return [Text(), Text("Known", style="bold"), *notes, where] if notes else []


def spread(times: Sequence[float], pairs: int) -> str:
    """The minimum, median and maximum time of several runs; "" for a single run."""
    if pairs == 1 or not times:
        return ""
    return f"{min(times):.3f} … {median(times):.3f} … {max(times):.3f} s after the step, in {len(times)} runs"
