"""Runs a generated case. The rules judge each write, and each task that the state implies has a deadline."""

from collections.abc import Callable, Iterable, Iterator, Sequence
from functools import partial
from random import Random
from typing import NamedTuple

from kubesim.api.resources import NODES, PODS
from kubesim.api.stored import Object
from kubesim.cluster.disabled import CONTROLLERS
from kubesim.labs import RuleViolationError, Run, Workload, Write

from .kubelets import kubelets_of
from .nodes import (
    DEADLINE_SECONDS,
    DETECTION_SECONDS,
    HEALTH_TAINTS,
    SKEWS,
    UNREACHABLE,
    heartbeat_age_seconds,
    ready_status,
    taints_of,
)
from .rules import no_eviction_starts, taints_only_in
from .steps import CONFLICT_AT, Change, Settle, Start, Wait

NEEDED_CONTROLLERS = ("serviceaccount-controller",)
CLUSTER = {
    "nodes": 0,
    "without": ["proxy", "scheduler", *(name for name in CONTROLLERS if name not in NEEDED_CONTROLLERS)],
}
DISRUPTION_SECONDS = 35
STALE_SECONDS = 15  # For this long, a controller may not have noticed that no node is Ready.
ROUND_SECONDS = 10  # For a controller that undoes its writes in its next round.
SETTLE_SECONDS_MAX = 360


class Task(NamedTuple):
    """A write that the controller owes."""

    rule: str
    seconds: float
    expected: str
    actual: str


Tasks = Callable[[Run, Object], Iterable[Task]]  # For one Node.


def opening(_run: Run, node: Object) -> Iterator[Task]:
    """A Ready node has none of the controller's taints."""
    if ready_status(node) == "True":
        for taint in taints_of(node):
            if taint in HEALTH_TAINTS:
                expected = f"you remove the taint {taint} from {name_of(node)}, which is Ready"
                yield Task("still-tainted", DEADLINE_SECONDS, expected, "it still has it")


def marking(run: Run, node: Object) -> Iterator[Task]:
    """A node without heartbeats is Ready=Unknown."""
    name = name_of(node)
    if not kubelets_of(run)[name].is_running and (status := ready_status(node)) != "Unknown":
        rule = "clock-skew" if run.state[SKEWS][name] else "failure-not-detected"
        shown = "has no Ready condition" if status == "missing" else f"shows Ready={status}"
        actual = f"it still {shown} after {heartbeat_age_seconds(run, node):.0f} s without a heartbeat"
        yield Task(rule, DETECTION_SECONDS, f"you mark {name} Ready=Unknown", actual)


def tainting(run: Run, node: Object) -> Iterator[Task]:
    """An unreachable node has both taints, as long as a healthy node exists."""
    if not is_unreachable(run, node):
        return
    kubelets = kubelets_of(run)
    may_evict = any(ready_status(each) == "True" and kubelets[name_of(each)].is_running for each in run.objects(NODES))
    for effect in ("NoSchedule", "NoExecute") if may_evict else ("NoSchedule",):
        if (taint := f"{UNREACHABLE}:{effect}") not in taints_of(node):
            expected = f"you add the taint {taint} to {name_of(node)}, which is Ready=Unknown"
            yield Task("not-tainted", DEADLINE_SECONDS, expected, "it does not have it")


def marking_pods(run: Run, node: Object) -> Iterator[Task]:
    """No Pod of an unreachable node is ready."""
    for pod in run.objects(PODS) if is_unreachable(run, node) else ():
        if pod["spec"]["nodeName"] == name_of(node) and (status := ready_status(pod)) not in ("False", "missing"):
            key = f"{pod['metadata']['namespace']}/{name_of(pod)}"
            expected = f"you mark Pod {key} on the unreachable {name_of(node)} Ready=False"
            yield Task("pod-still-ready", DEADLINE_SECONDS, expected, f"it shows Ready={status}")


def stopping_evictions(run: Run, node: Object) -> Iterator[Task]:
    """While no node is Ready, none has a `NoExecute` taint of the controller."""
    for taint in () if is_any_node_ready(run) else taints_of(node):
        if taint in HEALTH_TAINTS and taint.endswith(":NoExecute"):
            expected = f"you remove the taint {taint} from {name_of(node)}, because no node is Ready"
            yield Task("mass-eviction", DISRUPTION_SECONDS, expected, "it still has it")


TASKS: tuple[Tasks, ...] = (opening, marking, tainting, marking_pods, stopping_evictions)  # As the stages add them.


def workload(generate: Callable[[Random], Iterable[Change]], up_to: Tasks) -> Workload:
    """The workload of a stage whose text, with the earlier ones, asks for the `TASKS` up to this one."""
    return Workload(generate, partial(run_case, tasks=TASKS[: TASKS.index(up_to) + 1]), cluster=CLUSTER, shrink_runs=40)


async def run_case(run: Run, steps: Sequence[Change], tasks: Sequence[Tasks]) -> None:
    """Performs the steps, while the kubelets send heartbeats and the deadlines run."""
    deadlines = Deadlines(run, tasks)
    if tainting in tasks:
        run.rules.append(deadlines.eviction_continues)
    if stopping_evictions in tasks:
        run.rules.append(deadlines.no_eviction_starts)
    for step in (*steps, Settle()):
        if isinstance(step, Wait):
            await deadlines.wait(step.seconds)
        elif isinstance(step, Settle):
            await deadlines.wait_for_tasks()
            await deadlines.wait(ROUND_SECONDS)
            await deadlines.wait_for_tasks()
        elif not isinstance(step, Start):
            run.note(str(step))
        await step.apply(run)


class Deadlines:
    """Measures how long each task has been open."""

    def __init__(self, run: Run, tasks: Sequence[Tasks]) -> None:
        self._run = run
        self._tasks = tasks
        self._open_since: dict[str, float] = {}  # By what is expected.
        self._ready_at = 0.0  # The last time when a node was Ready,
        self._disrupted_at = -float("inf")  # and when none was.

    def no_eviction_starts(self, run: Run, write: Write) -> None:
        """The rule for the time when no node has been Ready for a while."""
        if run.now - self._ready_at > STALE_SECONDS and not is_any_node_ready(run):
            no_eviction_starts(run, write)

    def eviction_continues(self, run: Run, write: Write) -> None:
        """The rule that an unreachable node keeps its taints, because adding one again restarts the tolerations."""
        if write.resource != NODES or write.before is None or write.after is None:
            return
        if run.now - self._disrupted_at <= DEADLINE_SECONDS:
            return
        owed = [task.expected for task in tainting(run, write.before)]
        if is_unreachable(run, write.before) and any(task.expected not in owed for task in tainting(run, write.after)):
            removed = " and ".join(taints_only_in(write.before, write.after))
            raise RuleViolationError("not-evicted", f"You removed {removed} from {write.name}, which is Ready=Unknown.")

    async def wait(self, seconds: int) -> None:
        """Lets time pass."""
        for _ in range(seconds):
            await self._tick()

    async def wait_for_tasks(self) -> None:
        """Lets time pass until no task is open."""
        for _ in range(SETTLE_SECONDS_MAX):
            if not (tasks := await self._tick()):
                return
        rule, _, expected, actual = tasks[0]  # The controller keeps undoing its own writes.
        raise self._run.missed_deadline(SETTLE_SECONDS_MAX, rule, expected, actual)

    async def _tick(self) -> list[Task]:
        """Lets a second pass, and returns the open tasks. An overdue task breaks its rule."""
        run = self._run
        await run.wait(1)
        for kubelet in kubelets_of(run).values():
            await kubelet.tick(run)
        if not run.started:
            self._ready_at = run.now
            return []
        if is_any_node_ready(run):
            self._ready_at = run.now
        else:
            self._disrupted_at = run.now
        tasks = [task for node in run.objects(NODES) for tasks_of in self._tasks for task in tasks_of(run, node)]
        self._open_since = {task.expected: self._open_since.get(task.expected, run.now) for task in tasks}
        for task in tasks:
            self._check(task)
        return tasks

    def _check(self, task: Task) -> None:
        since = self._open_since[task.expected]
        if (
            task.rule == "not-tainted"
            and "NoExecute" in task.expected
            and since - self._disrupted_at < DETECTION_SECONDS
        ):
            task = task._replace(rule="eviction-not-resumed", seconds=DETECTION_SECONDS)
        if (conflict_at := self._run.state.get(CONFLICT_AT, -1)) >= since - 1:
            since = conflict_at
            task = task._replace(rule="conflict-not-retried")
        if self._run.grace_seconds:
            task = task._replace(rule="stuck-after-fault", seconds=task.seconds + self._run.grace_seconds)
        if self._run.now - since > task.seconds:
            raise self._run.missed_deadline(task.seconds, task.rule, task.expected, task.actual)


def is_unreachable(run: Run, node: Object) -> bool:
    """Whether a node is Ready=Unknown, and has not begun to recover."""
    return ready_status(node) == "Unknown" and not kubelets_of(run)[name_of(node)].is_running


def is_any_node_ready(run: Run) -> bool:
    """Whether the cluster is not in full disruption."""
    return any(ready_status(node) == "True" for node in run.objects(NODES))


def name_of(obj: Object) -> str:
    """An object's name."""
    return obj["metadata"]["name"]
