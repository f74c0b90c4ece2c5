"""The state of a Job during one sync: how many Pods succeeded and failed, and whether the Job has finished. No I/O.

A terminated Pod can be deleted at any time, so the controller cannot recount the Pods on every sync. Instead, each Pod
has the finalizer `batch.kubernetes.io/job-tracking` until it has been counted. `status.py` describes the steps.
Upstream: syncJob in pkg/controller/job/job_controller.go.
"""

from collections.abc import Collection, Sequence

from kubesim.api.stored import Object, Stored
from kubesim.api.views import Job, Pod, deref
from kubesim.controllers.job import rules
from kubesim.controllers.job.backoff import BackoffRecord, get_finished_time, new_backoff_record
from kubesim.controllers.job.conditions import FAILURE_TARGET, SUCCESS_CRITERIA_MET, JobOutcome, find_true_condition
from kubesim.controllers.job.indexes import (
    Intervals,
    count_indexes,
    failure_counts,
    get_completion_index,
    has_index,
    parse_indexes,
    with_indexes,
)
from kubesim.controllers.job.policies import match_pod_failure_policy, match_success_policy
from kubesim.controllers.pods import is_pod_active, is_pod_ready, is_pod_terminating
from kubesim.sim import parse_timestamp

FINALIZER = "batch.kubernetes.io/job-tracking"


class JobState:
    """A Job and its Pods, as seen by one sync.

    `view` is the Job as it was read, and `status` is a copy of its status that this sync modifies and writes.
    `removing` holds the UIDs of Pods whose finalizer has been removed, although the cache still shows it.
    """

    def __init__(self, job: Stored, pods: Sequence[Stored], removing: Collection[str], previous: BackoffRecord) -> None:
        self.job = job
        self.view = job.view(Job)
        self.spec = self.view.spec
        self.status: Object = dict(job.object.get("status") or {})
        self.start_time = self.view.status.start_time
        self.pods = pods
        self.removing = removing
        self.active = [pod for pod in pods if is_pod_active(pod.view(Pod))]
        self.ready = sum(is_pod_ready(pod.view(Pod)) for pod in self.active)
        self.terminating = sum(is_pod_terminating(pod.view(Pod)) for pod in pods)
        uncounted = self.view.status.uncounted_terminated_pods
        self.uncounted_succeeded = list(uncounted.succeeded) if uncounted else []
        self.uncounted_failed = list(uncounted.failed) if uncounted else []
        self.indexed = self.spec.completion_mode == "Indexed"
        self.completions = self.spec.completions
        self.per_index_limit = self.spec.backoff_limit_per_index
        self.policy = self.spec.pod_failure_policy
        new_succeeded = [
            p for p in self._unrecorded_pods(self.uncounted_succeeded) if p.view(Pod).status.phase == "Succeeded"
        ]
        new_failed = [p for p in self._unrecorded_pods(self.uncounted_failed) if self.is_failed(p)]
        self.backoff = new_backoff_record(previous, pod_views(new_succeeded), pod_views(new_failed))
        self.succeeded = self.view.status.succeeded + len(new_succeeded) + len(self.uncounted_succeeded)
        counted = sum(match_pod_failure_policy(self.policy, pod.view(Pod)).counts for pod in new_failed)
        self.failed = self.view.status.failed + counted + len(self.uncounted_failed)
        self.previous_indexes: Intervals = []
        self.succeeded_indexes: Intervals = []
        self.failed_indexes: Intervals | None = None
        self.delayed_deletion_pods: dict[int, Stored] = {}  # The last failed Pod of each index that will be retried.
        if self.indexed:
            self._read_indexes()
        self.outcome: JobOutcome | None = None

    # -- deciding -------------------------------------------------------------------------------------

    def evaluate_outcome(self, now: float) -> None:
        """Sets `outcome` if the Job has failed or meets its success policy. `now` is a Unix time."""
        met = find_true_condition(self.view, SUCCESS_CRITERIA_MET)
        target = find_true_condition(self.view, FAILURE_TARGET)
        if met:
            self.outcome = JobOutcome(SUCCESS_CRITERIA_MET, met.reason, met.message)
        elif target:
            self.outcome = JobOutcome(FAILURE_TARGET, target.reason, target.message)
        else:
            self.outcome = self._check_failure(now) or self._check_failed_indexes() or self._check_success_policy()

    def start(self, now: str) -> None:
        """Sets `status.startTime`."""
        self.start_time = now
        self.status["startTime"] = now

    def is_complete(self, active: int) -> bool:
        """Whether enough Pods have succeeded and none is active."""
        if active:
            return False
        return self.succeeded > 0 if self.completions is None else self.succeeded >= self.completions

    @property
    def is_suspended(self) -> bool:
        """Whether `spec.suspend` is set."""
        return bool(self.spec.suspend)

    @property
    def only_replace_failed_pods(self) -> bool:
        """Whether a terminating Pod is replaced only after it has reached the Failed phase."""
        return self.policy is not None or self.spec.pod_replacement_policy == "Failed"

    def seconds_to_deadline(self, now: float) -> float | None:
        """Returns the time until `activeDeadlineSeconds` expires, or None if no deadline is running."""
        limit = self.spec.active_deadline_seconds
        if limit is None or not self.start_time or self.is_suspended:
            return None
        return parse_timestamp(self.start_time) + limit - now

    def _check_failure(self, now: float) -> JobOutcome | None:
        for pod in self.pods:
            if self.is_failed(pod) and (message := match_pod_failure_policy(self.policy, pod.view(Pod)).message):
                return JobOutcome(FAILURE_TARGET, "PodFailurePolicy", message, rules.FAILURE_POLICY(message=message))
        limit = self.backoff_limit
        message = "Job has reached the specified backoff limit"
        if self.failed > limit:
            decision = rules.BACKOFF_LIMIT(failed=self.failed, limit=limit, last_failure=self.last_failure())
            return JobOutcome(FAILURE_TARGET, "BackoffLimitExceeded", message, decision)
        restarts = self._restarts_on_failure()
        if restarts > 0 and restarts >= limit:
            decision = rules.RESTART_LIMIT(restarts=restarts, limit=limit)
            return JobOutcome(FAILURE_TARGET, "BackoffLimitExceeded", message, decision)
        seconds_left = self.seconds_to_deadline(now)
        if seconds_left is not None and seconds_left <= 0:
            message = "Job was active longer than specified deadline"
            decision = rules.DEADLINE_EXCEEDED(limit=self.spec.active_deadline_seconds)
            return JobOutcome(FAILURE_TARGET, "DeadlineExceeded", message, decision)
        return None

    def _restarts_on_failure(self) -> int:
        if self.spec.template.spec.restart_policy != "OnFailure":
            return 0
        running = [pod for pod in pod_views(self.pods) if pod.status.phase in ("Pending", "Running")]
        return sum(
            status.restart_count
            for pod in running
            for status in (*pod.status.init_container_statuses, *pod.status.container_statuses)
        )

    def _check_failed_indexes(self) -> JobOutcome | None:
        if self.failed_indexes is None or self.completions is None:
            return None
        failed = count_indexes(self.failed_indexes)
        limit = self.spec.max_failed_indexes
        if limit is not None and failed > limit:
            message = "Job has exceeded the specified maximal number of failed indexes"
            decision = rules.MAX_FAILED_INDEXES(failed=failed, limit=limit)
            return JobOutcome(FAILURE_TARGET, "MaxFailedIndexesExceeded", message, decision)
        if failed and failed + count_indexes(self.succeeded_indexes) >= self.completions:
            decision = rules.FAILED_INDEXES(failed=failed, completions=self.completions)
            return JobOutcome(FAILURE_TARGET, "FailedIndexes", "Job has failed indexes", decision)
        return None

    def _check_success_policy(self) -> JobOutcome | None:
        if not self.indexed:
            return None
        message = match_success_policy(self.spec.success_policy, self.completions or 0, self.succeeded_indexes)
        if not message:
            return None
        decision = rules.SUCCESS_POLICY(succeeded=self.succeeded, message=message)
        return JobOutcome(SUCCESS_CRITERIA_MET, "SuccessPolicy", message, decision)

    # -- reading --------------------------------------------------------------------------------------

    @property
    def backoff_limit(self) -> int:
        """The number of failures that the Job tolerates."""
        return deref(self.spec.backoff_limit, 6)

    @property
    def required_completions(self) -> int:
        """The number of Pods that must succeed. Without `spec.completions`, one is enough."""
        return deref(self.completions, 1)

    def terminating_pods(self) -> list[Stored]:
        """Returns the Pods that are being deleted and have not terminated yet."""
        return [pod for pod in self.pods if is_pod_terminating(pod.view(Pod))]

    def last_failure(self) -> str:
        """Describes the most recent failure among the Pods that still exist."""
        failed = pod_views([pod for pod in self.pods if self.is_failed(pod)])
        if not failed or get_finished_time(last := max(failed, key=get_finished_time)) < (
            self.backoff.last_failure or 0
        ):
            return "a Pod that no longer exists"
        return describe_failure(last)

    def is_tracked(self, pod: Stored) -> bool:
        """Whether the Pod still has the tracking finalizer, so that it is not in the status counters yet."""
        return FINALIZER in pod.metadata.finalizers and pod.uid not in self.removing

    def is_failed(self, pod: Stored) -> bool:
        """Whether the Pod counts as failed. Depending on the replacement policy, a terminating Pod does too."""
        view = pod.view(Pod)
        if view.status.phase == "Failed" or self.only_replace_failed_pods:
            return view.status.phase == "Failed"
        return bool(view.metadata.deletion_timestamp) and view.status.phase != "Succeeded"

    def has_valid_index(self, pod: Stored) -> bool:
        """Whether the Pod's index is in range. Always true for a Job that is not Indexed."""
        index = get_completion_index(pod)
        return not self.indexed or (index is not None and index < (self.completions or 0))

    def _unrecorded_pods(self, uncounted: Collection[str]) -> list[Stored]:
        return [
            pod for pod in self.pods if self.is_tracked(pod) and pod.uid not in uncounted and self.has_valid_index(pod)
        ]

    def _read_indexes(self) -> None:
        completions = self.completions or 0
        self.previous_indexes = parse_indexes(self.view.status.completed_indexes, completions)
        newly_succeeded = (
            index
            for pod in self.pods
            if pod.view(Pod).status.phase == "Succeeded" and self.is_tracked(pod) and self.has_valid_index(pod)
            if (index := get_completion_index(pod)) is not None
        )
        self.succeeded_indexes = with_indexes(self.previous_indexes, newly_succeeded)
        self.succeeded = count_indexes(self.succeeded_indexes)
        if self.per_index_limit is None:
            return
        failed = [pod for pod in self._unrecorded_pods(()) if self.is_failed(pod)]
        newly_failed = (
            index for pod in failed if self._is_index_failed(pod) if (index := get_completion_index(pod)) is not None
        )
        previous = parse_indexes(self.view.status.failed_indexes or "", completions)
        self.failed_indexes = with_indexes(previous, newly_failed)
        self.delayed_deletion_pods = self._get_pods_with_delayed_deletion(failed)

    def _is_index_failed(self, pod: Stored) -> bool:
        """Whether this failure makes the Pod's index fail permanently."""
        result = match_pod_failure_policy(self.policy, pod.view(Pod))
        if result.action == "FailIndex":
            return True
        return result.counts and failure_counts(pod)[0] >= (self.per_index_limit or 0)

    def _get_pods_with_delayed_deletion(self, failed: Sequence[Stored]) -> dict[int, Stored]:
        """Returns the failed Pods that keep their finalizer until a replacement Pod has copied their failure count."""
        active_indexes = {get_completion_index(pod) for pod in self.active}
        delayed: dict[int, Stored] = {}
        for pod in failed:
            index = get_completion_index(pod)
            if index is None or index in active_indexes or has_index(self.succeeded_indexes, index):
                continue
            if self.failed_indexes is not None and has_index(self.failed_indexes, index):
                continue
            previous = delayed.get(index)
            if previous is None or _is_later_attempt(pod, previous):
                delayed[index] = pod
        return delayed


def _is_later_attempt(pod: Stored, other: Stored) -> bool:
    """Whether a failed Pod has at least the failure count of another Pod of its index, and did not finish earlier."""
    has_higher_count = sum(failure_counts(pod)) >= sum(failure_counts(other))
    return has_higher_count and get_finished_time(pod.view(Pod)) >= get_finished_time(other.view(Pod))


def pod_views(pods: Sequence[Stored]) -> list[Pod]:
    """Returns the typed views of the Pods."""
    return [pod.view(Pod) for pod in pods]


def describe_failure(pod: Pod) -> str:
    """Describes how a Pod failed."""
    name = pod.metadata.name
    if pod.status.reason:
        return f"Pod {name} failed with the reason {pod.status.reason}"
    if pod.metadata.deletion_timestamp:
        return f"Pod {name} was deleted before it succeeded, which counts as a failure"
    # Sidecars are killed when a Pod ends. They start before the container that failed, so they are checked after it.
    for status in (*pod.status.container_statuses, *reversed(pod.status.init_container_statuses)):
        terminated = status.state.terminated if status.state else None
        if terminated is not None and terminated.exit_code:
            return f"container {status.name} of Pod {name} exited with code {terminated.exit_code}"
    return f"Pod {name} failed"
