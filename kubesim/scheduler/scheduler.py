"""kube-scheduler: gives every Pod without a node one.

It is a client like any other: it watches Pods and Nodes, decides, and posts Bindings. Of several schedulers
only the one that holds the lease kube-system/kube-scheduler decides; the others keep their caches warm.
Upstream: cmd/kube-scheduler, pkg/scheduler/scheduler.go.
"""

from __future__ import annotations

import asyncio
from collections.abc import Collection
from functools import partial
from typing import TYPE_CHECKING

from kubesim.api.meta import with_fields
from kubesim.api.resources import (
    CSI_NODES,
    CSI_STORAGE_CAPACITIES,
    NODES,
    PERSISTENT_VOLUME_CLAIMS,
    PERSISTENT_VOLUMES,
    PODS,
    STORAGE_CLASSES,
    VOLUME_ATTACHMENTS,
)
from kubesim.api.services import TERMINAL_PHASES
from kubesim.api.stored import Stored
from kubesim.api.views import Node, Pod
from kubesim.client.client import Client
from kubesim.client.events import EventRecorder
from kubesim.client.informer import Informer, Informers
from kubesim.client.leader_election import LeaderElector
from kubesim.scheduler.algorithm import SchedulingAlgorithm
from kubesim.scheduler.attempt_recorder import AttemptRecorder
from kubesim.scheduler.cache import SchedulerCache
from kubesim.scheduler.config.configuration import SchedulerConfiguration
from kubesim.scheduler.cycle import ApiDispatcher, Cycle
from kubesim.scheduler.extenders.extender import Extenders, make_extender
from kubesim.scheduler.framework.cluster_event import ClusterEvent
from kubesim.scheduler.framework.interface import Handle
from kubesim.scheduler.framework.runtime import Framework
from kubesim.scheduler.pod_info import DEFAULT_SCHEDULER_NAME, PodInfo, PodShapes, has_same_spec, profile_of
from kubesim.scheduler.preemption.executor import PreemptionExecutor
from kubesim.scheduler.preemption.preempting import Preempting
from kubesim.scheduler.queue.nominator import Nominator
from kubesim.scheduler.queue.scheduling_queue import Place, SchedulingQueue
from kubesim.scheduler.snapshot import Snapshot
from kubesim.sim import CAUSES, NANOSECONDS_PER_SECOND, Simulation, Tasks

if TYPE_CHECKING:
    from kubesim.scheduler.explain import Explanation

NAME = "kube-scheduler"
# A Pod that finds no node takes longer: victims are looked for. So news that is under way is there for the next one.
TURNS_AFTER_FAILURE = 3
NOT_TERMINAL = "status.phase!=Succeeded,status.phase!=Failed"


class Scheduler:
    """One scheduler process. `cache`, `queue` and `algorithm` may be looked at, for tests and explanations."""

    def __init__(self, sim: Simulation, client: Client, *, config: SchedulerConfiguration | None = None) -> None:
        self.config = config or SchedulerConfiguration()
        self._sim = sim
        self._client = client
        self.informers = Informers(sim, client)
        snapshot = Snapshot()
        nominator = Nominator()
        self._preempting = Preempting(lambda key: self._pods().get(key))
        handle = Handle(
            snapshot, client, self.informers.of, sim.chance.stream("scheduler/preemption"), self._preempting,
            lambda key: self._pods().get(key),
            sim.chance.recorded_node,
        )  # fmt: skip
        self.frameworks = {
            profile.scheduler_name: Framework(
                profile.scheduler_name,
                [(plugin.make(handle), plugin.weight) for plugin in profile.plugins],
                nominator,
                points=profile.points,
                percentage_of_nodes_to_score=profile.percentage_of_nodes_to_score,
            )
            for profile in self.config.profiles
        }
        self.shapes = PodShapes()
        self.cache = SchedulerCache()
        self.queue = SchedulingQueue(
            sim, self.frameworks,
            initial_backoff_ns=self.config.pod_initial_backoff_seconds * NANOSECONDS_PER_SECOND,
            max_backoff_ns=self.config.pod_max_backoff_seconds * NANOSECONDS_PER_SECOND,
            nominator=nominator, heeds_all_events=bool(self.config.extenders),
        )  # fmt: skip
        self.algorithm = SchedulingAlgorithm(
            snapshot, sim.chance.stream("scheduler"),
            percentage_of_nodes_to_score=self.config.percentage_of_nodes_to_score,
            recorded_node=sim.chance.recorded_node,
            extenders_choose=any(each.filter_verb or each.prioritize_verb for each in self.config.extenders),
        )  # fmt: skip
        self.extenders = Extenders([make_extender(each, self._find_node) for each in self.config.extenders])
        self.handlers = EventHandlers(self.cache, self.queue, self.shapes, self.frameworks)
        self._recorders = {
            name: EventRecorder(sim, client, name, host=self.config.host, style="events") for name in self.frameworks
        }

    async def run(self) -> None:
        """Schedules until cancelled (or until the lease is lost)."""
        pods = self._pods()
        self.handlers.listen(pods, self.informers.of(NODES))
        of_volumes = (
            PERSISTENT_VOLUME_CLAIMS, PERSISTENT_VOLUMES, STORAGE_CLASSES, CSI_NODES, CSI_STORAGE_CAPACITIES,
            VOLUME_ATTACHMENTS,
        )  # fmt: skip
        self.handlers.listen_volumes(*(self.informers.of(resource) for resource in of_volumes))
        async with Tasks("scheduler") as tasks:
            tasks.spawn(self.informers.run(), "informers")
            for name, recorder in self._recorders.items():
                tasks.spawn(recorder.run(), f"events-{name}")
            await self.informers.wait_synced()
            if not self.config.leader_elect:
                await self._lead()
            random = self._sim.chance.stream(f"{NAME}/{self.config.host}")
            identity = f"{self.config.host}_{random.getrandbits(64):016x}"
            elector = LeaderElector(
                self._sim, self._client, name=NAME, identity=identity, releases=self.config.releases_lease
            )
            await elector.run(self._lead)

    def explain(self, key: str) -> Explanation | None:
        """The table for the Pod "namespace/name" as of now; None if it is unknown, ended or another scheduler's.

        A Pod that has its node is explained as if it had none.
        """
        stored = self._pods().get(key)
        if stored is None:
            return None
        undecided = with_fields(stored.object, {"nodeName": None}, "spec")
        info = self.shapes.pod_info(Stored(stored.revision, undecided))
        framework = self.frameworks.get(profile_of(info.pod))
        if framework is None:
            return None
        from kubesim.scheduler.explain import explain

        self.cache.update_snapshot(self.algorithm.snapshot)
        return explain(framework, self.algorithm.snapshot, info)

    def _find_node(self, name: str) -> Stored | None:
        return self.informers.of(NODES).get(name)

    def _pods(self) -> Informer:
        return self.informers.of(PODS, field_selector=NOT_TERMINAL)

    async def _lead(self) -> None:
        """Schedules one Pod after another while this process leads."""
        self._recover()
        async with Tasks("scheduler") as tasks:
            writes = ApiDispatcher(tasks, self.config.parallel_writes)
            executor = PreemptionExecutor(
                self._sim, self._client, preempting=self._preempting, nominator=self.queue.nominator,
                recorder_of=lambda pod: self._recorders[profile_of(pod.pod)], activate=self.queue.activate,
            )  # fmt: skip
            cycle = Cycle(
                self._sim, self._client, cache=self.cache, queue=self.queue, shapes=self.shapes,
                pods=self._pods(), nodes=self.informers.of(NODES), algorithm=self.algorithm,
                frameworks=self.frameworks, recorders=self._recorders, writes=writes,
                executor=executor, extenders=self.extenders,
                attempt_recorder=AttemptRecorder(
                    self._sim.trace, self._client, self.algorithm, self._pods(), annotates=self.config.annotates,
                    has_extenders=bool(self.config.extenders),
                ),
            )  # fmt: skip
            while True:
                await writes.room()
                queued = await self.queue.pop()
                CAUSES.set(queued.causes)
                if len(self.extenders):
                    await cycle.schedule_one_with_extenders(queued)
                else:
                    cycle.schedule_one(queued)
                for _ in range(1 if self.cache.place_of(queued.info.uid) else TURNS_AFTER_FAILURE):
                    await asyncio.sleep(0)  # Lets informers and writers go on between two Pods.

    def _recover(self) -> None:
        """Leading anew after the lease was lost: what was under way then is decided afresh."""
        for stored in self._pods().list():
            uid = stored.uid or stored.key
            queued = self.queue.get(uid)
            if self.cache.is_assumed(uid) or (queued is not None and queued.place is Place.IN_FLIGHT):
                self.cache.forget(uid)
                self.queue.delete(uid)
                self.handlers.pod_added(stored)


# Translates events of the informers into changes of the cache and of the queue.
#
# A Pod is one of three things to the scheduler: waiting (no node, one of our profiles), assigned (it takes up room on a
# node), or nothing (ended, gone, or another scheduler's). A watch event moves it between them. Waiting Pods are tried
# again only for changes that could matter to them. Upstream: pkg/scheduler/eventhandlers.go,
# pkg/scheduler/framework/events.go.


class EventHandlers:
    """Handles events of Pods and Nodes. `profiles` are the scheduler names that this scheduler serves."""

    def __init__(
        self, cache: SchedulerCache, queue: SchedulingQueue, shapes: PodShapes, profiles: Collection[str]
    ) -> None:
        self._cache = cache
        self._queue = queue
        self._shapes = shapes
        self._profiles = profiles

    def listen(self, pods: Informer, nodes: Informer) -> None:
        """Registers with the informers."""
        pods.add_handler(on_add=self.pod_added, on_update=self.pod_updated, on_delete=self.pod_deleted)
        nodes.add_handler(on_add=self.node_added, on_update=self.node_updated, on_delete=self.node_deleted)

    def listen_volumes(
        self, claims: Informer, volumes: Informer, classes: Informer, csi_nodes: Informer, capacities: Informer,
        attachments: Informer,
    ) -> None:  # fmt: skip
        """Registers with the informers of claims, volumes, classes and CSI objects."""
        for informer, event in (
            (claims, ClusterEvent.CLAIM_CHANGE),
            (volumes, ClusterEvent.VOLUME_CHANGE),
            (csi_nodes, ClusterEvent.CSI_NODE_CHANGE),
            (capacities, ClusterEvent.STORAGE_CAPACITY_CHANGE),
        ):
            informer.add_handler(
                on_add=partial(self._queue.move, event, None), on_update=partial(self._queue.move, event)
            )
        attachments.add_handler(
            on_delete=lambda stored: self._queue.move(ClusterEvent.VOLUME_ATTACHMENT_DELETE, stored, None)
        )
        classes.add_handler(
            on_add=partial(self._queue.move, ClusterEvent.STORAGE_CLASS_ADD, None),
            on_update=partial(self._queue.move, ClusterEvent.STORAGE_CLASS_UPDATE),
        )

    # -- nodes ----------------------------------------------------------------------------------------

    def node_added(self, stored: Stored) -> None:
        """A new node may be what some Pod waits for."""
        node = stored.view(Node)
        self._cache.set_node(node)
        self._queue.move(ClusterEvent.NODE_ADD, None, node)

    def node_updated(self, old: Stored, new: Stored) -> None:
        """Labels, taints or capacity may have changed for the better."""
        before = old.view(Node)
        after = new.view(Node)
        self._cache.set_node(after)
        for event in node_changes(before, after):
            self._queue.move(event, before, after)

    def node_deleted(self, stored: Stored) -> None:
        """Its Pods stay counted until they are gone."""
        self._cache.remove_node(stored.name)
        self._queue.move(ClusterEvent.NODE_DELETE, stored.view(Node), None)

    # -- Pods -----------------------------------------------------------------------------------------

    def pod_added(self, stored: Stored) -> None:
        """A Pod that was not there before."""
        if is_assigned(stored):
            self._assign(self._shapes.pod_info(stored))
        elif self._is_ours(stored):
            self._queue.add(self._shapes.pod_info(stored))

    def pod_updated(self, old: Stored, new: Stored) -> None:
        """A Pod changed, perhaps from waiting to assigned or ended."""
        if is_assigned(new):
            self._assigned_pod_updated(new, was_assigned=is_assigned(old))
        elif is_assigned(old) or not self._is_ours(new):
            self.pod_deleted(old)
        else:
            self._waiting_pod_updated(old, new)

    def pod_deleted(self, stored: Stored) -> None:
        """Gone or ended: it frees its place, or needs none any more."""
        pod = stored.view(Pod)
        uid = pod.metadata.uid or stored.key
        waiting = self._queue.get(uid)
        self._queue.delete(uid)
        gone = self._cache.pod(uid)
        if gone is not None:
            self._cache.remove_pod(uid)
            self._queue.move(ClusterEvent.ASSIGNED_POD_DELETE, gone, None)
        elif waiting is not None and pod.status.nominated_node_name:
            self._promise_ended(waiting.info)

    def _assign(self, info: PodInfo) -> None:
        self._cache.add_pod(info, info.stored.object["spec"]["nodeName"])
        self._queue.move(ClusterEvent.ASSIGNED_POD_ADD, None, info)

    def _assigned_pod_updated(self, stored: Stored, *, was_assigned: bool) -> None:
        uid = stored.uid or stored.key
        known = self._cache.pod(uid)
        info = self._shapes.pod_info(stored, known)
        if not was_assigned:
            self._queue.delete(uid)
            self._assign(info)
            return
        self._cache.add_pod(info, info.stored.object["spec"]["nodeName"])
        for event in assigned_pod_changes(known, info) if known else ():
            self._queue.move(event, known, info)

    def _waiting_pod_updated(self, old: Stored, new: Stored) -> None:
        uid = new.uid or new.key
        if self._cache.is_assumed(uid):
            return  # On its way to a node already.
        queued = self._queue.get(uid)
        before = queued.info if queued else self._shapes.pod_info(old)
        info = self._shapes.pod_info(new, before)
        self._queue.update(before, info, waiting_pod_changes(before, info))
        promised = before.promised_node
        if promised and promised != info.promised_node:
            self._promise_ended(before)

    def _promise_ended(self, pod: PodInfo) -> None:
        """A nomination ended: Pods that it had kept away are woken as if the Pod had left the node."""
        self._queue.move(ClusterEvent.ASSIGNED_POD_DELETE, pod, None, priority_max=pod.priority)

    def _is_ours(self, stored: Stored) -> bool:
        name = stored.object["spec"].get("schedulerName") or DEFAULT_SCHEDULER_NAME
        return name in self._profiles and not has_ended(stored)


def is_assigned(stored: Stored) -> bool:
    """Whether the Pod takes up room on a node; one that has ended does not."""
    return bool(stored.object["spec"].get("nodeName")) and not has_ended(stored)


def has_ended(stored: Stored) -> bool:
    """Whether all its containers have ended for good."""
    status = stored.object.get("status")
    return status is not None and status.get("phase") in TERMINAL_PHASES


def node_changes(old: Node, new: Node) -> list[ClusterEvent]:
    """The events of a node's update; a heartbeat is none."""
    events = []
    if old.status.allocatable != new.status.allocatable:
        events.append(ClusterEvent.NODE_ALLOCATABLE)
    if old.metadata.labels != new.metadata.labels:
        events.append(ClusterEvent.NODE_LABEL)
    if old.spec.taints != new.spec.taints or old.spec.unschedulable != new.spec.unschedulable:
        events.append(ClusterEvent.NODE_TAINT)
    return events


def waiting_pod_changes(old: PodInfo, new: PodInfo) -> list[ClusterEvent]:
    """The events of an update of a Pod without a node."""
    same_labels = (labels_of(old) or {}) == (labels_of(new) or {})
    if same_labels and has_same_spec(old.stored, new.stored):
        return [ClusterEvent.POD_UPDATE]
    before = old.pod
    after = new.pod
    events = []
    if not same_labels:
        events.append(ClusterEvent.POD_LABEL)
    if _asks_less(old, new):
        events.append(ClusterEvent.POD_SCALE_DOWN)
    if before.spec.scheduling_gates and not after.spec.scheduling_gates:
        events.append(ClusterEvent.POD_GATES_ELIMINATED)
    if before.spec.tolerations != after.spec.tolerations:
        events.append(ClusterEvent.POD_TOLERATION)
    return events or [ClusterEvent.POD_UPDATE]


def assigned_pod_changes(old: PodInfo, new: PodInfo) -> list[ClusterEvent]:
    """The events of an update of a Pod on a node; changes of its status make none."""
    labels = labels_of(new)
    before = labels_of(old)
    if old.shape is new.shape and labels == before:
        return []
    events = []
    if (labels or {}) != (before or {}):
        events.append(ClusterEvent.ASSIGNED_POD_LABEL)
    if _asks_less(old, new):
        events.append(ClusterEvent.ASSIGNED_POD_SCALE_DOWN)
    return events


def labels_of(pod: PodInfo) -> dict[str, str] | None:
    """The labels as they are stored."""
    labels: dict[str, str] | None = pod.stored.object["metadata"].get("labels")
    return labels


def _asks_less(old: PodInfo, new: PodInfo) -> bool:
    if old.shape is new.shape:
        return False
    after = new.shape.requests
    return any(after.get(name, 0) < asked for name, asked in old.shape.requests.items())
