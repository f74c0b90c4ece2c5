"""A simulated run of a repeated test. It also finds what the test needs, before a real cluster is used."""

from __future__ import annotations

from collections.abc import Awaitable, Mapping
from typing import Any

from kubesim.api.resources import Resource
from kubesim.cluster.reader import ClusterReader
from kubesim.interop.realcluster.drivers import Driver
from kubesim.testing.repeating.cluster import PortableCluster
from kubesim.testing.repeating.portable_world import PortableWorld
from kubesim.testing.repeating.real_nodes import NodeLoad, create_placeholders
from kubesim.testing.tested_cluster import TestedCluster


class Rehearsal(PortableWorld):
    """A simulated cluster with the limits of a real one. With `loads`, its nodes are like those real ones."""

    simulated: TestedCluster

    def __init__(
        self, options: dict[str, Any], driver: Driver, *, may_disrupt: bool, loads: Mapping[str, NodeLoad] | None = None
    ) -> None:
        self.loads = loads or {}
        own = options.get("nodes", 3)
        self._has_other_nodes = bool(loads) and (own if isinstance(own, int) else len(own)) != len(self.loads)
        nodes = {"nodes": [load.as_config(name) for name, load in self.loads.items()]} if loads else {}
        super().__init__(options | nodes, driver, may_disrupt=may_disrupt)
        self.kinds: dict[Resource, None] = {}  # Those that the test has read from the cache.
        self.has_late_events = False  # Whether the test has delayed watch events.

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
        if self._has_other_nodes:
            self.refuse("its number of nodes is not that of the real cluster in every run")
        inner = self.simulated = self.run(self._boot())
        self.run(create_placeholders(inner.client, self.loads))
        connect = inner.client.make_connection
        assert connect is not None, "a simulated cluster's client has one"
        cluster = PortableCluster(self, inner.observer, inner.client, connect, inner.nodes, inner.kubectl.folder)
        cluster.cache_listeners = inner.cache_listeners
        cluster.faults.delay_events = self._delay_events
        return cluster

    def _delay_events(self, name: str, seconds: float) -> None:
        self.simulated.faults.late_events(name, seconds)
        self.has_late_events |= seconds > 0
