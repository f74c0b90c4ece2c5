"""Stores the outcomes of experiments on disk. The cache only saves time: no failure to read or write it is an error.

outcomes/HASH/KEY    one combination; HASH covers the experiment's files and the simulator's code
"""

from __future__ import annotations

import os
import shutil
import zlib
from contextlib import suppress
from functools import cache
from hashlib import sha256
from pathlib import Path

import msgspec

from kubesim.lessons.course.shared_files import shared_files
from kubesim.lessons.course.versions import TEMPORARY_FILE
from kubesim.lessons.scenario.experiment.outcomes import Outcome
from kubesim.lessons.scenario.location import PACKAGE
from kubesim.serve.pinned_packages import cache_folder
from kubesim.serve.profiles.profile import write_atomically

VERSIONS_KEPT = 60  # Of all experiments together. One has at most 100 files of a few kB.
# The libraries in a wheel, and packages that the import layers keep out of a run.
NOT_SIMULATOR = ("_courses", "_docs", "_exercises", "_labs", "_scenarios", "cli", "serve", "testing", "web")


def version_of(scenario: Path) -> str:
    """A hash of everything that decides the outcomes of an experiment. It does not depend on where the files are."""
    digest = sha256(f"{simulator_hash()} {scenario.name} {directory_hash(scenario.parent)}".encode())
    for name, path in shared_files(scenario).items():
        digest.update(msgspec.msgpack.encode((name, path.read_bytes())))
    return digest.hexdigest()[:32]


@cache
def simulator_hash() -> str:
    """A hash of the code and the data that this process runs scenarios with."""
    return directory_hash(PACKAGE, without=NOT_SIMULATOR)


def directory_hash(directory: Path, without: tuple[str, ...] = ()) -> str:
    """A hash of the names and contents of all files, except temporary ones and the subdirectories in `without`."""
    digest = sha256()
    for path in sorted(directory.rglob("*")):
        parts = path.relative_to(directory).parts
        is_temporary = "__pycache__" in parts or TEMPORARY_FILE.fullmatch(path.name)
        if parts[0] not in without and not is_temporary and path.is_file():
            digest.update(msgspec.msgpack.encode((parts, path.read_bytes())))
    return digest.hexdigest()


def load_outcome(version: str, key: str) -> Outcome | None:
    """The stored outcome of a combination; None if it is missing, or if zlib's checksum shows that it is damaged."""
    try:
        directory = cache_folder() / "outcomes" / version
        outcome = msgspec.json.decode(zlib.decompress((directory / key).read_bytes()), type=Outcome)
    except (OSError, zlib.error, msgspec.MsgspecError):
        return None
    with suppress(OSError):
        os.utime(directory)
    return outcome


def store_outcome(version: str, key: str, outcome: Outcome) -> None:
    """Stores an outcome, and deletes the versions that were least recently used."""
    with suppress(OSError):
        directory = cache_folder() / "outcomes" / version
        directory.mkdir(parents=True, exist_ok=True)
        write_atomically(directory / key, zlib.compress(msgspec.json.encode(outcome)))
        for old in sorted(directory.parent.iterdir(), key=os.path.getmtime)[:-VERSIONS_KEPT]:
            shutil.rmtree(old, ignore_errors=True)
