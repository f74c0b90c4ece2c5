"""How many Pods of a row are ready, and the word that sums this up."""

from collections.abc import Collection, Mapping
from typing import NamedTuple

from kubesim.api.conditions import condition, is_active
from kubesim.api.stored import Object
from kubesim.presentation.figures.cluster_state import WORKLOAD_KINDS, ClusterState, kind_of, node_of
from kubesim.presentation.figures.whole_cluster.views import Verdict
from kubesim.presentation.picture.entries import counts, owner_of
from kubesim.presentation.picture.revisions import revision_key, revision_number


class Availability(NamedTuple):
    """The count, the verdict and the staleness of a `Row`."""

    ratio: str = ""
    verdict: Verdict = ""
    is_stale: bool = False


def availability_of(cluster: ClusterState, key: str, pods: Mapping[str, Object], off: Collection[str]) -> Availability:
    """Judges the object `key` by its Pods. `off` has the nodes that are powered off."""
    kind = kind_of(key)
    obj = cluster.get(key)
    if obj is None and kind in WORKLOAD_KINDS and not any(map(is_active, pods.values())):
        return Availability(verdict="deleted")
    if kind == "CronJob":
        return _of_cron_job(cluster, key, pods)
    if kind == "Job" and obj:
        return Availability("{}/{}".format(*counts("Job", obj)), _job_verdict(cluster, key, pods))
    phases = {(pod.get("status") or {}).get("phase") for pod in pods.values()}
    desired = _desired(kind, obj)
    if desired is None and phases <= {"Succeeded", "Failed"}:
        return Availability(verdict="failed" if "Failed" in phases else "done" if phases else "")
    if desired is None:
        desired = max(1, sum(map(is_active, pods.values())))
    ready = [pod for each, pod in pods.items() if cluster.pod_state(each) == "ready"]
    # A DaemonSet keeps its Pod on a node that gets a NoSchedule taint, but no longer counts it.
    counted = min(len(ready), counts(kind, obj)[0]) if obj and kind == "DaemonSet" else len(ready)
    running = min(counted, sum(node_of(pod) not in off for pod in ready))
    verdict: Verdict = "" if running >= desired else "degraded" if running else "down"
    if verdict == "down" and not _has_condition(obj or {}, "ReplicaFailure", "True"):
        is_starting = (_is_starting(cluster, each, pod, off) for each, pod in pods.items())
        verdict = "waiting" if all(is_starting) else "down"
    if obj and running and running == counted and _is_stuck(cluster, key, obj, pods, off):
        verdict = "stuck"
    return Availability(f"{counted}/{desired}", verdict, running < counted)


def _of_cron_job(cluster: ClusterState, key: str, pods: Mapping[str, Object]) -> Availability:
    """Only the Jobs that were created after the last success count."""
    succeeded = ((cluster.get(key) or {}).get("status") or {}).get("lastSuccessfulTime") or ""
    own = {each: job for each, job in cluster.all("Job").items() if owner_of(job) == key}
    recent = [each for each, job in own.items() if job["metadata"].get("creationTimestamp", "") >= succeeded]
    if any(_job_verdict(cluster, each, pods) in ("failing", "failed") for each in recent) or _is_refused(cluster, key):
        return Availability(verdict="failing")
    return Availability()


def _job_verdict(cluster: ClusterState, key: str, pods: Mapping[str, Object]) -> Verdict:
    job = cluster.get(key) or {}
    if _has_condition(job, "Failed", "True"):
        return "failed"
    if _has_condition(job, "Complete", "True"):
        return "done"
    if (job.get("spec") or {}).get("suspend"):
        return ""
    own = [each for each, pod in pods.items() if owner_of(pod) == key]
    active = [each for each in own if is_active(pods[each])]
    if any(cluster.pod_state(each) == "stopped" for each in active):
        return "failing"
    # Pods that get no node or no quota only wait for their turn, as long as others run.
    is_blocked = _is_refused(cluster, key) or any(_is_unschedulable(pods[each]) for each in active)
    if is_blocked and not any(node_of(pods[each]) for each in active):
        return "failing"
    # A retry has not recovered from the failure before it until it is ready.
    started = [state for state in map(cluster.pod_state, own) if state in ("ready", "completed", "stopped")]
    return "failing" if started[-1:] == ["stopped"] else ""


def _is_stuck(cluster: ClusterState, key: str, obj: Object, pods: Mapping[str, Object], off: Collection[str]) -> bool:
    """Whether a rollout is unfinished, and its new Pods cannot be created, scheduled or started."""
    if not _is_rolling(kind_of(key), obj):
        return False
    is_reported = _has_condition(obj, "ReplicaFailure", "True") or _has_condition(obj, "Progressing", "False")
    if is_reported or _is_refused(cluster, key):
        return True
    revisions = {each: revision_key(pod) for each, pod in pods.items() if is_active(pod)}
    numbers = {each: revision_number(cluster.get(each) or {"metadata": {}}) for each in revisions.values()}
    if len(numbers) < 2:
        return False
    newest = max(reversed(revisions.values()), key=numbers.__getitem__)
    new = [each for each, revision in revisions.items() if revision == newest]
    if any(cluster.pod_state(each) == "stopped" for each in new):
        return True
    frees_room = any(cluster.pod_state(each) == "terminating" and node_of(pod) not in off for each, pod in pods.items())
    return not frees_room and any(_is_unschedulable(pods[each]) for each in new)


def _is_rolling(kind: str, obj: Object) -> bool:
    status = obj.get("status") or {}
    if kind == "DaemonSet":
        return bool(status.get("updatedNumberScheduled", 0) < status.get("currentNumberScheduled", 0))
    return kind in ("Deployment", "StatefulSet") and status.get("updatedReplicas", 0) < status.get("replicas", 0)


def _is_unschedulable(pod: Object) -> bool:
    return _has_condition(pod, "PodScheduled", "False")


def _is_refused(cluster: ClusterState, key: str) -> bool:
    """Only a Deployment has a condition for a rejected write. For other kinds, the controller's decision tells."""
    return any(each.rule.id.endswith(".request-failed") for each in cluster.decisions(key))


def _desired(kind: str, obj: Object | None) -> int | None:
    """None for a Pod, and for a custom resource that is not recorded or has no `spec.replicas`."""
    if obj and kind in WORKLOAD_KINDS:
        return counts(kind, obj)[1]
    spec = (obj or {}).get("spec")
    replicas = spec.get("replicas") if isinstance(spec, dict) else None
    return replicas if type(replicas) is int and replicas >= 0 else None


def _is_starting(cluster: ClusterState, key: str, pod: Object, off: Collection[str]) -> bool:
    is_blocked = node_of(pod) in off or _is_unschedulable(pod)
    return cluster.pod_view(key).caption in ("Pending", "starting") and not is_blocked


def _has_condition(obj: Object, name: str, status: str) -> bool:
    return condition(obj, name).get("status") == status
