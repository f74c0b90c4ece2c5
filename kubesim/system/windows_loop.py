"""A selector event loop for Windows, with the signal handlers and subprocesses that asyncio's lacks there.

asyncio's default loop on Windows, the proactor, has subprocesses, but no `add_reader` and no selector for virtual time.
"""

import asyncio
import os
import signal
import socket
import subprocess
import threading
from collections.abc import Callable
from contextlib import suppress
from functools import cache, partial
from typing import IO, Any

from kubesim.system import win32
from kubesim.system.processes import find_program

READ_BYTES = 1 << 16
# By signal. Handlers belong to the process, and each one replaces that of an earlier loop.
HANDLERS: dict[int, tuple[asyncio.AbstractEventLoop, Callable[[], object]]] = {}


class WindowsEventLoop(asyncio.SelectorEventLoop):
    """A signal is Ctrl-C or a named event (`send_signal`), and threads wait for subprocesses."""

    _csock: socket.socket  # The writing end of the socket pair that wakes the selector.

    def run_forever(self) -> None:
        """Lets Ctrl-C wake the selector, which Windows does not interrupt."""
        if threading.current_thread() is not threading.main_thread():
            super().run_forever()
            return
        previous = signal.set_wakeup_fd(self._csock.fileno())
        try:
            super().run_forever()
        finally:
            signal.set_wakeup_fd(previous)

    def add_signal_handler[*Arguments](
        self, sig: int, callback: Callable[[*Arguments], object], *args: *Arguments
    ) -> None:
        """Calls back on this loop whenever the process receives the signal."""
        HANDLERS[sig] = (self, partial(callback, *args))
        if sig == signal.SIGINT:
            signal.signal(sig, lambda number, _: deliver(number))
        else:
            listen_for(sig)

    def remove_signal_handler(self, sig: int) -> bool:
        """Restores the default action, and returns whether this loop had a handler."""
        if sig not in HANDLERS or HANDLERS[sig][0] is not self:
            return False
        del HANDLERS[sig]
        if sig == signal.SIGINT:
            signal.signal(sig, signal.default_int_handler)
        return True

    def close(self) -> None:
        """Removes the signal handlers and closes the loop."""
        for number in list(HANDLERS):
            self.remove_signal_handler(number)
        super().close()

    async def subprocess_exec(
        self, protocol_factory: Callable[[], Any], program: Any, *args: Any, **options: Any
    ) -> tuple[asyncio.SubprocessTransport, Any]:
        """Starts a program. Its standard input cannot be a pipe."""
        if options.get("stdin") == subprocess.PIPE:
            raise NotImplementedError("this loop cannot write to the standard input of a subprocess")
        protocol = protocol_factory()
        return ThreadedSubprocess(self, protocol, [find_program(os.fspath(program)), *args], options), protocol


def deliver(number: int) -> None:
    """Schedules the handler of a signal. Without one, the process exits, as on POSIX."""
    try:
        loop, handler = HANDLERS[number]
        loop.call_soon_threadsafe(handler)
    except KeyError, RuntimeError:
        os._exit(128 + number)


@cache
def listen_for(number: int) -> None:
    """Starts the thread that receives a signal from other processes."""
    event = win32.create_event(win32.signal_event_name(os.getpid(), number))

    def receive() -> None:
        while True:
            win32.wait_for_event(event)
            deliver(number)

    threading.Thread(target=receive, name=f"signal-{number}", daemon=True).start()


class OutputPipe(asyncio.ReadTransport):
    """The transport of a subprocess's output. A thread reads it without flow control, and closes it at its end."""

    def close(self) -> None:
        """Leaves the pipe to its thread."""


class ThreadedSubprocess(asyncio.SubprocessTransport):
    """A subprocess with one thread for each output pipe, and one that waits for its exit."""

    def __init__(
        self,
        loop: asyncio.AbstractEventLoop,
        protocol: asyncio.SubprocessProtocol,
        command: list[Any],
        options: dict[str, Any],
    ) -> None:
        super().__init__()
        self._loop = loop
        self._protocol = protocol
        self._process = subprocess.Popen(command, bufsize=0, **options)
        self._exited = asyncio.Event()
        self._pipes = {fd: pipe for fd, pipe in ((1, self._process.stdout), (2, self._process.stderr)) if pipe}
        protocol.connection_made(self)
        for fd, pipe in self._pipes.items():
            threading.Thread(target=self._read, args=(fd, pipe), daemon=True).start()
        threading.Thread(target=self._wait_for_exit, daemon=True).start()

    def get_pid(self) -> int:
        """The process id."""
        return self._process.pid

    def get_returncode(self) -> int | None:
        """The exit code, once the loop knows of the exit."""
        return self._process.returncode if self._exited.is_set() else None

    def get_pipe_transport(self, fd: int) -> asyncio.BaseTransport | None:
        """The transport of an output pipe."""
        return OutputPipe() if fd in self._pipes else None

    def kill(self) -> None:
        """Ends the process at once."""
        self._process.kill()

    terminate = close = kill

    async def _wait(self) -> int | None:
        """Called by `asyncio.subprocess.Process.wait`."""
        await self._exited.wait()
        return self.get_returncode()

    def _read(self, fd: int, pipe: IO[bytes]) -> None:
        with pipe:
            while data := pipe.read(READ_BYTES):
                self._on_loop(self._protocol.pipe_data_received, fd, data)
        self._on_loop(self._protocol.pipe_connection_lost, fd, None)

    def _wait_for_exit(self) -> None:
        self._process.wait()
        self._on_loop(self._exited.set)
        self._on_loop(self._protocol.process_exited)

    def _on_loop(self, callback: Callable[..., object], *arguments: object) -> None:
        with suppress(RuntimeError):  # The loop is closed.
            self._loop.call_soon_threadsafe(callback, *arguments)
