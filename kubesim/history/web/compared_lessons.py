"""Renders the comparison of several lessons as one page: a table, then the differences and notes of each lesson."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from html import escape

from kubesim.history.compare.lesson_results import LessonResult, verdict_of
from kubesim.history.web.compared import adaptations, differences, render_details
from kubesim.history.web.report import file_of

TITLE = "Lessons on a real and a simulated cluster"


def lessons_page(results: Sequence[LessonResult], cluster: str) -> str:
    """Renders the whole page. `cluster` describes the real cluster."""
    parts = [
        f'<header class="top"><h1>{TITLE}</h1><p class="brand">kubesim compare</p></header>',
        f'<section class="verdict-on-both"><h2>{escape(verdict_of(results))}</h2>',
        f"<p>A is {escape(cluster)}. B is kubesim with the same nodes.</p></section>",
        *table(results),
    ]
    for result in results:
        if result.report is not None:
            unmet = [f"<p>On the real cluster: {escape(text)}</p>" for text in result.unmet]
            content = [*unmet, *adaptations(result.report), *differences(result.report, anchor=result.name)]
            parts.append(render_details(f"{result.name} {result.status}: {result.summary}", "\n".join(content)))
    return file_of("compare.html", "compare.js", [], title=TITLE, body="\n".join(parts))


def table(results: Sequence[LessonResult]) -> Iterator[str]:
    """Renders one row for each lesson."""
    yield '<table><caption class="heard">The result of each lesson</caption><thead><tr>'
    yield "".join(f'<th scope="col">{title}</th>' for title in ("Lesson", "Result", "Details")) + "</tr></thead><tbody>"
    for result in results:
        cells = "".join(f"<td>{escape(text)}</td>" for text in (result.status, result.summary))
        yield f'<tr><th scope="row">{escape(result.name)}</th>{cells}</tr>'
    yield "</tbody></table>"
