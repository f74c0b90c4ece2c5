"""Keyboard input: the terminal's raw mode, and reading standard input without blocking the event loop."""

import asyncio
import os
import stat
import sys
from collections.abc import Iterator
from concurrent.futures import Future
from contextlib import AbstractContextManager, contextmanager, nullcontext, suppress
from threading import Thread
from typing import Any

READ_BYTES = 1 << 16
KEY_POLL_SECONDS = 0.01
# The input modes of a Windows console.
ENABLE_PROCESSED_INPUT = 1
ENABLE_LINE_INPUT = 2
ENABLE_ECHO_INPUT = 4
ENABLE_VIRTUAL_TERMINAL_INPUT = 0x200


def current_mode() -> Any:
    """The mode of the terminal on standard input, for `terminal_mode`."""
    if sys.platform == "win32":
        from kubesim.system import win32

        return win32.console_mode(0)
    import termios

    return termios.tcgetattr(sys.stdin)


def set_mode(mode: Any) -> None:
    """Sets the mode of the terminal on standard input."""
    if sys.platform == "win32":
        from kubesim.system import win32

        if mode is not None:  # The device NUL claims to be a terminal, but has no mode.
            win32.set_console_mode(0, mode)
        return
    import termios

    termios.tcsetattr(sys.stdin, termios.TCSADRAIN, mode)


@contextmanager
def terminal_mode(mode: Any) -> Iterator[None]:
    """Temporarily sets a mode that `current_mode` has returned."""
    before = current_mode()
    set_mode(mode)
    try:
        yield
    finally:
        set_mode(before)


def raw_terminal(*, is_terminal: bool) -> AbstractContextManager[None]:
    """Puts the terminal into raw mode, so that the program receives every key and echoes it itself."""
    return _raw_mode() if is_terminal else nullcontext()


@contextmanager
def _raw_mode() -> Iterator[None]:
    before = current_mode()
    if sys.platform == "win32":
        cooked = ENABLE_PROCESSED_INPUT | ENABLE_LINE_INPUT | ENABLE_ECHO_INPUT
        set_mode(None if before is None else (before & ~cooked) | ENABLE_VIRTUAL_TERMINAL_INPUT)
    else:
        import termios
        import tty

        tty.setraw(sys.stdin, termios.TCSANOW)  # Keeps what was typed already.
    try:
        yield
    finally:
        set_mode(before)


async def read_stdin() -> bytes:
    """Waits for some bytes of standard input. Returns no bytes at its end."""
    if sys.platform == "win32":
        import msvcrt

        from kubesim.system import win32

        mode = win32.console_mode(0)
        if mode is None or mode & ENABLE_LINE_INPUT:
            return await _read_in_thread(is_console=mode is not None)
        while True:  # It polls, because a blocked thread would take keys away from an editor.
            if msvcrt.kbhit():
                return win32.read_console().encode(errors="replace")
            await asyncio.sleep(KEY_POLL_SECONDS)
    descriptor = sys.stdin.fileno()
    if _can_block(descriptor):
        loop = asyncio.get_running_loop()
        is_readable = asyncio.Event()
        with suppress(OSError):  # On macOS, kqueue rejects /dev/tty.
            loop.add_reader(descriptor, is_readable.set)
            try:
                await is_readable.wait()
            finally:
                loop.remove_reader(descriptor)
    return os.read(descriptor, READ_BYTES)


def _can_block(descriptor: int) -> bool:
    """False for a regular file and for /dev/null, which must not be polled: kqueue never reports the end of a file."""
    mode = os.fstat(descriptor).st_mode
    return stat.S_ISFIFO(mode) or stat.S_ISSOCK(mode) or os.isatty(descriptor)


def _read_in_thread(*, is_console: bool) -> asyncio.Future[bytes]:
    """Reads in a daemon thread, because the threads of an executor keep the process from exiting."""
    result: Future[bytes] = Future()
    result.set_running_or_notify_cancel()

    def read() -> None:
        try:
            with open(0, "rb", buffering=0, closefd=False) as stdin:  # For a console, it converts to UTF-8.
                data = stdin.read(READ_BYTES)
        except OSError:
            data = b""
        result.set_result(data.replace(b"\r\n", b"\n") if is_console else data)

    Thread(target=read, daemon=True).start()
    return asyncio.wrap_future(result)
