"""Renders the comparison of several lessons as one page: a table, then the expectations of each lesson."""

from collections.abc import Iterator, Sequence
from html import escape

from kubesim.history.compare.lesson_results import MARKS, LessonResult, verdict_of
from kubesim.history.compare.runs import Report
from kubesim.web.compared import adaptations, differences, expectations
from kubesim.web.report import file_of

TITLE = "Lessons on a real and a simulated cluster"


def lessons_page(results: Sequence[LessonResult], cluster: str) -> str:
    """Renders the whole page. `cluster` describes the real cluster."""
    parts = [
        f'<header class="top"><h1>{TITLE}</h1><p class="brand">kubesim compare</p></header>',
        f'<section class="verdict-on-both"><h2>{escape(verdict_of(results))}</h2>',
        f"<p>The real cluster is {escape(cluster)}. kubesim ran with the same nodes.</p></section>",
        *table(results),
    ]
    for result in results:
        if result.report is not None:
            parts += lesson_section(result.name, result.report)
    return file_of("compare/compare.html", "compare/compare.js", [], title=TITLE, body="\n".join(parts))


def table(results: Sequence[LessonResult]) -> Iterator[str]:
    """Renders one row for each lesson."""
    yield '<table><caption class="heard">The result of each lesson</caption><thead><tr>'
    yield "".join(f'<th scope="col">{title}</th>' for title in ("Lesson", "Result", "Details")) + "</tr></thead><tbody>"
    for result in results:
        cells = "".join(
            f"<td>{escape(text)}</td>" for text in (f"{MARKS[result.status]} {result.status}", result.summary)
        )
        name = escape(result.name)
        link = f'<a href="#lesson-{name}">{name}</a>' if result.report else name
        yield f'<tr><th scope="row">{link}</th>{cells}</tr>'
    yield "</tbody></table>"


def lesson_section(name: str, report: Report) -> Iterator[str]:
    """Renders the verdict and the expectations of one lesson."""
    yield f'<section id="lesson-{escape(name)}"><h2>{escape(name)}: {escape(report.headline)}</h2>'
    if report.not_compared:
        yield f"<p>{escape(report.not_compared)}</p>"
    yield from (*expectations(report), *differences(report, anchor=name), *adaptations(report))
    yield "</section>"
