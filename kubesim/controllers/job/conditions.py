"""Pure functions that build and find the conditions of a Job.

A Job finishes in two steps. It gets SuccessCriteriaMet or FailureTarget as soon as the outcome is known, and Complete
or Failed once all its Pods have terminated.
Upstream: ensureJobConditionStatus and newCondition in pkg/controller/job/job_controller.go.
"""

from collections.abc import Sequence

import msgspec

from kubesim.api.stored import Object, Stored
from kubesim.api.views import Job, JobCondition
from kubesim.sim import Decision

COMPLETE = "Complete"
FAILED = "Failed"
SUSPENDED = "Suspended"
SUCCESS_CRITERIA_MET = "SuccessCriteriaMet"
FAILURE_TARGET = "FailureTarget"
TERMINAL_CONDITIONS = {SUCCESS_CRITERIA_MET: COMPLETE, FAILURE_TARGET: FAILED}


class JobOutcome(msgspec.Struct, frozen=True):
    """The outcome of a Job: the type, reason and message of its SuccessCriteriaMet or FailureTarget condition."""

    type: str
    reason: str
    message: str
    decision: Decision | None = None  # None if an earlier sync decided the outcome.

    @property
    def final(self) -> str:
        """The type of the terminal condition: Complete or Failed."""
        return TERMINAL_CONDITIONS[self.type]


def new_condition(type_: str, status: str, reason: str, message: str, now: str) -> Object:
    """Builds a Job condition."""
    return {
        "type": type_,
        "status": status,
        "lastProbeTime": now,
        "lastTransitionTime": now,
        "reason": reason,
        "message": message,
    }


def ensure_job_condition_status(
    conditions: Sequence[Object], type_: str, status: str, reason: str, message: str, now: str
) -> tuple[list[Object], bool]:
    """Sets a condition, and returns the conditions and whether they changed. A new False condition is not added."""
    condition = new_condition(type_, status, reason, message, now)
    changed = list(conditions)
    for number, existing in enumerate(changed):
        if existing["type"] != type_:
            continue
        if (existing["status"], existing.get("reason"), existing.get("message")) == (status, reason, message):
            return changed, False
        changed[number] = condition
        return changed, True
    if status != "False":
        changed.append(condition)
    return changed, status != "False"


def find_true_condition(job: Job, type_: str) -> JobCondition | None:
    """Returns the condition of this type if its status is True."""
    for existing in job.status.conditions:
        if existing.type == type_ and existing.status == "True":
            return existing
    return None


def finished_condition(job: Stored) -> JobCondition | None:
    """Returns the Job's Complete or Failed condition, or None if it has not finished."""
    view = job.view(Job)
    return find_true_condition(view, COMPLETE) or find_true_condition(view, FAILED)
