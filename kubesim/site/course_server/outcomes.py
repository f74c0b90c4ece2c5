"""Computes the outcomes of experiments when a page requests them, and prepares those that it may request next."""

from collections.abc import Collection, Iterable, Sequence
from concurrent.futures import Future
from threading import Condition, Thread

from kubesim.scenario import ScenarioError
from kubesim.scenario.experiment.outcomes import Outcome
from kubesim.site.builder.experiments import Combination, cached_outcomes, outcome_pool, result_in
from kubesim.system.processes import usable_cpus
from kubesim.system.worker_pool import WorkerPool

WORKERS_MIN = 2
WORKERS_MAX = 4
STOPPED = "the server has stopped"


def neighbours_of(key: str, keys: Iterable[str]) -> list[str]:
    """The combinations that differ from this one in one setting, with the nearest values first."""

    def differences(other: str) -> list[int]:
        pairs = zip(key.split("-"), other.split("-"), strict=True)
        return [abs(int(own) - int(others)) for own, others in pairs if own != others]

    return sorted((each for each in keys if len(differences(each)) == 1), key=differences)


class Backlog:
    """Decides which combination starts next.

    The latest request is first, because the reader has left the earlier ones. A neighbour never takes the last idle
    worker, which leaves a CPU for the next request, a lesson or the cluster.
    """

    def __init__(self, workers: int) -> None:
        self.running: set[Combination] = set()
        self._workers = workers
        self._requested: list[Combination] = []
        self._neighbours: list[Combination] = []

    def request(self, combination: Combination) -> None:
        """Puts a combination before all others, unless it has started."""
        if combination not in self.running:
            self._remove(combination)
            self._requested.insert(0, combination)

    def prepare(self, neighbours: Iterable[Combination]) -> None:
        """Replaces the neighbours that have not started."""
        self._neighbours = [each for each in neighbours if each not in self.running]

    def start_next(self) -> Combination | None:
        """The combination for an idle worker, if one may start now."""
        has_spare_worker = len(self.running) < self._workers - 1
        startable = self._requested + (self._neighbours if has_spare_worker else [])
        if not startable:
            return None
        self._remove(startable[0])
        self.running.add(startable[0])
        return startable[0]

    def _remove(self, combination: Combination) -> None:
        for waiting in (self._requested, self._neighbours):
            if combination in waiting:
                waiting.remove(combination)


class OutcomeWorkers:
    """Runs combinations for any thread. Each worker is a thread with a process, which starts with its first task."""

    def __init__(self) -> None:
        self._pools = [outcome_pool() for _ in range(max(WORKERS_MIN, min(usable_cpus(), WORKERS_MAX)))]
        self._changed = Condition()
        self._backlog = Backlog(len(self._pools))
        self._answers: dict[Combination, Future[Outcome]] = {}
        self._computed: dict[Combination, Outcome] = {}  # The cache on disk may be unwritable.
        self._threads: list[Thread] = []
        self._is_closed = False

    def known(self, wanted: Collection[Combination]) -> dict[str, Outcome]:
        """The outcomes of an experiment that need no run, by their keys."""
        computed = {each.key: outcome for each in wanted if (outcome := self._computed.get(each))}
        return computed | cached_outcomes(wanted)

    def request(self, combination: Combination) -> Future[Outcome]:
        """Runs a combination before all others. The future raises ScenarioError if it cannot run."""
        with self._changed:
            if self._is_closed:
                raise combination.error(STOPPED)
            self._backlog.request(combination)
            self._wake_up()
            return self._answers.setdefault(combination, Future())

    def prepare(self, neighbours: Sequence[Combination]) -> None:
        """Runs these combinations while workers are idle, instead of the earlier ones."""
        with self._changed:
            self._backlog.prepare(neighbours)
            self._wake_up()

    def close(self) -> None:
        """Ends the processes, also in the middle of a run."""
        with self._changed:
            self._is_closed = True
            while self._answers:
                combination, answer = self._answers.popitem()
                answer.set_exception(combination.error(STOPPED))
            for pool in self._pools:
                for worker in pool.workers:
                    worker.close_input()
            self._changed.notify_all()
        for thread in self._threads:
            thread.join()

    def _wake_up(self) -> None:
        if not self._threads and not self._is_closed:  # No thread may exist yet when the lessons' pool forks.
            self._threads = [Thread(target=self._work, args=(pool,), daemon=True) for pool in self._pools]
            for thread in self._threads:
                thread.start()
        self._changed.notify_all()

    def _work(self, pool: WorkerPool) -> None:
        with pool:
            while combination := self._wait_for_task():
                try:
                    outcome = self._run(pool, combination)
                except (ScenarioError, OSError) as error:
                    self._finish(combination).set_exception(error)
                else:
                    self._store(combination, outcome)
                    self._finish(combination).set_result(outcome)

    def _store(self, combination: Combination, outcome: Outcome) -> None:
        """Keeps an outcome, and drops those of the experiment's other versions."""
        with self._changed:
            for other in list(self._computed):
                if other.path == combination.path and other.version != combination.version:
                    del self._computed[other]
            self._computed[combination] = outcome

    def _wait_for_task(self) -> Combination | None:
        with self._changed:
            while not self._is_closed:
                if combination := self._backlog.start_next():
                    return combination
                self._changed.wait()
        return None

    def _run(self, pool: WorkerPool, combination: Combination) -> Outcome:
        with self._changed:
            if self._is_closed:
                raise combination.error(STOPPED)
            pool.receive(wait=False)  # Removes a process that was killed while it was idle.
            worker = pool.workers[0] if pool.workers else pool.start_worker()
            worker.submit(combination, combination)
        reply = pool.receive()
        assert reply is not None, "a task is open"
        outcome: Outcome = result_in(reply)
        return outcome

    def _finish(self, combination: Combination) -> Future[Outcome]:
        with self._changed:
            self._backlog.running.remove(combination)
            self._changed.notify_all()
            return self._answers.pop(combination, Future())
