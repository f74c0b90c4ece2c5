"""Finds scenarios: the built-in ones, and any file or directory of the user's.

A scenario's name is that of its directory without the number: `01-node-failure` is `node-failure`.
"""

import difflib
import os
import re
from pathlib import Path

from kubesim.scenario.errors import ScenarioError
from kubesim.scenario.location import library_folder

NUMBER = re.compile(r"^\d+-")
FILE = "scenario.yaml"
# The command for each kind of step of a course. A step is named KIND/NAME.
STEP_COMMANDS = {
    "lesson": "kubesim run",
    "experiment": "kubesim run",
    "drill": "kubesim run",
    "exercise": "kubesim exercise start",
    "practice": "kubesim exercise start",
}


def library() -> dict[str, Path]:
    """Name → scenario.yaml of every built-in scenario, in numerical order."""
    return files_in(library_folder(), FILE)


def experiments() -> dict[str, Path]:
    """Name → scenario.yaml of every built-in experiment. No lesson has one of these names."""
    return files_in(library_folder() / "experiments", FILE)


def drills() -> dict[str, Path]:
    """Name → scenario.yaml of every built-in drill. No lesson or experiment has one of these names."""
    return files_in(library_folder() / "drills", FILE)


LIBRARIES = {"lesson": library, "experiment": experiments, "drill": drills}


def all_scenarios() -> dict[str, Path]:
    """Name → scenario.yaml of the built-in scenarios of all kinds."""
    return library() | experiments() | drills()


def files_in(folder: Path, file: str) -> dict[str, Path]:
    """Name → file for every subdirectory of a library that contains `file`, in numerical order."""
    if not folder.is_dir():
        return {}
    files = sorted(entry / file for entry in folder.iterdir() if (entry / file).is_file())
    return {NUMBER.sub("", path.parent.name): path for path in files}


def find_scenario(file_or_name: str) -> Path:
    """Resolves a name, file or directory to a scenario file. Raises ScenarioError with suggestions."""
    kind, name = split_step(file_or_name, *LIBRARIES)
    if kind not in ("", "lesson"):
        return find_file(name, LIBRARIES[kind](), FILE, kind)
    if kind or (Path(name) / FILE).is_file():  # A user's directory may be older than the experiment with its name.
        return find_file(name, library(), FILE, "scenario")
    return find_file(name, all_scenarios(), FILE, "scenario")


def split_step(file_or_name: str, *accepted: str) -> tuple[str, str]:
    """Splits a step such as `lesson/drain` into its kind and name. A path or a plain name has the kind "".

    Raises ScenarioError if the kind is not `accepted`.
    """
    kind, _, name = file_or_name.partition("/")
    if kind not in STEP_COMMANDS or not re.fullmatch(r"[\w-]+", name) or os.path.exists(file_or_name):
        return "", file_or_name
    if kind not in accepted:
        raise ScenarioError(f"this command takes no {kind}; use `{STEP_COMMANDS[kind]} {file_or_name}`")
    return kind, name


def find_file(file_or_name: str, known: dict[str, Path], file: str, what: str, others: str = "") -> Path:
    """Resolves a library name, file or directory to a file.

    In the error message, `what` names the kind of file and `others` says how to list the available ones.
    """
    if file_or_name in known:
        return known[file_or_name]
    path = Path(file_or_name)
    if path.is_dir():
        path = path / file
    if path.is_file():
        return path
    if path.suffix in (".yaml", ".yml") or len(path.parts) > 1:
        raise ScenarioError(f"{path}: there is no such file")
    near = difflib.get_close_matches(file_or_name, known, n=1) or [name for name in known if file_or_name in name]
    hint = f'did you mean "{near[0]}"?' if near else others or f"available: {', '.join(known) or 'none installed'}"
    raise ScenarioError(f'there is no {what} named "{file_or_name}"; {hint}')
