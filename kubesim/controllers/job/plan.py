"""Pure functions that decide which Pods of a Job to create or delete.

The number of active Pods is limited by `parallelism` and by the remaining completions. No Pod is created during the
backoff after a failure.
Upstream: manageJob in pkg/controller/job/job_controller.go.
"""

from collections.abc import Sequence

import msgspec

from kubesim.api.stored import Stored
from kubesim.api.views import Pod, deref
from kubesim.controllers.blockers import blocker_names
from kubesim.controllers.job import rules
from kubesim.controllers.job.backoff import get_finished_time, get_remaining_time
from kubesim.controllers.job.indexes import (
    failure_counts,
    first_pending_indexes,
    get_completion_index,
    split_duplicate_index_pods,
    with_indexes,
)
from kubesim.controllers.job.policies import match_pod_failure_policy
from kubesim.controllers.job.state import JobState, describe_failure
from kubesim.controllers.oversized import creations_allowed
from kubesim.controllers.pod_ranking import get_job_pods_to_delete
from kubesim.controllers.workload_decisions import Victim
from kubesim.sim import Decision

BURST_PODS = 500  # A sync creates or deletes at most this many Pods.
BATCH_SECONDS = 1.0  # The delay that batches Pod events into one sync. No backoff ends sooner.


class JobPlan(msgspec.Struct, frozen=True):
    """Either Pods to delete, or indexes to create Pods for (None if the Job is not Indexed), or neither."""

    decision: Decision
    delete: Sequence[Victim] = ()
    create: Sequence[int | None] = ()


def plan_pods(state: JobState, now: float) -> JobPlan:
    """Compares the actual with the desired number of active Pods. `now` is a Unix time."""
    active = len(state.active)
    if state.is_suspended:
        decision = rules.POD_OF_SUSPENDED_JOB(job=state.job.name)
        victims = [Victim(victim.pod, decision) for victim in active_pods_for_removal(state, 0)]
        return JobPlan(rules.SUSPENDED(), delete=victims)
    desired = desired_active_pods(state)
    if surplus := active_pods_for_removal(state, desired)[:BURST_PODS]:
        return JobPlan(rules.DELETE_SURPLUS(desired=desired, active=active, count=len(surplus)), delete=surplus)
    missing = desired - active
    if missing <= 0:
        return _wait_for_active_pods(state)
    if state.only_replace_failed_pods:
        missing -= state.terminating
        if missing <= 0:
            waits_for = blocker_names(state.terminating_pods())
            return JobPlan(rules.REPLACEMENT_WAITS(terminating=state.terminating, waits_for=waits_for))
    if state.per_index_limit is None and (wait := state.backoff.get_remaining_time(now)) > 0:
        return JobPlan(
            rules.BACK_OFF(
                failures=state.backoff.failures,
                failed=state.failed,
                limit=state.backoff_limit,
                last_failure=state.last_failure(),
                wait_seconds=max(wait, BATCH_SECONDS),
            )
        )
    missing = min(missing, BURST_PODS, creations_allowed(desired, active))
    return indexes_to_create(state, missing, now) if state.indexed else _create_pods(state, [None] * missing)


def _create_pods(state: JobState, indexes: Sequence[int | None]) -> JobPlan:
    decision = rules.CREATE_PODS(
        desired=desired_active_pods(state),
        active=len(state.active),
        count=len(indexes),
        succeeded=state.succeeded,
        failed=state.failed,
    )
    return JobPlan(decision, create=indexes)


def _wait_for_active_pods(state: JobState) -> JobPlan:
    parallelism = deref(state.spec.parallelism, 1)
    if parallelism == 0:
        return JobPlan(rules.ZERO_PARALLELISM())
    decision = rules.RUNNING(
        active=len(state.active),
        succeeded=state.succeeded,
        required=state.required_completions,
        parallelism=parallelism,
        waits_for=blocker_names(state.active),
    )
    return JobPlan(decision)


def desired_active_pods(state: JobState) -> int:
    """Returns the desired number of active Pods."""
    parallelism = deref(state.spec.parallelism, 1)
    if state.completions is None:
        return len(state.active) if state.succeeded > 0 else parallelism
    return max(0, min(state.completions - state.succeeded, parallelism))


def active_pods_for_removal(state: JobState, desired: int) -> list[Victim]:
    """Returns the Pods to delete so that at most `desired` remain: those with a duplicate index first, then by rank."""
    duplicates: list[Stored] = []
    rest: Sequence[Stored] = state.active
    if state.indexed:
        duplicates, rest = split_duplicate_index_pods(state.active, state.completions or 0)
    surplus = [Victim(pod, rules.POD_WITH_SURPLUS_INDEX(job=state.job.name)) for pod in duplicates]
    count = len(state.active) - desired - len(surplus)
    if count > 0:
        surplus += get_job_pods_to_delete(rest, count, owner=f"Job {state.job.name}", desired=desired)
    return surplus


def indexes_to_create(state: JobState, count: int, now: float) -> JobPlan:
    """Plans Pods for the next pending indexes. With `backoffLimitPerIndex`, skips indexes that are in backoff."""
    busy = [*state.active, *state.terminating_pods()] if state.only_replace_failed_pods else state.active
    active_indexes = [index for pod in busy if (index := get_completion_index(pod)) is not None]
    taken = with_indexes([*state.succeeded_indexes, *(state.failed_indexes or ())], ())
    indexes = first_pending_indexes(taken, active_indexes, count, state.completions or 0)
    if not indexes:
        return _wait_for_active_pods(state)
    if state.per_index_limit is None:
        return _create_pods(state, indexes)
    waits = {index: get_remaining_time_per_index(state, index, now) for index in indexes}
    if ready := [index for index in indexes if waits[index] <= 0]:
        return _create_pods(state, ready)
    soonest = min(waits, key=waits.__getitem__)
    decision = rules.INDEX_BACK_OFF(
        index=soonest,
        limit=state.per_index_limit,
        last_failure=describe_failure(state.delayed_deletion_pods[soonest].view(Pod)),
        wait_seconds=max(waits[soonest], BATCH_SECONDS),
    )
    return JobPlan(decision)


def get_remaining_time_per_index(state: JobState, index: int, now: float) -> float:
    """Returns the remaining backoff of one index, in seconds."""
    failed = state.delayed_deletion_pods.get(index)
    if failed is None:
        return 0.0
    failures = sum(failure_counts(failed)) + 1
    return get_remaining_time(failures, get_finished_time(failed.view(Pod)), now)


def get_new_index_failure_counts(state: JobState, index: int) -> tuple[int, int] | None:
    """Returns the failure counts for the next Pod of an index, or None without `backoffLimitPerIndex`."""
    if state.per_index_limit is None:
        return None
    failed = state.delayed_deletion_pods.get(index)
    if failed is None:
        return 0, 0
    counted, ignored = failure_counts(failed)
    if match_pod_failure_policy(state.policy, failed.view(Pod)).counts:
        return counted + 1, ignored
    return counted, ignored + 1
