"""A simulation has no global state."""

import asyncio
import signal
from collections.abc import Callable

import pytest

from kubesim.sim import CAUSES, Simulation, run
from kubesim.sim.loop import SimLoop


async def play(seed: int) -> list[object]:
    """A little of everything that a run consists of."""
    sim = Simulation(seed)
    begun: list[object] = [sim.clock.now_ns(), sim.network.is_free, len(sim.trace.records), CAUSES.get()]
    host = sim.add_host("node-1", "10.0.0.1")
    host.start()
    sim.faults.drop("node-1", "*", 0.5)
    arrived = [await sim.network.cross("node-1", "elsewhere") for _ in range(20)]
    await asyncio.sleep(sim.chance.stream("jitter").random())
    sim.faults.crash("node-1")
    CAUSES.set(("left behind",))
    return [*begun, arrived, sim.chance.uid(), sim.clock.now_ns(), sim.trace.records]


def test_two_consecutive_simulations_are_independent() -> None:
    first, second, other = (run(lambda seed=seed: play(seed)) for seed in (7, 7, 8))
    assert first == second
    assert first != other
    assert second[:4] == [0, True, 0, ()]


async def test_two_simulations_on_one_loop_share_only_time(sim: Simulation) -> None:
    other = Simulation(seed=7)
    sim.network.take_down("node-1")
    sim.trace.emit("here")
    sim.chance.uid()
    assert other.network.is_free
    assert other.trace.records == []
    assert other.chance.uid() == Simulation(seed=7).chance.uid()


def test_a_simulation_requires_a_sim_loop() -> None:
    async def main() -> None:
        Simulation()

    with pytest.raises(AssertionError, match=r"a Simulation needs a SimLoop: use kubesim.sim.run"):
        asyncio.run(main())


@pytest.mark.parametrize("permute_seed", [None, 3])
def test_a_run_returns_what_its_main_returns(permute_seed: int | None) -> None:
    async def main() -> float:
        await asyncio.sleep(3)
        return asyncio.get_running_loop().time()

    assert run(main, permute_seed=permute_seed) == 3


def test_an_error_of_main_is_raised() -> None:
    async def main() -> None:
        raise KeyError("x")

    with pytest.raises(KeyError):
        run(main)


def test_an_error_that_arrives_after_the_caller_timed_out_does_not_fail_the_run() -> None:
    """asyncio reports it to the loop, which would end the run."""

    async def main() -> str:
        answer = asyncio.get_running_loop().create_future()
        with pytest.raises(TimeoutError):
            await asyncio.wait_for(asyncio.shield(answer), 1)
        answer.set_exception(ValueError("too late"))
        await asyncio.sleep(1)
        return str(answer.exception())

    assert run(main) == "too late"


def test_a_callback_that_reads_the_result_of_a_cancelled_task_does_not_fail_the_run() -> None:
    async def main() -> str:
        task = asyncio.create_task(asyncio.sleep(60))
        task.add_done_callback(asyncio.Task.result)
        await asyncio.sleep(1)
        task.cancel()
        await asyncio.sleep(1)
        return "done"

    assert run(main) == "done"


def test_cancelling_main_raises_cancelled_error() -> None:
    async def main() -> None:
        task = asyncio.current_task()
        assert task is not None
        cancel: Callable[[], bool] = task.cancel
        asyncio.get_running_loop().call_later(1, cancel)
        await asyncio.sleep(60)

    with pytest.raises(asyncio.CancelledError):
        run(main)


def test_ctrl_c_during_the_construction_of_the_loop_closes_it(monkeypatch: pytest.MonkeyPatch) -> None:
    loops: list[SimLoop] = []
    construct = SimLoop.__init__

    def interrupted(loop: SimLoop, *, order: None) -> None:
        signal.raise_signal(signal.SIGINT)
        construct(loop, order=order)
        loops.append(loop)

    monkeypatch.setattr(SimLoop, "__init__", interrupted)
    earlier = signal.signal(signal.SIGINT, signal.default_int_handler)  # A background job ignores the signal.
    try:
        with pytest.raises(KeyboardInterrupt):
            run(lambda: play(0))
        assert signal.getsignal(signal.SIGINT) is signal.default_int_handler
    finally:
        signal.signal(signal.SIGINT, earlier)
    assert [loop.is_closed() for loop in loops] == [True]
