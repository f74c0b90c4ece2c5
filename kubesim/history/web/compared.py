"""Renders two runs as one page: a summary, both timelines, the narration side by side, and the differences.

Differences with a known reason are collapsed. Everything except the timelines is plain HTML and readable without
JavaScript. All text from a recording is escaped.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Sequence
from difflib import SequenceMatcher
from html import escape
from typing import NamedTuple

from kubesim.api.stored import Object
from kubesim.history.compare.runs import Item, Report, by_reason
from kubesim.history.narration.events import What
from kubesim.history.web.compared_lives import object_part
from kubesim.history.web.report import file_of
from kubesim.history.web.run_data import data_of
from kubesim.plurals import pluralize

LATE_SECONDS = 2.0  # A larger time difference is highlighted.
ASIDE = ("output", "met", "failed")  # Recordings of real clusters do not have them.
DRAWN = re.compile(r"(?<=-)[bcdfghjklmnpqrstvwxz2456789]{5,10}(-[bcdfghjklmnpqrstvwxz2456789]{5})?\b")


def compared_page(report: Report) -> str:
    """Renders the whole page, using the first run of each side."""
    first = report.a[0], report.b[0]
    # Otherwise both are narrated from their changes.
    are_told = all(any("line" in row for row in run.rows) for run in first)
    datas = [data_of(run.rows if are_told else anonymous(run.rows)) for run in first]
    story = side_by_side(datas[0]["lines"], datas[1]["lines"], [*first[0].nodes, *first[1].nodes])
    title = datas[0]["title"] or report.name or "Two recordings"
    parts = [*head(report, title), *adaptations(report), *timelines(report), *differences(report), *render_line(story)]
    parts.append(render_details("History of each object", "\n".join(object_part(report))))
    drawn = [data if data["lines"] else None for data in datas]
    return file_of("compare.html", "compare.js", drawn, title=title, body="\n".join(parts))


def anonymous(rows: Iterable[Object]) -> list[Object]:
    """Removes narration, writers and causes, which real clusters' recordings lack, so both runs are narrated alike."""
    return [
        {key: value for key, value in row.items() if key not in ("by", "cause")} for row in rows if "line" not in row
    ]


def head(report: Report, title: str) -> Iterator[str]:
    """Renders the title and the summary of the comparison."""
    what, why = sentence(report)
    yield f'<header class="top"><h1>{escape(title)}</h1><p class="brand">kubesim compare</p></header>'
    yield f'<section class="verdict-on-both"><h2>{escape(what)}</h2><p>{escape(why)}</p></section>'


def sentence(report: Report) -> tuple[str, str]:
    """Returns the overall result and a sentence with details."""
    new = [item for item in report.differences if item.known is None]
    known = len(report.differences) - len(new)
    count = len(report.same)
    same = f"{pluralize(count, 'detail')} {'is' if count == 1 else 'are'} the same."
    if report.notes and not report.differences:
        return (
            "The two runs match.",
            f"{same} Wording and timing differ in {pluralize(len(report.notes), 'note')} below.",
        )
    if not report.differences:
        return "The two runs match.", f"Nothing differs; {same}"
    if not new:
        return f"The two runs match, except for {pluralize(known, 'detail')} with known reasons.", same
    first = new[0].finding
    more = (
        f" {pluralize(known, 'more difference')} {'has a known reason' if known == 1 else 'have known reasons'}."
        if known
        else ""
    )
    what = f"The two runs differ in {pluralize(len(new), 'detail')}."
    return what, f"First in step {first.step}: {first.object}, {first.what}. {same}{more}"


def adaptations(report: Report) -> Iterator[str]:
    """Renders how the scenario was changed for the real cluster."""
    for text in report.adaptations:
        yield f"<p><small>On the real cluster: {escape(text)}</small></p>"


def timelines(report: Report) -> Iterator[str]:
    """Renders the elements in which the script draws both timelines."""
    yield '<section class="both" aria-label="Both runs over time">'
    for letter, runs in (("a", report.a), ("b", report.b)):
        more = f" and {len(runs) - 1} more" if len(runs) > 1 else ""
        server = runs[0].meta.get("server") or runs[0].meta.get("serverVersion") or ""
        server = runs[0].replay.get("recordedOn") or server
        name = f"{escape(runs[0].label + more)} <small>{escape(str(server))}</small>"
        yield f'<h3><b class="letter">{letter.upper()}</b> {name}</h3>'
        yield f'<div class="track is-still" id="{letter}"></div>'
    yield "</section>"


def differences(report: Report, anchor: str = "differences") -> Iterator[str]:
    """Renders the differences. Unexplained ones are expanded; the others are collapsed and grouped by reason."""
    new = [item for item in report.differences if item.known is None]
    if new:
        yield f'<section id="{escape(anchor)}"><h2>Differences</h2>{items(new)}</section>'
    for noun, listed in (("difference", report.differences), ("note", report.notes)):
        for why, found in by_reason(listed).items():
            link = next(item.known.link for item in found if item.known is not None)
            content = f"<p><small>See {escape(link)} in the kubesim repository.</small></p>{items(found)}"
            yield render_details(f"{pluralize(len(found), noun)}: {why}", content)
    if report.varying:
        why = f"{pluralize(len(report.varying), 'detail')} vary: not all {report.pairs} pairs of runs show them"
        yield render_details(why, items(report.varying))


def render_details(title: str, content: str) -> str:
    """Renders a collapsed section."""
    return f"<details><summary>{escape(title)}</summary>{content}</details>"


def items(found: Iterable[Item]) -> str:
    """Renders a list of differences with the values of both sides."""
    return '<ul class="findings">' + "".join(map(finding, found)) + "</ul>"


def finding(item: Item) -> str:
    """One difference."""
    found = item.finding
    verdict = f"{abs(found.seconds):.1f} s {found.verdict}" if found.seconds else found.verdict
    sides = "".join(
        f'<p><b class="letter">{letter}</b> {escape(text)}</p>'
        for letter, text in (("A", found.expected), ("B", found.found))
    )
    return (
        f'<li class="{found.verdict}"><p><b>{escape(verdict)}</b> <code>{escape(found.object)}</code> '
        f"{escape(found.what)} <small>step {found.step}</small></p>{sides}</li>"
    )


def render_line(story: Iterable[Passage]) -> Iterator[str]:
    """Renders both narrations side by side. A line of B that matches A's is not repeated."""
    yield '<section class="story-of-both"><h2>Narration</h2>'
    yield '<table><caption class="heard">The narration of both runs, side by side</caption><thead><tr>'
    yield '<th scope="col">A</th><th scope="col">B</th></tr></thead><tbody>'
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
    return f'<p class="{told["style"]}">{time(told)} {escape(told["text"])}<small>{who}</small></p>'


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
    ours, theirs = ([line for line in lines if line["style"] not in ASIDE] for lines in (a, b))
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


def sign_of(line: Object, names: re.Pattern[str]) -> tuple[str, str]:
    """The key by which lines are matched."""
    text = "" if line.get("type") == What.HEARTBEAT_MISSED else names.sub("NODE", line["text"])  # Its text has a time.
    return line["style"], DRAWN.sub("…", text)
