"""Follows a recording, and keeps the recent history of each Pod, Job and node."""

from collections import defaultdict, deque

import msgspec

from kubesim.api import node_records
from kubesim.api.conditions import condition
from kubesim.api.services import MIRROR_POD, kubelet_uid_of
from kubesim.api.stored import Object
from kubesim.api.wire import DELETED
from kubesim.controllers.job.backoff import get_remaining_time
from kubesim.history.moment_order import Moment
from kubesim.history.recording.moments import Write
from kubesim.phrases import format_duration
from kubesim.presentation.figures.cluster_state import ClusterState, PodView, key_of, kind_of, node_of
from kubesim.presentation.figures.kubelet.container_history import (
    ContainerHistory,
    append,
    back_off,
    change,
    close,
    due_of,
)
from kubesim.presentation.figures.kubelet.views import DIGITS, Exit, Span, SpanKind
from kubesim.presentation.figures.node_views import POWERED_OFF, status_of, taint_of
from kubesim.presentation.picture.entries import is_of_system, owner_of, short
from kubesim.sim import DecisionRecord, Record

DELETED_MAX = 100  # The histories of this many deleted objects are kept.
SCHEDULED_JOBS_MAX = 16
SHUTTING_DOWN = "shutting down"
SHUTDOWN_RULES = ("kubelet.node.shutting-down", "kubelet.termination.node-shutdown")
POD_KINDS: dict[str, SpanKind] = {"ready": "good", "stopped": "failed", "notReady": "unknown"}
NODE_KINDS: dict[str, SpanKind] = {"Ready": "good", "NotReady": "failed", "Unknown": "unknown"}


class PodHistory(msgspec.Struct, eq=False):
    """A Pod's containers, and its status in the API. A static Pod keeps it when its mirror Pod is replaced."""

    view: PodView
    object: Object
    owners: tuple[str, str]  # Its controller and its workload.
    created: float
    containers: dict[str, ContainerHistory]
    is_static: bool
    letter: str  # That of its first object.
    is_initial: bool = False  # It is older than the history, so `created` is only when that began.
    statuses: list[Span] = []
    deletions: list[float] = []
    finished: float | None = None  # When its phase became Succeeded or Failed.
    is_gone: bool = False
    is_terminated: bool = False  # By a deletion or a shutdown.

    @property
    def node(self) -> str:
        """The key of its Node, or ""."""
        return node_of(self.object)


class JobHistory(msgspec.Struct, eq=False):
    """A Job's Pods and the waits between them."""

    object: Object
    created: float
    pods: list[PodHistory] = []
    waits: list[Span] = []
    result: Exit | None = None
    deleted: float | None = None


class NodeHistory(msgspec.Struct):
    """What the API has said about a node."""

    statuses: list[Span] = []
    scheduling: list[Span] = []  # Whether it accepts new Pods.
    grace: Span | None = None
    toleration: Span | None = None
    shutdown_seconds: float = 0


class ClusterHistory:
    """The histories of all objects outside the system namespaces."""

    def __init__(self, cluster: ClusterState) -> None:
        self.cluster = cluster
        self.pods: dict[str, PodHistory] = {}  # By the UID that the kubelet uses, oldest first.
        self.by_key: dict[str, PodHistory] = {}
        self.jobs: dict[str, JobHistory] = {}
        self.scheduled_jobs: dict[str, list[JobHistory]] = {}  # The latest of each CronJob, also deleted ones.
        self.nodes: defaultdict[str, NodeHistory] = defaultdict(NodeHistory)
        self.schedules: dict[str, DecisionRecord] = {}  # The first decision about each CronJob's present schedule.
        self.outages: dict[str, list[Span]] = {}  # By host or process.
        self._by_node: dict[str, dict[str, PodHistory]] = {}  # Pods can outlast their Node object.
        self._stopped: set[str] = set()
        self._deleted: deque[str] = deque()
        self._has_rows = cluster.has_rows
        self._unlinked: list[PodHistory] = []
        self._has_records = False

    @property
    def now(self) -> float:
        """The present time, as precise as it is drawn."""
        return round(self.cluster.now, DIGITS)

    def observe(self, moment: Moment) -> None:
        """Processes the next moment."""
        source = moment.source
        if self._stopped != self.cluster.stopped:
            self._follow_faults()
        if self._has_rows != self.cluster.has_rows:
            self._follow_colours()
        if isinstance(source, Write):
            self._follow_write(source)
        elif isinstance(source, DecisionRecord):
            self._follow_decision(source)
        elif isinstance(source, Record) and source.event in node_records.NODE_RECORDS:
            self._follow_record(source)
        if not (isinstance(source, Write) and source.change.initial):
            self.link_owners()

    def _follow_colours(self) -> None:
        self._has_rows = self.cluster.has_rows
        for pod in self.pods.values():
            pod.view = msgspec.structs.replace(pod.view, colour=self.cluster.colour_of(pod.view.key))

    def link_owners(self) -> None:
        """Adds new Pods to their workloads. Among the initial objects, a Pod can precede its owners."""
        for pod in self._unlinked:
            pod.owners = (pod.owners[0], self.cluster.workload_of(pod.view.key))
            if job := self.jobs.get(pod.owners[0]):
                append(job.pods, pod)
        self._unlinked.clear()

    def outage(self, target: str) -> str:
        """Returns the label of the present outage of a host or process, or ""."""
        spans = self.outages.get(target)
        return spans[-1].label if spans and spans[-1].ended is None else ""

    def _is_powered_off(self, pod: PodHistory) -> bool:
        return self.outage(short(pod.node)) == POWERED_OFF

    def _follow_faults(self) -> None:
        for target in sorted(self._stopped - self.cluster.stopped):
            close(self.outages[target], self.now)
        for target in sorted(self.cluster.stopped - self._stopped):
            process, _, node = target.partition("/")
            is_node = self.cluster.get(f"Node {target}") is not None
            if not self.outage(target):
                self._begin_outage(target, POWERED_OFF if is_node else f"{process} is down")
            if is_node and not self._has_records:
                self._interrupt(target, ends_runs=True)
            elif process == "kubelet":
                self._interrupt(node, ends_runs=False)
        self._stopped = set(self.cluster.stopped)

    def _begin_outage(self, target: str, label: str) -> None:
        kind: SpanKind = "neutral" if label == SHUTTING_DOWN else "off"
        change(self.outages.setdefault(target, []), Span(kind, self.now, label=label))

    def _interrupt(self, node: str, *, ends_runs: bool) -> None:
        """A kubelet keeps its timers only in memory."""
        for pod in self._by_node.get(f"Node {node}", {}).values():
            for container in pod.containers.values():
                close(container.waits, self.now)
                close(container.hooks, self.now)
                if ends_runs:
                    container.end(self.now)

    def _follow_record(self, record: Record) -> None:
        self._has_records = True
        fields = record.fields
        if record.event == node_records.SHUTDOWN_PERIOD:
            self.nodes[f"Node {fields['node']}"].shutdown_seconds = fields["seconds"]
        elif record.event == node_records.NODE_POWERED_OFF:
            self._interrupt(fields["node"], ends_runs=True)
            if self.outage(fields["node"]):
                self._begin_outage(fields["node"], POWERED_OFF)
        elif (pod := self.pods.get(fields["pod_uid"])) and (container := pod.containers.get(fields["container"])):
            if record.event == node_records.CONTAINER_STARTED:
                container.start(self.now, fields["run"], fields["ready_after"])
            elif record.event == node_records.CONTAINER_EXITED:
                container.end(self.now, fields["code"], fields["reason"])
            else:
                outages = (self.outages.get(f"{each}/{short(pod.node)}") for each in ("kubelet", "runtime"))
                container.add_probe(self.now, fields, max((each[-1].began for each in outages if each), default=0))

    def _follow_decision(self, record: DecisionRecord) -> None:
        rule = record.rule.id
        values = record.values
        if pod := self.pods.get(record.uid) or self.by_key.get(record.subject):
            pod.is_terminated |= rule in (*SHUTDOWN_RULES, "kubelet.static.manifest-removed")
            pod.is_terminated &= rule != "kubelet.static.run"
            is_obsolete = self.outage(record.by) or self._is_powered_off(pod)  # A live figure replays old decisions.
            if not is_obsolete and (container := pod.containers.get(record.decision.part)):
                container.follow_decision(round(record.time_ns / 1e9, DIGITS), record)
        elif job := self.jobs.get(record.subject):
            self._follow_job_wait(job, record)
        if rule in SHUTDOWN_RULES and self.outage(node := record.by.partition("/")[2]) and self._has_records:
            self._begin_outage(node, SHUTTING_DOWN)
        elif rule == "node.heartbeat.overdue":
            self.nodes[record.subject].grace = _timer(record, "grace period", values["grace_seconds"])
        elif rule == "taint-eviction.countdown":
            self.nodes[f"Node {values['node']}"].toleration = _timer(record, "toleration", values["seconds"])
        elif rule == "cronjob.next-run":
            known = self.schedules.get(record.subject)
            if known is None or any(known.values[each] != values[each] for each in ("schedule", "time_zone")):
                self.schedules[record.subject] = record

    def _follow_job_wait(self, job: JobHistory, record: DecisionRecord) -> None:
        due = due_of(record)
        if job.waits and job.waits[-1].ended == due:
            return
        if record.rule.id == "job.back-off":
            seconds = get_remaining_time(record.values["failures"], last_failure=0, now=0)
            ends = (pod.finished for pod in job.pods if pod.finished is not None and not pod.is_initial)
            began = max(ends, default=due - seconds)
            close(job.waits, began)
            append(job.waits, back_off(began, due, seconds))
        elif record.rule.id == "ttl-after-finished.waiting":
            close(job.waits, self.now)
            ttl = format_duration(record.values["ttl_seconds"])
            append(job.waits, Span("wait", self.now, due, f"deleted after {ttl}", ttl, is_minor=True))

    def _follow_write(self, write: Write) -> None:
        kind = write.change.kind
        if kind not in ("Pod", "Job", "Node", "CronJob") or is_of_system(key := key_of(write)):
            return
        is_deleted = write.change.verb == DELETED
        if kind == "Pod":
            self._follow_pod(key, write.change.object, is_deleted=is_deleted, is_initial=write.change.initial)
        elif kind == "Job":
            self._follow_job(key, write.change.object, is_deleted=is_deleted)
        elif is_deleted:
            self.nodes.pop(key, None)
            self.schedules.pop(key, None)
            self.scheduled_jobs.pop(key, None)
        elif kind == "Node":
            self._follow_node(key, write.change.object)

    def _follow_pod(self, key: str, obj: Object, *, is_deleted: bool, is_initial: bool) -> None:
        uid = kubelet_uid_of(obj) or key
        view = self.cluster.pod_view(key, obj)
        if uid not in self.pods:
            owners = (owner_of(obj), key)
            is_static = MIRROR_POD in (obj["metadata"].get("annotations") or {})
            self.pods[uid] = PodHistory(view, obj, owners, self.now, _containers_of(obj), is_static, view.letter)
            self.pods[uid].is_initial = is_initial
            self._unlinked.append(self.pods[uid])
        pod = self.by_key[key] = self.pods[uid]
        if (owner := owner_of(obj)) and owner != pod.owners[0]:  # It has been adopted.
            pod.owners = (owner, self.cluster.workload_of(owner))
        pod.view, pod.object, pod.is_gone = view, obj, is_deleted
        pod.is_terminated |= view.state == "terminating" and not pod.is_static
        if pod.node:
            self._by_node.setdefault(pod.node, {})[uid] = pod
        status = obj.get("status") or {}
        for each in (*(status.get("initContainerStatuses") or ()), *(status.get("containerStatuses") or ())):
            if container := pod.containers.get(each.get("name")):
                container.follow_status(self.now, each)
                if is_initial and self._is_powered_off(pod):
                    container.end(self.now)
        if pod.finished is None and status.get("phase") in ("Succeeded", "Failed"):
            pod.finished = self.now
        caption = "Pending" if view.caption == "starting" else view.caption
        change(pod.statuses, Span(POD_KINDS.get(view.state, "neutral"), self.now, label=caption))
        if is_deleted:
            close(pod.statuses, self.now)
            append(pod.deletions, self.now)
            for container in () if self._has_records or pod.is_static else pod.containers.values():
                container.end(self.now)
            self._forget_later(uid)

    def _follow_job(self, key: str, obj: Object, *, is_deleted: bool) -> None:
        if key not in self.jobs or self.jobs[key].deleted is not None:
            self.jobs[key] = JobHistory(obj, self.now)
            if kind_of(owner := owner_of(obj)) == "CronJob":
                append(self.scheduled_jobs.setdefault(owner, []), self.jobs[key], SCHEDULED_JOBS_MAX)
        job = self.jobs[key]
        job.object = obj
        if job.result is None and condition(obj, "Complete").get("status") == "True":
            job.result = Exit(self.now, "Complete")
        elif job.result is None and (failed := condition(obj, "Failed")).get("status") == "True":
            job.result = Exit(self.now, "", is_failure=True, outcome=f"Failed: {failed.get('reason', '')}")
            close(job.waits, self.now)
        if is_deleted:
            job.deleted = self.now
            close(job.waits, self.now)
            self._forget_later(key)

    def _follow_node(self, key: str, obj: Object) -> None:
        node = self.nodes[key]
        status = status_of(self.cluster, key)
        change(node.statuses, Span(NODE_KINDS[status], self.now, label=status))
        if (obj.get("spec") or {}).get("unschedulable"):
            change(node.scheduling, Span("unknown", self.now, label="blocked: cordoned", brief="cordoned"))
        elif taint_of(self.cluster, key, "NoSchedule") or taint_of(self.cluster, key, "NoExecute"):
            change(node.scheduling, Span("unknown", self.now, label="blocked by a taint", brief="taint"))
        else:
            change(node.scheduling, Span("good", self.now, label="allowed"))
        if status == "Ready":
            node.grace = node.toleration = None

    def _forget_later(self, name: str) -> None:
        self._deleted.append(name)
        if len(self._deleted) <= DELETED_MAX:
            return
        oldest = self._deleted.popleft()
        if (job := self.jobs.get(oldest)) and job.deleted is not None:
            del self.jobs[oldest]
        elif (pod := self.pods.get(oldest)) and pod.is_gone:
            del self.pods[oldest]
            neighbours = self._by_node.get(pod.node, {})
            neighbours.pop(oldest, None)
            if not neighbours:
                self._by_node.pop(pod.node, None)
            if self.by_key.get(pod.view.key) is pod:
                del self.by_key[pod.view.key]


def _timer(record: DecisionRecord, name: str, seconds: float) -> Span:
    return Span("wait", due_of(record) - seconds, due_of(record), f"{name} {format_duration(seconds)}")


def _containers_of(pod: Object) -> dict[str, ContainerHistory]:
    return {
        each["name"]: ContainerHistory(each, is_init=field == "initContainers")
        for field in ("initContainers", "containers")
        for each in (pod.get("spec") or {}).get(field) or ()
    }
