"""Safely reads files that users specify, which may be anything: /dev/zero, a disk image, a directory.

A failure is an OSError, so callers report it in the same way as a missing file. A damaged .gz file can also raise
EOFError or zlib.error.
"""

import codecs
import errno
import gzip
from collections.abc import Iterator
from pathlib import Path
from typing import BinaryIO

FILE_BYTES_MAX = 256 * 10**6  # Enough for `kubectl get -o yaml` of about 30,000 Pods.
LINE_BYTES_MAX = 32 * 10**6  # A line of a recording holds one object.
PIECE_BYTES = 1 << 20


def read_file(path: Path, bytes_max: int = FILE_BYTES_MAX) -> bytes:
    """The content of a file or a pipe."""
    with path.open("rb") as file:
        if path.stat().st_size > bytes_max:
            raise _too_large("it is", bytes_max)
        if path.is_char_device() and not file.isatty() and file.peek(1):
            raise OSError(errno.EINVAL, "it is a device, not a regular file")
        return read_stream(file, bytes_max)


def read_stream(file: BinaryIO, bytes_max: int = FILE_BYTES_MAX) -> bytes:
    """Reads an open file of unknown size to its end, up to a limit."""
    pieces = [file.read(PIECE_BYTES)]
    while len(pieces[-1]) == PIECE_BYTES:
        if len(pieces) * PIECE_BYTES > bytes_max:
            raise _too_large("it is", bytes_max)
        pieces.append(file.read(PIECE_BYTES))
    return b"".join(pieces)


def read_lines(path: Path) -> Iterator[bytes]:
    """The lines of a file of any size, compressed (.gz) or not."""
    with gzip.open(path, "rb") if path.suffix == ".gz" else path.open("rb") as file:
        while line := file.readline(LINE_BYTES_MAX):
            if len(line) == LINE_BYTES_MAX:
                raise _too_large("it has a line that is", LINE_BYTES_MAX)
            yield line


def _too_large(what: str, bytes_max: int) -> OSError:
    return OSError(errno.EFBIG, f"{what} larger than {bytes_max // 10**6} MB")


def encoding_of(data: bytes) -> str:
    """kubectl's rule for manifests: UTF-8, or UTF-16 if the byte-order mark says so."""
    return "utf-16" if data.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)) else "utf-8-sig"
