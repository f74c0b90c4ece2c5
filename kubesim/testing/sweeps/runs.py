"""The planned runs of a sweep, their outcomes, and the workers that execute them."""

import os
import re
from collections import deque
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from itertools import product
from typing import Any

import msgspec

from kubesim.system.worker_pool import WorkerDiedError, WorkerPool, pickled
from kubesim.testing.sweeps.sources import check_same_files, digests_of

RUNS_OF_A_CHUNK = 10  # pytest starts once for them.
CAUSE_LINES = 2
# What differs between two failures with the same cause: UIDs, addresses, numbers and random suffixes.
VARYING = re.compile(r"[0-9a-f]{8}-[0-9a-f-]{27}|0x\w+|(?<=-)[bcdfghjklmnpqrstvwxz2456789]{4,10}\b|\d+(\.\d+)?")
EXAMPLES = re.compile(r"(?<= match);.*")  # The objects that a failed expectation lists, ordered by their random names.


class Planned(msgspec.Struct, frozen=True):
    """One planned run."""

    seed: int
    settings: Mapping[str, str] = {}

    @property
    def key(self) -> tuple[int, tuple[tuple[str, str], ...]]:
        """The identity and sort key of the run."""
        return self.seed, tuple(sorted(self.settings.items()))


class Goal(msgspec.Struct, frozen=True, rename="camel"):
    """The goal of an experiment's measurement in one run."""

    wanted: str
    limit: float
    seen: str
    is_met: bool


class Outcome(msgspec.Struct, frozen=True, kw_only=True):
    """The result of one run, and one line of the results file. `failure` is empty unless it failed."""

    seed: int
    settings: Mapping[str, str]
    failure: str = ""
    figures: Mapping[str, float] = {}
    skipped: str = ""  # The message of a skip or an expected failure. Such a run has neither passed nor failed.
    goals: Mapping[str, Goal] = {}  # By figure. Missing one is no failure.
    no_verdict: str = ""  # Why a run that would have passed has no verdict.
    warnings: tuple[str, ...] = ()  # About the file of an experiment, or a lesson's changed results.

    @property
    def meets_goals(self) -> bool:
        """Whether it has solved an experiment."""
        return bool(self.goals) and not self.no_verdict and all(each.is_met for each in self.goals.values())

    @property
    def key(self) -> tuple[int, tuple[tuple[str, str], ...]]:
        """The key of the planned run."""
        return Planned(self.seed, self.settings).key

    @property
    def cause(self) -> str:
        """The failure without what differs from seed to seed."""
        return VARYING.sub("…", EXAMPLES.sub("", "\n".join(self.failure.splitlines()[:CAUSE_LINES])))


def plan(seeds: Sequence[int], varied: Mapping[str, Sequence[str]]) -> Iterator[Planned]:
    """Every seed with every combination of settings."""
    for seed in seeds:
        for values in product(*varied.values()):
            yield Planned(seed, dict(zip(varied, values, strict=True)))


# The seed and settings reach a test's cluster through the environment.

SWEEP = "KUBESIM_SWEEP"  # SimCluster arguments as JSON, which override those of the test.
SWEEP_WORKER = "KUBESIM_SWEEP_WORKER"  # Not set by the command that repeats one run.


def is_sweep_worker() -> bool:
    """Whether a sweep runs the test. It needs only the verdict, and no counterexample."""
    return SWEEP_WORKER in os.environ


def swept() -> dict[str, Any]:
    """The SimCluster arguments of the current sweep run."""
    text = os.environ.get(SWEEP)
    return msgspec.json.decode(text) if text else {}


def as_environment(seed: int, settings: Mapping[str, str]) -> str:
    """The text of `SWEEP` for a run; settings are read as YAML: `nodes=5`, `without=[scheduler]`."""
    from kubesim.api import go_yaml  # Not for every pytest that has this plugin.

    values = {key: go_yaml.load(value, go_yaml.OptionLoader) for key, value in settings.items()}
    return msgspec.json.encode({"seed": seed, **values}).decode()


# Workers are local processes or the workers of a Dask cluster. If one dies, its runs are retried. A run that kills its
# worker every time is reported as a failure.

Chunk = tuple[Planned, ...]
Work = Callable[[Sequence[Planned]], list[Outcome]]

CHUNKS_AHEAD = 2  # For each Dask worker.
TRIES = 2  # Attempts in isolation before a run is blamed for killing its worker.
DIED = "the worker process died"


def in_processes(work: Work, chunks: Iterable[Chunk], jobs: int) -> Iterator[list[Outcome]]:
    """Executes chunks in `jobs` processes, and yields the results of each as it finishes."""
    return map(work, chunks) if jobs == 1 else in_new_processes(work, chunks, jobs)


def in_new_processes(work: Work, chunks: Iterable[Chunk], jobs: int) -> Iterator[list[Outcome]]:
    """Like `in_processes`, but never in this process."""
    waiting = iter(chunks)
    again = deque[tuple[Chunk, int]]()  # The runs of dead workers, one by one, with the number of their next attempt.
    with WorkerPool(pickled(work)) as pool:
        while True:
            while sum(bool(worker.tasks) for worker in pool.workers) < jobs:
                chunk, attempt = again.popleft() if again else (next(waiting, ()), 0)
                if not chunk:
                    break
                idle = next((worker for worker in pool.workers if not worker.tasks), None)
                (idle or pool.start_worker()).submit((chunk, attempt), chunk)
            if (reply := pool.receive()) is None:
                return
            chunk, attempt = reply.task
            if reply.error is None:
                yield reply.result
            elif not isinstance(reply.error, WorkerDiedError):
                raise reply.error
            elif attempt < TRIES:
                again += (((planned,), attempt + 1) for planned in chunk)
            else:
                yield [Outcome(seed=each.seed, settings=each.settings, failure=DIED) for each in chunk]


def dask_task(work: Work, chunk: Chunk) -> list[Outcome]:
    """Executes a chunk in a new process: a Dask worker keeps old modules, and its threads share one environment."""
    return [outcome for outcomes in in_new_processes(work, [chunk], 1) for outcome in outcomes]


def on_dask(work: Work, chunks: Iterable[Chunk], address: str, files: Iterable[str] = ()) -> Iterator[list[Outcome]]:
    """Executes chunks on a Dask cluster, whose workers need kubesim and the same version of `files`."""
    from distributed import Client, KilledWorker

    with Client(address) as client:
        client.submit(int, pure=False).result()  # Waits for a worker. An adaptive cluster starts one only for a task.
        digests = digests_of(files)
        check_same_files(digests, client.run(digests_of, list(digests)))
        ahead = CHUNKS_AHEAD * max(1, len(client.nthreads()))
        waiting = iter(chunks)
        running = deque[tuple[object, Chunk]]()
        while True:
            while len(running) < ahead and (chunk := next(waiting, None)) is not None:
                running.append((client.submit(dask_task, work, chunk, pure=False), chunk))
            if not running:
                return
            future, chunk = running.popleft()
            try:
                yield future.result()  # type: ignore[attr-defined]
            except KilledWorker:
                yield [Outcome(seed=each.seed, settings=each.settings, failure=DIED) for each in chunk]
