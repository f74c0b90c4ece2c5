"""The environment of one test: a virtual-time loop that runs its fixtures, its body and its checks in turn.

Time stops between them, so a fixture can build on the cluster, and a test does not have to be async.
"""

import asyncio
from collections.abc import Callable, Coroutine
from contextlib import ExitStack, suppress
from contextvars import ContextVar
from typing import TYPE_CHECKING, Any

from kubesim.cluster import SimCluster
from kubesim.private_names import UnsupportedVersionError
from kubesim.sim import Simulation, collecting_rarely, resume, virtual_loop
from kubesim.sim.doubts import assumptions
from kubesim.testing.clusters import Invariants, faults_to_repair
from kubesim.testing.conditions.over_time import PRESENT, SCOPE
from kubesim.testing.properties.counterexamples.detection import record_if_final
from kubesim.testing.properties.races.report import catch_up, describe_race, may_be_slow
from kubesim.testing.properties.races.timings import SUBJECTS, Timing, subjects_of
from kubesim.testing.test_run.cluster import TestedCluster
from kubesim.testing.test_run.errors import is_finding
from kubesim.testing.test_run.evidence import submit
from kubesim.testing.test_run.failure_timeline import Story
from kubesim.testing.test_run.missing_awaits import AWAITS

if TYPE_CHECKING:
    from kubesim.testing.properties.counterexamples.saving import FinalRun


class World:
    """Creates a test's simulation or cluster on first use. `options` are those of the `cluster` marker."""

    saves_counterexamples = True

    def __init__(self, options: dict[str, Any]) -> None:
        self._options = dict(options)
        self._settles = self._options.pop("settle", True)
        self._permute_seed = self._options.pop("permute_seed", None)
        self._searches_races: bool = self._options.pop("races", True)
        self.timing: Timing = self._options.pop("timing", {})
        self._ending = ExitStack()
        self._ending.enter_context(collecting_rarely())
        self._loop = virtual_loop(self._permute_seed)
        self._ending.enter_context(asyncio.Runner(loop_factory=lambda: self._loop))
        self._ending.callback(self._loop.restore_order)
        self._cluster: TestedCluster | None = None
        self._invariants: Invariants | None = None
        self._story: Story | None = None
        self._final_run: FinalRun | None = None
        self._why_not_recorded = ""
        self._sim: Simulation | None = None

    def run[Result](self, work: Coroutine[Any, Any, Result]) -> Result:
        """Runs `work` to its end on this world's loop."""
        return resume(self._loop, work)

    @property
    def cluster(self) -> SimCluster:
        """The booted cluster."""
        if self._cluster is None:
            cluster = self.run(self._boot())
            token = PRESENT.set(cluster)  # Here, and so in all that runs on the loop from now on.
            self._ending.callback(PRESENT.reset, token)
            assert self._invariants is not None
            self._ending.callback(SCOPE.reset, SCOPE.set(self._invariants.conditions))
            awaits = self._invariants.conditions.awaits
            self._ending.callback(AWAITS.reset, AWAITS.set(awaits))
            self._ending.enter_context(awaits.catching_warnings())
            return cluster
        return self._cluster

    @property
    def sim(self) -> Simulation:
        """The simulation: the cluster's, if there is one."""
        if self._sim is None:
            self._sim = self.run(self._begin())
        return self._sim

    def check(self, *, allows_faults: bool = False) -> None:
        """Checks the invariants and the conditions after a test.

        With `allows_faults`, those of a settled cluster are skipped while a fault is active.
        """
        if self._invariants is not None:
            is_broken = allows_faults and faults_to_repair(self.cluster)
            self.run(self._invariants.check_at_end(settle=self._settles and not is_broken))
        if self._cluster is not None:
            submit(self._cluster.witnesses.evidence(has_passed=True))
        if self._cluster is not None and self._searches_races and (subjects := SUBJECTS.get()) is not None:
            subjects.update(subjects_of(self._cluster))

    def check_now(self) -> None:
        """Checks the invariants that hold at every moment."""
        if self._invariants is not None:
            self.run(self._invariants.check(settle=False))

    def end_conditions(self) -> None:
        """Stops checking the test's conditions, so that its fixtures can clean up."""
        if self._invariants is not None:
            self._invariants.conditions.end()

    def story(self) -> str:
        """The seed, the cluster's last events and its assumed exit codes; "" if there is no cluster."""
        if self._story is None:
            return ""
        with suppress(Exception):  # The test has already failed; do not report the error twice.
            self.run(self._story.catch_up())
        return "\n".join([str(self._story), *assumptions(self.sim.trace.doubts)])

    def explain(
        self, error: BaseException, *, machine: type | None = None, case: str = "", is_reported: bool = False,
        failed_check: Callable[[], object] | None = None,
    ) -> None:  # fmt: skip
        """Adds the last events to the error of an example if it `is_reported`, or final. A final one is also saved.

        `failed_check` is the invariant that has raised the error, if it can be called again.
        """
        if self._cluster is None or self._invariants is None:
            return
        self._invariants.conditions.end()  # They must not replace the error.
        if is_finding(error):  # The test may expect this failure.
            submit(self._cluster.witnesses.evidence(has_passed=False))
        if not is_finding(error) or self._invariants.blames_missing_await(error):
            return
        if self._final_run is not None:
            with suppress(Exception):  # The test has already failed.
                self.run(self._final_run.catch_up())
            saved = self._final_run.save(error, machine=machine, case=case)  # First, because the story runs the loop.
            story = f"\n{self.story()}\n\n{saved}\n"
        elif self._why_not_recorded:
            story = f"\n{self.story()}\n\n{self._why_not_recorded}\n"
        elif is_reported:
            story = self.story()
        else:
            return
        if self.timing and (delays := self.sim.network.latencies.delays_until(self._loop.now_ns)):
            error.add_note(f"\n{describe_race(delays, may_be_slow=self._may_be_slow(error, failed_check))}")
        error.add_note(story)

    def close(self) -> None:
        """Ends the cluster and everything else here."""
        with self._ending:
            if self._cluster is not None:
                resume(self._loop, self._cluster.stop())

    def _may_be_slow(self, error: BaseException, failed_check: Callable[[], object] | None) -> bool:
        """Whether the test may only have checked too early. This advances the time."""
        assert self._cluster is not None
        try:
            if failed_check is None:
                return self.run(may_be_slow(self._cluster, error))
            self.run(catch_up(self._cluster))
            failed_check()
        except KeyboardInterrupt:
            raise
        except BaseException:  # Also that of `pytest.fail`. The first failure counts.
            return False
        return True

    async def _boot(self) -> TestedCluster:
        self._cluster = TestedCluster(**self._options)
        self._sim = self._cluster.sim
        self._invariants = Invariants(self._cluster)
        self._story = Story(self._cluster)
        await self._cluster.start()
        try:
            self._final_run = record_if_final(self._cluster) if self.saves_counterexamples else None
        except UnsupportedVersionError as error:
            self._why_not_recorded = str(error)
        if self._final_run is not None:
            self._final_run.is_permuted = self._permute_seed is not None
            self._final_run.timing = self.timing
        self._cluster.lost_time.start(self.timing)
        return self._cluster

    async def _begin(self) -> Simulation:
        return Simulation(seed=self._options["seed"])


# Takes the cluster's options, and the class of the state machine if the world is for one.
WorldFactory = Callable[[dict[str, Any], type | None], World]
OPEN_WORLD: ContextVar[WorldFactory | None] = ContextVar("kubesim_open_world", default=None)


def open_world(options: dict[str, Any], machine: type | None = None) -> World:
    """A new world. Only `--kubesim-context` replaces its class."""
    factory = OPEN_WORLD.get()
    return World(options) if factory is None else factory(options, machine)
