"""The user's files on which a sweep depends. Results for another version of them would prove nothing."""

import os
from collections.abc import Iterable
from contextlib import suppress
from hashlib import sha256
from pathlib import Path

SUFFIXES = (".py", ".yaml", ".yml")
PROJECT_MARKERS = ("pyproject.toml", "setup.py", "setup.cfg", "pytest.ini", "tox.ini")
ENVIRONMENT_MARKERS = ("pyvenv.cfg", "conda-meta")


def source_files(target: str) -> list[str]:
    """The Python and YAML files in a scenario's directory or a test's project; none for a built-in lesson."""
    path = Path(target.partition("::")[0])
    if not path.exists():
        return []
    found: list[str] = []
    for directory, children, names in os.walk(root_of(path)):
        children[:] = [name for name in children if has_sources(Path(directory, name))]
        found += [Path(directory, name).as_posix() for name in names if name.endswith(SUFFIXES)]
    return sorted(filter(os.path.isfile, found))


def root_of(path: Path) -> Path:
    """A scenario's directory, or the root of a test's project. It is relative if `path` is."""
    if path.is_dir():
        return path
    if path.suffix == ".py":
        for directory in Path(os.path.abspath(path)).parents:
            if any((directory / name).exists() for name in PROJECT_MARKERS):
                return directory if path.is_absolute() else Path(os.path.relpath(directory))
        if not path.is_absolute() and ".." not in path.parts:
            return Path()
    return path.parent


def has_sources(directory: Path) -> bool:
    """False for hidden directories and installed packages."""
    is_environment = any(os.path.exists(directory / name) for name in ENVIRONMENT_MARKERS)
    return not (is_environment or directory.name.startswith(".") or directory.name == "node_modules")


def digests_of(files: Iterable[str]) -> dict[str, str]:
    """The checksum of each file that is readable on this machine, regardless of its line endings."""
    digests = {}
    for file in files:
        with suppress(OSError):
            digests[file] = sha256(Path(file).read_bytes().replace(b"\r\n", b"\n")).hexdigest()
    return digests


def check_same_files(own: dict[str, str], by_worker: dict[str, dict[str, str]]) -> None:
    """Raises ValueError if a worker has another version of a file. A worker need not have every file."""
    for worker, digests in by_worker.items():
        for file, digest in digests.items():
            if digest != own[file]:
                raise ValueError(f"the Dask worker {worker} has another version of {file}; copy your files to it")
