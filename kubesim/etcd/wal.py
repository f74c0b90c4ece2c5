"""The write-ahead log (WAL): a file of records, each written before its request is acknowledged.

A record is a 12-byte frame followed by its content:

    length, complement of the length, CRC-32 of the content        (little-endian 32-bit integers)

A completed `write` survives a process crash, even `kill -9`, because the kernel has the data. Only `sync` makes it
survive a power failure. A file that ends in the middle of a record has a *torn write*. That record was never
acknowledged, so it is safe to discard. A bad checksum elsewhere is corruption of acknowledged data, and is reported
with its position. The complement distinguishes a corrupt length from a torn write.

Upstream: server/storage/wal/{encoder,decoder}.go, which chain their checksums.
"""

import errno
import os
from pathlib import Path
from struct import Struct
from threading import Lock
from typing import NamedTuple
from zlib import crc32

from kubesim.etcd.errors import NoSpaceError, StoppedError
from kubesim.system.disk import sync_directory
from kubesim.system.files import O_BINARY, write_private

FRAME = Struct("<III")
COMPLEMENT = 0xFFFFFFFF
SECTOR_BYTES = 512  # The unit of atomic disk writes. After a power failure, an unwritten sector reads as zeros.
DAMAGED = ".damaged"  # The suffix of the backup of a repaired file.
FULL = (errno.ENOSPC, errno.EDQUOT, errno.EFBIG)


class DamagedError(Exception):
    """A record is corrupt. `end` is the position of the next record, if that is known."""

    def __init__(self, path: Path, position: int, what: str, end: int | None = None) -> None:
        super().__init__(f"{path} is damaged at byte {position} ({what})")
        self.position = position
        self.end = end


class Contents(NamedTuple):
    """The records of a file. `size` is the end of the last complete record, and `torn` the number of bytes after it."""

    records: list[bytes]
    size: int
    torn: int


class Log:
    """A log file that is open for appending."""

    def __init__(self, path: Path, size: int = 0) -> None:
        """Opens or creates the file and truncates it to `size`."""
        self.path = path
        self.size = size
        self._failed = False
        self._synced_size: int | None = None  # None until the file's name is synced too.
        self._lock = Lock()  # `sync` may run in a thread, and must not use a closed descriptor.
        self._file = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_APPEND | O_BINARY, 0o600)
        os.ftruncate(self._file, size)

    def append(self, record: bytes) -> None:
        """Appends a record with one write. If the disk is full, raises NoSpaceError and leaves the file unchanged."""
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
        self._roll_back(error)

    def sync(self) -> None:
        """Syncs the file to disk, so that it survives a power failure.

        After a failed fsync the disk's content is unknown even if a retry succeeds, so the log rejects further writes.
        """
        with self._lock:
            size = self.size
            if size == self._synced_size:
                return
            if self._failed:
                raise StoppedError
            try:
                (os.fdatasync if hasattr(os, "fdatasync") else os.fsync)(self._file)
                if self._synced_size is None:
                    sync_directory(self.path.parent)
            except OSError as error:
                self._failed = True
                raise StoppedError from error
            self._synced_size = size

    def close(self) -> None:
        """Closes the file."""
        with self._lock:
            self._failed = True
            os.close(self._file)

    def _roll_back(self, error: OSError | None) -> None:
        """Removes a partly written record and raises the matching error. A short write means that the disk is full."""
        try:
            os.ftruncate(self._file, self.size)
        except OSError as failure:
            self._failed = True
            raise StoppedError from failure
        if error is None or error.errno in FULL:
            raise NoSpaceError from error
        raise StoppedError from error


def read(path: Path) -> Contents:
    """Reads all complete records of a file. Raises DamagedError if one is corrupt."""
    content = path.read_bytes()
    records: list[bytes] = []
    position = 0
    end = len(content)
    while position < end:
        if end - position < FRAME.size:
            break
        length, complement, checksum = FRAME.unpack_from(content, position)
        if not (length or complement) and is_all_zeros(content, position, end):
            break
        if length ^ complement != COMPLEMENT:
            if is_in_unwritten_tail(content, position + FRAME.size - 1):
                break
            raise DamagedError(path, position, "invalid record length")
        start = position + FRAME.size
        record = content[start : start + length]
        if len(record) < length:
            break
        if crc32(record) != checksum:
            if is_in_unwritten_tail(content, start + length - 1):
                break
            if start + length == end and has_zeroed_sector(content, start):
                break
            raise DamagedError(path, position, f"checksum mismatch in a record of {length} bytes", start + length)
        records.append(record)
        position = start + length
    return Contents(records, position, end - position)


def repair(path: Path, *, keeps_rest: bool, may_be_torn: bool = False) -> bool:
    """Removes corrupt records and, unless `keeps_rest` is set, everything after them. Returns whether there were any.

    With `may_be_torn`, an incomplete last record is not corruption. The original file is kept as a backup. With
    `keeps_rest`, raises DamagedError if the header is corrupt, since the rest cannot be interpreted without it.
    """
    damaged = False
    while (error := find_damage(path, needs_a_record=keeps_rest, may_be_torn=may_be_torn)) is not None:
        if error.position == 0 and keeps_rest:
            raise error
        content = path.read_bytes()
        if not damaged:
            write_private(path.with_name(f"{path.name}{DAMAGED}"), content)
        rest = content[error.end :] if keeps_rest and error.end is not None else b""
        path.write_bytes(content[: error.position] + rest)
        damaged = True
    return damaged


def find_damage(path: Path, *, needs_a_record: bool, may_be_torn: bool) -> DamagedError | None:
    """The first corruption in a file, or None."""
    try:
        contents = read(path)
    except DamagedError as error:
        return error
    if (contents.torn and not may_be_torn) or (needs_a_record and not contents.records):
        return DamagedError(path, contents.size, "its end is missing")
    return None


def is_in_unwritten_tail(content: bytes, position: int) -> bool:
    """Whether the sector of `position` and all later ones are zeros. A power failure can lose several records."""
    sector = position - position % SECTOR_BYTES
    return len(content) - sector >= FRAME.size and is_all_zeros(content, sector, len(content))


def has_zeroed_sector(content: bytes, start: int) -> bool:
    """Whether a sector from `start` on is all zeros, which means that the power failed before it was written."""
    end = len(content)
    sectors = range(start - start % SECTOR_BYTES, end, SECTOR_BYTES)
    parts = ((max(start, sector), min(end, sector + SECTOR_BYTES)) for sector in sectors)
    return any(is_all_zeros(content, begin, stop) for begin, stop in parts if stop - begin >= FRAME.size)


def is_all_zeros(content: bytes, start: int, end: int) -> bool:
    """Whether there are only zeros from `start` to `end`."""
    return content.count(0, start, end) == end - start
