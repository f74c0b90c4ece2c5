"""Runs a generated case. The rules judge each Binding, and no Pod may stay Pending while it has a feasible node."""

from collections.abc import Callable, Iterable, Sequence
from functools import partial
from random import Random

from kubesim.cluster.disabled import CONTROLLERS
from kubesim.labs import Run, Workload

from .pods import DEADLINE_SECONDS
from .rules import feasible_nodes, key_of, pending_pods
from .steps import SETTLE_SECONDS, Change, CreatePod, FailBinding, Start, Wait

NEEDED_CONTROLLERS = ("serviceaccount-controller",)
CLUSTER = {"nodes": 0, "without": ["proxy", *(name for name in CONTROLLERS if name not in NEEDED_CONTROLLERS)]}
LAST_SECONDS = 10  # For a wrong Binding of the last Pods.


def workload(generate: Callable[[Random], Iterable[Change]], rule: str, seconds: float = DEADLINE_SECONDS) -> Workload:
    """The workload of a stage. A Pod that is not bound within `seconds` breaks `rule`."""
    return Workload(generate, partial(run_case, rule=rule, seconds=seconds), cluster=CLUSTER)


async def run_case(run: Run, steps: Sequence[Change], rule: str, seconds: float) -> None:
    """Pods in consecutive steps are created together. Every other step waits until the scheduler has caught up."""
    for step, following in zip(steps, [*steps[1:], Wait()], strict=True):
        if not isinstance(step, Start | Wait):
            run.note(str(step))
        await step.apply(run)
        if not run.started or isinstance(step, Wait | FailBinding):
            continue
        if is_new_pod(step) and run.connection.delay_seconds and not isinstance(following, Wait):
            await run.wait(1)  # The next step happens before the cache shows this Pod's Binding.
            continue
        if is_new_pod(step) and is_new_pod(following):
            continue
        is_change = not is_new_pod(step) and not isinstance(step, Start)
        is_retry = is_change and rule != "stuck-after-fault"
        await expect_feasible_pods_bound(run, "pending-not-retried" if is_retry else rule, seconds)
        if is_change or run.connection.before_write or run.connection.delay_seconds:
            await run.wait(SETTLE_SECONDS)
    await run.wait(LAST_SECONDS)


def is_new_pod(step: Change) -> bool:
    """Whether a step creates a Pod that has no node."""
    return isinstance(step, CreatePod) and not step.node


async def expect_feasible_pods_bound(run: Run, rule: str, seconds: float) -> None:
    """Waits until no Pending Pod of the scheduler has a feasible node."""

    def problem() -> str:
        for pod in pending_pods(run):
            if nodes := feasible_nodes(run, pod):
                return f"{key_of(pod)} is still Pending, and can run on {', '.join(nodes)}"
        return ""

    await run.within(seconds, rule, "you bind every Pod that has a feasible node", problem)
