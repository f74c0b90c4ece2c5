"""Stores a student's progress in the data directory.

done.txt, course.txt          the steps that were finished as a whole, and the position, in the library
results.jsonl                 the results within steps, such as completed levels
course_progress/NAME/…        the same files for a teacher's course
course_port.txt               the port that `course open` prefers
course_directory.txt          the directory of the current course, if it is a teacher's
"""

import os
from pathlib import Path

from kubesim.lessons.course import LIBRARY, Catalog, CourseProgress
from kubesim.lessons.course.catalog import course_directory
from kubesim.scenario import ScenarioError
from kubesim.serve.courses.done import steps_done
from kubesim.serve.errors import ServiceError
from kubesim.serve.profiles.home import (
    CURRENT_COURSE_FILE,
    current_course_directory,
    mark_step_done,
    progress_folder,
    words_in,
)
from kubesim.serve.profiles.profile import CourseStep, Profile, Settings, write_atomically

POSITION_FILE = "course.txt"


def load_progress(home: Path, catalog: Catalog = LIBRARY) -> CourseProgress:
    """Loads the student's completed steps and position. A step that the teacher has removed is no position."""
    folder = progress_folder(home, catalog.name)
    at, course, *_ = (*words_in(folder / POSITION_FILE), "", "")
    if catalog.directory and at not in catalog.listed():
        at = ""
    return CourseProgress(steps_done(folder, catalog), course, at, catalog)


def load_stop(home: Path, catalog: Catalog) -> int:
    """The number of the stop at which the student has left the current lesson, or 0."""
    stop = "".join(words_in(progress_folder(home, catalog.name) / POSITION_FILE)[2:3])
    return int(stop) if stop.isdecimal() else 0


def save_position(home: Path, learned: CourseProgress, stop: int = 0) -> None:
    """Stores the student's position, and makes its course the current one."""
    folder = progress_folder(home, learned.catalog.name)
    position = f"{learned.at}\n{learned.course}\n"
    if stop and learned.at and learned.course:  # The file is read as a list of words.
        position += f"{stop}\n"
    try:
        folder.mkdir(parents=True, exist_ok=True)
        write_atomically(folder / POSITION_FILE, position.encode())
        if directory := learned.catalog.directory:
            write_atomically(home / CURRENT_COURSE_FILE, os.fsencode(directory))
        else:
            (home / CURRENT_COURSE_FILE).unlink(missing_ok=True)
    except OSError as error:
        raise ServiceError(f"{home} cannot be written ({error.strerror}); choose another with --data-dir") from None


def current_catalog(home: Path) -> Catalog:
    """The catalog of the course that the student opened last. Raises ScenarioError if it is gone or invalid."""
    directory = current_course_directory(home)
    if directory is None:
        return LIBRARY
    if course_directory(directory) is None:
        raise ScenarioError(
            f"your course is no longer in {directory}; `kubesim course start DIRECTORY` continues it in its new place"
        )
    return Catalog(directory)


def mark_done(home: Path, catalog: Catalog, step: str) -> None:
    """Marks a step as done in a teacher's course, or in the library."""
    mark_step_done(progress_folder(home, catalog.name), step)


def course_step(catalog: Catalog, step: str) -> CourseStep | None:
    """The value of `Settings.course` for a step's cluster."""
    return CourseStep(str(catalog.directory), catalog.name, step, catalog.granted) if catalog.directory else None


def catalog_of(settings: Settings) -> Catalog:
    """The catalog that a cluster was created for. Raises ScenarioError if it is no longer valid."""
    return Catalog(Path(settings.course.directory), settings.course.granted) if settings.course else LIBRARY


def loaded_step(profile: Profile) -> str:
    """The step that a profile's cluster was created for, or ""."""
    settings = profile.settings()
    return settings.course.step if settings.course else LIBRARY.step_in(Path(settings.exercise or settings.scenario))


def loaded_course(profile: Profile) -> str:
    """The name of the teacher's course that a profile's cluster was created for, or ""."""
    course = profile.settings().course
    return course.name if course else ""


def is_loaded(profile: Profile, catalog: Catalog, step: str) -> bool:
    """Whether a profile's cluster was created for this step of this catalog."""
    return loaded_course(profile) == catalog.name and loaded_step(profile) == step


def mark_loaded_step_done(profile: Profile) -> str:
    """Marks the step of a profile's cluster as done. Returns the reason if that fails."""
    return mark_step_done(progress_folder(profile.home, loaded_course(profile)), loaded_step(profile))
