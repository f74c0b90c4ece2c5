"""CronJobs: Jobs that are created on a schedule.

Left out: the second error, `unknown time zone`, for the time zone `local`.
Upstream: pkg/apis/batch/{v1/defaults.go,validation}, pkg/registry/batch/cronjob, printCronJob.
"""

from collections.abc import Sequence
from typing import Any, ClassVar

from kubesim.api.cron import CronError, parse_schedule, time_zone
from kubesim.api.durations import since
from kubesim.api.errors import FieldError
from kubesim.api.stored import Object
from kubesim.api.validation.field import invalid, not_supported, required
from kubesim.apiserver.defaulting import add_missing_fields, fill_defaults, map_field_or_empty
from kubesim.apiserver.kinds.apps.workload import POD_NAMES, validate_nonnegative_field
from kubesim.apiserver.kinds.batch.job import default_job_template_spec
from kubesim.apiserver.kinds.batch.job_rules import job_spec_warnings, validate_job_spec
from kubesim.apiserver.kinds.columns import (
    AGE,
    NAME,
    NONE,
    Column,
    Moment,
    Printer,
    containers,
    selector_text,
    spec_of,
    status_of,
    wide,
)
from kubesim.apiserver.kinds.kind import Kind
from kubesim.apiserver.registry.strategy import Strategy
from kubesim.apiserver.validation.pod_warnings import name_warnings
from kubesim.apiserver.validation.selectors import selector_as_go_struct

_DEFAULTS = {
    "concurrencyPolicy": "Allow",
    "suspend": False,
    "successfulJobsHistoryLimit": 3,
    "failedJobsHistoryLimit": 1,
}
CONCURRENCY = ("Allow", "Forbid", "Replace")
CRON_JOB_NAME_MAX = 52


def default_cron_job(obj: Object) -> Object:
    """Sets the defaults of a CronJob. Job defaults are set later, when each Job is created."""

    def spec(part: Object) -> Object:
        return map_field_or_empty(fill_defaults(part, _DEFAULTS), "jobTemplate", _default_job_template)

    return map_field_or_empty(add_missing_fields(obj, {"status": {}}), "spec", spec)


def _default_job_template(part: Object) -> Object:
    part = add_missing_fields(part, {"metadata": {}})
    return map_field_or_empty(part, "spec", default_job_template_spec)


class CronJobStrategy(Strategy):
    """The strategy for CronJobs."""

    pod_spec: ClassVar[str] = "spec.jobTemplate.spec.template.spec"
    disabled_fields: ClassVar[tuple[str, ...]] = ("spec.jobTemplate.spec.scheduling",)  # WorkloadWithJob

    def warnings_on_create(self, obj: Object) -> Sequence[str]:
        """Returns warnings about the name and the Job template."""
        return name_warnings(obj["metadata"]["name"], POD_NAMES) + _job_template_warnings(obj)

    def warnings_on_update(self, obj: Object, old: Object) -> Sequence[str]:
        """Returns warnings about the Job template, if the spec changed."""
        if obj["metadata"].get("generation") == old["metadata"].get("generation"):
            return ()
        return _job_template_warnings(obj)

    def validate(self, obj: Object) -> list[FieldError]:
        """Validates the schedule, the time zone and the Job template."""
        spec: Object = obj.get("spec") or {}
        problems: list[FieldError] = []
        schedule = spec.get("schedule", "")
        if not schedule:
            problems.append(required("spec.schedule"))
        problems += [invalid("spec.schedule", schedule, problem) for problem in validate_schedule_format(schedule)]
        problems += validate_nonnegative_field(spec, "startingDeadlineSeconds")
        zone = spec.get("timeZone")
        if zone is not None and (problem := validate_time_zone(zone)):
            problems.append(invalid("spec.timeZone", zone, problem))
        policy = spec.get("concurrencyPolicy")
        if policy not in (None, *CONCURRENCY):
            problems.append(not_supported("spec.concurrencyPolicy", policy, CONCURRENCY))
        job = (spec.get("jobTemplate") or {}).get("spec") or {}
        problems += validate_job_spec(job, "spec.jobTemplate.spec")
        if job.get("selector") is not None:
            message = "`selector` will be auto-generated"
            problems.append(invalid("spec.jobTemplate.spec.selector", selector_as_go_struct(job["selector"]), message))
        if job.get("manualSelector"):
            problems.append(not_supported("spec.jobTemplate.spec.manualSelector", True, ("nil", "false")))
        for field in ("successfulJobsHistoryLimit", "failedJobsHistoryLimit"):
            problems += validate_nonnegative_field(spec, field)
        return problems

    def validate_create(self, obj: Object) -> list[FieldError]:
        """The name must leave room for the timestamp that the names of its Jobs end in."""
        name = obj["metadata"].get("name") or ""
        if len(name) <= CRON_JOB_NAME_MAX:
            return []
        return [invalid("metadata.name", name, f"must be no more than {CRON_JOB_NAME_MAX} characters")]


def _job_template_warnings(obj: Object) -> list[str]:
    return job_spec_warnings(obj["spec"]["jobTemplate"]["spec"], "spec.jobTemplate.spec")


def validate_time_zone(zone: str) -> str:
    """Returns the error message for an invalid time zone, or ""."""
    if not zone:
        return "timeZone must be nil or non-empty string"
    if zone.lower() == "local":
        return "timeZone must be an explicit time zone as defined in https://www.iana.org/time-zones"
    try:
        time_zone(zone)
    except ValueError as error:
        return str(error)
    return ""


def validate_schedule_format(schedule: str) -> list[str]:
    """Returns the error messages for a schedule. The time zone belongs in `spec.timeZone`, not here."""
    problems = []
    try:
        if schedule:
            parse_schedule(schedule)
    except CronError as error:
        problems.append(str(error))
    if "TZ" in schedule:
        problems.append("cannot use TZ or CRON_TZ in schedule, use timeZone field instead")
    return problems


def _cells(cron_job: Object, now: Moment) -> list[Any]:
    spec = spec_of(cron_job)
    status = status_of(cron_job)
    last = status.get("lastScheduleTime")
    job_spec = (spec.get("jobTemplate") or {}).get("spec") or {}
    return [
        spec.get("schedule", ""),
        spec.get("timeZone") or NONE,
        "True" if spec.get("suspend") else "False",
        len(status.get("active") or ()),
        since(last, now) if last else NONE,
        selector_text(job_spec.get("selector")),
    ]


CRON_JOB = Kind(
    default_cron_job,
    CronJobStrategy,
    Printer(
        (
            NAME,
            Column("Schedule", field="CronJobSpec.schedule"),
            Column("Timezone", field="CronJobSpec.timeZone"),
            Column("Suspend", "boolean", field="CronJobSpec.suspend"),
            Column("Active", "integer", field="CronJobStatus.active"),
            Column("Last Schedule", field="CronJobStatus.lastScheduleTime"),
            AGE,
            *containers("spec.jobTemplate.spec.template.spec"),
            wide("Selector", field="JobSpec.selector"),
        ),
        _cells,
    ),
)
