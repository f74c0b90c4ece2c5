"""A simulated run of a repeated test. It also finds what the test needs, before a real cluster is used."""

import asyncio
from collections.abc import Awaitable, Mapping
from typing import Any, NamedTuple

from kubesim.api.resources import Resource
from kubesim.cluster.reader import ClusterReader
from kubesim.compare.real_cluster.drivers import Driver
from kubesim.phrases import join_names
from kubesim.sim.latencies import Subject
from kubesim.testing.properties.races.report import describe_delay, may_be_slow
from kubesim.testing.properties.races.timings import Timing, subjects_of
from kubesim.testing.repeating.cluster import PortableCluster
from kubesim.testing.repeating.portable_world import PortableWorld
from kubesim.testing.repeating.real_nodes import NodeLoad, create_placeholders
from kubesim.testing.repeating.verdict import Ending
from kubesim.testing.test_run.cluster import TestedCluster

OWN_DELAY = "the test called `late_events`, which does nothing on a real cluster"


class Setting(NamedTuple):
    """What varies between the simulated runs of one example."""

    seed: int
    loads: Mapping[str, NodeLoad]  # The nodes are like these real ones. If it is empty, they are the test's own.
    timing: Timing


class Rehearsal(PortableWorld):
    """A simulated cluster with the limits of a real one."""

    simulated: TestedCluster

    def __init__(self, options: dict[str, Any], driver: Driver, setting: Setting, *, may_disrupt: bool) -> None:
        loads = setting.loads
        own = options.get("nodes", 3)
        self._has_other_nodes = bool(loads) and (own if isinstance(own, int) else len(own)) != len(loads)
        nodes = {"nodes": [load.as_config(name) for name, load in loads.items()]} if loads else {}
        super().__init__(options | nodes | {"seed": setting.seed, "timing": {}}, driver, may_disrupt=may_disrupt)
        self.setting = setting
        self.kinds: dict[Resource, None] = {}  # Those that the test has read from the cache.
        self.subjects: set[Subject] = set()  # What a search for races may delay.
        self._calls_late_events = False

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
        self.run(create_placeholders(inner.client, self.setting.loads))
        connect = inner.client.make_connection
        assert connect is not None, "a simulated cluster's client has one"
        cluster = PortableCluster(self, inner.observer, inner.client, connect, inner.nodes, inner.kubectl.folder)
        cluster.cache_listeners = inner.cache_listeners
        cluster.kubectl.around_commands = inner.kubectl.around_commands
        cluster.kubectl.wait_for_proxies = inner.kubectl.wait_for_proxies
        cluster.lost_time = inner.lost_time
        cluster.faults.delay_events = self._delay_events
        self._begin_test(cluster)
        return cluster

    def _begin_test(self, cluster: PortableCluster) -> None:
        """The latencies begin only now, so that the placeholders are on time."""
        del cluster
        self.simulated.lost_time.start(self.setting.timing)

    def _delay_events(self, name: str, seconds: float, *, only: str = "") -> None:
        self.simulated.faults.late_events(name, seconds, only=only)
        self._calls_late_events |= seconds > 0

    async def _find_ending(self) -> Ending:
        inner = self.simulated
        if self._searches_races:
            self.subjects = subjects_of(inner)
        delays = inner.sim.network.latencies.delays_until(self._loop.now_ns) if self.setting.timing else {}
        if not delays:
            ending = await super()._find_ending()
            return ending._replace(delay=OWN_DELAY if self._calls_late_events else "")
        # Both begin at this moment, and advance the time. Of the error, `Failure.is_at_change` says what matters.
        ending, is_slow = await asyncio.gather(super()._find_ending(), may_be_slow(inner, AssertionError()))
        delay = join_names(describe_delay(*each) for each in sorted(delays.items()))
        return ending._replace(delay=delay, is_race=not is_slow, is_slow=is_slow)
