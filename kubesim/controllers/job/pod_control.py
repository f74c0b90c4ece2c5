"""Creates and deletes the Pods of Jobs, and removes their tracking finalizer.

Left out: upstream also subtracts a ready Pod from `status.ready` when its deletion has failed. It does not subtract one
that was gone before its finalizer could be removed. The patch that removes the finalizer has a precondition on the
Pod's UID, which upstream omits.
Upstream: deleteActivePods, deleteJobPods and removeTrackingFinalizerFromPods in pkg/controller/job/job_controller.go.
"""

from collections.abc import Sequence

import msgspec

from kubesim.api.errors import NotFoundError
from kubesim.api.meta import with_fields
from kubesim.api.stored import Object, Stored
from kubesim.api.views import Pod
from kubesim.client.client import Client
from kubesim.client.events import EventRecorder
from kubesim.client.informer import Informer
from kubesim.controllers.consistency import ConsistencyStore
from kubesim.controllers.expectations import Expectations
from kubesim.controllers.job.indexes import indexed_pod
from kubesim.controllers.job.plan import get_new_index_failure_counts
from kubesim.controllers.job.state import FINALIZER, JobState
from kubesim.controllers.ownership import SYNC_ERRORS
from kubesim.controllers.pod_control import PodControl, get_pod_from_template
from kubesim.controllers.pods import is_pod_ready
from kubesim.controllers.workload_decisions import Decide, Victim

REMOVE_FINALIZER = {"$deleteFromPrimitiveList/finalizers": [FINALIZER]}


class BatchResult(msgspec.Struct, frozen=True):
    """The number of Pods created or deleted, how many of them were ready, and the first error."""

    pods: int = 0
    ready: int = 0
    error: Exception | None = None


class JobPodControl:
    """Writes the Pods of Jobs, and keeps the expectations and the `ConsistencyStore` up to date."""

    def __init__(
        self,
        client: Client,
        decide: Decide,
        recorder: EventRecorder,
        pods: Informer,
        expectations: Expectations,
        consistency: ConsistencyStore,
    ) -> None:
        self._decide = decide
        self._control = PodControl(client, decide, recorder, pods, consistency, expectations)
        self._expectations = expectations

    async def create(self, state: JobState, indexes: Sequence[int | None]) -> BatchResult:
        """Creates Pods in slow-start batches, so that few requests are wasted if all of them fail."""
        job = state.job
        self._expectations.expect_creations(job.key, len(indexes))
        base = with_tracking_finalizer(get_pod_from_template(job.object))
        pods = [
            base if index is None else indexed_pod(base, job.name, index, get_new_index_failure_counts(state, index))
            for index in indexes
        ]
        creations = await self._control.create_pods(job, pods)
        return BatchResult(creations.pods, error=creations.error)

    async def delete(self, job: Stored, victims: Sequence[Victim], *, release: bool) -> BatchResult:
        """Deletes Pods. With `release`, removes their finalizer first, so that they do not count as failed."""
        if release:  # The Pods of a finished Job are not replaced, so their deletion needs no expectations.
            self._expectations.expect_deletions(job.key, [victim.pod.key for victim in victims])
        deleted = ready = 0
        first_error: Exception | None = None
        for pod, decision in victims:
            try:
                with self._decide(pod, decision):
                    if release:
                        await self.release(job.key, pod)
                    await self._control.delete(job, pod)
            except NotFoundError:
                self._expectations.deletion_observed(job.key, pod.key)
            except SYNC_ERRORS as error:
                self._expectations.deletion_observed(job.key, pod.key)
                first_error = first_error or error
                continue
            deleted += 1
            if is_pod_ready(pod.view(Pod)):
                ready += 1
        return BatchResult(deleted, ready, first_error)

    def record_write(self, job: Stored, pod: Stored) -> None:
        """Delays the Job's next sync until the cache contains this version of the Pod."""
        self._control.record_write(job, pod)

    async def release(self, job_key: str, pod: Stored) -> None:
        """Removes the tracking finalizer, unless the Pod does not have it or has been deleted."""
        if FINALIZER in pod.metadata.finalizers:
            await self._control.patch(job_key, pod, {"metadata": {**REMOVE_FINALIZER, "uid": pod.uid}})


def with_tracking_finalizer(pod: Object) -> Object:
    """Returns the Pod with the tracking finalizer added."""
    finalizers = pod["metadata"].get("finalizers") or []
    if FINALIZER in finalizers:
        return pod
    return with_fields(pod, {"finalizers": [*finalizers, FINALIZER]}, "metadata")
