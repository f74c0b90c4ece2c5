"""A simulated run of a repeated test. It also finds what the test needs, before a real cluster is used."""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from typing import Any, TypeVar

from kubesim.api.resources import NAMESPACES, Resource
from kubesim.api.wire import Request
from kubesim.cluster.reader import ClusterReader
from kubesim.interop.realcluster.drivers import Driver
from kubesim.interop.realcluster.renaming import is_cluster_wide
from kubesim.testing.repeating.cluster import PortableCluster
from kubesim.testing.repeating.portable_world import PortableWorld
from kubesim.testing.tested_cluster import TestedCluster

Result = TypeVar("Result")


class Rehearsal(PortableWorld):
    """A simulated cluster with the limits of a real one."""

    simulated: TestedCluster

    def __init__(self, options: dict[str, Any], driver: Driver, *, may_disrupt: bool) -> None:
        super().__init__(options, driver, may_disrupt=may_disrupt)
        self.kinds: dict[Resource, None] = {}  # Those that the test has read from the cache.
        self.writes_cluster_wide = False

    def read(self, resource: Resource) -> ClusterReader:
        """Notes a kind that the test reads."""
        self.kinds[resource] = None
        return self.simulated

    async def wait(self, method: str, *arguments: Any, **named: Any) -> None:
        """Calls that method of the simulated cluster."""
        await getattr(self.simulated, method)(*arguments, **named)

    def inject(self, verb: str, arguments: dict[str, Any]) -> Awaitable[None] | None:
        """Calls that method of the simulated cluster's `faults`."""
        self._admit_fault(verb, arguments)
        result: Awaitable[None] | None = getattr(self.simulated.faults, verb)(**arguments)
        return result

    def close(self) -> None:
        """Ends the run and the cluster."""
        try:
            self.end_conditions()
        finally:
            super().close()

    def _connect(self) -> PortableCluster:
        inner = self.simulated = self.run(self._boot())
        cluster = PortableCluster(self, inner.observer, inner.client, inner.nodes, inner.kubectl)
        cluster.cache_listeners = inner.cache_listeners
        return cluster

    async def _send(self, request: Request, sending: Callable[[Request], Awaitable[Result]]) -> Result:
        self.writes_cluster_wide |= is_cluster_wide(request) and request.resource != NAMESPACES
        return await sending(request)
