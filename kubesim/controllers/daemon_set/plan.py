"""Pure functions that decide which DaemonSet Pods to create and delete, and calculate the status.

Upstream: podsShouldBeOnNode and updateDaemonSetStatus in daemon_controller.go, and rollingUpdate in update.go, in
pkg/controller/daemon.
"""

from collections.abc import Callable, Mapping, Sequence
from typing import Any, NamedTuple

import msgspec

from kubesim.api.services import CONTROLLER_REVISION_HASH, TEMPLATE_GENERATION
from kubesim.api.stored import Object, Stored
from kubesim.api.views import DaemonSet, Pod, RollingUpdateDaemonSet
from kubesim.controllers.controller import RetryLaterError
from kubesim.controllers.daemon_set import rules
from kubesim.controllers.daemon_set.nodes import GENERATION_LABEL, NodeEligibility, get_target_node_name
from kubesim.controllers.deployment.plan import get_scaled_value
from kubesim.controllers.pods import is_pod_ready, is_pod_terminal, node_name, seconds_until_available
from kubesim.controllers.workload_decisions import Victim
from kubesim.sim import Rule

PodsOfNodes = Mapping[str, Sequence[Stored]]
FAILED = "FailedDaemonPod"
SUCCEEDED = "SucceededDaemonPod"


class Daemon(NamedTuple):
    """A DaemonSet during one sync. `hash` is the hash of its current Pod template."""

    owner: Stored
    hash: str
    now: float  # Seconds since 1970.

    @property
    def min_ready_seconds(self) -> int:
        """`spec.minReadySeconds`."""
        return self.owner.view(DaemonSet).spec.min_ready_seconds

    @property
    def rolling_update(self) -> RollingUpdateDaemonSet:
        """`updateStrategy.rollingUpdate`, or empty settings if the strategy is OnDelete."""
        strategy = self.owner.view(DaemonSet).spec.update_strategy
        if strategy.type != "RollingUpdate" or strategy.rolling_update is None:
            return RollingUpdateDaemonSet()
        return strategy.rolling_update

    @property
    def surge(self) -> int | str:
        """How many nodes may have two Pods during an update."""
        return self.rolling_update.max_surge or 0

    def is_new(self, pod: Stored) -> bool:
        """Whether the Pod was created from the current template."""
        labels = pod.metadata.labels
        generation = self.owner.metadata.annotations.get(TEMPLATE_GENERATION)
        is_generation = generation is not None and labels.get(GENERATION_LABEL) == generation
        return is_generation or (self.hash != "" and labels.get(CONTROLLER_REVISION_HASH) == self.hash)

    def is_available(self, pod: Stored) -> bool:
        """Whether the Pod has been ready for at least `minReadySeconds`."""
        wait = seconds_until_available(pod.view(Pod), self.min_ready_seconds, self.now)
        return wait is not None and wait <= 0

    def victims(self, pods: Sequence[Stored], rule: Rule, **values: Any) -> list[Victim]:
        """Selects the Pods that are not terminating yet for deletion by a rule."""
        return [
            Victim(pod, rule(owner=self.owner.name, node=get_target_node_name(pod.view(Pod)), **values))
            for pod in pods
            if not _is_terminating(pod)
        ]


class UpdateLimit(NamedTuple):
    """The limit of a rolling update, and the number of nodes that already count against it."""

    limit_field: str  # maxUnavailable or maxSurge.
    limit: int
    used: int


class Omitted(NamedTuple):
    """Counts the eligible nodes that a function is not given. Each has exactly one Pod, which is available."""

    nodes: int
    outdated: int  # Those whose Pod is not from the current template.


class NodePlan(msgspec.Struct, frozen=True):
    """The nodes that need a Pod, the Pods to delete, and the terminated Pods to report, each with an Event reason."""

    create: list[str]
    delete: list[Victim]
    terminated: list[tuple[str, Stored]]
    backing_off: list[Stored] = []  # Failed Pods that may not be replaced yet.
    limit: UpdateLimit | None = None  # Set for a step of a rolling update.


def node_of(pod: Stored) -> str:
    """Returns the Pod's target node, or "" if it has none or is a terminated Pod that is already being deleted."""
    view = pod.view(Pod)
    return "" if is_pod_terminal(view) and view.metadata.deletion_timestamp else get_target_node_name(view)


def group_by_node(pods: Sequence[Stored]) -> dict[str, list[Stored]]:
    """Groups Pods by `node_of`, and skips those without a node."""
    nodes: dict[str, list[Stored]] = {}
    for pod in pods:
        if node := node_of(pod):
            nodes.setdefault(node, []).append(pod)
    return nodes


def plan_nodes(
    daemon: Daemon, nodes: Mapping[str, NodeEligibility], pods: PodsOfNodes, may_kill: Callable[[str], bool]
) -> NodePlan:
    """Plans one Pod on every eligible node and none elsewhere.

    `may_kill(node)` returns whether the backoff allows replacing a failed Pod on that node now.
    """
    plan = NodePlan([], [], [])
    for node, eligibility in nodes.items():
        node_pods = pods.get(node)
        if eligibility.should_run and not node_pods:
            plan.create.append(node)
        elif eligibility.should_continue_running and node_pods:
            _pods_should_be_on_node(daemon, node, eligibility, node_pods, may_kill, plan)
        elif node_pods:
            values = {"reason": eligibility.reason, "change": eligibility.change}
            plan.delete.extend(daemon.victims(node_pods, rules.NODE_INELIGIBLE, **values))
    for node, node_pods in pods.items():  # A Pod that targets a deleted node can never be scheduled.
        if node not in nodes:
            unscheduled = [pod for pod in node_pods if not node_name(pod)]
            values = {"reason": "the node does not exist", "change": "add that node to the cluster again"}
            plan.delete.extend(daemon.victims(unscheduled, rules.NODE_INELIGIBLE, **values))
    return plan


def _pods_should_be_on_node(
    daemon: Daemon,
    node: str,
    eligibility: NodeEligibility,
    node_pods: Sequence[Stored],
    may_kill: Callable[[str], bool],
    plan: NodePlan,
) -> None:
    running = []
    for pod in node_pods:
        phase = pod.view(Pod).status.phase
        if _is_terminating(pod):
            continue
        if phase == "Failed":
            if may_kill(node):
                plan.terminated.append((FAILED, pod))
                plan.delete.extend(daemon.victims([pod], rules.POD_TERMINATED, phase=phase))
            else:
                plan.backing_off.append(pod)
        elif phase == "Succeeded":
            plan.terminated.append((SUCCEEDED, pod))
            plan.delete.extend(daemon.victims([pod], rules.POD_TERMINATED, phase=phase))
        else:
            running.append(pod)
    running.sort(key=_oldest_first)
    if not get_scaled_value(daemon.surge, 1, round_up=True):
        plan.delete.extend(daemon.victims(running[1:], rules.POD_DUPLICATE))
        return
    if not running and eligibility.should_run:
        plan.create.append(node)
    if len(running) <= 1:
        return
    new = [pod for pod in running if pod.metadata.labels.get(CONTROLLER_REVISION_HASH) == daemon.hash]
    old = [pod for pod in running if pod not in new]
    plan.delete.extend(daemon.victims([*new[1:], *old[1:]], rules.POD_DUPLICATE))
    if new and old and (not is_pod_ready(old[0].view(Pod)) or daemon.is_available(new[0])):
        plan.delete.extend(daemon.victims(old[:1], rules.POD_OUTDATED))


def rolling_update_limits(daemon: Daemon, desired: int) -> tuple[int, int]:
    """Returns maxSurge and maxUnavailable as numbers of nodes, if `desired` nodes are eligible."""
    surge = get_scaled_value(daemon.surge, desired, round_up=True)
    unavailable = get_scaled_value(daemon.rolling_update.max_unavailable or 0, desired, round_up=True)
    if desired and not surge and not unavailable:
        unavailable = 1  # Otherwise the update could never make progress.
    return surge, unavailable


def plan_rolling_update(
    daemon: Daemon, nodes: Mapping[str, NodeEligibility], pods: PodsOfNodes, omitted: Omitted
) -> NodePlan:
    """Plans the next step of a rolling update: old Pods to delete and, with maxSurge, nodes that get a second Pod."""
    desired = [node for node, eligibility in nodes.items() if eligibility.should_run]
    surge, unavailable = rolling_update_limits(daemon, len(desired) + omitted.nodes)
    # Upstream iterates over a map, so it updates the nodes in any order.
    all_pods = {node: pods.get(node, ()) for node in sorted({*pods, *desired})}
    if surge:
        return _plan_surge(daemon, nodes, all_pods, surge)
    return _plan_without_surge(daemon, all_pods, unavailable)


def _plan_without_surge(daemon: Daemon, pods: PodsOfNodes, unavailable_max: int) -> NodePlan:
    unavailable = 0
    replaced = []
    candidates = []
    for node_pods in pods.values():
        pair = _find_updated_pods_on_node(daemon, node_pods)
        if pair is None or (pair[0] is None) == (pair[1] is None):
            unavailable += 1  # `plan_nodes` creates or deletes a Pod here.
            continue
        new, old = pair
        if new is not None:
            if not daemon.is_available(new):
                unavailable += 1
        elif old is not None and not daemon.is_available(old):
            replaced.append(old)  # It is replaced regardless of the limit, but still counts against it.
            unavailable += 1
        elif old is not None:
            candidates.append(old)
    delete = daemon.victims([*replaced, *candidates[: max(0, unavailable_max - unavailable)]], rules.POD_OUTDATED)
    return NodePlan([], delete, [], limit=UpdateLimit("maxUnavailable", unavailable_max, unavailable))


def _plan_surge(daemon: Daemon, nodes: Mapping[str, NodeEligibility], pods: PodsOfNodes, surge_max: int) -> NodePlan:
    surging = available = 0
    delete: list[Stored] = []
    allowed: list[str] = []  # Replacing an unavailable Pod does not count against maxSurge.
    candidates: list[str] = []
    misscheduled: list[Stored] = []  # Available old Pods on nodes that get no new Pod.
    for node, node_pods in pods.items():
        pair = _find_updated_pods_on_node(daemon, node_pods)
        if pair is None:
            surging += 1
            continue
        new, old = pair
        serving = old or new
        is_available = serving is not None and daemon.is_available(serving)
        if is_available:
            available += 1
        if old is None:
            continue
        if new is not None and daemon.is_available(new):
            delete.append(old)
        elif new is not None:
            surging += 1
        elif node not in nodes:  # The update resumes when the Pod garbage collector has deleted the node's Pods.
            raise RetryLaterError(f'couldn\'t get node for nodeName "{node}": node "{node}" not found')
        elif nodes[node].should_run:
            (candidates if is_available else allowed).append(node)
        else:
            (misscheduled if is_available else delete).append(old)
    spare = available - sum(eligibility.should_run for eligibility in nodes.values())
    delete += misscheduled[: max(0, spare)]
    create = [*allowed, *candidates[: max(0, surge_max - surging)]]
    limit = UpdateLimit("maxSurge", surge_max, surging)
    return NodePlan(create, daemon.victims(delete, rules.POD_OUTDATED), [], limit=limit)


def _find_updated_pods_on_node(
    daemon: Daemon, node_pods: Sequence[Stored]
) -> tuple[Stored | None, Stored | None] | None:
    """Returns the new and the old Pod of a node, ignoring terminating ones, or None if there are duplicates."""
    active = [pod for pod in node_pods if not _is_terminating(pod)]
    new = [pod for pod in active if daemon.is_new(pod)]
    old = [pod for pod in active if pod not in new]
    if len(new) > 1 or len(old) > 1:
        return None
    return new[0] if new else None, old[0] if old else None


def daemon_status(daemon: Daemon, nodes: Mapping[str, NodeEligibility], pods: PodsOfNodes, omitted: Omitted) -> Object:
    """Returns the counts of the status, including those that are 0."""
    names = (
        "currentNumberScheduled",
        "numberMisscheduled",
        "desiredNumberScheduled",
        "numberReady",
        "updatedNumberScheduled",
        "numberAvailable",
        "numberUnavailable",
    )
    status: Object = dict.fromkeys(names, omitted.nodes)
    status["numberMisscheduled"] = 0
    status["updatedNumberScheduled"] -= omitted.outdated
    for node, eligibility in nodes.items():
        node_pods = pods.get(node)
        if not eligibility.should_run:
            if node_pods:
                status["numberMisscheduled"] += 1
            continue
        status["desiredNumberScheduled"] += 1
        if not node_pods:
            continue
        status["currentNumberScheduled"] += 1
        pod = min(node_pods, key=_oldest_first)
        if is_pod_ready(pod.view(Pod)):
            status["numberReady"] += 1
        if daemon.is_available(pod):
            status["numberAvailable"] += 1
        if daemon.is_new(pod):
            status["updatedNumberScheduled"] += 1
    status["numberUnavailable"] = status["desiredNumberScheduled"] - status["numberAvailable"]
    return status


def _oldest_first(pod: Stored) -> tuple[bool, str, str]:
    """A sort key: scheduled Pods first, then by creation time and name."""
    return not node_name(pod), pod.metadata.creation_timestamp, pod.name


def _is_terminating(pod: Stored) -> bool:
    return bool(pod.metadata.deletion_timestamp)
