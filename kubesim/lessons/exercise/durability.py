"""The durability check: a fix counts only if its goals also hold after the Pods have been replaced.

The check runs in a copy of the cluster (`cluster_copy`) on a nested loop, so the student's cluster is not changed and
stays responsive. Its result is cached until a user changes the cluster. See docs/adr/0028.
"""

import asyncio
from collections.abc import Mapping
from dataclasses import dataclass
from functools import partial

from kubesim.cluster import SimCluster
from kubesim.lessons.exercise.cluster_copy import ClusterSnapshot, node_state, stopped_components
from kubesim.lessons.exercise.load import Exercise
from kubesim.lessons.exercise.progress import Progress
from kubesim.lessons.exercise.results import Result
from kubesim.lessons.exercise.schema import Goal
from kubesim.sim import NANOSECONDS_PER_SECOND
from kubesim.sim.nested import run_nested

STARTUP_MINUTES_MIN = 2  # New Pods may crash until the Pods that they depend on are ready.
STARTUP_MINUTES_MAX = 6
STABLE_MINUTES = 3
BOOT_SECONDS_MAX = 900
RETRY_NS = 30 * NANOSECONDS_PER_SECOND  # Applications write to volumes, too: that must not start a check at every poll.

Failures = dict[int, str]  # The index of each goal that did not hold in the copy, and the message for the student.


@dataclass
class Candidate:
    """A state of the cluster in which all goals held. `failures` is None until it has been checked."""

    snapshot: ClusterSnapshot
    user_revision: int
    failures: Failures | None = None


class DurabilityCheck:
    """The durability check of one exercise on one cluster. It passes at once if the exercise does not ask for it."""

    def __init__(self, cluster: SimCluster, exercise: Exercise) -> None:
        self._cluster = cluster
        self._exercise = exercise
        goals = exercise.spec.expect if exercise.spec.check_durability else ()
        self._goals = {index: goal for index, goal in enumerate(goals) if goal.must_be_durable}
        self._lock = asyncio.Lock()
        self._latest: Candidate | None = None
        self._scanned_revision = 0
        self._user_revision = 0

    @property
    def is_enabled(self) -> bool:
        """Whether there is a goal to check."""
        return bool(self._goals)

    async def confirm(self, results: list[Result]) -> list[Result]:
        """Takes the current results. If no goal is missed, marks those that hold, but not in the copy."""
        if not self.is_enabled or any(result.is_missed for result in results):
            return results
        candidate = self.capture()
        async with self._lock:
            failures = await self.check(self._latest or candidate)  # Skips states that were superseded while waiting.
        return [
            result._replace(holds=False, temporary=True, seen=failures[index])
            if index in failures and result.holds
            else result
            for index, result in enumerate(results)
        ]

    def capture(self) -> Candidate:
        """Returns the current state: the same object as before if no user has changed the cluster since."""
        user_revision = self._last_user_revision()
        if self._latest is None or self._latest.user_revision != user_revision or self._nodes_changed(self._latest):
            self._latest = Candidate(ClusterSnapshot(self._cluster), user_revision)
        return self._latest

    async def check(self, candidate: Candidate) -> Failures:
        """Returns the goals that do not hold in a copy of this state."""
        if candidate.failures is None:
            snapshot = candidate.snapshot
            candidate.failures = await run_nested(partial(self._run_copy, snapshot), start_ns=snapshot.time_ns)
        return candidate.failures

    async def _run_copy(self, snapshot: ClusterSnapshot) -> Failures:
        try:
            async with asyncio.timeout(BOOT_SECONDS_MAX):
                copy = await snapshot.boot_with_new_pods()
        except TimeoutError:
            return dict.fromkeys(self._goals, "cannot be confirmed while the API server is unavailable")
        try:
            return await evaluate(copy, self._exercise, self._goals)
        finally:
            await copy.stop()

    def _nodes_changed(self, candidate: Candidate) -> bool:
        """Whether a node or a component was stopped or started, or a failed check may have been fixed in a file."""
        before = candidate.snapshot.nodes
        if stopped_components(self._cluster) != before.stopped:
            return True
        is_old = self._cluster.sim.clock.now_ns() - candidate.snapshot.time_ns >= RETRY_NS
        return bool(candidate.failures) and is_old and node_state(self._cluster) != before

    def _last_user_revision(self) -> int:
        for revision, origin in reversed(self._cluster.sim.trace.origins.items()):
            if revision <= self._scanned_revision:
                break
            if self._cluster.is_user_write(origin):
                self._user_revision = revision
                break
        self._scanned_revision = self._cluster.etcd.store.revision
        return self._user_revision


async def evaluate(copy: SimCluster, exercise: Exercise, goals: Mapping[int, Goal]) -> Failures:
    """Waits until the goals hold in the copy. Then `now` goals must hold at every moment, and others each minute."""
    spec = exercise.spec.model_copy(update={"expect": list(goals.values())})
    progress = Progress(copy, exercise._replace(spec=spec))
    await copy.run_for(60 * STARTUP_MINUTES_MIN)
    minutes = STARTUP_MINUTES_MIN
    results = await progress.begin()
    while minutes < STARTUP_MINUTES_MAX and any(result.is_missed for result in results):
        await copy.run_for(60)
        minutes += 1
        results = await progress.results()
    progress.require_continuously()
    last_minute = minutes + STABLE_MINUTES
    while minutes < last_minute and not any(result.is_missed for result in results):
        await copy.run_for(60)
        minutes += 1
        results = await progress.results()
    failed = {index: result for index, result in zip(goals, results, strict=True) if result.is_missed}
    return {index: failure_message(result, minutes) for index, result in failed.items()}


def failure_message(result: Result, minutes: int) -> str:
    """Describes for the student how the copy was changed, and what was observed in it."""
    observed = f" ({result.seen})" if result.seen else ""
    return (
        "holds in your cluster, but not in a copy in which the Pods that have a controller were replaced "
        f"and {minutes} minutes passed{observed}"
    )
