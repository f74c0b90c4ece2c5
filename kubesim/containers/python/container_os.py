"""The operating system interface of a Python program: the files, variables and clock of its container."""

import posixpath
from datetime import UTC, date, datetime, tzinfo
from hashlib import sha256
from pathlib import PurePosixPath

from pydantic_monty import AbstractOS, MontyFileHandle, StatResult, TimeCaller

from kubesim.containers.python.library import LIBRARY
from kubesim.containers.shell.shell import Shell
from kubesim.containers.shell.tools import now
from kubesim.sim import NANOSECONDS_PER_SECOND

Where = PurePosixPath | MontyFileHandle
ERRORS = {
    "No such file or directory": FileNotFoundError, "Is a directory": IsADirectoryError,
    "Permission denied": PermissionError,
}  # fmt: skip
NUMBERS = {FileNotFoundError: 2, IsADirectoryError: 21, PermissionError: 13}


class ContainerOS(AbstractOS):
    """Implements Monty's OS calls on top of one shell."""

    def __init__(self, shell: Shell) -> None:
        self._shell = shell

    def _path(self, where: Where) -> str:
        path = where.path if isinstance(where, MontyFileHandle) else str(where)
        return posixpath.normpath(posixpath.join(self._shell.directory, path))

    def _fail(self, problem: str, path: str) -> OSError:
        kind = ERRORS.get(problem, OSError)
        return kind(NUMBERS.get(kind, 30), problem, path)

    def _read(self, where: Where) -> bytes:
        path = self._path(where)
        data = self._shell.files.read(path)
        if data is not None:
            return data
        module = LIBRARY.get(path.removeprefix(self._shell.directory).strip("/").removesuffix(".py").replace("/", "."))
        package = LIBRARY.get(posixpath.dirname(path).strip("/")) if path.endswith("/__init__.py") else None
        if package == "" or module:
            return (module or "").encode()
        is_directory = self._shell.files.is_directory(path)
        raise self._fail("Is a directory" if is_directory else "No such file or directory", path)

    def _write(self, where: Where, data: bytes, *, append: bool = False) -> int:
        if problem := self._shell.files.write(self._path(where), data, append=append):
            raise self._fail(problem, self._path(where))
        return len(data)

    # -- files ----------------------------------------------------------------------------------------

    def path_exists(self, path: PurePosixPath) -> bool:
        """Whether the path exists."""
        return self._shell.files.exists(self._path(path))

    def path_is_file(self, path: PurePosixPath) -> bool:
        """Whether the path is a file."""
        return self._shell.files.read(self._path(path)) is not None

    def path_is_dir(self, path: PurePosixPath) -> bool:
        """Whether the path is a directory."""
        return self._shell.files.is_directory(self._path(path))

    def path_is_symlink(self, _: PurePosixPath) -> bool:
        """Always False: symbolic links are not reported."""
        return False

    def path_open(self, path: PurePosixPath, mode: str) -> MontyFileHandle:
        """Checks, truncates or creates a file, depending on the mode."""
        if mode.startswith("r"):
            self._read(path)
        else:
            self._write(path, b"", append=mode.startswith("a"))
        return MontyFileHandle(str(path), mode)

    def path_read_text(self, path: Where) -> str:
        """Reads a file as text."""
        return self._read(path).decode()

    def path_read_bytes(self, path: Where) -> bytes:
        """Reads a file as bytes."""
        return self._read(path)

    def path_write_text(self, path: Where, data: str) -> int:
        """Overwrites a file with text."""
        self._write(path, data.encode())
        return len(data)

    def path_write_bytes(self, path: Where, data: bytes) -> int:
        """Overwrites a file with bytes."""
        return self._write(path, data)

    def path_append_text(self, path: Where, data: str) -> int:
        """Appends text to a file."""
        self._write(path, data.encode(), append=True)
        return len(data)

    def path_append_bytes(self, path: Where, data: bytes) -> int:
        """Appends bytes to a file."""
        return self._write(path, data, append=True)

    def path_mkdir(self, path: PurePosixPath, parents: bool, exist_ok: bool) -> None:
        """Creates a directory."""
        if self.path_exists(path) and not exist_ok:
            raise FileExistsError(17, "File exists", str(path))
        if not parents and not self._shell.files.is_directory(posixpath.dirname(self._path(path))):
            raise self._fail("No such file or directory", str(path))
        if problem := self._shell.files.make_directory(self._path(path)):
            raise self._fail(problem, str(path))

    def path_unlink(self, path: PurePosixPath) -> None:
        """Removes a file."""
        self._read(path)
        if problem := self._shell.files.remove(self._path(path)):
            raise self._fail(problem, str(path))

    def path_rmdir(self, path: PurePosixPath) -> None:
        """Removes a directory."""
        if problem := self._shell.files.remove(self._path(path)):
            raise self._fail(problem, str(path))

    def path_iterdir(self, path: PurePosixPath) -> list[PurePosixPath]:
        """Lists the entries of a directory."""
        if not self.path_is_dir(path):
            raise self._fail("No such file or directory", str(path))
        return [path / name for name in self._shell.files.entries(self._path(path))]

    def path_stat(self, path: PurePosixPath) -> StatResult:
        """Mode, owner and size."""
        found = self._shell.files.status(self._path(path))
        moment = self._shell.unix_ns() / NANOSECONDS_PER_SECOND
        if found is None:
            raise self._fail("No such file or directory", str(path))
        if self.path_is_dir(path):
            result = StatResult.dir_stat(found.mode, moment)
        else:
            result = StatResult.file_stat(len(found.data), found.mode, moment)
        return result._replace(st_uid=found.user, st_gid=found.group)

    def path_rename(self, path: PurePosixPath, target: PurePosixPath) -> None:
        """Moves a file."""
        self._write(target, self._read(path))
        self.path_unlink(path)

    def path_resolve(self, path: PurePosixPath) -> str:
        """The absolute path."""
        return self._path(path)

    def path_absolute(self, path: PurePosixPath) -> str:
        """The absolute path."""
        return self._path(path)

    # -- environment, time and randomness -------------------------------------------------------------

    def getenv(self, key: str, default: str | None = None) -> str | None:
        """Looks up an environment variable."""
        return self.get_environ().get(key, default)

    def get_environ(self) -> dict[str, str]:
        """All exported environment variables."""
        return {name: self._shell.variables[name] for name in self._shell.exported if name in self._shell.variables}

    def time(self, _caller: TimeCaller = "time.time") -> float:
        """The virtual time."""
        return self._shell.unix_ns() / NANOSECONDS_PER_SECOND

    def date_today(self) -> date:
        """The virtual date."""
        return now(self._shell).date()

    def datetime_now(self, tz: tzinfo | None = None) -> datetime:
        """The virtual date and time."""
        moment = datetime.fromtimestamp(self.time(), UTC)
        return moment.astimezone(tz) if tz is not None else moment.replace(tzinfo=None)

    def urandom(self, size: int) -> bytes:
        """Deterministic bytes, derived from the Pod and the virtual time."""
        seed = f"{self._shell.environment.hostname}/{self._shell.unix_ns()}"
        return b"".join(sha256(f"{seed}/{place}".encode()).digest() for place in range(size // 32 + 1))[:size]
