"""Syncs files and directories, so that they survive a power failure."""

import errno
import os
from pathlib import Path

from kubesim.system import IS_WINDOWS


def sync_file(path: Path) -> None:
    """Syncs the content of a file that was written earlier."""
    with path.open("r+b") as file:  # Windows syncs only a file that is open for writing.
        os.fsync(file.fileno())


def sync_directory(folder: Path) -> None:
    """Syncs a directory's entries, which syncing a file does not do. File systems without support are ignored."""
    if IS_WINDOWS:  # It cannot open a directory, and NTFS journals the entries.
        return
    try:
        descriptor = os.open(folder, os.O_RDONLY)
        try:
            os.fsync(descriptor)
        finally:
            os.close(descriptor)
    except OSError as error:
        if error.errno not in (errno.EINVAL, errno.ENOTSUP, errno.EACCES, errno.EPERM, errno.EROFS):
            raise
