"""Drafts a scenario from a recording: the initial objects and the users' actions become steps.

A recording does not say who made a change, so changes to objects without an owner are attributed to a user: a new
object, a changed spec, a deletion or a cordon. A node that stops sending heartbeats is assumed to have crashed. Review
the draft before you run it.
"""

from itertools import count
from pathlib import Path

import msgspec

from kubesim.api.conditions import condition
from kubesim.api.manifest import short_manifest_of
from kubesim.api.meta import controller_of
from kubesim.api.stored import Object, Stored
from kubesim.compare.real_cluster.fitting import simulated_name
from kubesim.compare.real_cluster.node_repair import node_before
from kubesim.history.recording import Change
from kubesim.history.recording.moments import Heartbeat, Write, recorded
from kubesim.history.scenario_writer import (
    MADE_ANEW,
    READY,
    ScenarioWriter,
    UserAction,
    files_of,
    is_leaving,
    node_spec,
    only_replicas,
    scenario_named,
    write_files,
)

TOGETHER_SECONDS = 2.0  # Actions within this interval form one step.
AFTERWARDS_SECONDS = 60
KUBELET_LABEL_PREFIXES = ("kubernetes.io/", "beta.kubernetes.io/")

ROOTS = (
    "Deployment", "StatefulSet", "DaemonSet", "ReplicaSet", "ReplicationController", "Job", "CronJob", "Pod",
    "Service", "ConfigMap", "PersistentVolumeClaim", "LimitRange", "ResourceQuota", "PodDisruptionBudget",
    "HorizontalPodAutoscaler",
)  # fmt: skip


class Draft(msgspec.Struct, frozen=True):
    """A scenario, its manifests by path, and the recording with a line for each step."""

    scenario: Object
    manifests: dict[str, list[Object]]
    lines: list[Object]

    def write(self, folder: Path) -> Path:
        """Writes scenario.yaml and manifests/, and returns the path of the scenario."""
        return write_files(files_of(self.scenario, self.manifests), folder)


def draft(name: str, lines: list[Object]) -> Draft:
    """The draft from all lines of a recording."""
    reader = ActionDetector(lines)
    numbers = count(1)
    writer = reader.writer

    def named(_: int, obj: Object) -> str:
        return f"manifests/{next(numbers):02d}-{obj['kind'].lower()}-{obj['metadata']['name']}"

    steps = list(writer.steps(TOGETHER_SECONDS, "manifests/initial", named))
    steps = steps or [(0.0, {"at": "0s", "say": "The recording contains no objects and no actions."})]
    until = writer.at(int(next((line["t"] for line in lines if line.get("end")), 0)) + AFTERWARDS_SECONDS)
    spec: Object = {
        "title": f"What happened in {name}",
        "replayable": not any(deed.other for deed in writer.deeds),
        "seed": 1,
        "cluster": {"nodes": list(reader.nodes.values()) or 1},
        "until": until,
        "steps": [step for _, step in steps],
    }
    ready = [each for (kind, _), each in reader.roots.items() if (each.object.get("status") or {}).get(READY.get(kind))]
    if ready:
        spec["expect"] = [writer.expectation(each) | {"from": writer.at(steps[-1][0]), "by": until} for each in ready]
    return Draft(scenario_named(name, spec, "record"), writer.manifests, with_steps(lines, steps))


class ActionDetector:
    """Infers which changes in a recording were made by a user, and passes them to a writer."""

    def __init__(self, lines: list[Object]) -> None:
        self.writer = ScenarioWriter(keeps_namespaces=False)
        self.nodes: dict[str, Object] = {}
        self.roots: dict[tuple[str, str], Stored] = {}  # The last state of every object without owner.
        self._renewed: dict[str, float] = {}
        for moment in recorded(lines):
            if isinstance(moment, Heartbeat) and not moment.goes_on:
                self._renewed[moment.node] = moment.time_ns / 1e9
            elif isinstance(moment, Write) and moment.change.kind == "Node":
                self._node(moment.time_ns / 1e9, moment.change)
            elif isinstance(moment, Write) and is_root(moment.change.object):
                self._root(moment.time_ns / 1e9, moment.change)

    def _root(self, seconds: float, change: Change) -> None:
        old = change.old
        key = (change.kind, change.new.name)
        self.roots[key] = change.new
        if change.verb == "DELETED":
            del self.roots[key]
        if old is None or not (is_leaving(old.object) or self._is_autoscaled(key, old.object, change.object)):
            self.writer.change(seconds, change)

    def _is_autoscaled(self, key: tuple[str, str], old: Object, new: Object) -> bool:
        scalers = (each.object for (kind, _), each in self.roots.items() if kind == "HorizontalPodAutoscaler")
        targets = (scaler["spec"]["scaleTargetRef"] for scaler in scalers)
        is_scaled = only_replicas(short_manifest_of(old), short_manifest_of(new))
        return is_scaled and any((target["kind"], target["name"]) == key for target in targets)

    def _node(self, seconds: float, change: Change) -> None:
        name = change.new.name
        self.nodes.setdefault(name, drafted_node(change.new))
        if change.old is None or change.verb == "DELETED":
            return
        self.writer.change(seconds, change)
        before, after = (condition(state, "Ready").get("status") for state in (change.old.object, change.object))
        if before != "Unknown" and after == "Unknown":
            self.writer.deeds.append(UserAction(self._renewed.pop(name, seconds), other={"fault": {"crash": name}}))
        elif before == "Unknown" and after != "Unknown":  # A starting kubelet can report Ready=False first.
            self.writer.deeds.append(UserAction(seconds, other={"fault": {"restart": name}}))


def drafted_node(node: Stored) -> Object:
    """A node of the scenario, with the labels and taints that decide which Pods run on it."""
    before = node_before(node.object)
    fields = {
        "name": simulated_name(node.name),
        "labels": {key: label for key, label in before.labels.items() if not key.startswith(KUBELET_LABEL_PREFIXES)},
        "taints": [{key: taint.get(key, "") for key in ("key", "value", "effect")} for taint in before.taints],
    }
    return node_spec(node.object) | {key: value for key, value in fields.items() if value}


def with_steps(lines: list[Object], steps: list[tuple[float, Object]]) -> list[Object]:
    """Inserts the start of each step into the recording."""
    marks = [{"t": time, "step": step, "n": number} for number, (time, step) in enumerate(steps)]
    first = [line for line in lines if "meta" in line or line.get("initial")]
    rest = [line for line in lines if not ("meta" in line or line.get("initial"))]
    order = sorted([*((mark["t"], 0, mark) for mark in marks), *((line["t"], 1, line) for line in rest)],
                   key=lambda entry: entry[:2])  # fmt: skip
    return [*first, *(line for _, _, line in order)]


def is_root(obj: Object) -> bool:
    """Whether an object was created by a user and not by a controller."""
    kind = obj["kind"]
    name = obj["metadata"]["name"]
    return kind in ROOTS and (kind, name) not in MADE_ANEW and controller_of(obj) is None
