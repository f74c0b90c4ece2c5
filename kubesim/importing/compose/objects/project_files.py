"""Reads a mounted file or directory of a project as the content of a ConfigMap."""

import base64
import re
import stat
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import NamedTuple

from kubesim.api import json_codec
from kubesim.api.stored import Object

CONFIG_MAP_BYTES_MAX = 1 << 20
ANNOTATION_BYTES_MAX = 250_000  # A little below the limit for all annotations of an object.
FILES_MAX = 1000
KEY_LENGTH_MAX = 240
NOT_IN_KEY = re.compile(r"^\.\.|[^-\w.]", re.ASCII)
EXECUTABLE_MODE = 0o755
IGNORED = (".git", ".gitignore", ".gitkeep", ".keep", ".venv", ".DS_Store", "__pycache__")
# The paths in a container where programs usually write.
DATA_DIRECTORY = re.compile(
    r"/var/(log|cache|spool)/.*|/(var/lib|bitnami)/[^/]+"
    r"|.*[-_./]((pg)?data|db|database|storage|state|logs?|uploads?|downloads?|media|backups?|cache|tmp|output|results)"
)


class UnsuitableFilesError(Exception):
    """A ConfigMap cannot replace the mount. The message is the reason."""


class ProjectFiles(NamedTuple):
    """The fields of a ConfigMap, and the `items` that give its keys their paths in a volume."""

    data: dict[str, str]
    binary_data: dict[str, str]
    items: list[Object]

    @property
    def needs_items(self) -> bool:
        """Without `items`, each key becomes a file of that name that is not executable."""
        return any(item["key"] != item["path"] or "mode" in item for item in self.items)

    @property
    def has_output(self) -> bool:
        """Whether there are logs or binary files, which a program has probably written."""
        return bool(self.binary_data) or any(key.endswith(".log") for key in self.data)

    def add(self, file: Path, path: str) -> None:
        """Adds a file that has this path in the volume."""
        key = NOT_IN_KEY.sub("_", path[-KEY_LENGTH_MAX:])
        while key in self.data or key in self.binary_data:
            key += f"-{len(self.items)}"
        content = file.read_bytes()
        try:
            self.data[key] = content.decode()
        except UnicodeDecodeError:
            self.binary_data[key] = base64.b64encode(content).decode()
        mode = {"mode": EXECUTABLE_MODE} if file.stat().st_mode & stat.S_IXUSR else {}
        self.items.append({"key": key, "path": path, **mode})


def read_project_files(source: Path, project: Path, writable_at: Sequence[str]) -> ProjectFiles:
    """The result has no items if `source` is empty or missing. Raises UnsuitableFilesError.

    `writable_at` are the paths at which any service mounts it without `:ro`.
    """
    found = ProjectFiles({}, {}, [])
    size = 0
    try:
        root = source if source.is_dir() else source.parent
        for file in _files_in(source, project.resolve()):
            size += file.stat().st_size
            if size > CONFIG_MAP_BYTES_MAX or len(found.items) == FILES_MAX:
                raise UnsuitableFilesError("it is too large for a ConfigMap")
            found.add(file, file.relative_to(root).as_posix())
    except OSError as error:
        raise UnsuitableFilesError(f"it cannot be read ({error.strerror})") from None
    if source.is_dir() and writable_at:
        _reject_program_data(found, writable_at)
    return found


def holds_data(directory: Path, project: Path, writable_at: Sequence[str]) -> bool:
    """Whether a directory of a build context is for data. Text files, such as those in `db/migrations`, are code."""
    is_at_data_path = any(map(DATA_DIRECTORY.fullmatch, writable_at))
    try:
        files = read_project_files(directory, project, ())
    except UnsuitableFilesError:
        return is_at_data_path
    return not files.items or (is_at_data_path and files.has_output)


def _reject_program_data(files: ProjectFiles, writable_at: Sequence[str]) -> None:
    """A ConfigMap is read-only, so it cannot replace a directory that a program has filled in an earlier run."""
    advice = "(if it only reads, add `:ro`)"
    if files.binary_data and not any(files.data.values()):
        raise UnsuitableFilesError(f"it has only binary files, which the program probably changes {advice}")
    has_subdirectories = any("/" in item["path"] for item in files.items)
    if not has_subdirectories and not files.has_output:
        return  # A few text files are usually the program's input.
    for target in writable_at:
        if DATA_DIRECTORY.fullmatch(target.rstrip("/")):
            raise UnsuitableFilesError(f"the program probably writes to {target} {advice}")


def needs_server_side_apply(obj: Object) -> bool:
    """Whether an object is too large for the annotation in which client-side apply stores a copy of it."""
    encoded = re.sub(rb"[<>&]", rb"\\u0000", json_codec.dumps(obj))  # kubectl escapes these characters.
    return len(encoded) > ANNOTATION_BYTES_MAX


def _files_in(path: Path, project: Path) -> Iterator[Path]:
    if not path.exists():
        return
    if not path.resolve().is_relative_to(project):
        raise UnsuitableFilesError(f"{path.name} links to a path outside the project")
    if path.is_file():
        yield path
        return
    if not path.is_dir():
        raise UnsuitableFilesError(f"{path.name} is not a regular file")
    for child in sorted(each for each in path.iterdir() if each.name not in IGNORED):
        if child.is_symlink() and child.is_dir():
            raise UnsuitableFilesError(f"{child.name} links to a directory")
        yield from _files_in(child, project)
