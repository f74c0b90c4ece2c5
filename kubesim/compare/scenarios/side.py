"""One run of a comparison, with all that the verdict reads from its recording."""

import math
from bisect import bisect_right
from collections import Counter
from collections.abc import Sequence
from functools import cached_property
from typing import NamedTuple

from kubesim.api.conditions import is_ready
from kubesim.api.meta import field
from kubesim.api.services import SERVICE_NAME, is_endpoint_ready
from kubesim.api.stored import Object, Stored
from kubesim.api.wire import ADDED
from kubesim.compare.scenarios.container_waits import container_waits
from kubesim.compare.scenarios.observing import (
    end_of,
    observe_expectations,
    outputs_of_steps,
    states_before_steps,
    worlds,
)
from kubesim.compare.scenarios.series import Series
from kubesim.history.compare.findings import NOTHING
from kubesim.history.compare.pair import step_actions
from kubesim.history.compare.recorded_run import RecordedRun
from kubesim.history.compare.settled_state import settled_state
from kubesim.history.recording.requests import recorded_requests
from kubesim.history.user_objects import objects_of, stable_name_of
from kubesim.scenario.loading.outline import Outline

READING_COMMANDS = ("get ", "describe ", "logs ", "top ", "events", "wait ", "rollout status ", "rollout history ")
FactName = tuple[str, str]  # A key of `State`.


class NodeFailure(NamedTuple):
    """A node that has stopped being Ready, in seconds from the start of the run."""

    node: str
    last_heartbeat: float
    marked: float
    recovered: float  # Infinite if it never is Ready again.
    tainted: float  # When it got a NoExecute taint. Infinite if it has none before it recovers.


class Side:
    """`name` is that of its cluster. The run must have its rows."""

    def __init__(self, name: str, run: RecordedRun, outline: Outline, slack_seconds: float) -> None:
        self.name = name
        self.run = run
        self.end = end_of(run.rows)
        self.expectations = observe_expectations(run.rows, outline, None if run.is_simulated else slack_seconds)
        self.states = states_before_steps(run.rows)
        self.outputs = outputs_of_steps(run.rows)
        self.requests = recorded_requests(run.rows)
        self.waits = container_waits(run.rows)
        self.node_failures = [_node_failure(row, run.rows) for row in run.rows if "lease_last" in row]
        self.actions = [number for number, (_, step) in enumerate(run.steps) if _may_change_cluster(step)]

    def step_at(self, seconds: float) -> int:
        """The number of the step that was the last to start by then; -1 before the first."""
        return bisect_right([start for start, _ in self.run.steps], seconds) - 1

    def action_of(self, step: int) -> int:
        """The last step up to this one that acts on the cluster; -1 if there is none."""
        return max((number for number in self.actions if number <= step), default=-1)

    def start_of(self, step: int) -> float:
        """When a step started. The run's start and end count as the steps before the first and after the last."""
        if step >= len(self.run.steps):
            return self.end
        return self.run.steps[step][0] if step >= 0 else 0

    def loops(self, series: Series[bool] | Series[str | None], seconds: float) -> bool:
        """Whether a value of this run keeps changing at that time."""
        return series.loops_at(seconds, [self.start_of(step) for step in self.actions])

    @cached_property
    def facts(self) -> dict[FactName, Series[str | None]]:
        """The values of each fact of the state. Only a comparison with different states needs them."""
        found: dict[FactName, Series[str | None]] = {}
        for seconds, world, _ in worlds([row for row in self.run.rows if row.get("kind") != "Event"], set()):
            state = settled_state(world)
            found |= {fact: Series(None) for fact in state if fact not in found}
            for fact, series in found.items():
                series.add(seconds, state.get(fact))
        return found

    @cached_property
    def lacks_endpoints(self) -> Series[bool]:
        """Whether a Service has no ready endpoint."""
        series = Series(False)
        slices = [row for row in self.run.rows if row.get("kind") == "EndpointSlice" and "verb" in row]
        for seconds, world, _ in worlds(slices, set()):
            has_ready: dict[tuple[str, str], bool] = {}
            for stored in objects_of(world, "EndpointSlice"):
                service = stored.namespace, stored.metadata.labels.get(SERVICE_NAME, "")
                endpoints = stored.object.get("endpoints") or ()
                has_ready[service] = has_ready.get(service, False) or any(map(is_endpoint_ready, endpoints))
            series.add(seconds, not all(has_ready.values()))
        return series

    def looping_objects(self, seconds: float) -> set[str]:
        """The objects whose state keeps changing at that time."""
        return {name for (name, _), series in self.facts.items() if self.loops(series, seconds)}

    @cached_property
    def created_pods(self) -> Counter[str]:
        """How many Pods each workload has created."""
        rows = (row for row in self.run.rows if row.get("kind") == "Pod" and row.get("verb") == ADDED)
        return Counter(
            stable_name_of(Stored(0, row["object"])) for row in rows if not row["namespace"].startswith("kube-")
        )


def share_shortest_silences(runs: Sequence[Side]) -> None:
    """Gives each node failure the shortest time since the heartbeat that any of these runs of one cluster has.

    The rest is the wait for the node controller's next check. The tolerance covers it, and seeds must not add more.
    """
    for number, failures in enumerate(zip(*(run.node_failures for run in runs), strict=False)):
        silence = min(each.marked - each.last_heartbeat for each in failures)
        for run, failure in zip(runs, failures, strict=True):
            run.node_failures[number] = failure._replace(last_heartbeat=failure.marked - silence)


def _node_failure(row: Object, rows: Sequence[Object]) -> NodeFailure:
    node = row["lease_last"]["node"]
    changes = [each for each in rows if each.get("kind") == "Node" and each["name"] == node and each["t"] >= row["t"]]
    recovered = next((each["t"] for each in changes if each["t"] > row["t"] and is_ready(each["object"])), math.inf)
    tainted = next((each["t"] for each in changes if each["t"] < recovered and _evicts(each["object"])), math.inf)
    return NodeFailure(node, float(row["lease_last"]["renewed_t"]), row["t"], recovered, tainted)


def _evicts(node: Object) -> bool:
    return any(taint.get("effect") == "NoExecute" for taint in field(node, "spec.taints") or ())


def _may_change_cluster(step: Object) -> bool:
    commands = [line for line in step.get("kubectl") or () if not str(line).startswith(READING_COMMANDS)]
    return bool(commands) or step_actions({key: value for key, value in step.items() if key != "kubectl"}) != NOTHING
