"""The directory that `kubesim lab start` creates: the starter, the texts of the stages reached, and the hints shown."""

import shutil
from pathlib import Path

import msgspec

from kubesim.api import yaml_writer
from kubesim.labs.errors import LabError
from kubesim.labs.library import LoadedLab, find_lab, library
from kubesim.labs.results import LabResult
from kubesim.labs.submission import CONFIG_FILE, read_config

PROGRESS_FILE = ".kubesim-lab-progress.json"
OUTPUT_FILE = "lab-output.txt"  # Of the run that failed in the last check.


class Progress(msgspec.Struct, frozen=True):
    """The rule that the last check found broken, and how many of its hints the student has seen."""

    rule: str = ""
    hints_shown: int = 0


def create_workspace(lab: LoadedLab, directory: Path) -> None:
    """Copies the starter into a new or empty directory, with the introduction and the text of the first stage."""
    is_built_in = lab.directory in [path.parent.resolve() for path in library().values()]
    config = {
        "lab": lab.name if is_built_in else str(lab.directory),
        "commands": {each.name: each.command for each in lab.definition.programs if not each.directory},
        "settings": dict(lab.definition.settings),
    }
    try:
        if directory.exists() and (not directory.is_dir() or any(directory.iterdir())):
            raise LabError(f"{directory} already exists; continue there with `kubesim lab check`, or name another one")
        directory.mkdir(parents=True, exist_ok=True)
        starter = lab.directory / "starter"
        for source in starter.rglob("*"):
            if source.is_file() and "__pycache__" not in source.parts:
                target = directory / source.relative_to(starter)
                target.parent.mkdir(parents=True, exist_ok=True)
                shutil.copyfile(source, target)  # Without its mode, which may be read-only.
                if executable_bits := source.stat().st_mode & 0o111:
                    target.chmod(target.stat().st_mode | executable_bits)
    except OSError as error:
        raise LabError(f"cannot create {directory}: {error.strerror}") from None
    text = yaml_writer.dump({key: value for key, value in config.items() if value})
    write_text(directory / CONFIG_FILE, text)
    write_text(directory / "README.md", lab.introduction)
    write_stage_text(lab, directory, 1)


def lab_of(directory: Path) -> Path:
    """The lab.py of the lab that a student's directory belongs to."""
    name = read_config(directory).lab
    if not name:
        raise LabError(
            f"there is no {CONFIG_FILE} with a `lab` in {directory.resolve()}; "
            "change to your lab's directory, or create one with `kubesim lab start NAME`"
        )
    is_path = name not in library() and (directory / name).exists()
    return find_lab(str(directory / name) if is_path else name)


def write_stage_text(lab: LoadedLab, directory: Path, number: int) -> Path:
    """Writes the text of a stage, unless the student already has it. Returns its path."""
    stage = lab.definition.stages[number - 1]
    path = directory / f"stage-{number}-{stage.name}.md"
    if not path.exists():
        write_text(path, lab.stage_text(stage))
    return path


def save_result(directory: Path, result: LabResult) -> None:
    """Remembers the broken rule for `next_hints`."""
    failed = result.failed_stage
    rule = failed.failure.rule if failed is not None and failed.failure is not None else ""
    if rule != read_progress(directory).rule:
        write_progress(directory, Progress(rule))


def next_hints(lab: LoadedLab, directory: Path) -> tuple[str, list[str], int]:
    """Reveals one more hint. Returns the broken rule, its hints so far, and their total number."""
    progress = read_progress(directory)
    if not progress.rule:
        raise LabError("there is no broken rule to help with; run `kubesim lab check` first")
    hints = lab.hints(progress.rule)
    shown = hints[: progress.hints_shown + 1]
    write_progress(directory, Progress(progress.rule, len(shown)))
    return progress.rule, shown, len(hints)


def read_progress(directory: Path) -> Progress:
    """The saved progress. It only affects hints, so a missing or damaged file is ignored."""
    try:
        return msgspec.json.decode((directory / PROGRESS_FILE).read_bytes(), type=Progress)
    except OSError, msgspec.DecodeError:
        return Progress()


def write_progress(directory: Path, progress: Progress) -> None:
    """Saves the progress."""
    write_text(directory / PROGRESS_FILE, msgspec.json.encode(progress).decode())


def write_text(path: Path, text: str) -> None:
    """Writes a text file. Raises LabError if that fails."""
    try:
        path.write_text(text, encoding="utf-8")
    except OSError as error:
        raise LabError(f"cannot write {path}: {error.strerror}") from None
