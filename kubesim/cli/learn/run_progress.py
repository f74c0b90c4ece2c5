"""Stores a student's progress in a lesson, an experiment or a drill after `kubesim run`."""

from functools import cache
from pathlib import Path
from typing import NamedTuple

import click

from kubesim.scenario import ScenarioError
from kubesim.scenario.library import LIBRARIES
from kubesim.serve.profiles.home import current_course_directory, home_of_environment, mark_step_done, progress_folder
from kubesim.serve.profiles.results import Result, results_in, save_result


class StepProgress(NamedTuple):
    """A step, and the directory with the progress of its course."""

    folder: Path
    step: str

    @classmethod
    def of(cls, kind: str, file: Path) -> StepProgress | None:
        """Finds the file's step, if it is of this kind: in the current teacher's course, or else in the library."""
        home = home_of_environment()
        if current_course_directory(home) and (in_course := _find_in_course(home, kind, file)):
            return in_course
        return next((cls(home, f"{kind}/{name}") for name, path in LIBRARIES[kind]().items() if path == file), None)

    def mark_done(self) -> None:
        """Marks the step as done."""
        if reason := mark_step_done(self.folder, self.step):
            _warn_once(self.folder, reason)

    def results(self) -> dict[str, str]:
        """The stored result of each part of the step."""
        return {each.part: each.value for each in results_in(self.folder) if each.step == self.step}

    def save_result(self, part: str, value: str) -> None:
        """Stores the result of one part."""
        if reason := save_result(self.folder, Result(self.step, part, value)):
            _warn_once(self.folder, reason)


def mark_run_done(kind: str, file: Path) -> None:
    """Marks the file's step, if it is one of this kind."""
    if progress := StepProgress.of(kind, file):
        progress.mark_done()


def save_answer(file: Path, question: str, result: str) -> None:
    """Stores the result of a lesson's question. An answer replaces an earlier result, but a skip does not."""
    if progress := StepProgress.of("lesson", file):
        progress.save_result(question, result)


@cache
def _warn_once(folder: Path, reason: str) -> None:
    click.echo(f"Warning: your progress was not stored in {folder}: {reason}", err=True)


def _find_in_course(home: Path, kind: str, file: Path) -> StepProgress | None:
    from kubesim.serve.courses.progress import current_catalog  # Most runs do not need this module.

    try:
        catalog = current_catalog(home)
    except ScenarioError:  # An invalid course must not fail the run.
        return None
    step = catalog.step_in(file)
    is_listed = step.startswith(kind) and step in catalog.listed()
    return StepProgress(progress_folder(home, catalog.name), step) if is_listed else None
