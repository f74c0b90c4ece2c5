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
from kubesim.testing.checks import Watching, check_settled
from kubesim.testing.conditions import PRESENT
from kubesim.testing.errors import BrokenInvariantError
from kubesim.testing.hot_loops import HotLoops

QUIET_SECONDS = 25
LAG_SECONDS = 120  # A connection is given up after 45 s, and an informer pauses for at most 60 s.


class TestedCluster(SimCluster):
    """A SimCluster that ends the test when a component of yours writes without end at one instant."""

    __test__ = False  # This is no test, whatever pytest makes of its name.

    def add(self, name: str, make: Callable[[Client], Component], *, host: str = CONTROL_PLANE) -> None:
        """Installs a component of yours; see `SimCluster.add`."""
        if name not in self.between:
            hot_loops = HotLoops(self, name, partial(self._fail, name), at_once=True)
            self.between[name] = lambda way: CountedTransport(way, hot_loops)
        super().add(name, make, host=host)

    def _fail(self, name: str, error: BrokenInvariantError) -> None:
        self.faults.crash(name)  # Else the test could not even end.
        self.sim.loop.call_exception_handler({"message": str(error), "exception": error})


class CountedTransport:
    """Tells `hot_loops` of every write."""

    def __init__(self, way: Transport, hot_loops: HotLoops) -> None:
        self._way = way
        self._hot_loops = hot_loops
        self.watch = way.watch
        self.connect = way.connect

    async def request(self, request: Request) -> Response:
        """Any verb but watch."""
        response = await self._way.request(request)
        if request.verb in WRITES:
            self._hot_loops.wrote(request, response)
        return response


class Invariants:
    """Watches what must always hold of a cluster; made before the cluster starts."""

    def __init__(self, cluster: SimCluster) -> None:
        self._cluster = cluster
        self._watching = Watching.of(cluster)
        cluster.observer.listen(self._watching.see)

    async def check(self, *, settle: bool = True) -> None:
        """AssertionError that lists what did not hold; `settle=False` leaves out what holds only when nothing moves."""
        cluster = self._cluster
        violations = list(self._watching.violations)
        if settle:
            await cluster.settle(QUIET_SECONDS)
            found = await check_settled(cluster)
            if found:  # Perhaps a component has not found the apiserver again yet after a fault.
                await cluster.run_for(LAG_SECONDS)
                await cluster.settle(QUIET_SECONDS)
                found = await check_settled(cluster)
            violations = [*self._watching.violations, *found]
        assert not violations, "broken invariants:\n" + "\n".join(map(str, violations))


@asynccontextmanager
async def checked_cluster(*, settle: bool = True, **options: Any) -> AsyncIterator[SimCluster]:
    """A booted SimCluster; at the end every invariant must have held, or an AssertionError lists what did not.

    `settle=False` leaves out those invariants that hold only when nothing moves.
    """
    cluster = TestedCluster(**options)
    invariants = Invariants(cluster)
    PRESENT.set(cluster)
    async with cluster:
        yield cluster
        await invariants.check(settle=settle)
