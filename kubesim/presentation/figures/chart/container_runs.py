"""Follows the memory of containers, from the curves that the runtime records and the statuses of their Pods.

The curve of a static Pod ends when its mirror Pod is deleted, until the runtime records another.
"""

from collections import deque
from collections.abc import Iterable, Iterator
from itertools import groupby, pairwise
from operator import itemgetter

import msgspec

from kubesim.api.quantity import value
from kubesim.api.services import kubelet_uid_of
from kubesim.api.stored import Object
from kubesim.presentation.figures.chart.history import MEBIBYTE, STEPS_MAX, value_at
from kubesim.presentation.figures.chart.views import Point
from kubesim.presentation.figures.cluster_state import ClusterState, node_of
from kubesim.presentation.picture.entries import short

ENDED_RUNS_MAX = 200  # Of all workloads.


class Run(msgspec.Struct):
    """One instance of a container. Amounts are in mebibytes, and the last points may be in the future."""

    pod: str
    letter: str
    workload: str
    node: str
    container: str
    attempt: int
    points: list[Point] = []
    slope: float = 0
    resources: list[tuple[float, float, float]] = []  # Since when it has which request and limit.
    end: float | None = None
    failure: str = ""
    was_running: bool = False

    def cut(self, seconds: float) -> None:
        """Drops the curve after a time."""
        past = [point for point in self.points if point[0] <= seconds] or self.points[:1]
        if len(past) > STEPS_MAX:  # Each request can add to the memory.
            past = [*past[:-1:2], past[-1]]
        self.points = [*past, (seconds, value_at(self.points, self.slope, seconds))]
        self.slope = 0

    def changes(self) -> Iterator[tuple[float, float, float]]:
        """Yields times, each with the change of the value and the change of its slope."""
        yield *self.points[0], 0
        for (begin, first), (end, second) in pairwise(self.points):
            if end == begin:
                yield begin, second - first, 0
            elif slope := (second - first) / (end - begin):
                yield begin, 0, slope
                yield end, 0, -slope
        seconds, used = self.points[-1]
        yield seconds, 0 if self.end is None else -used, self.slope


def sum_of(runs: Iterable[Run], start: Point) -> tuple[list[Point], float]:
    """Returns the points and the final slope of the memory of all runs, on top of a constant amount."""
    changes = sorted(change for run in runs for change in run.changes())
    since, total = start
    slope = 0.0
    points = [start]
    for seconds, group in groupby(changes, itemgetter(0)):
        total += slope * (seconds - since)
        since = seconds
        points.append((seconds, total))
        for _, jump, bend in group:
            total += jump
            slope += bend
        points.append((seconds, total))
    return rounded(points), round(slope, 6)


def rounded(points: Iterable[Point]) -> list[Point]:
    """Returns points with few digits and without repetitions."""
    return [point for point, _ in groupby((round(seconds, 3), round(used, 1)) for seconds, used in points)]


class ContainerRuns:
    """All running containers, and those that have ended most recently."""

    def __init__(self, cluster: ClusterState) -> None:
        self._cluster = cluster
        self._pods: dict[str, str] = {}  # The keys of the existing Pods, by UID.
        self._running: dict[str, dict[str, Run]] = {}  # By Pod and container.
        self._ended: deque[Run] = deque(maxlen=ENDED_RUNS_MAX)

    def all(self) -> list[Run]:
        """Returns the runs in the order of their start."""
        running = (run for runs in self._running.values() for run in runs.values())
        return sorted([*self._ended, *running], key=lambda run: run.points[0][0])

    def has_changes(self, workload: str) -> bool:
        """Whether the memory of a current or recent container of a workload changes, or has made it fail."""
        runs = (run for run in self.all() if run.workload == workload)
        return any(run.failure or run.slope or len({used for _, used in run.points}) > 1 for run in runs)

    def on_curve(self, fields: Object) -> None:
        """Processes the record of a container's memory from now on."""
        cluster = self._cluster
        key = self._pods.get(fields["pod_uid"], "")
        if (pod := cluster.get(key)) is None:
            return
        name = fields["container"]
        run = self._running.setdefault(key, {}).get(name)
        if run and run.attempt == fields["attempt"]:
            run.cut(cluster.now)
        else:
            if run:
                self._end(run)
            identity = (key, cluster.letter_of(key), cluster.workload_of(key), node_of(pod))
            run = self._running[key][name] = Run(*identity, name, fields["attempt"])
        limit = fields["limit"] / MEBIBYTE
        resources = (_request_of(pod, name), limit)
        if not run.resources or run.resources[-1][1:] != resources:
            run.resources = [*run.resources[-STEPS_MAX:], (cluster.now, *resources)]
        run.points += [(cluster.now + age, used / MEBIBYTE) for age, used in fields["points"]]
        run.slope = fields["leak"] / MEBIBYTE
        if limit:
            _stop_at_limit(run, limit, cluster.now)

    def on_pod(self, key: str, pod: Object, *, is_deleted: bool) -> None:
        """Ends the runs that a Pod's status no longer shows as running."""
        uid = kubelet_uid_of(pod)
        self._pods[uid] = key
        for run in list(self._running.get(key, {}).values()):
            if is_deleted or _has_ended(run, pod):
                run.failure = _failure_of(run, pod)
                self._end(run)
            elif run.workload == key:  # A controller may have adopted the Pod.
                run.workload = self._cluster.workload_of(key)
        if is_deleted:
            del self._pods[uid]
            self._running.pop(key, None)

    def on_power_off(self, host: str) -> None:
        """Ends the runs on a node."""
        for run in self.all():
            if run.end is None and short(run.node) == host:
                self._end(run)

    def _end(self, run: Run) -> None:
        run.end = self._cluster.now
        run.cut(run.end)
        self._ended.append(self._running[run.pod].pop(run.container))


def _stop_at_limit(run: Run, limit: float, now: float) -> None:
    """Ends the growth of a curve where it reaches the limit."""
    for index, (seconds, used) in enumerate(run.points):
        if seconds >= now and used > limit:
            since, before = run.points[max(0, index - 1)]
            share = (limit - before) / (used - before) if before < limit else 0
            run.points[index:] = [(since + share * (seconds - since), limit)]
            run.slope = 0
            return
    if run.slope > 0:
        seconds, used = run.points[-1]
        run.points.append((seconds + (limit - used) / run.slope, limit))
        run.slope = 0


def _request_of(pod: Object, name: str) -> float:
    containers = (*(pod["spec"].get("initContainers") or ()), *pod["spec"]["containers"])
    resources = next((each.get("resources") for each in containers if each["name"] == name), None) or {}
    return value((resources.get("requests") or {}).get("memory", 0)) / MEBIBYTE


def _status_of(run: Run, pod: Object) -> Object:
    status = pod.get("status") or {}
    fields = ("initContainerStatuses", "containerStatuses", "ephemeralContainerStatuses")
    statuses = (each for field in fields for each in status.get(field) or ())
    return next((each for each in statuses if each["name"] == run.container), {})


def _has_ended(run: Run, pod: Object) -> bool:
    status = _status_of(run, pod)
    attempt = status.get("restartCount", 0)
    state = status.get("state") or {}
    if attempt == run.attempt and "running" in state:
        run.was_running = True
        return bool(pod["status"].get("phase") == "Failed")
    return run.was_running or attempt > run.attempt or (attempt == run.attempt and "terminated" in state)


def _failure_of(run: Run, pod: Object) -> str:
    if (pod.get("status") or {}).get("reason") == "Evicted":
        return "evicted"
    status = _status_of(run, pod)
    state = status.get("state") or {}
    if "waiting" in state or status.get("restartCount", 0) > run.attempt:
        state = status.get("lastState") or {}
    return "OOMKilled" if (state.get("terminated") or {}).get("reason") == "OOMKilled" else ""
