"""An event loop that its caller runs in turns, as the browser version does."""

import asyncio
import math
from contextlib import closing

from hypothesis import given
from hypothesis import strategies as st

from kubesim.sim import SimLoop, run
from kubesim.sim.blocking_work import off_loop
from kubesim.sim.turns import TurnLoop

SECOND = 10**9


def begin(loop: SimLoop, sleeps: list[list[int]]) -> list[tuple[str, int, int]]:
    heard: list[tuple[str, int, int]] = []

    def note(what: str, number: int) -> None:
        heard.append((what, number, loop.now_ns))

    async def sleeper(number: int) -> None:
        for seconds in sleeps[number]:
            await asyncio.sleep(seconds)
            note("woke", number)
            loop.call_at_end_of_instant(note, "end", number)
            loop.call_later(0, note, "timer", number)

    for number in range(len(sleeps)):
        loop.create_task(sleeper(number))
    return heard


@given(st.lists(st.lists(st.integers(0, 3), max_size=4), max_size=4), st.lists(st.floats(0, 3), max_size=6))
def test_a_run_in_turns_of_any_length_equals_the_virtual_run(sleeps: list[list[int]], turns: list[float]) -> None:
    """This is why a browser session can be replayed from its inputs alone."""
    with closing(SimLoop()) as virtual, closing(TurnLoop()) as loop:
        expected, heard = begin(virtual, sleeps), begin(loop, sleeps)
        virtual.run_until_complete(asyncio.sleep(20))
        loop.pace(1)
        for seconds in turns:
            loop.turn(seconds)
        loop.run_to(20 * SECOND)
    assert heard == expected


def test_a_turn_says_when_the_next_is_due_and_a_paused_clock_only_steps() -> None:
    with closing(TurnLoop()) as loop:
        loop.call_later(100, lambda: None)
        loop.pace(10)
        assert (loop.turn(2), loop.now_ns) == (8, 20 * SECOND)
        loop.pause()
        assert (loop.turn(2), loop.now_ns) == (math.inf, 20 * SECOND)
        loop.step(5 * SECOND)
        assert (loop.turn(0), loop.now_ns) == (math.inf, 25 * SECOND)


def test_blocking_work_needs_no_thread_and_can_run_a_separate_loop() -> None:
    """A browser's worker has only one thread."""
    with closing(TurnLoop()) as loop:
        loop.pace(1)
        task = loop.create_task(off_loop(lambda: run(lambda: asyncio.sleep(60, "done"))))
        loop.turn(0)
        assert (task.result(), loop.now_ns) == ("done", 0)
