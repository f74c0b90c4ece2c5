"""Finds the line of a test that lacks an `await`.

The coroutines of a test's cluster are noted when they are created, so they are found even if the test keeps them. For
any other coroutine, such as a helper of the test, Python's warning is enough if it names the line of the call.
"""

import asyncio
import inspect
import linecache
import re
import warnings
from collections.abc import Callable, Coroutine, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from functools import cache, wraps
from types import FrameType
from typing import Any, NamedTuple

from kubesim.testing.test_run.places import place

NEVER_AWAITED = re.compile(r"coroutine '(?:.*\.)?(\w+)' was never awaited")
OTHER_MODULES = r"(?!(kubesim|asyncio)\.)"
FORWARDING = "kubesim.testing.properties.counterexamples.reading"  # It calls the client for the test.


class Call(NamedTuple):
    """A coroutine, with the line and the task that created it."""

    coroutine: Coroutine[Any, Any, Any]
    file: str
    line: int
    task: asyncio.Task[Any] | None


class Awaits:
    """The calls of one test that have to be awaited."""

    def __init__(self) -> None:
        self._calls: list[Call] = []
        self._mistakes: list[str] = []

    def note(self, coroutine: Coroutine[Any, Any, Any], caller: FrameType) -> None:
        """Notes a new coroutine."""
        while self._calls and not _is_unstarted(self._calls[-1]):
            self._calls.pop()
        self._calls.append(Call(coroutine, caller.f_code.co_filename, caller.f_lineno, calling_task()))

    def mistake(self) -> str:
        """The message for the first missing `await`, or "". Call it when the test has ended or failed."""
        for call in self._calls:
            if _is_unstarted(call) and not is_background_task(call.task):
                call.coroutine.close()
                self._mistakes.append(_describe(call.file, call.line))
        return next(iter(self._mistakes), "")

    @contextmanager
    def catching_warnings(self) -> Iterator[None]:
        """Also finds the other coroutines that are dropped in the block, whatever the warning filters are."""
        with warnings.catch_warnings():
            warnings.filterwarnings("always", NEVER_AWAITED.pattern, RuntimeWarning, OTHER_MODULES)
            show = warnings.showwarning

            def note_or_show(
                message: Warning | str, category: type[Warning], filename: str, lineno: int, *rest: Any, **named: Any
            ) -> None:
                if _is_dropped_at(str(message), filename, lineno):
                    self._mistakes.append(_describe(filename, lineno))
                else:
                    show(message, category, filename, lineno, *rest, **named)

            warnings.showwarning = note_or_show
            yield


AWAITS: ContextVar[Awaits | None] = ContextVar("kubesim_awaits", default=None)


def must_be_awaited[**Arguments, Result](
    function: Callable[Arguments, Coroutine[Any, Any, Result]],
) -> Callable[Arguments, Coroutine[Any, Any, Result]]:
    """Makes a test fail if it calls `function` without awaiting the result."""

    @wraps(function)
    def call(*arguments: Arguments.args, **named: Arguments.kwargs) -> Coroutine[Any, Any, Result]:
        coroutine = function(*arguments, **named)
        if (awaits := AWAITS.get()) is not None and (caller := _outside_caller()) is not None:
            awaits.note(coroutine, caller)
        return coroutine

    inspect.markcoroutinefunction(call)
    return call


def track_awaits[Tracked](instance: Tracked) -> Tracked:
    """Applies `must_be_awaited` to the public async methods of one object. Others of its class do not pay for that."""
    instance.__class__ = _tracking_class(instance.__class__)  # type: ignore[arg-type]
    return instance


def calling_task() -> asyncio.Task[Any] | None:
    """The current task; None in a synchronous test."""
    try:
        return asyncio.current_task()
    except RuntimeError:
        return None


def is_background_task(task: asyncio.Task[Any] | None) -> bool:
    """Whether a task still runs beside the test, like the loop of a fixture."""
    return task is not None and not task.done() and task is not calling_task()


@cache
def _tracking_class(base: type) -> type:
    def forward(name: str) -> Callable[..., Any]:
        @wraps(getattr(base, name))
        def method(*arguments: Any, **named: Any) -> Any:
            return getattr(base, name)(*arguments, **named)  # A test may patch the class later.

        return must_be_awaited(method)

    names = [name for name, _ in inspect.getmembers(base, inspect.iscoroutinefunction)]
    methods = {name: forward(name) for name in names if name == "__call__" or not name.startswith("_")}
    return type(base.__name__, (base,), {"__module__": base.__module__, **methods})


def _outside_caller() -> FrameType | None:
    """The frame that has called the decorated function, unless it is kubesim's."""
    frame = inspect.currentframe()
    while frame is not None and frame.f_globals.get("__name__") in (__name__, FORWARDING):
        frame = frame.f_back
    return None if frame is None or frame.f_globals.get("__name__", "").startswith("kubesim.") else frame


def _is_unstarted(call: Call) -> bool:
    return inspect.getcoroutinestate(call.coroutine) == inspect.CORO_CREATED


def _is_dropped_at(warning: str, file: str, line: int) -> bool:
    """The garbage collector can issue the warning on any line, even for a coroutine of an earlier test."""
    if (match := NEVER_AWAITED.match(warning)) is None or "site-packages" in file:
        return False
    source = linecache.getline(file, line)
    name = "kubectl" if match[1] == "__call__" else match[1]
    return re.search(rf"\b{name}\(", source) is not None and re.search(r"\bawait\b", source.partition("#")[0]) is None


def _describe(file: str, line: int) -> str:
    source = linecache.getline(file, line).strip()
    return f"{place(file, line)}: a coroutine is never awaited; add `await`" + (f":\n    {source}" if source else "")
