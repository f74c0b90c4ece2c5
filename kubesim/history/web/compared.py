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
from kubesim.history.compare.findings import KnownDifference
from kubesim.history.compare.runs import Item, Report
from kubesim.history.narration.events import What
from kubesim.history.narration.words import number
from kubesim.history.web.compared_lives import object_part
from kubesim.history.web.report import file_of
from kubesim.history.web.run_data import data_of

LATE_SECONDS = 2.0  # Such a difference between two times is marked.
ASIDE = ("output", "met", "failed")  # Recordings of real clusters do not have them.
DRAWN = re.compile(r"(?<=-)[bcdfghjklmnpqrstvwxz2456789]{5,10}(-[bcdfghjklmnpqrstvwxz2456789]{5})?\b")


def compared_page(report: Report) -> str:
    """The whole page, of the first run on each side."""
    first = report.a[0], report.b[0]
    are_told = all(any("line" in row for row in run.rows) for run in first)  # Else both are told from their changes.
    datas = [data_of(run.rows if are_told else anonymous(run.rows)) for run in first]
    story = side_by_side(datas[0]["lines"], datas[1]["lines"], [*first[0].nodes, *first[1].nodes])
    title = datas[0]["title"] or report.name or "Two recordings"
    parts = [*head(report, title), *timelines(report), *differences(report), *render_line(story)]
    parts.append(render_details("History of each object", "\n".join(object_part(report))))
    drawn = [data if data["lines"] else None for data in datas]
    return file_of("compare.html", "compare.js", drawn, title=title, body="\n".join(parts))


def anonymous(rows: Iterable[Object]) -> list[Object]:
    """Without who wrote and why, which recordings of real clusters do not know; so both are told alike."""
    return [
        {key: value for key, value in row.items() if key not in ("by", "cause")} for row in rows if "line" not in row
    ]


def head(report: Report, title: str) -> Iterator[str]:
    """The sentence that answers whether they differ."""
    what, why = sentence(report)
    yield f'<header class="top"><h1>{escape(title)}</h1><p class="brand">kubesim compare</p></header>'
    yield f'<section class="verdict-on-both"><h2>{escape(what)}</h2><p>{escape(why)}</p></section>'


def sentence(report: Report) -> tuple[str, str]:
    """How it came out, and a word more."""
    new = [item for item in report.differences if item.known is None]
    known, count = len(report.differences) - len(new), len(report.same)
    same = f"{number(count, 'detail')} {'is' if count == 1 else 'are'} the same."
    if not report.differences:
        return "The two runs match.", f"Nothing differs; {same}"
    if not new:
        return f"The two runs match, except for {number(known, 'detail')} with known reasons.", same
    first = new[0].finding
    more = (
        f" {number(known, 'more difference')} {'has a known reason' if known == 1 else 'have known reasons'}."
        if known
        else ""
    )
    what = f"The two runs differ in {number(len(new), 'detail')}."
    return what, f"First in step {first.step}: {first.object}, {first.what}. {same}{more}"


def timelines(report: Report) -> Iterator[str]:
    """Where the script draws both runs."""
    yield '<section class="both" aria-label="Both runs over time">'
    for letter, runs in (("a", report.a), ("b", report.b)):
        more = f" and {len(runs) - 1} more" if len(runs) > 1 else ""
        server = runs[0].meta.get("server") or runs[0].meta.get("serverVersion") or ""
        name = f"{escape(runs[0].label + more)} <small>{escape(str(server))}</small>"
        yield f'<h3><b class="letter">{letter.upper()}</b> {name}</h3>'
        yield f'<div class="track is-still" id="{letter}"></div>'
    yield "</section>"


def differences(report: Report) -> Iterator[str]:
    """Unexplained differences are open; the others are folded, by reason."""
    new = [item for item in report.differences if item.known is None]
    if new:
        yield f'<section id="differences"><h2>Differences</h2>{items(new)}</section>'
    by_reason: dict[KnownDifference, list[Item]] = {}
    for item in report.differences:
        if item.known is not None:
            by_reason.setdefault(item.known, []).append(item)
    for known, found in by_reason.items():
        why = f"{number(len(found), 'difference')}: {known.why}"
        yield render_details(why, f"<p><small>{escape(known.link)}</small></p>{items(found)}")
    if report.varying:
        why = f"{number(len(report.varying), 'detail')} vary: not all {report.pairs} pairs of runs show them"
        yield render_details(why, items(report.varying))


def render_details(title: str, content: str) -> str:
    """What is read on demand."""
    return f"<details><summary>{escape(title)}</summary>{content}</details>"


def items(found: Iterable[Item]) -> str:
    """Each difference in a sentence, with what either side has."""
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
    """Both stories beside each other; what B tells in the same words is not written twice."""
    yield '<section class="story-of-both"><h2>Narration</h2>'
    yield '<table><caption class="heard">The narration of both runs, side by side</caption><thead><tr>'
    yield '<th scope="col">A</th><th scope="col">B</th></tr></thead><tbody>'
    for passage in story:
        ours, theirs = "".join(map(line, passage.a)), "".join(map(line, passage.b))
        if passage.is_same:
            (first,), (twin,) = passage.a, passage.b
            is_late = abs(seconds(first) - seconds(twin)) > LATE_SECONDS
            theirs = f'<p class="{"is-late" if is_late else "same"}">{time(twin)} the same</p>'
        yield f'<tr class="{"" if passage.is_same else "otherwise"}"><td>{ours}</td><td>{theirs}</td></tr>'
    yield "</tbody></table></section>"


def line(told: Object) -> str:
    """One line of a story."""
    who = " ← ".join(escape(told[key]) for key in ("actor", "because") if told.get(key))
    return f'<p class="{told["style"]}">{time(told)} {escape(told["text"])}<small>{who}</small></p>'


def seconds(told: Object) -> float:
    """When it happened; a recording leaves out what is 0."""
    return float(told.get("seconds", 0))


def time(told: Object) -> str:
    """`1:45.0`."""
    minutes, rest = divmod(seconds(told) + 0.001, 60)
    return f"<time>{int(minutes)}:{int(rest * 10) / 10:04.1f}</time>"


class Passage(NamedTuple):
    """Lines of A beside lines of B. `is_same`: one line each, in the same words."""

    a: tuple[Object, ...]
    b: tuple[Object, ...]
    is_same: bool


def side_by_side(a: Sequence[Object], b: Sequence[Object], nodes: Sequence[str]) -> list[Passage]:
    """Both stories, in order. Names that chance drew, and which of the `nodes` it was, do not count."""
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
    """What makes two lines the same."""
    text = "" if line.get("type") == What.HEARTBEAT_MISSED else names.sub("NODE", line["text"])  # That has a time.
    return line["style"], DRAWN.sub("…", text)
