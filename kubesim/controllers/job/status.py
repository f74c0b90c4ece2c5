"""Counts each terminated Pod of a Job exactly once. No I/O.

The controller cannot update the Job and a Pod atomically, so counting takes three steps, each of which is safe to
repeat after a crash:

1. Add the Pod's UID to `status.uncountedTerminatedPods`.
2. Remove the tracking finalizer from the Pod.
3. Remove the UID from the list, and increment `status.succeeded` or `status.failed`.

Upstream: trackJobStatusAndRemoveFinalizers in pkg/controller/job/job_controller.go.
"""

from collections.abc import Collection

from kubesim.api.stored import Object, Stored
from kubesim.api.views import Pod
from kubesim.controllers.job.conditions import (
    COMPLETE,
    FAILURE_TARGET,
    SUCCESS_CRITERIA_MET,
    ensure_job_condition_status,
    find_true_condition,
    new_condition,
)
from kubesim.controllers.job.indexes import (
    by_completion_index,
    count_indexes,
    format_indexes,
    get_completion_index,
    has_index,
)
from kubesim.controllers.job.policies import match_pod_failure_policy
from kubesim.controllers.job.state import JobState

UNCOUNTED_MAX = 500  # Further Pods wait for the next sync, which keeps the status small.
COUNTS = ("active", "succeeded", "failed")


class StatusTracker:
    """Updates the status of one Job through the steps of a sync."""

    def __init__(self, state: JobState) -> None:
        self.state = state
        self.to_release: list[Stored] = []  # Pods whose finalizer can be removed.
        self.reached_uncounted_limit = False  # UNCOUNTED_MAX was reached.
        self.is_changed = False  # The status differs from the stored one.

    def record_terminated_pods(self, now: str) -> None:
        """Lists terminated Pods as uncounted, and adds SuccessCriteriaMet or FailureTarget if the outcome is known."""
        state = self.state
        uids_with_finalizer = {pod.uid for pod in state.pods if state.is_tracked(pod)}
        self.clean_uncounted_pods_without_finalizers(uids_with_finalizer)
        new_indexes: dict[int, None] = {}
        pods = state.pods
        if state.indexed:
            pods = sorted(pods, key=by_completion_index)
        for pod in pods:
            if pod.uid not in uids_with_finalizer or not self._can_remove_finalizer(pod):
                continue
            self.to_release.append(pod)
            self._count_pod(pod, new_indexes)
            counted = len(new_indexes) + len(state.uncounted_succeeded) + len(state.uncounted_failed)
            if counted >= UNCOUNTED_MAX:
                self.reached_uncounted_limit = True
                break
        if state.indexed:
            self._update_indexes()
        self._add_interim_condition(now)

    def clean_uncounted_pods_without_finalizers(self, uids_with_finalizer: Collection[str]) -> None:
        """Moves Pods without a finalizer from the uncounted lists to the counters."""
        state = self.state
        for name, uids in (("succeeded", state.uncounted_succeeded), ("failed", state.uncounted_failed)):
            remaining = [uid for uid in uids if uid in uids_with_finalizer]
            if len(remaining) < len(uids):
                state.status[name] = state.status.get(name, 0) + len(uids) - len(remaining)
                uids[:] = remaining
                self.is_changed = True

    def enact_job_finished(self, now: str) -> bool:
        """Adds Complete or Failed once all Pods are counted and none is terminating. Returns whether it did."""
        state = self.state
        outcome = state.outcome
        has_pending_pods = (
            self.reached_uncounted_limit or state.uncounted_succeeded or state.uncounted_failed or state.terminating > 0
        )
        if outcome is None or has_pending_pods:
            return False
        conditions = state.status.get("conditions") or ()
        state.status["conditions"], _ = ensure_job_condition_status(
            conditions, outcome.final, "True", outcome.reason, outcome.message, now
        )
        if not state.start_time and state.completions != 0:
            state.start(now)  # Suspending the Job has removed its startTime, which a finished Job must have.
        if outcome.final == COMPLETE:
            state.status["completionTime"] = now
        self.is_changed = True
        return True

    def build_status(self) -> Object:
        """Returns the status to write. As in Go, counts of 0 are omitted."""
        state = self.state
        uncounted = {"succeeded": state.uncounted_succeeded, "failed": state.uncounted_failed}
        status = {
            **state.status,
            "uncountedTerminatedPods": {name: list(uids) for name, uids in uncounted.items() if uids},
        }
        for name in COUNTS:
            if not status.get(name):
                status.pop(name, None)
        return status

    # -- details --------------------------------------------------------------------------------------

    def _can_remove_finalizer(self, pod: Stored) -> bool:
        state = self.state
        is_over = state.job.metadata.deletion_timestamp or state.outcome is not None
        if is_over or pod.view(Pod).status.phase == "Succeeded":
            return True
        if not state.is_failed(pod):
            return False
        index = get_completion_index(pod)
        delayed = state.delayed_deletion_pods.get(index) if index is not None else None
        return delayed is None or delayed.uid != pod.uid

    def _count_pod(self, pod: Stored, new_indexes: dict[int, None]) -> None:
        state = self.state
        if pod.view(Pod).status.phase == "Succeeded" and pod.uid not in state.uncounted_failed:
            index = get_completion_index(pod)
            if not state.indexed:
                if pod.uid not in state.uncounted_succeeded:
                    state.uncounted_succeeded.append(pod.uid)
                    self.is_changed = True
            elif index is not None and state.has_valid_index(pod) and not has_index(state.previous_indexes, index):
                new_indexes[index] = None
                self.is_changed = True
            return
        fails_with_job = state.outcome is not None and state.outcome.type == FAILURE_TARGET
        if not (state.is_failed(pod) or fails_with_job):
            return
        if pod.uid in state.uncounted_failed or not state.has_valid_index(pod):
            return
        if match_pod_failure_policy(state.policy, pod.view(Pod)).counts:
            state.uncounted_failed.append(pod.uid)
            self.is_changed = True

    def _update_indexes(self) -> None:
        state = self.state
        before = state.view.status
        completed = format_indexes(state.succeeded_indexes)
        self.is_changed |= completed != before.completed_indexes
        if completed:
            state.status["completedIndexes"] = completed
        else:
            state.status.pop("completedIndexes", None)
        if state.failed_indexes is not None:
            failed = state.status["failedIndexes"] = format_indexes(state.failed_indexes)
            self.is_changed |= failed != before.failed_indexes
        state.status["succeeded"] = count_indexes(state.succeeded_indexes)

    def _add_interim_condition(self, now: str) -> None:
        outcome = self.state.outcome
        if outcome is None or find_true_condition(self.state.view, outcome.type):
            return
        assert outcome.type in (SUCCESS_CRITERIA_MET, FAILURE_TARGET), "a Job announces its end first"
        condition = new_condition(outcome.type, "True", outcome.reason, outcome.message, now)
        self.state.status["conditions"] = [*(self.state.status.get("conditions") or ()), condition]
        self.is_changed = True
