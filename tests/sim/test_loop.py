"""The virtual-time event loop. Exercises the CPython internals that the loop relies on."""

import asyncio
import sys
import threading
import time as wall
import weakref

import pytest

from kubesim.sim import DeadlockError, LivelockError, SimLoop, Simulation, run
from kubesim.sim import loop as loop_module
from kubesim.sim.clock import wall_sleep
from kubesim.sim.wall_timers import WallTimers

SECOND = 1_000_000_000


def sim_loop() -> SimLoop:
    loop = asyncio.get_running_loop()
    assert isinstance(loop, SimLoop)
    return loop


# -- virtual ----------------------------------------------------------------------------------------------


async def test_virtual_time_jumps_exactly_to_the_next_timer(sim: Simulation) -> None:
    began = wall.perf_counter()
    await asyncio.sleep(3600)
    assert sim.loop.now_ns == 3600 * SECOND
    await asyncio.sleep(0.000_000_001)
    assert sim.loop.now_ns == 3600 * SECOND + 1
    assert wall.perf_counter() - began < 60


@pytest.mark.virtual_deadline(days=4000)
async def test_a_run_of_years_is_still_exact_to_the_nanosecond(sim: Simulation) -> None:
    """Time is an integer. A float cannot represent a year to the nanosecond."""
    await asyncio.sleep(10 * 365 * 86400)
    before = sim.loop.now_ns
    for _ in range(1000):
        await asyncio.sleep(0.000_000_007)
    assert sim.loop.now_ns - before == 7000


async def test_a_thousand_sleeps_of_a_tenth_of_a_second_do_not_drift(sim: Simulation) -> None:
    for _ in range(1000):
        await asyncio.sleep(0.1)
    assert sim.loop.now_ns == 100 * SECOND


async def test_timers_of_one_instant_fire_in_order_of_creation(sim: Simulation) -> None:
    """Plain asyncio would order ties by the shape of its heap."""
    order: list[int] = []
    numbers = [7, 3, 9, 1, 8, 2, 6, 4, 5, 0] * 20
    for place, _ in enumerate(numbers):
        sim.loop.call_at(5, order.append, place)
    sim.loop.call_later(5, order.append, -1)
    await asyncio.sleep(5)
    assert order == [*range(len(numbers)), -1]


async def test_timers_fire_in_order_of_time(sim: Simulation) -> None:
    order: list[float] = []
    for when in (3, 1, 2, 0.5, 2.5):
        sim.loop.call_at(when, lambda when=when: order.append((when, sim.clock.now())))
    await asyncio.sleep(10)
    assert order == [(when, when) for when in (0.5, 1, 2, 2.5, 3)]


async def test_a_timer_in_the_past_fires_now_and_time_does_not_go_back(sim: Simulation) -> None:
    await asyncio.sleep(10)
    moments: list[int] = []
    sim.loop.call_at(3, lambda: moments.append(sim.loop.now_ns))
    sim.loop.call_later(-1, lambda: moments.append(sim.loop.now_ns))
    await asyncio.sleep(0.001)
    assert moments == [10 * SECOND, 10 * SECOND]


async def test_ready_callbacks_run_before_time_advances(sim: Simulation) -> None:
    order: list[str] = []

    async def chatter() -> None:
        for _ in range(100):
            await asyncio.sleep(0)
        order.append(f"chatter at {sim.clock.now()}")

    task = asyncio.create_task(chatter())
    sim.loop.call_later(0.000_000_001, order.append, "timer")
    await asyncio.sleep(1)
    await task
    assert order == ["chatter at 0.0", "timer"]


async def test_cancelled_timers_neither_fire_nor_hold_time_up_nor_pile_up(sim: Simulation) -> None:
    for _ in range(1000):
        sim.loop.call_later(1000, pytest.fail, "was cancelled").cancel()
    async with asyncio.timeout(500):
        await asyncio.sleep(1)
    assert len(sim.loop._scheduled) < 500
    assert sim.clock.now() == 1
    last = sim.loop.call_later(5, pytest.fail, "was cancelled")
    sim.loop.call_later(9, lambda: None)
    last.cancel()
    assert last.cancelled()
    await asyncio.sleep(20)


async def test_asyncios_own_tools_work_on_virtual_time(sim: Simulation) -> None:
    with pytest.raises(TimeoutError):
        async with asyncio.timeout(30):
            await asyncio.sleep(60)
    assert sim.clock.now() == 30
    queue: asyncio.Queue[int] = asyncio.Queue()
    sim.loop.call_later(5, queue.put_nowait, 1)
    assert await asyncio.wait_for(queue.get(), 10) == 1
    assert sim.clock.now() == 35
    assert await asyncio.gather(*(asyncio.sleep(n, n) for n in (3, 1, 2))) == [3, 1, 2]
    assert sim.clock.now() == 38


async def test_a_callback_from_another_thread_runs_during_virtual_time(sim: Simulation) -> None:
    heard = asyncio.Event()
    threading.Timer(0.05, lambda: sim.loop.call_soon_threadsafe(heard.set)).start()
    while not heard.is_set():  # noqa: ASYNC110 (a timer at every millisecond is what is tried)
        await asyncio.sleep(0.001)
    assert sim.clock.now() > 0


# -- errors of a run --------------------------------------------------------------------------------------


async def test_virtual_time_does_not_advance_while_an_external_response_is_awaited(sim: Simulation) -> None:
    answer = sim.loop.create_future()
    sim.loop.is_awaiting = lambda: not answer.done()
    sleeping = asyncio.create_task(asyncio.sleep(60))
    await asyncio.sleep(0)
    threading.Thread(target=sim.loop.call_soon_threadsafe, args=(answer.set_result, "yes")).start()
    assert (await answer, sim.clock.now()) == ("yes", 0)
    await sleeping
    assert sim.clock.now() == 60


async def test_the_wait_for_an_external_response_is_limited(sim: Simulation, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(loop_module, "ANSWER_SECONDS_MAX", 0)
    sim.loop.is_awaiting = lambda: True
    with pytest.raises(TimeoutError):
        async with asyncio.timeout(5):
            await sim.loop.create_future()
    assert sim.clock.now() == 5


def test_a_deadlock_error_names_the_waiting_tasks() -> None:
    async def wait_for_ever() -> None:
        await asyncio.get_running_loop().create_future()

    async def main() -> None:
        await asyncio.sleep(1)
        tasks = [asyncio.create_task(wait_for_ever(), name=name) for name in ("scheduler/main", "kubelet/main")]
        await asyncio.gather(*tasks)

    with pytest.raises(DeadlockError, match=r"no timer is set; waiting: .*kubelet/main and scheduler/main") as caught:
        run(main)
    assert "kubelet/main" in caught.value.waiting


def test_a_deadlock_error_names_only_a_few_of_many_tasks() -> None:
    async def main() -> None:
        tasks = [asyncio.create_task(wait(), name=f"w{number:02}") for number in range(20)]
        await asyncio.gather(*tasks)

    async def wait() -> None:
        await asyncio.get_running_loop().create_future()

    with pytest.raises(DeadlockError, match=r"w00, w01, .* and 13 more$"):
        run(main)


def test_a_livelock_error_names_the_running_tasks(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(loop_module, "CALLBACKS_PER_INSTANT_MAX", 1000)

    async def spin() -> None:
        for _ in range(5000):
            await asyncio.sleep(0)

    async def main() -> None:
        await asyncio.sleep(2.5)
        await asyncio.create_task(spin(), name="spinner")

    with pytest.raises(
        LivelockError, match=r"at virtual second 2.500 without time advancing.*running tasks: .*spinner"
    ):
        run(main)


def test_a_busy_instant_is_no_livelock_if_time_moves(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(loop_module, "CALLBACKS_PER_INSTANT_MAX", 1000)

    async def main() -> None:
        for _ in range(10):
            for _ in range(900):
                await asyncio.sleep(0)
            await asyncio.sleep(1)
        assert asyncio.get_running_loop().time() == 10

    run(main)


def test_a_newer_python_gets_one_warning(monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture) -> None:
    for version in ((3, 15, 1), (3, 99, 0), (3, 99, 0)):
        with monkeypatch.context() as patch:
            patch.setattr(sys, "version_info", version)
            SimLoop().close()
    assert caplog.messages == [
        "Warning: kubesim is tested with Python up to 3.15, and this is 3.99. If it fails, use a tested version."
    ]


def test_this_python_has_the_internals_that_the_loop_uses() -> None:
    loop = SimLoop()
    try:
        for name in ("_scheduled", "_ready", "_selector", "_timer_cancelled_count", "_process_events", "_stopping"):
            assert hasattr(loop, name), name
    finally:
        loop.close()


# -- permuted ---------------------------------------------------------------------------------------------


def permuted_order(seed: int | None) -> list[int]:
    order: list[int] = []

    async def main() -> None:
        for number in range(8):
            asyncio.get_running_loop().call_later(1, order.append, number)
        await asyncio.sleep(2)

    run(main, permute_seed=seed)
    return order


def test_a_seed_permutes_what_is_ready_at_the_same_time() -> None:
    assert permuted_order(None) == list(range(8))
    orders = [permuted_order(seed) for seed in range(5)]
    assert orders == [permuted_order(seed) for seed in range(5)]
    assert len({tuple(order) for order in orders}) == 5
    assert all(sorted(order) == list(range(8)) for order in orders)


@pytest.mark.parametrize("seed", range(5))
def test_a_permuted_run_executes_every_callback_once_and_never_early(seed: int) -> None:
    seen: list[tuple[float, int]] = []

    async def work(number: int) -> int:
        for step in range(3):
            await asyncio.sleep(number % 3)
            seen.append((sim_loop().time(), number))
            assert sim_loop().time() == (step + 1) * (number % 3)
        return number

    async def main() -> list[int]:
        return list(await asyncio.gather(*(work(number) for number in range(9))))

    assert run(main, permute_seed=seed) == list(range(9))
    assert len(seen) == 27
    assert [moment for moment, _ in seen] == sorted(moment for moment, _ in seen)


async def test_a_sleep_and_a_timeout_can_be_infinite() -> None:
    forever = asyncio.create_task(asyncio.sleep(float("inf")))
    async with asyncio.timeout(float("inf")):
        await asyncio.sleep(3600)
    assert forever.cancel()


async def test_a_sleep_for_a_rounding_error_advances_time() -> None:
    loop = asyncio.get_running_loop()
    deadline = 0.1 + 0.2
    await asyncio.sleep(0.3)
    await asyncio.sleep(deadline - loop.time())
    assert loop.time() >= deadline


def test_a_slow_thread_is_not_a_deadlock(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("kubesim.sim.loop.ANSWER_SECONDS_MAX", 0.001)
    run(lambda: asyncio.to_thread(wall_sleep, 0.05))


def test_cancelled_wall_timers_release_their_arguments_before_they_are_due() -> None:
    async def main() -> None:
        timers = WallTimers(asyncio.get_running_loop())
        connections = weakref.WeakSet[threading.Event]()
        try:
            for number in range(1000):
                connections.add(connection := threading.Event())
                timer = timers.call_later(3600 + number, print, connection)
                if number >= 10:
                    timer.cancel()
            assert 10 <= len(connections) < 200
        finally:
            timers.stop()

    asyncio.run(main())


def test_a_distant_wall_timer_does_not_stop_the_others() -> None:
    async def main() -> None:
        timers = WallTimers(asyncio.get_running_loop())
        timers.call_later(1e18, print)
        try:
            async with asyncio.timeout(20):
                await asyncio.sleep(0.02)
                await timers.sleep(0)
        finally:
            timers.stop()

    asyncio.run(main())


async def test_a_cancelled_timer_does_not_delay_the_end_of_an_instant() -> None:
    loop = asyncio.get_running_loop()
    assert isinstance(loop, SimLoop)
    times_ns: list[int] = []
    loop.call_later(0, print).cancel()
    loop.call_at_end_of_instant(lambda: times_ns.append(loop.now_ns))
    await asyncio.sleep(5)
    assert times_ns == [0]
