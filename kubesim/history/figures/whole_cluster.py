"""The figure of the whole cluster: the control plane's components, the workloads, and the nodes with their Pods."""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from typing import Any

from msgspec.structs import replace
from typing_extensions import override

from kubesim.history.figures.cluster_state import WORKLOAD_KINDS, ClusterState, PodView, View, kind_of, node_of
from kubesim.history.figures.figure import Figure, Focus, Message, Places
from kubesim.history.figures.node_views import (
    POWERED_OFF,
    RUNNING,
    NodeSelection,
    PodPlaces,
    describe_pods,
    machine_state,
    status_of,
    taint_of,
)
from kubesim.history.figures.write_labels import label_of
from kubesim.history.moment_order import Moment
from kubesim.history.picture.actors import APISERVER, CLIENTS, CONTROLLER_MANAGER, ETCD, SCHEDULER, component_of
from kubesim.history.picture.entries import counts, owner_of, short
from kubesim.history.recording.moments import Write
from kubesim.sim import Record

NODES_MAX = 4
PODS_MAX = 9  # On each node.
UNSCHEDULED_MAX = 3
OBJECTS_MAX = 3
COMPONENTS = (CLIENTS, SCHEDULER, CONTROLLER_MANAGER, APISERVER, ETCD)
REQUEST = "api_request"


class NodeCard(View, frozen=True):
    """A node with its Pods."""

    key: str
    name: str
    status: str
    machine: str
    remark: str  # `cordoned`, or its taint.
    pods: list[PodView | None]
    hidden_pods: int
    problem: str  # The most frequent problem of its Pods: `B, C: CrashLoopBackOff`.


class ObjectCard(View, frozen=True):
    """A workload, or another object that a stop is about."""

    key: str
    kind: str
    name: str
    summary: str  # `2 of 3 ready`.
    is_short: bool
    colour: int = 0  # That of its newest Pod.


class Call(Message, frozen=True):
    """A request or its error. The page removes its arrow soon after the time at which it was sent."""

    sent: float = 0.0
    by: str = ""


class WholeCluster(View, frozen=True):
    """The state of the figure."""

    stopped: list[str]  # Components.
    objects: list[ObjectCard | None]
    hidden_workloads: int
    unscheduled: list[PodView | None]
    unscheduled_count: int
    nodes: list[NodeCard]
    other_nodes: list[str]


class ClusterFigure(Figure):
    """The default figure, for everything that has no figure of its own."""

    name = "cluster"
    events = (REQUEST,)
    marks = (*COMPONENTS, "unscheduled")

    def __init__(self, cluster: ClusterState) -> None:
        super().__init__(cluster)
        self._selection = NodeSelection(cluster, NODES_MAX)
        self._pods = PodPlaces(PODS_MAX)
        self._unscheduled = PodPlaces(UNSCHEDULED_MAX)
        self._objects = Places(OBJECTS_MAX)

    @override
    def messages(self, moment: Moment, focus: Focus) -> Sequence[Message]:
        source = moment.source
        if isinstance(source, Record) and source.event == REQUEST and source.fields.get("refused_at"):
            if source.fields["verb"] == "get" or source.fields["code"] in (404, 409):
                return ()  # Clients expect these, and continue.
            label = f"{source.fields['code']} {source.fields.get('reason', '')}".strip()
            return self._routed(Call("", "error", label, sent=moment.seconds, by=source.fields.get("by", "")))
        if isinstance(source, Write) and (label := label_of(source, self.cluster)):
            return self._routed(Call("", "request", label, sent=moment.seconds, by=source.origin.by))
        return ()

    def _routed(self, message: Call) -> Sequence[Message]:
        component, _, node = component_of(message.by).partition("/")
        if node:
            return (replace(message, route="node", target=f"Node {node}"),)
        return (replace(message, route=component),) if component in COMPONENTS[:3] else ()

    @override
    def state(self, focus: Focus) -> WholeCluster:
        cluster = self.cluster
        by_node: dict[str, list[PodView]] = {}
        for key, pod in cluster.all("Pod").items():
            by_node.setdefault(node_of(pod), []).append(cluster.pod_view(key))
        shown, others = self._selection.choose(focus.objects)
        workloads = [key for kind in WORKLOAD_KINDS for key, each in cluster.all(kind).items() if not owner_of(each)]
        named = [key for key in self._subjects(focus) if kind_of(key) not in ("Pod", "Node") and cluster.get(key)]
        objects = self._objects.assign(list(dict.fromkeys([*workloads, *named])), named)
        return WholeCluster(
            [name for name in COMPONENTS if cluster.stopped & {name, "control-plane"} and name != CLIENTS],
            [self._object_card(key) if key else None for key in objects],
            len(set(workloads).difference(objects)),
            self._unscheduled.assign("", by_node.get("", []), focus.objects),
            len(by_node.get("", [])),
            [self._node_card(key, by_node.get(key, []), focus) for key in shown],
            others,
        )

    def _subjects(self, focus: Focus) -> list[str]:
        """Returns a stop's objects. The figure shows a ReplicaSet or the Job of a CronJob as its owner."""
        owned = ("ReplicaSet", "Job")
        return [self.cluster.workload_of(key) if kind_of(key) in owned else key for key in focus.objects]

    def _object_card(self, key: str) -> ObjectCard:
        kind = kind_of(key)
        if kind not in WORKLOAD_KINDS:
            return ObjectCard(key, kind, short(key), "", False)
        done, desired = counts(kind, self.cluster.get(key) or {})
        if kind == "CronJob":
            return ObjectCard(key, kind, short(key), f"{done} active", False)
        pods = [self.cluster.pod_view(each) for each in self.cluster.pods_of(key)]
        if kind != "Job":  # The status lags behind the Pods that are drawn beside it.
            done = sum(pod.state == "ready" for pod in pods)
        summary = f"{done} of {desired} {'completed' if kind == 'Job' else 'ready'}"
        return ObjectCard(key, kind, short(key), summary, done < desired, pods[-1].colour if pods else 0)

    def _node_card(self, key: str, pods: list[PodView], focus: Focus) -> NodeCard:
        evicting = taint_of(self.cluster, key, "NoExecute")
        taint = evicting or taint_of(self.cluster, key, "NoSchedule")
        remark = f"taint: {taint}" if taint not in ("", "unschedulable") else ""  # That taint lags behind the field.
        if not evicting and ((self.cluster.get(key) or {}).get("spec") or {}).get("unschedulable"):
            remark = "cordoned"
        places = self._pods.assign(key, pods, focus.objects)
        problems = Counter(pod.caption for pod in pods if pod.state == "stopped")
        problem = ""
        for caption, _ in problems.most_common(1):
            letters = [pod.letter for pod in pods if pod.caption == caption]
            problem = f"{', '.join(letters) if len(letters) <= 2 else f'{len(letters)} Pods'}: {caption}"
        hidden = len(pods) - sum(map(bool, places))
        machine = machine_state(self.cluster, key)
        return NodeCard(key, short(key), status_of(self.cluster, key), machine, remark, places, hidden, problem)

    @override
    def highlighted(self, focus: Focus) -> Sequence[str]:
        return (focus.mark,) if focus.mark else self._subjects(focus)

    @override
    def values(self, focus: Focus) -> dict[str, Any]:
        return {"nodes": len(self.cluster.node_keys())}

    @override
    def describe(self, focus: Focus) -> str:
        state = self.state(focus)
        sentences = [f"The {name} is stopped." for name in state.stopped]
        sentences += [f"{each.kind} {each.name}: {each.summary or 'exists'}." for each in state.objects if each]
        if state.unscheduled_count:
            hidden = state.unscheduled_count - sum(map(bool, state.unscheduled))
            sentences.append(f"Without a node: {describe_pods(state.unscheduled, hidden)}.")
        for node in state.nodes:
            facts = [node.status, node.remark, "" if node.machine == RUNNING else node.machine]
            verb = "is assigned" if node.machine == POWERED_OFF else "has"
            sentences.append(
                f"{node.name} ({', '.join(filter(None, facts))}) {verb} {describe_pods(node.pods, node.hidden_pods)}."
            )
        sentences += [f"Not shown: {', '.join(state.other_nodes)}."] if state.other_nodes else []
        return " ".join(sentences)
