"""Strategies that reorder simultaneously ready callbacks, to search for race conditions.

By default callbacks run in the order in which they became ready. `RandomOrder` shuffles them. `PriorityOrder` gives
every task a random priority and runs the highest (PCT): with d priority changes, it finds each race that needs d+1
ordered events with a known probability. `DelayedOrder` delays one wake-up of a process, so trying each wake-up in turn
is an exhaustive search with one delay.

Papers: Burckhardt et al., A randomized scheduler with probabilistic guarantees of finding bugs, ASPLOS 2010; Emmi et
al., Delay-bounded scheduling, POPL 2011.
"""

import asyncio
import inspect
from collections import deque
from collections.abc import Callable
from random import Random
from typing import Protocol

from kubesim.sim.network import LIFE, Life

MOMENTS_MAX = 30_000  # The number of loop iterations in which a priority may change.
TURNS_IN_A_ROW_MAX = 200  # After this many, a task that busy-waits for others is deprioritized.
ROUNDS_HELD_MAX = 10_000  # After this many rounds the wake-up is released, as a task may be busy-waiting for it.


class Order(Protocol):
    """A strategy for ordering ready callbacks."""

    def arrange(self, ready: deque[asyncio.Handle]) -> int:
        """Puts the callbacks in order, in place; returns how many of them run before this is called again."""
        ...


class RandomOrder:
    """Shuffles the ready callbacks."""

    def __init__(self, random: Random) -> None:
        self._random = random

    def arrange(self, ready: deque[asyncio.Handle]) -> int:
        """Shuffles all callbacks and runs them all."""
        self._random.shuffle(ready)
        return len(ready)


class PriorityOrder:
    """Runs the task with the highest priority; at `changes` random moments the running one gets the lowest."""

    def __init__(self, random: Random, changes: int = 2) -> None:
        self._random = random
        self._priorities: dict[object, float] = {}
        self._moments = {int(MOMENTS_MAX ** random.random()) for _ in range(changes)}  # Log-uniform.
        self._turn = 0
        self._lowest = 0.0
        self._running: object = None
        self._in_a_row = 0

    def arrange(self, ready: deque[asyncio.Handle]) -> int:
        """Runs one callback: the first one of the task with the highest priority."""
        self._turn += 1
        index, task = self._highest(ready)
        if task is not None:
            self._in_a_row = self._in_a_row + 1 if task is self._running else 0
            self._running = task
            if self._turn in self._moments or self._in_a_row > TURNS_IN_A_ROW_MAX:
                self._lowest -= 1
                self._priorities[task] = self._lowest
                self._in_a_row = 0
                index, _ = self._highest(ready)
        if index:
            handle = ready[index]
            del ready[index]
            ready.appendleft(handle)
        return 1

    def _highest(self, ready: deque[asyncio.Handle]) -> tuple[int, object]:
        """Position and task of the callback to run next; callbacks without a task go before all tasks."""
        best = 0
        chosen = None
        highest = float("-inf")
        for index, handle in enumerate(ready):
            task = getattr(handle._callback, "__self__", None)  # type: ignore[attr-defined]
            if not isinstance(task, asyncio.Task):
                return index, None
            priority = self._priorities.get(task)
            if priority is None:
                priority = self._priorities[task] = self._random.random()
            if priority > highest:
                best = index
                chosen = task
                highest = priority
        return best, chosen


class DelayedOrder:
    """Delays wake-up `number` of a process until nothing else is ready. `turns` counts its wake-ups.

    `life` returns the current run of that process, or None if it is not running.
    """

    def __init__(self, number: int = 0) -> None:
        self.turns = 0
        self.life: Callable[[], Life | None] = lambda: None
        self._number = number
        self._held: asyncio.Handle | None = None
        self._rounds = 0  # How many rounds the wake-up has been delayed.

    def arrange(self, ready: deque[asyncio.Handle]) -> int:
        """Runs all callbacks except the delayed one."""
        life = self.life()
        if life is not None:
            for handle in tuple(ready):  # A thread may add to it meanwhile.
                if handle is not self._held and handle._context.get(LIFE) is life:  # type: ignore[attr-defined]
                    self.turns += 1
                    if self.turns == self._number and not is_first_step(handle):
                        self._held = handle
        if self._held is None:
            return len(ready)
        held = self._held
        self._rounds += 1
        if held not in ready or self._rounds > ROUNDS_HELD_MAX:
            self._held = None
            return len(ready)
        ready.remove(held)
        ready.append(held)
        return len(ready) - 1


def is_first_step(handle: asyncio.Handle) -> bool:
    """Whether this callback starts a task. Programs rely on asyncio starting tasks in creation order."""
    task = getattr(handle._callback, "__self__", None)  # type: ignore[attr-defined]
    program = task.get_coro() if isinstance(task, asyncio.Task) else None
    return inspect.iscoroutine(program) and inspect.getcoroutinestate(program) == inspect.CORO_CREATED
