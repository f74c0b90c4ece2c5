"""The copy of a cluster's scenario or exercise in its profile, from which it starts after the original has moved.

Each file has its original path below the copy's directory, so a reference such as `../app.yaml` still resolves.
"""

import os
import shutil
from collections.abc import Iterable, Iterator
from contextlib import suppress
from itertools import islice
from pathlib import Path

from kubesim.api.consent import READS_OUTSIDE, RUNS_PYTHON, Consent, is_inside
from kubesim.scenario.location import in_this_installation, library_folder

COPY_DIRECTORY = "scenario"
# A larger directory is a project that contains the scenario, so only the files that loading has read are copied.
FILES_MAX = 500
BYTES_MAX = 20 * 10**6


def current_path(stored: str, profile_folder: Path) -> str:
    """Where a profile's scenario or exercise is now: in its place, in the copy, or in this installation."""
    if os.path.isabs(stored) and not os.path.exists(stored):
        copy = _place_in(profile_folder / COPY_DIRECTORY, Path(stored))
        if copy.is_file():
            return str(copy.absolute())
    return in_this_installation(stored)


def original_path(current: str, profile_folder: Path) -> str:
    """The reverse of `current_path` for a file in the copy. A profile stores it, so that the original can return."""
    copy = (profile_folder / COPY_DIRECTORY).absolute()
    path = Path(current)
    return str(path.anchor / path.relative_to(copy)) if path.is_relative_to(copy) else current


class ScenarioInputs:
    """Notes the files that a scenario or an exercise reads. Load it with `consent`, which allows the same as before."""

    def __init__(self, file: Path, granted: Consent) -> None:
        self.consent = Consent(file, self._note, granted.warn)  # No path is inside a file, so it is always asked.
        self._file = file
        self._granted = granted
        self._paths = {file}

    def copy_to(self, profile_folder: Path) -> None:
        """Replaces the profile's copy. A cluster also starts if that fails, because it has the original."""
        copy = profile_folder / COPY_DIRECTORY
        if is_inside(self._file, copy):
            return
        new = profile_folder / f"{COPY_DIRECTORY}.new"
        shutil.rmtree(new, ignore_errors=True)
        with suppress(OSError):
            new.mkdir()
            if not _is_built_in(self._file):
                _copy_files(self._paths.union(_small_directory(self._file.parent)), new)
            shutil.rmtree(copy, ignore_errors=True)
            new.rename(copy)

    def _note(self, action: str, subject: str) -> None:
        if action == READS_OUTSIDE:
            self._granted.check_read(self._file.parent / subject)
            self._paths.add(self._file.parent / subject)
            return
        self._granted.ask(action, subject)
        if action == RUNS_PYTHON:  # FILE.py:NAME is relative to the scheduler's configuration, which has been read.
            self._paths.update([path.parent / subject.rpartition(":")[0] for path in self._paths])


def _is_built_in(file: Path) -> bool:
    """A built-in step is found in the installation instead, because a course recognizes it by its path."""
    return any(is_inside(file, library_folder(name)) for name in ("scenarios", "exercises", "courses"))


def _small_directory(directory: Path) -> list[Path]:
    """A directory's visible files, unless it is too large. Steps, scripts and pages read more than loading does."""
    files = list(islice(_files_in(directory), FILES_MAX + 1))
    return files if len(files) <= FILES_MAX and sum(file.stat().st_size for file in files) <= BYTES_MAX else []


def _files_in(directory: Path) -> Iterator[Path]:
    for parent, directories, names in directory.walk():
        if (parent.name.startswith(".") and parent != directory) or (parent / "profile.json").exists():
            directories.clear()  # Such as .git, or a profile in a data directory that the scenario's contains.
            continue
        files = (parent / name for name in names if not name.startswith("."))
        yield from (
            file for file in files if file.is_file() and is_inside(file, directory) and os.access(file, os.R_OK)
        )


def _copy_files(paths: Iterable[Path], copy: Path) -> None:
    for path in filter(Path.is_file, paths):
        target = _place_in(copy, path)
        target.parent.mkdir(parents=True, exist_ok=True)
        if not target.exists():  # Two spellings can name the same file.
            shutil.copy2(path, target)


def _place_in(copy: Path, path: Path) -> Path:
    return copy.joinpath(*Path(os.path.abspath(path)).parts[1:])
