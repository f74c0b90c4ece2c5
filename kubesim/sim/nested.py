"""Runs a second simulation on a separate loop without blocking the loop that waits for it.

The nested loop is on virtual time and runs a few hundred callbacks at a time. It needs no thread, so it also works in a
browser. The two simulations share no timers, so neither changes the order of events in the other.
"""

import asyncio
import math
from collections.abc import Callable, Coroutine
from contextvars import Context
from typing import Any

from kubesim.sim.loop import SimLoop

CALLBACKS_PER_SLICE = 200


async def run_nested[Result](main: Callable[[], Coroutine[Any, Any, Result]], *, start_ns: int = 0) -> Result:
    """Returns the result of `main()`, run on a new loop whose time begins at `start_ns`.

    Like `kubesim.sim.run`, it raises the first error of a background task or a callback.
    """
    outer = asyncio.get_running_loop()
    assert isinstance(outer, SimLoop), "a simulation is nested in another one"
    return await NestedRun(outer, main, start_ns).result


class SlicedLoop(SimLoop):
    """A loop that stops after a fixed number of callbacks."""

    _callbacks_left = math.inf

    def run_slice(self) -> None:
        """Runs the next callbacks."""
        self._callbacks_left = CALLBACKS_PER_SLICE
        try:
            self.run_forever()
        finally:
            self._callbacks_left = math.inf

    def end_slice(self) -> None:
        """Ends the current slice early, if there is one."""
        if self._callbacks_left < math.inf:
            self.stop()

    def _run_round(self) -> None:
        self._callbacks_left -= len(self._ready)
        super()._run_round()
        if self._callbacks_left <= 0:
            self.stop()


class NestedRun[Result]:
    """Drives the nested loop from callbacks of the outer one: asyncio runs no task inside another task."""

    def __init__(self, outer: SimLoop, main: Callable[[], Coroutine[Any, Any, Result]], start_ns: int) -> None:
        self.result: asyncio.Future[Result] = outer.create_future()
        self._outer = outer
        self._loop = SlicedLoop()
        self._loop.now_ns = start_ns
        self._loop.set_exception_handler(self._handle_exception)
        self._errors: list[BaseException] = []
        self._main = self._loop.create_task(main(), name="nested", context=Context())
        self._main.add_done_callback(lambda _: self._loop.end_slice())
        outer.call_in_background(self._run_slice)

    def _run_slice(self) -> None:
        running = asyncio._get_running_loop()
        asyncio._set_running_loop(None)
        try:
            if not self.result.cancelled():
                self._loop.run_slice()
        except Exception as error:  # A deadlock or a livelock.
            self._errors.append(error)
        finally:
            is_over = self._main.done() or self.result.cancelled() or bool(self._errors)
            if is_over:
                self._close()
            asyncio._set_running_loop(running)
        if is_over:
            self._report()
        else:
            self._outer.call_in_background(self._run_slice)

    def _close(self) -> None:
        with asyncio.Runner(loop_factory=lambda: self._loop):  # On exit it cancels the remaining tasks.
            self._loop.set_exception_handler(lambda *_: None)

    def _report(self) -> None:
        if self.result.cancelled():
            return
        error = self._errors[0] if self._errors else self._main.exception()
        if error is None:
            self.result.set_result(self._main.result())
        else:
            self.result.set_exception(error)

    def _handle_exception(self, _: asyncio.AbstractEventLoop, context: dict[str, Any]) -> None:
        error = context.get("exception") or RuntimeError(context["message"])
        if not isinstance(error, asyncio.CancelledError):
            self._errors.append(error)
