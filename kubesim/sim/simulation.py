"""One simulated world: time, chance, network, faults and the trace, handed to every component.

Nothing here is global, so two simulations can live in one process, one after the other or on two loops.
"""

from __future__ import annotations

import asyncio
import gc
from collections.abc import Callable, Coroutine, Iterator
from contextlib import contextmanager
from copy import copy
from datetime import datetime
from typing import Any, TypeVar

from kubesim.sim.chance import Chance
from kubesim.sim.clock import VIRTUAL_EPOCH, Clock
from kubesim.sim.faults import Faults
from kubesim.sim.host import Host
from kubesim.sim.loop import SimLoop
from kubesim.sim.network import Network
from kubesim.sim.orders import Order, RandomOrder
from kubesim.sim.trace import Trace

ALLOCATIONS_BETWEEN_COLLECTIONS = 100_000

Result = TypeVar("Result")


class Simulation:
    """The services of the simulated world for its components. Make it inside a running `SimLoop`."""

    def __init__(self, seed: int = 0, *, epoch: datetime = VIRTUAL_EPOCH, chance: Chance | None = None) -> None:
        loop = asyncio.get_running_loop()
        assert isinstance(loop, SimLoop), "a Simulation lives on a SimLoop: use kubesim.sim.run, or kubesim.notebook"
        self.loop = loop
        self.clock = Clock(loop, epoch)
        self.chance = chance or Chance(seed)
        self.trace = Trace(self.clock.now_ns)
        self.network = Network(self.chance.stream("network"))
        self.faults = Faults(self.network, self.trace)

    def add_host(self, name: str, address: str) -> Host:
        """A machine of this world, with a clock of its own; faults can act upon it."""
        host = self.faults.hosts[name] = Host(name, address, self.network, self.clock.of_a_machine())
        return host

    def on(self, host: Host) -> Simulation:
        """This world as a component on `host` sees it: with that machine's clock."""
        view = copy(self)
        view.clock = host.clock
        return view


def run(
    main: Callable[[], Coroutine[Any, Any, Result]], *, permute_seed: int | None = None, order: Order | None = None
) -> Result:
    """Runs `main()` on a fresh virtual loop until it returns, as `asyncio.run` would on real time.

    `permute_seed` shuffles what is ready at the same time; `order` arranges it in another way.

    An error in a background task or a callback ends the run and is raised: nothing fails unheard.
    """
    if asyncio._get_running_loop() is not None:
        raise RuntimeError("an event loop runs here already, as in a notebook: use kubesim.notebook.Cluster")
    failures: list[BaseException] = []

    async def guarded() -> Result:
        task = asyncio.current_task()
        assert task is not None
        asyncio.get_running_loop().set_exception_handler(_ender(task, failures))
        return await main()

    with collecting_rarely(), asyncio.Runner(loop_factory=lambda: virtual_loop(permute_seed, order)) as runner:
        try:
            result = runner.run(guarded())
        except asyncio.CancelledError:
            if not failures:
                raise
    if failures:
        raise failures[0]
    return result


def virtual_loop(permute_seed: int | None = None, order: Order | None = None) -> SimLoop:
    """A loop that begins at 0; with a seed it shuffles what is ready at the same time."""
    if permute_seed is not None:
        order = RandomOrder(Chance(permute_seed).stream("permute"))
    return SimLoop(order=order)


def resume(loop: SimLoop, work: Coroutine[Any, Any, Result]) -> Result:
    """Runs `work` to its end on a loop that stands still; everything else on it goes on meanwhile, and then waits.

    Like `run` it raises an error in a background task or a callback.
    """
    if loop.is_running():
        work.close()
        raise RuntimeError("this cluster's time runs already: in an async test, await this instead")
    failures: list[BaseException] = []
    task = loop.create_task(work)
    loop.set_exception_handler(_ender(task, failures))
    try:
        result = loop.run_until_complete(task)
    except asyncio.CancelledError:
        if not failures:
            raise
    if failures:
        raise failures[0]
    return result


@contextmanager
def collecting_rarely() -> Iterator[None]:
    """Lets Python look for unreachable cycles less often.

    A run keeps its history, so its heap grows and hardly anything on it dies; looking through all of it again
    and again would cost a quarter of the time.
    """
    thresholds = gc.get_threshold()
    was_enabled = gc.isenabled()
    if was_enabled and thresholds[0] == ALLOCATIONS_BETWEEN_COLLECTIONS:
        yield  # Around many runs. To freeze again would hide the garbage of the earlier ones.
        return
    gc.freeze()  # What is imported is there to stay.
    gc.set_threshold(ALLOCATIONS_BETWEEN_COLLECTIONS, 50, 100)
    gc.enable()
    try:
        yield
    finally:
        gc.set_threshold(*thresholds)
        if not was_enabled:
            gc.disable()
        gc.unfreeze()


def _ender(
    task: asyncio.Task[Any], failures: list[BaseException]
) -> Callable[[asyncio.AbstractEventLoop, dict[str, Any]], None]:
    """An exception handler that ends `task` at the first exception that no task has caught."""

    def handle(_: asyncio.AbstractEventLoop, context: dict[str, Any]) -> None:
        error = context.get("exception")
        if isinstance(error, asyncio.CancelledError):
            return  # A cancelled task has ended, which CPython 3.11's streams report as a failure.
        failures.append(error or RuntimeError(context["message"]))
        task.cancel()

    return handle
