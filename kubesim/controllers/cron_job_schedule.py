"""Pure functions for CronJobs: when the next Job is due, what it looks like, and which finished Jobs to delete.

If several scheduled times were missed, only the most recent one gets a Job.
Upstream: pkg/controller/cronjob/utils.go.
"""

from collections.abc import Sequence
from datetime import UTC, datetime, timedelta

import msgspec

from kubesim.api.cron import Schedule, time_zone
from kubesim.api.meta import owner_reference
from kubesim.api.services import CRON_JOB_SCHEDULED_TIMESTAMP
from kubesim.api.stored import Object, Stored
from kubesim.api.views import CronJob, CronJobSpec, Job
from kubesim.controllers import cron_job_rules as rules
from kubesim.controllers.job.conditions import COMPLETE, FAILED, finished_condition
from kubesim.sim import Decision
from kubesim.sim.clock import bounded_duration

NEXT_SCHEDULE_DELTA = timedelta(milliseconds=100)  # Requeue slightly late, so that the scheduled time has passed.
MANY_MISSED_THRESHOLD = 100
RFC1123Z = "%a, %d %b %Y %H:%M:%S %z"
ZERO_TIME = "0001-01-01T00:00:00Z"  # In Go, this means that a time is not set.
TIME_MAX = datetime(9000, 1, 1, tzinfo=UTC)  # Leaves room for the next run: Python's dates end in the year 9999.


class InvalidScheduleError(ValueError):
    """The schedule has no next time. The message appears in an Event."""


class MissedSchedules(msgspec.Struct, frozen=True):
    """The scheduled times between `earliest` and now: the latest one, if any, and the number of missed ones."""

    earliest: datetime
    latest: datetime | None
    missed: int


def most_recent_schedule_time(
    cron_job: CronJob, now: datetime, schedule: Schedule, *, with_deadline: bool
) -> MissedSchedules:
    """Finds the most recent scheduled time.

    As upstream, it estimates the missed times from the interval between the first two, so a long outage does not make
    it slow.
    """
    since = cron_job.status.last_schedule_time
    if not since or since == ZERO_TIME:
        since = cron_job.metadata.creation_timestamp
    earliest = min(parse_time(since), TIME_MAX)
    deadline = cron_job.spec.starting_deadline_seconds
    if with_deadline and deadline is not None:
        earliest = max(earliest, now - bounded_duration(deadline))
    first = schedule.next(earliest)
    if first is None:
        raise InvalidScheduleError("time difference between two schedules is less than 1 second")
    if now < first:
        return MissedSchedules(earliest, None, 0)
    second = schedule.next(first)
    if second is None or now < second:
        return MissedSchedules(earliest, first, 0)
    interval = max(1, round((second - first).total_seconds()))
    missed = int((now - first).total_seconds()) // interval + 1
    moment = schedule.next(first + timedelta(seconds=(missed - 2) * interval))
    latest = None
    while moment is not None and moment <= now:
        latest = moment
        moment = schedule.next(moment)
    return MissedSchedules(earliest, latest, missed)


def next_schedule_time_duration(cron_job: CronJob, now: datetime, schedule: Schedule) -> float | None:
    """Returns the time until the next sync, or None if the schedule has no further time."""
    try:
        due = most_recent_schedule_time(cron_job, now, schedule, with_deadline=False)
    except InvalidScheduleError:
        due = MissedSchedules(now, now, 0)
    since = due.latest or (due.earliest if due.missed == 0 else now)
    following = schedule.next(since)
    return None if following is None else (following + NEXT_SCHEDULE_DELTA - now).total_seconds()


def get_job_name(cron_job: Stored, scheduled: datetime) -> str:
    """Returns the CronJob's name plus the scheduled time in minutes, which makes creating the Job idempotent."""
    return f"{cron_job.name}-{int(scheduled.timestamp()) // 60}"


def get_job_from_template(cron_job: Stored, scheduled: datetime) -> Object:
    """Builds the Job for one scheduled time from the Job template."""
    spec = cron_job.view(CronJob).spec
    template = spec.job_template.metadata
    local = scheduled.astimezone(time_zone(spec.time_zone))
    annotations = {**template.annotations, CRON_JOB_SCHEDULED_TIMESTAMP: format_rfc3339(local)}
    metadata: Object = {"name": get_job_name(cron_job, scheduled), "annotations": annotations}
    if template.labels:
        metadata["labels"] = template.labels
    metadata["ownerReferences"] = [owner_reference(cron_job.object)]
    job_spec = cron_job.object["spec"]["jobTemplate"].get("spec") or {}
    return {"apiVersion": "batch/v1", "kind": "Job", "metadata": metadata, "spec": job_spec}


def jobs_beyond_history_limits(cron_job: Stored, jobs: Sequence[Stored]) -> list[tuple[Stored, Decision]]:
    """Returns the oldest finished Jobs beyond the history limits: successful ones first, then failed ones."""
    spec = cron_job.view(CronJob).spec
    surplus: list[tuple[Stored, Decision]] = []
    for type_, limit_field, limit in (
        (COMPLETE, "successfulJobsHistoryLimit", spec.successful_jobs_history_limit),
        (FAILED, "failedJobsHistoryLimit", spec.failed_jobs_history_limit),
    ):
        finished = [job for job in jobs if (condition := finished_condition(job)) and condition.type == type_]
        if limit is not None and len(finished) > limit:
            decision = rules.HISTORY_LIMIT(cron_job=cron_job.name, limit_field=limit_field, limit=limit)
            surplus += [(job, decision) for job in sorted(finished, key=by_start_time)[: len(finished) - limit]]
    return surplus


def decide_next_run(spec: CronJobSpec, now: datetime, seconds: float | None) -> Decision:
    """Returns the decision to wait for the next run. `seconds` is the result of `next_schedule_time_duration`."""
    if seconds is None:
        return rules.INVALID_SCHEDULE(schedule=spec.schedule, error="it matches no future date")
    zone = spec.time_zone or "UTC"
    if "TZ=" in spec.schedule:
        zone = "the time zone that it names"
    next_run = format_scheduled_time(spec, now + timedelta(seconds=seconds))
    return rules.NEXT_RUN(
        schedule=spec.schedule,
        time_zone=zone,
        next_run=next_run,
        overlaps=int(spec.concurrency_policy == "Allow"),
        wait_seconds=seconds,
    )


def format_scheduled_time(spec: CronJobSpec, moment: datetime) -> str:
    """Formats a scheduled time in the CronJob's time zone."""
    return format_rfc3339(moment.astimezone(time_zone(spec.time_zone)))


def by_start_time(job: Stored) -> tuple[bool, str, str]:
    """A sort key: the start time. Jobs that never started come last."""
    started = job.view(Job).status.start_time
    return not started, started, job.name


def parse_time(timestamp: str) -> datetime:
    """Parses an API timestamp."""
    return datetime.fromisoformat(timestamp).astimezone(UTC)


def format_rfc3339(moment: datetime) -> str:
    """Formats a time as RFC 3339, with Z for an offset of 0."""
    return moment.isoformat(timespec="seconds").replace("+00:00", "Z")
