"""The cluster-autoscaler's dry runs: how many nodes are missing, and whether a node can be drained.

Pods are placed on a copy of the cluster with the scheduler's default Filter plugins, each on the first node that fits.

Upstream: cluster-autoscaler/{estimator,simulator}. Left out: the one-hour limit on blocking kube-system Pods, and the
annotation value `safe-to-evict: on-completion`.
"""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field

from kubesim.api.meta import controller_of, with_fields
from kubesim.api.resources import DAEMON_SETS
from kubesim.api.stored import Stored
from kubesim.api.views import Node, Pod
from kubesim.client.client import Client
from kubesim.client.informer import Informers
from kubesim.controllers.daemon_set.nodes import node_should_run_daemon_pod
from kubesim.controllers.pod_control import get_pod_from_template
from kubesim.scheduler.cache import SchedulerCache
from kubesim.scheduler.framework.cycle_state import CycleState
from kubesim.scheduler.framework.interface import FilterPlugin, Handle, PreFilterPlugin
from kubesim.scheduler.framework.status import SKIP, SUCCESS
from kubesim.scheduler.plugins.registry import DEFAULT_PLUGINS
from kubesim.scheduler.pod_info import PodShapes, amounts, pod_requests
from kubesim.scheduler.snapshot import Snapshot

SAFE_TO_EVICT = "cluster-autoscaler.kubernetes.io/safe-to-evict"
SAFE_VOLUMES = f"{SAFE_TO_EVICT}-local-volumes"
REPLICATED_KINDS = ("ReplicaSet", "ReplicationController", "StatefulSet", "Job")
TO_BE_DELETED = "ToBeDeletedByClusterAutoscaler"
MAX_SIZE = "max node group size reached"


class ClusterSnapshot:
    """A copy of the nodes and their Pods, in which Pods and nodes can be added and moved."""

    def __init__(self, client: Client, informers: Informers) -> None:
        self._cache = SchedulerCache()
        self._snapshot = Snapshot()
        self._shapes = PodShapes()
        self._daemon_sets = informers.of(DAEMON_SETS)
        handle = Handle(self._snapshot, client, informers.of)
        plugins = (each.make(handle) for each in DEFAULT_PLUGINS)
        self._filters = [plugin for plugin in plugins if isinstance(plugin, FilterPlugin)]

    def clear(self) -> None:
        """Removes all nodes and Pods."""
        self._cache = SchedulerCache()

    def node_names(self) -> list[str]:
        """The names of the nodes, sorted."""
        return sorted(self._cache.nodes)

    def add_node(self, node: Stored, pods: Iterable[Stored]) -> None:
        """Adds a node with its Pods. Any of them that is on another node is moved."""
        self._cache.set_node(node.view(Node))
        for pod in pods:
            self._cache.add_pod(self._shapes.pod_info(pod), node.name)

    def add_template_node(self, template: Stored) -> str:
        """Adds a new node of the group with its DaemonSet Pods, and returns its name."""
        name = f"{template.name}-{len(self._cache.nodes)}"
        labels = {**template.metadata.labels, "kubernetes.io/hostname": name}
        node = Stored(0, with_fields(template.object, {"name": name, "labels": labels}, "metadata"))
        pods = []
        for owner in self._daemon_sets.list():
            if node_should_run_daemon_pod(owner, node).should_run:
                identity = {"name": f"{owner.name}-{name}", "namespace": owner.namespace}
                pods.append(Stored(0, with_fields(get_pod_from_template(owner.object), identity, "metadata")))
        self.add_node(node, pods)
        return name

    def remove_node(self, name: str) -> list[Stored]:
        """Removes a node, and returns the Pods that were on it."""
        pods = list(self._cache.nodes[name].pods.values())
        for pod in pods:
            self._cache.remove_pod(pod.uid)
        self._cache.remove_node(name)
        return [pod.stored for pod in pods]

    def schedule(self, pod: Stored, node_names: Sequence[str]) -> str:
        """Places a Pod on the first of these nodes that fits. Returns "", or else why the last one does not fit."""
        self._cache.update_snapshot(self._snapshot)
        info = self._shapes.pod_info(Stored(0, with_fields(pod.object, {"nodeName": None}, "spec")))
        state = CycleState()
        filters: list[FilterPlugin] = []
        for plugin in self._filters:
            status = SUCCESS
            if isinstance(plugin, PreFilterPlugin):
                _, status = plugin.pre_filter(state, info, self._snapshot)
            if status is SUCCESS:
                filters.append(plugin)
            elif status is not SKIP:
                return status.message
        reason = "no nodes available"
        for name in node_names:
            results = (plugin.filter(state, info, self._cache.nodes[name]) for plugin in filters)
            rejection = next((result for result in results if result is not SUCCESS), None)
            if rejection is None:
                self._cache.add_pod(info, name)
                return ""
            reason = rejection.message
        return reason


@dataclass
class ScaleUp:
    """A scale-up decision: how many nodes to add, which Pods triggered it, and why the other Pods did not."""

    machines: int = 0
    helped: list[Stored] = field(default_factory=list)
    refused: list[tuple[Stored, str]] = field(default_factory=list)
    waiting: list[Stored] = field(default_factory=list)  # These fit on nodes that were requested earlier.


def plan_scale_up(
    snapshot: ClusterSnapshot, pending: Sequence[Stored], template: Stored, upcoming: int, machines_max: int
) -> ScaleUp:
    """Decides how many nodes to add, placing the largest Pods first. `upcoming` nodes are already booting."""
    existing = snapshot.node_names()
    booting = [snapshot.add_template_node(template) for _ in range(upcoming)]
    added: list[str] = []
    plan = ScaleUp()
    for pod in sorted(pending, key=lambda pod: -sum(utilization(template, [pod]).values())):
        if snapshot.schedule(pod, existing) == "":
            continue  # The scheduler has not retried it yet.
        if snapshot.schedule(pod, booting) == "":
            plan.waiting.append(pod)
            continue
        if snapshot.schedule(pod, added) != "":
            name = snapshot.add_template_node(template)
            reason = snapshot.schedule(pod, [name])
            if reason or len(added) >= machines_max:
                snapshot.remove_node(name)
                plan.refused.append((pod, reason or MAX_SIZE))
                continue
            added.append(name)
        plan.helped.append(pod)
    plan.machines = len(added)
    return plan


def simulate_node_removal(snapshot: ClusterSnapshot, node: Stored) -> bool:
    """Whether a node's Pods fit on the other nodes. If so, they stay there and the node leaves the snapshot."""
    pods = snapshot.remove_node(node.name)
    others = snapshot.node_names()
    # During the drain, the tainted node is still a domain of topology spread constraints.
    taints = [{"key": TO_BE_DELETED, "effect": "NoSchedule"}]
    snapshot.add_node(Stored(0, with_fields(node.object, {"taints": taints}, "spec")), ())
    if all(snapshot.schedule(pod, others) == "" for pod in pods_to_move(pods)):
        snapshot.remove_node(node.name)
        return True
    snapshot.add_node(node, pods)
    return False


def utilization(node: Stored, pods: Sequence[Stored]) -> dict[str, float]:
    """The fraction of a node's allocatable CPU and memory that its Pods request."""
    allocatable = amounts(node.view(Node).status.allocatable)
    requests = [pod_requests(pod.view(Pod).spec) for pod in pods]
    shares = {}
    for name in ("cpu", "memory"):
        total = allocatable.get(name, 0)
        shares[name] = sum(each.get(name, 0) for each in requests) / total if total else 0.0
    return shares


def pods_to_move(pods: Sequence[Stored]) -> list[Stored]:
    """The Pods that a drain evicts: all except mirror Pods and DaemonSet Pods."""
    regular = (pod for pod in pods if "kubernetes.io/config.mirror" not in pod.metadata.annotations)
    return [pod for pod in regular if _owner_kind(pod) != "DaemonSet"]


def why_not_movable(pod: Stored, *, has_pdb: bool = False) -> str:
    """Why the autoscaler must not evict a Pod that is not annotated as safe to evict; "" if it may."""
    if pod.metadata.annotations.get(SAFE_TO_EVICT) == "false":
        return "is annotated as not safe to evict"
    if _owner_kind(pod) not in REPLICATED_KINDS:
        return "has no built-in controller that would replace it"
    safe_volumes = pod.metadata.annotations.get(SAFE_VOLUMES, "").split(",")
    for volume in pod.object["spec"].get("volumes") or ():
        if volume["name"] in safe_volumes:
            continue
        if "hostPath" in volume:
            return "has a hostPath volume"
        if "emptyDir" in volume and volume["emptyDir"].get("medium") != "Memory":
            return "has an emptyDir volume"
    if pod.namespace == "kube-system" and not has_pdb:
        return "is in kube-system and has no PodDisruptionBudget"
    return ""


def _owner_kind(pod: Stored) -> str:
    return str((controller_of(pod.object) or {}).get("kind", ""))
