"""The CronJob controller: creates Jobs on a schedule.

After each sync, the CronJob is requeued for its next scheduled time. A Job's name contains its scheduled time, so a
repeated sync cannot create the same Job twice. `cron_job_schedule.py` calculates the times.

Left out: the periodic resync of the informers, every 12 to 24 hours. On a real cluster it restarts a CronJob that has
stopped because the name of its Job was taken. A Job is deleted with a precondition on its UID, which upstream omits.
Upstream: pkg/controller/cronjob/cronjob_controllerv2.go.
"""

from collections.abc import Sequence
from contextlib import suppress
from datetime import UTC, datetime

from kubesim.api.cron import CronError, Schedule, parse_schedule, time_zone
from kubesim.api.errors import AlreadyExistsError, ApiError, NotFoundError, TransportError, is_namespace_terminating
from kubesim.api.meta import field, with_fields
from kubesim.api.resources import CRON_JOBS, JOBS
from kubesim.api.stored import Object, Stored
from kubesim.api.views import CronJob, Job, read
from kubesim.client.events import reference_to
from kubesim.controllers import cron_job_rules as rules
from kubesim.controllers.blockers import blocker_names
from kubesim.controllers.controller import Controller, ControllerContext, RetryLaterError
from kubesim.controllers.cron_job_schedule import (
    MANY_MISSED_THRESHOLD,
    RFC1123Z,
    InvalidScheduleError,
    decide_next_run,
    format_scheduled_time,
    get_job_from_template,
    get_job_name,
    jobs_beyond_history_limits,
    most_recent_schedule_time,
    next_schedule_time_duration,
    parse_time,
)
from kubesim.controllers.job.conditions import COMPLETE, finished_condition
from kubesim.controllers.ownership import get_controlled, index_by_controller, is_controlled_by, resolve_controller_ref
from kubesim.sim import Decision

LATE_SECONDS = 5  # A run that starts later than this is explained as a missed one.
ALREADY_ACTIVE = "Not starting job because prior execution is running and concurrency policy is Forbid"
MANY_MISSED = "too many missed start times. Set or decrease .spec.startingDeadlineSeconds or check clock skew"


class CronJobController(Controller):
    """Reconciles CronJobs."""

    name = "cronjob-controller"
    kind = "CronJob"
    workers = 5

    def __init__(self, context: ControllerContext) -> None:
        super().__init__(context)
        self._cron_jobs = self.informers.of(CRON_JOBS)
        self._jobs = self.informers.of(JOBS)
        index_by_controller(self._jobs)
        self._cron_jobs.add_handler(on_add=self.enqueue, on_update=self._update_cron_job, on_delete=self.enqueue)
        self._jobs.add_handler(on_add=self._job_changed, on_update=self._update_job, on_delete=self._job_changed)

    async def reconcile(self, key: str) -> None:
        """Syncs one CronJob: deletes old Jobs, updates `status.active`, and creates the Job that is due."""
        cron_job = self._cron_jobs.get(key)
        if cron_job is None:
            return
        jobs = get_controlled(self._jobs, cron_job)
        sync = _CronJobSync(self, cron_job, self._now())
        error: Exception | None = None
        try:
            await sync.cleanup_finished_jobs(jobs)
            if await sync.update_active_jobs(jobs):
                await sync.start_if_due()
            else:
                self.decide(cron_job, rules.BEING_DELETED())
        except (ApiError, TransportError, RetryLaterError) as raised:
            error = raised
            self.decide(cron_job, rules.REQUEST_FAILED(error=str(error)))
        if sync.is_changed:
            await self.client.update_status(CRON_JOBS, with_fields(cron_job.object, {"status": sync.status()}))
        if error is not None:
            raise error
        if sync.requeue_seconds is not None:
            self.queue.add_after(key, sync.requeue_seconds)

    def _update_cron_job(self, old: Stored, new: Stored) -> None:
        """Requeues the CronJob for its next run if the schedule has changed. Any other change is synced immediately."""
        before = old.view(CronJob).spec
        after = new.view(CronJob).spec
        if (before.schedule, before.time_zone) == (after.schedule, after.time_zone):
            self.enqueue(new)
            return
        try:
            schedule = parse_schedule(after.schedule, after.time_zone)
        except ValueError as error:
            self.decide(new, rules.INVALID_SCHEDULE(schedule=after.schedule, error=str(error)))
            message = f"unparseable schedule for cronjob: {after.schedule}"
            self.recorder.event(new, "Warning", "UnParseableCronJobSchedule", message)
            return
        seconds = next_schedule_time_duration(new.view(CronJob), self._now(), schedule)
        self.decide(new, rules.SUSPENDED() if after.suspend else decide_next_run(after, self._now(), seconds))
        if seconds is not None:
            self.queue.add_after(new.key, seconds)

    def _update_job(self, old: Stored, new: Stored) -> None:
        self._job_changed(old)  # The Job may have had another owner.
        self._job_changed(new)

    def _job_changed(self, job: Stored) -> None:
        owner = resolve_controller_ref(self._cron_jobs, job.namespace, job.metadata.controller)
        if owner is not None:
            self.enqueue(owner)

    def _now(self) -> datetime:
        return datetime.fromtimestamp(self.sim.clock.unix_seconds(), UTC)


class _CronJobSync:
    """One sync of one CronJob. Collects the status changes and the time of the next sync."""

    def __init__(self, controller: CronJobController, cron_job: Stored, now: datetime) -> None:
        self._client = controller.client
        self._decide = controller.decide
        self._decisions = controller.sim.decisions
        self._recorder = controller.recorder
        self._now = now
        self._read_cron_job(cron_job)
        self.is_changed = False
        self.requeue_seconds: float | None = None

    def _read_cron_job(self, cron_job: Stored) -> None:
        self._cron_job = cron_job
        self._spec = cron_job.view(CronJob).spec
        status = cron_job.view(CronJob).status
        self._last_schedule_time = status.last_schedule_time
        self._last_successful_time = status.last_successful_time
        references = (cron_job.object.get("status") or {}).get("active") or ()
        defaults = {"namespace": cron_job.namespace, "name": "", "uid": ""}  # Another client can omit any field.
        self._active: list[Object] = [defaults | each for each in references]

    def status(self) -> Object:
        """Returns the status to write."""
        fields = {
            "lastScheduleTime": self._last_schedule_time or None,
            "lastSuccessfulTime": self._last_successful_time or None,
            "active": self._active or None,
        }
        return with_fields(self._cron_job.object.get("status") or {}, fields)

    async def cleanup_finished_jobs(self, jobs: Sequence[Stored]) -> None:
        """Deletes the oldest finished Jobs beyond the history limits."""
        for job, decision in jobs_beyond_history_limits(self._cron_job, jobs):
            with self._decide(job, decision):
                await self._delete_job(job)

    async def update_active_jobs(self, jobs: Sequence[Stored]) -> bool:
        """Removes finished and missing Jobs from `status.active`. Returns whether the CronJob may create a Job."""
        for job in jobs:
            finished = finished_condition(job)
            if finished is not None:
                self._record_finished_job(job, finished.type)
            elif not self._in_active_list(job.uid) and not await self._is_active_in_live_status(job):
                message = f"Saw a job that the controller did not create or forgot: {job.name}"
                self._event("Warning", "UnexpectedJob", message)
        present = {job.uid for job in jobs}
        for reference in [each for each in self._active if each["uid"] not in present]:
            try:
                await self._client.get(JOBS, reference["name"], reference["namespace"])
            except NotFoundError:
                self._event("Normal", "MissingJob", f"Active job went missing: {reference['name']}")
                self._delete_from_active_list(reference["uid"])
        return not self._cron_job.metadata.deletion_timestamp

    async def start_if_due(self) -> None:
        """Creates the Job for the most recent scheduled time, if the deadline and the concurrency policy allow it."""
        schedule = self._parse_schedule()
        if schedule is None:
            return
        try:
            due = most_recent_schedule_time(self._cron_job.view(CronJob), self._now, schedule, with_deadline=True)
        except InvalidScheduleError as error:
            self._event("Warning", "InvalidSchedule", f"invalid schedule: {self._spec.schedule} : {error}")
            self._decide(self._cron_job, decide_next_run(self._spec, self._now, None))
            return
        if due.latest is not None and due.missed > MANY_MISSED_THRESHOLD:
            self._event("Warning", "TooManyMissedTimes", MANY_MISSED)
        forbidden = None
        if due.latest is None:
            self._report_missed_run(schedule)
        elif not self._should_skip(due.latest):
            forbidden = self._check_forbid(due.latest)
            if forbidden is None and not await self._start_run(due.latest):
                return
        current = read(with_fields(self._cron_job.object, {"status": self.status()}), CronJob)
        self.requeue_seconds = next_schedule_time_duration(current, self._now, schedule)
        self._decide(self._cron_job, forbidden or decide_next_run(self._spec, self._now, self.requeue_seconds))

    # -- details --------------------------------------------------------------------------------------

    def _parse_schedule(self) -> Schedule | None:
        zone = self._spec.time_zone
        if zone:
            try:
                time_zone(zone)
            except ValueError as error:
                self._event("Warning", "UnknownTimeZone", f'invalid timeZone: "{zone}": {error}')
                self._decide_invalid(error)
                return None
        if self._spec.suspend:
            self._decide(self._cron_job, rules.SUSPENDED())
            return None
        text = self._spec.schedule
        if "TZ" in text:
            message = (
                "CRON_TZ or TZ used in schedule {} is not officially supported, see https://kubernetes.io/docs/concepts"
                "/workloads/controllers/cron-jobs/ for more details"
            )
            self._event("Warning", "UnsupportedSchedule", message.format(f'"{text}"'))
        try:
            return parse_schedule(text, zone)
        except CronError as error:
            self._event("Warning", "UnparseableSchedule", f'unparseable schedule: "{text}" : {error}')
            self._decide_invalid(error)
            return None

    def _decide_invalid(self, error: Exception) -> None:
        self._decide(self._cron_job, rules.INVALID_SCHEDULE(schedule=self._spec.schedule, error=str(error)))

    def _report_missed_run(self, schedule: Schedule) -> None:
        """Records a run that was not found only because the search starts at the starting deadline."""
        if self._spec.starting_deadline_seconds is None:
            return
        with suppress(InvalidScheduleError):
            due = most_recent_schedule_time(self._cron_job.view(CronJob), self._now, schedule, with_deadline=False)
            if due.latest is not None:
                self._decide_missed(due.latest)

    def _decide_missed(self, scheduled: datetime) -> None:
        deadline = self._spec.starting_deadline_seconds
        when = format_scheduled_time(self._spec, scheduled)
        self._decide(self._cron_job, rules.DEADLINE_MISSED(scheduled=when, deadline_seconds=deadline))

    def _should_skip(self, scheduled: datetime) -> bool:
        deadline = self._spec.starting_deadline_seconds
        if deadline is not None and scheduled.timestamp() + deadline < self._now.timestamp():
            self._event(
                "Warning", "MissSchedule", f"Missed scheduled time to start a job: {scheduled.strftime(RFC1123Z)}"
            )
            self._decide_missed(scheduled)
            return True
        name = get_job_name(self._cron_job, scheduled)
        last = self._last_schedule_time
        return any(each["name"] == name for each in self._active) or bool(last and parse_time(last) == scheduled)

    def _check_forbid(self, scheduled: datetime) -> Decision | None:
        """Returns a decision to wait if the concurrency policy forbids this run."""
        if self._spec.concurrency_policy != "Forbid" or not self._active:
            return None
        self._event("Normal", "JobAlreadyActive", ALREADY_ACTIVE)
        return rules.FORBID(
            job=self._active[0]["name"],
            scheduled=format_scheduled_time(self._spec, scheduled),
            waits_for=blocker_names(f"Job {each['namespace']}/{each['name']}" for each in self._active),
        )

    async def _start_run(self, scheduled: datetime) -> bool:
        """Applies the Replace policy and creates the Job. Returns the result of `_create_job`."""
        when = format_scheduled_time(self._spec, scheduled)
        policy = self._spec.concurrency_policy
        if policy == "Replace":
            await self._delete_active_jobs(rules.REPLACE(cron_job=self._cron_job.name, scheduled=when))
        name = get_job_name(self._cron_job, scheduled)
        is_late = (self._now - scheduled).total_seconds() > LATE_SECONDS
        was_blocked = is_late and policy == "Forbid" and bool(field(self._cron_job.object, "status.active"))
        decision = rules.CREATE_JOB(
            job=name, scheduled=when, policy=policy, active=len(self._active), is_late=is_late, was_blocked=was_blocked
        )
        with self._decide(self._cron_job, decision):
            return await self._create_job(scheduled)

    async def _delete_active_jobs(self, decision: Decision) -> None:
        for reference in list(self._active):
            try:
                job = await self._client.get(JOBS, reference["name"], reference["namespace"])
            except (ApiError, TransportError) as error:
                self._event("Warning", "FailedGet", f"Get job: {error}")
                raise
            with self._decide(job, decision):
                is_deleted = await self._delete_job(job)
            if not is_deleted:
                raise RetryLaterError(f"could not replace job {job.key}")

    async def _create_job(self, scheduled: datetime) -> bool:
        """Creates the Job and adds it to the status. Returns False if it already exists and needs no update."""
        cron_job = self._cron_job
        new_job = get_job_from_template(cron_job, scheduled)
        name = new_job["metadata"]["name"]
        try:
            job = await self._client.create(JOBS, new_job, cron_job.namespace)
        except AlreadyExistsError:
            job = await self._client.get(JOBS, name, cron_job.namespace)
            if not is_controlled_by(job, cron_job):
                self._decide(cron_job, rules.NAME_TAKEN(job=name))
                return False
            if self._in_active_list(job.uid):
                return False
        except (ApiError, TransportError) as error:
            if not is_namespace_terminating(error):
                self._event("Warning", "FailedCreate", f"Error creating job: {error}")
            raise
        else:
            self._event("Normal", "SuccessfulCreate", f"Created job {name}")
        self._decisions.resolve(self._client.name, cron_job, rules.DEADLINE_MET())
        self._active.append(reference_to(job))
        self._last_schedule_time = scheduled.strftime("%Y-%m-%dT%H:%M:%SZ")
        self.is_changed = True
        return True

    async def _delete_job(self, job: Stored) -> bool:
        try:
            await self._client.delete(JOBS, job.name, job.namespace, propagation_policy="Background", uid=job.uid)
        except (ApiError, TransportError) as error:
            self._event("Warning", "FailedDelete", f"Deleted job: {error}")
            return False
        self._delete_from_active_list(job.uid)
        self._event("Normal", "SuccessfulDelete", f"Deleted job {job.name}")
        self.is_changed = True
        return True

    async def _is_active_in_live_status(self, job: Stored) -> bool:
        """Rereads the CronJob, and returns whether its current status lists the Job as active."""
        fresh = await self._client.get(CRON_JOBS, self._cron_job.name, self._cron_job.namespace)
        if not any(reference.uid == job.uid for reference in fresh.view(CronJob).status.active):
            return False
        self._read_cron_job(fresh)
        return True

    def _record_finished_job(self, job: Stored, condition_type: str) -> None:
        if self._in_active_list(job.uid):
            self._delete_from_active_list(job.uid)
            self._event("Normal", "SawCompletedJob", f"Saw completed job: {job.name}, condition: {condition_type}")
        completed = job.view(Job).status.completion_time
        if condition_type == COMPLETE and completed > self._last_successful_time:
            self._last_successful_time = completed
            self.is_changed = True

    def _in_active_list(self, uid: str) -> bool:
        return any(each["uid"] == uid for each in self._active)

    def _delete_from_active_list(self, uid: str) -> None:
        remaining = [each for each in self._active if each["uid"] != uid]
        self.is_changed = self.is_changed or len(remaining) < len(self._active)
        self._active = remaining

    def _event(self, type_: str, reason: str, message: str) -> None:
        self._recorder.event(self._cron_job, type_, reason, message)
