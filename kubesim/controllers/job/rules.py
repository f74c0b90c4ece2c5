"""The rules of the Job controller."""

from kubesim.controllers.expectations import EXPECTATIONS_BRIEF, EXPECTATIONS_REMEDY, EXPECTATIONS_TEXT
from kubesim.sim import Effect, Rule

RUN_AGAIN = "A failed Job is never retried. Fix the cause, then delete the Job and create it again"

# -- the Pods of a running Job ------------------------------------------------------------------------

CREATE_PODS = Rule(
    "job.create-pods",
    Effect.ACTS,
    brief="needs {desired:#active Pod} and has {active}, so it requests {count} more",
    text="Job {name} needed {desired:#active Pod} and had {active}, so its controller requested {count} more. By "
    "then, {succeeded} had succeeded and {failed} had failed.",
    controlled_by="spec.parallelism, spec.completions",
)
DELETE_SURPLUS = Rule(
    "job.delete-surplus",
    Effect.ACTS,
    brief="needs {desired:#active Pod} and has {active}, so it deletes {count}",
    text="Job {name} needed {desired:#active Pod} and had {active}, so its controller selected {count} for deletion.",
    controlled_by="spec.parallelism, spec.completions",
)
RUNNING = Rule(
    "job.running",
    Effect.WAITS,
    brief="{succeeded:#Pod} succeeded, and {active} {active:?is|are} active",
    text="Job {name} has {succeeded} of {required:#required completion} and {active:#active Pod} (parallelism "
    "{parallelism}). A Pod completes only when all its regular containers have exited. A Pod that is Pending or still "
    "running does not count towards backoffLimit, but with restartPolicy OnFailure its container restarts do.",
    remedy="Wait for the Pods to finish, or fix what keeps them from starting or exiting. spec.activeDeadlineSeconds "
    "limits the total time.",
    controlled_by="spec.parallelism, spec.completions",
)
ZERO_PARALLELISM = Rule(
    "job.zero-parallelism",
    Effect.WAITS,
    brief="parallelism is 0, so it creates no Pods",
    text="Job {name} creates no Pods, because its parallelism is 0.",
    remedy="Set spec.parallelism to 1 or more.",
    controlled_by="spec.parallelism",
)
SUSPENDED = Rule(
    "job.suspended",
    Effect.WAITS,
    brief="suspended, so it runs no Pods",
    text="Job {name} is suspended, so its controller deletes any active Pods and creates none.",
    remedy="Set spec.suspend to false.",
    controlled_by="spec.suspend",
)
BACK_OFF = Rule(
    "job.back-off",
    Effect.WAITS,
    brief="after {failures:#failure}, the next Pod is created in {wait}",
    text="Job {name} is backing off after {failures:#failed Pod} in a row, and creates the next Pod in {wait}. The "
    "delay starts at 10 s and doubles up to 10 min. The last failure: {last_failure}. A Job replaces failed Pods "
    "even with restartPolicy Never, which only applies to the containers of one Pod.",
    remedy="Wait, or lower backoffLimit for fewer retries. The Job fails when more than {limit:#Pod} "
    "{limit:?has|have} failed; the count is {failed}.",
    controlled_by="spec.backoffLimit",
)
INDEX_BACK_OFF = Rule(
    "job.index-back-off",
    Effect.WAITS,
    brief="index {index} failed: next Pod in {wait}",
    text="Job {name} is backing off after a failure of index {index}, and creates that index's next Pod in {wait}. "
    "The last failure: {last_failure}.",
    remedy="Wait. Each index is retried up to {limit:#time} (backoffLimitPerIndex).",
    controlled_by="spec.backoffLimitPerIndex",
)
REPLACEMENT_WAITS = Rule(
    "job.replacement-waits",
    Effect.WAITS,
    brief="waiting for {terminating:#Pod} to terminate before replacing {terminating:?it|them}",
    text="Job {name} does not replace {terminating:#terminating Pod} yet, because podReplacementPolicy Failed waits "
    "until a Pod has reached a terminal phase. A podFailurePolicy implies that policy.",
    remedy="Wait for {waits_for} to terminate. If a Pod's node is down, restore the node or delete the Node object.",
    controlled_by="spec.podReplacementPolicy, spec.podFailurePolicy",
)
EXPECTATIONS = Rule(
    "job.expectations", Effect.WAITS, brief=EXPECTATIONS_BRIEF, text=EXPECTATIONS_TEXT, remedy=EXPECTATIONS_REMEDY
)
REQUEST_FAILED = Rule(
    "job.request-failed",
    Effect.WAITS,
    brief="a Pod could not be created or deleted",
    text="The last attempt to create or delete a Pod of Job {name} failed, which does not count towards backoffLimit. "
    "That attempt returned: {error}",
    remedy="Fix that error if it still applies. The controller notices the fix only at its next retry.",
)
FINISHING = Rule(
    "job.finishing",
    Effect.WAITS,
    brief="{condition} once {terminating:#Pod} {terminating:?has|have} terminated",
    text="The outcome of Job {name} is known ({reason}), but the Job is marked {condition} only after all its Pods "
    "have terminated. {terminating:#Pod} {terminating:?is|are} still terminating.",
    remedy="Wait for {waits_for} to terminate. Only the kubelet can confirm that, so if a Pod's node is down, restore "
    "the node or delete the Node object.",
)
FINISHED = Rule(
    "job.finished",
    Effect.SETTLED,
    brief="the Job is {condition}, so it creates no more Pods",
    text="Job {name} has finished with the condition {condition} ({reason}), so its controller creates no more Pods. "
    "A finished Job never runs again.",
    remedy="To run the Job again, delete it and create it again.",
)
MANAGED_EXTERNALLY = Rule(
    "job.managed-externally",
    Effect.REFUSES,
    brief="managed by {managed_by}",
    text="The built-in Job controller ignores Job {name}, because spec.managedBy assigns it to {managed_by}.",
    remedy="Run that controller, or create the Job again without spec.managedBy.",
    controlled_by="spec.managedBy",
)
BEING_DELETED = Rule(
    "job.being-deleted",
    Effect.SETTLED,
    brief="being deleted, so it replaces no Pods",
    text="Job {name} is being deleted, so its controller no longer creates Pods.",
)

# -- the outcome --------------------------------------------------------------------------------------

COMPLETIONS_REACHED = Rule(
    "job.outcome.completions-reached",
    Effect.SETTLED,
    brief="{succeeded} of {required:#required Pod} succeeded",
    text="Job {name} has succeeded, because it has {succeeded} of {required:#required completion} and no active Pods.",
    controlled_by="spec.completions",
)
SUCCESS_POLICY = Rule(
    "job.outcome.success-policy",
    Effect.SETTLED,
    brief="the success policy is met with {succeeded:#completion}",
    text="Job {name} has succeeded with {succeeded:#completion}, because that meets its success policy: {message}.",
    controlled_by="spec.successPolicy",
)
BACKOFF_LIMIT = Rule(
    "job.outcome.backoff-limit",
    Effect.REFUSES,
    brief="{failed:#Pod} failed, and backoffLimit allows only {limit}",
    text="Job {name} has failed (BackoffLimitExceeded), because {failed:#Pod} failed and backoffLimit allows only "
    "{limit}. The last failure: {last_failure}.",
    remedy=RUN_AGAIN + ".",
    controlled_by="spec.backoffLimit",
)
RESTART_LIMIT = Rule(
    "job.outcome.restart-limit",
    Effect.REFUSES,
    brief="containers restarted {restarts:#time}, and backoffLimit is {limit}",
    text="Job {name} has failed (BackoffLimitExceeded), because its containers restarted {restarts:#time} and "
    "backoffLimit is {limit}. With restartPolicy OnFailure, restarts count as failures, and the Pods are then deleted "
    "with their logs.",
    remedy=RUN_AGAIN + ". With restartPolicy Never, failed Pods and their logs are kept.",
    controlled_by="spec.backoffLimit, spec.template.spec.restartPolicy",
)
DEADLINE_EXCEEDED = Rule(
    "job.outcome.deadline-exceeded",
    Effect.REFUSES,
    brief="the Job did not finish within {limit:duration}",
    text="Job {name} has failed (DeadlineExceeded), because it did not finish within {limit:duration}. The deadline "
    "includes the time that Pods are Pending, and takes precedence over remaining retries.",
    remedy=RUN_AGAIN + ", with a higher activeDeadlineSeconds if necessary.",
    controlled_by="spec.activeDeadlineSeconds",
)
FAILURE_POLICY = Rule(
    "job.outcome.failure-policy",
    Effect.REFUSES,
    brief="a FailJob rule of the Pod failure policy matched",
    text="Job {name} has failed regardless of backoffLimit, because of its Pod failure policy: {message}.",
    remedy=RUN_AGAIN + ".",
    controlled_by="spec.podFailurePolicy",
)
MAX_FAILED_INDEXES = Rule(
    "job.outcome.max-failed-indexes",
    Effect.REFUSES,
    brief="{failed} {failed:?index|indexes} failed, and maxFailedIndexes allows only {limit}",
    text="Job {name} has failed, because {failed} of its indexes failed and maxFailedIndexes allows only {limit}.",
    remedy=RUN_AGAIN + ".",
    controlled_by="spec.maxFailedIndexes",
)
FAILED_INDEXES = Rule(
    "job.outcome.failed-indexes",
    Effect.REFUSES,
    brief="{failed} of {completions} {completions:?index|indexes} failed, so the Job fails",
    text="Job {name} has failed, because all its indexes have finished and {failed} of {completions} failed.",
    remedy=RUN_AGAIN + ".",
    controlled_by="spec.backoffLimitPerIndex, spec.podFailurePolicy",
)
DEADLINE_RUNNING = Rule(
    "job.deadline.running",
    Effect.WAITS,
    brief="the Job must finish within {wait}",
    text="Unless Job {name} finishes first, it fails in {wait}, when its deadline of {limit:duration} expires.",
    remedy="Raise spec.activeDeadlineSeconds if the Job needs more time.",
    controlled_by="spec.activeDeadlineSeconds",
)
DEADLINE_INACTIVE = Rule(
    "job.deadline.inactive",
    Effect.SETTLED,
    brief="no deadline is running",
    text="No active deadline is running for Job {name}.",
    controlled_by="spec.activeDeadlineSeconds",
)

# -- one Pod ------------------------------------------------------------------------------------------

POD_OF_SUSPENDED_JOB = Rule(
    "job.pod.suspended",
    Effect.ACTS,
    brief="Job {job} is suspended, so the Pod is deleted",
    text="The Job controller selected Pod {name} for deletion, because Job {job} was suspended. This does not count "
    "as a failure.",
    controlled_by="the Job's spec.suspend",
)
POD_OF_FINISHED_JOB = Rule(
    "job.pod.job-finished",
    Effect.ACTS,
    brief="Job {job} has ended ({reason}), so the Pod is deleted",
    text="The Job controller selected Pod {name} for deletion, because the Pod was still active when Job {job} ended "
    "with {reason}: {message}.",
)
POD_WITH_SURPLUS_INDEX = Rule(
    "job.pod.surplus-index",
    Effect.ACTS,
    brief="the Pod's completion index is a duplicate or invalid",
    text="The Job controller selected Pod {name} for deletion, because its completion index was missing, out of "
    "range, or used by another Pod of Job {job}.",
    controlled_by="the Job's spec.completions",
)
FINALIZER_DONE = Rule(
    "job.finalizer.done",
    Effect.ACTS,
    brief="Job {job} no longer needs to track the Pod",
    text="The Job controller decided to remove its tracking finalizer from Pod {name}, because Job {job} no longer "
    "needed the Pod for its counts. Removing the finalizer does not delete the Pod.",
)
FINALIZER_ORPHAN = Rule(
    "job.finalizer.orphan",
    Effect.ACTS,
    brief="no running Job tracks the Pod",
    text="The Job controller decided to remove its tracking finalizer from Pod {name}, because the Pod no longer "
    "belonged to an unfinished Job.",
)
