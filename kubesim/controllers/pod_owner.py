"""The base class of the ReplicaSet, StatefulSet and DaemonSet controllers: maps Pod events to the Pod's owner.

When a Pod is added or deleted, the handler updates the owner's expectations and enqueues the owner. When a Pod's
controller reference changes, both the old and the new owner are enqueued. An orphan, a Pod without a controller,
enqueues every owner whose selector matches it, so that one of them adopts it.

Deployments own Pods only through ReplicaSets, and Jobs track theirs with a finalizer, so neither uses this class.
Left out: the periodic resync of the informers, every 12 to 24 hours. A StatefulSet's status update is retried like a
ReplicaSet's, once, where upstream tries five times. If a terminating Pod changes its controller, the old owner is
always enqueued. Upstream enqueues an old ReplicaSet only if the labels have changed too, and never an old DaemonSet.
Upstream: addPod, updatePod and deletePod in pkg/controller/{replicaset,daemon,statefulset}.
"""

from typing import ClassVar

from kubesim.api.errors import ApiError, TransportError
from kubesim.api.meta import with_fields
from kubesim.api.resources import PODS, Resource
from kubesim.api.selectors import Selector, label_selector
from kubesim.api.stored import Object, Stored
from kubesim.api.views import DaemonSetSpec, Pod, ReplicaSetSpec, StatefulSetSpec
from kubesim.controllers.consistency import ConsistencyStore
from kubesim.controllers.controller import Controller, ControllerContext
from kubesim.controllers.expectations import Expectations
from kubesim.controllers.ownership import (
    ControllerRefManager,
    index_by_controller,
    resolve_controller_ref,
)
from kubesim.controllers.pod_control import PodControl
from kubesim.controllers.pods import is_pod_ready


class PodOwnerController(Controller):
    """A controller for a `resource` whose objects own Pods. The queue holds the keys of these owners."""

    resource: ClassVar[Resource]
    availability_skew_seconds: ClassVar[int] = 0  # Added to minReadySeconds when a Pod becomes ready.

    def __init__(self, context: ControllerContext) -> None:
        super().__init__(context)
        self.sets = self.informers.of(self.resource)
        self.pods = self.informers.of(PODS)
        self.expectations = Expectations(self.sim.clock.now)
        self.consistency = ConsistencyStore()
        self.pod_control = PodControl(
            self.client, self.decide, self.recorder, self.pods, self.consistency, self.expectations
        )
        self.ref_manager = ControllerRefManager(
            self.client, self.decide, self.resource, PODS, on_write=self.pod_control.record_write
        )
        index_by_controller(self.pods)
        self.pods.add_handler(on_add=self._add_pod, on_update=self._update_pod, on_delete=self._delete_pod)

    def subject_of(self, key: str) -> str:
        """Returns the owner that a key of the queue refers to."""
        return f"{self.resource.kind} {key}"

    def spec_of(self, owner: Stored) -> ReplicaSetSpec | StatefulSetSpec | DaemonSetSpec:
        """Returns the spec of an owner."""
        raise NotImplementedError

    def selector_of(self, owner: Stored) -> Selector:
        """Returns the selector for the Pods of an owner."""
        return label_selector(self.spec_of(owner).selector)

    async def write_status(self, owner: Stored, fields: Object, *path: str) -> None:
        """Updates the owner's status with `fields` at `path`. On failure, rereads the owner and retries once."""
        try:
            written = await self.client.update_status(self.resource, with_fields(owner.object, fields, *path))
        except ApiError, TransportError:
            fresh = await self.client.get(self.resource, owner.name, owner.namespace)
            written = await self.client.update_status(self.resource, with_fields(fresh.object, fields, *path))
        self.consistency.wrote_at(owner.key, self.sets, written.revision)

    # -- informer handlers ----------------------------------------------------------------------------

    def _add_pod(self, pod: Stored) -> None:
        if pod.metadata.deletion_timestamp:
            self._delete_pod(pod)  # After a restart or a relist, a Pod can be terminating when it is first seen.
            return
        reference = pod.metadata.controller
        if reference is None:
            self.enqueue_matching_owners(pod)
            return
        owner = resolve_controller_ref(self.sets, pod.namespace, reference)
        if owner is not None:
            self.expectations.creation_observed(owner.key)
            self.enqueue(owner)

    def _update_pod(self, old: Stored, new: Stored) -> None:
        if not len(self.sets):
            return  # Fast path: four controllers receive every Pod event, and most have no objects.
        old_reference = old.metadata.controller
        reference = new.metadata.controller
        controller_changed = old_reference != reference
        if (
            controller_changed
            and (old_owner := resolve_controller_ref(self.sets, old.namespace, old_reference)) is not None
        ):
            self.enqueue(old_owner)
        if new.metadata.deletion_timestamp:
            # A terminating Pod no longer counts as a replica, so it can be replaced during its grace period.
            self._delete_pod(new)
            if controller_changed:
                self._delete_pod(old)
            return
        if reference is None:
            if controller_changed or old.metadata.labels != new.metadata.labels:
                self.enqueue_matching_owners(new)
            return
        owner = resolve_controller_ref(self.sets, new.namespace, reference)
        if owner is None:
            return
        self.enqueue(owner)
        min_ready_seconds = self.spec_of(owner).min_ready_seconds
        if min_ready_seconds > 0 and is_pod_ready(new.view(Pod)) and not is_pod_ready(old.view(Pod)):
            # No event is sent when a ready Pod becomes available, so schedule a sync for that moment.
            self.queue.add_after(owner.key, min_ready_seconds + self.availability_skew_seconds)

    def _delete_pod(self, pod: Stored) -> None:
        owner = resolve_controller_ref(self.sets, pod.namespace, pod.metadata.controller)
        if owner is not None:
            self.expectations.deletion_observed(owner.key, pod.key)
            self.enqueue(owner)

    def enqueue_matching_owners(self, orphan: Stored) -> None:
        """Enqueues the owners that could adopt an object."""
        if not orphan.metadata.labels:
            return
        for owner in self.sets.list(orphan.namespace):
            if self.selector_of(owner).matches(orphan.metadata.labels):
                self.enqueue(owner)
