"""Informer event handlers that keep the scheduler's cache and queue up to date.

A Pod is either unscheduled (it has no node and names one of this scheduler's profiles), assigned (it uses resources on
a node) or ignored (it is terminal or belongs to another scheduler). Unscheduled Pods go into the queue, and assigned
Pods into the cache. Changes are also reported to the queue as cluster events, so that it can retry the Pods that they
may help.

Upstream: pkg/scheduler/eventhandlers.go and framework/events.go.
"""

from collections.abc import Callable, Mapping
from functools import partial

from kubesim.api.services import TERMINAL_PHASES
from kubesim.api.stored import Stored
from kubesim.api.views import Node, Pod
from kubesim.client.informer import Informer
from kubesim.scheduler.cache import SchedulerCache
from kubesim.scheduler.decisions.recorder import DecisionRecorder
from kubesim.scheduler.framework.cluster_event import ClusterEvent
from kubesim.scheduler.framework.runtime import Framework
from kubesim.scheduler.node_info import condition_statuses
from kubesim.scheduler.pod_info import DEFAULT_SCHEDULER_NAME, PodInfo, PodShapes, has_same_spec, profile_of
from kubesim.scheduler.queue.scheduling_queue import SchedulingQueue


class EventHandlers:
    """Handles events of Pods and Nodes. `profiles` has the framework of each scheduler name."""

    def __init__(
        self,
        cache: SchedulerCache,
        queue: SchedulingQueue,
        shapes: PodShapes,
        profiles: Mapping[str, Framework],
        decisions: DecisionRecorder,
    ) -> None:
        self._decisions = decisions
        self._cache = cache
        self._queue = queue
        self._shapes = shapes
        self._profiles = profiles

    def listen(self, pods: Informer, nodes: Informer) -> None:
        """Registers the handlers for Pods and Nodes."""
        pods.add_handler(on_add=self.pod_added, on_update=self.pod_updated, on_delete=self.pod_deleted)
        nodes.add_handler(on_add=self.node_added, on_update=self.node_updated, on_delete=self.node_deleted)

    def listen_volumes(
        self,
        claims: Informer,
        volumes: Informer,
        classes: Informer,
        csi_nodes: Informer,
        capacities: Informer,
        attachments: Informer,
    ) -> None:
        """Registers the handlers for PVCs, PersistentVolumes, StorageClasses and CSI objects."""
        for informer, event in (
            (claims, ClusterEvent.CLAIM_CHANGE),
            (volumes, ClusterEvent.VOLUME_CHANGE),
            (csi_nodes, ClusterEvent.CSI_NODE_CHANGE),
            (capacities, ClusterEvent.STORAGE_CAPACITY_CHANGE),
        ):
            informer.add_handler(
                on_add=partial(self._queue.move_all_to_active_or_backoff_queue, event, None),
                on_update=partial(self._queue.move_all_to_active_or_backoff_queue, event),
            )
        attachments.add_handler(
            on_delete=lambda stored: self._queue.move_all_to_active_or_backoff_queue(
                ClusterEvent.VOLUME_ATTACHMENT_DELETE, stored, None
            )
        )
        classes.add_handler(
            on_add=partial(self._queue.move_all_to_active_or_backoff_queue, ClusterEvent.STORAGE_CLASS_ADD, None),
            on_update=partial(self._queue.move_all_to_active_or_backoff_queue, ClusterEvent.STORAGE_CLASS_UPDATE),
        )

    def listen_resource_claims(self, pods: Informer, claims: Callable[[], Informer]) -> None:
        """Watches ResourceClaims as soon as a Pod names one. Upstream always does, but few clusters have any."""
        is_watching = False

        def watch_for(pod: Stored) -> None:
            nonlocal is_watching
            if not is_watching and pod.object["spec"].get("resourceClaims"):
                is_watching = True
                event = ClusterEvent.RESOURCE_CLAIM_ADD
                claims().add_handler(on_add=partial(self._queue.move_all_to_active_or_backoff_queue, event, None))

        pods.add_handler(on_add=watch_for, on_update=lambda _, new: watch_for(new))

    # -- nodes ----------------------------------------------------------------------------------------

    def node_added(self, stored: Stored) -> None:
        """Adds the node to the cache, and retries the Pods that may fit on it."""
        node = stored.view(Node)
        self._cache.set_node(node)
        self._queue.move_all_to_active_or_backoff_queue(ClusterEvent.NODE_ADD, None, node)

    def node_updated(self, old: Stored, new: Stored) -> None:
        """Updates the node in the cache, and reports its changes to the queue."""
        before = old.view(Node)
        after = new.view(Node)
        self._cache.set_node(after)
        for event in node_changes(before, after):
            self._queue.move_all_to_active_or_backoff_queue(event, before, after)

    def node_deleted(self, stored: Stored) -> None:
        """Removes the node from the cache. Its Pods stay there until they are deleted."""
        self._cache.remove_node(stored.name)
        self._queue.move_all_to_active_or_backoff_queue(ClusterEvent.NODE_DELETE, stored.view(Node), None)

    # -- Pods -----------------------------------------------------------------------------------------

    def pod_added(self, stored: Stored) -> None:
        """Adds an assigned Pod to the cache, or an unscheduled Pod to the queue."""
        if is_assigned(stored):
            self._decisions.first_seen_on_node(stored)
            self._add_assigned_pod_to_cache(self._shapes.pod_info(stored))
        elif self._responsible_for_pod(stored):
            self._queue.add(self._shapes.pod_info(stored))
            self._decisions.queued(stored)
        elif not is_terminal(stored):
            self._decisions.ignored(stored, self._profiles)

    def pod_updated(self, old: Stored, new: Stored) -> None:
        """Handles an update of a Pod, which may have become assigned or terminal."""
        if is_assigned(new):
            self._update_assigned_pod_in_cache(new, was_assigned=is_assigned(old))
        elif not self._responsible_for_pod(new):
            self.pod_deleted(old)
        elif is_assigned(old):  # An etcd restore has undone the binding. A real scheduler exits and is restarted.
            self.pod_deleted(old)
            self.pod_added(new)
        else:
            self._update_pod_in_scheduling_queue(old, new)

    def pod_deleted(self, stored: Stored) -> None:
        """Removes a deleted or terminal Pod from the queue and the cache."""
        pod = stored.view(Pod)
        uid = pod.metadata.uid or stored.key
        waiting = self._queue.get(uid)
        self._queue.delete(uid)
        cached = self._cache.pod(uid)
        if cached is not None:
            if self._cache.is_assumed(uid) and (in_permit := self._profiles[profile_of(pod)].waiting.get(uid)):
                in_permit.reject("", "removed")
            self._cache.remove_pod(uid)
            self._queue.move_all_to_active_or_backoff_queue(ClusterEvent.ASSIGNED_POD_DELETE, cached, None)
        elif waiting is not None and pod.status.nominated_node_name:
            self._nomination_ended(waiting.info)

    def _add_assigned_pod_to_cache(self, info: PodInfo) -> None:
        self._cache.add_pod(info, info.stored.object["spec"]["nodeName"])
        self._queue.move_all_to_active_or_backoff_queue(ClusterEvent.ASSIGNED_POD_ADD, None, info)

    def _update_assigned_pod_in_cache(self, stored: Stored, *, was_assigned: bool) -> None:
        uid = stored.uid or stored.key
        known = self._cache.pod(uid)
        info = self._shapes.pod_info(stored, known)
        if not was_assigned:
            if known is None:
                self._decisions.bound_elsewhere(stored)
            self._queue.delete(uid)
            self._add_assigned_pod_to_cache(info)
            return
        self._cache.add_pod(info, info.stored.object["spec"]["nodeName"])
        if known is None:
            return
        for event in assigned_pod_changes(known, info):
            self._queue.move_all_to_active_or_backoff_queue(event, known, info)

    def _update_pod_in_scheduling_queue(self, old: Stored, new: Stored) -> None:
        uid = new.uid or new.key
        if self._cache.is_assumed(uid):  # Its binding is in progress.
            if "deletionTimestamp" in new.object["metadata"]:
                self.pod_deleted(new)
            return
        queued = self._queue.get(uid)
        before = queued.info if queued else self._shapes.pod_info(old)
        info = self._shapes.pod_info(new, before)
        self._queue.update(before, info, waiting_pod_changes(before, info))
        self._decisions.queued(new)
        nominated = before.nominated_node_name
        if nominated and nominated != info.nominated_node_name:
            self._nomination_ended(before)

    def _nomination_ended(self, pod: PodInfo) -> None:
        """Retries the Pods that a nominated Pod may have blocked, as if it had been deleted from the node."""
        self._queue.move_all_to_active_or_backoff_queue(
            ClusterEvent.ASSIGNED_POD_DELETE, pod, None, priority_max=pod.priority
        )

    def _responsible_for_pod(self, stored: Stored) -> bool:
        name = stored.object["spec"].get("schedulerName") or DEFAULT_SCHEDULER_NAME
        return name in self._profiles and not is_terminal(stored)


def is_assigned(stored: Stored) -> bool:
    """Whether the Pod uses resources on a node. A terminal Pod does not."""
    return bool(stored.object["spec"].get("nodeName")) and not is_terminal(stored)


def is_terminal(stored: Stored) -> bool:
    """Whether the Pod's phase is Succeeded or Failed."""
    status = stored.object.get("status")
    return status is not None and status.get("phase") in TERMINAL_PHASES


def node_changes(old: Node, new: Node) -> list[ClusterEvent]:
    """The cluster events for a node update. A heartbeat produces none."""
    events = []
    if old.status.allocatable != new.status.allocatable:
        events.append(ClusterEvent.NODE_ALLOCATABLE)
    if old.metadata.labels != new.metadata.labels:
        events.append(ClusterEvent.NODE_LABEL)
    if old.spec.taints != new.spec.taints or (old.spec.unschedulable and not new.spec.unschedulable):
        events.append(ClusterEvent.NODE_TAINT)
    if condition_statuses(old) != condition_statuses(new):
        events.append(ClusterEvent.NODE_CONDITION)
    if old.metadata.annotations != new.metadata.annotations:
        events.append(ClusterEvent.NODE_ANNOTATION)
    return events


def waiting_pod_changes(old: PodInfo, new: PodInfo) -> list[ClusterEvent]:
    """The cluster events for an update of an unscheduled Pod."""
    same_labels = (labels_of(old) or {}) == (labels_of(new) or {})
    if same_labels and has_same_spec(old.stored, new.stored):
        return [ClusterEvent.POD_UPDATE]
    before = old.pod
    after = new.pod
    events = []
    if not same_labels:
        events.append(ClusterEvent.POD_LABEL)
    if _is_scaled_down(old, new):
        events.append(ClusterEvent.POD_SCALE_DOWN)
    if before.spec.scheduling_gates and not after.spec.scheduling_gates:
        events.append(ClusterEvent.POD_GATES_ELIMINATED)
    if before.spec.tolerations != after.spec.tolerations:
        events.append(ClusterEvent.POD_TOLERATION)
    return events or [ClusterEvent.POD_UPDATE]


def assigned_pod_changes(old: PodInfo, new: PodInfo) -> list[ClusterEvent]:
    """The cluster events for an update of an assigned Pod."""
    labels = labels_of(new)
    before = labels_of(old)
    if old.shape is new.shape and labels == before:
        return []
    events = []
    if (labels or {}) != (before or {}):
        events.append(ClusterEvent.ASSIGNED_POD_LABEL)
    if _is_scaled_down(old, new):
        events.append(ClusterEvent.ASSIGNED_POD_SCALE_DOWN)
    return events


def labels_of(pod: PodInfo) -> dict[str, str] | None:
    """The Pod's labels, read without decoding the whole Pod."""
    labels: dict[str, str] | None = pod.stored.object["metadata"].get("labels")
    return labels


def _is_scaled_down(old: PodInfo, new: PodInfo) -> bool:
    if old.shape is new.shape:
        return False
    after = new.shape.requests
    return any(after.get(name, 0) < request for name, request in old.shape.requests.items())
