"""The panels `memory` and `replicas` of the whole-cluster figure: a workload's values over time."""

from __future__ import annotations

from collections import deque
from collections.abc import Sequence

import msgspec

from kubesim.api.quantity import value
from kubesim.api.stored import Object
from kubesim.api.wire import DELETED
from kubesim.history.moment_order import Moment
from kubesim.history.recording.moments import Write
from kubesim.presentation.figures.cluster_state import ClusterState, View, key_of, node_of
from kubesim.presentation.picture.entries import short
from kubesim.runtime.cri import CONTAINER_MEMORY
from kubesim.sim import DecisionRecord, Record

MEBIBYTE = 1 << 20
RUNS_MAX = 60  # Of all workloads.
CHANGES_MAX = 200
FAR_SECONDS = 86_400  # A line is given this far ahead, and the page cuts it at the present.

Point = tuple[float, float]


class Line(View, frozen=True):
    """A line through points of time and value, until the present or its `end`."""

    points: Sequence[Point]
    colour: int
    label: str = ""
    end: float | None = None
    is_dashed: bool = False


class Chart(View, frozen=True):
    """Lines from 0 to `top`, where a limit may be drawn."""

    title: str
    lines: list[Line]
    top: float
    top_label: str
    is_limit: bool = False


class Run(msgspec.Struct):
    """One instance of a container."""

    pod: str
    workload: str
    container: str
    attempt: int
    points: list[Point]
    limit: float
    capacity: float  # Of its node.
    end: float | None = None
    was_running: bool = False


class MemoryHistory:
    """Follows the memory of containers, from the curve that the runtime records at their start."""

    def __init__(self, cluster: ClusterState) -> None:
        self._cluster = cluster
        self._runs: deque[Run] = deque(maxlen=RUNS_MAX)
        self._pods: dict[str, str] = {}  # The keys of the existing Pods, by UID.

    def observe(self, moment: Moment) -> None:
        """Processes the next moment."""
        source = moment.source
        if isinstance(source, Record) and source.event == CONTAINER_MEMORY:
            self._start(source.fields, moment.seconds)
        elif isinstance(source, Write) and source.change.kind == "Pod":
            pod = source.change.object
            key = key_of(source)
            self._pods[pod["metadata"].get("uid", "")] = key
            if source.change.verb == DELETED:
                del self._pods[pod["metadata"].get("uid", "")]
            for run in self._runs:
                if run.pod == key and run.end is None and (source.change.verb == DELETED or _has_ended(run, pod)):
                    run.end = moment.seconds

    def _start(self, fields: Object, now: float) -> None:
        key = self._pods.get(fields["pod_uid"], "")
        if (pod := self._cluster.get(key)) is None:
            return
        points = [(now + age, used / MEBIBYTE) for age, used in fields["points"]]
        points.append((points[-1][0] + FAR_SECONDS, points[-1][1] + fields["leak"] * FAR_SECONDS / MEBIBYTE))
        node = (self._cluster.get(node_of(pod)) or {}).get("status") or {}
        capacity = value((node.get("capacity") or {}).get("memory", 0)) / MEBIBYTE
        workload = self._cluster.workload_of(key)
        limit = fields["limit"] / MEBIBYTE
        self._runs.append(Run(key, workload, fields["container"], fields["attempt"], points, limit, capacity))

    def chart(self, workload: str) -> Chart:
        """Returns the memory of a workload's containers, below their limit or else the capacity of their node."""
        runs = [run for run in self._runs if run.workload == workload]
        lines = [Line(run.points, self._cluster.colour_of(run.pod), end=run.end) for run in runs]
        limit = max((run.limit for run in runs), default=0)
        top = limit or max((run.capacity for run in runs), default=0)
        label = f"{'limit' if limit else 'node'}: {top:.0f}Mi" if top else ""
        return Chart(f"Memory of {short(workload)}", lines, top, label, is_limit=bool(top))


def _has_ended(run: Run, pod: Object) -> bool:
    status = pod.get("status") or {}
    statuses = (*(status.get("initContainerStatuses") or ()), *(status.get("containerStatuses") or ()))
    own: Object = next((each for each in statuses if each["name"] == run.container), {})
    attempt = own.get("restartCount", 0)
    state = own.get("state") or {}
    if attempt == run.attempt and "running" in state:
        run.was_running = True
        return status.get("phase") == "Failed"
    return run.was_running or attempt > run.attempt or (attempt == run.attempt and "terminated" in state)


class ReplicaHistory:
    """Follows what the metrics of a HorizontalPodAutoscaler call for, and the replicas that it sets."""

    def __init__(self) -> None:
        self._changes: deque[tuple[str, float, int, int]] = deque(maxlen=CHANGES_MAX)

    def observe(self, moment: Moment) -> None:
        """Processes the next moment."""
        record = moment.source
        if isinstance(record, DecisionRecord) and record.rule.topic == "hpa" and "recommended" in record.values:
            values = record.values
            self._changes.append((record.subject, moment.seconds, values["recommended"], values["replicas"]))

    def chart(self, workload: str, colour: int) -> Chart:
        """Returns both numbers of a workload as step lines."""
        changes = [each for each in self._changes if each[0] == workload]
        needed = _steps([(seconds, count) for _, seconds, count, _ in changes])
        actual = _steps([(seconds, count) for _, seconds, _, count in changes])
        lines = [Line(actual, colour, "replicas"), Line(needed, 0, "needed", is_dashed=True)] if changes else []
        top = max((count for _, count in (*needed, *actual)), default=0)
        return Chart(f"Replicas of {short(workload)}", lines, top, f"{top:g}" if top else "")


def _steps(changes: Sequence[Point]) -> list[Point]:
    points = list(changes[:1])
    for seconds, count in changes:
        if count != points[-1][1]:
            points += [(seconds, points[-1][1]), (seconds, count)]
    return [*points, (points[-1][0] + FAR_SECONDS, points[-1][1])] if points else []
