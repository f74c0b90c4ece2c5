"""The figure of the whole cluster: the control plane's components, the API's objects, and the nodes with their Pods."""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from typing import Any

from msgspec.structs import replace
from typing_extensions import override

from kubesim.api.stored import Object
from kubesim.api.traffic import CLIENT_REQUEST
from kubesim.history.moment_order import Moment
from kubesim.history.recording.moments import Write
from kubesim.presentation.figures.client_requests import Client, ClientRequests
from kubesim.presentation.figures.cluster_state import WORKLOAD_KINDS, ClusterState, PodView, View, kind_of, node_of
from kubesim.presentation.figures.control_plane import CONTROL_PLANE_EVENTS, ControlPlane, Server
from kubesim.presentation.figures.figure import Figure, Focus, Message, Places
from kubesim.presentation.figures.node_views import (
    POWERED_OFF,
    RUNNING,
    NodeSelection,
    PodPlaces,
    describe_pods,
    machine_state,
    status_of,
    taint_of,
)
from kubesim.presentation.figures.object_facts import Fact, facts_of
from kubesim.presentation.figures.targets import OBJECTS_MAX, PANELS, find_target
from kubesim.presentation.figures.timers import Timer, timer_of
from kubesim.presentation.figures.write_labels import label_of
from kubesim.presentation.picture.actors import APISERVER, CLIENTS, CONTROLLER_MANAGER, ETCD, SCHEDULER, component_of
from kubesim.presentation.picture.entries import app_of, counts, owner_of, reason_of, short
from kubesim.sim import Record

NODES_MAX = 4  # A panel takes the place of one.
PODS_MAX = 9  # On each node.
SMALL_NODES_MAX = 6  # A cluster of up to this many nodes is shown whole, in two rows.
SMALL_PODS_MAX = 6
UNSCHEDULED_MAX = 5
FACTS_MAX = 5
COMPONENTS = (CLIENTS, SCHEDULER, CONTROLLER_MANAGER, APISERVER, ETCD)
REQUEST = "api_request"
API_SERVICE = "Service default/kubernetes"
ZONE = "topology.kubernetes.io/zone"


class PodDetail(View, frozen=True):
    """What is written beside a Pod, if its node has room for that."""

    name: str
    status: str  # As in `kubectl get pods`, if that says more than its caption.
    restarts: int = 0
    timer: Timer | None = None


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
    details: dict[str, PodDetail]  # By the letter of the Pod.
    zone: str = ""
    disks: str = ""  # The PersistentVolumeClaims whose volumes are attached.
    timer: Timer | None = None


class ObjectCard(View, frozen=True):
    """A workload, or another object that a stop is about."""

    key: str
    kind: str
    name: str
    facts: list[Fact]
    colour: int = 0  # That of its newest Pod.
    timer: Timer | None = None
    is_missing: bool = False
    is_subject: bool = False  # The stop highlights it, so a phone shows all of its facts.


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
    stopped_replicas: Sequence[str] = ()  # Such as `apiserver-0` and `etcd-1`.
    panel: str = ""
    clients: Sequence[Client] = ()
    servers: Sequence[Server] = ()
    is_etcd_full: bool = False


class ClusterFigure(Figure):
    """The default figure, for everything that no other figure draws."""

    name = "cluster"
    events = (REQUEST, CLIENT_REQUEST, *CONTROL_PLANE_EVENTS)
    marks = (*COMPONENTS, "unscheduled", *PANELS)

    def __init__(self, cluster: ClusterState) -> None:
        super().__init__(cluster)
        self._selection = NodeSelection(cluster, NODES_MAX)
        self._selection_beside_panel = NodeSelection(cluster, NODES_MAX - 1)
        self._pods = PodPlaces(PODS_MAX)
        self._pods_of_small_nodes = PodPlaces(SMALL_PODS_MAX)
        self._unscheduled = PodPlaces(UNSCHEDULED_MAX)
        self._objects = Places(OBJECTS_MAX)
        self._requests = ClientRequests(cluster)
        self._control_plane = ControlPlane(cluster)

    @override
    def observe(self, moment: Moment) -> None:
        self._requests.observe(moment)
        self._control_plane.observe(moment)

    @override
    def is_routine(self, moment: Moment) -> bool:
        return isinstance(moment.source, Record) and moment.source.event != REQUEST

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
        by_node: dict[str, list[str]] = {}
        for key, pod in cluster.all("Pod").items():
            by_node.setdefault(node_of(pod), []).append(key)
        panel = "requests" if "requests" in focus.shown else ""
        shown, others = self._choose_nodes(focus, has_panel=bool(panel))
        places = self._pods if len(shown) <= NODES_MAX else self._pods_of_small_nodes
        objects, hidden_workloads = self._choose_objects(focus)
        unscheduled = by_node.get("", [])
        return WholeCluster(
            [name for name in COMPONENTS if self._control_plane.is_stopped(name) and name != CLIENTS],
            [self._object_card(key, focus) if key else None for key in objects],
            hidden_workloads,
            self._unscheduled.assign("", list(map(cluster.pod_view, unscheduled)), focus.objects),
            len(unscheduled),
            [self._node_card(key, by_node.get(key, []), places, focus) for key in shown],
            others,
            _stopped_replicas(cluster),
            panel,
            self._requests.clients() if panel == "requests" else (),
            servers=self._control_plane.servers() or (),
            is_etcd_full=self._control_plane.is_etcd_full,
        )

    def _choose_nodes(self, focus: Focus, *, has_panel: bool) -> tuple[list[str], list[str]]:
        if has_panel:
            return self._selection_beside_panel.choose(focus.objects)
        keys = self.cluster.node_keys()
        return (keys, []) if len(keys) <= SMALL_NODES_MAX else self._selection.choose(focus.objects)

    def _targets(self, focus: Focus) -> list[str]:
        """Returns the objects that `show` names."""
        named = [each for each in focus.shown if each not in PANELS]
        return list(dict.fromkeys(key for each in named for key in find_target(each, self.cluster.keys())))

    def _choose_objects(self, focus: Focus) -> tuple[list[str | None], int]:
        """Returns the object in each place, and the number of workloads that have no place."""
        if targets := self._targets(focus):
            return list(targets[:OBJECTS_MAX]), 0
        cluster = self.cluster
        workloads = [key for kind in WORKLOAD_KINDS for key, each in cluster.all(kind).items() if not owner_of(each)]
        named = [key for key in self._subjects(focus) if kind_of(key) not in ("Pod", "Node") and cluster.get(key)]
        services = [key for key in cluster.all("Service") if key != API_SERVICE]
        places = self._objects.assign(list(dict.fromkeys([*workloads, *named, *services])), [*named, *workloads])
        return places, len(set(workloads).difference(places))

    def _subjects(self, focus: Focus) -> list[str]:
        """Returns a stop's objects. Unless `show` names them, a ReplicaSet and a Job are shown as their owner."""
        targets = self._targets(focus)
        owned = [key for key in focus.objects if kind_of(key) in ("ReplicaSet", "Job") and key not in targets]
        return [self.cluster.workload_of(key) if key in owned else key for key in focus.objects]

    def _workload(self, focus: Focus) -> str:
        return self.cluster.main_workload([*self._targets(focus), *focus.objects])

    def _colour(self, key: str) -> int:
        pods = self.cluster.pods_of(key) if kind_of(key) in WORKLOAD_KINDS else [key]
        return self.cluster.colour_of(pods[-1]) if pods else 0

    def _object_card(self, key: str, focus: Focus) -> ObjectCard:
        cluster = self.cluster
        kind = f"{kind_of(key)} {cluster.letter_of(key)}".strip()
        if (obj := cluster.get(key)) is None:
            return ObjectCard(key, kind, short(key), [Fact("does not exist", "")], is_missing=True)
        is_subject = key in self._subjects(focus)
        # The timers of Pods and Nodes are drawn on the nodes.
        has_timer = (is_subject or key in self._targets(focus)) and kind_of(key) not in ("Pod", "Node")
        timer = timer_of(cluster, key) if has_timer else None
        if timer and kind == "Deployment" and timer.label != "next retry":
            timer = None  # The HPA's card has its timer, and the figure `rolling-update` the progress deadline.
        facts = facts_of(cluster, key, obj)
        lines = FACTS_MAX - bool(timer) - any(each.pods for each in facts)  # Pods take two lines.
        if (namespace := obj["metadata"].get("namespace") or "default") != "default":
            kind = f"{kind} in {namespace}"
        return ObjectCard(key, kind, short(key), facts[:lines], self._colour(key), timer, is_subject=is_subject)

    def _node_card(self, key: str, pod_keys: list[str], pod_places: PodPlaces, focus: Focus) -> NodeCard:
        cluster = self.cluster
        node = cluster.get(key) or {}
        pods = list(map(cluster.pod_view, pod_keys))
        places = pod_places.assign(key, pods, focus.objects)
        machine = machine_state(cluster, key)
        for process, words in (("runtime", "runtime stopped"), ("kube-proxy", "kube-proxy stopped")):
            if machine == RUNNING and f"{process}/{short(key)}" in cluster.stopped:
                machine = words
        return NodeCard(
            key,
            short(key),
            status_of(cluster, key),
            machine,
            _remark(cluster, key),
            places,
            len(pods) - sum(map(bool, places)),
            _problem(pods),
            {pod.letter: _detail(cluster, pod.key) for pod in places if pod},
            (node["metadata"].get("labels") or {}).get(ZONE, ""),
            _disks(cluster, node),
            timer_of(cluster, key),
        )

    @override
    def highlighted(self, focus: Focus) -> Sequence[str]:
        return (focus.mark,) if focus.mark else self._subjects(focus)

    @override
    def values(self, focus: Focus) -> dict[str, Any]:
        cluster = self.cluster
        pods = [key for key in focus.objects if cluster.letter_of(key) and cluster.get(key)]
        values: dict[str, Any] = {
            "nodes": len(cluster.node_keys()),
            "unscheduled": [key for key, pod in cluster.all("Pod").items() if not node_of(pod)],
            **self._requests.values(),
        }
        if (obj := cluster.get(workload := self._workload(focus))) is not None:
            values["ready"] = sum(cluster.pod_state(key) == "ready" for key in cluster.pods_of(workload))
            values["replicas"] = counts(kind_of(workload), obj)[1]
        for key in pods[-1:]:
            values |= {"node": short(node_of(cluster.get(key) or {})), "restarts": _detail(cluster, key).restarts}
        for timer in filter(None, (timer_of(cluster, key) for key in focus.objects[-1:])):
            values["timer"] = timer.due - timer.began
        return values

    @override
    def describe(self, state: WholeCluster, focus: Focus) -> str:
        sentences = [f"The {name} is stopped." for name in (*state.stopped, *state.stopped_replicas)]
        sentences += self._control_plane.describe()
        sentences += [f"{each.kind} {each.name}: {_describe_facts(each.facts)}." for each in state.objects if each]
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
        sentences += self._requests.describe() if state.clients else []
        return " ".join(sentences)


def _describe_facts(facts: Sequence[Fact]) -> str:
    words = ((each.label, *(pod.letter for pod in each.pods or ()), each.value) for each in facts)
    return ", ".join(" ".join(filter(None, each)) for each in words) or "exists"


def _stopped_replicas(cluster: ClusterState) -> list[str]:
    names = {each.rpartition("/")[2] for each in cluster.stopped}
    return sorted(name for name in names if name not in COMPONENTS and component_of(name) in (APISERVER, ETCD))


def _remark(cluster: ClusterState, key: str) -> str:
    evicting = taint_of(cluster, key, "NoExecute")
    if not evicting and ((cluster.get(key) or {}).get("spec") or {}).get("unschedulable"):
        return "cordoned"
    taint = evicting or taint_of(cluster, key, "NoSchedule")
    return f"taint: {taint}" if taint not in ("", "unschedulable") else ""  # That taint lags behind the field.


def _problem(pods: Sequence[PodView]) -> str:
    for caption, count in Counter(pod.caption for pod in pods if pod.state == "stopped").most_common(1):
        letters = [pod.letter for pod in pods if pod.caption == caption]
        return f"{', '.join(letters) if count <= 2 else f'{count} Pods'}: {caption}"
    return ""


def _detail(cluster: ClusterState, key: str) -> PodDetail:
    pod = cluster.get(key) or {}
    status = pod.get("status") or {}
    containers = (*(status.get("initContainerStatuses") or ()), *(status.get("containerStatuses") or ()))
    suffix = cluster.suffix_of(key)
    name = short(key) if suffix == short(key) else f"{app_of(pod)[0]}-…{suffix}"
    waiting = reason_of(status) if cluster.pod_state(key) == "starting" else ""
    return PodDetail(name, waiting, sum(each.get("restartCount", 0) for each in containers), timer_of(cluster, key))


def _disks(cluster: ClusterState, node: Object) -> str:
    """Returns the PVCs whose disks are attached. A provisioned disk is named after the UID of its PVC."""
    attached = [each["name"] for each in (node.get("status") or {}).get("volumesAttached") or ()]
    claims = cluster.all("PersistentVolumeClaim").items() if attached else ()
    return ", ".join(
        short(key) for key, claim in claims if any(each.endswith(claim["metadata"]["uid"]) for each in attached)
    )
