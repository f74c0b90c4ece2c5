"""The figure of a node failure: what the API says about the nodes, above what is true on their machines."""

from collections.abc import Sequence
from typing import Any, override

from msgspec.structs import replace

from kubesim.api.conditions import has_terminated, is_active
from kubesim.api.stored import Object
from kubesim.api.wire import DELETED
from kubesim.history.moment_order import Moment
from kubesim.history.recording.moments import Write
from kubesim.presentation.figures.cluster_state import (
    WORKLOAD_KINDS,
    ClusterState,
    PodView,
    View,
    key_of,
    kind_of,
    node_of,
)
from kubesim.presentation.figures.figure import Figure, Focus, Message, Places
from kubesim.presentation.figures.node_views import (
    FAILURE_TAINTS,
    POWERED_OFF,
    RUNNING,
    SHUTTING_DOWN,
    NodeSelection,
    PodPlaces,
    describe_pods,
    machine_state,
    status_of,
    taint_of,
)
from kubesim.presentation.figures.request_path.subject import is_selected
from kubesim.presentation.figures.write_labels import label_of
from kubesim.presentation.picture.actors import CONTROLLER_MANAGER
from kubesim.presentation.picture.entries import counts, is_of_system, owner_of, short, slice_of
from kubesim.presentation.picture.heartbeats import HEARTBEAT
from kubesim.sim import DecisionRecord, Record
from kubesim.sim.outages import OutageChange

NODES_MAX = 3
PODS_MAX = 3  # On each node.
ENDPOINTS_MAX = 8
UNSCHEDULED_MAX = 2
LATE_INTERVALS = 1.1  # The timer is highlighted shortly before the narration reports a missing heartbeat.
NODE_MARKS = ("machine", "node", "timer", "taint")  # Each node has these parts.
COUNTDOWN = "taint-eviction.countdown"
# The writers whose requests are drawn, and the routes of those requests.
ROUTES = {
    "node-controller": "node",
    "endpointslice-controller": "endpoints",
    "taint-eviction-controller": "eviction",
    "replicaset-controller": "replicaset",
    "scheduler": "scheduler",
}


class Toleration(View, frozen=True):
    """The countdown to the first eviction from a node."""

    seconds: float
    due: float


class SkippedRenewals(View, frozen=True):
    """A Lease is renewed every `period` seconds in idle time, which is skipped and has no frames."""

    period: float
    until: float


class NodeColumn(View, frozen=True):
    """A Node object with its Pods, and its machine with their containers."""

    key: str
    name: str
    status: str
    taint: str
    machine: str
    is_stale: bool  # The API does not match the machine.
    renewed: float | None  # When its Lease was last renewed, if the recording says so.
    toleration: Toleration | None
    pods: list[PodView | None]
    containers: list[PodView | None]
    hidden_pods: int
    skipped: SkippedRenewals | None = None


class Outage(View, frozen=True):
    """The times at which the latest failure began and passed its stages."""

    node: str
    began: float
    scale: float  # The length of the timeline, in seconds.
    noticed: float | None = None
    tainted: float | None = None
    tolerated: float | None = None  # Until the latest eviction, or until the taint was removed.


class NodeFailure(View, frozen=True):
    """The state of the figure."""

    nodes: list[NodeColumn]
    other_nodes: list[str]
    grace: float
    overdue: float  # The age of a Lease whose renewal is late.
    endpoints: list[PodView | None]
    endpoint_count: int | None  # None if the workload has no Service.
    workload: str  # The kind of the workload whose replicas and endpoints are shown, and its name if there are others.
    desired: int
    actual: int
    unscheduled: list[PodView | None]
    controllers: list[str]  # Those that have acted since the failure.
    outage: Outage | None
    are_controllers_stopped: bool = False
    hides_grace: bool = False  # A question about heartbeats must not show when a failure will be detected.
    hidden_unscheduled: int = 0


class NodeFailureFigure(Figure):
    """Follows heartbeats, faults and the reactions of five controllers."""

    name = "node-failure"
    events = (HEARTBEAT,)
    marks = ("heartbeats", "machine", "node", "timer", "taint", "endpoints", "replicas", "timeline")

    def __init__(self, cluster: ClusterState) -> None:
        super().__init__(cluster)
        self._selection = NodeSelection(cluster, NODES_MAX)
        self._pods = PodPlaces(PODS_MAX)
        self._endpoints = Places(ENDPOINTS_MAX)
        self._unscheduled = PodPlaces(UNSCHEDULED_MAX)
        self._renewed: dict[str, float] = {}
        self._skipped: dict[str, SkippedRenewals] = {}
        self._has_missed_failure = False  # The node was silent before the known history, so the timeline lacks times.
        self._last_reported: dict[str, dict[str, PodView]] = {}  # The Pods of each node that has lost contact.
        self._powered_off: set[str] = set()  # The nodes whose containers have stopped since they lost contact.
        # After a node has regained contact: whether each Pod that was ready still runs, until its kubelet reports it.
        self._is_still_running: dict[str, bool] = {}
        self._controllers: dict[str, None] = {}
        self._outage: Outage | None = None

    @override
    def observe(self, moment: Moment) -> None:
        source = moment.source
        if isinstance(source, Write) and self._is_still_running and _supersedes_last_report(source):
            self._is_still_running.pop(key_of(source), None)
        if isinstance(source, Record) and source.event == HEARTBEAT:
            self._follow_heartbeats(source.fields, moment.seconds)
        elif isinstance(source, OutageChange):
            for node in self._nodes_affected_by(source):
                self._follow_machine(node)
        elif isinstance(source, Write) and source.change.kind == "Node" and self._is_gone(key_of(source)):
            self._forget(key_of(source))
        elif self._outage is not None:
            self._outage = self._advance(self._outage, moment)

    @property
    def _grace_seconds(self) -> float:
        return float(self.cluster.flags.controller_manager.node_lifecycle.monitor_grace_period)

    def _is_gone(self, node: str) -> bool:
        """Whether both a machine and its Node were deleted, which is not a failure."""
        return self.cluster.get(node) is None and self.cluster.outages.states.get(short(node)) == "removed"

    def _forget(self, node: str) -> None:
        for known in (self._renewed, self._skipped, self._last_reported):
            known.pop(node, None)
        self._powered_off.discard(node)
        if self._failed_node() == node:
            self._outage = None
            self._controllers = {}

    def _follow_heartbeats(self, fields: Object, now: float) -> None:
        if "node" in fields:
            node = f"Node {fields['node']}"
            self._renewed[node] = fields.get("renewed", now)
            self._skipped.pop(node, None)
        else:
            skipped = SkippedRenewals(self.cluster.flags.kubelet.renew_seconds, fields["skipped_until"])
            self._skipped |= {node: skipped for node in self._renewed if not self._is_overdue(node)}

    def _is_overdue(self, node: str) -> bool:
        now = self.cluster.now
        return now - self._renewed.get(node, now) > self.cluster.flags.kubelet.overdue_seconds

    def _nodes_affected_by(self, change: OutageChange) -> list[str]:
        if change.cut or change.restored:  # One end can be `*`.
            return self.cluster.node_keys()
        return [f"Node {name.rpartition('/')[2]}" for name in change.states]

    def _follow_machine(self, node: str) -> None:
        machine = machine_state(self.cluster, node)
        if machine == POWERED_OFF:
            self._powered_off.add(node)
        if machine == RUNNING:
            self._regain_contact(node)
            if self._outage is not None and self._outage.node == node and self._outage.noticed is None:
                self._outage = None  # The control plane has not noticed it.
        elif node not in self._last_reported and self.cluster.get(node) is not None:
            pods = {key: pod for key, pod in self.cluster.all("Pod").items() if node_of(pod) == node}
            self._last_reported[node] = {key: self._as_reported(key, pod) for key, pod in pods.items()}
            self._has_missed_failure = self._is_overdue(node) or status_of(self.cluster, node) == "Unknown"
            tolerations = (each for pod in pods.values() for each in pod["spec"].get("tolerations") or ())
            longest = max((each.get("tolerationSeconds") or 0 for each in tolerations), default=0)
            period = self.cluster.flags.controller_manager.node_lifecycle.monitor_period
            self._outage = Outage(node, self.cluster.now, self._grace_seconds + longest + 2 * period)
            self._controllers = {}

    def _regain_contact(self, node: str) -> None:
        for key, last in self._last_reported.pop(node, {}).items():
            pod = self.cluster.get(key)
            if last.state == "ready" and pod is not None and node_of(pod) == node and not has_terminated(pod):
                self._is_still_running[key] = node not in self._powered_off
        self._powered_off.discard(node)

    def _on_machine(self, pod: PodView) -> PodView:
        """Corrects a Pod that its kubelet has not reported since the node regained contact."""
        if pod.key not in self._is_still_running:
            return pod
        if self._is_still_running[pod.key]:
            return replace(pod, state="ready", caption="Ready")
        return replace(pod, state="stopped", caption="stopped")

    def _as_reported(self, key: str, pod: Object) -> PodView:
        """Returns a Pod as its kubelet has reported it, before the control plane marked it as not ready."""
        view = self.cluster.pod_view(key)
        containers = (pod.get("status") or {}).get("containerStatuses") or [{}]
        if status_of(self.cluster, node_of(pod)) == "Unknown" and all(each.get("ready") for each in containers):
            return replace(view, state="ready", caption="Ready")
        return self._on_machine(view)

    def _advance(self, outage: Outage, moment: Moment) -> Outage:
        source = moment.source
        if isinstance(source, DecisionRecord) and source.rule.id == COUNTDOWN:
            self._controllers["eviction"] = None
        if not isinstance(source, Write):
            return outage
        if self._request_of(source):
            self._controllers[ROUTES[source.origin.by]] = None
        if outage.noticed is None and status_of(self.cluster, outage.node) != "Ready":
            return replace(outage, noticed=moment.seconds)
        is_tainted = taint_of(self.cluster, outage.node, "NoExecute") in FAILURE_TAINTS
        if outage.tainted is None and is_tainted:
            return replace(outage, tainted=moment.seconds)
        is_eviction = ROUTES.get(source.origin.by) == "eviction" and node_of(source.change.object) == outage.node
        is_untainted = outage.tainted is not None and not is_tainted
        has_ended = is_eviction or (is_untainted and outage.tolerated is None)
        return replace(outage, tolerated=moment.seconds) if has_ended else outage

    def _request_of(self, write: Write, mark: str = "") -> Message | None:
        route = ROUTES.get(write.origin.by)
        change = write.change
        if route is None or is_of_system(key_of(write)):
            return None
        if change.kind == "EndpointSlice" and change.old is not None:
            before, after = (slice_of(each).pods for each in (change.old.object, change.object))
            changes = [f"{self.cluster.letter_of(pod)} is not ready" for pod in before if pod not in after]
            changes += [f"{self.cluster.letter_of(pod)} is ready" for pod in after if pod not in before]
            label = changes[0] if len(changes) == 1 else f"{len(after)} ready"
            return Message(route, "request", label, "endpoints") if changes else None
        label = label_of(write, self.cluster) if change.kind in ("Node", "Pod") else ""
        if not label or ("NoSchedule" in label and mark != "taint"):
            return None
        target = key_of(write) if change.kind == "Node" else node_of(change.object)
        return Message(route, "request", label, target or "replicas")

    @override
    def messages(self, moment: Moment, focus: Focus) -> Sequence[Message]:
        if self._outage is None or not isinstance(moment.source, Write):
            return ()
        request = self._request_of(moment.source, focus.mark)
        return (request,) if request and self._is_about_subject(moment.source, focus) else ()

    def _is_about_subject(self, write: Write, focus: Focus) -> bool:
        """If `show` names a workload, a request about the Pods of another one would be taken for one about its Pods."""
        cluster = self.cluster
        shown = map(cluster.workload_of, self.subjects(replace(focus, objects=()), ""))
        if write.change.kind == "Node" or not any(kind_of(key) in WORKLOAD_KINDS for key in shown):
            return True
        subjects = [cluster.workload_of(key) for key in self.subjects(focus, "")]
        obj = write.change.object
        if write.change.kind == "Pod":  # A deleted Pod is no longer in the cluster, unlike its owner.
            return key_of(write) in subjects or cluster.workload_of(owner_of(obj)) in subjects
        pods = (pod for key in subjects for pod in cluster.pods_of(key))
        return any(is_selected(cluster, slice_of(obj).service, key) for key in (*subjects, *pods))

    @override
    def is_routine(self, moment: Moment) -> bool:
        return isinstance(moment.source, Record) or (self._outage is None and isinstance(moment.source, Write))

    @override
    def subjects(self, focus: Focus, latest: str) -> list[str]:
        """System Pods are not drawn, so their workload would seem to have none."""
        return [key for key in super().subjects(focus, latest) if not is_of_system(key)]

    @override
    def state(self, focus: Focus) -> NodeFailure:
        cluster = self.cluster
        workload = self.main_workload(focus)
        pods = self._pods_of(workload)
        by_node: dict[str, list[PodView]] = {}
        for key, pod in (pods | cluster.all("Pod")).items():
            by_node.setdefault(node_of(pod), []).append(cluster.pod_view(key))
        unscheduled = [each for each in by_node.get("", []) if each.key in pods]  # They are drawn in its card.
        shown, others = self._selection.choose([*focus.objects, self._failed_node()], is_sorted=focus.is_live)
        columns = [self._column(key, by_node.get(key, []), focus) for key in shown]
        outage = self._outage
        if outage is not None and any(each.toleration for each in columns if each.key == outage.node):
            outage = replace(outage, tolerated=None)  # Other Pods tolerate the taint for longer.
        kind = kind_of(workload).replace("Deployment", "ReplicaSet") or "Pods"
        is_alone = len(pods) == len(cluster.all("Pod"))
        served = self._served()
        has_service = not served.isdisjoint(pods) or any(
            is_selected(cluster, service, key) for service in cluster.all("Service") for key in (workload, *pods)
        )
        candidates = [key for key, pod in pods.items() if key in served or is_active(pod)]
        actual = sum(map(is_active, pods.values()))
        # A Pod has its place among the endpoints before it is ready, so that they appear in the order of their letters.
        endpoints = [
            replace(cluster.pod_view(key), state="ready", caption="Ready") if key and key in served else None
            for key in self._endpoints.assign(candidates)
        ]
        return NodeFailure(
            columns,
            others,
            self._grace_seconds,
            cluster.flags.kubelet.renew_seconds * LATE_INTERVALS,
            endpoints,
            len(served.intersection(pods)) if has_service else None,
            kind if is_alone else f"{kind} {short(workload)}",
            self._desired(workload, actual),
            actual,
            self._unscheduled.assign("", unscheduled, focus.objects),
            list(self._controllers),
            None if self._has_missed_failure and focus.is_live else outage,
            cluster.is_down(CONTROLLER_MANAGER),
            hides_grace=focus.is_asking and outage is None and focus.mark == "heartbeats",
            hidden_unscheduled=max(0, len(unscheduled) - UNSCHEDULED_MAX),
        )

    def _desired(self, workload: str, default: int) -> int:
        """A Deployment is drawn as its ReplicaSets, which have its replicas only once its controller has acted."""
        if kind_of(workload) == "DaemonSet":
            return counts("DaemonSet", self.cluster.get(workload) or {})[1]
        sets = [each for each in self.cluster.all("ReplicaSet").values() if workload and owner_of(each) == workload]
        specs = (each.get("spec") or {} for each in sets or [self.cluster.get(workload) or {}])
        return sum(spec.get("replicas", default) for spec in specs)

    def _pods_of(self, workload: str) -> dict[str, Object]:
        pods = self.cluster.all("Pod")
        return {key: pods[key] for key in self.cluster.pods_of(workload)} if workload else pods

    def _served(self) -> set[str]:
        return {key for each in self.cluster.all("EndpointSlice").values() for key in slice_of(each).pods}

    def _column(self, key: str, pods: list[PodView], focus: Focus) -> NodeColumn:
        machine = machine_state(self.cluster, key)
        status = status_of(self.cluster, key)
        places = self._pods.assign(key, pods, focus.objects)
        containers = self._containers(key, machine, places, pods)
        is_ready = [[bool(pod and pod.state == "ready") for pod in each] for each in (places, containers)]
        return NodeColumn(
            key,
            short(key),
            status,
            self._taint(key, focus),
            machine,
            is_ready[0] != is_ready[1] or (machine == POWERED_OFF and status == "Ready"),
            self._renewed.get(key),
            self._toleration_of([pod for pod in pods if pod.key in focus.objects]) or self._toleration_of(pods),
            places,
            containers,
            len(pods) - sum(map(bool, places)),
            self._skipped.get(key),
        )

    def _taint(self, node: str, focus: Focus) -> str:
        """Returns the taint that evicts. For a stop about a taint, it is otherwise the one that repels new Pods."""
        if evicting := taint_of(self.cluster, node, "NoExecute"):
            return evicting
        return "NoSchedule" if focus.mark == "taint" and taint_of(self.cluster, node, "NoSchedule") else ""

    def _containers(
        self, node: str, machine: str, places: list[PodView | None], pods: Sequence[PodView]
    ) -> list[PodView | None]:
        """A machine without contact keeps the containers that it had, even if their Pod is force-deleted."""
        if machine == SHUTTING_DOWN:
            return places
        reported = self._last_reported.get(node, {pod.key: self._on_machine(pod) for pod in pods})
        containers = [pod and reported.get(pod.key) for pod in places]
        if machine == POWERED_OFF:
            return [pod and replace(pod, state="stopped", caption="stopped") for pod in containers]
        stored = {pod.key for pod in pods}
        deleted = (pod for key, pod in reported.items() if key not in stored)
        return [pod or next(deleted, None) for pod in containers]

    def _toleration_of(self, pods: Sequence[PodView]) -> Toleration | None:
        decisions = (self.cluster.decision(pod.key, "taint-eviction") for pod in pods if pod.state != "terminating")
        running = [
            Toleration(each.values["seconds"], each.until_ns / 1e9)
            for each in decisions
            if each is not None and each.rule.id == COUNTDOWN and each.until_ns is not None
        ]
        return min(running, key=lambda each: each.due, default=None)

    def _failed_node(self) -> str:
        return self._outage.node if self._outage else ""

    @override
    def highlighted(self, focus: Focus) -> Sequence[str]:
        if focus.mark not in NODE_MARKS:
            return super().highlighted(focus)
        if self._outage is None:
            return (focus.mark,)
        nodes = [key for key in focus.objects if kind_of(key) == "Node"] or [self._outage.node]
        return nodes if focus.mark == "node" else [f"{focus.mark} {key}" for key in nodes]

    @override
    def values(self, focus: Focus) -> dict[str, Any]:
        state = self.state(focus)
        values = {
            "nodes": len(self.cluster.node_keys()),
            "grace": state.grace,
            "replicas": state.desired,
            "endpoints": state.endpoint_count or 0,
        }
        outage = self._outage
        if outage is None:
            return values
        lost = list(self._last_reported.get(outage.node, ()))
        is_down = machine_state(self.cluster, outage.node) == POWERED_OFF
        own = self._pods_of(self.main_workload(focus))
        return values | {
            "failed_node": short(outage.node),
            "failed_pods": lost,
            "failed_endpoints": len(self._served().intersection(lost, own)) if is_down else 0,
            "since_failure": self.cluster.now - outage.began,
        }

    @override
    def describe(self, state: NodeFailure, focus: Focus) -> str:
        sentences = []
        for node in state.nodes:
            taint = f", has the taint {node.taint}" if node.taint else ""
            pods = describe_pods(node.pods, node.hidden_pods)
            sentences.append(f"In the API, {node.name} is {node.status}{taint} and has {pods}.")
            if node.machine != RUNNING:
                sentences.append(f"Its machine: {node.machine}.")
            if node.toleration is not None:
                sentences.append(f"Its Pods are evicted in {node.toleration.due - self.cluster.now:.0f} s.")
        sentences += [f"Not shown: {', '.join(state.other_nodes)}."] if state.other_nodes else []
        sentences += [] if state.endpoint_count is None else [f"Ready endpoints: {state.endpoint_count}."]
        sentences.append(f"{state.workload}: {state.desired} desired, {state.actual} actual.")
        return " ".join(sentences)


def _supersedes_last_report(write: Write) -> bool:
    """Whether a kubelet may report an object, or the object is being deleted."""
    is_deleted = write.change.verb == DELETED or bool(write.change.object["metadata"].get("deletionTimestamp"))
    is_writer_unknown = not write.origin.by  # A real cluster's recording names no writers.
    return is_deleted or is_writer_unknown or write.origin.by.startswith("kubelet")
