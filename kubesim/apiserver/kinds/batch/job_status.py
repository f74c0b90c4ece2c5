"""Validation of updates to a Job's status. It holds for the Job controller and for any other writer.

Most rules apply only if a field that they read has changed: after an update of the spec, the stored status can break
them until the controller has corrected it.

Left out: a change of `startTime` below one second is ignored, where upstream rejects it.
Upstream: ValidateJobStatusUpdate in pkg/apis/batch/validation, getStatusValidationOptions in pkg/registry/batch/job.
"""

from collections.abc import Iterator
from contextlib import suppress
from itertools import pairwise

from kubesim.api.errors import FieldError
from kubesim.api.stored import Object
from kubesim.api.validation.field import IMMUTABLE, duplicate, invalid, not_negative, required
from kubesim.apiserver.kinds.batch.job_rules import parse_indexes
from kubesim.apiserver.validation.common import invalid_without_value
from kubesim.apiserver.validation.go_pod import internal_value
from kubesim.sim.clock import parse_timestamp_ns

COMPLETE = "Complete"
FAILED = "Failed"
FAILURE_TARGET = "FailureTarget"
SUCCESS_CRITERIA_MET = "SuccessCriteriaMet"
FINISHED = (COMPLETE, FAILED)
UNCOUNTED = "uncountedTerminatedPods"


def validate_job_status_update(job: Object, old: Object) -> list[FieldError]:
    """Returns the errors in upstream's order."""
    update = _StatusUpdate(job, old)
    return [
        *update.counter_errors(),
        *update.outcome_errors(),
        *update.finished_job_errors(),
        *update.index_errors(),
        *update.pod_count_errors(),
        *update.success_criteria_errors(),
        *update.transition_errors(),
    ]


class _StatusUpdate:
    def __init__(self, job: Object, old: Object) -> None:
        self.spec: Object = job["spec"]
        self.status: Object = job.get("status") or {}
        self.old: Object = old.get("status") or {}
        self.conditions = _condition_types(self.status, "True")
        self.old_conditions = _condition_types(self.old, "True")
        self.is_finished = not self.conditions.isdisjoint(FINISHED)
        self.is_indexed = self.spec.get("completionMode") == "Indexed"

    def changes(self, *names: str) -> bool:
        """Whether the update changes any of these fields or conditions."""
        toggled = self.conditions ^ self.old_conditions
        return any(name in toggled or self.status.get(name) != self.old.get(name) for name in names)

    def count(self, name: str) -> int:
        return self.status.get(name) or 0

    def invalid(self, name: str, message: str) -> FieldError:
        return invalid(f"status.{name}", self.status.get(name), message)

    def counter_errors(self) -> Iterator[FieldError]:
        for name in ("active", "succeeded", "failed", "ready", "terminating"):
            yield from not_negative(f"status.{name}", self.count(name))
        uncounted = self.status.get(UNCOUNTED) or {}
        seen = set()
        for name in ("succeeded", "failed"):
            for index, uid in enumerate(uncounted.get(name) or ()):
                path = f"status.{UNCOUNTED}.{name}[{index}]"
                if not uid:
                    yield invalid(path, "", "must not be empty")
                elif uid in seen:
                    yield duplicate(path, uid)
                seen.add(uid)

    def outcome_errors(self) -> Iterator[FieldError]:
        is_complete = COMPLETE in self.conditions
        for other in (FAILED, FAILURE_TARGET):
            if is_complete and other in self.conditions and self.changes(COMPLETE, other):
                yield _invalid_conditions(f"cannot set Complete=True and {other}=true conditions")
        start = self.status.get("startTime")
        end = self.status.get("completionTime")
        if self.changes(COMPLETE, "completionTime"):
            if end and not is_complete:
                message = "cannot set completionTime when there is no Complete=True condition"
                yield self.invalid("completionTime", message)
            if is_complete and not end:
                yield required("status.completionTime", "completionTime is required for Complete jobs")
        ends_before_start = start and end and parse_timestamp_ns(end) < parse_timestamp_ns(start)
        if ends_before_start and self.changes("startTime", "completionTime"):
            yield self.invalid("completionTime", "must be equal to or after `startTime`")
        for final, interim, related in (
            (FAILED, FAILURE_TARGET, "failedIndexes"),
            (COMPLETE, SUCCESS_CRITERIA_MET, SUCCESS_CRITERIA_MET),
        ):
            if final in self.conditions and interim not in self.conditions and self.changes(final, related):
                yield _invalid_conditions(f"cannot set {final}=True condition without the {interim}=true condition")

    def finished_job_errors(self) -> Iterator[FieldError]:
        if not self.is_finished:
            return
        if self.count("active") > 0 and self.changes(*FINISHED, "active"):
            yield self.invalid("active", "active>0 is invalid for finished job")
        never_starts = self.spec.get("suspend") and self.spec.get("completions") == 0
        if not self.status.get("startTime") and not never_starts and self.changes(*FINISHED, "startTime"):
            yield required("status.startTime", "startTime is required for finished job")
        uncounted = self.status.get(UNCOUNTED) or {}
        if any(uncounted.values()) and self.changes(*FINISHED, UNCOUNTED):
            value = internal_value(uncounted, "batch.v1.UncountedTerminatedPods")
            yield invalid(f"status.{UNCOUNTED}", value, "must be empty for finished job")

    def index_errors(self) -> Iterator[FieldError]:
        completions = self.spec.get("completions")
        has_limit_per_index = self.spec.get("backoffLimitPerIndex") is not None
        parsed = ("completedIndexes", "failedIndexes") if has_limit_per_index else ("completedIndexes",)
        for name in parsed:
            if completions is not None and self.changes(name):
                try:
                    parse_indexes(self.status.get(name) or "", completions)
                except ValueError as error:
                    yield self.invalid(name, f"error parsing {name}: {error}")
        completed = self.status.get("completedIndexes")
        failed = self.status.get("failedIndexes")
        if completed and not self.is_indexed and self.changes("completedIndexes"):
            message = "cannot set non-empty completedIndexes when non-indexed completion mode"
            yield self.invalid("completedIndexes", message)
        if failed is not None and not has_limit_per_index and self.changes("failedIndexes"):
            yield self.invalid("failedIndexes", "cannot set non-null failedIndexes when backoffLimitPerIndex is null")
        if completed and failed and completions and self.changes("completedIndexes", "failedIndexes"):
            index = _first_shared_index(completed, failed, completions)
            if index is not None:
                yield self.invalid("failedIndexes", f"failedIndexes and completedIndexes overlap at index: {index}")

    def pod_count_errors(self) -> Iterator[FieldError]:
        if self.is_finished and self.count("terminating") > 0 and self.changes(*FINISHED, "terminating"):
            yield self.invalid("terminating", "terminating>0 is invalid for finished job")
        if "ready" in self.status and self.count("ready") > self.count("active") and self.changes("ready", "active"):
            yield self.invalid("ready", "cannot set more ready pods than active")

    def success_criteria_errors(self) -> Iterator[FieldError]:
        is_met = SUCCESS_CRITERIA_MET in self.conditions
        for other in (FAILED, FAILURE_TARGET):
            if is_met and other in self.conditions:
                yield _invalid_conditions(f"cannot set SuccessCriteriaMet=True and {other}=true conditions")
        if self.spec.get("successPolicy") and COMPLETE in self.conditions and not is_met:
            message = "cannot set Complete=True for Job with SuccessPolicy unless SuccessCriteriaMet=True"
            yield _invalid_conditions(message)

    def transition_errors(self) -> Iterator[FieldError]:
        disabled = self.old_conditions - self.conditions
        for name in (FAILED, COMPLETE, FAILURE_TARGET):
            if name in disabled:
                yield _invalid_conditions(f"cannot disable the terminal {name}=True condition")
        can_scale_down = self.is_indexed and self.spec.get("completions") == self.spec.get("parallelism")
        for name in ("failed",) if can_scale_down else ("failed", "succeeded"):
            if self.count(name) < (self.old.get(name) or 0):
                yield invalid(f"status.{name}", self.count(name), f"cannot decrease the {name} counter")
        if self.status.get("completionTime") and self.old.get("completionTime") and self.changes("completionTime"):
            yield self.invalid("completionTime", IMMUTABLE)
        resumes = "Suspended" in disabled and "Suspended" in _condition_types(self.status, "False")
        if self.old.get("startTime") and self.changes("startTime") and not (self.spec.get("suspend") or resumes):
            yield self.invalid("startTime", "field is immutable for unsuspended job once set")
        if SUCCESS_CRITERIA_MET in disabled:
            yield _invalid_conditions("cannot disable the SuccessCriteriaMet=True condition")
        elif COMPLETE in self.old_conditions and self.changes(SUCCESS_CRITERIA_MET):
            yield _invalid_conditions("cannot set SuccessCriteriaMet=True for Job already has Complete=true conditions")


def _condition_types(status: Object, value: str) -> set[str]:
    return {each.get("type", "") for each in status.get("conditions") or () if each.get("status") == value}


def _invalid_conditions(message: str) -> FieldError:
    return invalid_without_value("status.conditions", message)


def _first_shared_index(one: str, other: str, completions: int) -> int | None:
    with suppress(ValueError):  # An invalid list has a separate error.
        intervals = sorted(parse_indexes(one, completions) + parse_indexes(other, completions))
        for (_, last), (first, _) in pairwise(intervals):
            if first <= last:
                return first
    return None
