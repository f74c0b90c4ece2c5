"""kubectl's interface to its environment: streams, files, variables and an editor.

The base class `Terminal` is for programs: it collects the output and uses the real file system. `kubesim kubectl` and
the student shell subclass it.

Upstream: genericiooptions.IOStreams.
"""

from collections.abc import Callable, Coroutine, Mapping
from contextlib import AbstractAsyncContextManager, AbstractContextManager, nullcontext
from datetime import UTC, tzinfo
from pathlib import Path
from typing import Any

from kubesim.api.consent import TRUSTED, Consent, is_inside
from kubesim.api.files import read_file
from kubesim.api.session import STDERR, STDOUT, Session
from kubesim.kubectl.errors import KubectlError

Serve = Callable[[Session], Coroutine[Any, Any, None]]  # Serves one connection, and closes it.


class Terminal:
    """kubectl's I/O. File paths are relative to `folder`; `editor` maps text to text, for `kubectl edit`."""

    is_tty = False  # Whether standard input is an interactive terminal.
    zone: tzinfo | None = UTC  # The time zone for printing dates; None means the local one.

    path_list_separator = ":"  # In $KUBECONFIG.

    def __init__(
        self, folder: Path | None = None, stdin: bytes = b"", editor: Callable[[str], str] | None = None
    ) -> None:
        self.folder = folder or Path()
        self.environment: Mapping[str, str] = {}
        self.printed = {STDOUT: bytearray(), STDERR: bytearray()}
        self._stdin = stdin
        self._editor = editor

    def write(self, channel: int, data: bytes) -> None:
        """Prints on STDOUT or STDERR. An exception such as BrokenPipeError ends the command and is propagated."""
        self.printed[channel] += data

    async def read(self) -> bytes:
        """Waits for data on standard input. Returns no bytes at its end."""
        data = self._stdin
        self._stdin = b""
        return data

    def raw(self) -> AbstractContextManager[None]:
        """A context manager for raw mode: every key, including ^C, is read immediately and is not echoed."""
        return nullcontext()

    def listen(self, address: str, port: int, serve: Serve) -> AbstractAsyncContextManager[int]:  # noqa: ARG002
        """A context manager that listens on a port (any free one for 0) and yields its number, or raises OSError."""
        raise KubectlError("cannot listen on a port here; use `kubesim kubectl` or `kubesim shell`")

    def absolute(self, path: str) -> str:
        """The absolute form of a path."""
        return (self.folder / path).absolute().as_posix()

    def make_folder(self, path: str) -> None:
        """Creates a directory and its parents; raises OSError."""
        (self.folder / path).mkdir(parents=True, exist_ok=True)

    def read_file(self, path: str) -> bytes:
        """The content of a file; raises FileNotFoundError or another OSError."""
        return read_file(self.folder / path)

    def write_file(self, path: str, data: bytes, mode: int = 0o666) -> None:
        """Writes a file and creates its parent directories; raises OSError. `mode` applies to a new file."""
        (self.folder / path).parent.mkdir(parents=True, exist_ok=True)
        (self.folder / path).touch(mode)
        (self.folder / path).write_bytes(data)

    def download(self, url: str) -> bytes:
        """Downloads the content for `-f URL`. A simulation has no network access."""
        raise KubectlError(f"URLs cannot be fetched here; download {url} and pass the file")

    def list_folder(self, path: str) -> list[str] | None:
        """The sorted names in a directory; None if `path` is not a directory."""
        folder = self.folder / path
        try:
            return sorted(entry.name for entry in folder.iterdir()) if folder.is_dir() else None
        except OSError:
            return None  # Reading it as a file reports the error.

    async def edit(self, name: str, text: str) -> str:
        """Lets the user change a text, in a temporary file whose name ends with `name`."""
        if self._editor is None:
            raise KubectlError(
                f"no editor is available for {name}; pass editor=, a function that takes the text and returns the "
                "edited text"
            )
        return self._editor(text)

    def keep(self, name: str, text: str) -> str:  # noqa: ARG002 (a program still has what its editor returned)
        """Saves a rejected edit, and returns its path; "" if it cannot be saved."""
        return ""


class StepTerminal(Terminal):
    """The terminal of a scenario step, which may be untrusted: it cannot write files or read outside its directory.

    Only the manifests of -f may be elsewhere, with the user's `consent`. `expand` substitutes parameters in them.
    """

    def __init__(
        self,
        folder: Path,
        tell: Callable[[str], object] | None,
        consent: Consent = TRUSTED,
        expand: Callable[[str], str] = str,
    ) -> None:
        super().__init__(folder)
        self.consent = consent
        self.expand = expand
        self.lines: list[str] = []
        self._tell = tell

    def write(self, channel: int, data: bytes) -> None:
        """Collects the lines of both streams."""
        *lines, self.printed[channel] = (self.printed[channel] + data).split(b"\n")
        for line in lines:
            self.lines.append(line.decode(errors="replace"))
            if self._tell is not None:
                self._tell(self.lines[-1])

    def flush(self) -> None:
        """Flushes an unterminated last line."""
        for channel in [channel for channel, rest in self.printed.items() if rest]:
            self.write(channel, b"\n")

    def read_file(self, path: str) -> bytes:
        """The content of a file in the step's directory."""
        if not is_inside(self.folder / path, self.folder):
            raise OSError("a step can only read files in its own directory")
        return super().read_file(path)

    def list_folder(self, path: str) -> list[str] | None:
        """The sorted names in a directory; None if `path` is not one."""
        if (self.folder / path).is_dir():
            self.consent.check_read(self.folder / path)
        return super().list_folder(path)

    def write_file(self, path: str, data: bytes, mode: int = 0o666) -> None:  # noqa: ARG002
        """Raises an error: a step cannot write files."""
        raise KubectlError(f"a step cannot write files: {path}")

    def make_folder(self, path: str) -> None:
        """Raises an error: a step cannot create directories."""
        self.write_file(path, b"")
