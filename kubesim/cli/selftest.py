"""`kubesim compare --selftest`: runs a few lessons on a real and a simulated cluster, and zips the results.

Users can send the file to confirm that a driver works with their cluster, or to report the differences.
"""

from __future__ import annotations

import json
import os
from importlib import metadata
from pathlib import Path
from typing import TYPE_CHECKING, Any
from zipfile import ZIP_DEFLATED, ZipFile

import click

from kubesim.cli.compare_lessons import lesson_results, load_lessons, show_results
from kubesim.cli.compare_runs import RealRuns, output_directory
from kubesim.cli.main import FAILED

if TYPE_CHECKING:
    from kubesim.history.compare.lesson_results import LessonResult
    from kubesim.history.compare.pair import Rules

LESSONS = ("scale-up-and-down", "rolling-update", "node-failure")
VERSION = "kubesim.dev/selftest/v1"


def selftest(request: RealRuns, rules: Rules, *, report: Path | None, output: str) -> int:
    """Runs the lessons that the cluster can run. Returns 1 if one differs or fails with an error."""
    from kubesim.history.compare.lesson_results import is_success

    file = Path(f"kubesim-selftest-{request.context or 'current'}.zip".replace("/", "-"))
    try:
        with ZipFile(file, "w", ZIP_DEFLATED) as archive, output_directory(None) as directory:
            results = selftest_results(request, rules, directory)
            for path in sorted(directory.rglob("*.jsonl.gz")):
                archive.write(path, path.relative_to(directory))
            lessons = {result.name: result.as_object() for result in results}
            archive.writestr("result.json", json.dumps({**environment(request), "lessons": lessons}, indent=2))
    except OSError as error:
        raise click.UsageError(f"{file}: cannot be written ({error.strerror})") from None
    show_results(results, report=report, output=output)
    click.echo(
        f"{file} contains the results and the recordings of both sides; review it before you share it.",
        err=output == "json",
    )
    return 0 if is_success(results) else FAILED


def selftest_results(request: RealRuns, rules: Rules, directory: Path) -> list[LessonResult]:
    """Compares the lessons. If the cluster cannot be used at all, that is the result of each."""
    from kubesim.history.compare.lesson_results import LessonResult

    lessons = load_lessons(request._replace(lessons=",".join(LESSONS)))
    try:
        return lesson_results(request, lessons, rules, directory)
    except click.ClickException as error:
        return [LessonResult(name, problem=error.format_message()) for name in lessons]


def environment(request: RealRuns) -> dict[str, Any]:
    """The test environment: versions, and the node driver."""
    from kubesim.interop.realcluster.drivers.minikube import machines_of

    return {
        "apiVersion": VERSION,
        "kubesim": metadata.version("kubesim"),
        "driver": request.driver,
        "minikubeDriver": machines_of(request.context, os.environ),
    }
