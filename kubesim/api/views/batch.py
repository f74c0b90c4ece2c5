"""Jobs and CronJobs.

Upstream: k8s.io/api/batch/v1/types.go.
"""

from kubesim.api.views.base import View
from kubesim.api.views.core_config import ObjectReference
from kubesim.api.views.core_pod import PodTemplateSpec
from kubesim.api.views.meta import ApiObject, LabelSelector, ObjectMeta


class PodFailurePolicyOnExitCodesRequirement(View, frozen=True):
    """The exit codes that a rule matches."""

    container_name: str = ""
    operator: str = ""
    values: tuple[int, ...] = ()


class PodFailurePolicyOnPodConditionsPattern(View, frozen=True):
    """A Pod condition that a rule matches."""

    type: str = ""
    status: str = ""


class PodFailurePolicyRule(View, frozen=True):
    """The action to take when a Pod fails in a certain way."""

    action: str = ""
    on_exit_codes: PodFailurePolicyOnExitCodesRequirement | None = None
    on_pod_conditions: tuple[PodFailurePolicyOnPodConditionsPattern, ...] = ()


class PodFailurePolicy(View, frozen=True):
    """Rules for failed Pods; the first that matches applies."""

    rules: tuple[PodFailurePolicyRule, ...] = ()


class SuccessPolicyRule(View, frozen=True):
    """The indexes that must succeed for the Job to succeed."""

    succeeded_count: int | None = None
    succeeded_indexes: str | None = None


class SuccessPolicy(View, frozen=True):
    """Rules for the success of a Job; one matching rule is enough."""

    rules: tuple[SuccessPolicyRule, ...] = ()


class JobSpec(View, frozen=True):
    """The desired state of a Job: completions, parallelism and retry limits."""

    active_deadline_seconds: int | None = None
    backoff_limit: int | None = None
    backoff_limit_per_index: int | None = None
    completion_mode: str = ""
    completions: int | None = None
    managed_by: str = ""
    max_failed_indexes: int | None = None
    parallelism: int | None = None
    pod_failure_policy: PodFailurePolicy | None = None
    pod_replacement_policy: str = ""
    selector: LabelSelector | None = None
    success_policy: SuccessPolicy | None = None
    suspend: bool | None = None
    template: PodTemplateSpec = PodTemplateSpec()
    ttl_seconds_after_finished: int | None = None


class JobCondition(View, frozen=True):
    """Complete, Failed, Suspended, or an interim condition that precedes them."""

    type: str = ""
    last_transition_time: str = ""
    message: str = ""
    reason: str = ""
    status: str = ""


class UncountedTerminatedPods(View, frozen=True):
    """Terminated Pods that are not yet counted in the Job's status."""

    failed: tuple[str, ...] = ()
    succeeded: tuple[str, ...] = ()


class JobStatus(View, frozen=True):
    """The observed state of a Job."""

    active: int = 0
    completed_indexes: str = ""
    completion_time: str = ""
    conditions: tuple[JobCondition, ...] = ()
    failed: int = 0
    failed_indexes: str | None = None
    ready: int | None = None
    start_time: str = ""
    succeeded: int = 0
    terminating: int | None = None
    uncounted_terminated_pods: UncountedTerminatedPods | None = None


class Job(ApiObject, frozen=True):
    """Runs Pods to completion."""

    spec: JobSpec = JobSpec()
    status: JobStatus = JobStatus()


class JobTemplateSpec(View, frozen=True):
    """The template from which a CronJob creates Jobs."""

    metadata: ObjectMeta = ObjectMeta()
    spec: JobSpec = JobSpec()


class CronJobSpec(View, frozen=True):
    """The schedule and the Job template."""

    concurrency_policy: str = ""
    failed_jobs_history_limit: int | None = None
    job_template: JobTemplateSpec = JobTemplateSpec()
    schedule: str = ""
    starting_deadline_seconds: int | None = None
    successful_jobs_history_limit: int | None = None
    suspend: bool | None = None
    time_zone: str = ""


class CronJobStatus(View, frozen=True):
    """The active Jobs and the last schedule time."""

    active: tuple[ObjectReference, ...] = ()
    last_schedule_time: str = ""
    last_successful_time: str = ""


class CronJob(ApiObject, frozen=True):
    """Creates Jobs on a schedule."""

    spec: CronJobSpec = CronJobSpec()
    status: CronJobStatus = CronJobStatus()
