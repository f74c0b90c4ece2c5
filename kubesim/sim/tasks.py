"""A deterministic replacement for `asyncio.TaskGroup`.

asyncio keeps tasks in a set, so the order in which a group cancels them depends on memory addresses.
"""

import asyncio
from collections.abc import Coroutine, Generator
from traceback import walk_tb
from types import TracebackType, coroutine
from typing import Any, NamedTuple, Self

from kubesim.sim.network import LIFE


class Origin(NamedTuple):
    """The task in which an error was raised. The error's traceback later also has the frames that raise it again."""

    process: str = ""
    modules: tuple[str, ...] = ()  # Those of the task's frames.


def origin_of(error: BaseException) -> Origin:
    """Empty unless the error has ended a task of a simulated process."""
    origin: Origin = vars(error).get("kubesim_origin", Origin())
    return origin


@coroutine
def next_turn() -> Generator[None]:
    """Yields to all other ready tasks, like `asyncio.sleep(0)` but three times faster."""
    yield


async def wait_until_done(task: asyncio.Task[Any]) -> None:
    """Unlike `await task`, this does not raise the task's exception, and cancelling it does not cancel the task."""
    await asyncio.wait((task,))


def settle(future: asyncio.Future[None]) -> None:
    """Wakes the task that awaits `future`, unless it was cancelled."""
    if not future.done():
        future.set_result(None)


class Tasks:
    """A group of named background tasks, which are cancelled in creation order when the `async with` block ends.

    An exception in a task goes to the loop's exception handler immediately, and `kubesim.sim.run` raises it.

    Tasks belong to the simulated process that created or entered the group, regardless of which process spawns them.
    So a task that is spawned from a crashed kubelet's timer, in its successor's group, can still send messages, and an
    observer's task outlives the process that woke it. Only in a group that was created outside of any process, and
    not entered, does a task belong to the process that spawns it.
    """

    def __init__(self, name: str) -> None:
        self.name = name
        self._life = LIFE.get()
        self._inherits_life = self._life is None
        self._tasks: dict[asyncio.Task[Any], None] = {}  # A dict keeps the order of insertion.

    def spawn(self, work: Coroutine[Any, Any, Any], name: str) -> asyncio.Task[Any]:
        """Starts `work` as a task called `GROUP/name`."""
        create = asyncio.get_running_loop().create_task
        if self._inherits_life or LIFE.get() is self._life:
            task = create(work, name=f"{self.name}/{name}")
        else:
            with LIFE.set(self._life):
                task = create(work, name=f"{self.name}/{name}")
        self._tasks[task] = None
        task.add_done_callback(self._on_task_done)
        return task

    def cancel(self) -> None:
        """Cancels all tasks in creation order, without waiting for them."""
        for task in list(self._tasks):
            task.cancel()

    async def stop(self) -> None:
        """Cancels all tasks and waits until each has ended."""
        self.cancel()
        while self._tasks:
            task = next(iter(self._tasks))
            await wait_until_done(task)
            self._tasks.pop(task, None)

    def __len__(self) -> int:
        return len(self._tasks)

    async def __aenter__(self) -> Self:
        self._life = LIFE.get()
        self._inherits_life = False
        return self

    async def __aexit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        await self.stop()

    def _on_task_done(self, task: asyncio.Task[Any]) -> None:
        self._tasks.pop(task, None)
        if not task.cancelled() and (error := task.exception()) is not None:
            if (life := LIFE.get() if self._inherits_life else self._life) is not None:
                modules = tuple(frame.f_globals.get("__name__", "") for frame, _ in walk_tb(error.__traceback__))
                vars(error).setdefault("kubesim_origin", Origin(life.process, modules))
            message = f"task {task.get_name()} failed"
            task.get_loop().call_exception_handler({"message": message, "exception": error, "task": task})
