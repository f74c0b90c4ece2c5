"""Assigns the files of one student to the exercises that are graded."""

from collections.abc import Sequence
from pathlib import PurePosixPath
from typing import NamedTuple

from kubesim.grading.submissions.downloads import is_download
from kubesim.grading.submissions.entries import Ignored, StudentFiles, SubmittedFile
from kubesim.grading.submissions.names import ExerciseNames, stem_of
from kubesim.grading.submissions.origins import NOT_GRADED, DownloadMatcher
from kubesim.grading.submissions.solutions import (
    SCRIPT_SUFFIXES,
    file_names_in,
    is_manifest,
    plan_solutions,
    suffix_of,
    with_unix_text,
)
from kubesim.grading.submissions.students import Student
from kubesim.lessons.exercise import Exercise, Task

UNNAMED = "its path does not name an exercise"
UNNAMED_SCRIPT = f"{UNNAMED}; such a script is tried only with --allow-scripts"


class Assigned(NamedTuple):
    """A student's files by the name of their exercise, and those that belong to none."""

    files: dict[str, list[SubmittedFile]]
    ignored: list[Ignored]
    unnamed: list[SubmittedFile]  # Those of the ignored files that may be for any exercise.


def assign_files(student: Student, graded: Sequence[str], known: ExerciseNames, downloads: DownloadMatcher) -> Assigned:
    """Reads the student's files. If only one exercise is graded, no file has to name it."""
    reader = StudentFiles()
    names = ExerciseNames(graded)
    assigned = Assigned({name: [] for name in graded}, list(student.ignored), [])
    unnamed: list[tuple[SubmittedFile, str | None]] = []
    identified: list[SubmittedFile] = []
    for part in student.parts:
        read_before = len(reader.files)
        reader.add(part.entry, part.path)
        named = (each.found_in(text) for each in (names, known) for text in part.assignment)
        default = next(filter(None, named), graded[0] if len(graded) == 1 else None)
        for file in reader.files[read_before:]:
            match = downloads.match(file.content) if is_download(file.path.name, file.content) else None
            if match:
                identified.append(file)
            exercise = match.exercise if match else exercise_of(file, names, known)
            if exercise is None:
                unnamed.append((file, default))
            elif exercise in assigned.files:
                assigned.files[exercise].append(file)
                if default in graded and default != exercise and may_be_named_by_accident(file, names):
                    unnamed.append((file, default))
            else:
                assigned.ignored.append(Ignored(str(file.path), match.reason if match else NOT_GRADED))
    with_directory = {name for name, files in assigned.files.items() if has_own_directory(files, names)}
    needed = {name: paths_in_scripts(files) for name, files in assigned.files.items()}
    for file, default in unnamed:
        if default is None:
            needed_by = [name for name in needed if file.path in needed[name]]
            for name in needed_by:
                assigned.files[name].append(file)
            if not needed_by:
                assigned.ignored.append(Ignored(str(file.path), UNNAMED))
                assigned.unnamed.append(file)
        elif default not in graded:
            assigned.ignored.append(Ignored(str(file.path), NOT_GRADED))
        elif default in with_directory:
            assigned.ignored.append(Ignored(str(file.path), f"outside of the directory {default}"))
        else:
            assigned.files[default].append(file)
    others = [file for file in reader.files if file not in identified]
    for name, files in assigned.files.items():
        if not files:  # A directory such as `manifests` can have the name of another exercise by accident.
            files.extend(file for file in others if names.equal_to(stem_of(file.path.name)) == name)
    assigned.ignored.extend(reader.ignored)
    return assigned


def without_unnamed_scripts(assigned: Assigned, exercises: Sequence[Exercise | Task]) -> Assigned:
    """A stray script is not tried, because the teacher would have to allow it before anything is graded."""
    scripts = [
        file for file in assigned.unnamed if any(plan_solutions(each, [file]).script_origins for each in exercises)
    ]
    paths = {str(file.path) for file in scripts}
    ignored = [each._replace(reason=UNNAMED_SCRIPT) if each.path in paths else each for each in assigned.ignored]
    return Assigned(assigned.files, ignored, [file for file in assigned.unnamed if file not in scripts])


def unnamed_solutions(assigned: Assigned) -> list[list[SubmittedFile]]:
    """The sets of unnamed files that may solve an exercise: each file with those that it names, and then all."""
    used = [file.content for files in assigned.files.values() for file in files]
    files = list({file.content: file for file in assigned.unnamed if file.content not in used}.values())
    needed = {file.path: paths_in_scripts([file]) - {file.path} for file in files}
    independent = [file for file in files if not any(file.path in paths for paths in needed.values())]
    sets = [[file, *(each for each in files if each.path in needed[file.path])] for file in independent]
    return [*sets, files] if len(sets) > 1 else sets


def exercise_of(file: SubmittedFile, graded: ExerciseNames, known: ExerciseNames) -> str | None:
    """The exercise that the path of a file names."""
    return exercise_of_directory(file.path, graded, known) or known.found_in(stem_of(file.path.name))


def paths_in_scripts(files: Sequence[SubmittedFile]) -> set[PurePosixPath]:
    """The paths that the scripts among the files name."""
    scripts, _ = with_unix_text(file for file in files if suffix_of(file.path.name) in SCRIPT_SUFFIXES)
    return {file.path.parent / name for file in scripts for name in file_names_in(file.content.decode())}


def may_be_named_by_accident(file: SubmittedFile, graded: ExerciseNames) -> bool:
    """Whether it is a manifest such as `service.yaml`, which need not be for the exercise `service`."""
    decoded, _ = with_unix_text([file])
    return any(is_manifest(file.path.name, each.content) for each in decoded) and not has_own_directory([file], graded)


def exercise_of_directory(path: PurePosixPath, graded: ExerciseNames, known: ExerciseNames) -> str | None:
    """The exercise that a directory of the path is named after, such as `wrong-port` or `02_Wrong_Port`."""
    for recognise in (graded.equal_to, known.equal_to, graded.found_in):
        for directory in path.parent.parts:
            if name := recognise(directory):
                return name
    return None


def has_own_directory(files: Sequence[SubmittedFile], graded: ExerciseNames) -> bool:
    """Whether any of the files is in a directory that is named after a graded exercise."""
    return any(graded.found_in(directory) for file in files for directory in file.path.parent.parts)
