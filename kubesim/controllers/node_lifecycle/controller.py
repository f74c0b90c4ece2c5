"""The monitoring loop of the node lifecycle controller.

A node cannot report its own crash, so the controller looks for missing heartbeats. By default, it checks every 5 s
whether each node's Lease or status has been updated. After 50 s without a heartbeat (`health.py`), it
confirms with the API server that the Lease has not changed (`lease_check.py`). Then it:

1. sets the node's conditions to Unknown,
2. queues the node for a NoExecute taint (`tainter.py`), which starts the eviction of its Pods,
3. marks the node's Pods as not ready, so that Services stop sending traffic to them.

Separately, the workers mirror node conditions as NoSchedule taints, which keep new Pods off the node, and keep the
deprecated beta labels for operating system and architecture equal to the stable ones. Unlike upstream, they retry a
failed write instead of waiting for the node's next update.

Left out: upstream
- remembers the last heartbeat of a deleted node, and applies it to a new node with the same name,
- stops retrying a status update if it cannot read the node, and omits such a node from its zone for that pass,
- judges a newly bound Pod by the node's status at its last heartbeat, not at the last check,
- resets the rate limit of a zone in every pass if all of its nodes have the exclude-disruption label.

Upstream: pkg/controller/nodelifecycle/node_lifecycle_controller.go.
"""

import asyncio
from collections.abc import Mapping

from kubesim.api.errors import ApiError, TransportError
from kubesim.api.resources import LEASES, NODES
from kubesim.api.stored import Stored
from kubesim.api.views import Node
from kubesim.controllers.consistency import newest_version
from kubesim.controllers.controller import Controller, ControllerContext, RetryLaterError
from kubesim.controllers.node_lifecycle import rules
from kubesim.controllers.node_lifecycle.health import NodeHealth, new_node_health, plan_node_health
from kubesim.controllers.node_lifecycle.lease_check import LeaseCheck
from kubesim.controllers.node_lifecycle.reporter import HealthReporter, decide_no_schedule
from kubesim.controllers.node_lifecycle.tainter import NoExecuteTainter
from kubesim.controllers.node_lifecycle.writer import NodeWriter
from kubesim.controllers.node_lifecycle.zones import ZoneCount, ZoneState, plan_disruption
from kubesim.controllers.pods import NODE_INDEX, node_name, pods_by_node
from kubesim.controllers.taints import plan_no_schedule_taints
from kubesim.sim import NANOSECONDS_PER_SECOND, Decision, Tasks, because

UPDATE_TRIES_MAX = 5
UPDATE_RETRY_SECONDS = 0.02
BETA_LABELS = {"kubernetes.io/os": "beta.kubernetes.io/os", "kubernetes.io/arch": "beta.kubernetes.io/arch"}


class NodeLifecycleController(Controller):
    """Monitors node health. The queue holds nodes with outdated taints or labels, and Pods on unready nodes."""

    name = "node-lifecycle-controller"
    service_account = "node-controller"
    event_source = "node-controller"
    workers = 8

    def __init__(self, context: ControllerContext) -> None:
        super().__init__(context)
        self._config = context.config.node_lifecycle
        self._writer = NodeWriter(self.client, self.recorder, self.sim)
        self._health: dict[str, NodeHealth] = {}
        self._nodes_to_retry: dict[str, None] = {}  # Nodes whose Pods could not all be marked as not ready.
        self._zone_states: dict[str, ZoneState] = {}
        self._zone_counts: dict[str, ZoneCount] = {}
        self._zones_changed = False
        self._membership_changed = True
        self._nodes = self.informers.of(NODES)
        self._leases = self.informers.of(LEASES)
        self._lease_check = LeaseCheck(self.client, self._leases)
        self._pods = pods_by_node(self.informers)
        self._reporter = HealthReporter(self._writer, self._pods)
        self._tainter = NoExecuteTainter(self.sim, self._nodes, self._writer, self._config)
        self._nodes.add_handler(on_add=self._node_added, on_update=self._node_updated, on_delete=self._node_deleted)
        self._pods.add_handler(on_add=self._pod_added, on_update=self._pod_updated)

    def background(self, tasks: Tasks) -> None:
        """Starts the monitoring loop and the worker that adds NoExecute taints."""
        tasks.spawn(self._run_monitor(), "monitor")
        tasks.spawn(self._tainter.run(), "taint")

    async def reconcile(self, key: str) -> None:
        """Updates the NoSchedule taints and labels of a node, or marks a Pod on an unready node as not ready."""
        if "/" in key:
            await self._process_pod(key)
            return
        node = self._nodes.get(key)
        if node is None:
            return
        plan = plan_no_schedule_taints(node.view(Node))
        with self.decide(node, decide_no_schedule(node.view(Node))):
            await self._writer.swap_taints(key, plan.add, plan.remove)
        if labels := plan_beta_labels(node.metadata.labels):
            await self._writer.set_labels(key, labels)

    async def _process_pod(self, key: str) -> None:
        pod = self._pods.get(key)
        if pod is None or not self._is_node_not_ready(node_name(pod)):
            return
        if not await self._writer.mark_pods_not_ready([pod]):
            raise RetryLaterError(f"could not mark Pod {key} not ready")

    def _is_node_not_ready(self, name: str) -> bool:
        """Whether a node had a Ready condition other than True at its last check."""
        health = self._health.get(name)
        return health is not None and health.heartbeat is not None and health.ready != "True"

    def subject_of(self, key: str) -> str:
        """Returns the Pod or the Node that a key refers to."""
        return f"Pod {key}" if "/" in key else f"Node {key}"

    async def _run_monitor(self) -> None:
        while True:
            with because("timer node-lifecycle/monitor"):
                await self._monitor_node_health()
            await self._sleep_until_next_check()  # Sleeps for one period, unless the simulator skips idle time.

    async def _sleep_until_next_check(self) -> None:
        """Sleeps for one period. Upstream has no counterpart to the rest, which supports skipping idle time."""
        since_ns = self.sim.loop.now_ns
        were_checks_skipped = await self.sim.loop.sleep_period(self._config.monitor_period, self._is_idle)
        # With a long period, a skip can also fit between two checks.
        if were_checks_skipped or (self.sim.loop.idle.has_skipped_since(since_ns) and self._is_idle()):
            # The heartbeats of healthy nodes were skipped too. They must not count as missed.
            for health in self._health.values():
                if not health.has_expired:
                    health.probe_ns = self.sim.loop.now_ns

    def _is_idle(self) -> bool:
        """Whether every node has expired, or has sent a heartbeat since the last possible fault.

        A grace period that can expire between two heartbeats needs every check.
        """
        since_ns = self.sim.loop.idle.last_activity_ns + round(self._config.monitor_period * NANOSECONDS_PER_SECOND)
        is_known = all(health.has_expired or health.probe_ns > since_ns for health in self._health.values())
        can_expire = any(health.grace_seconds < health.overdue_seconds for health in self._health.values())
        can_recover = any(health.is_catching_up(self.sim.loop.now_ns) for health in self._health.values())
        return is_known and not can_expire and not can_recover and not self._nodes_to_retry

    async def _monitor_node_health(self) -> None:
        """Checks the heartbeats of all nodes once, then adjusts the eviction rates of the zones."""
        now_ns = self.sim.loop.now_ns
        if self._membership_changed:
            await self._classify_nodes()
        is_cache_stale = self._lease_check.is_cache_stale()
        for health in list(self._health.values()):
            if is_cache_stale:
                self._skip_node(health)
            # Skip the full check for healthy nodes: a cluster can have thousands of them.
            elif not health.is_still_healthy(self._leases.get(health.lease_key), now_ns):
                await self._check_node(health)
                is_cache_stale = self._lease_check.is_cache_stale()
        if self._zones_changed:
            self._zones_changed = False
            await self._handle_disruption()
        self._tainter.report_waits(self._zone_counts)

    async def _classify_nodes(self) -> None:
        """Starts tracking new nodes, and stops tracking deleted ones."""
        self._membership_changed = False
        self._zones_changed = True
        nodes = {node.name: node for node in self._nodes.list()}
        offset_ns = self.sim.clock.unix_ns() - self.sim.loop.now_ns
        for name, node in nodes.items():
            if name not in self._health:
                self._writer.record_node_event(
                    node, "RegisteredNode", f"Node {name} event: Registered Node {name} in Controller"
                )
                health = new_node_health(node, self.sim.loop.now_ns, offset_ns, self._config)
                self._health[name] = health
                # Removes any NoExecute taint that a previous leader added.
                await self._mark_node_as_reachable(health, rules.NODE_REGISTERED())
        for name in [name for name in self._health if name not in nodes]:
            node = self._health.pop(name).node
            self._nodes_to_retry.pop(name, None)
            self._reporter.node_deleted(name)
            self._writer.record_node_event(
                node, "RemovingNode", f"Node {name} event: Removing Node {name} from Controller"
            )

    def _skip_node(self, health: NodeHealth) -> None:
        """Records why an overdue node is not checked."""
        if health.is_overdue(self.sim.loop.now_ns):
            health.is_settled = False
            health.objection = rules.LEASE_CACHE_STALE()
            self._reporter.node_checked(health, self.sim.loop.now_ns)

    async def _check_node(self, health: NodeHealth) -> None:
        """Checks one node, and updates its conditions, taints and Pods if its health has changed."""
        node = newest_version(self._nodes.get(health.node.name), health.node)
        if node is None:
            return  # The node was deleted. The next pass stops tracking it.
        zone_entry = (health.zone, health.ready, health.is_counted)
        now_ns = self.sim.loop.now_ns
        health.observe_node(node, now_ns)
        health.observe_lease(self._leases.get(health.lease_key), now_ns)
        previous_ready = health.ready
        is_updated = await self._try_update_node_health(health)
        is_tainting_done = is_updated and await self._process_taint_based_eviction(health)
        self._zones_changed |= zone_entry != (health.zone, health.ready, health.is_counted)
        self._reporter.node_checked(health, now_ns)
        if not is_updated:
            return
        if previous_ready == "True" and health.ready != "True":
            self._writer.record_node_event(node, "NodeNotReady", f"Node {node.name} status is now: NodeNotReady")
            await self._mark_pods_not_ready(node.name)
        elif previous_ready != "True" and node.name in self._nodes_to_retry:
            await self._mark_pods_not_ready(node.name)
        else:
            self._nodes_to_retry.pop(node.name, None)
        health.is_settled = is_tainting_done and health.ready == "True" and not health.is_overdue(now_ns)

    async def _try_update_node_health(self, health: NodeHealth) -> bool:
        """Sets the node's conditions to Unknown if its grace period has expired. Returns False if that fails."""
        health.objection = None
        for _ in range(UPDATE_TRIES_MAX):
            node = plan_node_health(health, self.sim.loop.now_ns, self.sim.clock.timestamp())
            if node is None:
                return True
            health.objection = await self._lease_check.find_objection(health)
            if health.objection is not None:
                return False
            try:
                with self.decide(health.node, rules.MARK_UNKNOWN(grace_seconds=health.grace_seconds)):
                    health.observe_own_write(await self.client.update_status(NODES, node))
            except ApiError, TransportError:
                await asyncio.sleep(UPDATE_RETRY_SECONDS)
                await self._reload_node(health)
            else:
                return True
        return False

    async def _reload_node(self, health: NodeHealth) -> None:
        try:
            health.observe_node(await self.client.get(NODES, health.node.name), self.sim.loop.now_ns)
        except ApiError, TransportError:
            return

    async def _process_taint_based_eviction(self, health: NodeHealth) -> bool:
        """Queues an unready node for its NoExecute taint, or removes it from a ready one. False if a write failed."""
        if health.ready == "True":
            return await self._mark_node_as_reachable(health, rules.NODE_RECOVERED())
        if health.heartbeat is None:
            return True  # The node is still in its startup grace period.
        try:
            await self._tainter.mark_node_for_tainting(health.node, health.zone, health.ready)
        except (ApiError, TransportError) as error:
            self._log_failure(health.node.name, error)
            return False
        return True

    async def _mark_node_as_reachable(self, health: NodeHealth, reason: Decision) -> bool:
        try:
            await self._tainter.mark_node_as_reachable(health.node, health.zone, reason)
        except (ApiError, TransportError) as error:
            self._log_failure(health.node.name, error)
            return False
        return True

    def _log_failure(self, name: str, error: Exception) -> None:
        self.sim.trace.emit("reconcile_failed", controller=self.name, key=name, error=str(error))

    async def _mark_pods_not_ready(self, name: str) -> None:
        if await self._writer.mark_pods_not_ready(self._pods.by_index(NODE_INDEX, name)):
            self._nodes_to_retry.pop(name, None)
        else:
            self._nodes_to_retry[name] = None

    async def _handle_disruption(self) -> None:
        """Slows down or stops evictions when a large share of the nodes is not ready."""
        zones: dict[str, ZoneCount] = {}
        for health in self._health.values():
            if health.is_counted:
                ready, not_ready = zones.get(health.zone, ZoneCount())
                if health.ready == "True":
                    ready += 1
                else:
                    not_ready += 1
                zones[health.zone] = ZoneCount(ready, not_ready)
        plan = plan_disruption(zones, self._zone_states, self._config)
        self._zone_states = plan.states
        self._zone_counts = zones
        if plan.enters_full_disruption:
            for health in self._health.values():
                reason = rules.NODE_RECOVERED()  # Only a node that is excluded from the count can be ready.
                if health.ready != "True":
                    reason = rules.ALL_NODES_NOT_READY()
                    self.decide(health.node, reason)
                await self._mark_node_as_reachable(health, reason)
        if plan.leaves_full_disruption:
            # Give the other kubelets a full grace period to reconnect too.
            for health in self._health.values():
                health.probe_ns = self.sim.loop.now_ns
        for zone, rate in plan.rates.items():
            self._tainter.set_rate(zone, rate)

    def _node_added(self, node: Stored) -> None:
        self._membership_changed = True
        self._node_changed(node)

    def _node_updated(self, old: Stored, node: Stored) -> None:
        if node.revision < old.revision and node.name in self._health:
            self._health[node.name].node = node  # An etcd restore has undone the newer versions.
        self._node_changed(node)
        if old.view(Node).spec.unschedulable != node.view(Node).spec.unschedulable:
            self.enqueue(node)  # Updates the decision, even if the same write has already changed the taint.

    def _node_deleted(self, _node: Stored) -> None:
        self._membership_changed = True

    def _node_changed(self, node: Stored) -> None:
        health = self._health.get(node.name)
        if health is not None:
            health.is_settled = False
        plan = plan_no_schedule_taints(node.view(Node))
        if plan.add or plan.remove or plan_beta_labels(node.metadata.labels):
            self.enqueue(node)

    def _pod_added(self, pod: Stored) -> None:
        self._pod_bound(pod, node_name(pod))

    def _pod_updated(self, old: Stored, pod: Stored) -> None:
        name = node_name(pod)
        if name != node_name(old):
            self._pod_bound(pod, name)

    def _pod_bound(self, pod: Stored, name: str) -> None:
        self._reporter.pod_bound(pod, name)
        if self._is_node_not_ready(name):
            self.enqueue(pod)


def plan_beta_labels(labels: Mapping[str, str]) -> dict[str, str]:
    """Returns the beta labels that are missing or differ from their stable counterparts."""
    desired = {beta: labels[stable] for stable, beta in BETA_LABELS.items() if stable in labels}
    return {name: value for name, value in desired.items() if labels.get(name) != value}
