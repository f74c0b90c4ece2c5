"""The self-test: compares three lessons, and zips the results.

Users can send the file to confirm that a driver works with their cluster, or to report the differences.
"""

import json
import os
from io import BytesIO
from pathlib import Path
from typing import Any
from zipfile import ZIP_DEFLATED, ZipFile

from kubesim import __version__
from kubesim.compare.real_cluster.drivers.minikube import machines_of
from kubesim.compare.scenarios.errors import ComparisonError, NoRegistryError
from kubesim.compare.scenarios.lessons import Progress, ShowTable, lesson_results
from kubesim.compare.scenarios.recordings import output_directory
from kubesim.compare.scenarios.request import RealRuns
from kubesim.history.compare.lesson_results import LessonResult
from kubesim.history.compare.pair import Rules
from kubesim.scenario import library, load_scenario
from kubesim.system.files import write_private

LESSONS = ("scale-up-and-down", "rolling-update", "node-failure")
VERSION = "kubesim.dev/selftest/v1"


def run_selftest(
    request: RealRuns, rules: Rules, file: Path, progress: Progress, show_first: ShowTable
) -> list[LessonResult]:
    """Compares the lessons that the cluster can run, and writes the results and recordings to a zip archive."""
    with output_directory(None) as directory:
        results = selftest_results(request, rules, directory, progress, show_first)
        lessons = {result.name: result.as_object() for result in results}
        packed = BytesIO()
        try:
            with ZipFile(packed, "w", ZIP_DEFLATED) as archive:
                for path in sorted(directory.rglob("*.jsonl.gz")):
                    archive.write(path, path.relative_to(directory))
                archive.writestr("result.json", json.dumps({**environment(request), "lessons": lessons}, indent=2))
            write_private(file, packed.getvalue())
        except OSError as error:
            raise ComparisonError(f"{file}: cannot be written ({error.strerror})") from None
    return results


def selftest_results(
    request: RealRuns, rules: Rules, directory: Path, progress: Progress, show_first: ShowTable
) -> list[LessonResult]:
    """Compares the lessons. If the cluster cannot be used at all, that is the result of each."""
    lessons = {name: load_scenario(library()[name]) for name in LESSONS}
    try:
        return lesson_results(request, lessons, rules, directory, progress, show_first)
    except NoRegistryError:
        raise  # It says nothing about the driver.
    except ComparisonError as error:
        return [LessonResult(name, problem=str(error)) for name in lessons]


def environment(request: RealRuns) -> dict[str, Any]:
    """The test environment: versions, and the node driver."""
    return {
        "apiVersion": VERSION,
        "kubesim": __version__,
        "driver": request.driver,
        "minikubeDriver": machines_of(request.context, os.environ),
    }
