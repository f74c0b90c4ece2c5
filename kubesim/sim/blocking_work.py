"""Runs blocking or CPU-heavy work outside the event loop, in a thread or in a process pool."""

import asyncio
import os
import sys
from collections.abc import Callable
from concurrent import futures  # It imports multiprocessing only for a pool; a browser has none.
from threading import Thread
from typing import Any, cast

from kubesim.sim.loop import Mode, SimLoop
from kubesim.system.interrupts import restore_termination


async def off_loop[Result](work: Callable[[], Result]) -> Result:
    """Runs `work` in a thread while the loop continues.

    In virtual time it runs `work` directly, because an idle loop would jump to the next timer.
    """
    loop = asyncio.get_running_loop()
    if isinstance(loop, SimLoop) and loop.mode is Mode.VIRTUAL:
        return work()
    return await loop.run_in_executor(None, work)


def process_pool(workers: int) -> futures.ProcessPoolExecutor:
    """A process pool whose workers exit with this process, even if it is killed. Use it before starting threads."""
    from multiprocessing import get_context

    # A forked worker need not import kubesim again. Forking is unsafe on macOS, and missing on Windows.
    context = get_context("fork" if sys.platform == "linux" else "spawn")
    return futures.ProcessPoolExecutor(workers, context, initializer=_end_with_parent)


def kill_pool(pool: futures.ProcessPoolExecutor) -> None:
    """Shuts a pool down at once, even if its workers are busy."""
    for worker in list(pool._processes.values()):
        worker.kill()
    # A worker may have sent half of a result. The pool waits for the rest as long as any process can write to the pipe.
    cast("Any", pool._result_queue)._writer.close()
    pool.shutdown()


def _end_with_parent() -> None:
    restore_termination()
    Thread(target=_wait_for_parent, daemon=True).start()


def _wait_for_parent() -> None:
    from multiprocessing import parent_process

    parent = parent_process()
    assert parent is not None, "this is a worker"
    parent.join()
    os._exit(1)
