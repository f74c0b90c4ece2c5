"""The queue between informers and workers."""

import asyncio

import pytest

from kubesim.client import ShutDownError, WorkQueue
from kubesim.sim import CAUSES, Cause, Simulation, because


async def get_now(queue: WorkQueue[str]) -> str | None:
    """The next key if there is one at this instant."""
    return await queue.get() if len(queue) else None


async def test_a_key_is_in_the_queue_at_most_once(sim: Simulation) -> None:
    queue: WorkQueue[str] = WorkQueue(sim, "test")
    for key in ("a", "b", "a", "a"):
        queue.add(key)
    assert [await queue.get(), await queue.get()] == ["a", "b"]
    assert len(queue) == 0


async def test_a_key_added_during_processing_is_requeued_when_it_is_done(sim: Simulation) -> None:
    queue: WorkQueue[str] = WorkQueue(sim, "test")
    queue.add("a")
    assert await queue.get() == "a"
    queue.add("a")
    queue.add("a")
    assert len(queue) == 0
    queue.done("a")
    assert await queue.get() == "a"
    queue.done("a")
    assert len(queue) == 0


async def test_a_worker_waits_for_a_key(sim: Simulation) -> None:
    queue: WorkQueue[str] = WorkQueue(sim, "test")
    sim.loop.call_later(5, queue.add, "a")
    assert await queue.get() == "a"
    assert sim.clock.now() == 5


async def test_of_several_delays_the_earliest_wins(sim: Simulation) -> None:
    queue: WorkQueue[str] = WorkQueue(sim, "test")
    queue.add_after("a", 10)
    queue.add_after("a", 3)
    queue.add_after("a", 7)
    assert await queue.get() == "a"
    assert sim.clock.now_ns() == 3_000_000_000
    queue.done("a")
    await asyncio.sleep(60)
    assert len(queue) == 0  # The later ones are gone, not merely late.


async def test_a_delay_of_zero_adds_at_once(sim: Simulation) -> None:
    queue: WorkQueue[str] = WorkQueue(sim, "test")
    queue.add_after("a", 0)
    queue.add_after("b", -1)
    assert [await queue.get(), await queue.get()] == ["a", "b"]


async def test_a_requeue_without_delay_lets_time_pass(sim: Simulation) -> None:
    """A key that is always requeued at once is eventually limited to ten times a second."""
    queue: WorkQueue[str] = WorkQueue(sim, "test")
    queue.add("a")
    times = []
    for _ in range(201):
        key = await queue.get()
        times.append(sim.clock.now())
        queue.add_after(key, 0)
        queue.done(key)
    assert times[:3] == [0, 0.005, 0.01]
    assert times[-2:] == [9.9, 10]


async def test_a_failed_key_is_retried_after_5_10_and_20_milliseconds(sim: Simulation) -> None:
    queue: WorkQueue[str] = WorkQueue(sim, "test")
    queue.add("a")
    moments = []
    for _ in range(4):
        key = await queue.get()
        moments.append(sim.clock.now_ns() // 1_000_000)
        queue.add_rate_limited(key)
        queue.done(key)
    assert moments == [0, 5, 15, 35]
    assert queue.requeues("a") == 4
    queue.forget("a")
    assert queue.requeues("a") == 0


async def test_a_key_carries_the_causes_since_it_was_last_handed_out(sim: Simulation) -> None:
    queue: WorkQueue[str] = WorkQueue(sim, "test")
    for cause in (3, 5, 3):
        with because(cause):
            queue.add("a")
    with because("timer x"):
        queue.add("b")
    assert (await queue.get(), CAUSES.get()) == ("a", (3, 5))
    with because(9):
        queue.add("a")  # While being worked on.
    assert (await queue.get(), CAUSES.get()) == ("b", ("timer x",))
    queue.done("a")
    assert (await queue.get(), CAUSES.get()) == ("a", (9,))


async def test_a_delayed_key_keeps_its_causes(sim: Simulation) -> None:
    queue: WorkQueue[str] = WorkQueue(sim, "test")
    for cause, delay in ((1, 10.0), (2, 5.0), (3, 8.0)):
        with because(cause):
            queue.add_after("a", delay)
    assert await queue.get() == "a"
    assert (sim.clock.now(), CAUSES.get()) == (5.0, (1, 2, 3))


async def test_at_most_sixteen_causes_are_kept(sim: Simulation) -> None:
    queue: WorkQueue[str] = WorkQueue(sim, "test")
    for revision in range(40):
        with because(revision):
            queue.add("a")
    await queue.get()
    causes: tuple[Cause, ...] = CAUSES.get()
    assert causes == tuple(range(24, 40))


async def test_causes_do_not_leak_from_one_key_to_the_next(sim: Simulation) -> None:
    queue: WorkQueue[str] = WorkQueue(sim, "test")
    with because(1):
        queue.add("a")
    queue.add("b")
    await queue.get()
    await queue.get()
    assert CAUSES.get() == ()


async def test_waiting_workers_receive_keys_in_fifo_order(sim: Simulation) -> None:
    queue: WorkQueue[str] = WorkQueue(sim, "test")
    got: list[tuple[int, str]] = []

    async def work(number: int) -> None:
        got.append((number, await queue.get()))

    workers = [asyncio.create_task(work(number)) for number in range(3)]
    await asyncio.sleep(1)
    for key in "abc":
        queue.add(key)
    for worker in workers:
        await worker
    assert got == [(0, "a"), (1, "b"), (2, "c")]


async def test_a_cancelled_worker_leaves_its_key_to_another(sim: Simulation) -> None:
    queue: WorkQueue[str] = WorkQueue(sim, "test")
    first = asyncio.create_task(queue.get())
    second = asyncio.create_task(queue.get())
    await asyncio.sleep(1)
    queue.add("a")
    first.cancel()  # It was woken, but did not run yet.
    assert await second == "a"
    assert first.cancelled()


async def test_a_worker_cancelled_while_waiting_receives_no_key(sim: Simulation) -> None:
    queue: WorkQueue[str] = WorkQueue(sim, "test")
    first = asyncio.create_task(queue.get())
    second = asyncio.create_task(queue.get())
    await asyncio.sleep(1)
    first.cancel()
    await asyncio.sleep(1)
    queue.add("a")
    assert await second == "a"


async def test_shutting_down_empties_the_queue_and_then_ends_the_workers(sim: Simulation) -> None:
    queue: WorkQueue[str] = WorkQueue(sim, "test")
    queue.add("a")
    queue.add_after("b", 5)
    queue.shut_down()
    queue.add("c")
    queue.add_after("d", 5)
    assert await queue.get() == "a"
    with pytest.raises(ShutDownError):
        await queue.get()
    await asyncio.sleep(10)
    assert await get_now(queue) is None


async def test_shutting_down_wakes_all_waiting_workers(sim: Simulation) -> None:
    queue: WorkQueue[str] = WorkQueue(sim, "test")
    workers = [asyncio.create_task(queue.get()) for _ in range(3)]
    await asyncio.sleep(1)
    queue.shut_down()
    for worker in workers:
        with pytest.raises(ShutDownError):
            await worker


async def test_the_queue_records_metrics_for_adds_retries_and_durations(sim: Simulation) -> None:
    queue = WorkQueue[str](sim, "test")
    queue.add("a")
    queue.add("a")
    await asyncio.sleep(2)
    await queue.get()
    await asyncio.sleep(0.5)
    queue.add_rate_limited("a")
    queue.done("a")
    assert (queue.adds, queue.retries) == (1, 1)
    assert (queue.waits.total_seconds, queue.works.total_seconds) == (2, 0.5)
    assert queue.waits.counts == [0] * 9 + [1, 0], "more than a second, at most ten"


async def test_calling_done_twice_does_not_queue_a_key_twice(sim: Simulation) -> None:
    queue: WorkQueue[str] = WorkQueue(sim, "test")
    queue.add("a")
    queue.add(await queue.get())
    queue.done("a")
    queue.done("a")
    assert [await get_now(queue), await get_now(queue)] == ["a", None]


async def test_every_delayed_add_counts_as_a_retry(sim: Simulation) -> None:
    queue: WorkQueue[str] = WorkQueue(sim, "test")
    queue.add_after("a", 1)
    queue.add_rate_limited("b")
    assert queue.retries == 2
