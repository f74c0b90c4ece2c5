"""The runs of a sweep, what comes of each, and the workers that play them."""

from __future__ import annotations

import os
import re
from collections import deque
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from concurrent.futures import FIRST_COMPLETED, Future, ProcessPoolExecutor, wait
from concurrent.futures.process import BrokenProcessPool
from itertools import islice, product
from typing import Any

import msgspec

from kubesim.sim.blocking_work import process_pool

RUNS_OF_A_CHUNK = 10  # pytest starts once for them.
CAUSE_LINES = 2
# What differs between two failures that have one cause: numbers, and suffixes that are drawn.
VARYING = re.compile(r"(?<=-)[bcdfghjklmnpqrstvwxz2456789]{4,10}\b|\d+(\.\d+)?")
EXAMPLES = re.compile(r"(?<= match);.*")  # The objects that a failed expectation lists, in the order of drawn names.


class Planned(msgspec.Struct, frozen=True):
    """One run to come."""

    seed: int
    settings: Mapping[str, str] = {}

    @property
    def key(self) -> tuple[int, tuple[tuple[str, str], ...]]:
        """What tells it from other runs, in their order."""
        return self.seed, tuple(sorted(self.settings.items()))


class Outcome(msgspec.Struct, frozen=True, kw_only=True):
    """What came of one run: a line of the results. `failure` is empty if all was well."""

    seed: int
    settings: Mapping[str, str]
    failure: str = ""
    figures: Mapping[str, float] = {}

    @property
    def key(self) -> tuple[int, tuple[tuple[str, str], ...]]:
        """That of the run that it came from."""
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


def chunks_of(runs: Iterator[Planned]) -> Iterator[tuple[Planned, ...]]:
    """The runs that one worker plays in a row."""
    while chunk := tuple(islice(runs, RUNS_OF_A_CHUNK)):
        yield chunk


# How the seed and the settings of a sweep reach the cluster of a test: through the environment.

SWEEP = "KUBESIM_SWEEP"  # Arguments of SimCluster, as JSON, that go before those of a test.


def swept() -> dict[str, Any]:
    """The arguments of SimCluster that the present run of a sweep wants."""
    text = os.environ.get(SWEEP)
    return msgspec.json.decode(text) if text else {}


def as_environment(seed: int, settings: Mapping[str, str]) -> str:
    """The text of `SWEEP` for a run; settings are read as YAML: `nodes=5`, `without=[scheduler]`."""
    import yaml  # Not for every pytest that has this plugin.

    values = {key: yaml.safe_load(value) for key, value in settings.items()}
    return msgspec.json.encode({"seed": seed, **values}).decode()


# The workers of a sweep: processes of this machine, or the workers of a Dask cluster.
#
# A worker that dies costs nothing but time: what it had is played again, and a run that kills its worker every time is
# reported as a failure.

Chunk = tuple[Planned, ...]
Work = Callable[[Sequence[Planned]], list[Outcome]]

CHUNKS_AHEAD = 2  # For each worker.
TRIES = 2  # Of a run by itself, before it is to blame for the death of its worker.
DIED = "the worker process died"


def in_processes(work: Work, chunks: Iterable[Chunk], jobs: int) -> Iterator[list[Outcome]]:
    """Plays chunks in `jobs` processes, and yields each when it is done."""
    if jobs == 1:
        yield from map(work, chunks)
        return
    waiting = iter(chunks)
    is_over = False
    while not is_over:
        running: dict[Future[list[Outcome]], Chunk] = {}
        try:
            with process_pool(jobs) as pool:
                while not is_over or running:
                    while not is_over and len(running) < jobs * CHUNKS_AHEAD:
                        if (chunk := next(waiting, None)) is None:
                            is_over = True
                        else:
                            running[submitted(pool, work, chunk)] = chunk
                    for future in wait(running, return_when=FIRST_COMPLETED).done:
                        yield future.result()
                        del running[future]
        except BrokenProcessPool:
            for chunk in running.values():
                for planned in chunk:
                    yield [alone(work, planned)]


def submitted(pool: ProcessPoolExecutor, work: Work, chunk: Chunk) -> Future[list[Outcome]]:
    """The future of a chunk, also if the pool has just broken."""
    try:
        return pool.submit(work, chunk)
    except BrokenProcessPool as error:
        future: Future[list[Outcome]] = Future()
        future.set_exception(error)
        return future


def alone(work: Work, planned: Planned) -> Outcome:
    """Plays a run that may have killed its worker, in a process of its own."""
    for _ in range(TRIES):
        try:
            with process_pool(1) as pool:
                return pool.submit(work, (planned,)).result()[0]
        except BrokenProcessPool:
            continue
    return Outcome(seed=planned.seed, settings=planned.settings, failure=DIED)


def on_dask(work: Work, chunks: Iterable[Chunk], address: str) -> Iterator[list[Outcome]]:
    """Plays chunks on the workers of a Dask cluster, which need kubesim and what is played."""
    from distributed import Client, KilledWorker

    with Client(address) as client:
        ahead = CHUNKS_AHEAD * max(1, len(client.nthreads()))
        waiting = iter(chunks)
        running = deque[tuple[object, Chunk]]()
        while True:
            while len(running) < ahead and (chunk := next(waiting, None)) is not None:
                running.append((client.submit(work, chunk, pure=False), chunk))
            if not running:
                return
            future, chunk = running.popleft()
            try:
                yield future.result()  # type: ignore[attr-defined]
            except KilledWorker:
                yield [Outcome(seed=each.seed, settings=each.settings, failure=DIED) for each in chunk]
