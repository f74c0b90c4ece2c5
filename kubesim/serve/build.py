"""Identifies a build of kubesim. The version number cannot: runs differ between commits that have the same one."""

import os
from functools import cache
from hashlib import sha256
from pathlib import Path

from kubesim.scenario.location import PACKAGE, library_folder

LIBRARIES = ("scenarios", "exercises", "courses")
NOT_BUILD = ("__pycache__", "_docs")  # The manual is part of a wheel, but not of a build.
PAGE = "page"  # The directory of the scripts and styles, which do not affect a run.
STAMP = "kubesim/site/browser/build-id"  # Exists only in a site, which has byte code in place of most source files.


@cache
def build_id() -> str:
    """A hash of the code and the library."""
    stamp = PACKAGE.parent / STAMP
    if stamp.is_file():
        return stamp.read_text("ascii")
    digest = sha256()
    for name, content in sorted(own_files(PAGE).items()):
        digest.update(f"{name} {len(content)}\n".encode() + content)
    return digest.hexdigest()[:16]


def file_states() -> list[tuple[bytes, int, int, int]]:
    """The size and the times of each file that `build_id` covers. Unlike that function, this one opens no file."""
    states = []
    for _, entry in sorted(_own_entries((PAGE,)).items()):
        status = entry.stat()
        states.append((os.fsencode(entry.path), status.st_size, status.st_mtime_ns, status.st_ctime_ns))
    return states


def own_files(*without: str) -> dict[str, bytes]:
    """The files of kubesim by path, laid out as in a wheel. `without` has the names of directories to leave out."""
    return {name: Path(entry.path).read_bytes() for name, entry in _own_entries(without).items()}


def _own_entries(without: tuple[str, ...]) -> dict[str, os.DirEntry[str]]:
    """Every search of the manual lists these thousands of files, for which `Path.rglob` is too slow."""
    folders = {"kubesim": str(PACKAGE)} | {f"kubesim/_{name}": str(library_folder(name)) for name in LIBRARIES}
    found = {}
    while folders:
        prefix, folder = folders.popitem()
        for entry in list(os.scandir(folder)):
            if entry.is_file():
                found[f"{prefix}/{entry.name}"] = entry
            elif entry.is_dir(follow_symlinks=False) and entry.name not in NOT_BUILD + without:
                folders[f"{prefix}/{entry.name}"] = entry.path
    return found
