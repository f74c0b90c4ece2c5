"""Shares the runs of a search between this process and worker processes, without changing its result (ADR 40).

Workers run faults of the plan ahead of time, and only report that a run passed. The search reads these reports in the
order of the plan and executes every other run itself, so failures, shrinking and limits are those of one process.
"""

import os
import pickle
import sys
import warnings
from collections import deque
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from itertools import islice

from kubesim.system.processes import usable_cpus
from kubesim.system.worker_pool import Pickled, Reply, Worker, WorkerDiedError, WorkerPool, pickled
from kubesim.testing.operators.fault_search.findings import Arguments
from kubesim.testing.operators.fault_search.play import OperatorTest
from kubesim.testing.operators.fault_search.worker_runs import (
    WORKERS,
    Passed,
    Task,
    UnsuitableTestError,
    WorkerRuns,
    state_of,
)
from kubesim.testing.operators.hosting.webhook_manifests import PORT
from kubesim.testing.sweeps.runs import SWEEP
from kubesim.testing.test_run.errors import MistakeError

WORKERS_MAX = 8  # By default.
SECONDS_PER_WORKER = 1.5  # The least work for each process, because a worker needs about a second to start.
RUNS_AHEAD = 8  # For each process.
PLAN_AHEAD = 200  # How much of the plan is read in advance, to see whether it ends soon.
CHECK = "check"  # Marks the task in which a worker has to reproduce the baseline.


@dataclass
class Slot[Item]:
    """An item of the plan, and the state of its run in a worker."""

    number: int
    item: Item
    task: Task | None = None  # Once it has been submitted.
    is_open: bool = False
    passed: Passed | None = None


class SearchWorkers:
    """The workers of one search. Create it before the first run, and close it after the last.

    `workers` counts this process too. With None, workers start only for a long search of a test without side effects.
    `obstacle` says why fewer processes were used than `workers` asks for.
    """

    def __init__(self, subject: OperatorTest, workers: int | None) -> None:
        self.obstacle = ""
        workers = requested_workers(workers)
        if workers is None and subject.executable is not None:
            workers = 1  # The ports and files of a child process could collide, and cannot be checked.
        if workers is not None and workers > 1 and subject.has_fixed_webhook_port:
            self.obstacle = f"the operator's webhook port is fixed; pass it {PORT}"
            workers = 1
        self.is_automatic = workers is None
        self._processes_max = min(usable_cpus(), WORKERS_MAX) if workers is None else workers
        self._subject = subject
        self._state = state_of(subject) if self._processes_max > 1 else None
        self._pool: WorkerPool | None = None
        self._is_check_sent = False
        self._ready: list[Worker] = []  # Those that have passed the check.

    def warm_up(self, arguments: Arguments, expected_seconds: float) -> None:
        """Starts the workers before the first run, so that they import the operator while this process does."""
        self._start_if_worthwhile(expected_seconds)
        self._submit_to_all(None, Task((), arguments, None, is_slow=False))

    def ahead[Item](
        self, plan: Iterator[Item], task_of: Callable[[Item], Task], seconds_left: Callable[[int], float]
    ) -> Iterator[tuple[Item, Passed | None]]:
        """Yields each item of the plan with its report from a worker, or with None if the caller has to run it.

        `seconds_left` estimates the CPU time of the rest of the search, if the plan has that many more runs.
        """
        slots = (Slot(number, item) for number, item in enumerate(plan))
        window: deque[Slot[Item]] = deque()
        while True:
            if self._processes_max > 1 or not window:
                window += islice(slots, PLAN_AHEAD - len(window))
            if not window:
                return
            if self._pool is None and self._processes_max > 1:
                runs_left = len(window) if len(window) < PLAN_AHEAD else sys.maxsize
                self._start_if_worthwhile(seconds_left(runs_left))
            if self._pool is not None and not self._is_check_sent:
                self._is_check_sent = True
                self._submit_to_all(CHECK, task_of(window[0].item)._replace(faults=()))
            slot = window.popleft()
            while self._pool is not None and (reply := self._pool.receive(wait=slot.is_open)) is not None:
                self._accept(reply)
            self._submit(window, task_of)
            is_current = slot.task is not None and slot.task.is_slow == task_of(slot.item).is_slow
            yield slot.item, slot.passed if is_current else None

    def close(self) -> None:
        """Ends the workers. The rest of the search runs in this process."""
        self._processes_max = 1
        self._ready.clear()
        if self._pool is not None:
            self._pool.close()
            self._pool = None

    def _start_if_worthwhile(self, seconds_left: float) -> None:
        processes = self._processes_max
        if self.is_automatic:
            processes = min(processes, int(seconds_left / SECONDS_PER_WORKER))
        if processes < 2:
            return
        try:
            self._pool = WorkerPool(self._work())
            for _ in range(processes - 1):
                self._pool.start_worker()
        except (UnsuitableTestError, pickle.PicklingError, OSError) as error:
            self._give_up(error)

    def _submit_to_all(self, purpose: str | None, task: Task) -> None:
        try:
            for worker in self._pool.workers if self._pool is not None else ():
                worker.submit(purpose, task)
        except pickle.PicklingError as error:
            self._give_up(error)

    def _work(self) -> Pickled:
        """The function of the workers. Raises an error if the test cannot run there."""
        if self.is_automatic and is_traced():
            raise UnsuitableTestError("a debugger or a coverage tool is active")
        if self._state is None:
            raise UnsuitableTestError("its variables cannot be compared")
        if self.is_automatic and state_of(self._subject) != self._state:
            raise UnsuitableTestError("it changes its own variables")
        test = pickled((self._subject, warnings.filters))
        return pickled(WorkerRuns(test.data, self._state, self.is_automatic))._replace(locations=test.locations)

    def _submit[Item](self, window: deque[Slot[Item]], task_of: Callable[[Item], Task]) -> None:
        """Deals out the next runs in turn. Those of the last turn stay with this process."""
        self._ready = [each for each in self._ready if self._pool is not None and each in self._pool.workers]
        processes = len(self._ready) + 1
        for slot in islice(window, RUNS_AHEAD * processes):
            if slot.task is None and slot.number % processes < len(self._ready):
                slot.task = task_of(slot.item)
                try:
                    self._ready[slot.number % processes].submit(slot, slot.task)
                except pickle.PicklingError as error:
                    self._give_up(error)
                slot.is_open = True

    def _accept(self, reply: Reply) -> None:
        if isinstance(reply.task, Slot):
            reply.task.is_open = False
            reply.task.passed = reply.result
        elif reply.task == CHECK and reply.error is None:
            self._ready.append(reply.worker)
        if isinstance(reply.error, WorkerDiedError):
            self.obstacle = "a worker process died"
        elif reply.error is not None:
            self._give_up(reply.error)

    def _give_up(self, error: Exception) -> None:
        self.obstacle = f"the test cannot run in worker processes: {error}"
        self.close()


def requested_workers(workers: int | None) -> int | None:
    """The number of processes from the argument or the environment; None leaves it to the search."""
    text = str(workers) if workers is not None else os.environ.get(WORKERS, "")
    if text and not (text.isdecimal() and int(text) > 0):
        raise MistakeError(f"`workers` and ${WORKERS} must be a whole number of at least 1, not {text}")
    if SWEEP in os.environ or "PYTEST_XDIST_WORKER" in os.environ:
        return 1  # Other tests or seeds already use the CPUs.
    return int(text) if text else None


def is_traced() -> bool:
    """Whether a debugger, a profiler or a coverage tool observes this process. It would miss the runs of workers."""
    has_tool = any(sys.monitoring.get_tool(number) for number in range(3))
    return has_tool or sys.gettrace() is not None or sys.getprofile() is not None
