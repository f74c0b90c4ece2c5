"""Turns SIGTERM and SIGHUP into Ctrl-C, so that a command has one way to clean up, even if it cannot print any more."""

import os
import signal
import sys
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from types import FrameType

TERMINATION_SIGNALS = tuple(number for number in signal.Signals if number.name in ("SIGTERM", "SIGHUP"))

_on_termination: list[Callable[[], None]] = []


@contextmanager
def termination_as_interrupt() -> Iterator[None]:
    """Handles the first SIGTERM or SIGHUP like Ctrl-C. A signal that is ignored, as under `nohup`, stays ignored.

    Later ones have no effect: `timeout` and a closing terminal send two, and the second would abort the cleanup.
    """
    terminals = [descriptor for descriptor in (1, 2) if os.isatty(descriptor)]
    is_interrupted = False
    pid = os.getpid()

    def interrupt(number: int, _: FrameType | None) -> None:
        nonlocal is_interrupted
        if os.getpid() != pid:  # A forked process has nothing to clean up.
            restore_termination()
            signal.raise_signal(number)
        if number != signal.SIGTERM:  # Every write to a closed terminal fails.
            discard_output(terminals)
        if is_interrupted:
            return
        is_interrupted = True
        if _on_termination:
            _on_termination[-1]()
        elif callable(signal.getsignal(signal.SIGINT)):
            signal.raise_signal(signal.SIGINT)
        else:  # A shell ignores SIGINT for a background command.
            raise KeyboardInterrupt

    is_main_thread = threading.current_thread() is threading.main_thread()
    handled = [
        number for number in TERMINATION_SIGNALS if is_main_thread and signal.getsignal(number) == signal.SIG_DFL
    ]
    for number in handled:
        signal.signal(number, interrupt)
    try:
        yield
    finally:
        for number in handled:
            signal.signal(number, signal.SIG_DFL)


@contextmanager
def on_termination(callback: Callable[[], None]) -> Iterator[None]:
    """Makes `termination_as_interrupt` call this instead. After a real Ctrl-C, another one would abort the cleanup."""
    _on_termination.append(callback)
    try:
        yield
    finally:
        _on_termination.remove(callback)


@contextmanager
def deferring_interrupt() -> Iterator[None]:
    """Delays Ctrl-C until the end of a short block that would otherwise leave an object half constructed."""
    if threading.current_thread() is not threading.main_thread() or not callable(signal.getsignal(signal.SIGINT)):
        yield
        return
    received: list[int] = []
    handler = signal.signal(signal.SIGINT, lambda number, _: received.append(number))
    try:
        yield
    finally:
        signal.signal(signal.SIGINT, handler)
        if received:
            signal.raise_signal(signal.SIGINT)


def restore_termination() -> None:
    """Lets SIGTERM and SIGHUP end a forked process, which has inherited the handler."""
    for number in TERMINATION_SIGNALS:
        if callable(signal.getsignal(number)):
            signal.signal(number, signal.SIG_DFL)


@contextmanager
def ignoring_closed_output() -> Iterator[None]:
    """Ends the block without an error if it cannot print, and discards the text that is still buffered."""
    try:
        yield
    except OSError:
        for stream in (sys.stdout, sys.stderr):
            try:
                stream.flush()
            except OSError:  # Python would try again at its exit, and then change the exit code to 120.
                with suppress(OSError):
                    discard_output([stream.fileno()])
                    stream.flush()


def discard_output(descriptors: list[int]) -> None:
    """Redirects file descriptors to the null device."""
    null = os.open(os.devnull, os.O_WRONLY)
    for descriptor in descriptors:
        os.dup2(null, descriptor)
    os.close(null)
