"""`kubesim compare scenario`, `lessons` and `selftest`: runs lessons on both sides, and prints the results."""

import sys
from collections.abc import Sequence
from contextlib import redirect_stdout
from functools import partial
from pathlib import Path

import click

from kubesim.cli.comparison.counterexample import advice_for
from kubesim.cli.comparison.real_options import print_message
from kubesim.cli.comparison.recordings import show
from kubesim.cli.comparison.replay import load
from kubesim.cli.comparison.table import print_table
from kubesim.cli.inspect.report import write_page
from kubesim.cli.main import FAILED, NO_VERDICT
from kubesim.cli.shared.output_files import check_can_write
from kubesim.cli.shared.service_options import print_json
from kubesim.compare.scenarios.errors import ComparisonError
from kubesim.compare.scenarios.lessons import LessonComparison, comparable_lessons, lesson_results
from kubesim.compare.scenarios.recordings import output_directory
from kubesim.compare.scenarios.request import RealRuns
from kubesim.compare.scenarios.selftest import run_selftest
from kubesim.compare.scenarios.simulating import has_transient_state
from kubesim.history.compare.expectation_rows import NOT_COMPARABLE
from kubesim.history.compare.lesson_results import MARKS, LessonResult, is_success, verdict_of
from kubesim.history.compare.pair import Rules
from kubesim.history.compare.runs import Report, not_compared

API_VERSION = "kubesim.dev/lessons-comparison/v1"


def compare_scenario(
    request: RealRuns, scenario: str, overrides: Sequence[str], rules: Rules, *,
    everything: bool, report: Path | None, output: str,
) -> int:  # fmt: skip
    """Compares one scenario. Returns 1 if it differs. Without --keep, the recordings are deleted afterwards."""
    loaded = load(scenario, overrides, force=request.recorded)
    name = loaded.scenario.metadata.name
    with output_directory(request.keep) as directory:
        comparison = LessonComparison(
            request, {name: loaded}, rules, {name: directory}, print_message, reports_skips=False
        )
        (result,) = comparison.run(partial(print_first_run, output))
    if result.report is not None:
        code = show(result.report, everything=everything, report=report, output=output)
    elif result.has_run:
        show_results([result], report=report, output=output)
        code = FAILED
    else:
        raise ComparisonError(comparison.replayed[name].refusal or result.problem)
    if (counterexample := loaded.scenario.spec.counterexample) is not None and not counterexample.losing_traffic():
        is_unchecked = result.report is not None and result.report.is_inconclusive
        is_transient = is_unchecked and has_transient_state(loaded)
        advice = advice_for(counterexample, request, is_transient=is_transient)
        click.echo(f"\n{advice}", err=output != "text")
    return code


def compare_lessons(request: RealRuns, names: Sequence[str], rules: Rules, *, report: Path | None, output: str) -> int:
    """Compares these lessons, or all. Returns 1 if one differs without a known reason."""
    chosen = [load(name.strip(), force=request.recorded) for name in names]
    lessons = {each.scenario.metadata.name: each for each in chosen} or comparable_lessons(recorded=request.recorded)
    for each in chosen:
        name = each.scenario.metadata.name
        if not each.path.samefile(lessons[name].path):
            raise ComparisonError(f'{each.path} and {lessons[name].path} are both named "{name}"; rename one of them')
    with output_directory(request.keep) as directory:
        results = lesson_results(request, lessons, rules, directory, print_message, partial(print_first_run, output))
    show_results(results, report=report, output=output)
    return exit_code(results)


def selftest(request: RealRuns, rules: Rules, *, report: Path | None, output: str) -> int:
    """Runs the self-test. Returns 1 if a lesson differs or fails with an error."""
    file = Path(f"kubesim-selftest-{request.context or 'current'}.zip".replace("/", "-"))
    check_can_write(file, "results")
    results = run_selftest(request, rules, file, print_message, partial(print_first_run, output))
    show_results(results, report=report, output=output)
    click.echo(
        f"{file} contains the results and the recordings of both sides; review it before you share it.",
        err=output == "json",
    )
    return exit_code(results)


def print_first_run(output: str, report: Report) -> None:
    """Prints the table of a run that is about to be repeated. With JSON, standard output has only the result."""
    with redirect_stdout(sys.stdout if output == "text" else sys.stderr):
        click.secho(f"\n{report.name}, first run", bold=True)
        print_table(report)
        click.echo()


def exit_code(results: Sequence[LessonResult]) -> int:
    """The exit code for several lessons."""
    comparable = [result for result in results if result.status != NOT_COMPARABLE]
    if all(result.status == "skipped" for result in comparable):
        return FAILED if len(comparable) == len(results) else NO_VERDICT
    if not is_success(comparable):
        return FAILED
    return NO_VERDICT if any(result.report and result.report.is_inconclusive for result in results) else 0


def show_results(results: Sequence[LessonResult], *, report: Path | None, output: str) -> None:
    """Outputs the results in all requested formats."""
    clusters = dict.fromkeys(result.report.a[0].description for result in results if result.report is not None)
    cluster = ", and ".join(clusters) or "a real cluster"
    if report is not None:
        from kubesim.web.compared_lessons import lessons_page

        write_page(report, lessons_page(results, cluster))
    if output == "json":
        print_json({"apiVersion": API_VERSION, "lessons": {result.name: result.as_object() for result in results}})
        return
    print_results(results, cluster)
    if report is not None:
        click.echo(f"HTML report with the table of every lesson: {report}")


def print_results(results: Sequence[LessonResult], cluster: str) -> None:
    """Prints the table of each lesson that needs an explanation, then one line for every lesson, and the verdict."""
    for result in results:
        if result.report is not None and (len(results) == 1 or needs_explanation(result.report)):
            click.secho(f"\n{result.name}", bold=True)
            print_table(result.report)
    if any(result.report for result in results):
        click.echo(f"\nCompared with {cluster}:")
    width = max(len(result.name) for result in results)
    for result in results:
        click.echo(f"{MARKS[result.status]} {result.name:<{width}}  {result.status}: {result.summary}")
    if left_out := not_compared([result.report for result in results if result.report]):
        click.echo(left_out)
    click.secho(f"\n{verdict_of(results)}", bold=True)


def needs_explanation(report: Report) -> bool:
    """Whether anything differs, even for a known reason or in one run only."""
    if report.differences or report.not_comparable:
        return True
    return any(row.status in ("explained", "varies") for row in report.expectations or ())
