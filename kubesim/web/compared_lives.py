"""Renders the history of each object in run A beside its history in run B, on one time axis.

Each is shown as a drawing and as a table, for printing, searching and screen readers. All text is escaped.
"""

from __future__ import annotations

from collections.abc import Iterator
from html import escape

from kubesim.history.compare.object_histories import History, change_in_words, histories_of, matched
from kubesim.history.compare.runs import Item, Report
from kubesim.history.recording.outcome import without_pod_numbers

MARKS = {"same": "=", "later": "→", "earlier": "←", "different": "≠", "missing": "-", "extra": "+"}
# In SVG user units.
WIDTH = 960
LANE = 26
MARGIN = 70


def object_part(report: Report) -> Iterator[str]:
    """Renders the histories of all objects. Those with differences are expanded."""
    ours = histories_of(report.a[0].outcome)
    theirs = histories_of(report.b[0].outcome)
    troubled = {item.finding.object for item in report.differences}
    a, b = report.names
    until = max([1.0, *(life[-1].time for life in (*ours.values(), *theirs.values()))])
    odd = {
        (item.finding.object, item.finding.step, item.finding.what): item
        for item in (*report.notes, *report.differences)
    }
    yield '<section id="objects">'
    if report.pairs > 1:
        yield (
            f"<p>This shows {escape(report.a[0].label)} and {escape(report.b[0].label)}; the other runs are only "
            "included in the totals.</p>"
        )
    pairs = sorted(matched(ours, theirs), key=lambda pair: first_time(ours, theirs, pair))
    for name, twin in pairs:
        role = without_pod_numbers(name or twin)
        is_open = " open" if role in troubled else ""
        label = name if not twin or name == twin else f"{name or NO_OBJECT} ({a}), {twin} ({b})"
        yield f"<details{is_open}><summary>{escape(label)}</summary>"
        yield drawing(role, ours.get(name, []), theirs.get(twin, []), until, report.names)
        yield from life_table(role, ours.get(name, []), theirs.get(twin, []), odd, report.names)
        yield "</details>"
    yield "</section>"


NO_OBJECT = "none"


def first_time(ours: dict[str, History], theirs: dict[str, History], pair: tuple[str, str]) -> float:
    """When an object first appears."""
    name, twin = pair
    return ours[name][0].time if name else theirs[twin][0].time


def drawing(role: str, ours: History, theirs: History, until: float, names: tuple[str, str]) -> str:
    """Draws two timelines with a mark for each change, which is described in a tooltip."""
    label = escape(f"{role}: {names[0]} above, {names[1]} below")
    parts = [f'<svg viewBox="0 0 {WIDTH} {2 * LANE + 6}" role="img" aria-label="{label}">']
    for lane, (name, life) in enumerate(zip(names, (ours, theirs), strict=True)):
        middle = LANE * lane + LANE // 2
        parts.append(f'<text x="4" y="{middle + 4}">{escape(name)}</text>')
        parts.append(f'<line x1="{MARGIN}" y1="{middle}" x2="{WIDTH - 10}" y2="{middle}"/>')
        for moment in life:
            at = MARGIN + (WIDTH - 10 - MARGIN) * moment.time / until
            kind = "event" if moment.entry.kind == "Event" else "change"
            told = escape(f"{moment.time:.3f} s: {change_in_words(moment.entry)}")
            parts.append(f'<circle class="{kind}" cx="{at:.1f}" cy="{middle}" r="4"><title>{told}</title></circle>')
    return "".join(parts) + "</svg>"


def life_table(
    role: str, ours: History, theirs: History, odd: dict[tuple[str, int, str], Item], names: tuple[str, str]
) -> Iterator[str]:
    """Renders each change with its time in both runs. The cell is empty if a run does not have the change."""
    yield f'<div class="wide"><table><caption>{escape(role)}</caption><thead><tr>'
    yield "".join(f'<th scope="col">{escape(head)}</th>' for head in ("Step", *names, "What", "Verdict"))
    yield "</tr></thead><tbody>"
    for step, words, times in side_by_side(ours, theirs):
        item = odd.get((role, step, words))
        verdict = item.finding.verdict if item else "same" if all(times) else "extra" if times[1] else "missing"
        shown = f"{MARKS[verdict]} {verdict}" + ("" if item or all(times) else " here")
        cells = (str(step), *times, words, shown)
        yield f'<tr class="{verdict}">' + "".join(f"<td>{escape(cell)}</td>" for cell in cells) + "</tr>"
    yield "</tbody></table></div>"


def side_by_side(ours: History, theirs: History) -> list[tuple[int, str, tuple[str, str]]]:
    """Returns the step, description and times in A and B of each change, sorted by A's time or else B's."""
    rows: dict[tuple[int, str, int], list[str]] = {}
    order: dict[tuple[int, str, int], float] = {}
    for side, life in enumerate((ours, theirs)):
        counts: dict[tuple[int, str], int] = {}
        for moment in life:
            place = moment.entry.step, change_in_words(moment.entry)
            counts[place] = counts.get(place, 0) + 1
            row = (*place, counts[place])
            rows.setdefault(row, ["", ""])[side] = f"{moment.time:.3f} s"
            order.setdefault(row, moment.time)
    ordered = sorted(rows, key=lambda row: (row[0], order[row]))
    return [(row[0], row[1], (rows[row][0], rows[row][1])) for row in ordered]
