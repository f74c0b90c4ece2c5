"""Selects the objects of a namespace that are in trouble, mostly from their status. It gives no reasons.

A workload stands for its Pods. An object that depends on a troubled one, such as a Service, is listed with it.
"""

from collections.abc import Iterable, Iterator, Sequence
from enum import IntEnum
from typing import NamedTuple

from kubesim.api.conditions import condition, is_ready
from kubesim.api.meta import controller_of, field
from kubesim.api.ownership import workload_of
from kubesim.api.pod_references import claim_names
from kubesim.api.services import is_endpoint_ready, selector_of, selects
from kubesim.api.stored import Object, Stored
from kubesim.flags.delays import extra_delays
from kubesim.history.imported import Source
from kubesim.history.narration.meaning import STARTING
from kubesim.sim import Effect, subject_name
from kubesim.sim.clock import parse_timestamp_ns
from kubesim.why.decisions.checks import drain_blockers
from kubesim.why.decisions.standing import FAILED_SYNC, standing_of
from kubesim.why.facts.reports import container_statuses, lacks_pods
from kubesim.why.facts.state import labels_of
from kubesim.why.outages.components import node_outage
from kubesim.why.past.history import History

GRACE_SECONDS = 30  # For this long, an object that reports no error is only on its way to the desired state.
PROBE_PERIOD_SECONDS = 10  # The default, which GRACE_SECONDS includes.
METRICS_SECONDS = 120  # An HPA has no metrics for new Pods.
RESTART_SECONDS = 300  # A container that ran for this long before it was restarted is not in a crash loop.
WORKLOADS = ("Deployment", "StatefulSet", "DaemonSet", "ReplicaSet", "ReplicationController", "Job", "CronJob")
CHECKED_KINDS = (
    "Node", "Deployment", "Service", "Ingress", "PersistentVolumeClaim", "HorizontalPodAutoscaler", "ConfigMap",
    "Secret",
)  # fmt: skip


class Damage(IntEnum):
    """How much an object suffers from a problem, the worst first."""

    DOWN = 0  # It has no working Pod.
    OTHER = 1
    RECOVERED = 2  # It still has Pods on a broken node, but enough working ones elsewhere.


class Suspect(NamedTuple):
    """Objects that are in trouble for one reason, and the object whose explanation has that reason."""

    objects: list[Stored]
    evidence: Stored


class Health:
    """One check of a namespace. It covers the nodes that run its Pods, or `all_nodes`."""

    def __init__(self, past: History, namespace: str, *, all_nodes: bool = False) -> None:
        self._past = past
        self.namespace = namespace
        # The seconds between two steps of the controllers. In a snapshot, the last change always seems to be new.
        self._moment = 0 if past.source is Source.SNAPSHOT else 2
        self.pods = self._living("Pod")
        self.progressing: list[Stored] = []  # Workloads and Pods that are starting or stopping, without an error.
        self._workloads = {(kind, each.key): each for kind in WORKLOADS for each in self._living(kind)}
        self.workloads = [each for each in self._workloads.values() if self.owner_of(each) is each]
        self._pods_of: dict[str, list[Stored]] = {}  # By the UID of their workload.
        for pod in self.pods:
            self._pods_of.setdefault(self.owner_of(pod).uid, []).append(pod)
        self._found: dict[str, Suspect] = {}  # By the UID of the evidence.
        self._suspect_of: dict[str, Suspect] = {}  # By the UID of each affected object.
        self._broken_nodes = self._find_broken_nodes(past.keys("Node") if all_nodes else ())
        self._cordoned_nodes = {
            each.name: each
            for each in past.living("Node", naming="unschedulable")
            if field(each.object, "spec.unschedulable")
        }

    def suspects(self) -> Iterator[Suspect]:
        """Yields the objects in trouble, beginning with the nodes."""
        for node in self._broken_nodes.values():
            self._add(node, node)
        for each in (*self._workloads.values(), *self.pods):
            if self.owner_of(each) is each:
                self._check_workload(each, self._pods_of.get(each.uid, []))
        self._check_claims()
        self._check_services()
        for ingress in self._living("Ingress"):
            self._check_ingress(ingress)
        for autoscaler in self._living("HorizontalPodAutoscaler"):
            self._check_autoscaler(autoscaler)
        self._check_deletions()
        yield from self._found.values()

    # -- workloads -------------------------------------------------------------------------------------

    def _find_broken_nodes(self, others: Iterable[str]) -> dict[str, Stored]:
        active = (pod for pod in self.pods if field(pod.object, "status.phase") not in ("Succeeded", "Failed"))
        names = dict.fromkeys([*(field(pod.object, "spec.nodeName") for pod in active), *others])
        nodes = filter(None, (self._past.get("Node", name) for name in names if name))
        return {each.name: each for each in nodes if not is_ready(each.object) or node_outage(self._past, each.name)}

    def owner_of(self, stored: Stored) -> Stored:
        """The Deployment of a Pod, for example, or else the object itself. A Job is not replaced with its CronJob."""
        return workload_of(stored, lambda kind, key: None if kind == "CronJob" else self._workloads.get((kind, key)))

    def damage_of(self, stored: Stored) -> Damage:
        """Counts the working Pods of a workload. A Pod on a broken node does not work, even if it shows as Ready."""
        obj = stored.object
        if obj["kind"] not in ("Pod", *WORKLOADS):
            return Damage.OTHER
        pods = self._pods_of.get(stored.uid, [])
        reachable = [pod.object for pod in pods if field(pod.object, "spec.nodeName") not in self._broken_nodes]
        working = sum(is_ready(pod) and not _is_moving(pod) for pod in reachable)
        if not working:
            return Damage.DOWN
        desired = field(obj, "spec.replicas")
        is_replaced = desired is not None and working >= desired and len(reachable) < len(pods)
        return Damage.RECOVERED if is_replaced else Damage.OTHER

    def _check_workload(self, workload: Stored, pods: list[Stored]) -> None:
        obj = workload.object
        if obj["kind"] == "CronJob":  # Its status does not show that it cannot create a Job.
            blocking = standing_of(self._past, subject_name(workload), workload).blocking
            if any(each.rule.endswith(FAILED_SYNC) for each in blocking):
                self._add(workload, workload)
            return
        if obj["kind"] == "Job" and self._is_job_over(workload):
            return
        is_short = lacks_pods(obj)
        has_failed = condition(obj, "Failed").get("status") == "True"
        if obj["kind"] not in ("Job", "Pod") and not is_short:  # Failed Pods stay after they have been replaced.
            pods = [pod for pod in pods if field(pod.object, "status.phase") != "Failed"]
        pods = sorted(pods, key=lambda pod: pod.object["metadata"].get("creationTimestamp", ""), reverse=True)
        troubled = None
        for pod in pods:
            node = self._broken_nodes.get(field(pod.object, "spec.nodeName"))
            if node is not None and field(pod.object, "status.phase") not in ("Succeeded", "Failed"):
                self._add(workload, node)
            elif troubled is None and self._is_troubled(pod.object):
                troubled = pod
        is_moving = any(_is_moving(pod.object) for pod in pods)
        if troubled is not None or has_failed or condition(obj, "ReplicaFailure").get("status") == "True":
            self._add(workload, troubled or workload)
        elif workload.uid in self._suspect_of:
            return
        elif is_moving or (is_short and self._is_pausing(workload, pods)):
            self.progressing.append(workload)
        elif is_short:
            self._add(workload, workload)
        else:
            self._check_drain(workload, pods)

    def _check_drain(self, workload: Stored, pods: list[Stored]) -> None:
        """Lists the cordoned nodes from which the Pods of a healthy workload cannot be evicted."""
        for pod in pods:
            node = self._cordoned_nodes.get(field(pod.object, "spec.nodeName"))
            if node is not None and drain_blockers(self._past, pod):
                self._add(node, node)
                self._add(workload, node)

    def _is_job_over(self, job: Stored) -> bool:
        """Whether a Job is complete, or a later Job of its CronJob has taken its place."""
        owner = controller_of(job.object)
        created = job.object["metadata"].get("creationTimestamp", "")
        later = (
            each
            for each in self._workloads.values()
            if owner and controller_of(each.object) == owner and each.object["metadata"]["creationTimestamp"] > created
        )
        if condition(job.object, "Failed").get("status") == "True":
            return any(not field(each.object, "status.active") for each in later)
        return condition(job.object, "Complete").get("status") == "True"

    def _is_pausing(self, workload: Stored, pods: list[Stored]) -> bool:
        """Whether a workload is between two steps: it is new, or waits for `minReadySeconds`."""
        seconds = (field(workload.object, "spec.minReadySeconds") or 0) + self._moment
        times = [condition(pod.object, "Ready").get("lastTransitionTime") for pod in pods]
        return any(self._age(each) < seconds for each in (*times, workload.object["metadata"].get("creationTimestamp")))

    def _is_troubled(self, pod: Object) -> bool:
        status = pod.get("status") or {}
        if "deletionTimestamp" in pod["metadata"]:
            return self._is_stuck(pod)
        if status.get("phase") in ("Succeeded", "Failed"):
            return bool(status["phase"] == "Failed")
        if any(map(self._is_failing, container_statuses(pod))):
            return True
        if is_ready(pod):
            return False
        if condition(pod, "PodScheduled").get("reason") == "Unschedulable" and not status.get("nominatedNodeName"):
            return self._age(pod["metadata"].get("creationTimestamp")) >= self._moment  # Its PVC may follow at once.
        since = condition(pod, "Ready").get("lastTransitionTime") or pod["metadata"].get("creationTimestamp")
        starts = [field(each, "state.running.startedAt") for each in status.get("containerStatuses") or ()]
        was_ready = bool(starts) and all(each and self._age(each) > self._age(since) + self._moment for each in starts)
        initialized = condition(pod, "Initialized").get("lastTransitionTime")
        waited = min(self._age(since), self._age(initialized))
        return waited > GRACE_SECONDS + (0 if was_ready else _startup_seconds(pod))

    def _is_failing(self, container: Object) -> bool:
        """Whether a container has failed, or has restarted repeatedly and not yet run much longer than before."""
        if (field(container, "state.waiting.reason") or STARTING[0]) not in STARTING:
            return True
        if field(container, "state.terminated"):
            return bool(field(container, "state.terminated.exitCode"))
        last = field(container, "lastState.terminated") or {}
        if container.get("restartCount", 0) < 2 or not last.get("startedAt"):
            return False
        if last.get("reason") == "Unknown":  # Its node was restarted.
            return False
        lasted = self._age(last["startedAt"]) - self._age(last.get("finishedAt"))
        return lasted < RESTART_SECONDS and self._age(field(container, "state.running.startedAt")) < 2 * lasted + 5

    # -- other kinds -----------------------------------------------------------------------------------

    def _check_deletions(self) -> None:
        """Lists the objects that a finalizer keeps."""
        candidates = list(self.workloads)
        for kind in CHECKED_KINDS:
            deleted = self._past.living(kind, naming="deletionTimestamp")
            candidates += [each for each in deleted if each.namespace == self.namespace]
        candidates += filter(None, [self._past.get("Namespace", self.namespace)])
        for each in candidates:
            if self._is_stuck(each.object) and each.uid not in self._suspect_of and each not in self.progressing:
                self._add(each, each)

    def _check_claims(self) -> None:
        users = {name: pod for pod in self.pods for name in claim_names(pod.object).values()}
        for claim in self._living("PersistentVolumeClaim"):
            user = users.get(claim.name)
            suspect = None if user is None else self._suspect_of.get(self.owner_of(user).uid)
            if self._is_stuck(claim.object):
                self._add(claim, claim)
            elif field(claim.object, "status.phase") == "Bound":
                continue
            elif suspect is not None:
                self._add(claim, suspect.evidence)
            elif self._age(field(claim.object, "metadata.creationTimestamp")) >= self._moment and not self._awaits_pod(
                claim
            ):
                self._add(claim, claim)

    def _awaits_pod(self, claim: Stored) -> bool:
        name = field(claim.object, "spec.storageClassName")
        found = self._past.get("StorageClass", name) if name else None
        is_pending = field(claim.object, "status.phase") == "Pending"
        return is_pending and found is not None and found.object.get("volumeBindingMode") == "WaitForFirstConsumer"

    def _check_services(self) -> None:
        served = {
            labels_of(each.object).get("kubernetes.io/service-name")
            for each in self._living("EndpointSlice")
            if each.object.get("ports")
            and any(is_endpoint_ready(endpoint) for endpoint in each.object.get("endpoints") or ())
        }
        has_slices = self._past.knows("EndpointSlice", self.namespace)
        for service in self._living("Service"):
            if not selector_of(service.object) or service.name in served:
                continue
            pods = [pod for pod in self.pods if selects(service.object, pod.namespace, labels_of(pod.object))]
            if any(is_ready(pod.object) for pod in pods) and not (has_slices and field(service.object, "spec.ports")):
                continue
            phases = {field(pod.object, "status.phase") for pod in pods}
            if phases == {"Succeeded"} and field(service.object, "spec.clusterIP") == "None":
                continue  # It has given DNS names to the Pods of a Job.
            owners = [self.owner_of(pod) for pod in pods] or [
                each
                for each in self._workloads.values()
                if selects(service.object, each.namespace, field(each.object, "spec.template.metadata.labels"))
            ]
            if suspect := next(filter(None, (self._suspect_of.get(each.uid) for each in owners)), None):
                self._add(service, suspect.evidence)
            elif not any(each is other for each in self.progressing for other in owners):
                self._add(service, service)

    def _check_ingress(self, ingress: Stored) -> None:
        obj = ingress.object
        paths = (path for rule in field(obj, "spec.rules") or () for path in field(rule, "http.paths") or ())
        backends = (field(obj, "spec.defaultBackend"), *(path.get("backend") for path in paths))
        names = [name for each in backends if each and (name := field(each, "service.name"))]
        services = [self._past.get("Service", f"{self.namespace}/{name}") for name in names]
        blocking = standing_of(self._past, subject_name(ingress), ingress).blocking
        is_refused = any(each.decision and each.decision.rule.effect is Effect.REFUSES for each in blocking)
        is_old = self._age(obj["metadata"].get("creationTimestamp")) > GRACE_SECONDS
        lacks_service = None in services and self._past.knows("Service", self.namespace)
        if is_refused or lacks_service or (is_old and not field(obj, "status.loadBalancer.ingress")):
            self._add(ingress, ingress)
        elif suspect := next(filter(None, (self._suspect_of.get(each.uid) for each in services if each)), None):
            self._add(ingress, suspect.evidence)

    def _check_autoscaler(self, autoscaler: Stored) -> None:
        for type_ in ("AbleToScale", "ScalingActive"):
            entry = condition(autoscaler.object, type_)
            is_early = "did not receive" in entry.get("message", "") or "no metrics returned" in entry.get(
                "message", ""
            )
            is_failing = entry.get("status") == "False" and entry.get("reason") != "ScalingDisabled"
            early_seconds = METRICS_SECONDS + extra_delays(self._past.flags).polling
            if is_failing and not (is_early and self._age(entry.get("lastTransitionTime")) < early_seconds):
                self._add(autoscaler, autoscaler)

    # -- shared ----------------------------------------------------------------------------------------

    def _add(self, affected: Stored, evidence: Stored) -> None:
        suspect = self._found.setdefault(evidence.uid, Suspect([], evidence))
        if not any(each is affected for each in suspect.objects):
            suspect.objects.append(affected)
        self._suspect_of.setdefault(affected.uid, suspect)

    def _living(self, kind: str) -> Sequence[Stored]:
        return self._past.living_in(kind, self.namespace)

    def _is_stuck(self, obj: Object) -> bool:
        """Whether a deleted object should be gone by now. The deletionTimestamp is the end of its grace period."""
        return (
            "deletionTimestamp" in obj["metadata"] and self._age(obj["metadata"]["deletionTimestamp"]) > GRACE_SECONDS
        )

    def _age(self, timestamp: str | None) -> float:
        now_ns = self._past.began_unix_ns + self._past.now_ns
        return (now_ns - parse_timestamp_ns(timestamp)) / 1e9 if timestamp else float("inf")


def _is_moving(pod: Object) -> bool:
    is_finished = field(pod, "status.phase") in ("Succeeded", "Failed")
    return "deletionTimestamp" in pod["metadata"] or not (is_finished or is_ready(pod))


def _startup_seconds(pod: Object) -> float:
    """How long the probes of a Pod allow it to take before it is ready. Sidecars start one after the other."""
    spec = pod["spec"]
    return sum(map(_probe_seconds, spec.get("initContainers") or ())) + max(map(_probe_seconds, spec["containers"]))


def _probe_seconds(container: Object) -> float:
    startup = container.get("startupProbe") or {}
    readiness = container.get("readinessProbe") or {}
    seconds: float = startup.get("initialDelaySeconds", 0) + readiness.get("initialDelaySeconds", 0)
    seconds += startup.get("periodSeconds", 0) * startup.get("failureThreshold", 0)
    passing: float = readiness.get("periodSeconds", 0) * readiness.get("successThreshold", 1)
    return float(seconds + max(0, passing - PROBE_PERIOD_SECONDS))
