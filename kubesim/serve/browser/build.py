"""Identifies a build of kubesim. The version number cannot: runs differ between commits that have the same one."""

from __future__ import annotations

from functools import cache
from hashlib import sha256

from kubesim.lessons.scenario.location import PACKAGE, library_folder

LIBRARIES = ("scenarios", "exercises", "courses")
MANUAL = "kubesim/_docs/"  # Part of a wheel, but not of a build.
STAMP = "kubesim/serve/browser/build-id"  # Exists only in a site, which has byte code in place of most source files.


def own_files() -> dict[str, bytes]:
    """The files of kubesim by path, laid out as in a wheel."""
    folders = {"kubesim": PACKAGE}
    folders |= {f"kubesim/_{name}": library_folder(name) for name in LIBRARIES}
    paths = {
        f"{name}/{path.relative_to(folder).as_posix()}": path
        for name, folder in folders.items()
        for path in sorted(folder.rglob("*"))
    }
    names = [name for name in paths if "__pycache__" not in name and not name.startswith(MANUAL)]
    return {name: paths[name].read_bytes() for name in names if paths[name].is_file()}


@cache
def build_id() -> str:
    """A hash of the code and the library."""
    stamp = PACKAGE.parent / STAMP
    if stamp.is_file():
        return stamp.read_text("ascii")
    digest = sha256()
    for name, content in sorted(own_files().items()):
        if "/page/" not in name:  # Scripts and styles of the page do not affect a run.
            digest.update(f"{name} {len(content)}\n".encode() + content)
    return digest.hexdigest()[:16]
