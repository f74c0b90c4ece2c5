"""Adds the NoExecute taint to nodes that are not ready, at the rate of their zone, and removes it when they recover.

A node with Ready=False gets node.kubernetes.io/not-ready, and a node with Ready=Unknown gets
node.kubernetes.io/unreachable. The rate limit prevents a large outage from evicting all Pods at once.
Upstream: processTaintBaseEviction and doNoExecuteTaintingPass in pkg/controller/nodelifecycle.
"""

import asyncio
from collections.abc import Mapping

from kubesim.api.errors import ApiError, TransportError
from kubesim.api.stored import Stored
from kubesim.api.views import Node
from kubesim.client.informer import Informer
from kubesim.controllers.consistency import newest_version
from kubesim.controllers.node_lifecycle import rules
from kubesim.controllers.node_lifecycle.rate_limited_queue import RateLimitedQueue
from kubesim.controllers.node_lifecycle.writer import NodeWriter
from kubesim.controllers.node_lifecycle.zones import ZoneCount, decide_paused
from kubesim.controllers.taints import NOT_READY_NO_EXECUTE, UNREACHABLE_NO_EXECUTE, TaintKey, TaintPlan
from kubesim.flags.configuration import NodeLifecycleConfiguration
from kubesim.sim import NANOSECONDS_PER_SECOND, Decision, Simulation, because

PASS_PERIOD_NS = 100_000_000

# The taint changes for each status of the Ready condition. The two taints are mutually exclusive.
TAINTS_BY_READY = {
    "False": TaintPlan((NOT_READY_NO_EXECUTE,), (UNREACHABLE_NO_EXECUTE,)),
    "Unknown": TaintPlan((UNREACHABLE_NO_EXECUTE,), (NOT_READY_NO_EXECUTE,)),
}


class NoExecuteTainter:
    """Keeps one rate-limited queue of nodes per zone, and processes the queues every 100 ms."""

    def __init__(
        self, sim: Simulation, nodes: Informer, writer: NodeWriter, config: NodeLifecycleConfiguration
    ) -> None:
        self._config = config
        self._sim = sim
        self._nodes = nodes
        self._writer = writer
        self._queues: dict[str, RateLimitedQueue] = {}
        self._queued_nodes: dict[str, Stored] = {}  # The queued nodes, in the version that was queued.
        self._has_work = asyncio.Event()

    async def mark_node_for_tainting(self, node: Stored, zone: str, ready: str) -> None:
        """Queues a node that is not ready. If it already has the other NoExecute taint, swaps the taints immediately.

        A node that was processed before but does not have the taint is queued again.
        """
        plan = TAINTS_BY_READY.get(ready)
        if plan is None:
            return
        if has_taint(node, plan.remove[0]):
            with self._writer.decide(node, rules.ADD_NO_EXECUTE(ready=ready, taint=plan.add[0].key)):
                await self._writer.swap_taints(node.name, plan.add, plan.remove)
            return
        queue = self._zone_queue(zone)
        if not has_taint(node, plan.add[0]):
            queue.remove(node.name)
        if queue.add(node.name):
            self._queued_nodes[node.name] = node
            self._has_work.set()

    async def mark_node_as_reachable(self, node: Stored, zone: str, reason: Decision) -> None:
        """Removes both NoExecute taints from a node, and removes the node from the queue."""
        for taint in (UNREACHABLE_NO_EXECUTE, NOT_READY_NO_EXECUTE):
            if has_taint(node, taint):
                with self._writer.decide(node, reason):
                    await self._writer.swap_taints(node.name, (), (taint,))
        self._writer.resolve(node, reason)
        self._zone_queue(zone).remove(node.name)
        self._queued_nodes.pop(node.name, None)

    def set_rate(self, zone: str, rate: float) -> None:
        """Sets how many nodes per second may be tainted in a zone."""
        self._zone_queue(zone).set_rate(rate)
        self._has_work.set()

    def report_waits(self, zones: Mapping[str, ZoneCount]) -> None:
        """Records why each queued node has not been tainted yet."""
        for zone, queue in self._queues.items():
            if not len(queue):
                continue
            for name, seconds in queue.waits().items():
                node = self._nodes.get(name)
                if node is None or has_taint(node, UNREACHABLE_NO_EXECUTE) or has_taint(node, NOT_READY_NO_EXECUTE):
                    continue
                if seconds is None:
                    self._writer.decide(node, decide_paused(zone, zones, self._config))
                else:
                    wait = seconds + PASS_PERIOD_NS / NANOSECONDS_PER_SECOND
                    self._writer.decide(node, rules.TAINT_QUEUED(interval_seconds=1 / queue.rate, wait_seconds=wait))

    async def run(self) -> None:
        """Runs tainting passes until cancelled. Sleeps while there is no work, instead of polling as upstream does."""
        start_ns = self._sim.loop.now_ns
        while True:
            await self._has_work.wait()
            # Wake up at the next multiple of the period, when a polling loop would.
            elapsed_ns = (self._sim.loop.now_ns - start_ns) % PASS_PERIOD_NS
            await asyncio.sleep((PASS_PERIOD_NS - elapsed_ns) / 1e9)
            for queue in list(self._queues.values()):
                if len(queue):
                    await queue.try_process(self._taint_node)
            if not any(len(queue) and queue.rate > 0 for queue in self._queues.values()):
                self._has_work.clear()

    async def _taint_node(self, name: str) -> bool:
        queued = self._queued_nodes.get(name)
        node = newest_version(self._nodes.get(name), queued) if queued else None
        if node is None:
            return True  # The node was deleted, or it recovered after it had moved to another zone.
        ready = next((c.status for c in node.view(Node).status.conditions if c.type == "Ready"), "")
        plan = TAINTS_BY_READY.get(ready)
        if plan is None:
            return True  # The node became ready in the meantime.
        decision = rules.ADD_NO_EXECUTE(ready=ready, taint=plan.add[0].key)
        try:
            with because(node.revision), self._writer.decide(node, decision):
                await self._writer.swap_taints(name, plan.add, plan.remove)
        except ApiError, TransportError:
            return False
        return True

    def _zone_queue(self, zone: str) -> RateLimitedQueue:
        queue = self._queues.get(zone)
        if queue is None:
            queue = self._queues[zone] = RateLimitedQueue(self._sim.clock, self._config.eviction_rate)
        return queue


def has_taint(node: Stored, taint: TaintKey) -> bool:
    """Whether a node has a taint."""
    return any((old.key, old.effect) == taint for old in node.view(Node).spec.taints)
