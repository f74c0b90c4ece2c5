"""Properties of the controllers that count Pods or Jobs."""

from collections.abc import Iterator

from kubesim.sim.clock import parse_timestamp
from kubesim.testing.whole_cluster.state import ApiObject
from kubesim.testing.whole_cluster.store_history import Write

REPLICA_CONTROLLERS = ("replicaset-controller", "replication-controller")


def possible_pods(write: Write, owner: ApiObject) -> list[ApiObject]:
    """All revisions of active Pods that a controller may still count after its write."""
    pods = dict.fromkeys(pod for view in write.views for pod in view.owned(owner))
    return [pod for pod in pods if pod.is_active and write.history.deleted_by.get(pod.uid) != write.by]


def certain_pods(write: Write, owner: ApiObject) -> list[ApiObject]:
    """The active Pods that a controller must count after its write."""
    return [pod for pod in write.after.owned(owner) if pod.is_active and "app" in pod.labels]


def replica_sets(write: Write) -> Iterator[str]:
    """It creates no surplus Pod, deletes no Pod that it needs, and deletes Pods that are not ready first."""
    if write.by not in REPLICA_CONTROLLERS or not write.is_reliable or write.new.kind != "Pod":
        return
    if not (owners := write.owners()):
        return
    replicas = [owner.spec["replicas"] for owner in owners]
    if write.creates("Pod") and (count := len(certain_pods(write, owners[0]))) > max(replicas):
        yield f"{owners[0]} has {count} Pods instead of {max(replicas)}"
    if write.deletes("Pod"):
        was_ready = all(pod.is_ready for pod in write.versions(write.new))
        remaining = {pod.uid for pod in possible_pods(write, owners[0]) if pod.is_ready or not was_ready}
        if len(remaining) < min(replicas):
            yield f"{owners[0]} deleted {write.new}, and keeps {len(remaining)} of {min(replicas)} that are as ready"


def availability(write: Write) -> Iterator[str]:
    """A status counts no Pod as available before it has been ready for long enough."""
    owner = write.new
    if owner.kind not in ("ReplicaSet", "ReplicationController", "StatefulSet", "DaemonSet") or write.old is None:
        return
    path = "status.numberAvailable" if owner.kind == "DaemonSet" else "status.availableReplicas"
    if owner.get(path, 0) <= write.old.get(path, 0) or write.history.faults.has_had("skew"):
        return
    # As upstream, a status update is retried by name, so it can reach an object that has replaced the one it is for.
    if any((other := view.get(owner.kind, owner.name)) and other.uid != owner.uid for view in write.views):
        return
    minimum = min(each.spec.get("minReadySeconds", 0) for each in write.versions(owner))
    clock = write.history.cluster.sim.clock
    latest = clock.unix_seconds() - (clock.now() - write.after.seconds) - minimum + 0.001
    pods = dict.fromkeys(pod for view in write.views for pod in view.owned(owner))
    ready = (each for pod in pods for each in write.versions(pod) if each.has("Ready"))
    available = {pod.uid for pod in ready if parse_timestamp(pod.condition("Ready")["lastTransitionTime"]) <= latest}
    if write.by and owner.get(path) > len(available):
        yield f"{owner} reports {owner.get(path)} available Pods, but has {len(available)}"


def jobs(write: Write) -> Iterator[str]:
    """A Job runs no more Pods than it needs, and ends only when it should."""
    if write.by != "job-controller":
        return
    if write.new.kind == "Job" and write.old is not None:
        yield from job_outcome(write.old, write.new)
    if not write.creates("Pod") or not write.is_reliable or not (owners := write.owners()):
        return
    pods = certain_pods(write, owners[0])
    if len(pods) > (limit := max(map(active_max, owners))):
        yield f"{owners[0]} has {len(pods)} active Pods, but may have {limit}"
    indexes = [pod.labels.get("batch.kubernetes.io/job-completion-index", pod.uid) for pod in pods]
    if len(set(indexes)) < len(indexes):
        yield f"{owners[0]} runs an index twice"
    if owners[0].spec["podReplacementPolicy"] == "Failed":
        unfinished = sum(not pod.is_finished for pod in write.after.owned(owners[0]))
        if unfinished > limit:
            yield f"{owners[0]} replaced a Pod that is still terminating"


def active_max(job: ApiObject) -> int:
    """The number of Pods that a Job may run now."""
    if job.spec["suspend"] or job.has("Failed") or job.has("FailureTarget"):
        return 0
    if job.status.get("failed", 0) > job.spec["backoffLimit"]:
        return 0
    parallelism: int = job.spec["parallelism"]
    missing: int = job.spec.get("completions", parallelism) - job.status.get("succeeded", 0)
    return min(parallelism, missing)


def job_outcome(old: ApiObject, job: ApiObject) -> Iterator[str]:
    """A terminal condition is final, and agrees with the Job's counts."""
    if any(old.has(name) and not job.has(name) for name in ("Complete", "Failed")):
        yield f"{job} is no longer finished"
    required = 1 if "successPolicy" in job.spec else job.spec.get("completions", 1)
    if job.has("Complete") and job.status.get("succeeded", 0) < required:
        yield f"{job} is Complete with too few completions"
    counts_pods = job.get("spec.template.spec.restartPolicy") == "Never"
    has_given_up = job.condition("Failed").get("reason") == "BackoffLimitExceeded"
    if counts_pods and has_given_up and job.status.get("failed", 0) <= job.spec["backoffLimit"]:
        yield f"{job} failed within its backoffLimit"


def cron_jobs(write: Write) -> Iterator[str]:
    """A suspended CronJob starts no Job, and only the policy Allow runs two at once."""
    if not write.creates("Job") or write.by != "cronjob-controller" or not (owners := write.owners()):
        return
    if all(owner.spec["suspend"] for owner in owners):
        yield f"{owners[0]} is suspended, but created {write.new}"
    if any(owner.spec["concurrencyPolicy"] == "Allow" for owner in owners):
        return
    # As upstream, it overlooks a Job that it failed to record in its status.
    for reference in owners[0].status.get("active", ()):
        job = write.after.resolve(reference)
        if job and job.is_active and not job.has("Complete") and not job.has("Failed"):
            yield f"{owners[0]} created {write.new} while {job} runs"
