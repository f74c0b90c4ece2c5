"""Creates and deletes Pods on behalf of their owner, and records Events on the owner.

Left out: parallel requests. The Pods of a batch are created or deleted one after the other.
Upstream: RealPodControl in pkg/controller/controller_utils.go, and slowStartBatch in pkg/controller/replicaset.
"""

from collections.abc import Iterator, Sequence
from typing import Any, NamedTuple

from kubesim.api.errors import ApiError, NotFoundError, TransportError, is_namespace_terminating
from kubesim.api.meta import owner_reference
from kubesim.api.resources import PODS
from kubesim.api.stored import Object, Stored
from kubesim.client.client import Client
from kubesim.client.events import EventRecorder
from kubesim.client.informer import Informer
from kubesim.controllers.consistency import ConsistencyStore
from kubesim.controllers.controller import RetryLaterError
from kubesim.controllers.expectations import Expectations
from kubesim.controllers.ownership import SYNC_ERRORS
from kubesim.controllers.workload_decisions import Decide, Victim

SLOW_START_INITIAL_BATCH = 1


class Creations(NamedTuple):
    """The number of Pods that were requested without an error, and the first error."""

    pods: int
    error: Exception | None


class PodControl:
    """Writes Pods, and keeps the owner's expectations and its `ConsistencyStore` up to date."""

    def __init__(
        self,
        client: Client,
        decide: Decide,
        recorder: EventRecorder,
        pods: Informer,
        consistency: ConsistencyStore,
        expectations: Expectations,
    ) -> None:
        self._client = client
        self._decide = decide
        self._recorder = recorder
        self._pods = pods
        self._consistency = consistency
        self._expectations = expectations

    async def create_pods(self, owner: Stored, pods: Sequence[Object]) -> Creations:
        """Creates Pods in batches of 1, 2, 4 and so on.

        This slow start stops after the first batch with a failure, so that an exhausted quota does not cause hundreds
        of rejected requests. The caller must have set the expectations.
        """
        tried = failed = 0
        first_error: Exception | None = None
        for batch in slow_start_batches(len(pods)):
            for pod in pods[tried : tried + batch]:
                try:
                    await self.create(owner, pod)
                except SYNC_ERRORS as error:
                    if not is_namespace_terminating(error):
                        failed += 1
                        first_error = first_error or error
            tried += batch
            if first_error is not None:
                break
        # Pods that failed or were skipped will never appear in the cache, so stop expecting them.
        self._expectations.creation_observed(owner.key, len(pods) - tried + failed)
        return Creations(tried - failed, first_error)

    async def delete_pods(self, owner: Stored, victims: Sequence[Victim]) -> Exception | None:
        """Deletes Pods and returns the first error. The caller must have set the expectations."""
        first_error: Exception | None = None
        for pod, decision in victims:
            try:
                with self._decide(pod, decision):
                    await self.delete(owner, pod)
            except SYNC_ERRORS as error:
                self._expectations.deletion_observed(owner.key, pod.key)
                if not isinstance(error, NotFoundError):
                    first_error = first_error or error
        return first_error

    async def create(self, owner: Stored, pod: Object) -> Stored:
        """Creates one Pod."""
        if not pod["metadata"].get("labels"):
            raise RetryLaterError("unable to create pods, no labels")
        try:
            created = await self._client.create(PODS, pod, owner.namespace)
        except (ApiError, TransportError) as error:
            if not is_namespace_terminating(error):
                self._recorder.event(owner, "Warning", "FailedCreate", f"Error creating: {error}")
            raise
        self.record_write(owner, created)
        self._recorder.event(owner, "Normal", "SuccessfulCreate", f"Created pod: {created.name}")
        return created

    async def delete(self, owner: Stored, pod: Stored) -> None:
        """Deletes one Pod, with the grace period from its spec."""
        try:
            await self._client.delete(PODS, pod.name, pod.namespace)
        except NotFoundError:
            raise
        except (ApiError, TransportError) as error:
            self._recorder.event(owner, "Warning", "FailedDelete", f"Error deleting: {error}")
            raise RetryLaterError(f"unable to delete pods: {error}") from error
        self._recorder.event(owner, "Normal", "SuccessfulDelete", f"Deleted pod: {pod.name}")

    async def patch(self, owner_key: str, pod: Stored, patch: Object) -> None:
        """Patches a Pod, unless it has been deleted."""
        try:
            patched = await self._client.patch(PODS, pod.name, patch, pod.namespace)
        except NotFoundError:
            return
        self._consistency.wrote_at(owner_key, self._pods, patched.revision)

    def record_write(self, owner: Stored, pod: Stored) -> None:
        """Delays the owner's next sync until the cache contains this version of the Pod.

        Deletions are not recorded, because upstream's client does not return a deleted object.
        """
        self._consistency.wrote_at(owner.key, self._pods, pod.revision)


def slow_start_batches(count: int) -> Iterator[int]:
    """Yields the batch sizes 1, 2, 4 and so on, until they add up to `count`."""
    batch = min(count, SLOW_START_INITIAL_BATCH)
    while batch > 0:
        yield batch
        count -= batch
        batch = min(2 * batch, count)


def get_pod_from_template(owner: Object) -> Object:
    """Builds a Pod from the owner's `spec.template`. Nested objects are shared with the template, not copied."""
    template = owner["spec"]["template"]
    template_metadata = template.get("metadata") or {}
    metadata: dict[str, Any] = {"generateName": f"{owner['metadata']['name']}-"}
    for name in ("labels", "annotations", "finalizers"):
        if template_metadata.get(name):
            metadata[name] = template_metadata[name]
    metadata["ownerReferences"] = [owner_reference(owner)]
    return {"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": template["spec"]}
