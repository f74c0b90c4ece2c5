"""The start time that is assumed for a program. The downtime of a rollout or a drain depends on it."""

from collections.abc import Iterator, Sequence

from kubesim.api.meta import field
from kubesim.api.stored import Stored
from kubesim.cluster import SimCluster
from kubesim.containers.profile import BEHAVIOUR_ANNOTATION
from kubesim.testing.applications.model.workloads import Workload, annotated_behaviour, pods_by_workload


def describe_start_time(cluster: SimCluster, workloads: Sequence[Workload]) -> str:
    """States the assumption, and how to change it; "" if no start time is assumed for these workloads."""
    pods = pods_by_workload(cluster)
    times = (seconds for each in workloads for pod in pods.get(each, ()) for seconds in _assumed_seconds(cluster, pod))
    if not (seconds := max(times, default=0)):
        return ""
    return (
        f"A container listens {seconds:g} s after it starts. To state your program's start time, add the Pod "
        f"""annotation {BEHAVIOUR_ANNOTATION}: '{{"readyAfter": "1s"}}'."""
    )


def _assumed_seconds(cluster: SimCluster, pod: Stored) -> Iterator[float]:
    runtime = cluster.runtimes.get(field(pod.object, "spec.nodeName"))
    for container in runtime.pod_status(pod.uid).running() if runtime is not None else ():
        annotated = annotated_behaviour(pod.object, container.name)
        if container.is_assumed_healthy and (annotated is None or annotated.has_only_calls):
            yield container.behaviour.ready_after_seconds
