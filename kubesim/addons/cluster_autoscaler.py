"""cluster-autoscaler: adds nodes for unschedulable Pods, and removes underused nodes.

Every 10 s it checks the unschedulable Pods and the nodes of its group. Machines come from a `Cloud` and take time to
boot. An unneeded node gets the taint DeletionCandidateOfClusterAutoscaler. After 10 minutes (and 10 minutes after the
last scale-up) it gets the taint ToBeDeletedByClusterAutoscaler, its Pods are evicted, and the machine is deleted. The
ConfigMap kube-system/cluster-autoscaler-node-group configures the node group.

Upstream: kubernetes/autoscaler, cluster-autoscaler. Left out: multiple node groups, pricing, GPUs, machines that fail
to boot.
"""

from __future__ import annotations

import asyncio
import math
from collections.abc import Mapping, Sequence
from typing import NamedTuple, Protocol

import msgspec

from kubesim.addons import cluster_autoscaler_rules as rules
from kubesim.api.conditions import condition, is_ready
from kubesim.api.durations import parse_go_duration
from kubesim.api.errors import AlreadyExistsError, ApiError, NotFoundError, TransportError
from kubesim.api.meta import controller_of, with_fields
from kubesim.api.resources import CONFIG_MAPS, NODES
from kubesim.api.scheduling import tolerates
from kubesim.api.stored import Object, Stored
from kubesim.api.views import Node, Pod, Toleration, read
from kubesim.client.client import Client
from kubesim.client.events import EventRecorder
from kubesim.client.informer import Informers
from kubesim.controllers.blockers import blocker_names
from kubesim.controllers.daemon_set.nodes import matches_node
from kubesim.controllers.pods import NODE_INDEX, node_name, pods_by_node
from kubesim.scheduler.pod_info import amounts, pod_requests
from kubesim.sim import Decision, DecisionScope, Simulation, Tasks, because

# -- scaling decisions ---------------------------------------------------------------------------------
# Pure functions that compute how many nodes are missing and which nodes are unneeded.
#
# Scale-up: each unschedulable Pod is placed on a node that is still booting, or else on a new node of the group
# (first fit), and that many new nodes are requested. Scale-down: a node is unneeded if its utilization is below 50%
# and all its Pods fit elsewhere. Upstream: cluster-autoscaler/{estimator,simulator,core/scaledown}. Left out: ports,
# volumes, topology spread and Pod affinity in the simulated placement; choosing between multiple node groups.

UTILIZATION_MAX = 0.5  # --scale-down-utilization-threshold
SAFE_TO_EVICT = "cluster-autoscaler.kubernetes.io/safe-to-evict"
MAX_SIZE = "max node group size reached"
BY_AFFINITY = "node(s) didn't match Pod's node affinity/selector"
OWN_TAINTS = ("ToBeDeletedByClusterAutoscaler", "DeletionCandidateOfClusterAutoscaler")


class ScaleUp(msgspec.Struct, frozen=True):
    """A scale-up decision: how many nodes to add, which Pods triggered it, and why the other Pods did not."""

    machines: int
    helped: Sequence[Stored]
    refused: Sequence[tuple[Stored, str]]
    waiting: Sequence[Stored]  # These fit on nodes that were requested earlier.


class FreeCapacity:
    """The unrequested resources of an existing or planned node."""

    def __init__(self, node: Stored, pods: Sequence[Stored] = ()) -> None:
        self.node = node
        allocatable: Mapping[str, str] = (node.object.get("status") or {}).get("allocatable") or {}
        self.free = amounts(allocatable)
        for pod in pods:
            self.take(pod)

    def why_not(self, pod: Stored) -> str:
        """Why the Pod does not fit; "" if it does."""
        if not matches_node(pod.view(Pod).spec, self.node.view(Node)):
            return BY_AFFINITY
        tolerations = [read(each, Toleration) for each in pod.object["spec"].get("tolerations") or ()]
        for taint in self.node.view(Node).spec.taints:
            if taint.effect != "PreferNoSchedule" and not any(tolerates(each, taint) for each in tolerations):
                return "node(s) had untolerated taint(s)"
        for name, wanted in requests_of(pod).items():
            if wanted > self.free.get(name, 0):
                return "Too many pods" if name == "pods" else f"Insufficient {name}"
        return ""

    def take(self, pod: Stored) -> None:
        """Reserves the Pod's requests on this node."""
        for name, wanted in requests_of(pod).items():
            self.free[name] = self.free.get(name, 0) - wanted


def plan_scale_up(pending: Sequence[Stored], template: Stored, upcoming: int, size: int, size_max: int) -> ScaleUp:
    """Decides how many nodes to add. `upcoming` nodes were requested but have not joined; `size` includes them."""
    rooms = [FreeCapacity(template) for _ in range(upcoming)]
    fresh: list[FreeCapacity] = []
    helped: list[Stored] = []
    waiting: list[Stored] = []
    refused: list[tuple[Stored, str]] = []
    for pod in pending:
        room = next((each for each in rooms if not each.why_not(pod)), None)
        if room is not None:
            room.take(pod)
            waiting.append(pod)
            continue
        room = next((each for each in fresh if not each.why_not(pod)), None)
        if room is None:
            room = FreeCapacity(template)
            if why := room.why_not(pod):
                refused.append((pod, why))
                continue
            if size + len(fresh) >= size_max:
                refused.append((pod, MAX_SIZE))
                continue
            fresh.append(room)
        room.take(pod)
        helped.append(pod)
    return ScaleUp(len(fresh), helped, refused, waiting)


def utilization(node: Stored, pods: Sequence[Stored]) -> dict[str, float]:
    """The fraction of a node's allocatable CPU and memory that its Pods request."""
    allocatable: Mapping[str, str] = (node.object.get("status") or {}).get("allocatable") or {}
    shares = {}
    for name in ("cpu", "memory"):
        total = amounts(allocatable).get(name, 0)
        asked = sum(requests_of(pod).get(name, 0) for pod in pods)
        shares[name] = asked / total if total else 0.0
    return shares


def pods_to_move(pods: Sequence[Stored]) -> list[Stored] | None:
    """The Pods that would have to be rescheduled; None if one of them must not be moved."""
    moving = [pod for pod in pods if not belongs_to_node(pod)]
    return None if any(why_not_movable(pod) for pod in moving) else moving


def belongs_to_node(pod: Stored) -> bool:
    """Whether a Pod is a mirror Pod or a DaemonSet Pod, which is not rescheduled."""
    owner = controller_of(pod.object) or {}
    return "kubernetes.io/config.mirror" in pod.metadata.annotations or owner.get("kind") == "DaemonSet"


def why_not_movable(pod: Stored) -> str:
    """Why the autoscaler must not evict a Pod; "" if it may."""
    safe_to_evict = pod.metadata.annotations.get(SAFE_TO_EVICT)
    if safe_to_evict == "true":
        return ""
    if safe_to_evict == "false":
        return "is annotated as not safe to evict"
    if controller_of(pod.object) is None:
        return "has no controller that would replace it"
    if any("emptyDir" in volume for volume in pod.object["spec"].get("volumes") or ()):
        return "has an emptyDir volume"
    return "is in kube-system" if pod.namespace == "kube-system" else ""


def can_reschedule(moving: Sequence[Stored], rooms: Sequence[FreeCapacity]) -> bool:
    """Whether the Pods fit on other nodes. Their requests are reserved there."""
    for pod in moving:
        room = next((each for each in rooms if not each.why_not(pod)), None)
        if room is None:
            return False
        room.take(pod)
    return True


def requests_of(pod: Stored) -> dict[str, int]:
    """The requests of a Pod, including one Pod slot."""
    return {**pod_requests(pod.view(Pod).spec), "pods": 1}


def without_own_taints(node: Object) -> list[Object]:
    """The taints that are not the autoscaler's."""
    return [taint for taint in node["spec"].get("taints") or () if taint["key"] not in OWN_TAINTS]


# -- cluster autoscaler --------------------------------------------------------------------------------

NAME = "cluster-autoscaler"
NAMESPACE = "kube-system"
STATUS = "cluster-autoscaler-status"
GROUP = "cluster-autoscaler-node-group"
SCAN_SECONDS = 10.0  # --scan-interval
GROUP_LABEL = "cloud.kubesim.dev/node-group"
TO_BE_DELETED, CANDIDATE = OWN_TAINTS
DRAIN_SECONDS_MAX = 600.0
REMOVALS_MAX = 10  # The maximum number of empty nodes that are removed at once.
DEFAULTS = {
    "name": "pool", "min": "0", "max": "5", "cpu": "2", "memory": "4Gi", "pods": "110", "bootTime": "45s",
    "unneededTime": "10m", "delayAfterAdd": "10m",
}  # fmt: skip

OBJECTS: tuple[Object, ...] = (
    {
        "apiVersion": "v1",
        "kind": "ConfigMap",
        "metadata": {"name": GROUP, "namespace": NAMESPACE},
        "data": DEFAULTS,
    },
)


class Cloud(Protocol):
    """The cloud provider that manages the machines of the node group."""

    def machines(self) -> Sequence[str]:
        """The names of the machines that were requested and not yet deleted, including those that are still booting."""
        ...

    def template(self, group: NodeGroup) -> Stored:
        """The Node object that a new machine would register."""
        ...

    def add(self, group: NodeGroup) -> None:
        """Requests a new machine, which joins the cluster after it has booted."""
        ...

    async def remove(self, name: str) -> None:
        """Deletes a machine and its Node object."""
        ...


class NodeGroup(NamedTuple):
    """The configuration of the node group."""

    name: str
    size_min: int
    size_max: int
    cpu: str
    memory: str
    pods: str
    boot_seconds: float
    unneeded_seconds: float
    delay_after_add_seconds: float


def node_group(data: Object) -> NodeGroup:
    """Reads the node group's ConfigMap. Missing or invalid values fall back to `DEFAULTS`."""
    found = {**DEFAULTS, **{name: str(value) for name, value in data.items()}}

    def whole(name: str) -> int:
        return int(found[name]) if found[name].isdecimal() else int(DEFAULTS[name])

    def seconds(name: str) -> float:
        try:
            return parse_go_duration(found[name])
        except ValueError:
            return parse_go_duration(DEFAULTS[name])

    return NodeGroup(
        found["name"], whole("min"), whole("max"), found["cpu"], found["memory"], found["pods"], seconds("bootTime"),
        seconds("unneededTime"), seconds("delayAfterAdd"),
    )  # fmt: skip


class ClusterAutoscaler:
    """The autoscaler's control loop. It uses the API through `client`, and gets machines from `cloud`."""

    def __init__(self, sim: Simulation, client: Client, cloud: Cloud) -> None:
        self._sim = sim
        self._client = client
        self._cloud = cloud
        self.informers = Informers(sim, client)
        self._nodes = self.informers.of(NODES)
        self._pods = pods_by_node(self.informers)
        self._configs = self.informers.of(CONFIG_MAPS)
        self._recorder = EventRecorder(sim, client, NAME)
        self._unneeded_since: dict[str, float] = {}
        self._last_added: float | None = None
        self._removing: dict[str, None] = {}
        self._pending: list[Stored] = []  # The unschedulable Pods of the last scan.
        self._tasks = Tasks(NAME)
        self._status: Object = {}

    async def run(self) -> None:
        """Runs until it is cancelled."""
        async with self._tasks as tasks:
            tasks.spawn(self.informers.run(), "informers")
            tasks.spawn(self._recorder.run(), "events")
            await self.informers.wait_synced()
            await self._make_status()
            while True:
                with because("timer cluster-autoscaler/scan"):
                    try:
                        await self._scan()
                    except (ApiError, TransportError) as error:
                        self._sim.trace.emit("reconcile_failed", controller=NAME, key="scan", error=str(error))
                await asyncio.sleep(SCAN_SECONDS)

    async def _scan(self) -> None:
        known = self._configs.get(f"{NAMESPACE}/{GROUP}")
        group = node_group((known.object.get("data") if known else None) or {})
        if not self._scale_up(group):
            await self._scale_down(group)
            return
        for name in self._unneeded_since:
            if name not in self._removing and (node := self._nodes.get(name)):
                self._decide(node, rules.PAUSED())

    def _decide(self, subject: Stored, decision: Decision) -> DecisionScope:
        return self._sim.decisions.record(self._client.name, subject, decision)

    # -- scale-up -------------------------------------------------------------------------------------

    def _scale_up(self, group: NodeGroup) -> bool:
        """Requests nodes for unschedulable Pods; returns whether a scale-up is in progress."""
        pending = [pod for pod in self._pods.by_index(NODE_INDEX, "") if is_unschedulable(pod.object)]
        uids = {pod.uid for pod in pending}
        for pod in self._pending:
            if pod.uid not in uids:
                self._sim.decisions.resolve(self._client.name, pod, rules.NOT_PENDING())
        self._pending = pending
        if not pending:
            return False
        pending.sort(key=lambda pod: (str(pod.object["metadata"].get("creationTimestamp")), pod.key))
        machines = self._cloud.machines()
        ready = {node.name for node in self._nodes.list() if is_ready(node.object)}
        upcoming = sum(name not in ready for name in machines)
        size = len(machines)
        found = plan_scale_up(pending, self._cloud.template(group), upcoming, size, group.size_max)
        self._record_scale_up(found, group)
        if found.machines:
            wanted = size + found.machines
            self._emit_event("ScaledUpGroup", f"Scale-up: setting group {group.name} size to {wanted} instead of "
                              f"{size} (max: {group.size_max})")  # fmt: skip
            for _ in range(found.machines):
                self._cloud.add(group)
            self._last_added = self._sim.clock.now()
            self._emit_event("ScaledUpGroup", f"Scale-up: group {group.name} size set to {wanted} instead of {size} "
                              f"(max: {group.size_max})")  # fmt: skip
            change = f"[{{{group.name} {size}->{wanted} (max: {group.size_max})}}]"
            for pod in found.helped:
                self._recorder.event(pod, "Normal", "TriggeredScaleUp", f"pod triggered scale-up: {change}")
        for pod, why in () if found.machines else found.refused:  # They are evaluated again in a later scan.
            self._recorder.event(pod, "Normal", "NotTriggerScaleUp", f"pod didn't trigger scale-up: 1 {why}")
        return bool(found.machines) or upcoming > 0

    def _record_scale_up(self, plan: ScaleUp, group: NodeGroup) -> None:
        for pod in plan.helped:
            self._decide(pod, rules.SCALE_UP(nodes=plan.machines))
        for pod in plan.waiting:
            self._decide(pod, rules.NODE_BOOTING())
        for pod, reason in plan.refused:
            is_full = reason == MAX_SIZE
            self._decide(
                pod, rules.MAX_SIZE(size_max=group.size_max) if is_full else rules.WOULD_NOT_FIT(reason=reason)
            )

    # -- scale-down -----------------------------------------------------------------------------------

    async def _scale_down(self, group: NodeGroup) -> None:
        machines = self._cloud.machines()
        now = self._sim.clock.now()
        rooms = {
            node.name: FreeCapacity(node, self._pods_of(node.name))
            for node in self._nodes.list()
            if is_ready(node.object)
            and not node.object["spec"].get("unschedulable")
            and node.name not in self._removing
        }
        for name in sorted(machines):
            node = self._nodes.get(name)
            if node is None or name in self._removing:
                continue
            if reason := self._reason_to_keep(node, rooms):
                self._decide(node, reason)
                self._unneeded_since.pop(name, None)
                await self._taint(name, "")
                continue
            since = self._unneeded_since.setdefault(name, now)
            await self._taint(name, CANDIDATE)
            decision = self._decide_removal(group, now, since, len(machines) - len(self._removing))
            scope = self._decide(node, decision)
            if decision.rule is rules.REMOVE:
                self._removing[name] = None
                self._tasks.spawn(self._remove(node, scope), f"remove {name}")
                rooms.pop(name, None)
                if pods_to_move(self._pods_of(name)) or len(self._removing) == REMOVALS_MAX:
                    return  # Rescheduled Pods use capacity on other nodes, so wait for the next scan.

    def _decide_removal(self, group: NodeGroup, now: float, unneeded_since: float, size: int) -> Decision:
        """Decides whether an unneeded node can be removed in this scan."""
        if size <= group.size_min:
            return rules.MIN_SIZE(size_min=group.size_min)
        left = group.unneeded_seconds - (now - unneeded_since)
        if self._last_added is not None:
            left = max(left, group.delay_after_add_seconds - (now - self._last_added))
        if left <= 0:
            return rules.REMOVE(unneeded_seconds=group.unneeded_seconds)
        return rules.UNNEEDED(
            unneeded_seconds=group.unneeded_seconds,
            delay_seconds=group.delay_after_add_seconds,
            wait_seconds=max(1, math.ceil(round(left / SCAN_SECONDS, 6))) * SCAN_SECONDS,
        )

    def _reason_to_keep(self, node: Stored, rooms: dict[str, FreeCapacity]) -> Decision | None:
        """Returns why a node is needed, or None if it is unneeded."""
        if node.name not in rooms:
            return rules.NOT_CONSIDERED()
        pods = self._pods_of(node.name)
        requested = max(utilization(node, pods).values())
        if requested >= UTILIZATION_MAX:
            return rules.UTILIZED(utilization=round(requested, 2), threshold=UTILIZATION_MAX)
        moving = [pod for pod in pods if not belongs_to_node(pod)]
        for pod in moving:
            if reason := why_not_movable(pod):
                return rules.POD_BLOCKS(reason=reason, waits_for=blocker_names([pod]))
        others = [FreeCapacity(rooms[name].node, self._pods_of(name)) for name in sorted(rooms) if name != node.name]
        return None if can_reschedule(moving, others) else rules.NO_ROOM()

    def _pods_of(self, node: str) -> list[Stored]:
        alive = [
            pod
            for pod in self._pods.by_index(NODE_INDEX, node)
            if (pod.object.get("status") or {}).get("phase") not in ("Succeeded", "Failed")
        ]
        return sorted(alive, key=lambda pod: pod.key)

    async def _remove(self, node: Stored, scope: DecisionScope) -> None:
        """Taints and drains a node, and deletes its machine."""
        name = node.name
        pods = self._pods_of(node.name)
        moving = pods_to_move(pods) or []
        if moving:
            shares = utilization(node, pods)
            names = ",".join(pod.name for pod in moving)
            most = max(shares, key=lambda each: shares[each])
            told = f"{{{shares['cpu']:g} {shares['memory']:g} 0 0 {most} {shares[most]:g}}}"
            words = f"Scale-down: removing node {name}, utilization: {told}, pods to reschedule: {names}"
            self._emit_event("ScaleDown", words)
        else:
            self._emit_event("ScaleDownEmpty", f'Scale-down: removing empty node "{name}"')
        try:
            with scope:
                await self._taint(name, TO_BE_DELETED)
                self._recorder.event(node, "Normal", "ScaleDown", "marked the node as toBeDeleted/unschedulable")
                await self._drain(moving)
                await self._cloud.remove(name)
        except (ApiError, TransportError, TimeoutError) as error:
            failed = "failed to drain and delete node" if moving else "failed to delete empty node"
            self._recorder.event(node, "Warning", "ScaleDownFailed", f"{failed}: {error}")
            await self._taint(name, "")
        else:
            self._recorder.event(node, "Normal", "ScaleDown", "nodes removed by cluster autoscaler")
            words = (
                f"Scale-down: node {name} removed with drain" if moving else f"Scale-down: empty node {name} removed"
            )
            self._emit_event("ScaleDown" if moving else "ScaleDownEmpty", words)
        finally:
            self._removing.pop(name, None)
            self._unneeded_since.pop(name, None)

    async def _drain(self, pods: Sequence[Stored]) -> None:
        """Evicts Pods, retrying while a PodDisruptionBudget blocks the eviction, and waits until they are deleted."""
        async with asyncio.timeout(DRAIN_SECONDS_MAX):
            for pod in pods:
                self._recorder.event(pod, "Normal", "ScaleDown", "deleting pod for node scale down")
                while True:
                    try:
                        with self._decide(pod, rules.EVICT(node=node_name(pod))):
                            await self._client.evict(pod.namespace, pod.name)
                    except NotFoundError:
                        break
                    except ApiError:
                        await asyncio.sleep(SCAN_SECONDS)
                    else:
                        break
            for pod in pods:
                await self._gone(pod)

    async def _gone(self, pod: Stored) -> None:
        """Waits until a Pod has left the cache. Polls every second, like the real autoscaler."""
        for _ in range(round(DRAIN_SECONDS_MAX)):
            found = self._pods.get(pod.key)
            if found is None or found.uid != pod.uid:
                return
            await asyncio.sleep(1)

    async def _taint(self, name: str, key: str) -> None:
        """Replaces the autoscaler's taints on a node with the taint `key`; "" removes them."""
        node = self._nodes.get(name)
        if node is None:
            return
        taints: list[Object] = node.object["spec"].get("taints") or []
        wanted = without_own_taints(node.object)
        known = [taint for taint in taints if taint["key"] == key]
        if key:
            effect = "NoSchedule" if key == TO_BE_DELETED else "PreferNoSchedule"
            fresh = {"key": key, "value": str(self._sim.clock.unix_ns() // 10**9), "effect": effect}
            wanted = [*wanted, *(known or [fresh])]
        if wanted != taints:
            live = await self._client.get(NODES, name)
            await self._client.update(NODES, with_fields(live.object, {"taints": wanted or None}, "spec"))

    # -- status and events ----------------------------------------------------------------------------

    async def _make_status(self) -> None:
        metadata = {"name": STATUS, "namespace": NAMESPACE}
        made: Object = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata, "data": {"status": "Running"}}
        try:
            self._status = (await self._client.create(CONFIG_MAPS, made)).object
        except AlreadyExistsError:
            self._status = (await self._client.get(CONFIG_MAPS, STATUS, NAMESPACE)).object

    def _emit_event(self, reason: str, message: str) -> None:
        self._recorder.event(self._status, "Normal", reason, message)


def is_unschedulable(pod: Object) -> bool:
    """Whether the scheduler has marked a Pod as unschedulable."""
    found = condition(pod, "PodScheduled")
    is_leaving = "deletionTimestamp" in pod["metadata"]
    return not is_leaving and (found.get("status"), found.get("reason")) == ("False", "Unschedulable")
