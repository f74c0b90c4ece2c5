"""Directories and zip archives as one kind of tree, which is read into memory within fixed limits.

Nothing is extracted here, and no name in the tree can lead out of a directory: a name is one part of a path.
"""

import os
import re
import stat
import unicodedata
import zlib
from abc import ABC, abstractmethod
from collections.abc import Sequence
from contextlib import suppress
from io import BytesIO
from pathlib import Path, PurePosixPath
from typing import IO, NamedTuple
from zipfile import ZIP_DEFLATED, ZIP_STORED, BadZipFile, ZipFile, ZipInfo

MEGABYTE = 10**6
CLASS_BYTES_MAX = 500 * MEGABYTE
STUDENT_BYTES_MAX = 100 * MEGABYTE
FILE_BYTES_MAX = 30 * MEGABYTE
STUDENT_ENTRIES_MAX = 1000
DEPTH_MAX = 16
NAME_LENGTH_MAX = 255
UNREAD_NAMES_MAX = 10  # For each directory.
METADATA = re.compile(
    r"__MACOSX|\.DS_Store|\._.*|Thumbs\.db|desktop\.ini|\.(git|github|hg|svn|idea|vscode|ipynb_checkpoints)"
    r"|__pycache__|\.(mypy_cache|pytest_cache|ruff_cache|hypothesis)"
    r"|node_modules|site-packages|__pypackages__|\.(venv|tox|nox|pixi|direnv|terraform)"
)
VENV_MARKER = "pyvenv.cfg"
VENV_PARTS = re.compile(r"pyvenv\.cfg|bin|Scripts|[Ll]ib|lib64|[Ii]nclude|share|etc|man|CACHEDIR\.TAG")
CONDA_MARKER = "conda-meta"
ZIP_ENCRYPTED_FLAG = 0x1
ZIP_UTF8_FLAG = 0x800


class UnreadableError(Exception):
    """An entry cannot be read; the message says why."""


class Ignored(NamedTuple):
    """A file that is not graded."""

    path: str
    reason: str


class SubmittedFile(NamedTuple):
    """`path` is relative to the student's submission; `origin` is where a teacher finds the file."""

    path: PurePosixPath
    origin: str
    content: bytes


class Entry(ABC):
    """A file, a directory or an archive. `metadata` collects the names of skipped metadata and environments."""

    def __init__(self, name: str, origin: str, metadata: set[str]) -> None:
        self.name = name
        self.origin = origin
        self.metadata = metadata

    @property
    @abstractmethod
    def is_directory(self) -> bool:
        """False for an archive."""

    @abstractmethod
    def _list(self) -> list[Entry]: ...

    @abstractmethod
    def _open(self) -> IO[bytes]: ...

    @property
    def is_archive(self) -> bool:
        """Whether it is named like a zip archive."""
        return not self.is_directory and self.name.lower().endswith(".zip")

    @property
    def is_container(self) -> bool:
        """Whether it has entries."""
        return self.is_directory or self.is_archive

    def as_submission(self) -> Entry:
        """The same entry, in which no link that leads out of it is followed."""
        return self

    def read(self, bytes_max: int) -> bytes:
        """The content of a file. Raises UnreadableError."""
        try:
            with self._open() as file:
                content = file.read(bytes_max + 1)
        except OSError as error:
            raise UnreadableError(f"cannot be read: {error.strerror or error}") from None
        except BadZipFile, zlib.error, EOFError, ValueError, NotImplementedError:
            raise UnreadableError("damaged in the archive") from None
        if len(content) > bytes_max:
            raise UnreadableError("exceeds the size limit")
        return content

    def children(self) -> list[Entry]:
        """The entries of a directory or an archive, sorted by name. Raises UnreadableError."""
        return self._without_metadata(self._list()) if self.is_directory else self.unzip(self.read(CLASS_BYTES_MAX))

    def unzip(self, content: bytes) -> list[Entry]:
        """The entries of this archive, given its content. Raises UnreadableError."""
        try:
            archive = ZipFile(BytesIO(content))
        except BadZipFile, ValueError, NotImplementedError:
            raise UnreadableError("not a valid zip archive") from None
        members = [Member(parts_of(info), info) for info in archive.infolist()]
        return self._without_metadata(zip_entries(self, archive, members))

    def _without_metadata(self, entries: list[Entry]) -> list[Entry]:
        skipped = {each.name for each in entries if METADATA.fullmatch(each.name) or each._is_environment()}
        if any(each.name == VENV_MARKER for each in entries):  # After `python -m venv .`, the solution is here too.
            skipped.update(each.name for each in entries if VENV_PARTS.fullmatch(each.name))
        self.metadata.update("._*" if name.startswith("._") else name for name in skipped)
        return sorted((each for each in entries if each.name not in skipped), key=lambda each: each.name)

    def _is_environment(self) -> bool:
        """Whether it is a conda environment, or a virtual environment without other files."""
        try:
            names = [each.name for each in self._list() if not each.name.startswith(".")] if self.is_directory else []
        except UnreadableError:
            return False
        return CONDA_MARKER in names or (VENV_MARKER in names and all(map(VENV_PARTS.fullmatch, names)))

    def count(self, limit: int) -> int:
        """The number of entries at and below this one, or `limit` if there are more. An archive counts as one."""
        waiting = [self]
        for entry in waiting:
            if len(waiting) >= limit:
                return limit
            with suppress(UnreadableError):
                waiting.extend(entry.children() if entry.is_directory else ())
        return len(waiting)

    def skipped_metadata(self) -> list[Ignored]:
        """What has been skipped so far in the whole tree, by name."""
        return [Ignored(name, "metadata of an operating system or a tool") for name in sorted(self.metadata)]


class DiskEntry(Entry):
    """A path on this machine. A symbolic link is followed only if its target is inside of `boundary`."""

    def __init__(self, path: Path, metadata: set[str], boundary: Path | None = None, *, is_root: bool = False) -> None:
        super().__init__(printable(path.name), printable(str(path)), metadata)
        self._path = path
        self._boundary = boundary
        self._is_root = is_root

    @property
    def is_directory(self) -> bool:
        """False for a link that is not followed."""
        return self._is_inside() and os.path.isdir(self._path)

    def as_submission(self) -> Entry:
        """The boundary so far can be a directory with the whole class."""
        return DiskEntry(self._path, self.metadata, self._path.resolve()) if self.is_directory else self

    def _is_inside(self) -> bool:
        return self._boundary is None or Path(os.path.realpath(self._path)).is_relative_to(self._boundary)

    def _list(self) -> list[Entry]:
        # The teacher has created the links in the class's directory, so they may lead anywhere.
        boundary = None if self._is_root else self._path.resolve()
        try:
            return [DiskEntry(path, self.metadata, self._boundary or boundary) for path in self._path.iterdir()]
        except OSError as error:
            raise UnreadableError(f"cannot be read: {error.strerror}") from None

    def _open(self) -> IO[bytes]:
        if not self._is_inside():
            raise UnreadableError("a link that leads out of the submission")
        if not self._path.is_file():
            raise UnreadableError("not a regular file")
        return self._path.open("rb")


class Member(NamedTuple):
    """A member of an archive, with the parts of its path below some directory."""

    parts: tuple[str, ...]
    info: ZipInfo


class ZipEntry(Entry):
    """A file or a directory in an archive, with all members at or below it."""

    def __init__(self, name: str, parent: Entry, archive: ZipFile, members: Sequence[Member]) -> None:
        super().__init__(name, f"{parent.origin}/{name}", parent.metadata)
        self._archive = archive
        self._members = members

    @property
    def is_directory(self) -> bool:
        """Many archives have no members for directories, only for the files in them."""
        return any(each.parts or each.info.filename.endswith(("/", "\\")) for each in self._members)

    def _list(self) -> list[Entry]:
        return zip_entries(self, self._archive, self._members)

    def _open(self) -> IO[bytes]:
        info = self._members[-1].info
        if "/" in self.name:
            raise UnreadableError("its path leads out of the archive")
        if stat.S_ISLNK(info.external_attr >> 16):
            raise UnreadableError("a link in an archive")
        if info.flag_bits & ZIP_ENCRYPTED_FLAG:
            raise UnreadableError("protected by a password")
        # zipfile does not limit how much memory the other methods use.
        if info.compress_type not in (ZIP_STORED, ZIP_DEFLATED):
            raise UnreadableError("unsupported compression method; extract the archive first")
        return self._archive.open(info)


def zip_entries(parent: Entry, archive: ZipFile, members: Sequence[Member]) -> list[Entry]:
    """Groups members by the first part of their paths."""
    by_name: dict[str, list[Member]] = {}
    for parts, info in members:
        if parts:
            by_name.setdefault(parts[0], []).append(Member(parts[1:], info))
    return [ZipEntry(name, parent, archive, below) for name, below in by_name.items()]


def parts_of(info: ZipInfo) -> tuple[str, ...]:
    """The parts of a member's path. A path with `..` stays one name, and that entry cannot be read."""
    name = info.filename
    if not info.flag_bits & ZIP_UTF8_FLAG:
        with suppress(UnicodeError):  # macOS writes UTF-8 without setting the flag.
            name = name.encode("cp437").decode()
    parts = tuple(part[-NAME_LENGTH_MAX:] for part in re.split(r"[/\\]", printable(name)) if part not in ("", "."))
    return (f"./{'/'.join(parts)[-NAME_LENGTH_MAX:]}",) if ".." in parts else parts


def printable(name: str) -> str:
    """The name in composed Unicode (macOS decomposes it), without line breaks and undecodable bytes."""
    return re.sub("[\t\n\r\ud800-\udfff]", "\ufffd", unicodedata.normalize("NFC", name))


class StudentFiles:
    """Reads one student's entries, with the archives among them, until the limits for a student are reached."""

    def __init__(self) -> None:
        self.files: list[SubmittedFile] = []
        self.ignored: list[Ignored] = []
        self._bytes_left = STUDENT_BYTES_MAX
        self._archive_bytes_left = CLASS_BYTES_MAX  # Separate, because most of an archive may be skipped.
        self._entries_left = STUDENT_ENTRIES_MAX

    def add(self, entry: Entry, path: PurePosixPath) -> None:
        """Adds a file, or everything in a container. An archive becomes a directory without the suffix."""
        self._entries_left -= 1
        try:
            if len(path.parts) > DEPTH_MAX:
                raise UnreadableError("nested too deeply")
            if entry.is_container:
                self._add_children(entry, path)
            else:
                self.files.append(SubmittedFile(path, entry.origin, self._read(entry)))
        except UnreadableError as error:
            self.ignored.append(Ignored(str(path) if path.name else entry.name, str(error)))

    def _add_children(self, entry: Entry, path: PurePosixPath) -> None:
        children = entry.children() if entry.is_directory else self._unzip(entry)
        if entry.is_archive and path.suffix.lower() == ".zip" and path.stem.strip("."):
            path = path.with_suffix("")
        children = self._in_reading_order(children)
        for index, child in enumerate(children):
            if self._entries_left <= 0:
                self._report_unread(children[index:], path)
                return
            self.add(child, path / child.name)

    def _in_reading_order(self, children: list[Entry]) -> list[Entry]:
        """Files come first. If not everything fits, large directories come last, so that the solution is read."""
        counts = {each: each.count(self._entries_left) for each in children}
        if sum(counts.values()) < self._entries_left:
            return sorted(children, key=lambda each: each.is_container)
        counts |= {each: self._entries_left - 1 for each in children if each.is_archive}  # Their size is unknown.
        return sorted(children, key=lambda each: (each.is_container, counts[each]))

    def _report_unread(self, entries: Sequence[Entry], directory: PurePosixPath) -> None:
        reason = f"the submission has more than {STUDENT_ENTRIES_MAX} files"
        self.ignored += [Ignored(str(directory / each.name), reason) for each in entries[:UNREAD_NAMES_MAX]]
        if rest := entries[UNREAD_NAMES_MAX:]:
            self.ignored.append(Ignored(str(directory), f"{len(rest)} more of its entries were not read: {reason}"))

    def _unzip(self, entry: Entry) -> list[Entry]:
        content = entry.read(self._archive_bytes_left)
        self._archive_bytes_left -= len(content)
        return entry.unzip(content)

    def _read(self, entry: Entry) -> bytes:
        content = entry.read(min(self._bytes_left, FILE_BYTES_MAX))
        self._bytes_left -= len(content)
        return content
