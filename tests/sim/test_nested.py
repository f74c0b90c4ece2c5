"""A nested simulation runs in slices and does not affect the loop that waits for it."""

import asyncio
from itertools import count

import pytest

from kubesim.sim.errors import DeadlockError
from kubesim.sim.nested import CALLBACKS_PER_SLICE, run_nested
from kubesim.sim.turns import TurnLoop


async def test_the_outer_loop_runs_between_slices_and_its_time_stands_still() -> None:
    steps = []

    async def take_steps() -> float:
        for step in range(2000):
            steps.append(step)
            await asyncio.sleep(1)
        return asyncio.get_running_loop().time()

    nested = asyncio.create_task(run_nested(take_steps, start_ns=5 * 10**9))
    while not nested.done():
        before = len(steps)
        await asyncio.sleep(0)
        assert len(steps) - before <= CALLBACKS_PER_SLICE
    assert (nested.result(), asyncio.get_running_loop().time()) == (2005, 0)


async def test_errors_reach_the_caller() -> None:
    async def fail_in_a_callback() -> None:
        asyncio.get_running_loop().call_soon(divmod, 1, 0)
        await asyncio.sleep(1)

    with pytest.raises(ZeroDivisionError):
        await run_nested(fail_in_a_callback)
    with pytest.raises(DeadlockError):
        await run_nested(asyncio.Event().wait)


async def test_cancelling_the_caller_ends_the_nested_tasks() -> None:
    ended = []

    async def forever() -> None:
        try:
            for _ in count():
                await asyncio.sleep(1)
        finally:
            ended.append(True)

    nested = asyncio.create_task(run_nested(forever))
    for _ in range(5):
        await asyncio.sleep(0)
    nested.cancel()
    await asyncio.sleep(1)
    assert ended == [True]


def test_a_browser_runs_it_between_turns_even_while_paused_and_a_replay_skips_it() -> None:
    loop = TurnLoop()
    loop.pause()
    nested = loop.create_task(run_nested(lambda: asyncio.sleep(60, "done")))
    loop.run_to(0)
    assert not nested.done()
    while loop.turn(1) == 0:
        pass
    assert (nested.result(), loop.now_ns) == ("done", 0)
    loop.close()
