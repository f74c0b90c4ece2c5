"""A fast path for streams: delivers batches to a callback instead of waking a task.

Awaiting each batch costs a future, a wake-up and the resumption of a coroutine stack, for every event and watcher.
Instead the task waits once, and a callback processes each batch. The callback runs in the task's context, in the same
loop iteration in which the task would have woken up.
"""

from collections.abc import Callable
from contextvars import copy_context

from kubesim.sim.loop import SimLoop


class Handover:
    """Calls `take` after every `wake`, until it returns False or raises, or the waiting task is cancelled."""

    __slots__ = ("_context", "_is_due", "_loop", "_take", "_waiter")

    def __init__(self, loop: SimLoop, take: Callable[[], bool]) -> None:
        self._loop = loop
        self._take = take
        self._context = copy_context()
        self._waiter = loop.create_future()
        self._is_due = False

    async def wait(self) -> None:
        """Waits until `take` returns False or `end` is called. Raises any exception from `take`."""
        await self._waiter

    def wake(self) -> None:
        """Called when a batch has arrived."""
        if not self._is_due:
            self._is_due = True
            self._loop.call_soon(self._run, context=self._context)

    def end(self) -> None:
        """Ends the handover."""
        if not self._waiter.done():
            self._waiter.set_result(None)

    def _run(self) -> None:
        self._is_due = False
        if self._waiter.done():
            return
        try:
            should_continue = self._take()
        except Exception as error:  # Re-raised in the waiting task.
            self._waiter.set_exception(error)
        else:
            if not should_continue:
                self.end()
