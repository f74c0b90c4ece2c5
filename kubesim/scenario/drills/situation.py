"""What the levels share: a cluster that keeps its decisions, Pods that are named by letters, and their rows."""

import json
from collections.abc import Callable, Coroutine, Mapping, Sequence
from random import Random
from typing import Any, Self

from kubesim.api.resources import PODS, Resource
from kubesim.api.stored import Object
from kubesim.cluster import SimCluster
from kubesim.cluster.readiness import is_ready
from kubesim.phrases import join_names
from kubesim.presentation.turns.rows import Cell, Chips, PodState, PodSymbol, Row, Words
from kubesim.presentation.turns.turn import Turn
from kubesim.sim.decision_log import DecisionRecord
from kubesim.sim.trace import Record

LevelFunction = Callable[[Random, int], Coroutine[Any, Any, Turn]]
"""Gets a seeded generator for the situation, and the cluster's seed. Raises UnfairError for an unsuitable seed."""

LETTERS = "ABCDE"
SELECTOR = {"app": "web", "env": "prod"}
PROBE = {"httpGet": {"path": "/", "port": 80}, "periodSeconds": 1, "failureThreshold": 1}
STATES: Mapping[str, Mapping[str, Any]] = {  # The arguments of `pod_manifest` that lead to each state.
    "ready": {},
    "unscheduled": {"node": "", "container": {"resources": {"requests": {"cpu": "64"}}}},
    "no image": {"container": {"image": "nginx:1.999"}},
    "crashing": {"behavior": {"runsFor": "1s", "exitCode": 1}},
    "unready": {"behavior": {"readyAfter": "100h"}, "container": {"readinessProbe": PROBE | {"periodSeconds": 3600}}},
    "lost": {"node": "node-3"},  # The level powers that node off.
    "terminating": {"behavior": {"ignoresSigterm": True}, "terminationGracePeriodSeconds": 600},  # It deletes the Pod.
    "evicted": {"behavior": {"disk": "200Mi"}, "container": {"resources": {"limits": {"ephemeral-storage": "100Mi"}}}},
}
SYMBOLS: Mapping[str, PodState] = {
    "Terminating": "terminating",
    "Pending": "open",
    "ImagePullBackOff": "open",
    "CrashLoopBackOff": "starting",
}
CRASHING_NOTE = "Running; its container keeps restarting"


class Situation(SimCluster):
    """A cluster that keeps its decisions in `log`."""

    log: list[DecisionRecord]

    async def __aenter__(self) -> Self:
        await super().__aenter__()
        self.log = []
        self.sim.decisions.subscribe(self.log.append)
        return self

    def decided(self, subject: str, *rules: str) -> list[DecisionRecord]:
        """The decisions about a subject whose rule has one of these prefixes, oldest first."""
        return [each for each in self.log if each.subject == subject and each.rule.id.startswith(rules)]

    def follow(self, event: str, *details: str) -> list[Record]:
        """A list that receives the later records of a trace detail."""
        records: list[Record] = []
        self.sim.trace.enable_details([event, *details])
        self.sim.trace.subscribe(lambda record: records.append(record) if record.event == event else None)
        return records

    def existing(self, resource: Resource, key: str) -> Object:
        """An object that must exist."""
        stored = self.get(resource, key)
        assert stored is not None, key
        return stored.object

    async def pod_status(self, letter: str, namespace: str = "default") -> tuple[str, PodState]:
        """The column STATUS of kubectl with the condition Ready, and the state of the Pod's symbol."""
        status = (await self.kubectl(f"get pod {pod_name(letter)} -n {namespace} --no-headers")).split()[2]
        pod = self.existing(PODS, f"{namespace}/{pod_name(letter)}")
        if status == "Running":
            return ("Running, ready", "ready") if is_ready(pod) else ("Running, not ready", "starting")
        if pod["status"].get("reason") == "Evicted":
            return "Failed (Evicted)", "stopped"
        return status, SYMBOLS.get(status, "stopped")


def pod_name(letter: str) -> str:
    """The name of the Pod with a letter."""
    return f"pod-{letter.lower()}"


def pod_subject(letter: str) -> str:
    """The subject of the decisions about a Pod."""
    return f"Pod default/{pod_name(letter)}"


def pod_manifest(
    letter: str,
    node: str = "",
    labels: Mapping[str, str] | None = None,
    *,
    behavior: Object | None = None,
    container: Object | None = None,
    namespace: str = "default",
    **spec: Any,
) -> Object:
    """A Pod with one container."""
    metadata: Object = {"name": pod_name(letter), "namespace": namespace, "labels": dict(labels or {"app": "web"})}
    if behavior:
        metadata["annotations"] = {"kubesim.dev/behavior": json.dumps(behavior)}
    containers = [{"name": "app", "image": "nginx", **(container or {})}]
    spec = {"containers": containers, **({"nodeName": node} if node else {}), **spec}
    return {"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": spec}


def pod_in_state(letter: str, state: str, **fields: Any) -> Object:
    """A Pod that reaches one of `STATES`, by default on node-1."""
    return pod_manifest(letter, **{"node": "node-1", **fields, **STATES[state]})


def some_labels(rng: Random, *, matches: bool) -> dict[str, str]:
    """Labels that match `SELECTOR`, or that miss it by one label."""
    if matches:
        return SELECTOR | rng.choice([{}, {"version": "2"}, {"team": "blue"}])
    return rng.choice([{"app": "web"}, SELECTOR | {"env": "test"}, SELECTOR | {"app": "debug"}])


def missing_labels(labels: Mapping[str, str]) -> str:
    """The labels of `SELECTOR` that a Pod lacks, for a sentence."""
    return join_names(f"{key}={value}" for key, value in SELECTOR.items() if labels.get(key) != value)


def pod_row(letter: str, state: PodState, cells: Sequence[Cell], *notes: str, says: str = "") -> Row:
    """A Pod's row, whose key is its letter. Empty notes are left out."""
    return Row(letter, f"Pod {letter}", cells, tuple(filter(None, notes)), PodSymbol(letter, state), says)


def words(*lines: str) -> Words:
    """A cell with those lines that are not empty."""
    return Words(tuple(filter(None, lines)))


def label_chips(labels: Mapping[str, str], caption: str = "") -> Chips:
    """A cell with labels or a selector."""
    return Chips([f"{key}={value}" for key, value in labels.items()], caption)
