"""Tests of kubesim.controllers.node_lifecycle.rate_limited_queue."""

import asyncio

from kubesim.controllers.node_lifecycle.rate_limited_queue import RateLimitedQueue
from kubesim.sim import Simulation


class Log:
    """Remembers when which name was worked on."""

    def __init__(self, sim: Simulation, *, succeeds: bool = True) -> None:
        self.sim = sim
        self.succeeds = succeeds
        self.done: list[tuple[float, str]] = []

    async def try_process(self, name: str) -> bool:
        self.done.append((self.sim.clock.now(), name))
        return self.succeeds


async def poll(queue: RateLimitedQueue, log: Log, seconds: float) -> None:
    """Looks every 100 ms, as the controller does."""
    for _ in range(round(seconds * 10)):
        await queue.try_process(log.try_process)
        await asyncio.sleep(0.1)


async def test_the_first_node_is_tainted_at_once_and_one_every_ten_seconds_after_it() -> None:
    sim = Simulation()
    queue, log = RateLimitedQueue(sim.clock, 0.1), Log(sim)
    for name in ("a", "b", "c"):
        queue.add(name)
    await poll(queue, log, 25)
    assert [(round(time, 1), name) for time, name in log.done] == [(0.0, "a"), (10.0, "b"), (20.0, "c")]
    assert len(queue) == 0


async def test_a_processed_node_is_queued_again_only_after_it_was_removed() -> None:
    """The queue remembers processed nodes, so every periodic check can safely add a node again."""
    sim = Simulation()
    queue, log = RateLimitedQueue(sim.clock, 100.0), Log(sim)
    assert queue.add("a")
    await poll(queue, log, 1)
    assert not queue.add("a")
    assert not queue.remove("a")  # It was not waiting any more.
    assert queue.add("a")
    await poll(queue, log, 1)
    assert [name for _, name in log.done] == ["a", "a"]


async def test_a_removed_node_is_not_tainted_even_if_it_was_next() -> None:
    sim = Simulation()
    queue, log = RateLimitedQueue(sim.clock, 0.1), Log(sim)
    queue.add("a")
    queue.add("b")
    assert queue.remove("a")
    await poll(queue, log, 1)
    assert [name for _, name in log.done] == ["b"]


async def test_a_failed_node_is_retried_with_the_next_token() -> None:
    sim = Simulation()
    queue, log = RateLimitedQueue(sim.clock, 1.0), Log(sim, succeeds=False)
    queue.add("a")
    await poll(queue, log, 2.5)
    assert len(log.done) >= 2
    assert len(queue) == 1


async def test_a_rate_of_zero_stops_the_queue_and_a_new_rate_starts_with_an_empty_bucket() -> None:
    sim = Simulation()
    queue, log = RateLimitedQueue(sim.clock, 0.1), Log(sim)
    queue.add("a")
    queue.set_rate(0.0)
    await poll(queue, log, 30)
    assert log.done == []
    queue.set_rate(0.1)
    await poll(queue, log, 12)
    assert [round(time, 1) for time, _ in log.done] == [40.0]
