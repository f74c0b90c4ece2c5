"""The rules of the CronJob controller."""

from kubesim.sim import Effect, Rule

NEXT_RUN = Rule(
    "cronjob.next-run",
    Effect.WAITS,
    brief="next run in {wait}",
    text="The next run of CronJob {name} is due in {wait}, at {next_run}. Its schedule `{schedule}` is interpreted in "
    "{time_zone}.{overlaps:? With concurrencyPolicy Allow, a run starts even if earlier Jobs are still active.|}",
    remedy="Wait, or start a run now with `kubectl create job NAME --from=cronjob/{name} -n {namespace}`. "
    "spec.timeZone sets the time zone.",
    controlled_by="spec.schedule, spec.timeZone",
)
CREATE_JOB = Rule(
    "cronjob.create-job",
    Effect.ACTS,
    brief="the run for {scheduled} is due, so Job {job} is created",
    text="CronJob {name} requested Job {job}{is_late:? late|}, because its run for {scheduled} was "
    "{is_late:?still due|due}. Its concurrencyPolicy was {policy}, with {active:#other Job} active.{was_blocked:? "
    "Forbid did not skip this run, but delayed it until the previous Job had ended.|}{is_late:? A missed run starts "
    "as soon as possible, outside the schedule, unless startingDeadlineSeconds has passed. Of several missed runs, "
    "only the latest is started.|}",
    controlled_by="spec.schedule, spec.concurrencyPolicy",
)
FORBID = Rule(
    "cronjob.forbid",
    Effect.WAITS,
    brief="Job {job} is still active, and concurrencyPolicy is Forbid",
    text="CronJob {name} does not start its run for {scheduled}, because its concurrencyPolicy is Forbid and Job "
    "{job} is still active. A Job is active until it is Complete or Failed, even if its Pods never start.",
    remedy="Let Job {job} finish, or delete it. activeDeadlineSeconds in the Job template limits how long a Job can "
    "block later runs; concurrencyPolicy Replace or Allow never blocks them.",
    controlled_by="spec.concurrencyPolicy",
)
SUSPENDED = Rule(
    "cronjob.suspended",
    Effect.WAITS,
    brief="suspended, so it creates no Jobs",
    text="CronJob {name} is suspended, so it creates no Jobs. Jobs that have already started keep running.",
    remedy="Set spec.suspend to false. The latest missed run then starts at once, unless startingDeadlineSeconds has "
    "passed.",
    controlled_by="spec.suspend",
)
INVALID_SCHEDULE = Rule(
    "cronjob.invalid-schedule",
    Effect.REFUSES,
    brief="the schedule is unusable, so it creates no Jobs",
    text="CronJob {name} creates no Jobs, because its schedule `{schedule}` is unusable: {error}.",
    remedy="Correct spec.schedule or spec.timeZone.",
    controlled_by="spec.schedule, spec.timeZone",
)
NAME_TAKEN = Rule(
    "cronjob.name-taken",
    Effect.REFUSES,
    brief="Job {job} exists and has another owner",
    text="CronJob {name} could not start its run, because a Job named {job} already existed and did not belong to it. "
    "The controller has not scheduled another sync.",
    remedy="Delete Job {job}, and then change the CronJob, for example with a new annotation, to trigger a sync.",
)
REQUEST_FAILED = Rule(
    "cronjob.request-failed",
    Effect.WAITS,
    brief="a request for a Job failed",
    text="The last sync of CronJob {name} could not read, create or delete a Job. That attempt returned: {error}",
    remedy="Fix that error if it still applies. The controller notices the fix only at its next retry.",
)
BEING_DELETED = Rule(
    "cronjob.being-deleted",
    Effect.SETTLED,
    brief="being deleted, so it creates no Jobs",
    text="CronJob {name} is being deleted, so it creates no more Jobs.",
)
DEADLINE_MISSED = Rule(
    "cronjob.deadline.missed",
    Effect.REFUSES,
    brief="the run for {scheduled} missed its starting deadline",
    text="CronJob {name} skipped its run for {scheduled}, because the run could not start within "
    "startingDeadlineSeconds ({deadline_seconds}). That happens while the CronJob is suspended, Forbid blocks it, or "
    "the controller is down, and to every run if the deadline is 0.",
    remedy="Raise or remove spec.startingDeadlineSeconds to allow late starts.",
    controlled_by="spec.startingDeadlineSeconds",
)
DEADLINE_MET = Rule(
    "cronjob.deadline.met",
    Effect.SETTLED,
    brief="a run has started since the missed one",
    text="CronJob {name} has started a run since it last missed a starting deadline.",
    controlled_by="spec.startingDeadlineSeconds",
)

# -- about one Job ------------------------------------------------------------------------------------

REPLACE = Rule(
    "cronjob.job.replace",
    Effect.ACTS,
    brief="the next run is due, and replaces the active Job",
    text="CronJob {cron_job} selected Job {name} for deletion, because the Job was still active when the run for "
    "{scheduled} was due and the concurrencyPolicy was Replace.",
    controlled_by="the CronJob's spec.concurrencyPolicy",
)
HISTORY_LIMIT = Rule(
    "cronjob.job.history-limit",
    Effect.ACTS,
    brief="{limit_field} keeps only {limit:#Job}",
    text="CronJob {cron_job} selected the finished Job {name} for deletion with its Pods, because {limit_field} was "
    "{limit} and the oldest Jobs are deleted first.",
    controlled_by="the CronJob's spec.successfulJobsHistoryLimit and spec.failedJobsHistoryLimit",
)
