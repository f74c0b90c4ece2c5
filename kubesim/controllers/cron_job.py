"""Creates the Jobs of CronJobs on schedule.

Each CronJob has one timer, for its next scheduled time. The name of a Job contains that time, so that no Job is created
twice.
Upstream: pkg/controller/cronjob/cronjob_controllerv2.go.
"""

from __future__ import annotations

from collections.abc import Sequence
from datetime import UTC, datetime, timedelta

import msgspec

from kubesim.api.cron import CronError, Schedule, parse_schedule, time_zone
from kubesim.api.errors import AlreadyExistsError, ApiError, NotFoundError, TransportError
from kubesim.api.meta import owner_reference, with_fields
from kubesim.api.resources import CRON_JOBS, JOBS
from kubesim.api.services import CRON_JOB_SCHEDULED_TIMESTAMP
from kubesim.api.stored import Object, Stored
from kubesim.api.views import CronJob, CronJobSpec, Job, read
from kubesim.client.events import reference_to
from kubesim.controllers.controller import Controller, ControllerContext, RetryLaterError
from kubesim.controllers.job.conditions import COMPLETE, FAILED, finished_condition
from kubesim.controllers.ownership import is_controlled_by, is_namespace_terminating, owner_in
from kubesim.sim.clock import bounded_duration

ALREADY_ACTIVE = "Not starting job because prior execution is running and concurrency policy is Forbid"
MANY_MISSED = "too many missed start times. Set or decrease .spec.startingDeadlineSeconds or check clock skew"


class CronJobController(Controller):
    """Reconciles CronJobs."""

    name = "cronjob-controller"
    workers = 5

    def __init__(self, context: ControllerContext) -> None:
        super().__init__(context)
        self._cron_jobs = self.informers.of(CRON_JOBS)
        self._jobs = self.informers.of(JOBS)
        self._cron_jobs.add_handler(on_add=self.enqueue, on_update=self._updated, on_delete=self.enqueue)
        self._jobs.add_handler(
            on_add=self._job_changed, on_update=lambda _, new: self._job_changed(new), on_delete=self._job_changed
        )

    async def reconcile(self, key: str) -> None:
        """Deletes old Jobs, updates the list of active ones, and creates the Job that is due."""
        cron_job = self._cron_jobs.get(key)
        if cron_job is None:
            return
        jobs = self._jobs.by_index("controller", cron_job.uid)
        run = _Run(self, cron_job, self._now())
        error: Exception | None = None
        try:
            await run.clear_history(jobs)
            if await run.note_jobs(jobs):
                await run.start_if_due()
        except (ApiError, TransportError, RetryLaterError) as raised:
            error = raised
        if run.is_changed:
            await self.client.update_status(CRON_JOBS, with_fields(cron_job.object, {"status": run.status()}))
        if error is not None:
            raise error
        if run.requeue_seconds is not None:
            self.queue.add_after(key, run.requeue_seconds)

    def _updated(self, old: Stored, new: Stored) -> None:
        """A new schedule sets a new timer; any other change causes a sync now."""
        before = old.view(CronJob).spec
        after = new.view(CronJob).spec
        if (before.schedule, before.time_zone) == (after.schedule, after.time_zone):
            self.enqueue(new)
            return
        try:
            schedule = parse_schedule(after.schedule, after.time_zone)
        except ValueError:
            words = f"unparseable schedule for cronjob: {after.schedule}"
            self.recorder.event(new, "Warning", "UnParseableCronJobSchedule", words)
            return
        seconds = seconds_to_next(new.view(CronJob), self._now(), schedule)
        if seconds is not None:
            self.queue.add_after(new.key, seconds)

    def _job_changed(self, job: Stored) -> None:
        owner = owner_in(self._cron_jobs, job.namespace, job.metadata.controller)
        if owner is not None:
            self.enqueue(owner)

    def _now(self) -> datetime:
        return datetime.fromtimestamp(self.sim.clock.unix_seconds(), UTC)


class _Run:
    """One sync of one CronJob: the changes to its status, and when the next sync is due."""

    def __init__(self, controller: CronJobController, cron_job: Stored, now: datetime) -> None:
        self._client = controller.client
        self._recorder = controller.recorder
        self._now = now
        self._spec = cron_job.view(CronJob).spec
        self._read_status(cron_job)
        self.is_changed = False
        self.requeue_seconds: float | None = None

    def _read_status(self, cron_job: Stored) -> None:
        self._cron_job = cron_job
        status = cron_job.view(CronJob).status
        self._last_schedule_time = status.last_schedule_time
        self._last_successful_time = status.last_successful_time
        self._active: list[Object] = list((cron_job.object.get("status") or {}).get("active") or ())

    def status(self) -> Object:
        """The status to write."""
        fields = {
            "lastScheduleTime": self._last_schedule_time or None,
            "lastSuccessfulTime": self._last_successful_time or None,
            "active": self._active or None,
        }
        return with_fields(self._cron_job.object.get("status") or {}, fields)

    async def clear_history(self, jobs: Sequence[Stored]) -> None:
        """Deletes the oldest finished Jobs beyond the limits."""
        for job in surplus_history(self._spec, jobs):
            await self._delete(job)

    async def note_jobs(self, jobs: Sequence[Stored]) -> bool:
        """Removes finished and lost Jobs from `active`; whether the CronJob may create a Job."""
        for job in jobs:
            ended = finished_condition(job)
            if ended is not None:
                self._note_end(job, ended.type)
            elif not self._is_active(job.uid) and not await self._was_added(job):
                words = f"Saw a job that the controller did not create or forgot: {job.name}"
                self._event("Warning", "UnexpectedJob", words)
        present = {job.uid for job in jobs}
        for reference in [each for each in self._active if each["uid"] not in present]:
            try:
                await self._client.get(JOBS, reference["name"], reference["namespace"])
            except NotFoundError:
                self._event("Normal", "MissingJob", f"Active job went missing: {reference['name']}")
                self._forget(reference["uid"])
        return not self._cron_job.metadata.deletion_timestamp

    async def start_if_due(self) -> None:
        """Creates the Job of the latest scheduled time that has passed, unless the spec forbids it now."""
        schedule = self._schedule()
        if schedule is None:
            return
        try:
            due = most_recent(self._cron_job.view(CronJob), self._now, schedule, with_deadline=True)
        except InvalidScheduleError as error:
            self._event("Warning", "InvalidSchedule", f"invalid schedule: {self._spec.schedule} : {error}")
            return
        if due.latest is not None and due.missed > MISSED_MANY:
            self._event("Warning", "TooManyMissedTimes", MANY_MISSED)
        if due.latest is not None and not self._is_in_the_way(due.latest):
            if self._spec.concurrency_policy == "Replace":
                await self._replace()
            if not await self._start(due.latest):
                return
        current = read(with_fields(self._cron_job.object, {"status": self.status()}), CronJob)
        self.requeue_seconds = seconds_to_next(current, self._now, schedule)

    # -- details --------------------------------------------------------------------------------------

    def _schedule(self) -> Schedule | None:
        zone = self._spec.time_zone
        if zone:
            try:
                time_zone(zone)
            except ValueError as error:
                self._event("Warning", "UnknownTimeZone", f'invalid timeZone: "{zone}": {error}')
                return None
        if self._spec.suspend:
            return None
        text = self._spec.schedule
        if "TZ" in text:
            words = (
                "CRON_TZ or TZ used in schedule {} is not officially supported, see https://kubernetes.io/docs/concepts"
                "/workloads/controllers/cron-jobs/ for more details"
            )
            self._event("Warning", "UnsupportedSchedule", words.format(f'"{text}"'))
        try:
            return parse_schedule(text, zone)
        except CronError as error:
            self._event("Warning", "UnparseableSchedule", f'unparseable schedule: "{text}" : {error}')
            return None

    def _is_in_the_way(self, scheduled: datetime) -> bool:
        deadline = self._spec.starting_deadline_seconds
        if deadline is not None and scheduled.timestamp() + deadline < self._now.timestamp():
            self._event(
                "Warning", "MissSchedule", f"Missed scheduled time to start a job: {scheduled.strftime(RFC1123Z)}"
            )
            return True
        name = job_name(self._cron_job, scheduled)
        last = self._last_schedule_time
        if any(each["name"] == name for each in self._active) or (last and parse(last) == scheduled):
            return True
        if self._spec.concurrency_policy == "Forbid" and self._active:
            self._event("Normal", "JobAlreadyActive", ALREADY_ACTIVE)
            return True
        return False

    async def _replace(self) -> None:
        for reference in list(self._active):
            try:
                job = await self._client.get(JOBS, reference["name"], reference["namespace"])
            except (ApiError, TransportError) as error:
                self._event("Warning", "FailedGet", f"Get job: {error}")
                raise
            if not await self._delete(job):
                raise RetryLaterError(f"could not replace job {job.key}")

    async def _start(self, scheduled: datetime) -> bool:
        """Creates the Job and adds it to the status; False if it exists already."""
        cron_job = self._cron_job
        wanted = job_for(cron_job, scheduled)
        name = wanted["metadata"]["name"]
        try:
            job = await self._client.create(JOBS, wanted, cron_job.namespace)
        except AlreadyExistsError:
            job = await self._client.get(JOBS, name, cron_job.namespace)
            if not is_controlled_by(job, cron_job) or self._is_active(job.uid):
                return False
        except (ApiError, TransportError) as error:
            if not is_namespace_terminating(error):
                self._event("Warning", "FailedCreate", f"Error creating job: {error}")
            raise
        else:
            self._event("Normal", "SuccessfulCreate", f"Created job {name}")
        self._active.append(reference_to(job))
        self._last_schedule_time = scheduled.strftime("%Y-%m-%dT%H:%M:%SZ")
        self.is_changed = True
        return True

    async def _delete(self, job: Stored) -> bool:
        try:
            await self._client.delete(JOBS, job.name, job.namespace, propagation_policy="Background", uid=job.uid)
        except NotFoundError:
            self._forget(job.uid)  # Deleted already; the cache is behind.
            return True
        except (ApiError, TransportError) as error:
            self._event("Warning", "FailedDelete", f"Deleted job: {error}")
            return False
        self._forget(job.uid)
        self._event("Normal", "SuccessfulDelete", f"Deleted job {job.name}")
        self.is_changed = True
        return True

    async def _was_added(self, job: Stored) -> bool:
        """Whether the CronJob in the apiserver lists an active Job that the cached one lacks."""
        fresh = await self._client.get(CRON_JOBS, self._cron_job.name, self._cron_job.namespace)
        if not any(reference.uid == job.uid for reference in fresh.view(CronJob).status.active):
            return False
        self._read_status(fresh)
        return True

    def _note_end(self, job: Stored, how: str) -> None:
        if self._is_active(job.uid):
            self._forget(job.uid)
            self._event("Normal", "SawCompletedJob", f"Saw completed job: {job.name}, condition: {how}")
        completed = job.view(Job).status.completion_time
        if how == COMPLETE and completed > self._last_successful_time:
            self._last_successful_time = completed
            self.is_changed = True

    def _is_active(self, uid: str) -> bool:
        return any(each["uid"] == uid for each in self._active)

    def _forget(self, uid: str) -> None:
        left = [each for each in self._active if each["uid"] != uid]
        self.is_changed = self.is_changed or len(left) < len(self._active)
        self._active = left

    def _event(self, type_: str, reason: str, message: str) -> None:
        self._recorder.event(self._cron_job, type_, reason, message)


# When a CronJob's next Job is due, which finished Jobs to delete, and what a new Job looks like. Pure.
#
# If several scheduled times were missed, only the latest gets its Job. Upstream: pkg/controller/cronjob/utils.go.

NEXT_SCHEDULE_DELTA = timedelta(milliseconds=100)  # A sync slightly late surely finds the time passed.
MISSED_MANY = 100
RFC1123Z = "%a, %d %b %Y %H:%M:%S %z"


class InvalidScheduleError(ValueError):
    """The schedule has no next time; the message is for the event."""


class Due(msgspec.Struct, frozen=True):
    """The scheduled times since `earliest` that have passed: the latest one, None if none has, and their number."""

    earliest: datetime
    latest: datetime | None
    missed: int


def most_recent(cron_job: CronJob, now: datetime, schedule: Schedule, *, with_deadline: bool) -> Due:
    """Counts by the distance of the first two times, as upstream does, so that years cost no more than hours."""
    earliest = parse(cron_job.status.last_schedule_time or cron_job.metadata.creation_timestamp)
    deadline = cron_job.spec.starting_deadline_seconds
    if with_deadline and deadline is not None:
        earliest = max(earliest, now - bounded_duration(deadline))
    first = schedule.next(earliest)
    if first is None:
        raise InvalidScheduleError("time difference between two schedules is less than 1 second")
    if now < first:
        return Due(earliest, None, 0)
    second = schedule.next(first)
    if second is None or now < second:
        return Due(earliest, first, 0)
    distance = max(1, round((second - first).total_seconds()))
    missed = int((now - first).total_seconds()) // distance + 1
    moment = schedule.next(first + timedelta(seconds=(missed - 2) * distance))
    latest = None
    while moment is not None and moment <= now:
        latest = moment
        moment = schedule.next(moment)
    return Due(earliest, latest, missed)


def seconds_to_next(cron_job: CronJob, now: datetime, schedule: Schedule) -> float | None:
    """Seconds until the next sync is due; None if the schedule has no further time."""
    try:
        due = most_recent(cron_job, now, schedule, with_deadline=False)
    except InvalidScheduleError:
        due = Due(now, now, 0)
    since = due.latest or (due.earliest if due.missed == 0 else now)
    following = schedule.next(since)
    return None if following is None else (following + NEXT_SCHEDULE_DELTA - now).total_seconds()


def job_name(cron_job: Stored, scheduled: datetime) -> str:
    """The name has the minute in it, so that no run is started twice."""
    return f"{cron_job.name}-{int(scheduled.timestamp()) // 60}"


def job_for(cron_job: Stored, scheduled: datetime) -> Object:
    """The Job of one run, made from the template."""
    spec = cron_job.view(CronJob).spec
    template = spec.job_template.metadata
    local = scheduled.astimezone(time_zone(spec.time_zone))
    annotations = {**template.annotations, CRON_JOB_SCHEDULED_TIMESTAMP: rfc3339(local)}
    metadata: Object = {"name": job_name(cron_job, scheduled), "annotations": annotations}
    if template.labels:
        metadata["labels"] = template.labels
    metadata["ownerReferences"] = [owner_reference(cron_job.object)]
    job_spec = cron_job.object["spec"]["jobTemplate"].get("spec") or {}
    return {"apiVersion": "batch/v1", "kind": "Job", "metadata": metadata, "spec": job_spec}


def surplus_history(spec: CronJobSpec, jobs: Sequence[Stored]) -> list[Stored]:
    """The oldest finished Jobs beyond the limits: first successful ones, then failed ones."""
    surplus: list[Stored] = []
    for type_, limit in ((COMPLETE, spec.successful_jobs_history_limit), (FAILED, spec.failed_jobs_history_limit)):
        ended = [job for job in jobs if (condition := finished_condition(job)) and condition.type == type_]
        if limit is not None and len(ended) > limit:
            surplus += sorted(ended, key=by_start)[: len(ended) - limit]
    return surplus


def by_start(job: Stored) -> tuple[bool, str, str]:
    """Sorts by start time; Jobs that never started come last."""
    started = job.view(Job).status.start_time
    return not started, started, job.name


def parse(timestamp: str) -> datetime:
    """A date of the API."""
    return datetime.fromisoformat(timestamp).astimezone(UTC)


def rfc3339(moment: datetime) -> str:
    """With Z for UTC, else with the zone's distance from it."""
    return moment.strftime("%Y-%m-%dT%H:%M:%SZ") if moment.tzinfo is UTC else moment.isoformat(timespec="seconds")
