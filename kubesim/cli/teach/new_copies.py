"""The files of `kubesim new … --from NAME`: a copy of a built-in step or course that works in another directory."""

import re
from pathlib import Path

import click

from kubesim.api.consent import is_inside
from kubesim.cli.teach.new_templates import COURSE_HEAD
from kubesim.cli.teach.schema import with_schema
from kubesim.kubectl.command import unknown
from kubesim.lessons.course import LIBRARY, is_scenario
from kubesim.scenario.location import library_folder

COMMANDS = {
    "lesson": "scenario",
    "experiment": "experiment",
    "drill": "scenario",
    "exercise": "exercise",
    "practice": "exercise",
}
METADATA_NAME = re.compile(r"(?<=^metadata:\n  name: ).*", re.MULTILINE)
FOR_DEFAULTS = "  writtenForDefaults: true  # With --set, a run may differ from the stops and the expectations.\n"
NARRATION = "narration.txt"  # Only the library's tests read it.


def is_application(source: str, command: str) -> bool:
    """Whether `source` is a path. The name of a built-in step that `command` copies takes precedence."""
    steps = [step for step in LIBRARY.files() if COMMANDS[step.partition("/")[0]] == command]
    if any(source in (step, step.partition("/")[2]) for step in steps):
        return False
    if not Path(source).exists() and (Path(source).suffix or source.startswith((".", "/"))):
        raise click.UsageError(f"{source} does not exist")
    return Path(source).exists()


def built_in_step(source: str, command: str) -> str:
    """The step that `source` names, as NAME or KIND/NAME. `command` is the subcommand of `new` that is to copy it."""
    commands = {step: COMMANDS[step.partition("/")[0]] for step in LIBRARY.files()}
    named = [step for step in commands if source in (step, step.partition("/")[2])]
    for step in named:
        if commands[step] == command:
            return step
    if named:
        raise click.UsageError(f"to copy {named[0]}, use `kubesim new {commands[named[0]]}`")
    names = [step.partition("/")[2] for step in commands if commands[step] == command]
    raise click.UsageError(unknown(f'built-in {command} "{source}"', source.rpartition("/")[2], names))


def copy_of_step(step: str, name: str, directory: Path) -> dict[str, str]:
    """The text of each file, by its relative path. The commands in the texts name the copy."""
    kind, _, original = step.partition("/")
    main = LIBRARY.file_of(step)
    document = METADATA_NAME.sub(f'"{name}"', main.read_text(encoding="utf-8"), count=1)
    if kind == "lesson":
        document = document.replace("\nspec:\n", f"\nspec:\n{FOR_DEFAULTS}", 1)
    files = with_schema("scenario" if is_scenario(step) else "exercise", document)
    if kind == "practice":  # It is a single file.
        return files
    for path in sorted(main.parent.rglob("*")):
        if path.is_file() and path != main and path.name != NARRATION:
            files[path.relative_to(main.parent).as_posix()] = path.read_text(encoding="utf-8")
    is_in_library = is_inside(directory, library_folder())
    # Without "./", a built-in name takes precedence over a directory.
    location = f"{'scenarios' if is_in_library else '.'}/{directory.resolve().name}"
    argument = name if is_in_library else location
    command = re.compile(rf"((?:kubesim (?:run|replay|scheduler compare)|--scenario) ){original}(?![\w-])")
    files = {path: command.sub(rf"\g<1>{argument}", text) for path, text in files.items()}
    return {path: text.replace(f"scenarios/{main.parent.name}/", f"{location}/") for path, text in files.items()}


def copy_of_course(source: str, name: str) -> dict[str, str]:
    """The course.yaml and its schema. The steps remain the built-in ones."""
    courses = LIBRARY.courses()
    if source not in courses:
        raise click.UsageError(unknown(f'built-in course "{source}"', source, list(courses)))
    return with_schema("course", COURSE_HEAD.format(name=name) + courses[source].read_text(encoding="utf-8"))
