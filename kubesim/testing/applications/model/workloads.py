"""The workloads of a cluster that keep Pods running: their Pods, and whether they have reached their desired state."""

from typing import NamedTuple

from kubesim.api.conditions import is_ready
from kubesim.api.meta import controller_of, field
from kubesim.api.ownership import controllers_of
from kubesim.api.resources import (
    CRON_JOBS,
    DAEMON_SETS,
    DEPLOYMENTS,
    JOBS,
    PODS,
    REPLICA_SETS,
    REPLICATION_CONTROLLERS,
    STATEFUL_SETS,
    Resource,
)
from kubesim.api.services import MIRROR_POD, TERMINAL_PHASES
from kubesim.api.stored import Object, Stored
from kubesim.cluster import SimCluster
from kubesim.containers.behaviour import Behaviour
from kubesim.containers.profile import BEHAVIOUR_ANNOTATION, BehaviourError, annotated_behaviours

RESOURCES = {
    row.kind: row for row in (DEPLOYMENTS, STATEFUL_SETS, DAEMON_SETS, REPLICA_SETS, REPLICATION_CONTROLLERS, PODS)
}
BATCH_RESOURCES = {row.kind: row for row in (JOBS, CRON_JOBS)}


class Workload(NamedTuple):
    """A controller of Pods that has no controller itself, or a Pod without one."""

    kind: str
    namespace: str
    name: str

    @property
    def key(self) -> str:
        """NAMESPACE/NAME."""
        return f"{self.namespace}/{self.name}"

    @property
    def subject(self) -> str:
        """`Deployment default/web`."""
        return f"{self.kind} {self.key}"

    @property
    def resource(self) -> Resource:
        """Its API resource."""
        return RESOURCES.get(self.kind) or BATCH_RESOURCES[self.kind]


def workloads_of(cluster: SimCluster) -> list[Workload]:
    """All workloads, except for Jobs, static Pods and Pods that run to completion."""
    return [
        Workload(kind, stored.namespace, stored.name)
        for kind, resource in RESOURCES.items()
        for stored in cluster.all(resource)
        if controller_of(stored.object) is None and (resource is not PODS or _keeps_running(stored.object))
    ]


def pod_templates(cluster: SimCluster) -> dict[Workload, Object]:
    """The Pod template of each workload, Job and CronJob, whether or not it has Pods now."""
    found = {each: pod_template(current(cluster, each)) for each in workloads_of(cluster)}
    for kind, resource in BATCH_RESOURCES.items():
        for stored in (each for each in cluster.all(resource) if controller_of(each.object) is None):
            found[Workload(kind, stored.namespace, stored.name)] = pod_template(stored.object)
    return found


def _keeps_running(pod: Object) -> bool:
    return pod["spec"]["restartPolicy"] == "Always" and MIRROR_POD not in (pod["metadata"].get("annotations") or {})


def pods_by_workload(cluster: SimCluster) -> dict[Workload, list[Stored]]:
    """The Pods that have not ended, including those that are terminating."""
    found: dict[Workload, list[Stored]] = {}
    for pod in cluster.all(PODS):
        if field(pod.object, "status.phase") not in TERMINAL_PHASES:
            found.setdefault(workload_of(cluster, pod), []).append(pod)
    return found


def workload_of(cluster: SimCluster, stored: Stored) -> Workload:
    """The topmost controller of a Pod or a ReplicaSet, or else the object itself. For a CronJob's Pod, the Job."""

    def find(kind: str, key: str) -> Stored | None:
        return cluster.get(REPLICA_SETS, key) if kind == REPLICA_SETS.kind else None

    controllers = list(controllers_of(stored.object, find))
    if not controllers:
        return Workload(stored.object["kind"], stored.namespace, stored.name)
    return Workload(controllers[-1].kind, stored.namespace, controllers[-1].name)


def target_of(autoscaler: Stored) -> Workload:
    """The workload that a HorizontalPodAutoscaler scales. It may not exist, or have a custom kind."""
    reference = autoscaler.object["spec"]["scaleTargetRef"]
    return Workload(reference["kind"], autoscaler.namespace, reference["name"])


def current(cluster: SimCluster, workload: Workload) -> Object:
    """The latest state of a workload that exists."""
    stored = cluster.get(workload.resource, workload.key)
    assert stored is not None, "only a Pod can be gone"
    return stored.object


def pod_template(workload: Object) -> Object:
    """The metadata and spec of a workload's Pods."""
    owner = workload["spec"].get("jobTemplate", workload)
    template: Object = owner["spec"].get("template", owner)
    return template


def containers_of(template: Object) -> list[Object]:
    """The containers of a Pod or a Pod template that keep running, including sidecars."""
    spec = template["spec"]
    sidecars = [each for each in spec.get("initContainers", ()) if each.get("restartPolicy") == "Always"]
    return [*spec["containers"], *sidecars]


def annotated_start_seconds(template: Object, container: Object) -> float:
    """The `readyAfter` of a container in the behavior annotation of its Pod or Pod template; 0 if it has none."""
    behaviour = annotated_behaviour(template, container["name"])
    return 0 if behaviour is None else behaviour.ready_after_seconds


def annotated_behaviour(template: Object, container: str) -> Behaviour | None:
    """What the behavior annotation of a Pod or Pod template states for a container."""
    annotation = (field(template, "metadata.annotations") or {}).get(BEHAVIOUR_ANNOTATION)
    try:
        behaviours = annotated_behaviours(annotation) if annotation else {}
    except BehaviourError:  # The kubelet reports it.
        return None
    return behaviours.get(container) or behaviours.get("")


def labels_of(obj: Object) -> dict[str, str]:
    """The labels of an object or a Pod template."""
    return field(obj, "metadata.labels") or {}


def desired_replicas(workload: Object) -> int:
    """The number of Pods that a workload should have."""
    if workload["kind"] == "DaemonSet":
        return int(field(workload, "status.desiredNumberScheduled") or 0)
    return int(workload["spec"].get("replicas", 1))


def can_roll_out(workload: Object) -> bool:
    """Whether a change of the Pod template replaces the Pods."""
    if workload["kind"] == "Deployment":
        return not workload["spec"].get("paused")
    return bool(field(workload, "spec.updateStrategy.type") == "RollingUpdate")


def is_complete(workload: Object) -> bool:
    """Whether a workload has exactly its desired Pods, all of them updated and available."""
    kind = workload["kind"]
    if kind == "Pod":
        return is_ready(workload)
    status = workload.get("status") or {}
    if status.get("observedGeneration") != workload["metadata"].get("generation"):
        return False
    desired = desired_replicas(workload)
    names = ("replicas", "availableReplicas", "updatedReplicas")
    if kind == "DaemonSet":
        names = ("currentNumberScheduled", "numberAvailable", "updatedNumberScheduled")
    existing, available, updated = (status.get(name, 0) for name in names)
    partition = field(workload, "spec.updateStrategy.rollingUpdate.partition") or 0
    is_updated = not can_roll_out(workload) or updated >= desired - partition
    return bool(existing == available == desired and is_updated)
