"""Delivering items with one callback instead of waking a task for each."""

import asyncio

import pytest

from kubesim.sim import CAUSES, Handover, Simulation


async def test_items_that_arrive_in_one_turn_are_delivered_together_in_the_next(sim: Simulation) -> None:
    arrived: list[int] = []
    taken: list[tuple[list[int], tuple[object, ...]]] = []

    def take() -> bool:
        taken.append((list(arrived), CAUSES.get()))
        arrived.clear()
        return len(taken) < 2

    CAUSES.set(("the task",))
    handover = Handover(sim.loop, take)
    CAUSES.set(("somebody else",))
    for number in (1, 2, 3):
        arrived.append(number)
        handover.wake()
    waiting = asyncio.create_task(handover.wait())
    await asyncio.sleep(0)
    assert taken == [([1, 2, 3], ("the task",))]
    handover.wake()
    await waiting
    assert len(taken) == 2


async def test_a_callback_error_is_raised_in_the_waiting_task(sim: Simulation) -> None:
    def take() -> bool:
        raise ValueError("bad event")

    handover = Handover(sim.loop, take)
    handover.wake()
    with pytest.raises(ValueError, match="bad event"):
        await handover.wait()


async def test_nothing_is_delivered_to_a_cancelled_task(sim: Simulation) -> None:
    taken: list[int] = []

    def take() -> bool:
        taken.append(1)
        return True

    handover = Handover(sim.loop, take)
    waiting = asyncio.create_task(handover.wait())
    await asyncio.sleep(0)
    handover.wake()
    waiting.cancel()
    with pytest.raises(asyncio.CancelledError):
        await waiting
    assert taken == []


async def test_the_end_of_an_instant_comes_after_all_its_callbacks_and_timers(sim: Simulation) -> None:
    told: list[str] = []
    sim.loop.call_at_end_of_instant(told.append, "end")
    sim.loop.call_at_ns(sim.loop.now_ns, lambda: sim.loop.call_soon(told.append, "what a timer set off"))
    sim.loop.call_soon(lambda: sim.loop.call_soon(told.append, "second turn"))
    began_ns = sim.loop.now_ns
    sim.loop.call_later(1, told.append, "later")
    await asyncio.sleep(2)
    assert told == ["second turn", "what a timer set off", "end", "later"]
    assert sim.loop.now_ns == began_ns + 2_000_000_000
