"""Renders two runs as one page: the verdict, the expectations, the differences, both timelines and the narrations.

Everything except the timelines is plain HTML and readable without JavaScript. All text from a recording is escaped.
"""

import re
from collections.abc import Iterable, Iterator, Sequence
from difflib import SequenceMatcher
from html import escape
from typing import NamedTuple

from kubesim.api.meta import field
from kubesim.api.stored import Object
from kubesim.history.compare.runs import Item, Report, side_description
from kubesim.history.narration.causes import is_command
from kubesim.history.narration.events import What
from kubesim.history.narration.narrator import narrate_moments
from kubesim.history.recording.moments import recorded
from kubesim.phrases import pluralize
from kubesim.web.compared_lives import object_part
from kubesim.web.compared_requests import request_lanes
from kubesim.web.report import file_of
from kubesim.web.run_data import data_of, position_of_line

CELL_CLASSES = {"✔": "is-met", "✘": "is-failed", "≠": "is-failed", "-": "same"}
POD_STATES = {
    "running": "ready", "waiting": "not ready yet", "failed": "stopped", "unknown": "not ready",
    "ending": "terminating or completed",
}  # fmt: skip
LATE_SECONDS = 2.0  # A larger time difference is highlighted.
ASIDE = ("output", "met", "failed")  # Recordings of real clusters do not have them.
DRAWN = re.compile(r"(?<=-)[bcdfghjklmnpqrstvwxz2456789]{5,10}(-[bcdfghjklmnpqrstvwxz2456789]{5})?\b")


def compared_page(report: Report) -> str:
    """Renders the whole page. The timelines and the narrations are those of each side's first run."""
    first = report.a[0], report.b[0]
    # Otherwise both are narrated from their changes.
    are_told = all(any("line" in row for row in run.rows) for run in first)
    sides = [with_command_writes(without_verdicts(run.rows)) if are_told else anonymous(run.rows) for run in first]
    datas = [data_of(rows, has_slider=False) for rows in sides]
    for data, run in zip(datas, first, strict=True):
        data["requests"] = request_lanes(run.rows)
    story = side_by_side(datas[0]["lines"], datas[1]["lines"], [*first[0].nodes, *first[1].nodes])
    title = datas[0]["title"] or report.name or "Two recordings"
    parts = [*head(report, title), *expectations(report), *differences(report), *timelines(report)]
    narration = "\n".join(render_line(story, report.names))
    parts.append(narration if report.expectations is None else render_details("Both narrations", narration))
    parts += notes(report)
    parts.append(render_details("History of each object", "\n".join(object_part(report))))
    drawn = [data if data["lines"] else None for data in datas]
    return file_of(
        "compare/compare.html", "compare/compare.js", drawn, title=title, body="\n".join([*parts, *adaptations(report)])
    )


def without_verdicts(rows: Iterable[Object]) -> list[Object]:
    """Removes the verdicts that a run narrated. They may be of other expectations than those that are compared."""
    return [row for row in rows if field(row, "line.style") not in ("met", "failed")]


def with_command_writes(rows: Sequence[Object]) -> Iterator[Object]:
    """Adds lines for the objects that commands create or delete. kubesim omits them; a real cluster's run does not."""
    narrated = {revision for row in rows for revision in field(row, "line.revisions") or ()}
    added: list[Object] = []  # The line of an earlier write can come later in the file.
    for row in rows:
        while added and "line" in row and _position(added[0]) <= _position(row):
            yield added.pop(0)
        yield row
        if row.get("verb") in ("ADDED", "DELETED") and any(map(is_command, row.get("cause") or ())):
            lines = narrate_moments(recorded(anonymous([row])))
            added += [{"t": row["t"], "line": each.as_row()} for each in lines if narrated.isdisjoint(each.revisions)]
    yield from added


def _position(row: Object) -> tuple[int, int, int]:
    return position_of_line(row["line"], row.get("after", 0))


def anonymous(rows: Iterable[Object]) -> list[Object]:
    """Removes narration, writers and causes, which real clusters' recordings lack, so both runs are narrated alike."""
    return [
        {key: value for key, value in row.items() if key not in ("by", "cause")} for row in rows if "line" not in row
    ]


def head(report: Report, title: str) -> Iterator[str]:
    """Renders the title and the verdict."""
    yield f'<header class="top"><h1>{escape(title)}</h1><p class="brand">kubesim compare</p></header>'
    yield f'<section class="verdict-on-both"><h2>{escape(report.headline)}</h2><p>{escape(basis(report))}</p></section>'


def basis(report: Report) -> str:
    """What the verdict rests on."""
    if report.expectations is not None:
        return f"{report.basis} {report.not_compared}".rstrip()
    count = len(report.same)
    same = f"{pluralize(count, 'detail')} {'is' if count == 1 else 'are'} the same."
    if not report.differences:
        return same
    first = report.differences[0].finding
    return f"First in step {first.step}: {first.object}, {first.what}. {same}"


def expectations(report: Report) -> Iterator[str]:
    """Renders when each side met each expectation of a lesson."""
    if not report.expectations:
        return
    yield '<table class="expectations"><caption class="heard">When each side met each expectation</caption><thead><tr>'
    yield "".join(f'<th scope="col">{escape(name)}</th>' for name in (*report.names, "Expectation"))
    yield "</tr></thead><tbody>"
    for row in report.expectations:
        cells = "".join(
            f'<td class="{CELL_CLASSES[mark]}">{cell}</td>' for cell, mark in zip(row.cells, row.marks, strict=True)
        )
        remark = f"<small>{escape(row.marked_remark)}</small>" if row.remark else ""
        yield f'<tr data-status="{row.status}">{cells}<th scope="row">{escape(row.text)}{remark}</th></tr>'
    yield "</tbody></table>"


def adaptations(report: Report) -> Iterator[str]:
    """Renders how the scenario was changed for the real cluster."""
    for text in report.adaptations:
        yield f"<p><small>On the real cluster: {escape(text)}</small></p>"


def timelines(report: Report) -> Iterator[str]:
    """Renders the elements in which the script draws both timelines."""
    yield '<section class="both" aria-label="Both runs over time">'
    for place, name, runs in zip("ab", report.names, (report.a, report.b), strict=True):
        yield f'<h3><b class="letter">{escape(name)}</b> <small>{escape(side_description(runs))}</small></h3>'
        yield f'<div class="track" id="{place}"></div>'
    entries = "".join(f'<li><i class="is-{state}"></i>{name}</li>' for state, name in POD_STATES.items())
    yield f'<ul class="timeline-legend" aria-label="Legend"><li>Each bar is a Pod:</li>{entries}'
    yield '<li><i class="is-fault"></i>fault</li><li>● a component acts, which only kubesim records</li>'
    yield "<li>Busy moments are stretched, and idle time is shortened.</li></ul>"
    if request_lanes(report.a[0].rows) or request_lanes(report.b[0].rows):
        yield '<ul class="timeline-legend" aria-label="Legend of the traffic"><li>Below the nodes is the traffic:</li>'
        yield '<li><i class="is-running is-line"></i>requests are sent</li>'
        yield '<li><i class="is-failed is-column"></i>the share that fails, up to the gray line at 100%</li></ul>'
    yield "</section>"


def differences(report: Report, anchor: str = "differences") -> Iterator[str]:
    """Renders the differences that the table of expectations does not show."""
    if found := report.other_differences:
        yield f'<section id="{escape(anchor)}"><h2>Differences</h2>{items(found, report.names)}</section>'


def notes(report: Report) -> Iterator[str]:
    """Renders the differences that do not decide the verdict, collapsed."""
    if report.notes:
        title = f"{pluralize(len(report.notes), 'note')} on single events, which do not decide the verdict"
        yield render_details(title, items(report.notes, report.names))
    if report.varying:
        title = f"{pluralize(len(report.varying), 'detail')} vary: not all {report.pairs} pairs of runs show them"
        if len(report.varying) == 1:
            title = f"1 detail varies: not all {report.pairs} pairs of runs show it"
        yield render_details(title, items(report.varying, report.names))


def render_details(title: str, content: str) -> str:
    """Renders a collapsed section."""
    return f"<details><summary>{escape(title)}</summary>{content}</details>"


def items(found: Iterable[Item], names: tuple[str, str]) -> str:
    """Renders a list of differences with the values of both sides."""
    return '<ul class="findings">' + "".join(finding(item, names) for item in found) + "</ul>"


def finding(item: Item, names: tuple[str, str]) -> str:
    """One difference."""
    found = item.finding
    verdict = f"{abs(found.seconds):.1f} s {found.verdict}" if found.seconds else found.verdict
    sides = "".join(
        f'<p><b class="letter">{escape(name)}</b> {escape(text)}</p>'
        for name, text in zip(names, (found.expected, found.found), strict=True)
    )
    if item.known is not None:
        sides += f"<p><small>Known: {escape(item.known.why)}.</small></p>"
    return (
        f'<li class="{found.verdict}"><p><b>{escape(verdict)}</b> <code>{escape(found.object)}</code> '
        f"{escape(found.what)} <small>step {found.step}</small></p>{sides}</li>"
    )


def render_line(story: Iterable[Passage], names: tuple[str, str]) -> Iterator[str]:
    """Renders both narrations side by side. A line of B that matches A's is not repeated."""
    yield '<section class="story-of-both"><h2>Narration</h2>'
    yield '<table><caption class="heard">The narration of both runs, side by side</caption><thead><tr>'
    yield "".join(f'<th scope="col">{escape(name)}</th>' for name in names) + "</tr></thead><tbody>"
    for passage in story:
        ours = "".join(map(line, passage.a))
        theirs = "".join(map(line, passage.b))
        if passage.is_same:
            (first,), (twin,) = passage.a, passage.b
            is_late = abs(seconds(first) - seconds(twin)) > LATE_SECONDS
            theirs = f'<p class="{"is-late" if is_late else "same"}">{time(twin)} the same</p>'
        yield f'<tr class="{"" if passage.is_same else "otherwise"}"><td>{ours}</td><td>{theirs}</td></tr>'
    yield "</tbody></table></section>"


def line(told: Object) -> str:
    """Renders one narration line."""
    who = " ← ".join(escape(told[key]) for key in ("actor", "because") if told.get(key))
    return f'<p class="{escape(told["style"])}">{time(told)} {escape(told["text"])}<small>{who}</small></p>'


def seconds(told: Object) -> float:
    """The time of a line. A recording omits it if it is 0."""
    return float(told.get("seconds", 0))


def time(told: Object) -> str:
    """`1:45.0`."""
    minutes, rest = divmod(seconds(told) + 0.001, 60)
    return f"<time>{int(minutes)}:{int(rest * 10) / 10:04.1f}</time>"


class Passage(NamedTuple):
    """Lines of A beside lines of B. With `is_same`, each side has one line and they match."""

    a: tuple[Object, ...]
    b: tuple[Object, ...]
    is_same: bool


def side_by_side(a: Sequence[Object], b: Sequence[Object], nodes: Sequence[str]) -> list[Passage]:
    """Aligns the two narrations, ignoring generated names and the names of `nodes`."""
    ours = comparable(a, b)
    theirs = comparable(b, a)
    names = re.compile("|".join(rf"\b{re.escape(node)}\b" for node in sorted(nodes, key=len, reverse=True)) or "(?!)")
    left, right = ([sign_of(line, names) for line in lines] for lines in (ours, theirs))
    passages: list[Passage] = []
    for kind, a_from, a_to, b_from, b_to in SequenceMatcher(None, left, right, autojunk=False).get_opcodes():
        if kind == "equal":
            pairs = zip(ours[a_from:a_to], theirs[b_from:b_to], strict=True)
            passages += [Passage((line,), (twin,), is_same=True) for line, twin in pairs]
        else:
            passages.append(Passage(tuple(ours[a_from:a_to]), tuple(theirs[b_from:b_to]), is_same=False))
    return passages


def comparable(lines: Sequence[Object], others: Sequence[Object]) -> list[Object]:
    """Returns the lines to align. Commentary that only one side has is not a difference between the clusters."""
    texts = {line.get("text") for line in others}
    shown = (line for line in lines if line["style"] not in ASIDE)
    return [line for line in shown if line["style"] not in ("say", "ask") or line["text"] in texts]


def sign_of(line: Object, names: re.Pattern[str]) -> tuple[str, str]:
    """The key by which lines are matched."""
    text = "" if line.get("type") == What.HEARTBEAT_MISSED else names.sub("NODE", line["text"])  # Its text has a time.
    return line["style"], DRAWN.sub("…", text)
