"""File locks, private files, and the file operations that behave differently on Windows."""

import os
import stat
import sys
from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path
from threading import Event

from kubesim.system import IS_WINDOWS

O_BINARY: int = getattr(os, "O_BINARY", 0)  # Without it, `os.write` on Windows turns each \n into \r\n.
REPLACE_RETRIES = 50 if IS_WINDOWS else 0
REPLACE_RETRY_SECONDS = 0.02


def try_lock(path: Path, *, shared: bool = False) -> int | None:
    """Locks an existing file or directory, and returns the file descriptor that holds the lock.

    Returns None if it is locked already. The lock is released when the last process closes the descriptor or exits, so
    a child process can inherit it.
    """
    if sys.platform == "win32":
        import msvcrt

        from kubesim.system import win32

        # A child cannot inherit a byte-range lock, but it can inherit a handle that excludes other writers.
        path.stat()
        lock_file = path / "lock" if path.is_dir() else path.with_suffix(".lock")
        handle = win32.open_without_other_writers(lock_file, for_writing=not shared)
        return None if handle is None else msvcrt.open_osfhandle(handle, os.O_NOINHERIT)
    import fcntl

    descriptor = os.open(path, os.O_RDONLY if path.is_dir() else os.O_RDWR)
    try:
        fcntl.flock(descriptor, (fcntl.LOCK_SH if shared else fcntl.LOCK_EX) | fcntl.LOCK_NB)
        is_locked = os.path.samestat(os.fstat(descriptor), path.stat())  # It may have been replaced meanwhile.
    except BlockingIOError:
        is_locked = False
    except OSError:
        os.close(descriptor)
        raise
    if not is_locked:
        os.close(descriptor)
        return None
    return descriptor


def replace_file(source: Path, target: Path) -> None:
    """Renames a closed file over `target`. Windows refuses while a reader or a virus scanner has either one open."""
    for _ in range(REPLACE_RETRIES):
        try:
            source.replace(target)
        except PermissionError:
            Event().wait(REPLACE_RETRY_SECONDS)
        else:
            return
    source.replace(target)


def write_private(path: Path, content: bytes) -> None:
    """Writes a file that only its owner can read. A device or a pipe, such as /dev/stdout, keeps its mode."""
    descriptor = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_TRUNC | O_BINARY, 0o600)
    with os.fdopen(descriptor, "wb") as file:
        if stat.S_ISREG(os.fstat(descriptor).st_mode):
            with suppress(PermissionError):  # The file belongs to another user, or its file system has no modes.
                path.chmod(0o600)
        file.write(content)


def make_private_directory(path: Path) -> None:
    """Creates a directory and its missing parents for their owner only. Existing ones keep their modes."""
    if path.parent != path and not path.parent.exists():
        make_private_directory(path.parent)
    path.mkdir(mode=0o700, exist_ok=True)


def write_private_files(directory: Path, files: Mapping[str, bytes]) -> None:
    """Writes private files by their relative paths, in their order."""
    for name, content in files.items():
        make_private_directory((directory / name).parent)
        write_private(directory / name, content)


def with_slashes(path: str) -> str:
    """A path of this machine in a form that `posixpath` can split. Windows accepts both separators."""
    return path.replace(os.sep, "/")
