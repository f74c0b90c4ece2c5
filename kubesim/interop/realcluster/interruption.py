"""Runs work on a real cluster so that Ctrl-C leaves time for its cleanup."""

from __future__ import annotations

import asyncio
import signal
from collections.abc import Callable, Coroutine
from typing import Any, TypeVar

from kubesim.sim import Simulation
from kubesim.sim.real_time import run_in_wall_time

Result = TypeVar("Result")


class InterruptedRunError(Exception):
    """The user stopped the run."""


def run_until_interrupted(main: Callable[[Simulation], Coroutine[Any, Any, Result]]) -> Result:
    """Runs in real time. The first Ctrl-C stops it with cleanup, and a second one without."""
    interrupted = False

    async def begin(sim: Simulation) -> Result:
        task = asyncio.current_task()
        assert task is not None

        def interrupt() -> None:
            nonlocal interrupted
            interrupted = True
            task.cancel()

        sim.loop.add_signal_handler(signal.SIGINT, interrupt)
        try:
            return await main(sim)
        except asyncio.CancelledError:
            if not interrupted:
                raise
            raise InterruptedRunError from None

    return run_in_wall_time(begin)
