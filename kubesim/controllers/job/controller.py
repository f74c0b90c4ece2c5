"""Runs the Pods of Jobs until enough of them have succeeded, or too many have failed.

`state` decides whether a Job ends, `plan` which Pods to create or delete, and `status` counts those that ended; this
file has the informer handlers and the writes. A Job is synced a second after a change of its Pods, so that changes of
many Pods make one sync.
Upstream: pkg/controller/job/job_controller.go.
"""

from __future__ import annotations

import asyncio
from collections.abc import Sequence

import msgspec

from kubesim.api.errors import ApiError, NotFoundError, TransportError
from kubesim.api.meta import with_fields
from kubesim.api.resources import JOBS, PODS
from kubesim.api.selectors import label_selector
from kubesim.api.stored import Object, Stored
from kubesim.api.views import Job, Pod
from kubesim.client.client import Client
from kubesim.client.events import EventRecorder
from kubesim.client.informer import Informer
from kubesim.client.rate_limit import ItemExponentialFailureRateLimiter, RateLimiter
from kubesim.client.workqueue import WorkQueue
from kubesim.controllers.controller import Controller, ControllerContext
from kubesim.controllers.expectations import Expectations, OwnWrites
from kubesim.controllers.job.conditions import COMPLETE, SUCCESS_CRITERIA_MET, SUSPENDED, Ending, finished_condition
from kubesim.controllers.job.conditions import with_condition as with_job_condition
from kubesim.controllers.job.indexes import indexed_pod
from kubesim.controllers.job.plan import counts_for_index, plan_pods
from kubesim.controllers.job.policies import BackOff
from kubesim.controllers.job.state import FINALIZER, JobState
from kubesim.controllers.job.status import Tracker
from kubesim.controllers.ownership import (
    ORPHANS,
    Claimer,
    index_orphans,
    is_namespace_terminating,
    is_same_controller,
    live_object,
    owner_in,
    plan_claims,
)
from kubesim.controllers.pod_owner import PodControl, pod_from_template, slow_start_batches
from kubesim.controllers.pods import is_ready, is_terminal
from kubesim.sim import Tasks

BATCH_SECONDS = 1.0
TOO_MANY_SUCCEEDED = "Too many succeeded pods running after completion count reached"
OWN_NAME = "kubernetes.io/job-controller"
NO_JOB = ""  # The key under which a Pod without a Job is written.


class JobController(Controller):
    """Reconciles Jobs, and removes the finalizer from Pods whose Job is gone."""

    name = "job-controller"
    workers = 5
    retry_seconds = (1.0, 60.0)

    def __init__(self, context: ControllerContext) -> None:
        super().__init__(context)
        self._jobs = self.informers.of(JOBS)
        self._pods = self.informers.of(PODS)
        self._expectations = Expectations(self.sim.clock.now)
        self._writes = OwnWrites()
        self._job_pods = JobPods(self.client, self.recorder, self._pods, self._expectations, self._writes)
        self._claimer = Claimer(self.client, JOBS, PODS, finalizers=(FINALIZER,))
        self._back_offs: dict[str, BackOff] = {}
        self._removing: dict[str, dict[str, None]] = {}  # Per Job: uids of Pods whose lost finalizer the cache shows.
        self._orphans: WorkQueue[str] = WorkQueue(self.sim, f"{self.name}/orphans")  # Pods without a Job.
        index_orphans(self._pods)
        self._jobs.add_handler(on_add=self.enqueue, on_update=self._job_updated, on_delete=self._job_deleted)
        self._pods.add_handler(on_add=self._pod_added, on_update=self._pod_updated, on_delete=self._pod_deleted)

    def make_rate_limiter(self) -> RateLimiter:
        """Back-off per key only, without the token bucket of the other controllers."""
        return ItemExponentialFailureRateLimiter(*self.retry_seconds)

    def background(self, tasks: Tasks) -> None:
        """Starts the worker that removes the finalizer from Pods without a Job."""
        tasks.spawn(self._free_orphans(), "orphans")

    # -- one sync -------------------------------------------------------------------------------------

    async def reconcile(self, key: str) -> None:
        """Claims Pods, decides whether the Job ends, creates or deletes Pods, and counts those that ended."""
        job = self._jobs.get(key)
        if job is None:
            self._forget(key)
            return
        self._writes.check(key)
        if is_managed_elsewhere(job):
            return
        if finished_condition(job) is not None:
            self._back_offs.pop(key, None)
            return
        satisfied = self._expectations.satisfied(key)
        pods = await self._claim(job)
        removing = tuple(self._removing.get(key, ()))
        state = JobState(job, pods, removing, self._back_offs.get(key, BackOff()))
        if not state.start_time and not state.is_suspended:
            state.start(self.sim.clock.timestamp())
        now = self.sim.clock.unix_seconds()
        state.decide(now)
        if state.ending is None and (left := state.seconds_to_deadline(now)) is not None:
            self.queue.add_after(key, left)
        tracker = Tracker(state)
        active, error = await self._manage(state, tracker, satisfied=satisfied)
        state.status.update(active=active, ready=state.ready, terminating=state.terminating)
        before = state.view.status
        if (active, state.ready, state.terminating) != (before.active, before.ready, before.terminating):
            tracker.is_changed = True
        await self._track(tracker)
        if error is not None:
            raise error

    async def _claim(self, job: Stored) -> list[Stored]:
        selector = label_selector(job.view(Job).spec.selector)
        orphans = [pod for pod in self._pods.by_index(ORPHANS, job.namespace) if not is_terminal(pod.view(Pod))]
        return await self._claimer.claim(
            job, plan_claims(job, selector, self._pods.by_index("controller", job.uid), orphans)
        )

    async def _manage(self, state: JobState, tracker: Tracker, *, satisfied: bool) -> tuple[int, Exception | None]:
        """Deletes the active Pods of a Job that ends, else creates or deletes some; how many are active then."""
        job = state.job
        active = len(state.active)
        if state.ending is not None:
            done = await self._job_pods.delete(job, state.active, release=False) if state.active else None
            if done is not None:
                active -= done.pods
                state.ready -= done.ready
                state.terminating += done.pods
            if active or not satisfied:
                state.ending = None  # There may be Pods that the cache does not show yet: the next sync decides.
            return active, done.error if done is not None else None
        may_act = satisfied and not job.metadata.deletion_timestamp
        error = None
        if may_act:
            active, error = await self._close_gap(state)
        if state.is_complete(active):
            message = "Reached expected number of succeeded pods"
            state.ending = Ending(SUCCESS_CRITERIA_MET, "CompletionsReached", message)
        elif may_act:
            self._note_suspension(state, tracker)
        return active, error

    async def _close_gap(self, state: JobState) -> tuple[int, Exception | None]:
        active = len(state.active)
        plan = plan_pods(state, self.sim.clock.unix_seconds())
        if plan.wait_seconds > 0:
            self.queue.add_after(state.job.key, plan.wait_seconds)
            return 0, None
        if plan.delete:
            done = await self._job_pods.delete(state.job, plan.delete, release=True)
            state.ready -= done.ready
            state.terminating += done.pods
            return active - done.pods, done.error
        if plan.create:
            done = await self._job_pods.create(state, plan.create)
            return active + done.pods, done.error
        return active, None

    def _note_suspension(self, state: JobState, tracker: Tracker) -> None:
        now = self.sim.clock.timestamp()
        suspended = state.is_suspended
        status, reason = ("True", "JobSuspended") if suspended else ("False", "JobResumed")
        message = "Job suspended" if suspended else "Job resumed"
        known = state.status.get("conditions") or ()
        conditions, is_news = with_job_condition(known, SUSPENDED, status, reason, message, now)
        if is_news:
            state.status["conditions"] = conditions
            tracker.is_changed = True
            self.recorder.event(state.job, "Normal", "Suspended" if suspended else "Resumed", message)
            state.status["startTime"] = None if suspended else now  # Time suspended does not count as active.

    async def _track(self, tracker: Tracker) -> None:
        """Lists the ended Pods as uncounted, removes their finalizers, then counts them: a write for each step."""
        state = tracker.state
        key = tracker.state.job.key
        now = self.sim.clock.timestamp()
        tracker.count(now)
        if tracker.is_changed:
            await self._write(tracker)
            self._back_offs[key] = state.back_off
        waiting = {pod.uid for pod in state.pods if state.is_tracked(pod)}
        error = await self._release(tracker, waiting)
        tracker.settle(waiting)
        if error is not None:
            if tracker.is_changed:
                await self._write(tracker)
            raise error
        finished = tracker.finish(self.sim.clock.timestamp())
        if tracker.is_changed:
            await self._write(tracker)
        if finished and state.ending is not None:
            self._record_end(state, state.ending)

    async def _release(self, tracker: Tracker, waiting: set[str]) -> Exception | None:
        key = tracker.state.job.key
        removing = self._removing.setdefault(key, {})
        first_error: Exception | None = None
        for pod in tracker.to_release:
            removing[pod.uid] = None
            try:
                await self._job_pods.release(key, pod)
            except (ApiError, TransportError) as error:
                removing.pop(pod.uid, None)
                first_error = first_error or error
            else:
                waiting.discard(pod.uid)
        return first_error

    async def _write(self, tracker: Tracker) -> None:
        state = tracker.state
        obj = with_fields(state.job.object, {"status": tracker.written()})
        state.job = await self.client.update_status(JOBS, obj)
        self._writes.wrote(state.job.key, self._jobs, state.job.revision)
        tracker.is_changed = False

    def _record_end(self, state: JobState, ending: Ending) -> None:
        if ending.final != COMPLETE:
            self.recorder.event(state.job, "Warning", ending.reason, ending.message)
            return
        if state.completions is not None and state.job.view(Job).status.succeeded > state.completions:
            self.recorder.event(state.job, "Warning", "TooManySucceededPods", TOO_MANY_SUCCEEDED)
        self.recorder.event(state.job, "Normal", "Completed", "Job completed")

    # -- Pods without a Job ---------------------------------------------------------------------------

    async def _free_orphans(self) -> None:
        while True:
            key = await self._orphans.get()
            await asyncio.sleep(0)
            try:
                pod = self._pods.get(key)
                if pod is not None and await self._is_abandoned(pod):
                    await self._job_pods.release(NO_JOB, pod)
            except (ApiError, TransportError):
                self._orphans.add_rate_limited(key)
            else:
                self._orphans.forget(key)
            finally:
                self._orphans.done(key)

    async def _is_abandoned(self, pod: Stored) -> bool:
        reference = pod.metadata.controller
        if reference is None:
            return True
        if reference.kind != JOBS.kind:
            return False
        job = owner_in(self._jobs, pod.namespace, reference)
        job = job or await live_object(self.client, JOBS, pod.namespace, reference.name, reference.uid)
        return job is None or (finished_condition(job) is not None and not is_managed_elsewhere(job))

    def _abandon(self, pod: Stored) -> None:
        if FINALIZER in pod.metadata.finalizers:
            self._orphans.add(pod.key)

    # -- informer handlers ----------------------------------------------------------------------------

    def _job_updated(self, old: Stored, job: Stored) -> None:
        if job.metadata.generation == old.metadata.generation:
            self.queue.add_after(job.key, BATCH_SECONDS)
        else:
            self.enqueue(job)
        if finished_condition(job) is not None:
            for pod in self._pods.by_index("controller", job.uid):
                self._abandon(pod)
        started = job.view(Job).status.start_time
        limit = job.view(Job).spec.active_deadline_seconds
        if started and limit is not None and limit != old.view(Job).spec.active_deadline_seconds:
            self.queue.add_after(job.key, limit - self.sim.clock.since(started))

    def _job_deleted(self, job: Stored) -> None:
        self.enqueue(job)
        for pod in self._pods.by_index("controller", job.uid):
            self._abandon(pod)

    def _pod_added(self, pod: Stored) -> None:
        if pod.metadata.deletion_timestamp:
            self._pod_leaving(pod, is_gone=False)
            return
        reference = pod.metadata.controller
        job = owner_in(self._jobs, pod.namespace, reference)
        if job is not None:
            self._expectations.creation_observed(job.key)
            self._enqueue_later(job)
        elif reference is None or reference.kind == JOBS.kind:
            self._orphaned(pod)

    def _pod_updated(self, old: Stored, pod: Stored) -> None:
        if pod.metadata.deletion_timestamp:
            self._pod_leaving(pod, is_gone=False)
            return
        before = old.metadata.controller
        reference = pod.metadata.controller
        if (
            not is_same_controller(before, reference)
            and (left := owner_in(self._jobs, old.namespace, before)) is not None
        ):
            self._finalizer_gone(left.key, pod)
            self._enqueue_later(left)
        job = owner_in(self._jobs, pod.namespace, reference)
        if job is not None:
            if FINALIZER not in pod.metadata.finalizers:
                self._finalizer_gone(job.key, pod)
            self._enqueue_later(job)
        elif reference is None or reference.kind == JOBS.kind:
            self._orphaned(pod)

    def _pod_deleted(self, pod: Stored) -> None:
        self._pod_leaving(pod, is_gone=True)

    def _pod_leaving(self, pod: Stored, *, is_gone: bool) -> None:
        reference = pod.metadata.controller
        job = owner_in(self._jobs, pod.namespace, reference)
        if job is None:
            if not is_gone and (reference is None or reference.kind == JOBS.kind):
                self._abandon(pod)
            return
        self._expectations.deletion_observed(job.key, pod.key)
        if is_gone or FINALIZER not in pod.metadata.finalizers:
            self._finalizer_gone(job.key, pod)
        self._enqueue_later(job)

    def _orphaned(self, pod: Stored) -> None:
        """Removes the finalizer from a Pod without a Job, and syncs the Jobs that may adopt it."""
        self._abandon(pod)
        if pod.metadata.controller is None:
            for job in self._jobs.list(pod.namespace):
                if label_selector(job.view(Job).spec.selector).matches(pod.metadata.labels):
                    self._enqueue_later(job)

    def _finalizer_gone(self, key: str, pod: Stored) -> None:
        self._removing.get(key, {}).pop(pod.uid, None)

    def _enqueue_later(self, job: Stored) -> None:
        self.queue.add_after(job.key, BATCH_SECONDS)

    def _forget(self, key: str) -> None:
        self._expectations.forget(key)
        self._writes.forget(key)
        self._removing.pop(key, None)
        self._back_offs.pop(key, None)


def is_managed_elsewhere(job: Stored) -> bool:
    """Whether `spec.managedBy` names another controller."""
    return job.view(Job).spec.managed_by not in ("", OWN_NAME)


# Creates, deletes and releases the Pods of Jobs.
#
# Upstream: deleteActivePods, deleteJobPods and removeTrackingFinalizerFromPods in pkg/controller/job/job_controller.go.

REMOVE_FINALIZER = {"$deleteFromPrimitiveList/finalizers": [FINALIZER]}


class Done(msgspec.Struct, frozen=True):
    """How many Pods were created or deleted, how many of them were ready, and the first error."""

    pods: int = 0
    ready: int = 0
    error: Exception | None = None


class JobPods:
    """Writes the Pods of Jobs; `expectations` and `writes` learn of every write."""

    def __init__(
        self, client: Client, recorder: EventRecorder, pods: Informer, expectations: Expectations, writes: OwnWrites
    ) -> None:
        self._control = PodControl(client, recorder, pods, writes, expectations)
        self._expectations = expectations

    async def create(self, state: JobState, indexes: Sequence[int | None]) -> Done:
        """Creates Pods in growing batches, so that few are tried in vain if all of them fail."""
        job = state.job
        self._expectations.expect_creations(job.key, len(indexes))
        base = tracked(pod_from_template(job.object))
        left = list(indexes)
        made = tried = 0
        first_error: Exception | None = None
        for batch in slow_start_batches(len(indexes)):
            for _ in range(batch):
                index = left.pop(0)
                tried += 1
                pod = base if index is None else indexed_pod(base, job.name, index, counts_for_index(state, index))
                try:
                    await self._control.create(job, pod)
                    made += 1
                except (ApiError, TransportError) as error:
                    if not is_namespace_terminating(error):
                        first_error = first_error or error
                    self._expectations.creation_observed(job.key)
            if first_error is not None:
                break
        self._expectations.creation_observed(job.key, len(indexes) - tried)
        return Done(made, 0, first_error)

    async def delete(self, job: Stored, pods: Sequence[Stored], *, release: bool) -> Done:
        """Deletes Pods; with `release` removes the finalizer first, so that they are not counted."""
        self._expectations.expect_deletions(job.key, [pod.key for pod in pods])
        deleted = ready = 0
        first_error: Exception | None = None
        for pod in pods:
            try:
                if release:
                    await self.release(job.key, pod)
                await self._control.delete(job, pod)
            except NotFoundError:
                self._expectations.deletion_observed(job.key, pod.key)
            except (ApiError, TransportError) as error:
                self._expectations.deletion_observed(job.key, pod.key)
                first_error = first_error or error
                continue
            deleted += 1
            ready += is_ready(pod.view(Pod))
        return Done(deleted, ready, first_error)

    async def release(self, job_key: str, pod: Stored) -> None:
        """Removes the finalizer; does nothing if the Pod has none or is gone."""
        if FINALIZER in pod.metadata.finalizers:
            await self._control.patch(job_key, pod, {"metadata": {**REMOVE_FINALIZER, "uid": pod.uid}})


def tracked(pod: Object) -> Object:
    """The Pod with the finalizer added to those of its template."""
    finalizers = pod["metadata"].get("finalizers") or []
    if FINALIZER in finalizers:
        return pod
    return with_fields(pod, {"finalizers": [*finalizers, FINALIZER]}, "metadata")
