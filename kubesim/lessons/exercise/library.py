"""Finds exercises: the built-in ones by name, and the user's by path."""

from pathlib import Path

from kubesim.scenario.library import files_in, find_file, split_step
from kubesim.scenario.location import library_folder

FILE = "exercise.yaml"


def exercises() -> dict[str, Path]:
    """Name → exercise.yaml of every built-in exercise, in numerical order."""
    return files_in(library_folder("exercises"), FILE)


def practices() -> dict[str, Path]:
    """Name → file of every practice of the courses."""
    return {path.stem: path for path in sorted((library_folder("courses") / "practice").glob("*.yaml"))}


def find_exercise(file_or_name: str) -> Path:
    """Resolves a name, a file or a directory to an exercise file. Raises ScenarioError if there is none."""
    from kubesim.lessons.exercise.formats import READERS  # A list of names needs no reader.

    kind, file_or_name = split_step(file_or_name, "exercise", "practice")
    if kind == "practice":
        return find_file(file_or_name, practices(), FILE, kind)
    folder = Path(file_or_name)
    if file_or_name not in exercises() and not (folder / FILE).is_file():
        for name in READERS:
            if (folder / name).is_file():
                return folder / name
    return find_file(file_or_name, exercises(), FILE, "exercise", "`kubesim exercise list` lists the exercises")
