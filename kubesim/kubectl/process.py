"""Runs kubectl as an operating system process, with real streams, files, editor and kubeconfig."""

import asyncio
import os
import sys
import tempfile
from collections.abc import AsyncIterator, Mapping, Sequence
from contextlib import AbstractContextManager, asynccontextmanager, closing, suppress
from pathlib import Path
from typing import cast

from kubesim.api.session import STDERR, STDIN, session_pair
from kubesim.api.wire import Transport
from kubesim.client.client import Client
from kubesim.kubectl.errors import KubectlError, quoted
from kubesim.kubectl.kubectl import Kubectl
from kubesim.kubectl.remote import RemoteConnection
from kubesim.kubectl.terminal import Serve, Terminal
from kubesim.sim import Tasks
from kubesim.system import IS_WINDOWS
from kubesim.system.event_loop import EventLoop
from kubesim.system.home import default_kubeconfig
from kubesim.system.processes import split_command
from kubesim.system.terminal import raw_terminal, read_stdin

BROKEN_PIPE = 141  # The exit code that a shell reports for a process killed by SIGPIPE.
NOT_FOUND = 127  # The exit code of a shell for a command that it does not find.
DEFAULT_EDITOR = "notepad" if IS_WINDOWS else "vi"
DOWNLOAD_SECONDS = 30
DOWNLOAD_BYTES_MAX = 64 << 20
PIECE_BYTES = 1 << 16


def main(words: Sequence[str], environment: Mapping[str, str]) -> int:
    """Runs one command on the cluster of the environment's KUBECONFIG."""
    # Never used directly: every request goes through an `ApiConnection`.
    kubectl = Kubectl(Client(cast("Transport", None), "kubectl"))
    kubectl.make_connection = RemoteConnection
    try:
        with asyncio.Runner(loop_factory=EventLoop) as runner:
            return runner.run(kubectl.main(words, ProcessTerminal(environment)))
    except BrokenPipeError:
        os.dup2(os.open(os.devnull, os.O_WRONLY), sys.stdout.fileno())  # Python flushes once more when it ends.
        return BROKEN_PIPE


class ProcessTerminal(Terminal):
    """The terminal that this process runs in."""

    zone = None
    path_list_separator = os.pathsep

    def __init__(self, environment: Mapping[str, str]) -> None:
        super().__init__()
        kubeconfig = environment.get("KUBECONFIG") or str(default_kubeconfig(environment))
        self.environment = {**environment, "KUBECONFIG": kubeconfig}
        self.is_tty = os.isatty(0)

    def write(self, channel: int, data: bytes) -> None:
        """Prints without buffering."""
        stream = sys.stderr if channel == STDERR else sys.stdout
        stream.buffer.write(data)
        stream.flush()

    async def read(self) -> bytes:
        """Waits for some bytes of standard input."""
        return await read_stdin()

    def raw(self) -> AbstractContextManager[None]:
        """Enables raw mode, in which every key is sent to the container."""
        return raw_terminal(is_terminal=self.is_tty)

    @asynccontextmanager
    async def listen(self, address: str, port: int, serve: Serve) -> AsyncIterator[int]:
        """Listens on a local port."""

        async def carry(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
            ours, theirs = session_pair()
            ours.incoming.listen(lambda frame: writer.write(frame.data) if frame else writer.close())
            tasks.spawn(serve(theirs), "serve")
            with suppress(OSError):
                while data := await reader.read(PIECE_BYTES):
                    ours.send(STDIN, data)
            ours.finish()

        async with Tasks("port") as tasks:
            server = await asyncio.start_server(lambda *ends: tasks.spawn(carry(*ends), "carry"), address, port)
            with closing(server):
                yield server.sockets[0].getsockname()[1]

    async def edit(self, name: str, text: str) -> str:
        """Runs $KUBE_EDITOR, else $EDITOR, else the default editor."""
        editor = self.environment.get("KUBE_EDITOR") or self.environment.get("EDITOR") or DEFAULT_EDITOR
        path = self.keep(name, text)
        code = await run_editor(editor, path, self.environment)
        edited = _taken(Path(path))
        if code:
            kept = f'; your changes are in "{self.keep(name, edited)}"' if edited != text else ""
            what = "unable to launch" if code == NOT_FOUND else "there was a problem with"
            raise KubectlError(f"{what} the editor {quoted(editor)}{kept}")
        return edited

    def download(self, url: str) -> bytes:
        """Downloads the content of a URL."""
        from http.client import HTTPException
        from urllib.error import HTTPError
        from urllib.request import urlopen

        try:
            with urlopen(url, timeout=DOWNLOAD_SECONDS) as answer:
                data: bytes = answer.read(DOWNLOAD_BYTES_MAX + 1)
        except HTTPError as error:
            error.close()
            status = f"{error.code} {error.reason}, status code={error.code}"
            raise KubectlError(f"unable to read URL {quoted(url)}, server reported {status}") from None
        except (OSError, ValueError, HTTPException) as error:
            raise KubectlError(f"unable to read URL {quoted(url)}: {getattr(error, 'reason', error)}") from None
        if len(data) > DOWNLOAD_BYTES_MAX:
            raise KubectlError(f"{url} is larger than {DOWNLOAD_BYTES_MAX >> 20} MiB")
        return data

    def keep(self, name: str, text: str) -> str:
        """Writes a temporary file that only the user can read."""
        descriptor, path = tempfile.mkstemp(Path(name).suffix, f"{Path(name).stem}-")
        with os.fdopen(descriptor, "w", encoding="utf-8") as file:
            file.write(text)
        return path


async def run_editor(editor: str, path: str, environment: Mapping[str, str]) -> int:
    """Runs the editor's command line on a file, and returns its exit code."""
    try:
        command = split_command(editor) if IS_WINDOWS else ["/bin/sh", "-c", f'{editor} "$1"', "sh"]
        process = await asyncio.create_subprocess_exec(*command, path, env=environment)
    except OSError, ValueError:
        return NOT_FOUND
    return await process.wait()


def _taken(path: Path) -> str:
    """Reads a file and removes it."""
    text = path.read_text(encoding="utf-8", errors="replace") if path.exists() else ""
    path.unlink(missing_ok=True)
    return text


if __name__ == "__main__":
    with suppress(KeyboardInterrupt):
        sys.exit(main(sys.argv[1:], os.environ))
    sys.exit(130)
