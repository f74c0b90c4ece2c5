"""The numbers of succeeded and failed Pods that the figures show for a Job."""

from kubesim.api.stored import Object
from kubesim.controllers.job.indexes import COMPLETION_INDEX, has_index, parse_indexes
from kubesim.controllers.job.state import FINALIZER
from kubesim.presentation.figures.cluster_state import ClusterState
from kubesim.presentation.picture.entries import owner_of


def count_terminated(cluster: ClusterState, key: str, job: Object, phase: str) -> int:
    """Counts the Pods in a terminal phase as the Job controller does, which decides before it updates the status."""
    spec = job.get("spec") or {}
    status = job.get("status") or {}
    uncounted = status.get("uncountedTerminatedPods") or {}
    recorded: int = status.get(phase.lower(), 0) + len(uncounted.get(phase.lower()) or ())
    if phase == "Failed" and "podFailurePolicy" in spec:  # It may ignore a failure.
        return recorded
    listed = {uid for uids in uncounted.values() for uid in uids or ()}
    pods = cluster.of_kind("Pod").values()
    terminated = (
        pod["metadata"] for pod in pods if (pod.get("status") or {}).get("phase") == phase and owner_of(pod) == key
    )
    new = [each for each in terminated if FINALIZER in (each.get("finalizers") or ()) and each.get("uid") not in listed]
    if phase == "Succeeded" and spec.get("completionMode") == "Indexed":  # These Pods are never listed as uncounted.
        completed = parse_indexes(status.get("completedIndexes", ""), spec.get("completions", 0))
        indexes = {(each.get("annotations") or {}).get(COMPLETION_INDEX, "") for each in new}
        return recorded + sum(not has_index(completed, int(index)) for index in indexes if index.isdecimal())
    return recorded + len(new)
