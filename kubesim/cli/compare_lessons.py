"""`kubesim compare --all-lessons`: runs the replayable lessons on a real and a simulated cluster, with one table."""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path
from typing import TYPE_CHECKING

import click

from kubesim.cli.compare_runs import (
    REAL,
    SUFFIX,
    RealRuns,
    compared,
    connect,
    output_directory,
    run_directories,
    shipped_recordings,
    simulate_beside,
    write_shipped,
)
from kubesim.cli.main import FAILED, INTERRUPTED
from kubesim.cli.report import write_page
from kubesim.cli.service_options import print_json

if TYPE_CHECKING:
    from kubesim.history.compare.lesson_results import LessonResult
    from kubesim.history.compare.pair import Rules
    from kubesim.interop.realcluster.batch import Replayed
    from kubesim.lessons.scenario import Loaded
    from kubesim.sim import Simulation

API_VERSION = "kubesim.dev/lessons-comparison/v1"
MARKS = {"agrees": "✔", "explained": "≈", "differs": "✘", "skipped": "-", "not run": "✘"}


def compare_lessons(request: RealRuns, rules: Rules, *, report: Path | None, output: str) -> int:
    """Compares the lessons and prints the table. Returns 1 if one differs without a known reason."""
    from kubesim.history.compare.lesson_results import is_success

    with output_directory(request.keep) as directory:
        results = lesson_results(request, load_lessons(request), rules, directory)
    show_results(results, report=report, output=output)
    return 0 if is_success(results) else FAILED


def load_lessons(request: RealRuns) -> dict[str, Loaded]:
    """The lessons of --lessons; by default all that are replayable, or that have a recording."""
    from kubesim.cli.replay import load
    from kubesim.lessons.scenario import library, load_scenario

    if request.lessons:
        chosen = [load(name.strip(), force=False) for name in request.lessons.split(",")]
        return {loaded.scenario.metadata.name: loaded for loaded in chosen}
    lessons = {name: load_scenario(path) for name, path in library().items()}
    if request.recorded:
        return {name: loaded for name, loaded in lessons.items() if name in shipped_recordings()}
    return {name: loaded for name, loaded in lessons.items() if loaded.scenario.spec.replayable}


def lesson_results(request: RealRuns, lessons: dict[str, Loaded], rules: Rules, directory: Path) -> list[LessonResult]:
    """Records both sides of each lesson in a subdirectory of `directory`, and compares them."""
    from kubesim.history.compare.lesson_results import LessonResult

    directories = {name: run_directories(directory / name) for name in lessons}
    replayed = {} if request.recorded else replay_lessons(request, lessons, directory)
    results = []
    for name, loaded in lessons.items():
        real, simulated = directories[name]
        if request.recorded:
            write_shipped(name, real)
        elif replayed[name].skipped or replayed[name].error:
            results.append(LessonResult(name, skipped=replayed[name].skipped, problem=replayed[name].error))
            continue
        try:
            simulate_beside(loaded, real, simulated)
            results.append(LessonResult(name, compared((str(real),), (str(simulated),), rules)))
        except click.ClickException as error:
            results.append(LessonResult(name, problem=error.format_message()))
    return results


def replay_lessons(request: RealRuns, lessons: dict[str, Loaded], directory: Path) -> dict[str, Replayed]:
    """Replays the lessons on the real cluster."""
    from kubesim.cli.real_options import print_message, until_interrupted
    from kubesim.cli.run import write_trace
    from kubesim.interop.realcluster.batch import Batch

    results: dict[str, Replayed] = {}

    def save(name: str, run: int, recording: bytes) -> None:
        write_trace(directory / name / REAL / f"{run}{SUFFIX}", recording)

    async def replay(sim: Simulation) -> int:
        batch = Batch(sim, access, options, lessons, print_message, save)
        await batch.run(parallel=request.parallel, runs=request.runs)
        results.update(batch.results)
        return 0

    with connect(request) as (access, options):
        if until_interrupted(replay) == INTERRUPTED:
            raise click.Abort
    print_message("running the same lessons in simulation")
    return results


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
    from kubesim.cli.compare_table import NOTES_TITLE, print_differences, print_reasons
    from kubesim.history.compare.lesson_results import verdict_of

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
