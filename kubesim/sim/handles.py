"""Faster versions of asyncio's callback handles.

A run creates millions of handles. asyncio's constructors query the loop's debug mode, which costs more than the rest
of the constructor.
"""

import asyncio
from collections.abc import Callable, Sequence
from contextvars import Context, copy_context
from typing import Any


def _noop() -> None:
    """Replaces the callback of a cancelled timer, so that the old one can be freed."""


class FastHandle(asyncio.Handle):
    """The handle of a ready callback."""

    __slots__ = ()

    def __init__(
        self, callback: Callable[..., object], args: Sequence[Any], loop: Any, context: Context | None
    ) -> None:
        self._context = copy_context() if context is None else context
        self._loop = loop
        self._callback = callback
        self._args = args
        self._cancelled = False
        self._repr = None
        self._source_traceback = None


class FastTimerHandle(asyncio.TimerHandle):
    """The handle of a timer."""

    __slots__ = ()

    def __init__(
        self, when: float, callback: Callable[..., object], args: Sequence[Any], loop: Any,
        context: Context | None,
    ) -> None:  # fmt: skip
        self._context = copy_context() if context is None else context
        self._loop = loop
        self._callback = callback
        self._args = args
        self._cancelled = False
        self._repr = None
        self._source_traceback = None
        self._when = when
        self._scheduled = True

    def cancel(self) -> None:
        """Cancels the timer. This is a hot path: every `asyncio.sleep` calls it when it ends."""
        if not self._cancelled:
            self._cancelled = True
            self._callback = _noop
            self._args = ()
            if self._scheduled:
                self._loop._timer_cancelled_count += 1
