"""Finds each student's solution to a lab, and copies it with a kubesim-lab.yaml that cannot affect the checks."""

import posixpath
import re
import shlex
from collections.abc import Mapping, Sequence
from pathlib import Path, PurePosixPath
from typing import NamedTuple

from kubesim.api import yaml_writer
from kubesim.grading.submissions.entries import DiskEntry, Ignored, StudentFiles, SubmittedFile, UnreadableError
from kubesim.grading.submissions.grading import write_files
from kubesim.grading.submissions.names import COPY_NUMBER, ExerciseNames
from kubesim.grading.submissions.students import Roster, Student
from kubesim.labs.errors import LabError
from kubesim.labs.library import LoadedLab, library
from kubesim.labs.submission import BUILD_DIRECTORY, CONFIG_FILE, Config, decode_config, is_script
from kubesim.testing.operators.hosting.commands import INTERPRETER
from kubesim.testing.operators.hosting.programs import without_python_options

CODE_SUFFIXES = (".py", ".go")
SUFFIXES = (*CODE_SUFFIXES, ".yaml")
CONFIG_BYTES_MAX = 10_000
TEST_FILE = re.compile(r"(test_.*|.*_test|tests?|conftest)\.(py|go)")
WINDOWS_SEPARATOR = re.compile(r"(?<=[\w.])\\(?=[\w.])")

Files = Mapping[PurePosixPath, SubmittedFile]


class LabSubmission(NamedTuple):
    """One student's solution to one lab. `directory` is in a copy of the student's files, or None if there is none."""

    student: str
    lab: LoadedLab
    directory: Path | None
    code_origins: Sequence[str] = ()
    notes: Sequence[str] = ()
    ignored: Sequence[Ignored] = ()


def read_students(path: Path, labs: Sequence[LoadedLab]) -> tuple[dict[str, Student], list[Ignored]]:
    """The students in a directory or an archive, and the files that belong to none of them."""
    names = [lab.name for lab in labs]
    root = DiskEntry(path, set(), is_root=True)
    try:
        roster = Roster(root, ExerciseNames(names), ExerciseNames([*names, *library()]), SUFFIXES)
    except UnreadableError as error:
        raise LabError(f"{path}: {error}") from None
    if not roster.students:
        raise LabError(f"{path} has no directories, zip archives or Python files; expected one per student")
    return dict(sorted(roster.students.items())), roster.ignored


def skipped_metadata(students: Mapping[str, Student]) -> list[Ignored]:
    """The metadata and environments that were skipped when the students' files were read."""
    entries = [part.entry for student in students.values() for part in student.parts]
    return entries[0].skipped_metadata() if entries else []


def prepare(name: str, student: Student, lab: LoadedLab, graded: Sequence[str], scratch: Path) -> LabSubmission:
    """Copies all of a student's files into `scratch`, because one lab may run the programs of another."""
    reader = StudentFiles()
    for part in student.parts:
        assignment = next(filter(None, map(ExerciseNames(graded).found_in, part.assignment)), "")
        reader.add(part.entry, assignment / part.path)
    files = {file.path: file for file in reader.files if BUILD_DIRECTORY not in file.path.parts}
    ignored = [*student.ignored, *reader.ignored]
    directory = find_directory(files, lab, is_only_lab=len(graded) == 1)
    if directory is None:
        return LabSubmission(name, lab, None, ignored=ignored)
    homes = {directory: starter_files(lab)}
    for program in lab.definition.programs:  # The solution of another lab has a separate configuration.
        home = PurePosixPath(posixpath.normpath(directory / program.directory))
        if any(path.parent == home for path in files):
            homes.setdefault(home, [word for word in program.command.split() if word.endswith(".py")])
    configs: dict[str, bytes] = {}
    notes: list[str] = []
    for home, expected in homes.items():
        files = with_expected_names(files, home, expected)
        commands, remarks = allowed_commands(files, home, lab)
        configs[str(home / CONFIG_FILE)] = yaml_writer.dump({"commands": commands}, sort_keys=True).encode()
        notes += remarks
    contents = {str(path): file.content for path, file in files.items()} | configs
    ignored += write_files(contents, scratch / "files")
    origins = [file.origin for path, file in files.items() if path.suffix in CODE_SUFFIXES]
    return LabSubmission(name, lab, scratch / "files" / directory, origins, notes, ignored)


def find_directory(files: Files, lab: LoadedLab, *, is_only_lab: bool) -> PurePosixPath | None:
    """The outermost directory that names the lab in its configuration, or else has the starter's files or its name."""
    names = ExerciseNames([lab.name, *library()])
    configured = {path.parent: lab_named_in(file, names) for path, file in files.items() if path.name == CONFIG_FILE}
    code = [path for path in files if path.suffix in CODE_SUFFIXES and configured.get(path.parent) is None]
    starter = starter_files(lab)
    with_starter = {path.parent for path in code if COPY_NUMBER.sub("", path.name) in starter}
    named = {
        path.parent
        for path in without_tests(code)
        if names.found_in(path.parent.name) == lab.name and with_starter.isdisjoint(path.parent.parents)
    }
    for candidates in (
        [directory for directory, name in configured.items() if name == lab.name],
        sorted(named & with_starter),
        sorted(named),
        sorted(with_starter),
        [path.parent for path in code if is_only_lab],
        [path.parent for path in files if COPY_NUMBER.sub("", path.name) in starter],  # Beside another lab's files.
        [path.parent for path in named_after(starter, without_tests(code))],
    ):
        if candidates:
            return min(candidates, key=lambda directory: (len(directory.parts), directory.name != lab.name, directory))
    return None


def without_tests(paths: Sequence[PurePosixPath]) -> Sequence[PurePosixPath]:
    """The files that are not named like tests, or all of them if there are no others."""
    return [path for path in paths if not TEST_FILE.fullmatch(path.name)] or paths


def named_after(expected: Sequence[str], paths: Sequence[PurePosixPath]) -> list[PurePosixPath]:
    """The Python files whose names contain an expected one, as `Ana_Scheduler` contains `scheduler`."""
    names = ExerciseNames(name.removesuffix(".py") for name in expected)
    return [path for path in paths if path.suffix == ".py" and names.found_in(path.stem)]


def lab_named_in(file: SubmittedFile, names: ExerciseNames) -> str | None:
    """The known lab that a kubesim-lab.yaml is for."""
    config = parse_config(file)
    return None if config is None else names.found_in(PurePosixPath(config.lab).name)


def starter_files(lab: LoadedLab) -> list[str]:
    """The names of the Python files that a student starts with."""
    return sorted(path.name for path in (lab.directory / "starter").glob("*.py"))


def with_expected_names(
    files: Files, directory: PurePosixPath, expected: Sequence[str]
) -> dict[PurePosixPath, SubmittedFile]:
    """Adds the solution's files under their original names, if a platform or the student has renamed them."""
    # Go compiles every file of a package, so it would reject a second copy.
    own = [file for path, file in files.items() if path.parent == directory and path.suffix != ".go"]
    code = without_tests([file.path for file in own if file.path.suffix == ".py"])
    renamed = {directory / COPY_NUMBER.sub("", file.path.name): file for file in own}
    code = named_after(expected, code) or code
    if len(code) == len(expected) == 1:
        renamed[directory / expected[0]] = files[code[0]]
    return {**renamed, **files}


def parse_config(file: SubmittedFile) -> Config | None:
    """None if the file is invalid."""
    if len(file.content) > CONFIG_BYTES_MAX:
        return None
    try:
        return decode_config(file.content)
    except LabError:
        return None


def allowed_commands(files: Files, directory: PurePosixPath, lab: LoadedLab) -> tuple[dict[str, str], list[str]]:
    """The student's commands that start submitted code, and notes on the rest of kubesim-lab.yaml, which is ignored."""
    file = files.get(directory / CONFIG_FILE)
    config = Config() if file is None else parse_config(file)
    if config is None:
        return {}, [f"{CONFIG_FILE} is invalid, so the lab's defaults were used"]
    programs = [program.name for program in lab.definition.programs]
    from_source = {
        name: built_from_source(WINDOWS_SEPARATOR.sub("/", command), files, directory)
        for name, command in config.commands.items()
    }
    commands = {
        name: command
        for name, command in from_source.items()
        if name in programs and runs_submitted_code(command, files, directory)
    }
    notes = [
        f"ignored the command for {name} in {CONFIG_FILE}: it must run a submitted file as one of the lab's programs"
        for name in config.commands
        if name not in commands
    ]
    notes += [
        f"ignored the setting {name} in {CONFIG_FILE}: grading uses the lab's defaults"
        for name, value in config.settings.items()
        if value != lab.definition.settings.get(name)
    ]
    return commands, notes


def built_from_source(command: str, files: Files, directory: PurePosixPath) -> str:
    """Replaces a binary in a Go module with `go run .`, because the grade has to be that of the submitted source."""
    program, _, arguments = command.strip().partition(" ")
    is_binary = program.startswith("./") and not program.endswith(".py") and directory / "go.mod" in files
    return f"go run . {arguments}".rstrip() if is_binary else command


def runs_submitted_code(command: str, files: Files, directory: PurePosixPath) -> bool:
    """Whether a command is `python FILE.py`, `python -m MODULE` or `go run`, and names only the student's code."""

    def is_submitted(name: str) -> bool:
        return PurePosixPath(posixpath.normpath(directory / name)) in files

    try:
        words = shlex.split(command)
    except ValueError:
        return False
    if not all(is_submitted(word) for word in words if is_script(word) or word.endswith(".go")):
        return False
    if words and INTERPRETER.fullmatch(PurePosixPath(words[0]).name):
        words = ["python", *without_python_options(words[1:])]
    match words:
        case ["python", "-m", module, *_]:
            path = module.replace(".", "/")
            return is_submitted(f"{path}.py") or is_submitted(f"{path}/__main__.py")
        case ["python", script, *_] | [script, *_] if is_script(script):
            return True
        case ["go", "run", source, *_]:
            package = PurePosixPath(posixpath.normpath(directory / source))
            has_sources = any(path.parent == package and path.suffix == ".go" for path in files)
            return source.endswith(".go") or (source.startswith(".") and has_sources)
    return False
