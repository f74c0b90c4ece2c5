"""`kubesim compare lessons` and `selftest`: prints the results of several lessons as one table."""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path

import click

from kubesim.cli.compare_table import NOTES_TITLE, print_differences, print_reasons
from kubesim.cli.main import FAILED
from kubesim.cli.real_options import print_message
from kubesim.cli.replay import load
from kubesim.cli.report import write_page
from kubesim.cli.service_options import print_json
from kubesim.history.compare.lesson_results import LessonResult, is_success, verdict_of
from kubesim.history.compare.pair import Rules
from kubesim.interop.comparison.lessons import comparable_lessons, lesson_results
from kubesim.interop.comparison.recordings import output_directory
from kubesim.interop.comparison.request import RealRuns
from kubesim.interop.comparison.selftest import run_selftest

API_VERSION = "kubesim.dev/lessons-comparison/v1"
MARKS = {"agrees": "✔", "explained": "≈", "differs": "✘", "skipped": "-", "not run": "✘"}


def compare_lessons(request: RealRuns, names: Sequence[str], rules: Rules, *, report: Path | None, output: str) -> int:
    """Compares these lessons, or all. Returns 1 if one differs without a known reason."""
    chosen = [load(name.strip(), force=False) for name in names]
    lessons = {each.scenario.metadata.name: each for each in chosen} or comparable_lessons(recorded=request.recorded)
    with output_directory(request.keep) as directory:
        results = lesson_results(request, lessons, rules, directory, print_message)
    show_results(results, report=report, output=output)
    return 0 if is_success(results) else FAILED


def selftest(request: RealRuns, rules: Rules, *, report: Path | None, output: str) -> int:
    """Runs the self-test. Returns 1 if a lesson differs or fails with an error."""
    file = Path(f"kubesim-selftest-{request.context or 'current'}.zip".replace("/", "-"))
    results = run_selftest(request, rules, file, print_message)
    show_results(results, report=report, output=output)
    click.echo(
        f"{file} contains the results and the recordings of both sides; review it before you share it.",
        err=output == "json",
    )
    return 0 if is_success(results) else FAILED


def show_results(results: Sequence[LessonResult], *, report: Path | None, output: str) -> None:
    """Outputs the results in all requested formats."""
    clusters = dict.fromkeys(result.report.a[0].description for result in results if result.report is not None)
    cluster = ", and ".join(clusters) or "a real cluster"
    if report is not None:
        from kubesim.history.web.compared_lessons import lessons_page

        write_page(report, lessons_page(results, cluster))
    if output == "json":
        print_json({"apiVersion": API_VERSION, "lessons": {result.name: result.as_object() for result in results}})
        return
    print_results(results, cluster)
    if report is not None:
        click.echo(f"HTML report with all differences and notes: {report}")


def print_results(results: Sequence[LessonResult], cluster: str) -> None:
    """Prints the differences of each lesson, the reasons of all notes, the table and the verdict."""
    reports = [result.report for result in results if result.report is not None]
    for result in results:
        if result.report is not None and result.status == "differs":
            click.secho(f"\n{result.name} (A is real, B is simulated)", bold=True)
            for text in result.unmet:
                click.echo(f"on the real cluster: {text}")
            print_differences(result.report)
    explained = [result.report for result in results if result.report is not None and result.status == "explained"]
    print_reasons("Known differences", [item for report in explained for item in report.differences])
    print_reasons(NOTES_TITLE, [item for report in reports for item in report.notes])
    if reports:
        click.echo(f"\nCompared with {cluster}:")
    width = max(len(result.name) for result in results)
    for result in results:
        click.echo(f"{MARKS[result.status]} {result.name:<{width}}  {result.status}: {result.summary}")
    click.secho(f"\n{verdict_of(results)}", bold=True)
