"""Loads a course.yaml, and finds the file of each step. Errors give the file and the line."""

import difflib
import re
from collections.abc import Mapping
from pathlib import Path

from kubesim.lessons.course.schema import Course, name_from
from kubesim.lessons.exercise.library import FILE as EXERCISE_FILE
from kubesim.scenario.errors import ScenarioError
from kubesim.scenario.library import FILE as SCENARIO_FILE
from kubesim.scenario.library import NUMBER
from kubesim.scenario.loading.documents import KIND_FIELDS, kind_of_file, read_document
from kubesim.scenario.spec.model import validated

STEP_FILES = {
    "lesson": SCENARIO_FILE,
    "experiment": SCENARIO_FILE,
    "drill": SCENARIO_FILE,
    "exercise": EXERCISE_FILE,
    "practice": EXERCISE_FILE,
}
STEP = re.compile(rf"({'|'.join(STEP_FILES)})/[\w-]+", re.ASCII)


def load_course(path: Path, built_in: Mapping[str, Path]) -> tuple[Course, dict[str, Path]]:
    """Returns the course, which then has a name, and the file of each step. Raises ScenarioError if it is invalid.

    A subdirectory takes precedence over a built-in step with its name, so a new release cannot replace it.
    """
    document = read_document(path, "course", fields="title, about and chapters")
    course = validated(Course, document.object, document)
    name = course.name or name_from(path.parent.name)
    problems = []
    if not name:
        problems.append(f"{path}: the directory's name cannot name the course; add a line such as `name: class-8`")
    if not course.steps:
        problems.append(f"{document.locate('chapters')}: chapters: a course needs at least one step")
    files: dict[str, Path] = {}
    for number, chapter in enumerate(course.chapters):
        for index, step in enumerate(chapter.steps):
            try:
                files[step] = _find_step(step, path.parent, built_in, earlier=files)
            except ScenarioError as error:
                problems.append(f"{document.locate(f'chapters.{number}.steps.{index}')}: {error}")
    if problems:
        raise ScenarioError("\n".join(problems))
    return course.model_copy(update={"name": name}), files


def read_built_in_course(path: Path) -> Course:
    """Reads a course whose steps are all built in."""
    document = read_document(path, "course")
    return validated(Course, document.object, document)


def own_files(directory: Path) -> list[Path]:
    """The scenario.yaml and exercise.yaml of every subdirectory, whether or not the course lists it."""
    return sorted(path for file in (SCENARIO_FILE, EXERCISE_FILE) for path in directory.glob(f"[!.]*/{file}"))


def step_of(file: Path, assumed_kind: str = "lesson") -> str:
    """The step that a teacher's file defines. A scenario that is not valid YAML has the `assumed_kind`."""
    if file.name == EXERCISE_FILE:
        return f"exercise/{_name_of(file)}"
    try:
        kind = kind_of_file(file)
    except ScenarioError:
        kind = assumed_kind
    return f"{kind}/{_name_of(file)}"


def _name_of(file: Path) -> str:
    return NUMBER.sub("", file.parent.name)


def _find_step(step: str, directory: Path, built_in: Mapping[str, Path], earlier: Mapping[str, Path]) -> Path:
    if not STEP.fullmatch(step):
        rule = 'lesson/, experiment/, drill/, exercise/ or practice/, and a name of ASCII letters, digits, "-" and "_"'
        raise ScenarioError(f'"{step}" is not a step: expected {rule}{_suggestion(step, directory, built_in)}')
    file = _own_file(step, directory) or built_in.get(step)
    if file is None:
        kind, _, name = step.partition("/")
        missing = f"{step} is not built in, and there is no {name}/{STEP_FILES[kind]}"
        raise ScenarioError(missing + _suggestion(step, directory, built_in))
    if file in earlier.values():
        raise ScenarioError(f"{step} is listed twice; to repeat a step, make a copy with another name")
    return file


def _own_file(step: str, directory: Path) -> Path | None:
    kind, _, name = step.partition("/")
    found = [file for file in own_files(directory) if file.name == STEP_FILES[kind]]
    found = [file for file in found if name in (_name_of(file), file.parent.name)]
    if not found:
        return None
    file, *others = found
    if others:
        raise ScenarioError(f"{step} could be {file.parent.name}/ or {others[0].parent.name}/; rename one of them")
    actual = step_of(file, kind)
    if file.name == SCENARIO_FILE and not actual.startswith(kind):
        actual_field = KIND_FIELDS.get(actual.partition("/")[0])
        problem = f"has spec.{actual_field}" if actual_field else f"has no spec.{KIND_FIELDS[kind]}"
        if actual_field or not _has_misspelled_field(file, KIND_FIELDS[kind]):
            raise ScenarioError(f"{file.parent.name}/{file.name} {problem}, so its step is {actual}")
    return file


def _has_misspelled_field(file: Path, field: str) -> bool:
    """Such a typo is an error of its step, and must not make the whole course invalid."""
    spec = read_document(file, "scenario").object.get("spec")
    return not isinstance(spec, dict) or bool(difflib.get_close_matches(field, map(str, spec), cutoff=0.8))


def _suggestion(step: str, directory: Path, built_in: Mapping[str, Path]) -> str:
    """Names the step with the most similar name, of any kind."""
    known = [*built_in, *map(step_of, own_files(directory))]
    by_name = {each.partition("/")[2]: each for each in known if STEP.fullmatch(each)}
    near = difflib.get_close_matches(step.rstrip("/").rpartition("/")[2], by_name, n=1)
    return f'; did you mean "{by_name[near[0]]}"?' if near else ""
