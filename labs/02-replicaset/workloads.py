"""Runs a generated case. The rules judge each write, and after each step every ReplicaSet must be reconciled."""

from collections.abc import Callable, Iterable, Sequence
from functools import partial
from random import Random

from kubesim.api.resources import REPLICA_SETS
from kubesim.api.stored import Object
from kubesim.cluster.disabled import CONTROLLERS
from kubesim.labs import Run, Workload

from .replica_sets import (
    DEADLINE_SECONDS,
    RECOVERY_SECONDS,
    SETTLE_SECONDS,
    active_pods,
    describe_pods,
    inactive_state,
    key_of,
    pods_of,
    status_problem,
)
from .steps import Change, DelayEvents, Missed, Refuse, Start

NEEDED_CONTROLLERS = ("serviceaccount-controller",)
CLUSTER = {
    "nodes": 0,
    "without": ["proxy", "scheduler", *(name for name in CONTROLLERS if name not in NEEDED_CONTROLLERS)],
}


def workload(
    generate: Callable[[Random], Iterable[Change]],
    rule: str = "wrong-pod-count",
    *,
    seconds: float = DEADLINE_SECONDS,
    has_status: bool = True,
) -> Workload:
    """The workload of a stage. A wrong number of Pods `seconds` after a change breaks `rule`."""
    return Workload(generate, partial(run_case, rule=rule, seconds=seconds, has_status=has_status), cluster=CLUSTER)


async def run_case(run: Run, steps: Sequence[Change], rule: str, seconds: float, has_status: bool) -> None:
    """Each step waits until the controller has caught up."""
    for step in steps:
        if not isinstance(step, Start | DelayEvents):
            run.note(str(step))
        await step.apply(run)
        if not run.started or isinstance(step, DelayEvents | Refuse):
            continue
        if isinstance(step, Missed):
            await expect_reconciled(run, "missed-deletion", RECOVERY_SECONDS)
        elif isinstance(step, Start):
            await expect_reconciled(run, "wrong-pod-count", DEADLINE_SECONDS)
        else:
            await expect_reconciled(run, rule, seconds)
        if has_status:
            await expect_statuses(run, RECOVERY_SECONDS if isinstance(step, Missed) else max(seconds, DEADLINE_SECONDS))
        await run.wait(SETTLE_SECONDS)


async def expect_reconciled(run: Run, rule: str, seconds: float) -> None:
    """Waits until every ReplicaSet that is not being deleted has as many active Pods as it should."""

    def problem() -> str:
        for replica_set in run.objects(REPLICA_SETS):
            key = key_of(replica_set)
            replicas = replica_set["spec"]["replicas"]
            if not is_being_deleted(replica_set) and len(active_pods(run, key)) != replicas:
                return f"{key} has `replicas: {replicas}`, and its active Pods are {describe_pods(run, key)}"
        return ""

    await run.within(seconds, rule, "every ReplicaSet has the desired number of active Pods", problem)


async def expect_statuses(run: Run, seconds: float) -> None:
    """Waits until every status is up to date. A controller may have stopped updating a deleted ReplicaSet."""

    def problem() -> str:
        for replica_set in run.objects(REPLICA_SETS):
            is_updated = replica_set["status"].get("observedGeneration") == replica_set["metadata"]["generation"]
            if is_being_deleted(replica_set) and not is_updated:
                continue
            active = [pod for pod in pods_of(run, key_of(replica_set)) if not inactive_state(pod)]
            if wrong := status_problem(replica_set, len(active), sum(map(is_ready, active))):
                return f"in {key_of(replica_set)}, {wrong}"
        return ""

    rule = "stuck-after-fault" if run.connection.before_write else "wrong-status"
    await run.within(seconds, rule, "the status of every ReplicaSet describes its Pods", problem)


def is_being_deleted(replica_set: Object) -> bool:
    """Whether only a finalizer keeps the ReplicaSet in the API."""
    return "deletionTimestamp" in replica_set["metadata"]


def is_ready(pod: Object) -> bool:
    """Whether a Pod has the condition Ready=True."""
    return any((each["type"], each["status"]) == ("Ready", "True") for each in pod["status"].get("conditions", ()))
