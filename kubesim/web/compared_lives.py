"""Renders the history of each object in run A beside its history in run B, on one time axis.

Each is shown as a drawing and as a table, for printing, searching and screen readers. All text is escaped.
"""

from collections.abc import Iterator
from html import escape

from kubesim.history.compare.findings import Finding, Tolerance
from kubesim.history.compare.object_histories import History, change_in_words, histories_of, matched
from kubesim.history.compare.runs import Place, Report
from kubesim.history.recording import Moment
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
    findings: dict[Place, list[Finding]] = {}
    for item in (*report.differences, *report.notes, *report.varying):
        findings.setdefault((item.finding.step, item.finding.object, item.finding.what), []).append(item.finding)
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
        yield from life_table(role, ours.get(name, []), theirs.get(twin, []), findings, report.names)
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
    role: str, ours: History, theirs: History, findings: dict[Place, list[Finding]], names: tuple[str, str]
) -> Iterator[str]:
    """Renders each change with its time in both runs. The cell is empty if a run does not have the change."""
    yield f'<div class="wide"><table><caption>{escape(role)}</caption><thead><tr>'
    yield "".join(f'<th scope="col">{escape(head)}</th>' for head in ("Step", *names, "What", "Verdict"))
    yield "</tr></thead><tbody>"
    for step, words, (a, b) in side_by_side(ours, theirs):
        found = next((each for each in findings.get((step, role, words), ()) if applies_to(each, a, b)), None)
        verdict = found.verdict if found else presence_of(a, b)
        shown = f"{MARKS[verdict]} {verdict}" + ("" if found or verdict == "same" else " here")
        times = ("" if moment is None else f"{moment.time:.3f} s" for moment in (a, b))
        cells = (str(step), *times, words, shown)
        yield f'<tr class="{verdict}">' + "".join(f"<td>{escape(cell)}</td>" for cell in cells) + "</tr>"
    yield "</tbody></table></div>"


def applies_to(finding: Finding, a: Moment | None, b: Moment | None) -> bool:
    """Whether one change shows a finding, which is about all replicas and all repetitions of that change."""
    if finding.verdict in ("missing", "extra"):
        return finding.verdict == presence_of(a, b)
    if a is None or b is None:
        return finding.aspect != "order"  # Its counterpart has another text, or is in another step.
    if finding.aspect == "time":
        late = seconds_after_step(b) - seconds_after_step(a)
        return late * finding.seconds >= 0 and abs(late) >= min(Tolerance().seconds, abs(finding.seconds) / 2)
    return finding.aspect == "order"


def presence_of(a: Moment | None, b: Moment | None) -> str:
    """The verdict on a change without a finding."""
    if a is None:
        return "extra"
    return "missing" if b is None else "same"


def seconds_after_step(moment: Moment) -> float:
    """The time of a change since the start of its step."""
    return moment.entry.after_min + moment.time - moment.entry.time


def side_by_side(ours: History, theirs: History) -> list[tuple[int, str, list[Moment | None]]]:
    """Returns the step, description and moments in A and B of each change, sorted by A's time or else B's."""
    rows: dict[tuple[int, str, int], list[Moment | None]] = {}
    order: dict[tuple[int, str, int], float] = {}
    for side, life in enumerate((ours, theirs)):
        counts: dict[tuple[int, str], int] = {}
        for moment in life:
            place = moment.entry.step, change_in_words(moment.entry)
            counts[place] = counts.get(place, 0) + 1
            row = (*place, counts[place])
            rows.setdefault(row, [None, None])[side] = moment
            order.setdefault(row, moment.time)
    ordered = sorted(rows, key=lambda row: (row[0], order[row]))
    return [(row[0], row[1], rows[row]) for row in ordered]
