"""Detects nodes whose kubelets have stopped, and taints nodes that should not run Pods.

No node reports its own crash. Every 5 s this controller checks whether each node's Lease or status has changed; after
50 s without a change it sets the node's conditions to Unknown and its Pods to not ready. Two kinds of taints follow:
NoSchedule ones mirror the conditions at once (see `taints`); a NoExecute one, added at a limited rate (see `zones`),
makes the taint eviction controller evict the Pods.

Left out: reconciliation of the beta labels of operating system and architecture.
Upstream: pkg/controller/nodelifecycle.
"""

from __future__ import annotations

import asyncio
import heapq
from collections.abc import Awaitable, Callable

from kubesim.api.errors import ApiError, TransportError
from kubesim.api.meta import with_fields
from kubesim.api.resources import LEASES, NODES
from kubesim.api.stored import Object, Stored
from kubesim.api.views import Node
from kubesim.client.informer import Informer
from kubesim.client.rate_limit import TokenBucket
from kubesim.controllers.controller import Controller, ControllerContext, RetryLaterError
from kubesim.controllers.expectations import newest
from kubesim.controllers.node_lifecycle.zones import (
    EVICTION_QPS,
    EXCLUDED_LABEL,
    NodeWriter,
    ZoneCount,
    ZoneState,
    plan_disruption,
    zone_key,
)
from kubesim.controllers.pods import NODE_INDEX, node_name, pods_by_node
from kubesim.controllers.taints import (
    NOT_READY_NO_EXECUTE,
    UNREACHABLE_NO_EXECUTE,
    TaintKey,
    TaintPlan,
    plan_no_schedule_taints,
)
from kubesim.sim import NANOSECONDS_PER_SECOND, Clock, Simulation, Tasks, because
from kubesim.sim.clock import parse_timestamp_ns

MONITOR_PERIOD_SECONDS = 5.0  # --node-monitor-period
UPDATE_TRIES_MAX = 5
UPDATE_RETRY_SECONDS = 0.02


class NodeLifecycleController(Controller):
    """The queue holds nodes whose NoSchedule taints have to change, and Pods that were bound to lost nodes."""

    name = "node-lifecycle-controller"
    service_account = "node-controller"
    event_source = "node-controller"
    workers = 8

    def __init__(self, context: ControllerContext) -> None:
        super().__init__(context)
        self._writer = NodeWriter(self.client, self.recorder, self.sim.clock)
        self._health: dict[str, NodeHealth] = {}
        self._pods_to_mark: dict[str, None] = {}  # Nodes with Pods that could not be set to not ready.
        self._zones: dict[str, ZoneState] = {}
        self._zones_changed = False
        self._membership_changed = True
        self._nodes = self.informers.of(NODES)
        self._leases = self.informers.of(LEASES)
        self._pods = pods_by_node(self.informers)
        self._tainter = NoExecuteTainter(self.sim, self._nodes, self._writer)
        self._nodes.add_handler(on_add=self._node_added, on_update=self._node_updated, on_delete=self._node_deleted)
        self._pods.add_handler(on_add=self._pod_added, on_update=self._pod_updated)

    def background(self, tasks: Tasks) -> None:
        """Starts the periodic check of all nodes, and the worker that adds NoExecute taints."""
        tasks.spawn(self._monitor_forever(), "monitor")
        tasks.spawn(self._tainter.run(), "taint")

    async def reconcile(self, key: str) -> None:
        """A node: corrects its NoSchedule taints. A Pod: marks it not ready if its node is not."""
        if "/" in key:
            pod = self._pods.get(key)
            if pod is not None and not await self._writer.mark_pods_not_ready([pod]):
                raise RetryLaterError(f"could not mark Pod {key} not ready")
            return
        node = self._nodes.get(key)
        if node is not None:
            plan = plan_no_schedule_taints(node.view(Node))
            await self._writer.swap_taints(key, plan.add, plan.remove)

    async def _monitor_forever(self) -> None:
        while True:
            with because("timer node-lifecycle/monitor"):
                await self._monitor()
            await asyncio.sleep(MONITOR_PERIOD_SECONDS)

    async def _monitor(self) -> None:
        """Checks all nodes once. A ready node without changes costs two comparisons."""
        now_ns = self.sim.loop.now_ns
        if self._membership_changed:
            await self._classify()
        get_lease = self._leases.get
        for health in list(self._health.values()):
            if health.is_settled:
                lease = get_lease(health.lease_key)
                if lease is not health.lease:
                    health.saw_lease(lease, now_ns)
                if now_ns < health.deadline_ns:
                    continue
            await self._check(health)
        if self._zones_changed:
            self._zones_changed = False
            await self._judge_zones()

    async def _classify(self) -> None:
        """Adds new nodes and drops deleted ones."""
        self._membership_changed = False
        self._zones_changed = True
        present = {node.name: node for node in self._nodes.list()}
        offset_ns = self.sim.clock.unix_ns() - self.sim.loop.now_ns
        for name, node in present.items():
            if name not in self._health:
                self._writer.record(node, "RegisteredNode", f"Node {name} event: Registered Node {name} in Controller")
                health = self._health[name] = first_look(node, self.sim.loop.now_ns, offset_ns)
                await self._release(health)  # Removes the taint of an earlier controller.
        for name in [name for name in self._health if name not in present]:
            node = self._health.pop(name).node
            self._writer.record(node, "RemovingNode", f"Node {name} event: Removing Node {name} from Controller")

    async def _check(self, health: NodeHealth) -> None:
        """Checks one node, and writes its conditions and taints if its health has changed."""
        node = newest(self._nodes.get(health.node.name), health.node)
        if node is None:
            return  # Deleted; the next check drops it.
        counted_as = (health.zone, health.ready, health.is_counted)
        now_ns = self.sim.loop.now_ns
        health.saw_node(node, now_ns)
        health.saw_lease(self._leases.get(health.lease_key), now_ns)
        before = health.ready
        try:
            if not await self._write_health(health):
                return
            await self._taint(health)
        except (ApiError, TransportError) as error:
            self._tell(node.name, error)
            return
        finally:
            self._zones_changed |= counted_as != (health.zone, health.ready, health.is_counted)
        if before == "True" and health.ready != "True":
            self._writer.record(node, "NodeNotReady", f"Node {node.name} status is now: NodeNotReady")
            await self._mark_pods(node.name)
        elif before != "True" and node.name in self._pods_to_mark:
            await self._mark_pods(node.name)
        else:
            self._pods_to_mark.pop(node.name, None)
        health.is_settled = health.ready == "True"

    async def _write_health(self, health: NodeHealth) -> bool:
        """Writes Unknown into a silent node's status; False if that failed five times."""
        for _ in range(UPDATE_TRIES_MAX):
            node = plan_node_health(health, self.sim.loop.now_ns, self.sim.clock.timestamp())
            if node is None:
                return True
            try:
                await self._update_status(health, node)
            except (ApiError, TransportError):
                await asyncio.sleep(UPDATE_RETRY_SECONDS)
                await self._reread(health)
            else:
                return True
        return False

    async def _update_status(self, health: NodeHealth, node: Object) -> None:
        written = await self.client.update_status(NODES, node)
        probe_ns = health.probe_ns
        health.saw_node(written, self.sim.loop.now_ns)
        health.probe_ns = probe_ns  # What we wrote ourselves is no sign of life.

    async def _reread(self, health: NodeHealth) -> None:
        try:
            health.saw_node(await self.client.get(NODES, health.node.name), self.sim.loop.now_ns)
        except (ApiError, TransportError):
            return

    async def _taint(self, health: NodeHealth) -> None:
        if health.ready == "True":
            await self._tainter.release(health.node, health.zone)
        elif health.heartbeat is not None:  # A node that never had the condition has no Pods to evict.
            await self._tainter.demand(health.node, health.zone, health.ready)

    async def _release(self, health: NodeHealth) -> None:
        try:
            await self._tainter.release(health.node, health.zone)
        except (ApiError, TransportError) as error:
            self._tell(health.node.name, error)

    def _tell(self, name: str, error: Exception) -> None:
        self.sim.trace.emit("reconcile_failed", controller=self.name, key=name, error=str(error))

    async def _mark_pods(self, name: str) -> None:
        if await self._writer.mark_pods_not_ready(self._pods.by_index(NODE_INDEX, name)):
            self._pods_to_mark.pop(name, None)
        else:
            self._pods_to_mark[name] = None

    async def _judge_zones(self) -> None:
        zones: dict[str, ZoneCount] = {}
        for health in self._health.values():
            if health.is_counted:
                ready, not_ready = zones.get(health.zone, ZoneCount())
                is_ready = health.ready == "True"
                zones[health.zone] = ZoneCount(ready + is_ready, not_ready + (not is_ready))
        plan = plan_disruption(zones, self._zones)
        self._zones = plan.states
        if plan.is_blind:
            for health in self._health.values():
                await self._release(health)
        if plan.sees_again:
            for health in self._health.values():
                health.probe_ns = self.sim.loop.now_ns
        for zone, rate in plan.rates.items():
            self._tainter.set_rate(zone, rate)

    def _node_added(self, node: Stored) -> None:
        self._membership_changed = True
        self._node_changed(node)

    def _node_updated(self, _old: Stored, node: Stored) -> None:
        self._node_changed(node)

    def _node_deleted(self, _node: Stored) -> None:
        self._membership_changed = True

    def _node_changed(self, node: Stored) -> None:
        health = self._health.get(node.name)
        if health is not None:
            health.is_settled = False
        if any(plan_no_schedule_taints(node.view(Node))):
            self.enqueue(node)

    def _pod_added(self, pod: Stored) -> None:
        self._pod_bound(pod, node_name(pod))

    def _pod_updated(self, old: Stored, pod: Stored) -> None:
        name = node_name(pod)
        if name != node_name(old):
            self._pod_bound(pod, name)

    def _pod_bound(self, pod: Stored, name: str) -> None:
        health = self._health.get(name)
        if health is not None and health.heartbeat is not None and health.ready != "True":
            self.enqueue(pod)


# Adds the NoExecute taint to nodes that are not ready, at the rate of their zone, and removes it.
#
# Upstream: processTaintBaseEviction and doNoExecuteTaintingPass in pkg/controller/nodelifecycle.

PASS_PERIOD_NS = 100_000_000

# By the status of a node's Ready condition: the two taints exclude each other.
TAINTS_BY_READY = {
    "False": TaintPlan((NOT_READY_NO_EXECUTE,), (UNREACHABLE_NO_EXECUTE,)),
    "Unknown": TaintPlan((UNREACHABLE_NO_EXECUTE,), (NOT_READY_NO_EXECUTE,)),
}


class NoExecuteTainter:
    """One rate-limited queue per zone, worked off every 100 ms while it is not empty."""

    def __init__(self, sim: Simulation, nodes: Informer, writer: NodeWriter) -> None:
        self._sim = sim
        self._nodes = nodes
        self._writer = writer
        self._queues: dict[str, RateLimitedQueue] = {}
        self._lost: dict[str, Stored] = {}  # The nodes in the queues, as they were when they were judged.
        self._demanded = asyncio.Event()

    async def demand(self, node: Stored, zone: str, ready: str) -> None:
        """Queues a node that is not ready; if it has the other taint, that is replaced at once.

        A node that was handled and still lacks the taint is queued again.
        """
        plan = TAINTS_BY_READY.get(ready)
        if plan is None:
            return
        if has_taint(node, plan.remove[0]):
            await self._writer.swap_taints(node.name, plan.add, plan.remove)
            return
        queue = self._queue(zone)
        if not has_taint(node, plan.add[0]):
            queue.remove(node.name)
        if queue.add(node.name):
            self._lost[node.name] = node
            self._demanded.set()

    async def release(self, node: Stored, zone: str) -> None:
        """Removes both taints from a ready node, and the node from the queue."""
        for taint in (UNREACHABLE_NO_EXECUTE, NOT_READY_NO_EXECUTE):
            if has_taint(node, taint):
                await self._writer.swap_taints(node.name, (), (taint,))
        self._queue(zone).remove(node.name)
        self._lost.pop(node.name, None)

    def set_rate(self, zone: str, rate: float) -> None:
        """Sets how many nodes a second are tainted in a zone."""
        self._queue(zone).set_rate(rate)
        self._demanded.set()

    async def run(self) -> None:
        """Works until cancelled."""
        start_ns = self._sim.loop.now_ns
        while True:
            await self._demanded.wait()
            passed_ns = (self._sim.loop.now_ns - start_ns) % PASS_PERIOD_NS
            await asyncio.sleep((PASS_PERIOD_NS - passed_ns) / 1e9)
            for queue in list(self._queues.values()):
                if len(queue):
                    await queue.work(self._taint)
            if not any(len(queue) and queue.rate > 0 for queue in self._queues.values()):
                self._demanded.clear()

    async def _taint(self, name: str) -> bool:
        node = newest(self._nodes.get(name), self._lost[name])
        if node is None:
            return True
        ready = next((c.status for c in node.view(Node).status.conditions if c.type == "Ready"), "")
        plan = TAINTS_BY_READY.get(ready)
        if plan is None:
            return True  # It came back in the meantime.
        try:
            with because(node.revision):
                await self._writer.swap_taints(name, plan.add, plan.remove)
        except (ApiError, TransportError):
            return False
        return True

    def _queue(self, zone: str) -> RateLimitedQueue:
        queue = self._queues.get(zone)
        if queue is None:
            queue = self._queues[zone] = RateLimitedQueue(self._sim.clock, EVICTION_QPS)
        return queue


def has_taint(node: Stored, taint: TaintKey) -> bool:
    """Whether a node has a taint."""
    return any((old.key, old.effect) == taint for old in node.view(Node).spec.taints)


# A queue of nodes to taint, limited to a number of nodes a second.
#
# A name that was handled is not queued again until `remove`, so that a node is tainted once for each failure. Upstream:
# pkg/controller/nodelifecycle/scheduler/rate_limited_queue.go.

BURST = 1


class RateLimitedQueue:
    """Names in the order in which they are due, behind a token bucket; a rate of 0 stops it."""

    def __init__(self, clock: Clock, rate: float) -> None:
        self._clock = clock
        self.rate = rate
        self._bucket = TokenBucket(clock, rate, BURST) if rate > 0 else None
        self._serial = 0
        self._due: dict[str, tuple[int, int]] = {}  # Name → (when, serial) of its valid entry in the heap.
        self._known: dict[str, None] = {}  # Waiting, or done and not removed.
        self._heap: list[tuple[int, int, str]] = []

    def add(self, name: str) -> bool:
        """Queues `name`, unless it is waiting or was handled."""
        if name in self._known:
            return False
        self._known[name] = None
        self._put(name, self._clock.now_ns())
        return True

    def remove(self, name: str) -> bool:
        """Removes `name`, waiting or handled; whether it was waiting."""
        self._known.pop(name, None)
        return self._due.pop(name, None) is not None

    def set_rate(self, rate: float) -> None:
        """Changes the rate; a bucket that was empty begins empty again."""
        if rate == self.rate:
            return
        was_empty = self._bucket is None or not self._bucket.try_take()
        self.rate = rate
        self._bucket = TokenBucket(self._clock, rate, BURST) if rate > 0 else None
        if was_empty and self._bucket is not None:
            self._bucket.try_take()

    async def work(self, work: Callable[[str], Awaitable[bool]]) -> None:
        """Hands out what is due as long as there are tokens; what `work` calls False stays in the queue."""
        while (name := self._head()) is not None:
            if self._bucket is None or not self._bucket.try_take():
                return
            if self._due[name][0] > self._clock.now_ns():
                return
            if await work(name):
                self._due.pop(name, None)
            elif name in self._due:
                self._put(name, self._clock.now_ns() + 1)

    def __len__(self) -> int:
        """How many names wait."""
        return len(self._due)

    def _head(self) -> str | None:
        heap = self._heap
        while heap and self._due.get(heap[0][2]) != heap[0][:2]:
            heapq.heappop(heap)
        return heap[0][2] if heap else None

    def _put(self, name: str, when_ns: int) -> None:
        self._serial += 1
        self._due[name] = (when_ns, self._serial)
        heapq.heappush(self._heap, (when_ns, self._serial, name))


# The health of each node as the node lifecycle controller sees it, and when it counts as lost. Pure.
#
# A kubelet has two heartbeats: it renews its Lease every 10 s, and posts its status every 5 minutes or after a change.
# Both contain the time of the kubelet's clock, which may be wrong. So a new time only shows that the kubelet is alive;
# how long ago that was is measured by the controller's own clock. Upstream: nodeHealthData and tryUpdateNodeHealth in
# pkg/controller/nodelifecycle.

GRACE_NS = 50 * NANOSECONDS_PER_SECOND  # --node-monitor-grace-period
STARTUP_GRACE_NS = 60 * NANOSECONDS_PER_SECOND  # --node-startup-grace-period: for a kubelet that never posted.

READY = "Ready"
# NetworkUnavailable is missing: it is not the kubelet that posts it.
KUBELET_CONDITIONS = (READY, "MemoryPressure", "DiskPressure", "PIDPressure")


class NodeHealth:
    """One node, its Lease, and the time of its last heartbeat."""

    __slots__ = (
        "grace_ns", "heartbeat", "is_counted", "is_settled", "lease", "lease_key", "node", "probe_ns", "ready",
        "renewed", "zone",
    )  # fmt: skip

    def __init__(self, node: Stored, probe_ns: int) -> None:
        self.node = node
        self.lease: Stored | None = None
        self.lease_key = f"kube-node-lease/{node.name}"
        self.renewed = ""  # The Lease's renewTime.
        self.heartbeat: str | None = None  # The Ready condition's lastHeartbeatTime; None: there is no such condition.
        self.ready = ""  # Its status.
        self.probe_ns = probe_ns  # The last heartbeat by the controller's clock.
        self.grace_ns = GRACE_NS
        self.zone = ""
        self.is_counted = True  # Whether it counts for the state of its zone.
        self.is_settled = False  # Ready, and nothing to do until `node` changes.

    @property
    def deadline_ns(self) -> int:
        """When the node counts as lost without a further heartbeat."""
        return self.probe_ns + self.grace_ns

    def saw_lease(self, lease: Stored | None, now_ns: int) -> None:
        """Notes a Lease; a renewed one is a heartbeat."""
        self.lease = lease
        if lease is None:
            return
        renewed: str = lease.object["spec"].get("renewTime") or ""  # Not through a view: this is every heartbeat.
        if self.renewed == "" or later(renewed, self.renewed):
            self.renewed = renewed
            self.probe_ns = now_ns

    def saw_node(self, node: Stored, now_ns: int) -> None:
        """Notes a node's status, and a new heartbeat in it."""
        self.node = node
        view = node.view(Node)
        self.zone = zone_key(view)
        self.is_counted = EXCLUDED_LABEL not in view.metadata.labels
        ready = next((condition for condition in view.status.conditions if condition.type == READY), None)
        if ready is None:
            self.ready = "Unknown"
            self.heartbeat = None
            self.grace_ns = STARTUP_GRACE_NS
            return
        if ready.last_heartbeat_time != self.heartbeat:
            self.probe_ns = now_ns
        self.ready = ready.status
        self.heartbeat = ready.last_heartbeat_time
        self.grace_ns = GRACE_NS


def first_look(node: Stored, now_ns: int, unix_offset_ns: int) -> NodeHealth:
    """The health of a new node; without a status its last heartbeat is its creation."""
    health = NodeHealth(node, now_ns)
    health.zone = zone_key(node.view(Node))
    conditions = node.view(Node).status.conditions
    if not any(condition.type == READY for condition in conditions):
        health.probe_ns = parse_timestamp_ns(node.view(Node).metadata.creation_timestamp) - unix_offset_ns
    return health


def plan_node_health(health: NodeHealth, now_ns: int, timestamp: str) -> Object | None:
    """The node with unknown conditions once it counts as lost; None before that, or if it has them already."""
    is_known = health.ready == "Unknown" and health.heartbeat is not None
    if now_ns < health.deadline_ns or is_known:
        return None
    return with_unknown_conditions(health.node.object, timestamp)


def with_unknown_conditions(node: Object, timestamp: str) -> Object:
    """The node with all conditions of its kubelet set to Unknown."""
    conditions: list[Object] = list((node.get("status") or {}).get("conditions") or ())
    for type_ in KUBELET_CONDITIONS:
        index = next((i for i, condition in enumerate(conditions) if condition["type"] == type_), None)
        if index is None:
            conditions.append({
                "type": type_,
                "status": "Unknown",
                "lastHeartbeatTime": node["metadata"]["creationTimestamp"],
                "lastTransitionTime": timestamp,
                "reason": "NodeStatusNeverUpdated",
                "message": "Kubelet never posted node status.",
            })  # fmt: skip
        elif conditions[index]["status"] != "Unknown":
            conditions[index] = conditions[index] | {
                "status": "Unknown",
                "lastTransitionTime": timestamp,
                "reason": "NodeStatusUnknown",
                "message": "Kubelet stopped posting node status.",
            }
    return with_fields(node, {"conditions": conditions}, "status")


def later(a: str, b: str) -> bool:
    """Whether date `a` is after date `b`; dates of one format, as a kubelet writes them, compare as text."""
    if len(a) == len(b):
        return a > b
    return bool(a) and parse_timestamp_ns(a) > parse_timestamp_ns(b)
