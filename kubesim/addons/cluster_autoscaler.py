"""cluster-autoscaler: adds nodes for unschedulable Pods, and removes underused nodes.

Every 10 s it checks the unschedulable Pods and the nodes of its group. Machines come from a `Cloud` and take time to
boot. An unneeded node gets the taint DeletionCandidateOfClusterAutoscaler. After 10 minutes (and 10 minutes after the
last scale-up) it gets the taint ToBeDeletedByClusterAutoscaler, its Pods are evicted, and the machine is deleted. The
ConfigMap kube-system/cluster-autoscaler-node-group configures the node group. The dry runs are in
`kubesim.addons.cluster_autoscaler_simulator`.

Upstream: kubernetes/autoscaler, cluster-autoscaler. Left out: multiple node groups, pricing, GPUs, machines that fail
to boot, the delays after a failed check or drain.
"""

import asyncio
import math
from collections.abc import Sequence
from contextlib import suppress
from typing import NamedTuple, Protocol

from kubesim.addons import cluster_autoscaler_rules as rules
from kubesim.addons.cluster_autoscaler_simulator import (
    MAX_SIZE,
    SAFE_TO_EVICT,
    TO_BE_DELETED,
    ClusterSnapshot,
    ScaleUp,
    plan_scale_up,
    pods_to_move,
    simulate_node_removal,
    utilization,
    why_not_movable,
)
from kubesim.api import quantity
from kubesim.api.conditions import condition, is_ready
from kubesim.api.durations import parse_go_duration
from kubesim.api.errors import AlreadyExistsError, ApiError, NotFoundError, TransportError
from kubesim.api.meta import field, with_fields
from kubesim.api.resources import CONFIG_MAPS, NODES, POD_DISRUPTION_BUDGETS, PODS
from kubesim.api.selectors import label_selector
from kubesim.api.stored import Object, Stored
from kubesim.api.validation.metadata import dns_label
from kubesim.api.views import Node, Pod
from kubesim.client.client import Client
from kubesim.client.events import EventRecorder
from kubesim.client.informer import Informers
from kubesim.controllers.blockers import blocker_names
from kubesim.controllers.pods import NODE_INDEX, node_name, pods_by_node
from kubesim.controllers.taints import NOT_READY
from kubesim.sim import Decision, DecisionScope, Simulation, Tasks, because

NAME = "cluster-autoscaler"
NAMESPACE = "kube-system"
STATUS = "cluster-autoscaler-status"
GROUP = "cluster-autoscaler-node-group"
SCAN_SECONDS = 10.0  # --scan-interval
GROUP_LABEL = "cloud.kubesim.dev/node-group"
CANDIDATE = "DeletionCandidateOfClusterAutoscaler"
SCALE_DOWN_DISABLED = "cluster-autoscaler.kubernetes.io/scale-down-disabled"
UTILIZATION_MAX = 0.5  # --scale-down-utilization-threshold
PRIORITY_CUTOFF = -10  # --expendable-pods-priority-cutoff
GRACE_SECONDS_MAX = 600  # --max-graceful-termination-sec
DRAIN_SECONDS_MAX = GRACE_SECONDS_MAX + 30
UNREADY_SECONDS = 1200.0  # --scale-down-unready-time
UNREGISTERED_SECONDS = 900.0  # --max-node-provision-time
LONG_TERMINATING_SECONDS = 30  # PodLongTerminatingExtraThreshold
REMOVALS_MAX = 10  # --max-scale-down-parallelism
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

    def add(self, group: NodeGroup) -> str:
        """Requests a new machine, and returns its name."""
        ...

    async def boot(self, name: str, seconds: float) -> None:
        """Waits for a requested machine to boot. It then joins the cluster."""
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

    def amount(name: str) -> str:
        try:
            quantity.parse(found[name])
        except ValueError:
            return DEFAULTS[name]
        return DEFAULTS[name] if found[name].startswith("-") else found[name]

    group_name = DEFAULTS["name"] if dns_label(found["name"]) else found["name"]
    return NodeGroup(
        group_name, whole("min"), whole("max"), amount("cpu"), amount("memory"), str(whole("pods")),
        seconds("bootTime"), seconds("unneededTime"), seconds("delayAfterAdd"),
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
        self._budgets = self.informers.of(POD_DISRUPTION_BUDGETS)
        self._snapshot = ClusterSnapshot(client, self.informers)
        self._recorder = EventRecorder(sim, client, NAME)
        self._unneeded_since: dict[str, float] = {}
        self._unregistered_since: dict[str, float] = {}
        self._last_added: float | None = None
        self._removing: dict[str, bool] = {}  # Whether each node needs a drain.
        self._upcoming: list[str] = []  # The requested nodes that have not been Ready yet.
        self._pending: list[Stored] = []  # The unschedulable Pods of the last scan.
        self._tasks = Tasks(NAME)
        self._status: Object = {}

    async def run(self) -> None:
        """Runs until it is cancelled."""
        async with self._tasks as tasks:
            tasks.spawn(self.informers.run(), "informers")
            tasks.spawn(self._recorder.run(), "events")
            await self.informers.wait_synced()
            while True:
                with because("timer cluster-autoscaler/scan"):
                    try:
                        await self._scan()
                    except (ApiError, TransportError) as error:
                        self._sim.trace.emit("reconcile_failed", controller=NAME, key="scan", error=str(error))
                await asyncio.sleep(SCAN_SECONDS)

    async def _scan(self) -> None:
        if not self._status:
            with suppress(ApiError):  # Scaling does not depend on it.
                await self._make_status()
        machines = self._cloud.machines()
        self._upcoming = [
            name for name in self._upcoming if name in machines and not has_started(self._nodes.get(name))
        ]
        known = self._configs.get(f"{NAMESPACE}/{GROUP}")
        group = node_group((known.object.get("data") if known else None) or {})
        await self._remove_old_unregistered_nodes(group)
        if not self._scale_up(group):
            await self._scale_down(group)
            return
        for name in self._unneeded_since:
            if name not in self._removing and (node := self._nodes.get(name)):
                self._decide(node, rules.PAUSED())

    async def _remove_old_unregistered_nodes(self, group: NodeGroup) -> None:
        """Deletes the machines whose Node was deleted. Until then, they count towards the size of the group."""
        now = self._sim.clock.now()
        started = (name for name in self._cloud.machines() if name not in self._upcoming)
        self._unregistered_since = {
            name: self._unregistered_since.get(name, now) for name in started if self._nodes.get(name) is None
        }
        for name, since in self._unregistered_since.items():
            if now - since > UNREGISTERED_SECONDS and len(self._cloud.machines()) > group.size_min:
                await self._cloud.remove(name)
                self._emit_event("DeleteUnregistered", f"Removed unregistered node {name}")

    def _decide(self, subject: Stored, decision: Decision) -> DecisionScope:
        return self._sim.decisions.record(self._client.name, subject, decision)

    def _reset_snapshot(self) -> None:
        self._snapshot.clear()
        for node in self._nodes.list():
            if node.name not in self._removing and node.name not in self._upcoming:
                self._snapshot.add_node(node, self._pods_of(node.name))

    # -- scale-up -------------------------------------------------------------------------------------

    def _scale_up(self, group: NodeGroup) -> bool:
        """Requests nodes for unschedulable Pods; returns whether a scale-up is in progress."""
        pending = [pod for pod in self._pods.by_index(NODE_INDEX, "") if is_unschedulable(pod.object)]
        uids = {pod.uid for pod in pending}
        for pod in self._pending:
            if pod.uid not in uids:
                self._sim.decisions.resolve(self._client.name, pod, rules.NOT_PENDING())
        self._pending = pending
        pending = pods_to_move(pending)  # A DaemonSet Pod can run only on its own node.
        # A nominated Pod has preempted others, and waits for them to terminate.
        pending = [pod for pod in pending if not (is_expendable(pod) or field(pod.object, "status.nominatedNodeName"))]
        if not pending:
            return False
        pending.sort(key=lambda pod: (str(pod.object["metadata"].get("creationTimestamp")), pod.key))
        upcoming = len(self._upcoming)
        size = len(self._cloud.machines())
        self._reset_snapshot()
        found = plan_scale_up(self._snapshot, pending, self._cloud.template(group), upcoming, group.size_max - size)
        self._record_scale_up(found, group)
        if found.machines:
            wanted = size + found.machines
            self._emit_event("ScaledUpGroup", f"Scale-up: setting group {group.name} size to {wanted} instead of "
                              f"{size} (max: {group.size_max})")  # fmt: skip
            for _ in range(found.machines):
                name = self._cloud.add(group)
                self._upcoming.append(name)
                self._tasks.spawn(self._cloud.boot(name, group.boot_seconds), f"boot {name}")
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
        now = self._sim.clock.now()
        for node, reason in self._categorize_nodes():
            name = node.name
            if reason is not None:
                self._decide(node, reason)
                self._unneeded_since.pop(name, None)
                await self._taint(name, "")
                continue
            since = self._unneeded_since.setdefault(name, now)
            await self._taint(name, CANDIDATE)
            size = sum(each not in self._removing for each in self._cloud.machines())
            decision = self._decide_removal(node, group, now, since, size)
            if decision.rule is not rules.REMOVE:
                self._decide(node, decision)
                continue
            needs_drain = self._needs_drain(name)
            must_wait = needs_drain and any(self._removing.values())  # Only one node is drained at a time.
            if not must_wait and len(self._removing) < REMOVALS_MAX:
                self._removing[name] = needs_drain
                self._tasks.spawn(self._remove(node, self._decide(node, decision)), f"remove {name}")

    def _categorize_nodes(self) -> list[tuple[Stored, Decision | None]]:
        """The nodes of the group, the empty ones first, each with the reason to keep it."""
        names = sorted(name for name in self._cloud.machines() if name not in self._removing)
        if names:
            self._reset_snapshot()
        nodes = map(self._nodes.get, sorted(names, key=self._needs_drain))
        return [(node, self._reason_to_keep(node)) for node in nodes if node is not None]

    def _needs_drain(self, name: str) -> bool:
        return bool(pods_to_move(self._pods_of(name)))

    def _decide_removal(self, node: Stored, group: NodeGroup, now: float, unneeded_since: float, size: int) -> Decision:
        """Decides whether an unneeded node can be removed in this scan."""
        if size <= group.size_min:
            return rules.MIN_SIZE(size_min=group.size_min)
        unneeded_seconds = group.unneeded_seconds if is_ready(node.object) else UNREADY_SECONDS
        left = unneeded_seconds - (now - unneeded_since)
        if self._last_added is not None:
            left = max(left, group.delay_after_add_seconds - (now - self._last_added))
        if left <= 0:
            return rules.REMOVE(unneeded_seconds=unneeded_seconds)
        return rules.UNNEEDED(
            unneeded_seconds=unneeded_seconds,
            delay_seconds=group.delay_after_add_seconds,
            wait_seconds=max(1, math.ceil(round(left / SCAN_SECONDS, 6))) * SCAN_SECONDS,
        )

    def _reason_to_keep(self, node: Stored) -> Decision | None:
        """Returns why a node is needed, or None if it is unneeded."""
        is_disabled = node.metadata.annotations.get(SCALE_DOWN_DISABLED) == "true"
        if is_disabled or node.name in self._upcoming:
            return rules.NOT_CONSIDERED()
        pods = self._pods_of(node.name)
        requested = max(utilization(node, pods).values())
        if requested > UTILIZATION_MAX:
            return rules.UTILIZED(utilization=round(requested, 2), threshold=UTILIZATION_MAX)
        for pod in pods_to_move(pods):
            if pod.metadata.annotations.get(SAFE_TO_EVICT) == "true":
                continue
            budgets = [each for each in self._budgets.list(pod.namespace) if is_covered(pod, each)]
            if reason := why_not_movable(pod, has_pdb=bool(budgets)):
                return rules.POD_BLOCKS(reason=reason, waits_for=blocker_names([pod]))
            if exhausted := [each for each in budgets if not field(each.object, "status.disruptionsAllowed")]:
                return rules.PDB_BLOCKS(pod=pod.key, waits_for=blocker_names(exhausted[:1]))
        return None if simulate_node_removal(self._snapshot, node) else rules.NO_ROOM()

    def _pods_of(self, node: str) -> list[Stored]:
        alive = [
            pod
            for pod in self._pods.by_index(NODE_INDEX, node)
            if field(pod.object, "status.phase") not in ("Succeeded", "Failed")
            and not is_expendable(pod)
            and not self._is_long_terminating(pod)
        ]
        return sorted(alive, key=lambda pod: pod.key)

    def _is_long_terminating(self, pod: Stored) -> bool:
        """Whether a deleted Pod should have terminated by now. On a failed node, it never does."""
        deleted_at = pod.object["metadata"].get("deletionTimestamp")
        if deleted_at is None:
            return False
        grace_seconds: int = pod.object["spec"]["terminationGracePeriodSeconds"]
        return self._sim.clock.since(deleted_at) > grace_seconds + LONG_TERMINATING_SECONDS

    async def _remove(self, node: Stored, scope: DecisionScope) -> None:
        """Taints and drains a node, and deletes its machine."""
        name = node.name
        pods = self._pods_of(node.name)
        moving = pods_to_move(pods)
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
            cause = str(error) or f"Failed to drain node /{name}: pods remaining after timeout"
            self._recorder.event(node, "Warning", "ScaleDownFailed", f"{failed}: {cause}")
            with suppress(ApiError, TransportError):  # The next scan corrects the taints too.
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
                            await self._evict(pod)
                    except NotFoundError:
                        break
                    except ApiError:
                        await asyncio.sleep(SCAN_SECONDS)
                    else:
                        break
            for pod in pods:
                await self._gone(pod)

    async def _evict(self, pod: Stored) -> None:
        grace_seconds = min(pod.object["spec"]["terminationGracePeriodSeconds"], GRACE_SECONDS_MAX)
        eviction = {
            "apiVersion": "policy/v1",
            "kind": "Eviction",
            "metadata": {"name": pod.name, "namespace": pod.namespace},
            "deleteOptions": {"gracePeriodSeconds": grace_seconds},
        }
        await self._client.request("create", PODS, pod.namespace, pod.name, "eviction", eviction)

    async def _gone(self, pod: Stored) -> None:
        """Waits until a Pod has left the cache."""
        for _ in range(DRAIN_SECONDS_MAX):
            found = self._pods.get(pod.key)
            if found is None or found.uid != pod.uid:
                return
            await asyncio.sleep(1)

    async def _taint(self, name: str, key: str) -> None:
        """Replaces the autoscaler's taints on a node with the taint `key`; "" removes them."""
        node = self._nodes.get(name)
        if node is None:
            return
        own = (TO_BE_DELETED, CANDIDATE)
        current = [taint.key for taint in node.view(Node).spec.taints if taint.key in own]
        if current == ([key] if key else []):
            return
        live = await self._client.get(NODES, name)
        taints = [taint for taint in live.object["spec"].get("taints") or () if taint["key"] not in own]
        if key:
            effect = "NoSchedule" if key == TO_BE_DELETED else "PreferNoSchedule"
            taints.append({"key": key, "value": str(self._sim.clock.unix_ns() // 10**9), "effect": effect})
        await self._client.update(NODES, with_fields(live.object, {"taints": taints or None}, "spec"))

    # -- status and events ----------------------------------------------------------------------------

    async def _make_status(self) -> None:
        metadata = {"name": STATUS, "namespace": NAMESPACE}
        made: Object = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata, "data": {"status": "Running"}}
        try:
            self._status = (await self._client.create(CONFIG_MAPS, made)).object
        except AlreadyExistsError:
            self._status = (await self._client.get(CONFIG_MAPS, STATUS, NAMESPACE)).object

    def _emit_event(self, reason: str, message: str) -> None:
        if self._status:
            self._recorder.event(self._status, "Normal", reason, message)


def is_unschedulable(pod: Object) -> bool:
    """Whether the scheduler has marked a Pod as unschedulable."""
    found = condition(pod, "PodScheduled")
    is_leaving = "deletionTimestamp" in pod["metadata"]
    return not is_leaving and (found.get("status"), found.get("reason")) == ("False", "Unschedulable")


def is_expendable(pod: Stored) -> bool:
    """Whether a Pod's priority is too low to add or keep a node for it."""
    return (pod.view(Pod).spec.priority or 0) < PRIORITY_CUTOFF


def is_covered(pod: Stored, budget: Stored) -> bool:
    """Whether a PodDisruptionBudget of its namespace selects a Pod."""
    return label_selector(field(budget.object, "spec.selector")).matches(pod.metadata.labels)


def has_started(node: Stored | None) -> bool:
    """Whether a new node is Ready and has lost its initial taint."""
    if node is None or not is_ready(node.object):
        return False
    return all(taint.key != NOT_READY for taint in node.view(Node).spec.taints)
