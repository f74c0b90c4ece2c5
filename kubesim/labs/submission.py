"""A student's solution: a directory with programs, and the commands and settings in its kubesim-lab.yaml."""

import linecache
import os
import traceback
from collections.abc import Iterable, Iterator, Mapping, Sequence
from itertools import takewhile
from pathlib import Path
from types import FrameType
from typing import NamedTuple

import msgspec
import yaml

from kubesim.api import go_yaml
from kubesim.cluster import CONTROL_PLANE
from kubesim.labs.definition import Lab, StudentProgram
from kubesim.labs.errors import LabError
from kubesim.system import IS_WINDOWS, processes
from kubesim.system.files import with_slashes
from kubesim.testing.operators.hosting.commands import ASSIGNMENT
from kubesim.testing.operators.hosting.executables import is_python, parse_command
from kubesim.testing.test_run.errors import MistakeError

CONFIG_FILE = "kubesim-lab.yaml"
BUILD_DIRECTORY = ".kubesim-lab-build"
# The student's directory may contain a virtual environment, or a conda environment with a whole Python.
STANDARD_LIBRARY = os.path.dirname(os.__file__) + os.sep


class Config(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """The contents of kubesim-lab.yaml."""

    lab: str = ""  # The name of a built-in lab, or a lab's directory.
    commands: Mapping[str, str] = {}  # By program.
    settings: Mapping[str, str] = {}


class Executable(NamedTuple):
    """A program that is not Python. For `go run`, the first word is the file that `go_sources` are compiled to."""

    words: Sequence[str]
    variables: Mapping[str, str]
    directory: Path
    go_sources: Sequence[str] = ()


def read_config(directory: Path) -> Config:
    """Reads a directory's kubesim-lab.yaml, which is optional."""
    path = directory / CONFIG_FILE
    if not path.exists():
        return Config()
    try:
        return decode_config(path.read_bytes())
    except OSError as error:
        raise LabError(f"cannot read {path}: {error.strerror}") from None
    except LabError as error:
        raise LabError(f"{path}: {error}") from None


def decode_config(content: bytes) -> Config:
    """Parses a kubesim-lab.yaml, whose sections may be empty. Raises LabError if it is invalid."""
    try:
        fields = msgspec.convert(go_yaml.load(content, go_yaml.TextLoader) or {}, dict[str, object])
        return msgspec.convert({name: value for name, value in fields.items() if value != ""}, Config)
    except (yaml.YAMLError, msgspec.ValidationError, ValueError) as error:
        raise LabError(str(error)) from None


class Submission:
    """Knows how to start a student's programs, and which lines of a stack are the student's."""

    def __init__(self, directory: Path, lab: Lab) -> None:
        self.directory = directory.resolve()
        config = read_config(self.directory)
        if config.commands and not lab.programs:
            raise LabError(
                f"{self.directory / CONFIG_FILE}: this lab can only be written in Python, because it imports your "
                "code instead of starting a program; remove `commands`"
            )
        self.commands: dict[str, list[str]] = {}
        settings = dict(lab.settings)
        for program in lab.programs:
            home = self.directory / program.directory
            own = read_config(home)
            self.commands[program.name] = split_command(own.commands.get(program.name, program.command), home)
            settings |= {name: value for name, value in own.settings.items() if name in settings}
        given = {name: split_command(command, self.directory) for name, command in config.commands.items()}
        self.commands = self._override("commands", self.commands, given)
        changed = {name: value for name, value in config.settings.items() if value != lab.settings.get(name)}
        self.settings = self._override("settings", settings, changed)
        self.executables: dict[str, Executable] = {}  # The programs that are not Python.
        homes = []
        for program in lab.programs:
            home = self.directory if program.name in given else (self.directory / program.directory).resolve()
            homes.append(home)
            if executable := executable_of(program, lab, self.commands[program.name], home):
                self.executables[program.name] = executable
        scripts = [Path(word) for words in self.commands.values() for word in words if is_script(word)]
        self._directories = list(dict.fromkeys([self.directory, *(script.parent for script in scripts), *homes]))
        self._prefixes = tuple(f"{each}{os.sep}" for each in self._directories)

    def python_files(self) -> Iterator[Path]:
        """The student's Python files, without those of virtual environments and hidden directories."""
        return self._files((".py",))

    def program_files(self) -> Iterator[Path]:
        """The files whose change calls for a new check: sources, and the executables that the student builds."""
        yield from self._files((".py", ".go", "go.mod"))
        yield from (Path(each.words[0]) for each in self.executables.values() if not each.go_sources)

    def _files(self, suffixes: tuple[str, ...]) -> Iterator[Path]:
        for top in self._directories:
            for directory, subdirectories, files in os.walk(top):
                is_environment = "pyvenv.cfg" in files or "conda-meta" in subdirectories
                subdirectories[:] = [name for name in sorted(subdirectories) if name[0] != "." and not is_environment]
                yield from (Path(directory, name) for name in sorted(files) if name.endswith(suffixes))

    def owns(self, filename: str) -> bool:
        """Whether a code object's file is the student's."""
        is_library = filename.startswith(STANDARD_LIBRARY) or "site-packages" in filename or "dist-packages" in filename
        return filename.startswith(self._prefixes) and not is_library

    def location_in_stack(self, frame: FrameType | None) -> str:
        """The student's innermost line in a stack, as `file.py:12`; "" if there is none."""
        return self._first_location(traceback.walk_stack(frame)) if frame is not None else ""

    def location_of_error(self, error: BaseException) -> str:
        """The student's line that raised an exception, or that called the library that did."""
        if isinstance(error, SyntaxError) and self.owns(error.filename or ""):
            return self.format_location(error.filename or "", error.lineno or 1)
        return self._first_location(reversed(list(traceback.walk_tb(error.__traceback__))))

    def format_location(self, filename: str, line: int) -> str:
        """Formats a line of a file, relative to the student's directory."""
        return f"{with_slashes(os.path.relpath(filename, self.directory))}:{line}"

    def source_at(self, location: str) -> str:
        """The code at a location."""
        file, _, line = location.rpartition(":")
        if not line.isdecimal():
            return ""
        filename = os.path.normpath(self.directory / file)
        linecache.checkcache(filename)
        return linecache.getline(filename, int(line)).strip()

    def _first_location(self, frames: Iterable[tuple[FrameType, int]]) -> str:
        for frame, line in frames:
            if self.owns(frame.f_code.co_filename):
                return self.format_location(frame.f_code.co_filename, line)
        return ""

    def _override[Value](
        self, field: str, defaults: Mapping[str, Value], given: Mapping[str, Value]
    ) -> dict[str, Value]:
        for name in given:
            if name not in defaults:
                known = ", ".join(defaults) or "none"
                raise LabError(
                    f'{self.directory / CONFIG_FILE}: unknown key "{name}" in {field}; this lab has: {known}'
                )
        return {**defaults, **given}


def executable_of(program: StudentProgram, lab: Lab, command: Sequence[str], directory: Path) -> Executable | None:
    """How to start a command of a directory, or None if it is a Python program."""
    try:
        variables, words = parse_command(command)
    except MistakeError:
        raise LabError(f"{directory / CONFIG_FILE}: the command for {program.name} names no program") from None
    if is_python(words):
        return None
    if lab.cri_rules or program.host != CONTROL_PLANE:
        raise LabError(
            f"{program.name} can only be written in Python, because it calls the container runtime through a Python "
            f"module; change its command in {directory / CONFIG_FILE}"
        )
    if words[:2] != ["go", "run"]:
        is_path = os.path.dirname(words[0]) or (directory / words[0]).is_file()
        return Executable(
            [os.path.abspath(directory / words[0]) if is_path else words[0], *words[1:]], variables, directory
        )
    sources = list(takewhile(lambda word: word.endswith(".go"), words[2:])) or words[2:3]
    if not sources or any(source.startswith("-") for source in sources):
        raise LabError(
            f"{directory / CONFIG_FILE}: write `go run .` without build flags, or build the program yourself"
        )
    binary = directory / BUILD_DIRECTORY / (program.name + ".exe" * IS_WINDOWS)
    return Executable([str(binary), *words[2 + len(sources) :]], variables, directory, sources)


def split_command(command: str, directory: Path) -> list[str]:
    """Splits a command of a directory into words, and makes the paths of its Python files absolute."""
    try:
        words = processes.split_command(command)
    except ValueError as error:
        raise LabError(f"{directory / CONFIG_FILE}: invalid command `{command}`: {error}") from None
    return [str((directory / word).resolve()) if is_script(word) else word for word in words]


def is_script(word: str) -> bool:
    """Whether a word of a command is a Python file."""
    return word.endswith(".py") and not word.startswith("-") and not ASSIGNMENT.fullmatch(word)
