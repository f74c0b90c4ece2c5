"""Runs an `async def` as a program of the shell.

Shell programs are generators that yield requests, but kubectl is a coroutine. So it runs as a task, and a small
generator represents it in the pipeline. The generator forwards the task's output, and cancels the task when it is
itself terminated: by ^C, by `kill`, or because `head` has read enough.
"""

import asyncio
import posixpath
import shlex
from collections import deque
from collections.abc import Awaitable, Callable, Coroutine, Generator, Iterator, Sequence
from contextlib import AbstractAsyncContextManager, contextmanager
from itertools import count, takewhile
from typing import Any

from kubesim.containers.program import ERR, OUT, Await, Effect, Program, Read, Sleep, Until, Write
from kubesim.containers.shell.files import NO_SUCH, Files
from kubesim.containers.shell.processes import Pipe, Process, Streams
from kubesim.containers.shell.shell import Shell
from kubesim.kubectl.errors import KubectlError
from kubesim.kubectl.shell.localhost import Localhost
from kubesim.kubectl.terminal import Serve, Terminal

LINGER_SECONDS = 1.0  # Gives a program that is about to exit time to do so.
STDIN_PATH = "/dev/stdin"
Main = Callable[[Sequence[str], "Console"], Coroutine[Any, Any, int]]
Keys = list[asyncio.Queue[bytes]]  # One queue per program in raw mode; the last one receives the keys.


class Console(Terminal):
    """The streams, files and variables that such a program gets from its shell."""

    def __init__(self, shell: Shell, localhost: Localhost, keys: Keys) -> None:
        super().__init__()
        variables = shell.environment_variables()
        self.environment = {**variables, "KUBECONFIG": variables.get("KUBECONFIG") or f"{shell.home()}/.kube/config"}
        self.is_input_redirected = shell.streams.get(0, 0) != 0
        self.is_tty = shell.is_terminal and not self.is_input_redirected
        self.last_error = b""
        self._shell = shell
        self._localhost = localhost
        self._keys = keys
        self._pressed: asyncio.Queue[bytes] = asyncio.Queue()
        self._pending: deque[Write | tuple[Program, Streams]] = deque()
        self._has_printed = False
        self._has_news = asyncio.Event()

    def as_program(self, main: Main, words: Sequence[str]) -> Program:
        """Runs `main` until it returns, or until the shell terminates the program."""
        task = asyncio.get_running_loop().create_task(main(words, self), name="shell/program")
        task.add_done_callback(lambda _: self._has_news.set())
        helpers: list[Process] = []
        if isinstance(pipe := self._shell.streams.get(OUT), Pipe):
            helpers.append(self._shell.processes.start(self._heed(pipe), {}))
        try:
            while self._pending or not task.done():
                if not self._pending:
                    self._has_news.clear()
                    yield Await(self._has_news.wait)
                elif isinstance(action := self._pending.popleft(), Write):
                    self._has_printed |= action.stream == OUT
                    yield action
                else:
                    helpers.append(self._shell.processes.start(*action))
            return task.result()
        finally:
            task.cancel()
            for helper in helpers:
                helper.end(0)

    def _heed(self, pipe: Pipe) -> Program:
        """Ends the program once its pipe has no reader.

        The real kubectl only notices that `head` has exited at its next write, which never happens in an idle cluster.
        """
        yield Until(lambda: not pipe.readers and self._has_printed)
        yield Sleep(LINGER_SECONDS)
        self.write(OUT, b"")
        return 0

    def _aside[Result](self, work: Generator[Effect, bytes | None, Result], streams: Streams) -> Awaitable[Result]:
        """Runs `work` in a separate process, so that the program can keep printing."""
        done: asyncio.Future[Result] = asyncio.get_running_loop().create_future()

        def program() -> Program:
            result = yield from work
            if not done.done():
                done.set_result(result)
            return 0

        self._pending.append((program(), streams))
        self._has_news.set()
        return done

    # -- streams --------------------------------------------------------------------------------------

    def out(self, text: str) -> None:
        """Prints on standard output."""
        self.write(OUT, text.encode())

    def err(self, text: str) -> None:
        """Prints on standard error."""
        self.write(ERR, text.encode())

    def write(self, channel: int, data: bytes) -> None:
        """Prints. In raw mode, CRLF from the container becomes LF, since the student's terminal converts it again."""
        if channel == ERR:
            self.last_error = data
        self._pending.append(Write(channel, data.replace(b"\r\n", b"\n") if self._pressed in self._keys else data))
        self._has_news.set()

    async def read(self) -> bytes:
        """Reads from standard input. Returns no bytes at its end."""
        if self._pressed in self._keys:
            return await self._pressed.get()
        return await self._aside(_reading(), {0: self._shell.streams.get(0, 0)})

    @contextmanager
    def raw(self) -> Iterator[None]:
        """Enables raw mode, in which every key, including ^C, is sent to this program."""
        self._keys.append(self._pressed)
        try:
            yield
        finally:
            self._keys.remove(self._pressed)

    def listen(self, address: str, port: int, serve: Serve) -> AbstractAsyncContextManager[int]:
        """Listens on a port of the shell's simulated localhost."""
        return self._localhost.listen(address, port, serve)

    # -- files ----------------------------------------------------------------------------------------

    def absolute(self, path: str) -> str:
        """The absolute form of a path."""
        return self._shell.path(path)

    async def buffer_stdin(self, words: Sequence[str]) -> None:
        """Reads standard input if an argument before `--` names it as a file, because `read_file` cannot wait."""
        if any(word.rpartition("=")[2] == STDIN_PATH for word in takewhile(lambda word: word != "--", words)):
            while data := await self.read():
                self._stdin += data

    def read_file(self, path: str) -> bytes:
        """The content of a file; raises OSError."""
        if path == STDIN_PATH and self._stdin:
            return self._stdin
        return read_file(self._shell.files, self.absolute(path))

    def write_file(self, path: str, data: bytes, mode: int = 0o666) -> None:  # noqa: ARG002 (there is one user)
        """Writes a file and creates its parent directories; raises OSError."""
        write_file(self._shell.files, self.absolute(path), data)

    def make_folder(self, path: str) -> None:
        """Creates a directory and its parents; raises OSError."""
        _check(self._shell.files.make_directory(self.absolute(path)))

    def list_folder(self, path: str) -> list[str] | None:
        """The sorted names in a directory; None if `path` is not a directory."""
        files = self._shell.files
        path = self.absolute(path)
        return files.entries(path) if files.is_directory(path) else None

    async def edit(self, name: str, text: str) -> str:
        """Runs $KUBE_EDITOR, $EDITOR or vi of the shell on a temporary file."""
        editor = self.environment.get("KUBE_EDITOR") or self.environment.get("EDITOR") or "vi"
        path = self.keep(name, text)
        editing = self._shell.start_shell("bash", ["-c", f"{editor} {shlex.quote(path)}"])
        try:
            if await self._aside(editing, self._shell.streams) or not self._shell.files.exists(path):
                raise KubectlError(f'there was a problem with the editor "{editor}"')
            return self.read_file(path).decode(errors="replace")
        finally:
            self._shell.files.remove(path)

    def keep(self, name: str, text: str) -> str:
        """Saves a text in /tmp, and returns the path."""
        paths = (f"/tmp/kubectl-edit-{number}.{name.rpartition('.')[2]}" for number in count(1))
        path = next(each for each in paths if not self._shell.files.exists(each))
        try:
            self.write_file(path, text.encode())
        except OSError as error:
            raise KubectlError(f"open {path}: {error}") from None
        return path


def _reading() -> Generator[Effect, bytes | None, bytes]:
    return (yield Read(whole=True)) or b""


def read_file(files: Files, path: str) -> bytes:
    """The content of a file; raises OSError."""
    data, problem = files.open(path)
    _check(problem)
    return data


def write_file(files: Files, path: str, data: bytes) -> None:
    """Writes a file and creates its parent directories; raises OSError."""
    _check(files.make_directory(posixpath.dirname(path)) or files.write(path, data))


def _check(problem: str) -> None:
    if problem:
        raise (FileNotFoundError if problem == NO_SUCH else OSError)(problem)
