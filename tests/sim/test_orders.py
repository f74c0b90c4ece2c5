"""Alternative orders for callbacks that are ready at the same time. Each order is valid and reproducible."""

import asyncio
from contextvars import copy_context
from functools import partial
from random import Random

import pytest

from kubesim.sim import run
from kubesim.sim.network import LIFE, Life
from kubesim.sim.orders import DelayedOrder, PriorityOrder


async def take_turns(told: list[str], life: Life | None = None) -> None:
    """Three tasks that say their name three times; the second one belongs to a process."""

    async def say(name: str) -> None:
        for _ in range(3):
            told.append(name)
            await asyncio.sleep(0)

    tasks = []
    for name in "abc":
        token = LIFE.set(life if name == "b" else None)
        tasks.append(asyncio.create_task(say(name)))
        LIFE.reset(token)
    for task in tasks:
        await task


def test_the_task_with_the_highest_priority_runs_until_it_waits() -> None:
    found = set()
    for seed in range(20):
        told: list[str] = []
        run(partial(take_turns, told), order=PriorityOrder(Random(seed), changes=0))
        again: list[str] = []
        run(partial(take_turns, again), order=PriorityOrder(Random(seed), changes=0))
        assert told == again
        found.add("".join(told))
    assert found == {"aaabbbccc", "aaacccbbb", "bbbaaaccc", "bbbcccaaa", "cccaaabbb", "cccbbbaaa"}


@pytest.mark.parametrize(
    ("number", "wanted"), [(0, "abcabcabc"), (1, "abcabcabc"), (2, "abcacacbb"), (3, "abcabcacb"), (4, "abcabcabc")]
)
def test_a_wake_up_is_held_back_until_nothing_else_is_ready(number: int, wanted: str) -> None:
    order, told, life = DelayedOrder(number), [], Life()  # type: ignore[var-annotated]
    order.life = lambda: life
    run(partial(take_turns, told, life), order=order)
    assert "".join(told) == wanted


def test_tasks_start_in_order_of_creation() -> None:
    """asyncio guarantees this and programs rely on it, so the first step of a task is never delayed."""
    for number in range(1, 5):
        order, told, life = DelayedOrder(number), [], Life()  # type: ignore[var-annotated]
        order.life = lambda life=life: life  # type: ignore[misc]

        async def main(told: list[str] = told, life: Life = life) -> None:
            async def begin(name: str) -> None:
                told.append(name)

            token = LIFE.set(life)
            tasks = [asyncio.create_task(begin(name)) for name in "abc"]
            LIFE.reset(token)
            for task in tasks:
                await task

        run(main, order=order)
        assert told == ["a", "b", "c"]


def test_a_polling_task_does_not_starve_other_tasks() -> None:
    async def main() -> None:
        done: list[int] = []

        async def poll() -> None:
            while not done:  # noqa: ASYNC110 - this is the point
                await asyncio.sleep(0)

        polling = asyncio.create_task(poll())
        other = asyncio.create_task(asyncio.sleep(0))
        other.add_done_callback(lambda _: done.append(1))
        await polling

    for seed in range(5):
        run(main, order=PriorityOrder(Random(seed)))


def test_a_delayed_wake_up_eventually_runs_while_another_task_polls() -> None:
    """While a task polls, something is always ready, so a delay needs a limit."""
    life = Life()  # type: ignore[var-annotated]

    async def main() -> None:
        done: list[int] = []

        async def work() -> None:
            await asyncio.sleep(0)
            done.append(1)

        LIFE.set(life)
        working = asyncio.create_task(work())
        LIFE.set(None)
        while not done:  # noqa: ASYNC110 - this is the point
            await asyncio.sleep(0)
        await working

    order = DelayedOrder(2)
    order.life = lambda: life
    run(main, order=order)


def test_a_callback_that_is_still_delayed_runs_before_the_loop_closes():
    order = DelayedOrder(1)
    life = object()
    order.life = lambda: life
    calls = []

    async def main():
        context = copy_context()
        context.run(LIFE.set, life)
        asyncio.get_running_loop().call_soon(calls.append, "delayed", context=context)
        await asyncio.sleep(0)
        calls.append("main")

    run(main, order=order)
    assert calls == ["main", "delayed"]
