"""Checks the cluster before the change: a result says nothing about an application that was not running."""

from collections import Counter
from collections.abc import Iterator

from kubesim.addons.catalogue import SYSTEM_NAMESPACES
from kubesim.api.conditions import condition, is_ready
from kubesim.api.resources import DAEMON_SETS, EVENTS, JOBS, PODS, REPLICA_SETS, REPLICATION_CONTROLLERS, STATEFUL_SETS
from kubesim.api.stored import Object
from kubesim.cluster import SimCluster
from kubesim.testing.what_if.answer import NotRunning
from kubesim.testing.what_if.causes import Causes
from kubesim.testing.what_if.tracker import PodSnapshot, owner_of, pods_of

WORKLOADS = (REPLICA_SETS, REPLICATION_CONTROLLERS, STATEFUL_SETS, DAEMON_SETS, JOBS)


def has_application(cluster: SimCluster) -> bool:
    """Whether there is a Pod besides static Pods and those of the system and its addons."""
    return any(pod.object["metadata"]["namespace"] not in SYSTEM_NAMESPACES for pod in active_pods(cluster))


def has_changing_pods(cluster: SimCluster) -> bool:
    """Whether a Pod on a running node is not Ready or is terminating, or a StatefulSet waits for minReadySeconds."""
    statuses = (each.object["status"] for each in cluster.all(STATEFUL_SETS))
    if any(each.get("availableReplicas", 0) < each.get("readyReplicas", 0) for each in statuses):
        return True
    down = powered_off(cluster)
    pods = (pod for pod in pods_of(cluster) if pod.node and pod.node not in down and not pod.is_mirror)
    return any(pod.is_leaving or not is_ready(pod.object) for pod in pods)


def powered_off(cluster: SimCluster) -> list[str]:
    """The names of the nodes that are down."""
    return [node.name for node in cluster.nodes if not cluster.faults.hosts[node.name].is_on]


def describe_powered_off(cluster: SimCluster) -> list[str]:
    """The notes about the nodes that are down before the change."""
    return [f"{name} is down, so no Pod can run there" for name in powered_off(cluster)]


def pods_not_running(cluster: SimCluster) -> tuple[NotRunning, ...]:
    """The Pods that are not Ready, that failed and were not replaced, or that could not be created.

    A DaemonSet's Pod on a dead node is left out, because no change can affect it.
    """
    cluster.observer.flush()
    causes = Causes(cluster)
    down = powered_off(cluster)
    unready = [
        NotRunning(pod.owner, pod.key, *causes.state_of(pod.object))
        for pod in active_pods(cluster)
        if not is_ready(pod.object) and not (pod.node in down and "/DaemonSet/" in pod.owner)
    ]
    return (*unready, *failed_pods(cluster, causes), *missing_pods(cluster))


def failed_pods(cluster: SimCluster, causes: Causes) -> Iterator[NotRunning]:
    """The Pods of owners that have only failed Pods."""
    pods = cluster.all(PODS)
    recovered = {owner_of(pod.object) for pod in pods if pod.object["status"]["phase"] != "Failed"}
    for pod in pods:
        if owner_of(pod.object) not in recovered:
            yield NotRunning(owner_of(pod.object), pod.key, *causes.state_of(pod.object))


def missing_pods(cluster: SimCluster) -> Iterator[NotRunning]:
    """One entry for each workload that lacks Pods because the API server refused them."""
    refusals = {
        event.object["involvedObject"].get("uid"): event.object["message"]
        for event in cluster.all(EVENTS)
        if event.object.get("reason") == "FailedCreate"
    }
    counts = Counter(pod.owner for pod in active_pods(cluster))
    for resource in WORKLOADS:
        for workload in cluster.all(resource):
            owner = f"{workload.namespace}/{resource.kind}/{workload.name}"
            if workload.uid in refusals and counts[owner] < desired_pods(resource.kind, workload.object):
                yield NotRunning(owner, "", "FailedCreate", refusals[workload.uid])


def desired_pods(kind: str, workload: Object) -> int:
    """The least number of Pods that a workload should have now."""
    if kind == "DaemonSet":
        return int(workload["status"].get("desiredNumberScheduled", 0))
    if kind == "Job":
        is_idle = workload["spec"].get("suspend") or condition(workload, "Complete").get("status") == "True"
        return 0 if is_idle else 1
    return int(workload["spec"]["replicas"])


def active_pods(cluster: SimCluster) -> list[PodSnapshot]:
    """The Pods that have not ended, without mirror Pods and those that are being deleted."""
    return [pod for pod in pods_of(cluster) if not pod.is_mirror and not pod.is_leaving]
