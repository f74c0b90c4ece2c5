"""The progress of workloads. A controller may wait for a blocked Pod only where Kubernetes' does."""

import math
from collections.abc import Iterator

from kubesim.testing.whole_cluster.desired import daemon_nodes, ordinal_of, ordinals, updated_ordinals
from kubesim.testing.whole_cluster.generators.pods import flaw_of
from kubesim.testing.whole_cluster.progress.situation import Situation, wrong_counts
from kubesim.testing.whole_cluster.state import ApiObject

TTL_SECONDS_MAX = 600  # The recovery does not wait for a longer ttlSecondsAfterFinished.


def unobserved(workload: ApiObject) -> Iterator[str]:
    """Reports a spec that its controller has not seen."""
    return wrong_counts(workload, observedGeneration=workload.metadata["generation"])


def outdated(workload: ApiObject, pods: list[ApiObject]) -> Iterator[str]:
    """Reports the Pods whose containers or annotations differ from the template's."""
    template = workload.get("spec.template.spec.containers")[0]
    annotations = workload.get("spec.template.metadata.annotations", {})  # `rollout restart` changes only these.
    for pod in pods:
        differs = any(pod.spec["containers"][0].get(name) != template.get(name) for name in ("image", "env"))
        if differs or not annotations.items() <= pod.annotations.items():
            yield f"{pod} does not have the template of {workload}"


def replica_sets(situation: Situation) -> Iterator[str]:
    """It has exactly its replicas, even if some are blocked, and its status counts them."""
    for workload in situation.workloads("ReplicaSet", "ReplicationController"):
        selector = workload.spec["selector"]
        if workload.kind == "ReplicationController":
            selector = {"matchLabels": selector}
        selected = [pod for pod in situation.state.selected(selector) if pod.is_active]
        pods = situation.active_pods(workload)
        if len(pods) != workload.spec["replicas"]:
            yield f"{workload} has {len(pods)} Pods instead of {workload.spec['replicas']}"
        yield from (f"{workload} has not released {pod}" for pod in pods if pod not in selected)
        yield from (f"{workload} has not adopted {pod}" for pod in selected if not pod.controller)
        yield from unobserved(workload)
        ready = sum(pod.is_ready for pod in pods)
        yield from wrong_counts(workload, replicas=len(pods), readyReplicas=ready, availableReplicas=ready)


def deployments(situation: Situation) -> Iterator[str]:
    """It replaces old Pods that are flawed or lost. It waits only for new Pods, or with Recreate for lost ones."""
    state = situation.state
    for workload in situation.workloads("Deployment"):
        sets = state.owned(workload, "ReplicaSet")
        pods = [pod for each in sets for pod in state.owned(each)]
        active = [pod for pod in pods if pod.is_active]
        yield from unobserved(workload)
        blocked = [pod for pod in pods if situation.is_blocked(pod)]
        is_recreate = workload.get("spec.strategy.type") == "Recreate"
        is_waiting = is_recreate or any(each.is_terminating for each in sets)
        if workload.spec.get("paused") or (is_waiting and any(pod.node in situation.lost_nodes for pod in pods)):
            continue
        replicas = workload.spec["replicas"]
        if len(active) < replicas:
            yield f"{workload} has {len(active)} Pods instead of {replicas}"
        if flaw_of(workload.get("spec.template.spec")) or any(
            pod.is_active and not flaw_of(pod.spec) for pod in blocked
        ):
            continue
        yield from wrong_counts(workload, replicas=replicas, updatedReplicas=replicas, availableReplicas=replicas)
        yield from outdated(workload, active)
        if not workload.has("Available"):
            yield f"{workload} is not Available"
        if len(sets) > workload.spec["revisionHistoryLimit"] + 1:
            yield f"{workload} keeps more ReplicaSets than its revisionHistoryLimit"


def stateful_sets(situation: Situation) -> Iterator[str]:
    """It has one updated Pod for each ordinal. As upstream, any blocked Pod stops it (kubernetes#67250)."""
    for workload in situation.workloads("StatefulSet"):
        namesakes = [pod for pod in situation.state.all("Pod") if pod.name.rpartition("-")[0] == workload.name]
        if any(map(situation.is_blocked, namesakes)):
            continue
        yield from unobserved(workload)
        pods = situation.active_pods(workload)
        if sorted(map(ordinal_of, pods)) != list(ordinals(workload)):
            yield f"{workload} has the ordinals {sorted(map(ordinal_of, pods))} instead of {list(ordinals(workload))}"
        yield from wrong_counts(workload, replicas=len(pods), readyReplicas=len(pods), availableReplicas=len(pods))
        yield from outdated(workload, [pod for pod in pods if ordinal_of(pod) in updated_ordinals(workload)])


def daemon_sets(situation: Situation) -> Iterator[str]:
    """Each of its nodes has a Pod, and no other node does. A NoSchedule taint removes no Pod."""
    for workload in situation.workloads("DaemonSet"):
        desired = daemon_nodes(workload, situation.state)
        allowed = daemon_nodes(workload, situation.state, effects=("NoExecute",))
        pods = situation.active_pods(workload)
        nodes = [pod.node for pod in pods]
        yield from unobserved(workload)
        if set(nodes) - allowed - {""} or len(desired - set(nodes)) > nodes.count(""):
            yield f"{workload} runs on {sorted(nodes)} instead of {sorted(desired)}"
        # As upstream, a new NoSchedule taint does not trigger a sync, so the status can be outdated.
        if any(map(situation.is_blocked, situation.state.owned(workload))) or desired != allowed:
            continue
        if len(pods) != len(desired):
            yield f"{workload} has {len(pods)} Pods for {len(desired)} nodes"
        yield from wrong_counts(workload, numberAvailable=len(desired))
        if workload.get("spec.updateStrategy.type") != "OnDelete":
            yield from wrong_counts(workload, updatedNumberScheduled=len(desired))
            yield from outdated(workload, pods)


def jobs(situation: Situation) -> Iterator[str]:
    """It completes, fails or is paused, and then runs nothing. With a TTL, it is deleted."""
    for job in situation.workloads("Job"):
        is_external = job.spec.get("managedBy") not in (None, "kubernetes.io/job-controller")
        if is_external or any(map(situation.is_blocked, situation.state.owned(job))):
            continue
        ends = [name for name in ("Complete", "Failed") if job.has(name)]
        is_paused = job.spec["parallelism"] == 0 or (job.spec["suspend"] and job.has("Suspended"))
        if len(ends) != 1 and not is_paused:
            yield f"{job} has the terminal conditions {ends}"
        if ends and job.spec.get("ttlSecondsAfterFinished", math.inf) <= TTL_SECONDS_MAX:
            yield f"{job} has outlived its ttlSecondsAfterFinished"
        yield from wrong_counts(job, active=0, terminating=0)


def cron_jobs(situation: Situation) -> Iterator[str]:
    """It lists only running Jobs as active, and keeps its history limits."""
    for workload in situation.workloads("CronJob"):
        for reference in workload.status.get("active", ()):
            job = situation.state.resolve(reference)
            if job is None or job.has("Complete") or job.has("Failed"):
                yield f"{workload} lists Job {reference['name']} as active"
        owned = [job for job in situation.state.owned(workload, "Job") if not job.is_terminating]
        for end, limit in (("Complete", "successfulJobsHistoryLimit"), ("Failed", "failedJobsHistoryLimit")):
            if sum(job.has(end) for job in owned) > workload.spec[limit]:
                yield f"{workload} keeps more Jobs than its {limit}"
