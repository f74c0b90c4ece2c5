"""The paced mode (time follows the wall clock) and the paused mode. These are the only tests that wait in real time."""

import asyncio
import socket
import threading
import time as wall
from types import SimpleNamespace

import pytest

from kubesim.api.resources import EVENTS
from kubesim.sim import Mode, SimLoop, Simulation
from kubesim.sim import loop as loop_module

SECOND = 1_000_000_000


# -- paced ------------------------------------------------------------------------------------------------


async def test_paced_time_follows_the_wall_clock_and_serves_sockets(sim: Simulation) -> None:
    await asyncio.sleep(100)
    began = wall.perf_counter()
    sim.loop.pace(50)
    assert sim.loop.mode is Mode.PACED

    async def answer(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        line = await reader.readline()
        await asyncio.sleep(1)  # 20 real milliseconds.
        writer.write(line.upper())
        writer.close()

    server = await asyncio.start_server(answer, "127.0.0.1", 0)
    port = server.sockets[0].getsockname()[1]
    answers: list[bytes] = []

    def ask() -> None:
        with socket.create_connection(("127.0.0.1", port)) as connection:
            connection.sendall(b"hello\n")
            answers.append(connection.makefile("rb").readline())

    thread = threading.Thread(target=ask)
    thread.start()
    for _ in range(10_000):
        await asyncio.sleep(0.1)
        if answers:
            break
    thread.join()
    elapsed = wall.perf_counter() - began
    server.close()
    await server.wait_closed()
    assert answers == [b"HELLO\n"]
    assert elapsed >= 1 / 50
    assert sim.clock.now() - 100 >= 1
    assert sim.clock.now() - 100 <= (wall.perf_counter() - began) * 50 + 1
    sim.loop.virtual()


@pytest.mark.virtual_deadline(days=30)
async def test_the_pace_may_change_while_running(sim: Simulation) -> None:
    sim.loop.pace(1000)
    await asyncio.sleep(10)
    first = sim.clock.now()
    began = wall.perf_counter()
    sim.loop.pace(100)
    await asyncio.sleep(2)
    assert wall.perf_counter() - began >= 2 / 100 * 0.9
    second = sim.clock.now()
    sim.loop.virtual()
    await asyncio.sleep(1_000_000)
    assert 10 <= first < second < sim.clock.now() - 999_999
    assert sim.loop.mode is Mode.VIRTUAL


async def test_the_speed_must_be_positive(sim: Simulation) -> None:
    for speed in (0.0, -1.0, float("nan")):
        with pytest.raises(ValueError, match="the speed must be more than 0"):
            sim.loop.pace(speed)


async def test_a_timer_may_be_years_away(sim: Simulation) -> None:
    """A selector cannot wait that long, so the loop wakes up once a day."""
    outside = Outside(sim.loop)
    outside.after(0.02, sim.loop.virtual)
    sim.loop.pace(1e-300)
    await asyncio.sleep(5)
    assert outside.seen == [0]
    assert sim.clock.now() == 5


async def test_timers_are_released_in_order_also_when_late(sim: Simulation) -> None:
    order: list[int] = []
    sim.loop.pace(1000)
    for number in (3, 1, 2):
        sim.loop.call_later(number / 1000, order.append, number)
    began = wall.perf_counter()
    while wall.perf_counter() - began < 0.01:
        pass  # Busy until all three are due.
    await asyncio.sleep(0)
    await asyncio.sleep(0.1)
    assert order == [1, 2, 3]
    sim.loop.virtual()


@pytest.fixture
def wall_clock(monkeypatch):
    """Replaces the loop's wall clock with one that only the test advances."""
    clock = SimpleNamespace(now_ns=0, monotonic_ns=lambda: clock.now_ns)
    monkeypatch.setattr(loop_module, "wall", clock)
    return clock


@pytest.mark.parametrize(("speed", "seconds"), [(0.5, 1), (1, 2), (600, 2)])
async def test_work_takes_at_most_its_real_time(sim, wall_clock, speed, seconds):
    sim.loop.pace(speed)
    wall_clock.now_ns += 2 * SECOND
    await asyncio.sleep(0)
    sim.loop.virtual()
    assert sim.clock.now() == seconds


async def test_a_clock_that_may_not_fall_behind_keeps_its_speed_during_work(sim, wall_clock):
    sim.loop.may_fall_behind = False
    sim.loop.pace(600)
    wall_clock.now_ns += 2 * SECOND
    await asyncio.sleep(0)
    sim.loop.virtual()
    assert sim.clock.now() == 1200


async def test_a_clock_that_is_behind_catches_up_timer_by_timer_and_serves_sockets(sim, wall_clock):
    fired = []
    for seconds in (10, 20, 30):
        sim.loop.call_later(seconds, lambda: fired.append(sim.clock.now()))
    ours, theirs = socket.socketpair()
    with ours, theirs:
        sim.loop.add_reader(ours, lambda: fired.append(ours.recv(10)))
        sim.loop.call_later(15, theirs.send, b"request")
        sim.loop.pace(600)
        wall_clock.now_ns += SECOND
        await asyncio.sleep(600)
        sim.loop.remove_reader(ours)
    sim.loop.virtual()
    assert fired == [10, b"request", 20, 30]
    assert sim.clock.now() == 600


async def test_a_slow_machine_makes_no_node_or_leader_fail_at_a_high_speed(cluster, wall_clock):
    def delay():
        wall_clock.now_ns += SECOND // 5

    loop = cluster.sim.loop
    before = await cluster.client.list(EVENTS)
    for seconds in range(0, 300, 30):
        loop.call_later(seconds, delay)
    loop.pace(600)
    await asyncio.sleep(300)
    loop.virtual()
    await asyncio.sleep(10)
    assert (await cluster.client.list(EVENTS)).items == before.items


# -- paused -----------------------------------------------------------------------------------------------


class Outside:
    """Somebody with a real clock, who looks at a paused loop from another thread."""

    def __init__(self, loop: SimLoop) -> None:
        self.loop = loop
        self.seen: list[float] = []
        self._timers: list[threading.Timer] = []
        self._poll = loop._poll
        loop._poll = self._start_timer_and_poll

    def _start_timer_and_poll(self, seconds: float | None) -> None:
        """The next timer starts only when the loop blocks, so a slow machine cannot reorder the actions."""
        if seconds != 0 and self._timers and self._timers[0].ident is None:
            self._timers[0].start()
        self._poll(seconds)

    def after(self, real_seconds: float, action: object = None) -> None:
        def act() -> None:
            self.seen.append(self.loop.now_ns / SECOND)
            if callable(action):
                action()
            self._timers.pop(0)

        self._timers.append(threading.Timer(real_seconds, lambda: self.loop.call_soon_threadsafe(act)))


async def test_a_paused_loop_still_runs_work_that_needs_no_time(sim: Simulation) -> None:
    fired: list[float] = []
    await asyncio.sleep(5)
    for delay in (1, 2, 3):
        sim.loop.call_later(delay, lambda: fired.append(sim.clock.now()))
    outside = Outside(sim.loop)
    outside.after(0.03, lambda: fired.append(sim.clock.now()))
    outside.after(0.06, lambda: sim.loop.step(2 * SECOND))
    outside.after(0.09)
    outside.after(0.12, sim.loop.virtual)
    sim.loop.pause()
    await asyncio.sleep(10)
    assert outside.seen == [5, 5, 7, 7]  # Still at 5 when asked; after the step exactly two seconds later.
    assert fired == [5, 6, 7, 8]
    assert sim.clock.now() == 15


async def test_a_step_advances_time_exactly_even_without_a_timer(sim: Simulation) -> None:
    outside = Outside(sim.loop)
    outside.after(0.03, lambda: sim.loop.step(SECOND // 4))
    outside.after(0.06, lambda: sim.loop.step(SECOND // 4))
    outside.after(0.09, sim.loop.virtual)
    sim.loop.pause()
    await asyncio.sleep(3)
    assert outside.seen == [0, 0.25, 0.5]


async def test_two_steps_at_once_add_up(sim: Simulation) -> None:
    outside = Outside(sim.loop)

    def step_twice() -> None:
        sim.loop.step(SECOND)
        sim.loop.step(SECOND)

    outside.after(0.02, step_twice)
    outside.after(0.05, sim.loop.virtual)
    sim.loop.pause()
    await asyncio.sleep(60)
    assert outside.seen == [0, 2]


async def test_only_a_paused_clock_can_be_stepped(sim: Simulation) -> None:
    with pytest.raises(AssertionError, match="only a paused clock"):
        sim.loop.step(1)


async def test_a_long_pause_is_no_livelock(sim: Simulation, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(loop_module, "CALLBACKS_PER_INSTANT_MAX", 1000)
    sim.loop.pause()
    for _ in range(1500):
        await asyncio.sleep(0)
    sim.loop.virtual()
    await asyncio.sleep(0)
    await asyncio.sleep(1)
    assert sim.clock.now() == 1


@pytest.mark.full("real-time")
async def test_a_pause_between_paced_phases_takes_no_virtual_time(sim: Simulation) -> None:
    sim.loop.pace(100)
    await asyncio.sleep(1)
    outside = Outside(sim.loop)
    outside.after(0.05, lambda: sim.loop.pace(100))
    sim.loop.pause()
    stopped = sim.clock.now()
    await asyncio.sleep(1)
    assert outside.seen == [stopped]
    assert 1 <= sim.clock.now() - stopped < 5
    sim.loop.virtual()
