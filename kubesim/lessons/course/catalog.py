"""The courses and steps that a student can open."""

import os
from pathlib import Path
from typing import TYPE_CHECKING

from kubesim.lessons.exercise.library import exercises, practices
from kubesim.scenario import ScenarioError
from kubesim.scenario.library import LIBRARIES, files_in
from kubesim.scenario.location import library_folder
from kubesim.system.processes import quote_path

# Lists and shell completion need only names, so the modules that read a course are imported where they are used.
if TYPE_CHECKING:
    from kubesim.lessons.course.schema import Course

FILE = "course.yaml"


class Catalog:
    """The built-in library, or the course in a teacher's directory.

    The directory's course.yaml is read once, and raises ScenarioError if it is invalid; a new Catalog sees an edit.
    `granted` is what the user allows its steps to do (`kubesim.lessons.course.consent`).
    """

    def __init__(self, directory: Path | None = None, granted: tuple[str, ...] = ()) -> None:
        self.granted = granted
        self.directory = directory.resolve() if directory else None
        self._course: Course | None = None
        self._steps: dict[str, Path] = {}
        if self.directory:
            from kubesim.lessons.course.load import load_course

            self._course, self._steps = load_course(self.directory / FILE, _built_in_files())

    @property
    def name(self) -> str:
        """The name of the teacher's course; "" for the library."""
        return self._course.name if self._course else ""

    def argument_for(self, course: str) -> str:
        """How a command names one of the courses: by its name, or by the teacher's directory."""
        if self.directory is None:
            return course
        return quote_path(short_path(self.directory))

    def courses(self) -> dict[str, Path]:
        """Name → course.yaml: the teacher's course, or the built-in ones in the order of their numbers."""
        if self.directory:
            return {self.name: self.directory / FILE}
        return files_in(library_folder("courses"), FILE)

    def read_course(self, name: str) -> Course:
        """The course with that name. Raises ScenarioError with the available names if it does not exist."""
        from kubesim.lessons.course.load import read_built_in_course

        known = self.courses()
        if name not in known:
            raise _unknown_course(name, list(known))
        return self._course or read_built_in_course(known[name])

    def files(self) -> dict[str, Path]:
        """Step → its file, for the whole library and the teacher's steps."""
        return _built_in_files() | self._steps

    def listed(self) -> dict[str, Path]:
        """The part of `files` that the pages show: the steps of the teacher's course, or the whole library."""
        return dict(self._steps) or _built_in_files()

    def own(self) -> dict[str, Path]:
        """The part of `listed` that is in the teacher's directory."""
        return {step: file for step, file in self._steps.items() if file.parent.parent == self.directory}

    def file_of(self, step: str) -> Path:
        """The file of a step; ScenarioError if there is none."""
        known = self.files()
        if step not in known:
            raise ScenarioError(f'there is no step "{step}"')
        return known[step]

    def step_in(self, file: Path) -> str:
        """The step that a file defines; "" if there is none."""
        resolved = file.resolve()
        return next((step for step, path in self.files().items() if path in (file, resolved)), "")


LIBRARY = Catalog()


def find_course(name_or_directory: str) -> tuple[Catalog, str]:
    """The catalog and the name of a built-in course, or of a directory or its course.yaml. Raises ScenarioError."""
    built_in = list(LIBRARY.courses())
    if name_or_directory in built_in:
        return LIBRARY, name_or_directory
    if directory := course_directory(Path(name_or_directory)):
        catalog = Catalog(directory)
        return catalog, catalog.name
    if os.path.isdir(name_or_directory):
        raise ScenarioError(f"{name_or_directory} has no {FILE}; `kubesim new course DIRECTORY` creates a course")
    if os.path.dirname(name_or_directory):
        raise ScenarioError(f"{name_or_directory}: there is no such directory")
    raise _unknown_course(name_or_directory, built_in)


def course_directory(path: Path) -> Path | None:
    """The directory of a course, given that directory or its course.yaml; None for any other path."""
    directory = path.parent if path.name == FILE else path
    return directory if os.path.isfile(directory / FILE) else None


def short_path(path: Path) -> str:
    """An absolute path as a user would type it. It cannot be taken for a built-in name."""
    if path == Path.cwd():
        return "."
    if path.is_relative_to(Path.cwd()):
        return f"./{path.relative_to(Path.cwd()).as_posix()}"
    return path.as_posix()


def is_scenario(step: str) -> bool:
    """Whether a step is a lesson, an experiment or a drill. These need no served cluster, and are not graded."""
    return step.partition("/")[0] in LIBRARIES


def _unknown_course(name: str, known: list[str]) -> ScenarioError:
    from kubesim.kubectl.command import unknown

    return ScenarioError(unknown(f'course "{name}"', name, known))


def _built_in_files() -> dict[str, Path]:
    kinds = {"practice": practices, **LIBRARIES, "exercise": exercises}
    return {f"{kind}/{name}": path for kind, known in kinds.items() for name, path in known().items()}
