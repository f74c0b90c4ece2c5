"""The sync loop of the Job controller: the informer event handlers and the API requests.

A Job runs Pods until enough have succeeded or too many have failed. A Pod event enqueues the Job with a delay of one
second, so that the events of many Pods are batched into one sync.

Left out: Workloads and PodGroups, whose feature gate is disabled. Expected deletions are tracked by Pod, not as a
count. Before a Pod whose Job is not in the cache loses its finalizer, the Job is also looked up on the API server. The
orphans of a finished or deleted Job are found by their controller reference, not by its selector. The expectations of a
deleted Job are dropped at once, not in the next sync. This controller sets the startTime of a Job that finishes while
it is suspended; upstream writes a status without it, which the API server can reject.
Upstream: pkg/controller/job/job_controller.go.
"""

import asyncio

from kubesim.api.errors import ApiError, TransportError
from kubesim.api.meta import with_fields
from kubesim.api.resources import JOBS, PODS
from kubesim.api.selectors import label_selector
from kubesim.api.stored import Stored
from kubesim.api.views import Job
from kubesim.client.rate_limit import ItemExponentialFailureRateLimiter, RateLimiter
from kubesim.client.workqueue import WorkQueue
from kubesim.controllers.blockers import blocker_names
from kubesim.controllers.consistency import ConsistencyStore
from kubesim.controllers.controller import Controller, ControllerContext
from kubesim.controllers.expectations import Expectations
from kubesim.controllers.job import rules
from kubesim.controllers.job.backoff import BackoffRecord
from kubesim.controllers.job.conditions import COMPLETE, SUCCESS_CRITERIA_MET, SUSPENDED, JobOutcome, finished_condition
from kubesim.controllers.job.conditions import ensure_job_condition_status as with_job_condition
from kubesim.controllers.job.plan import BATCH_SECONDS, plan_pods
from kubesim.controllers.job.pod_control import JobPodControl
from kubesim.controllers.job.state import FINALIZER, JobState
from kubesim.controllers.job.status import StatusTracker
from kubesim.controllers.ownership import (
    ControllerRefManager,
    get_controlled,
    get_live_object,
    get_orphans,
    index_by_controller,
    plan_claims,
    resolve_controller_ref,
)
from kubesim.controllers.workload_decisions import Victim
from kubesim.sim import Tasks

TOO_MANY_SUCCEEDED = "Too many succeeded pods running after completion count reached"
CONTROLLER_NAME = "kubernetes.io/job-controller"
NO_JOB = ""  # The owner key for writes to Pods that have no Job.


class JobController(Controller):
    """Reconciles Jobs, and removes the tracking finalizer from orphaned Pods."""

    name = "job-controller"
    kind = "Job"
    workers = 5
    retry_seconds = (1.0, 60.0)

    def __init__(self, context: ControllerContext) -> None:
        super().__init__(context)
        self._jobs = self.informers.of(JOBS)
        self._pods = self.informers.of(PODS)
        self._expectations = Expectations(self.sim.clock.now)
        self._consistency = ConsistencyStore()
        self._job_pods = JobPodControl(
            self.client, self.decide, self.recorder, self._pods, self._expectations, self._consistency
        )
        self._ref_manager = ControllerRefManager(
            self.client, self.decide, JOBS, PODS, finalizers=(FINALIZER,), on_write=self._job_pods.record_write
        )
        self._backoff_records: dict[str, BackoffRecord] = {}
        # Job key → UIDs of Pods whose finalizer was removed, but is still in the cache.
        self._finalizer_expectations: dict[str, dict[str, None]] = {}
        # The keys of Pods that may have no Job.
        self._orphans: WorkQueue[str] = WorkQueue(
            self.sim, f"{self.name}/orphans", rate_limiter=self.make_rate_limiter()
        )
        index_by_controller(self._pods)
        self._jobs.add_handler(on_add=self.enqueue, on_update=self._job_updated, on_delete=self._job_deleted)
        self._pods.add_handler(on_add=self._pod_added, on_update=self._pod_updated, on_delete=self._pod_deleted)

    def make_rate_limiter(self) -> RateLimiter:
        """Uses only per-key backoff, without the token bucket of the other controllers."""
        return ItemExponentialFailureRateLimiter(*self.retry_seconds)

    def background(self, tasks: Tasks) -> None:
        """Starts the worker that removes the tracking finalizer from orphaned Pods."""
        tasks.spawn(self._orphan_worker(), "orphans")

    # -- one sync -------------------------------------------------------------------------------------

    async def reconcile(self, key: str) -> None:
        """Syncs one Job: claims its Pods, checks whether it has finished, manages Pods, and updates the status."""
        job = self._jobs.get(key)
        if job is None:
            self._clear_job_state(key)
            return
        self._consistency.ensure_ready(key)
        if managed_by_external_controller(job):
            self.decide(job, rules.MANAGED_EXTERNALLY(managed_by=job.view(Job).spec.managed_by))
            return
        if (finished := finished_condition(job)) is not None:
            self.decide(job, rules.FINISHED(condition=finished.type, reason=finished.reason))
            self._backoff_records.pop(key, None)
            return
        satisfied = self._expectations.satisfied_expectations(key)
        pods = await self._get_pods_for_job(job)
        removing = tuple(self._finalizer_expectations.get(key, ()))
        state = JobState(job, pods, removing, self._backoff_records.get(key, BackoffRecord()))
        if not state.start_time and not state.is_suspended:
            state.start(self.sim.clock.timestamp())
        now = self.sim.clock.unix_seconds()
        state.evaluate_outcome(now)
        seconds_left = state.seconds_to_deadline(now) if state.outcome is None else None
        if seconds_left is not None:
            self.queue.add_after(key, seconds_left)
        tracker = StatusTracker(state)
        active, error = await self._reconcile_pods(state, tracker, satisfied=satisfied)
        self._decide_after_pods(state, seconds_left, error)
        state.status.update(active=active, ready=state.ready, terminating=state.terminating)
        before = state.view.status
        if (active, state.ready, state.terminating) != (before.active, before.ready, before.terminating):
            tracker.is_changed = True
        await self._track_job_status_and_remove_finalizers(tracker)
        if error is not None:
            raise error

    def _decide_after_pods(self, state: JobState, seconds_left: float | None, error: Exception | None) -> None:
        """Records the deadline, and what keeps the Job from finishing once its Pods have been reconciled."""
        job = state.job
        outcome = state.outcome
        if outcome is None and seconds_left is not None:
            self.decide(
                job, rules.DEADLINE_RUNNING(limit=state.spec.active_deadline_seconds, wait_seconds=seconds_left)
            )
        else:
            self.sim.decisions.resolve(self.client.name, job, rules.DEADLINE_INACTIVE())
        if error is not None:
            self.decide(job, rules.REQUEST_FAILED(error=str(error)))
        elif outcome is not None and state.terminating:
            waits_for = blocker_names([*state.terminating_pods(), *state.active])
            decision = rules.FINISHING(
                condition=outcome.final, reason=outcome.reason, terminating=state.terminating, waits_for=waits_for
            )
            self.decide(job, decision)

    async def _get_pods_for_job(self, job: Stored) -> list[Stored]:
        selector = label_selector(job.view(Job).spec.selector)
        claims = plan_claims(job, selector, get_controlled(self._pods, job), get_orphans(self._pods, job.namespace))
        return await self._ref_manager.claim(job, claims)

    async def _reconcile_pods(
        self, state: JobState, tracker: StatusTracker, *, satisfied: bool
    ) -> tuple[int, Exception | None]:
        """Deletes the active Pods of a finished Job, or else manages its Pods.

        Returns the active count and any error.
        """
        job = state.job
        active = len(state.active)
        if state.outcome is not None:
            if state.outcome.decision is not None:
                self.decide(job, state.outcome.decision)
            decision = rules.POD_OF_FINISHED_JOB(
                job=job.name, reason=state.outcome.reason, message=state.outcome.message
            )
            victims = [Victim(pod, decision) for pod in state.active]
            result = await self._job_pods.delete(job, victims, release=False) if victims else None
            if result is not None:
                active -= result.pods
                state.ready -= result.ready
                state.terminating += result.pods
            if active or not satisfied:
                state.outcome = None  # Some Pods may not be in the cache yet, so leave the outcome to the next sync.
            return active, result.error if result is not None else None
        needs_sync = satisfied and not job.metadata.deletion_timestamp
        error = None
        if needs_sync:
            active, error = await self._manage_job(state)
        elif job.metadata.deletion_timestamp:
            self.decide(job, rules.BEING_DELETED())
        else:
            self.decide(job, rules.EXPECTATIONS(pending=self._expectations.pending(job.key)))
        if state.is_complete(active):
            message = "Reached expected number of succeeded pods"
            state.outcome = JobOutcome(SUCCESS_CRITERIA_MET, "CompletionsReached", message)
            self.decide(job, rules.COMPLETIONS_REACHED(succeeded=state.succeeded, required=state.required_completions))
        elif needs_sync:
            self._update_suspended_condition(state, tracker)
        return active, error

    async def _manage_job(self, state: JobState) -> tuple[int, Exception | None]:
        active = len(state.active)
        plan = plan_pods(state, self.sim.clock.unix_seconds())
        scope = self.decide(state.job, plan.decision)
        if plan.decision.wait_seconds is not None:
            self.queue.add_after(state.job.key, plan.decision.wait_seconds)
            return active, None
        if plan.delete:
            result = await self._job_pods.delete(state.job, plan.delete, release=True)
            state.ready -= result.ready
            state.terminating += result.pods
            return active - result.pods, result.error
        if plan.create:
            with scope:
                result = await self._job_pods.create(state, plan.create)
            return active + result.pods, result.error
        return active, None

    def _update_suspended_condition(self, state: JobState, tracker: StatusTracker) -> None:
        now = self.sim.clock.timestamp()
        suspended = state.is_suspended
        status = "True" if suspended else "False"
        reason = "JobSuspended" if suspended else "JobResumed"
        message = "Job suspended" if suspended else "Job resumed"
        existing = state.status.get("conditions") or ()
        conditions, is_updated = with_job_condition(existing, SUSPENDED, status, reason, message, now)
        if is_updated:
            state.status["conditions"] = conditions
            tracker.is_changed = True
            self.recorder.event(state.job, "Normal", "Suspended" if suspended else "Resumed", message)
            state.status["startTime"] = None if suspended else now  # Resuming a Job restarts its deadline.

    async def _track_job_status_and_remove_finalizers(self, tracker: StatusTracker) -> None:
        """Counts the terminated Pods in the three steps that `status.py` describes."""
        state = tracker.state
        key = tracker.state.job.key
        now = self.sim.clock.timestamp()
        tracker.record_terminated_pods(now)
        if tracker.is_changed:
            await self._update_job_status(tracker)
            self._backoff_records[key] = state.backoff
        uids_with_finalizer = {pod.uid for pod in state.pods if state.is_tracked(pod)}
        error = await self._remove_tracking_finalizers(tracker, uids_with_finalizer)
        tracker.clean_uncounted_pods_without_finalizers(uids_with_finalizer)
        if error is not None:
            if tracker.is_changed:
                await self._update_job_status(tracker)
            raise error
        finished = tracker.enact_job_finished(self.sim.clock.timestamp())
        if tracker.is_changed:
            await self._update_job_status(tracker)
        if finished and state.outcome is not None:
            self._record_job_finished(state, state.outcome)

    async def _remove_tracking_finalizers(
        self, tracker: StatusTracker, uids_with_finalizer: set[str]
    ) -> Exception | None:
        key = tracker.state.job.key
        removing = self._finalizer_expectations.setdefault(key, {})
        first_error: Exception | None = None
        for pod in tracker.to_release:
            removing[pod.uid] = None
            try:
                with self.decide(pod, rules.FINALIZER_DONE(job=tracker.state.job.name)):
                    await self._job_pods.release(key, pod)
            except (ApiError, TransportError) as error:
                removing.pop(pod.uid, None)
                first_error = first_error or error
            else:
                uids_with_finalizer.discard(pod.uid)
        return first_error

    async def _update_job_status(self, tracker: StatusTracker) -> None:
        state = tracker.state
        obj = with_fields(state.job.object, {"status": tracker.build_status()})
        state.job = await self.client.update_status(JOBS, obj)
        self._consistency.wrote_at(state.job.key, self._jobs, state.job.revision)
        tracker.is_changed = False

    def _record_job_finished(self, state: JobState, outcome: JobOutcome) -> None:
        self.decide(state.job, rules.FINISHED(condition=outcome.final, reason=outcome.reason))
        if outcome.final != COMPLETE:
            self.recorder.event(state.job, "Warning", outcome.reason, outcome.message)
            return
        if state.completions is not None and state.job.view(Job).status.succeeded > state.completions:
            self.recorder.event(state.job, "Warning", "TooManySucceededPods", TOO_MANY_SUCCEEDED)
        self.recorder.event(state.job, "Normal", "Completed", "Job completed")

    # -- Pods without a Job ---------------------------------------------------------------------------

    async def _orphan_worker(self) -> None:
        while True:
            key = await self._orphans.get()
            await asyncio.sleep(0)
            try:
                pod = self._pods.get(key)
                if pod is not None and await self._is_orphan(pod):
                    with self.decide(pod, rules.FINALIZER_ORPHAN()):
                        await self._job_pods.release(NO_JOB, pod)
            except ApiError, TransportError:
                self._orphans.add_rate_limited(key)
            else:
                self._orphans.forget(key)
            finally:
                self._orphans.done(key)

    async def _is_orphan(self, pod: Stored) -> bool:
        reference = pod.metadata.controller
        if reference is None:
            return True
        if (reference.api_version, reference.kind) != (JOBS.api_version, JOBS.kind):
            return False
        job = resolve_controller_ref(self._jobs, pod.namespace, reference)
        job = job or await get_live_object(self.client, JOBS, pod.namespace, reference.name, reference.uid)
        return job is None or (finished_condition(job) is not None and not managed_by_external_controller(job))

    def _enqueue_orphan_pod(self, pod: Stored) -> None:
        if FINALIZER in pod.metadata.finalizers:
            self._orphans.add(pod.key)

    # -- informer handlers ----------------------------------------------------------------------------

    def _job_updated(self, old: Stored, job: Stored) -> None:
        if job.metadata.generation == old.metadata.generation:
            self.queue.add_after(job.key, BATCH_SECONDS)
        else:
            self.enqueue(job)
        if finished_condition(job) is not None:
            for pod in get_controlled(self._pods, job):
                self._enqueue_orphan_pod(pod)
        started = job.view(Job).status.start_time
        limit = job.view(Job).spec.active_deadline_seconds
        if started and limit is not None and limit != old.view(Job).spec.active_deadline_seconds:
            self.queue.add_after(job.key, limit - self.sim.clock.since(started))

    def _job_deleted(self, job: Stored) -> None:
        self._clear_job_state(job.key)  # The next sync may already find a new Job of the same name.
        self.enqueue(job)
        for pod in get_controlled(self._pods, job):
            self._enqueue_orphan_pod(pod)

    def _pod_added(self, pod: Stored) -> None:
        if pod.metadata.deletion_timestamp:
            self._handle_pod_deletion(pod, is_final=False)
            return
        reference = pod.metadata.controller
        job = resolve_controller_ref(self._jobs, pod.namespace, reference)
        if job is not None:
            self._expectations.creation_observed(job.key)
            self._enqueue_sync_job_batched(job)
        elif reference is None:
            self._enqueue_orphan_pod(pod)
            self._enqueue_matching_jobs(pod)

    def _pod_updated(self, old: Stored, pod: Stored) -> None:
        if pod.metadata.deletion_timestamp:
            self._handle_pod_deletion(pod, is_final=False)
            return
        reference = pod.metadata.controller
        controller_changed = old.metadata.controller != reference
        for each in (old.metadata.controller, reference) if controller_changed else (reference,):
            if (job := resolve_controller_ref(self._jobs, pod.namespace, each)) is not None:
                if FINALIZER not in pod.metadata.finalizers:
                    self._finalizer_removal_observed(job.key, pod)
                self._enqueue_sync_job_batched(job)
        if reference is None:
            self._enqueue_orphan_pod(pod)
            if controller_changed or old.metadata.labels != pod.metadata.labels:
                self._enqueue_matching_jobs(pod)

    def _pod_deleted(self, pod: Stored) -> None:
        self._handle_pod_deletion(pod, is_final=True)

    def _handle_pod_deletion(self, pod: Stored, *, is_final: bool) -> None:
        job = resolve_controller_ref(self._jobs, pod.namespace, pod.metadata.controller)
        if job is None or finished_condition(job) is not None:
            self._enqueue_orphan_pod(pod)  # No sync of a Job will remove the finalizer.
            return
        self._expectations.deletion_observed(job.key, pod.key)
        if is_final or FINALIZER not in pod.metadata.finalizers:
            self._finalizer_removal_observed(job.key, pod)
        self._enqueue_sync_job_batched(job)

    def _enqueue_matching_jobs(self, orphan: Stored) -> None:
        """Enqueues the Jobs that could adopt a Pod."""
        for job in self._jobs.list(orphan.namespace):
            if label_selector(job.view(Job).spec.selector).matches(orphan.metadata.labels):
                self._enqueue_sync_job_batched(job)

    def _finalizer_removal_observed(self, key: str, pod: Stored) -> None:
        self._finalizer_expectations.get(key, {}).pop(pod.uid, None)

    def _enqueue_sync_job_batched(self, job: Stored) -> None:
        self.queue.add_after(job.key, BATCH_SECONDS)

    def _clear_job_state(self, key: str) -> None:
        self._expectations.delete_expectations(key)
        self._consistency.clear(key)
        self._finalizer_expectations.pop(key, None)
        self._backoff_records.pop(key, None)


def managed_by_external_controller(job: Stored) -> bool:
    """Whether `spec.managedBy` names an external controller."""
    return job.view(Job).spec.managed_by not in ("", CONTROLLER_NAME)
