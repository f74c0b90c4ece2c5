"""Decides which Pods of a DaemonSet to create and delete, the steps of its update, and its status. Pure.

Upstream: podsShouldBeOnNode, updateDaemonSetStatus in pkg/controller/daemon/daemon_controller.go, rollingUpdate in
update.go.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from typing import NamedTuple

import msgspec

from kubesim.api.meta import with_fields
from kubesim.api.scheduling import compile_terms, tolerates
from kubesim.api.services import CONTROLLER_REVISION_HASH, TEMPLATE_GENERATION
from kubesim.api.stored import Object, Stored
from kubesim.api.views import DaemonSet, Node, NodeSelectorTerm, Pod, PodSpec, RollingUpdateDaemonSet, Toleration, read
from kubesim.controllers.deployment.plan import scaled
from kubesim.controllers.pod_owner import pod_from_template
from kubesim.controllers.pods import is_ready, is_terminal, node_name, seconds_until_available
from kubesim.controllers.taints import (
    CONDITION_TAINTS,
    NO_EXECUTE,
    NO_SCHEDULE,
    NOT_READY,
    UNREACHABLE,
    UNSCHEDULABLE,
)

PodsOfNodes = Mapping[str, Sequence[Stored]]
FAILED = "FailedDaemonPod"
SUCCEEDED = "SucceededDaemonPod"


class Daemon(NamedTuple):
    """A DaemonSet in one sync; `hash` is that of its present template."""

    owner: Stored
    hash: str
    now: float  # Seconds since 1970.

    @property
    def minimum(self) -> int:
        """minReadySeconds."""
        return self.owner.view(DaemonSet).spec.min_ready_seconds

    @property
    def rolling_update(self) -> RollingUpdateDaemonSet:
        """`updateStrategy.rollingUpdate`; without a surge if the strategy is OnDelete."""
        strategy = self.owner.view(DaemonSet).spec.update_strategy
        if strategy.type != "RollingUpdate" or strategy.rolling_update is None:
            return RollingUpdateDaemonSet()
        return strategy.rolling_update

    @property
    def surge(self) -> int | str:
        """How many nodes may have two Pods during an update."""
        return self.rolling_update.max_surge or 0

    def is_new(self, pod: Stored) -> bool:
        """Whether the Pod is of the present template."""
        labels = pod.metadata.labels
        generation = self.owner.metadata.annotations.get(TEMPLATE_GENERATION)
        is_generation = generation is not None and labels.get(GENERATION_LABEL) == generation
        return is_generation or (self.hash != "" and labels.get(CONTROLLER_REVISION_HASH) == self.hash)

    def is_available(self, pod: Stored) -> bool:
        """Whether the Pod has been ready long enough."""
        wait = seconds_until_available(pod.view(Pod), self.minimum, self.now)
        return wait is not None and wait <= 0


class NodePlan(msgspec.Struct, frozen=True):
    """Nodes to create Pods for, Pods to delete, and ended Pods to record an event about, with its reason."""

    create: list[str]
    delete: list[Stored]
    ended: list[tuple[str, Stored]]


def by_node(pods: Sequence[Stored]) -> dict[str, list[Stored]]:
    """The Pods by the node that they are meant for, without ended ones that are being deleted."""
    nodes: dict[str, list[Stored]] = {}
    for pod in pods:
        view = pod.view(Pod)
        node = target_node(view)
        if node and not (is_terminal(view) and view.metadata.deletion_timestamp):
            nodes.setdefault(node, []).append(pod)
    return nodes


def plan_nodes(
    daemon: Daemon, nodes: Mapping[str, Wanted], pods: PodsOfNodes, may_kill: Callable[[str], bool]
) -> NodePlan:
    """One Pod on every node that needs one, none elsewhere; `may_kill(node)`: whether to replace a failed one now."""
    plan = NodePlan([], [], [])
    for node, wanted in nodes.items():
        present = pods.get(node)
        if wanted.run and not present:
            plan.create.append(node)
        elif wanted.stay and present:
            _plan_node(daemon, node, wanted, present, may_kill, plan)
        elif present:
            plan.delete.extend(pod for pod in present if not _is_leaving(pod))
    for node, present in pods.items():  # Meant for deleted nodes: they can never be bound.
        if node not in nodes:
            plan.delete.extend(pod for pod in present if not node_name(pod) and not _is_leaving(pod))
    return plan


def _plan_node(
    daemon: Daemon, node: str, wanted: Wanted, present: Sequence[Stored], may_kill: Callable[[str], bool],
    plan: NodePlan,
) -> None:  # fmt: skip
    running = []
    for pod in present:
        phase = pod.view(Pod).status.phase
        if _is_leaving(pod):
            continue
        if phase == "Failed":
            if may_kill(node):
                plan.ended.append((FAILED, pod))
                plan.delete.append(pod)
        elif phase == "Succeeded":
            plan.ended.append((SUCCEEDED, pod))
            plan.delete.append(pod)
        else:
            running.append(pod)
    running.sort(key=_oldest_first)
    if daemon.surge in (0, "0%"):
        plan.delete.extend(running[1:])
        return
    if not running and wanted.run:
        plan.create.append(node)
    if len(running) <= 1:
        return
    new = [pod for pod in running if pod.metadata.labels.get(CONTROLLER_REVISION_HASH) == daemon.hash]
    old = [pod for pod in running if pod not in new]
    plan.delete.extend([*new[1:], *old[1:]])
    if new and old and (not is_ready(old[0].view(Pod)) or daemon.is_available(new[0])):
        plan.delete.append(old[0])


def plan_update(daemon: Daemon, nodes: Mapping[str, Wanted], pods: PodsOfNodes) -> NodePlan:
    """The next step of a rolling update: old Pods to delete, or with a surge nodes to get a second one."""
    desired = [node for node, wanted in nodes.items() if wanted.run]
    surge = scaled(daemon.surge, len(desired), round_up=True)
    unavailable = scaled(daemon.rolling_update.max_unavailable or 1, len(desired), round_up=True)
    all_pods = {**pods, **{node: pods.get(node, ()) for node in desired}}
    if surge:
        return _plan_surge(daemon, nodes, all_pods, surge)
    return _plan_replacing(daemon, all_pods, unavailable or 1)


def _plan_replacing(daemon: Daemon, pods: PodsOfNodes, unavailable_max: int) -> NodePlan:
    unavailable = 0
    replaced = []
    candidates = []
    for present in pods.values():
        pair = _new_and_old(daemon, present)
        if pair is None or (pair[0] is None) == (pair[1] is None):
            unavailable += 1  # `plan_nodes` creates or deletes a Pod here.
            continue
        new, old = pair
        if new is not None:
            unavailable += not daemon.is_available(new)
        elif old is not None and not daemon.is_available(old):
            replaced.append(old)
        elif old is not None and unavailable < unavailable_max:
            candidates.append(old)
    return NodePlan([], [*replaced, *candidates[: max(0, unavailable_max - unavailable)]], [])


def _plan_surge(daemon: Daemon, nodes: Mapping[str, Wanted], pods: PodsOfNodes, surge_max: int) -> NodePlan:
    surging = 0
    delete: list[Stored] = []
    allowed: list[str] = []
    candidates: list[str] = []
    for node, present in pods.items():
        pair = _new_and_old(daemon, present)
        if pair is None:
            surging += 1
            continue
        new, old = pair
        if old is None or (new is None and not nodes.get(node, Wanted(run=False, stay=False)).run):
            continue
        if new is None:
            (candidates if daemon.is_available(old) else allowed).append(node)
        elif not daemon.is_available(old) or daemon.is_available(new):
            delete.append(old)
        else:
            surging += 1
    return NodePlan([*allowed, *candidates[: max(0, surge_max - surging)]], delete, [])


def _new_and_old(daemon: Daemon, present: Sequence[Stored]) -> tuple[Stored | None, Stored | None] | None:
    """The new and the old Pod of a node, without terminating ones; None if there are several of one kind."""
    staying = [pod for pod in present if not _is_leaving(pod)]
    new = [pod for pod in staying if daemon.is_new(pod)]
    old = [pod for pod in staying if pod not in new]
    if len(new) > 1 or len(old) > 1:
        return None
    return new[0] if new else None, old[0] if old else None


def daemon_status(daemon: Daemon, nodes: Mapping[str, Wanted], pods: PodsOfNodes) -> Object:
    """The counts of the status, zeros included."""
    names = ("currentNumberScheduled", "numberMisscheduled", "desiredNumberScheduled", "numberReady",
             "updatedNumberScheduled", "numberAvailable", "numberUnavailable")  # fmt: skip
    status: Object = dict.fromkeys(names, 0)
    for node, wanted in nodes.items():
        present = pods.get(node)
        if not wanted.run:
            status["numberMisscheduled"] += bool(present)
            continue
        status["desiredNumberScheduled"] += 1
        if not present:
            continue
        status["currentNumberScheduled"] += 1
        pod = min(present, key=_oldest_first)
        status["numberReady"] += is_ready(pod.view(Pod))
        status["numberAvailable"] += daemon.is_available(pod)
        status["updatedNumberScheduled"] += daemon.is_new(pod)
    status["numberUnavailable"] = status["desiredNumberScheduled"] - status["numberAvailable"]
    return status


def _oldest_first(pod: Stored) -> tuple[bool, str, str]:
    """Sorts bound Pods first, then by age and name."""
    return not node_name(pod), pod.metadata.creation_timestamp, pod.name


def _is_leaving(pod: Stored) -> bool:
    return bool(pod.metadata.deletion_timestamp)


# -- nodes ---------------------------------------------------------------------------------------------
# Decides which nodes need a Pod of a DaemonSet, and makes that Pod. Pure.
#
# A daemon's Pod is made for one node: its required node affinity names the node, so the default scheduler can bind it
# only there. It tolerates the taints of nodes that are not ready, under pressure or cordoned. A node with a taint that
# the Pod does not tolerate gets none; a Pod that is there already stays unless the taint is NoExecute. So on a crashed
# node (NoSchedule unreachable) the Pod stays and counts as misscheduled.
# Upstream: NodeShouldRunDaemonPod in pkg/controller/daemon and pkg/controller/daemon/util.

GENERATION_LABEL = "pod-template-generation"
PRESSURES = (("DiskPressure", "True"), ("MemoryPressure", "True"), ("PIDPressure", "True"))
NODE_NAME_FIELD = "metadata.name"


class Wanted(msgspec.Struct, frozen=True):
    """Whether a node needs a Pod of the daemon, and whether a present one may stay."""

    run: bool
    stay: bool


def daemon_tolerations(spec: Object) -> list[Object]:
    """The template's tolerations and those that every daemon's Pod has."""
    added = [(NOT_READY, NO_EXECUTE), (UNREACHABLE, NO_EXECUTE)]
    added += [(CONDITION_TAINTS[pressure], NO_SCHEDULE) for pressure in PRESSURES]
    added.append((UNSCHEDULABLE, NO_SCHEDULE))
    if spec.get("hostNetwork"):
        added.append((CONDITION_TAINTS[("NetworkUnavailable", "True")], NO_SCHEDULE))
    tolerations: list[Object] = list(spec.get("tolerations") or ())
    for key, effect in added:
        toleration = {"key": key, "operator": "Exists", "effect": effect}
        same = [index for index, old in enumerate(tolerations) if _covers(old, key, effect)]
        if same:
            tolerations[same[0]] = toleration
        else:
            tolerations.append(toleration)
    return tolerations


def _covers(toleration: Object, key: str, effect: str) -> bool:
    fields = ("key", "effect", "operator")
    return [toleration.get(name) for name in fields] == [key, effect, "Exists"] and not toleration.get("value")


def pod_for(owner: Stored, node: str, hash_: str) -> Object:
    """The Pod of a node."""
    pod = pod_from_template(owner.object)
    generation = owner.metadata.annotations.get(TEMPLATE_GENERATION)
    labels = {
        **owner.view(DaemonSet).spec.template.metadata.labels,
        **({GENERATION_LABEL: generation} if generation is not None else {}),
        CONTROLLER_REVISION_HASH: hash_,
    }
    spec = pod["spec"]
    fields = {"affinity": bound_affinity(spec.get("affinity") or {}, node), "tolerations": daemon_tolerations(spec)}
    return with_fields(with_fields(pod, {"labels": labels}, "metadata"), fields, "spec")


def bound_affinity(affinity: Object, node: str) -> Object:
    """The affinity with the node's name as its only required term."""
    field = {"key": NODE_NAME_FIELD, "operator": "In", "values": [node]}
    required = {"nodeSelectorTerms": [{"matchFields": [field]}]}
    node_affinity = affinity.get("nodeAffinity") or {}
    return {**affinity, "nodeAffinity": {**node_affinity, "requiredDuringSchedulingIgnoredDuringExecution": required}}


def target_node(pod: Pod) -> str:
    """The node that a daemon's Pod runs on or is meant for; "" if its affinity does not name one."""
    if pod.spec.node_name:
        return pod.spec.node_name
    for term in required_terms(pod.spec) or ():
        for field in term.match_fields:
            if field.key == NODE_NAME_FIELD and field.operator == "In" and len(field.values) == 1:
                return field.values[0]
    return ""


def wanted_on(owner: Stored, node: Stored) -> Wanted:
    """Whether the node needs a Pod of this daemon, and whether a present one may stay."""
    spec = owner.view(DaemonSet).spec.template.spec
    if spec.node_name not in ("", node.name) or not matches_node(spec, node.view(Node)):
        return Wanted(run=False, stay=False)
    tolerations = owner.derived(_tolerations)
    bad = [
        taint.effect
        for taint in node.view(Node).spec.taints
        if taint.effect in (NO_SCHEDULE, NO_EXECUTE) and not any(tolerates(one, taint) for one in tolerations)
    ]
    return Wanted(run=not bad, stay=NO_EXECUTE not in bad)


def _tolerations(owner: Stored) -> list[Toleration]:
    return [read(toleration, Toleration) for toleration in daemon_tolerations(owner.object["spec"]["template"]["spec"])]


def matches_node(spec: PodSpec, node: Node) -> bool:
    """Whether nodeSelector and the required terms of the node affinity hold."""
    if not spec.node_selector.items() <= node.metadata.labels.items():
        return False
    terms = required_terms(spec)
    return terms is None or compile_terms(terms)(node)


def required_terms(spec: PodSpec) -> Sequence[NodeSelectorTerm] | None:
    """The terms of the required node affinity, of which one must hold; None without one."""
    affinity = spec.affinity.node_affinity if spec.affinity else None
    required = affinity.required_during_scheduling_ignored_during_execution if affinity else None
    return required.node_selector_terms if required else None
