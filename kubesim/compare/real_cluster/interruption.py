"""How a run on a real cluster is interrupted. `kubesim replay`, `kubesim compare` and pytest all use this.

The first Ctrl-C, SIGTERM or SIGHUP stops the run and lets its cleanup finish. Only a further Ctrl-C aborts the cleanup.
"""

import asyncio
import signal
from collections.abc import Callable, Coroutine, Iterator
from contextlib import contextmanager
from typing import Any

from kubesim.compare.real_cluster.errors import RealClusterError
from kubesim.sim import Simulation
from kubesim.sim.clock import wall_seconds
from kubesim.sim.real_time import run_in_wall_time
from kubesim.sim.tasks import wait_until_done
from kubesim.system.interrupts import ignoring_closed_output, on_termination

Tell = Callable[[str], None]
DUPLICATE_SECONDS = 0.25  # `timeout` and other wrappers forward a Ctrl-C that this process has also received itself.
CLEANING_UP = "interrupted: cleaning up; press Ctrl-C again to stop at once"

_uninterrupted: list[asyncio.Task[Any]] = []  # Signals belong to the process, and so do these lists.
_pending: list[PendingCleanup] = []


class InterruptedRunError(Exception):
    """The user stopped the run."""


class PendingCleanup:
    """The cleanup that a run owes its cluster. A second Ctrl-C aborts it even before it has started."""

    def __init__(self) -> None:
        self.is_aborted = False
        _pending.append(self)

    def close(self) -> None:
        """The cleanup has ended, or was skipped."""
        _pending.remove(self)


class Interruption:
    """Calls `stop` on the loop at the first signal."""

    def __init__(self, loop: asyncio.AbstractEventLoop, stop: Callable[[], object], tell: Tell) -> None:
        self._loop = loop
        self._stop = stop
        self._tell = never_failing(tell)
        self._began_at: float | None = None

    @property
    def has_begun(self) -> bool:
        """Whether a signal has arrived."""
        return self._began_at is not None

    @contextmanager
    def handling_signals(self) -> Iterator[None]:
        """The handler of Ctrl-C stays until the loop is closed."""
        self._loop.add_signal_handler(signal.SIGINT, self._on_ctrl_c)
        with on_termination(self._begin):
            yield

    def _on_ctrl_c(self) -> None:
        if self._began_at is None:
            self._begin()
        elif wall_seconds() - self._began_at >= DUPLICATE_SECONDS:
            for cleanup in _pending:
                cleanup.is_aborted = True
            for task in tuple(_uninterrupted):
                task.cancel()

    def _begin(self) -> None:
        """A signal handler calls this, possibly while the loop is stopped."""
        if self._began_at is None:
            self._began_at = wall_seconds()
            self._loop.call_soon_threadsafe(self._stop)
            if _pending or _uninterrupted:
                self._loop.call_soon_threadsafe(self._tell, CLEANING_UP)


def run_until_interrupted[Result](main: Callable[[Simulation], Coroutine[Any, Any, Result]], tell: Tell) -> Result:
    """Runs in real time. Raises InterruptedRunError after a signal, when the cleanup has ended."""

    async def begin(sim: Simulation) -> Result:
        task = asyncio.current_task()
        assert task is not None
        interruption = Interruption(sim.loop, task.cancel, tell)
        with interruption.handling_signals():
            try:
                result = await main(sim)
            except asyncio.CancelledError, OSError, RealClusterError:  # Ctrl-C also closes the pipe to `tee`.
                if not interruption.has_begun:
                    raise
        if interruption.has_begun:
            raise InterruptedRunError
        return result

    return run_in_wall_time(begin)


async def run_uninterrupted[Result](work: Coroutine[Any, Any, Result]) -> Result:
    """Runs a part of the cleanup; see `wait_uninterrupted`."""
    task = asyncio.ensure_future(work)
    await wait_uninterrupted(task)
    return task.result()


async def wait_uninterrupted(task: asyncio.Task[Any]) -> None:
    """Waits for a task that only a second Ctrl-C may cancel. A cancellation of the caller is raised afterwards."""
    cancellation: asyncio.CancelledError | None = None
    _uninterrupted.append(task)
    try:
        while not task.done():
            try:
                await wait_until_done(task)
            except asyncio.CancelledError as error:
                cancellation = error
    finally:
        _uninterrupted.remove(task)
    if not task.cancelled():
        task.exception()  # Otherwise asyncio reports an error that the caller has no use for.
    if cancellation is not None:
        raise cancellation


def never_failing(tell: Tell) -> Tell:
    """A closed pipe or terminal must not stop the action that a message announces."""

    def tell_if_possible(text: str) -> None:
        with ignoring_closed_output():
            tell(text)

    return tell_if_possible
