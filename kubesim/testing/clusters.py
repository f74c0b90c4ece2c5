"""A simulated cluster whose invariants are checked."""

from __future__ import annotations

from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager
from functools import partial
from typing import Any

from kubesim.api.wire import Request, Response, Transport
from kubesim.client.client import Client
from kubesim.client.gate import WRITES
from kubesim.cluster import CONTROL_PLANE, Component, SimCluster
from kubesim.flags.delays import extra_delays
from kubesim.testing.checks import Watching, check_settled
from kubesim.testing.conditions import PRESENT, SCOPE, ConditionScope
from kubesim.testing.errors import BrokenInvariantError
from kubesim.testing.hot_loops import HotLoopDetector
from kubesim.testing.watched_cluster import WatchedCluster

QUIET_SECONDS = 25
LAG_SECONDS = 120  # A connection times out after 45 s, and an informer backs off for at most 60 s.


class TestedCluster(WatchedCluster):
    """A SimCluster that fails the test if a component that you added writes in a hot loop."""

    __test__ = False  # Keeps pytest from collecting this class.

    def add(self, name: str, make: Callable[[Client], Component], *, host: str = CONTROL_PLANE) -> None:
        """Adds your component; see `SimCluster.add`."""
        if name not in self.between:
            hot_loops = HotLoopDetector(self, name, partial(self._fail, name), at_once=True)
            self.between[name] = lambda transport: CountedTransport(transport, hot_loops)
        super().add(name, make, host=host)

    def _fail(self, name: str, error: BrokenInvariantError) -> None:
        self.faults.crash(name)  # Otherwise the test could not finish.
        self.sim.loop.call_exception_handler({"message": str(error), "exception": error})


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
        assert not violations, "broken invariants:\n" + "\n".join(map(str, violations))


@asynccontextmanager
async def checked_cluster(*, settle: bool = True, **options: Any) -> AsyncIterator[SimCluster]:
    """Starts a SimCluster with `options`, and raises an AssertionError on exit if an invariant was violated.

    `settle=False` skips the invariants that hold only in a settled cluster.
    """
    cluster = TestedCluster(**options)
    invariants = Invariants(cluster)
    PRESENT.set(cluster)
    SCOPE.set(invariants.conditions)
    async with cluster:
        yield cluster
        await invariants.check_at_end(settle=settle)
