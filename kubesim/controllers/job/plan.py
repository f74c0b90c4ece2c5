"""Decides which Pods of a Job to delete, or for which indexes to create some. Pure.

Never more Pods run than `parallelism` or than completions are missing, and none is created during the back-off after a
failure.
Upstream: manageJob in pkg/controller/job/job_controller.go.
"""

from __future__ import annotations

from collections.abc import Sequence

import msgspec

from kubesim.api.stored import Stored
from kubesim.api.views import Pod, deref
from kubesim.controllers.job import policies
from kubesim.controllers.job.indexes import (
    completion_index,
    duplicates,
    failure_counts,
    first_pending,
    with_indexes,
)
from kubesim.controllers.job.policies import judge_failure
from kubesim.controllers.job.state import JobState
from kubesim.controllers.oversized import creations_allowed
from kubesim.controllers.pods import pods_to_delete

BURST_PODS = 500  # A sync creates or deletes at most this many Pods.


class JobPlan(msgspec.Struct, frozen=True):
    """One of three: Pods to delete, indexes to create Pods for (None for a Pod without one), or seconds to wait."""

    delete: Sequence[Stored] = ()
    create: Sequence[int | None] = ()
    wait_seconds: float = 0.0


def plan_pods(state: JobState, now: float) -> JobPlan:
    """Compares the active Pods with those that should be; `now` is in seconds since 1970."""
    active = len(state.active)
    wanted = 0 if state.is_suspended else wanted_active(state)
    surplus = pods_for_removal(state, active if state.is_suspended else max(0, active - wanted), now)
    if surplus or state.is_suspended:
        return JobPlan(delete=surplus if state.is_suspended else surplus[:BURST_PODS])
    missing = wanted - active - (state.terminating if state.replaces_only_failed else 0)
    if missing <= 0:
        return JobPlan()
    if state.per_index_limit is None and (wait := state.back_off.remaining(now)) > 0:
        return JobPlan(wait_seconds=wait)
    missing = min(missing, BURST_PODS, creations_allowed(wanted, active))
    return indexes_to_create(state, missing, now) if state.indexed else JobPlan(create=[None] * missing)


def wanted_active(state: JobState) -> int:
    """How many Pods should be active."""
    parallelism = deref(state.spec.parallelism, 1)
    if state.completions is None:
        return len(state.active) if state.succeeded > 0 else parallelism
    return max(0, min(state.completions - state.succeeded, parallelism))


def pods_for_removal(state: JobState, count: int, now: float) -> list[Stored]:
    """At least `count` active Pods: first duplicates of an index, then those that `pod_ranking` deletes first."""
    surplus: list[Stored] = []
    rest: Sequence[Stored] = state.active
    if state.indexed:
        surplus, rest = duplicates(state.active, state.completions or 0)
    if len(surplus) < count:
        surplus += pods_to_delete(rest, count - len(surplus), (), now)
    return surplus


def indexes_to_create(state: JobState, count: int, now: float) -> JobPlan:
    """The next indexes; with backoffLimitPerIndex only those whose own back-off is over."""
    working = [index for pod in state.active if (index := completion_index(pod)) is not None]
    if state.replaces_only_failed:
        working += [
            index
            for pod in state.pods
            if pod.metadata.deletion_timestamp and not state.is_failed(pod)
            if (index := completion_index(pod)) is not None
        ]
    taken = with_indexes([*state.succeeded_indexes, *(state.failed_indexes or ())], ())
    indexes = first_pending(taken, working, count, state.completions or 0)
    if state.per_index_limit is None:
        return JobPlan(create=indexes)
    waits = {index: wait_for_index(state, index, now) for index in indexes}
    ready = [index for index in indexes if waits[index] <= 0]
    if ready or not indexes:
        return JobPlan(create=ready)
    return JobPlan(wait_seconds=min(waits.values()))


def wait_for_index(state: JobState, index: int, now: float) -> float:
    """Seconds left of the back-off of one index."""
    failed = state.delayed.get(index)
    if failed is None:
        return 0.0
    failures = sum(failure_counts(failed)) + 1
    return policies.remaining(failures, policies.finished_at(failed.view(Pod)), now)


def counts_for_index(state: JobState, index: int) -> tuple[int, int] | None:
    """The failure counts for the annotations of an index' next Pod; None without backoffLimitPerIndex."""
    if state.per_index_limit is None:
        return None
    failed = state.delayed.get(index)
    if failed is None:
        return 0, 0
    counted, ignored = failure_counts(failed)
    if judge_failure(state.policy, failed.view(Pod)).counts:
        return counted + 1, ignored
    return counted, ignored + 1
