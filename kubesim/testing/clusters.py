"""A simulated cluster whose invariants are checked."""

from __future__ import annotations

import inspect
from collections.abc import AsyncIterator, Callable, Iterable, Sequence
from contextlib import asynccontextmanager
from functools import partial
from typing import Any

from kubesim.api.wire import Request, Response, Transport
from kubesim.client.client import Client
from kubesim.client.gate import WRITES
from kubesim.cluster import CONTROL_PLANE, Component, SimCluster
from kubesim.flags.delays import extra_delays
from kubesim.kubectl.command import unknown
from kubesim.lessons.boot_addons import boot_addons
from kubesim.testing.checks import Watching, check_settled
from kubesim.testing.conditions import PRESENT, SCOPE, ConditionScope
from kubesim.testing.counterexamples import record_if_final
from kubesim.testing.errors import BROKEN_INVARIANTS, BrokenInvariantError, MistakeError, UnknownOptionError, is_finding
from kubesim.testing.hot_loops import HotLoopDetector
from kubesim.testing.story import Story
from kubesim.testing.watched_cluster import WatchedCluster

QUIET_SECONDS = 25
LAG_SECONDS = 120  # A connection times out after 45 s, and an informer backs off for at most 60 s.


class TestedCluster(WatchedCluster):
    """A SimCluster with `addons`. It fails the test if a component that you added writes in a hot loop."""

    __test__ = False  # Keeps pytest from collecting this class.

    def __init__(self, *arguments: Any, addons: Sequence[str] = (), **options: Any) -> None:
        check_options(addons, options)
        super().__init__(*arguments, **options)
        self.options = options
        self.addons = list(addons)
        self.custom_components: list[str] = []

    async def start(self, **options: Any) -> None:
        """Boots the cluster and its addons, as a scenario does."""
        await super().start(**options)
        await boot_addons(self, self.addons)
        self.booted_ns = self.sim.clock.now_ns()

    def add(self, name: str, make: Callable[[Client], Component], *, host: str = CONTROL_PLANE) -> None:
        """Adds your component; see `SimCluster.add`."""
        if name not in self.between and name not in self.addons:
            self.custom_components.append(name)
            hot_loops = HotLoopDetector(self, name, partial(self._fail, name), at_once=True)
            self.between[name] = lambda transport: CountedTransport(transport, hot_loops)
        super().add(name, make, host=host)

    def _fail(self, name: str, error: BrokenInvariantError) -> None:
        self.faults.crash(name)  # Otherwise the test could not finish.
        self.sim.loop.call_exception_handler({"message": str(error), "exception": error})


def check_options(addons: Sequence[str], options: Iterable[str]) -> None:
    """Raises MistakeError for an unknown addon, or an unknown option of a test's cluster."""
    known = [*inspect.signature(SimCluster).parameters, "addons"]
    for name in options:
        if name not in known:
            raise UnknownOptionError(
                f"{unknown(f'cluster option {name!r}', name, known)} (there are {', '.join(known)})"
            )
    if isinstance(addons, str):
        raise MistakeError(f"addons must be a list, such as addons={addons.split(',')}")
    for name in addons:
        from kubesim.addons.catalogue import ADDONS  # Most clusters have none.

        if name not in ADDONS:
            raise MistakeError(f"{unknown(f'addon {name!r}', name, list(ADDONS))} (there are {', '.join(ADDONS)})")


class CountedTransport:
    """Reports every write to the hot loop detector."""

    def __init__(self, transport: Transport, hot_loops: HotLoopDetector) -> None:
        self._transport = transport
        self._hot_loops = hot_loops
        self.watch = transport.watch
        self.connect = transport.connect

    async def request(self, request: Request) -> Response:
        """Sends a request with any verb except watch."""
        response = await self._transport.request(request)
        if request.verb in WRITES:
            self._hot_loops.wrote(request, response)
        return response


class Invariants:
    """Monitors the invariants of a cluster. Create it before the cluster starts."""

    def __init__(self, cluster: SimCluster) -> None:
        self.conditions = ConditionScope()
        self._cluster = cluster
        self._watching = Watching.of(cluster)
        cluster.observer.listen(self._watching.see, needs_heartbeats=False)

    async def check_at_end(self, *, settle: bool) -> None:
        """Checks the invariants after a test, and decides the test's conditions."""
        await self.check(settle=settle)
        await self._cluster.settle(0)  # Publishes the test's last writes.
        await self.conditions.decide()
        await self.check(settle=False)

    async def check(self, *, settle: bool = True) -> None:
        """Raises an AssertionError that lists all violations. `settle=False` skips the checks of a settled cluster."""
        cluster = self._cluster
        violations = list(self._watching.violations)
        if settle:
            await cluster.settle(QUIET_SECONDS)
            found = await check_settled(cluster)
            if found:  # A component may not have reconnected to the API server yet.
                await cluster.run_for(LAG_SECONDS + sum(extra_delays(cluster.extra_config)))
                await cluster.settle(QUIET_SECONDS)
                found = await check_settled(cluster)
            violations = [*self._watching.violations, *found]
        assert not violations, "\n".join([BROKEN_INVARIANTS, *map(str, violations)])


@asynccontextmanager
async def checked_cluster(*, settle: bool = True, **options: Any) -> AsyncIterator[SimCluster]:
    """Starts a SimCluster with `options`, and raises an AssertionError on exit if an invariant was violated.

    `settle=False` skips the invariants that hold only in a settled cluster, and `addons` enables addons.
    """
    cluster = TestedCluster(**options)
    invariants = Invariants(cluster)
    PRESENT.set(cluster)
    SCOPE.set(invariants.conditions)
    async with cluster:
        final_run = record_if_final(cluster)
        story = Story(cluster) if final_run else None
        try:
            yield cluster
            await invariants.check_at_end(settle=settle)
        except BaseException as error:
            if final_run is not None and is_finding(error):
                error.add_note(f"\n{story}\n\n{final_run.save(error)}\n")
            raise
