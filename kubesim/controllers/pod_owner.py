"""What controllers that own Pods share: enqueueing the owners of a changed Pod, and creating and deleting Pods.

When a Pod is added or deleted, its owner's expectation is met and the owner is synced again. When a Pod's controller
changes, both owners are synced; a Pod without one concerns every owner whose selector matches it. Deployments own Pods
only through ReplicaSets, and Jobs keep theirs by a finalizer, so neither uses this class.

Upstream: addPod, updatePod and deletePod in pkg/controller/{replicaset,daemon,statefulset}.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Any, ClassVar

from kubesim.api.errors import ApiError, NotFoundError, TransportError
from kubesim.api.meta import owner_reference, with_fields
from kubesim.api.resources import PODS, Resource
from kubesim.api.selectors import Selector, label_selector
from kubesim.api.stored import Object, Stored
from kubesim.api.views import DaemonSetSpec, Pod, ReplicaSetSpec, StatefulSetSpec
from kubesim.client.client import Client
from kubesim.client.events import EventRecorder
from kubesim.client.informer import Informer
from kubesim.controllers.controller import Controller, ControllerContext
from kubesim.controllers.expectations import Expectations, OwnWrites
from kubesim.controllers.ownership import index_orphans, is_namespace_terminating, is_same_controller, owner_in
from kubesim.controllers.pods import is_ready

SKEW_SECONDS = 1  # Dates are in whole seconds, so a sync one second later surely finds the time passed.


class PodOwnerController(Controller):
    """Reconciles objects of `resource`; the queue holds their keys."""

    resource: ClassVar[Resource]

    def __init__(self, context: ControllerContext) -> None:
        super().__init__(context)
        self.sets = self.informers.of(self.resource)
        self.pods = self.informers.of(PODS)
        self.expectations = Expectations(self.sim.clock.now)
        self.writes = OwnWrites()
        index_orphans(self.pods)
        self.pods.add_handler(on_add=self._pod_added, on_update=self._pod_updated, on_delete=self._pod_deleted)

    def spec_of(self, owner: Stored) -> ReplicaSetSpec | StatefulSetSpec | DaemonSetSpec:
        """The spec of an owner."""
        raise NotImplementedError

    def selector_of(self, owner: Stored) -> Selector:
        """Selects the Pods of an owner."""
        return label_selector(self.spec_of(owner).selector)

    async def write_status(self, owner: Stored, fields: Object, *path: str) -> None:
        """Writes an owner with other `fields` at `path`; if that fails, once more on the apiserver's version of it."""
        try:
            written = await self.client.update_status(self.resource, with_fields(owner.object, fields, *path))
        except (ApiError, TransportError):
            fresh = await self.client.get(self.resource, owner.name, owner.namespace)
            written = await self.client.update_status(self.resource, with_fields(fresh.object, fields, *path))
        self.writes.wrote(owner.key, self.sets, written.revision)

    # -- informer handlers ----------------------------------------------------------------------------

    def _pod_added(self, pod: Stored) -> None:
        if pod.metadata.deletion_timestamp:
            self._pod_deleted(pod)  # It was being deleted when the cache first saw it: no creation to observe.
            return
        reference = pod.metadata.controller
        if reference is None:
            self._enqueue_matching(pod)
            return
        owner = owner_in(self.sets, pod.namespace, reference)
        if owner is not None:
            self.expectations.creation_observed(owner.key)
            self.enqueue(owner)

    def _pod_updated(self, old: Stored, new: Stored) -> None:
        if not len(self.sets):
            return  # Four controllers hear of every Pod; one without sets has no owner to enqueue.
        relabelled = old.metadata.labels != new.metadata.labels
        if new.metadata.deletion_timestamp:
            self._pod_deleted(new)
            if relabelled:
                self._pod_deleted(old)
            return
        old_reference = old.metadata.controller
        reference = new.metadata.controller
        moved = not is_same_controller(old_reference, reference)
        if moved and (left := owner_in(self.sets, old.namespace, old_reference)) is not None:
            self.enqueue(left)
        if reference is None:
            if relabelled or moved:
                self._enqueue_matching(new)
            return
        owner = owner_in(self.sets, new.namespace, reference)
        if owner is None:
            return
        self.enqueue(owner)
        minimum = self.spec_of(owner).min_ready_seconds
        if minimum > 0 and is_ready(new.view(Pod)) and not is_ready(old.view(Pod)):
            self.queue.add_after(owner.key, minimum + SKEW_SECONDS)

    def _pod_deleted(self, pod: Stored) -> None:
        owner = owner_in(self.sets, pod.namespace, pod.metadata.controller)
        if owner is not None:
            self.expectations.deletion_observed(owner.key, pod.key)
            self.enqueue(owner)

    def _enqueue_matching(self, orphan: Stored) -> None:
        for owner in self.sets.list(orphan.namespace):
            if self.selector_of(owner).matches(orphan.metadata.labels):
                self.enqueue(owner)


# -- pod control ---------------------------------------------------------------------------------------
# Creates and deletes Pods for their owner, and records events about it.
#
# Upstream: RealPodControl in pkg/controller/controller_utils.go.

SLOW_START_INITIAL_BATCH = 1


class PodControl:
    """Writes Pods. `writes` notes every revision, so that no sync reads a cache `pods` that is older."""

    def __init__(
        self, client: Client, recorder: EventRecorder, pods: Informer, writes: OwnWrites, expectations: Expectations
    ) -> None:
        self._client = client
        self._recorder = recorder
        self._pods = pods
        self._writes = writes
        self._expectations = expectations

    async def create_all(self, owner: Stored, pods: Sequence[Object]) -> Exception | None:
        """Creates expected Pods in growing batches, so that few are tried if all fail; returns the first error."""
        tried = failed = 0
        first_error: Exception | None = None
        for batch in slow_start_batches(len(pods)):
            for pod in pods[tried : tried + batch]:
                try:
                    await self.create(owner, pod)
                except (ApiError, TransportError) as error:
                    if not is_namespace_terminating(error):
                        failed += 1
                        first_error = first_error or error
            tried += batch
            if first_error is not None:
                break
        # What failed or was never tried will not show up in the cache.
        self._expectations.creation_observed(owner.key, len(pods) - tried + failed)
        return first_error

    async def delete_all(self, owner: Stored, pods: Sequence[Stored]) -> Exception | None:
        """Deletes Pods whose deletion is expected; returns the first error."""
        first_error: Exception | None = None
        for pod in pods:
            try:
                await self.delete(owner, pod)
            except (ApiError, TransportError) as error:
                self._expectations.deletion_observed(owner.key, pod.key)
                if not isinstance(error, NotFoundError):
                    first_error = first_error or error
        return first_error

    async def create(self, owner: Stored, pod: Object) -> Stored:
        """Creates a Pod such as `pod_from_template` makes."""
        try:
            created = await self._client.create(PODS, pod, owner.namespace)
        except (ApiError, TransportError) as error:
            if not is_namespace_terminating(error):
                self._recorder.event(owner, "Warning", "FailedCreate", f"Error creating: {error}")
            raise
        self._writes.wrote(owner.key, self._pods, created.revision)
        self._recorder.event(owner, "Normal", "SuccessfulCreate", f"Created pod: {created.name}")
        return created

    async def delete(self, owner: Stored, pod: Stored) -> None:
        """Deletes a Pod with its own grace period."""
        try:
            remaining = await self._client.delete(PODS, pod.name, pod.namespace)
        except NotFoundError:
            raise
        except (ApiError, TransportError) as error:
            self._recorder.event(owner, "Warning", "FailedDelete", f"Error deleting: {error}")
            raise
        if remaining is not None:
            self._writes.wrote(owner.key, self._pods, remaining.revision)
        self._recorder.event(owner, "Normal", "SuccessfulDelete", f"Deleted pod: {pod.name}")

    async def patch(self, owner_key: str, pod: Stored, patch: Object) -> None:
        """Patches a Pod; does nothing if it is gone."""
        try:
            patched = await self._client.patch(PODS, pod.name, patch, pod.namespace)
        except NotFoundError:
            return
        self._writes.wrote(owner_key, self._pods, patched.revision)


def slow_start_batches(count: int) -> Iterator[int]:
    """1, 2, 4 … until `count` is used up."""
    batch = min(count, SLOW_START_INITIAL_BATCH)
    while batch > 0:
        yield batch
        count -= batch
        batch = min(2 * batch, count)


def pod_from_template(owner: Object) -> Object:
    """The Pod that `spec.template` of `owner` describes; it shares the parts of the template."""
    template = owner["spec"]["template"]
    described = template.get("metadata") or {}
    metadata: dict[str, Any] = {"generateName": f"{owner['metadata']['name']}-"}
    for name in ("labels", "annotations", "finalizers"):
        if described.get(name):
            metadata[name] = described[name]
    metadata["ownerReferences"] = [owner_reference(owner)]
    return {"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": template["spec"]}
