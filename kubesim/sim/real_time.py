"""Runs a simulation in real time, for components that talk to an external API server.

Leases, backoffs and timestamps must agree with those of other clients, so the loop is paced at one virtual second per
second, and virtual time 0 is the real start time.
"""

import asyncio
import os
from collections.abc import Callable, Coroutine

from kubesim.sim.clock import wall_now
from kubesim.sim.loop import SimLoop
from kubesim.sim.simulation import Simulation, run

PIDS_MAX = 1 << 22


def run_in_wall_time[Result](main: Callable[[Simulation], Coroutine[None, None, Result]]) -> Result:
    """Runs `main` in real time. Like `run`, it ends at the first unhandled exception."""

    async def begin() -> Result:
        return await main(await begin_in_wall_time())

    return run(begin)


async def begin_in_wall_time() -> Simulation:
    """Switches a new loop to real time, and returns a simulation on it."""
    loop = asyncio.get_running_loop()
    assert isinstance(loop, SimLoop), "sim.run makes one"
    now = wall_now()
    # Two processes must not draw the same identities, even if they begin in the same instant.
    seed = int(now.timestamp() * 1_000_000) * PIDS_MAX + os.getpid()
    sim = Simulation(seed, epoch=now.replace(microsecond=0))
    await asyncio.sleep(now.microsecond / 1_000_000)  # The epoch is a whole second; jump over the fraction.
    loop.pace(1.0)
    return sim
