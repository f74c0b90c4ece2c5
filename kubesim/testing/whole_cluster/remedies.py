"""The commands with which an administrator ends the waits that real Kubernetes does not end by itself."""

from collections.abc import Iterator
from ipaddress import ip_address, ip_network

from kubesim.testing.whole_cluster.desired import daemon_nodes
from kubesim.testing.whole_cluster.generators.commands import patch
from kubesim.testing.whole_cluster.generators.pods import TAINT
from kubesim.testing.whole_cluster.progress.situation import Situation
from kubesim.testing.whole_cluster.state import ApiObject, State
from kubesim.why import ClusterHistory

AMPLE_QUOTA = "100"
WITHOUT_SURGE = {"maxSurge": 0, "maxUnavailable": 1}


def preparations(state: State) -> Iterator[str]:
    """Removes the users' settings with which a cluster never converges."""
    for node in state.all("Node"):
        if any(each["key"] == TAINT for each in node.spec.get("taints", ())):
            yield f"taint node {node.name} {TAINT}-"
    for quota in state.all("ResourceQuota"):
        if quota.get("spec.hard.pods", AMPLE_QUOTA) != AMPLE_QUOTA:
            yield f"patch quota {quota.name} {patch(hard={'pods': AMPLE_QUOTA})}"
    for cron_job in state.all("CronJob"):
        if not cron_job.spec["suspend"]:
            yield f"patch cronjob {cron_job.name} {patch(suspend=True)}"
    for pod in state.all("Pod"):
        is_released = "app" not in pod.labels and not pod.controller
        if is_released and "statefulset.kubernetes.io/pod-name" in pod.labels and not pod.is_terminating:
            yield f"delete pod {pod.name} --wait=false"  # A released Pod blocks its name in a StatefulSet.


def resumptions(state: State) -> Iterator[str]:
    """Undoes cordons, pauses and suspensions."""
    yield from (f"uncordon {each.name}" for each in state.all("Node") if each.spec.get("unschedulable"))
    yield from (f"rollout resume deployment/{each.name}" for each in state.all("Deployment") if each.spec.get("paused"))
    yield from (f"patch job {each.name} {patch(suspend=False)}" for each in state.all("Job") if each.spec["suspend"])


def workarounds(situation: Situation) -> Iterator[str]:
    """Works around the known flaws of Kubernetes that the cluster has met."""
    state = situation.state
    released = situation.history.released
    now = situation.cluster.sim.clock.now()
    history = ClusterHistory(situation.cluster)

    def last_rule(workload: ApiObject) -> str:
        decisions = history.decisions(f"{workload.kind} default/{workload.name}")
        rules = [each.rule.id for each in decisions if each.rule.topic == workload.kind.lower()]
        return rules[-1] if rules else ""

    # The StatefulSet controller does not watch PVCs, so the deletion of a stale PVC triggers no sync.
    for stateful_set in state.all("StatefulSet"):
        if last_rule(stateful_set) == "statefulset.stale-pvc":
            yield f"annotate statefulset {stateful_set.name} --overwrite sync={now:.0f}"
    # A work queue keeps only the earliest timer of a key, and a DaemonSet's status counts no surge Pod. The controller
    # can therefore miss the end of a surge Pod's minReadySeconds.
    for daemon_set in state.all("DaemonSet"):
        nodes = [pod.node for pod in situation.active_pods(daemon_set) if pod.has("Ready")]
        if daemon_set.spec.get("minReadySeconds") and len(nodes) > len(set(nodes)):
            yield f"annotate daemonset {daemon_set.name} --overwrite sync={now:.0f}"
    yield from after_failed_surges(state)
    # The disruption controller does not notice that a Pod has lost the labels of its budget.
    for budget in state.all("PodDisruptionBudget"):
        has_expression = any(each["key"] == "app" for each in budget.get("spec.selector.matchExpressions", ()))
        if budget.get("spec.selector.matchLabels.app") in released or (released and has_expression):
            yield f"annotate pdb {budget.name} --overwrite released=true"
    # A rollout stops while a ReplicaSet has an outdated desired-replicas annotation. That stays if a user has already
    # scaled the ReplicaSet to the new size, or if a Recreate Deployment has two active ReplicaSets.
    for deployment in state.all("Deployment"):
        if last_rule(deployment) == "deployment.scaling-unresolved":
            desired = f"deployment.kubernetes.io/desired-replicas={deployment.spec['replicas']}"
            for replica_set in state.owned(deployment, "ReplicaSet"):
                yield f"annotate replicaset {replica_set.name} --overwrite {desired}"
            yield f"patch deployment {deployment.name} {patch(strategy={'type': 'RollingUpdate'})}"
    yield from after_clocks_set_back(situation, history)
    yield from after_registrations(situation)
    yield from after_lost_sandboxes(situation)


def after_failed_surges(state: State) -> Iterator[str]:
    """Removes the evicted or rejected Pods that a DaemonSet with maxSurge has piled up on a node.

    With maxSurge, a failed Pod is replaced at once, but is deleted only after a back-off of up to 15 minutes. The
    status counts a node's oldest Pod. A kubelet under pressure may also evict one replacement after the other, and
    never reach the Pod that causes the pressure.
    """
    for daemon_set in state.all("DaemonSet"):
        if not daemon_set.get("spec.updateStrategy.rollingUpdate.maxSurge"):
            continue
        failed = [pod for pod in state.owned(daemon_set) if pod.status["phase"] == "Failed"]
        nodes = [node for node in state.all("Node") if sum(pod.node == node.name for pod in failed) > 1]
        if any(node.has("MemoryPressure") or node.has("DiskPressure") for node in nodes):
            yield f"patch daemonset {daemon_set.name} {patch(updateStrategy={'rollingUpdate': WITHOUT_SURGE})}"
        if nodes:
            yield f"delete pod {' '.join(pod.name for pod in failed)} --wait=false --ignore-not-found"


def after_clocks_set_back(situation: Situation, history: ClusterHistory) -> Iterator[str]:
    """Deletes the Lease of a lost node whose last renewal had an earlier time. Such a node stays Ready."""
    for node in situation.lost_nodes:
        if not situation.history.faults.has_had("skew", targets=[node]):
            continue
        rules = [each.rule.id for each in history.decisions(f"Node {node}") if each.rule.topic == "node.heartbeat"]
        if rules[-1:] == ["node.heartbeat.lease-not-later"]:
            yield f"delete lease {node} -n kube-node-lease --ignore-not-found"


def after_registrations(situation: Situation) -> Iterator[str]:
    """Repairs what a node that was deleted leaves behind, if it registers again before its Pods are collected."""
    state = situation.state
    for pod in state.all("Pod"):
        node = state.get("Node", pod.node)
        if node is None or not pod.is_active or not has_outlived_node(pod, situation):
            continue
        # The node can get another Pod CIDR, and then no route leads to the Pod's address.
        address = None if pod.spec.get("hostNetwork") else pod.status.get("podIP")
        if address and "podCIDR" in node.spec and ip_address(address) not in ip_network(node.spec["podCIDR"]):
            yield f"delete pod {pod.name} --wait=false"
        # The new node triggers no sync of a DaemonSet that has a Pod there, so the status does not count the node.
        owner = state.resolve(pod.controller)
        if owner is None or owner.kind != "DaemonSet":
            continue
        if owner.get("status.desiredNumberScheduled") != len(daemon_nodes(owner, state)):
            yield f"annotate daemonset {owner.name} --overwrite sync={situation.cluster.sim.clock.now():.0f}"


def has_outlived_node(pod: ApiObject, situation: Situation) -> bool:
    """Whether a Pod's node was missing at some time."""
    lifetime = (state for state in situation.history.since(0) if state.version_of(pod))
    return not all(state.get("Node", pod.node) for state in lifetime)


def after_lost_sandboxes(situation: Situation) -> Iterator[str]:
    """Deletes the Pods with restartPolicy Never that a reboot has interrupted between two steps of their start.

    The kubelet creates no second sandbox for such a Pod. No container has failed, so it stays Pending
    (kubernetes#118321).
    """
    for pod in situation.state.all("Pod"):
        runtime = situation.cluster.runtimes.get(pod.node)
        is_pending = pod.is_active and pod.status["phase"] == "Pending"
        if runtime is None or not is_pending or pod.spec["restartPolicy"] != "Never":
            continue
        status = runtime.pod_status(pod.uid)
        if status.containers and status.is_finished():
            yield f"delete pod {pod.name} --wait=false"
