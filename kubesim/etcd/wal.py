"""The write-ahead log: one file of records, each written before the answer that promises it leaves.

A record is a frame of twelve bytes and its content:

    length, its complement, CRC-32 of the content        (three little-endian 32-bit numbers)

What a process has written survives its death, `kill -9` included, since the kernel has it; only `sync` makes it survive
a power cut. So a log that was cut short ends in the middle of a record: this one was never acknowledged, and is cut off
(`read` returns its size). A bit that flipped later is another matter: its record was acknowledged, so it is named with
its place and never guessed at. The complement tells a damaged length from a record that is not all there.

A real member does the same with a chain of checksums: server/storage/wal/{encoder,decoder}.go.
"""

from __future__ import annotations

import errno
import os
from pathlib import Path
from struct import Struct
from typing import NamedTuple
from zlib import crc32

from kubesim.etcd.errors import NoSpaceError, StoppedError

FRAME = Struct("<III")
COMPLEMENT = 0xFFFFFFFF
SECTOR_BYTES = 512  # What a disk writes as a whole: after a power cut, a sector that never came is full of zeros.
DAMAGED = ".damaged"  # At the end of the name of a file that was repaired, as it was before.
FULL = (errno.ENOSPC, errno.EDQUOT, errno.EFBIG)


class DamagedError(Exception):
    """A record that was complete once cannot be read any more. `end`: where the next one begins, if that is known."""

    def __init__(self, path: Path, position: int, what: str, end: int | None = None) -> None:
        super().__init__(f"{path} is damaged at byte {position} ({what})")
        self.position = position
        self.end = end


class Contents(NamedTuple):
    """What a log holds. `size` is where its last whole record ends; what follows (`torn` bytes) was never promised."""

    records: list[bytes]
    size: int
    torn: int


class Log:
    """An open log, written at its end."""

    def __init__(self, path: Path, size: int = 0) -> None:
        """Opens or makes the file, and cuts off what is behind `size`."""
        self.path = path
        self.size = size
        self._failed = False
        self._is_name_synced = False
        self._file = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_APPEND | os.O_CLOEXEC, 0o600)
        os.ftruncate(self._file, size)

    def append(self, record: bytes) -> None:
        """Adds a record with one write. If there is no room the log stays as it was, and NoSpaceError says so."""
        if self._failed:
            raise StoppedError
        frame = FRAME.pack(len(record), len(record) ^ COMPLEMENT, crc32(record)) + record
        try:
            written = os.write(self._file, frame)
            if written == len(frame):
                self.size += written
                return
            error: OSError | None = None
        except OSError as failure:
            error = failure
        self._take_back(error)

    def sync(self) -> None:
        """Returns once all that was appended would survive a power cut.

        After a failure the disk's content is unknown, and a second sync proves nothing: the log takes no more writes.
        """
        try:
            (os.fdatasync if hasattr(os, "fdatasync") else os.fsync)(self._file)
            if not self._is_name_synced:
                sync_folder(self.path.parent)
                self._is_name_synced = True
        except OSError as error:
            self._failed = True
            raise StoppedError from error

    def close(self) -> None:
        """Lets go of the file."""
        os.close(self._file)

    def _take_back(self, error: OSError | None) -> None:
        """Removes what a failed write left, and says why it failed; a short write is a full disk."""
        try:
            os.ftruncate(self._file, self.size)
        except OSError as failure:
            self._failed = True
            raise StoppedError from failure
        if error is None or error.errno in FULL:
            raise NoSpaceError from error
        raise StoppedError from error


def read(path: Path) -> Contents:
    """Every whole record of a log; DamagedError if one of them is not what was written."""
    content = path.read_bytes()
    records: list[bytes] = []
    position = 0
    end = len(content)
    while position < end:
        if end - position < FRAME.size:
            break
        length, complement, checksum = FRAME.unpack_from(content, position)
        if not (length or complement) and is_empty(content, position, end):
            break
        if length ^ complement != COMPLEMENT:
            raise DamagedError(path, position, "the length of a record")
        start = position + FRAME.size
        record = content[start : start + length]
        if len(record) < length:
            break
        if crc32(record) != checksum:
            if start + length == end and lacks_a_sector(content, start):
                break
            raise DamagedError(path, position, f"the checksum of a record of {length} bytes", start + length)
        records.append(record)
        position = start + length
    return Contents(records, position, end - position)


def repair(path: Path, *, keeps_rest: bool, may_be_torn: bool = False) -> bool:
    """Removes what cannot be read, and without `keeps_rest` all that follows; whether there was anything.

    An unfinished end is no damage if it `may_be_torn`. The file as it was is kept beside. DamagedError if `keeps_rest`
    and the first record is lost, which tells what the rest means.
    """
    damaged = False
    while (error := damage_in(path, needs_a_record=keeps_rest, may_be_torn=may_be_torn)) is not None:
        if error.position == 0 and keeps_rest:
            raise error
        content = path.read_bytes()
        if not damaged:
            path.with_name(f"{path.name}{DAMAGED}").write_bytes(content)
        rest = content[error.end :] if keeps_rest and error.end is not None else b""
        path.write_bytes(content[: error.position] + rest)
        damaged = True
    return damaged


def damage_in(path: Path, *, needs_a_record: bool, may_be_torn: bool) -> DamagedError | None:
    """The first damage of a file."""
    try:
        contents = read(path)
    except DamagedError as error:
        return error
    if (contents.torn and not may_be_torn) or (needs_a_record and not contents.records):
        return DamagedError(path, contents.size, "its end is missing")
    return None


def lacks_a_sector(content: bytes, start: int) -> bool:
    """Whether a sector from `start` on is full of zeros: the power was cut before it reached the disk."""
    end = len(content)
    sectors = range(start - start % SECTOR_BYTES, end, SECTOR_BYTES)
    parts = ((max(start, sector), min(end, sector + SECTOR_BYTES)) for sector in sectors)
    return any(is_empty(content, begin, stop) for begin, stop in parts if stop - begin >= FRAME.size)


def is_empty(content: bytes, start: int, end: int) -> bool:
    """Whether there are only zeros from `start` to `end`."""
    return content.count(0, start, end) == end - start


def sync_folder(folder: Path) -> None:
    """Puts the names in a folder on the disk: the sync of a file does not. Not every file system can do that."""
    try:
        descriptor = os.open(folder, os.O_RDONLY)
        try:
            os.fsync(descriptor)
        finally:
            os.close(descriptor)
    except OSError as error:
        if error.errno not in (errno.EINVAL, errno.ENOTSUP, errno.EACCES):
            raise
