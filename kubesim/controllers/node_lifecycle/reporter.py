"""Records what the node lifecycle controller is waiting for, as decisions about a node and about its Pods."""

import math

from kubesim.api.stored import Stored
from kubesim.api.views import Node, Pod
from kubesim.client.informer import Informer
from kubesim.controllers.node_lifecycle import rules
from kubesim.controllers.node_lifecycle.health import NodeHealth
from kubesim.controllers.node_lifecycle.writer import NodeWriter
from kubesim.controllers.pods import NODE_INDEX, is_pod_terminal
from kubesim.controllers.taints import UNSCHEDULABLE, get_desired_no_schedule_keys
from kubesim.sim import NANOSECONDS_PER_SECOND, Decision, Effect


class HealthReporter:
    """Records a node's heartbeat state after each check. Visits the node's Pods only when their decision changes."""

    def __init__(self, writer: NodeWriter, pods: Informer) -> None:
        self._writer = writer
        self._pods = pods
        self._pod_decisions: dict[str, Decision] = {}  # By node name.

    def node_checked(self, health: NodeHealth, now_ns: int) -> None:
        """Records the result of a check."""
        self._record(health.node, decide_heartbeat(health, now_ns))
        self._record_for_pods(health.node.name, decide_pods(health, now_ns))

    def node_deleted(self, name: str) -> None:
        """Ends the wait of a deleted node's Pods, which the Pod garbage collector takes over."""
        self._record_for_pods(name, rules.POD_NODE_CLEARED(node=name))
        del self._pod_decisions[name]

    def pod_bound(self, pod: Stored, node: str) -> None:
        """Records the wait for a Pod that arrives on an unhealthy node."""
        decision = self._pod_decisions.get(node)
        if decision is not None and decision.rule.effect is Effect.WAITS:
            self._record(pod, decision)

    def _record_for_pods(self, node: str, decision: Decision) -> None:
        if self._pod_decisions.get(node) == decision:
            return
        self._pod_decisions[node] = decision
        for pod in self._pods.by_index(NODE_INDEX, node):
            is_finished = is_pod_terminal(pod.view(Pod))
            self._record(pod, rules.POD_NODE_CLEARED(node=node) if is_finished else decision)

    def _record(self, subject: Stored, decision: Decision) -> None:
        if decision.rule.effect is Effect.WAITS:
            self._writer.decide(subject, decision)
        else:
            self._writer.resolve(subject, decision)


def decide_heartbeat(health: NodeHealth, now_ns: int) -> Decision:
    """Returns the state of a node's heartbeat. A grace period takes effect at the first check after its end."""
    if health.is_unreachable:
        return rules.UNREACHABLE(grace_seconds=health.grace_seconds)
    if health.objection is not None:
        return health.objection
    if not health.is_overdue(now_ns):
        return rules.HEARTBEAT_ON_TIME()
    remaining_seconds = (health.deadline_ns - now_ns) / NANOSECONDS_PER_SECOND
    period_seconds = health.config.monitor_period
    checks = max(1, math.ceil(remaining_seconds / period_seconds))
    return rules.HEARTBEAT_OVERDUE(grace_seconds=health.grace_seconds, wait_seconds=checks * period_seconds)


def decide_pods(health: NodeHealth, now_ns: int) -> Decision:
    """Returns what a node's health means for its Pods."""
    name = health.node.name
    if health.ready != "True" and health.heartbeat is not None:
        return rules.POD_NODE_NOT_READY(node=name, ready=health.ready, waits_for=[f"Node {name}"])
    if health.is_overdue(now_ns):
        return rules.POD_NODE_OVERDUE(node=name, waits_for=[f"Node {name}"])
    return rules.POD_NODE_CLEARED(node=name)


def decide_no_schedule(node: Node) -> Decision:
    """Returns the reason for a node's NoSchedule taints."""
    taints = get_desired_no_schedule_keys(node)
    if UNSCHEDULABLE in taints:
        return rules.CORDONED()
    return rules.CONDITION_TAINTS(taints=taints) if taints else rules.SCHEDULABLE()
