"""Turns SIGTERM and SIGHUP into Ctrl-C, so that a command has one way to clean up."""

from __future__ import annotations

import os
import signal
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from types import FrameType

TERMINATION_SIGNALS = tuple(number for number in signal.Signals if number.name in ("SIGTERM", "SIGHUP"))


@contextmanager
def termination_as_interrupt() -> Iterator[None]:
    """Handles the first SIGTERM or SIGHUP like Ctrl-C. A signal that is ignored, as under `nohup`, stays ignored.

    Later ones have no effect: `timeout` and a closing terminal send two, and the second would abort the cleanup.
    """
    terminals = [descriptor for descriptor in (1, 2) if os.isatty(descriptor)]
    is_interrupted = False

    def interrupt(number: int, _: FrameType | None) -> None:
        nonlocal is_interrupted
        if number != signal.SIGTERM:  # Every write to a closed terminal fails.
            discard_output(terminals)
        if is_interrupted:
            return
        is_interrupted = True
        if not callable(signal.getsignal(signal.SIGINT)):  # A shell ignores SIGINT for a background command.
            raise KeyboardInterrupt
        signal.raise_signal(signal.SIGINT)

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


def restore_termination() -> None:
    """Lets SIGTERM and SIGHUP end a forked process, which has inherited the handler."""
    for number in TERMINATION_SIGNALS:
        if callable(signal.getsignal(number)):
            signal.signal(number, signal.SIG_DFL)


def discard_output(descriptors: list[int]) -> None:
    """Redirects file descriptors to the null device."""
    null = os.open(os.devnull, os.O_WRONLY)
    for descriptor in descriptors:
        os.dup2(null, descriptor)
    os.close(null)
