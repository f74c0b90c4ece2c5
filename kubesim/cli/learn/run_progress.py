"""Marks a lesson or an experiment as done after `kubesim run`."""

from __future__ import annotations

from pathlib import Path

from kubesim.lessons.scenario import ScenarioError
from kubesim.lessons.scenario.library import experiments, library
from kubesim.serve.profiles.home import current_course_directory, home_of_environment, mark_step_done


def mark_run_done(kind: str, file: Path) -> None:
    """Marks the file's step, if it is of this kind: in the current teacher's course, or else in the library."""
    home = home_of_environment()
    if current_course_directory(home) and _mark_in_course(home, kind, file):
        return
    built_in = experiments() if kind == "experiment" else library()
    for name, path in built_in.items():
        if path == file:
            mark_step_done(home, f"{kind}/{name}")


def _mark_in_course(home: Path, kind: str, file: Path) -> bool:
    from kubesim.serve.courses.progress import current_catalog, mark_done  # Most runs do not need these modules.

    try:
        catalog = current_catalog(home)
    except ScenarioError:  # An invalid course must not fail the run.
        return False
    step = catalog.step_in(file)
    is_listed = step.startswith(kind) and step in catalog.listed()
    if is_listed:
        mark_done(home, catalog, step)
    return is_listed
