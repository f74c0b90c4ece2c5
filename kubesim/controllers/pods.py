"""Helpers that read Pods: whether a Pod is active, ready, available or terminating, and which node it is on.

Upstream: pkg/api/v1/pod, and IsPodActive and IsPodTerminating in pkg/controller/controller_utils.go.
"""

from collections.abc import Iterable

from kubesim.api.resources import PODS
from kubesim.api.stored import Stored
from kubesim.api.views import ContainerStatus, Pod, PodCondition
from kubesim.client.informer import Informer, Informers
from kubesim.sim import parse_timestamp


def is_pod_terminal(pod: Pod) -> bool:
    """Whether the Pod is in a terminal phase: its containers have exited and will not be restarted."""
    return pod.status.phase in ("Succeeded", "Failed")


def is_pod_active(pod: Pod) -> bool:
    """Whether the Pod counts as a replica: it is neither in a terminal phase nor being deleted."""
    return not pod.metadata.deletion_timestamp and pod.status.phase not in ("Succeeded", "Failed")


def is_pod_terminating(pod: Pod) -> bool:
    """Whether the Pod is being deleted and has not reached a terminal phase yet."""
    return bool(pod.metadata.deletion_timestamp) and pod.status.phase not in ("Succeeded", "Failed")


def get_pod_ready_condition(pod: Pod) -> PodCondition | None:
    """Returns the Pod's Ready condition, whatever its status."""
    for condition in pod.status.conditions:
        if condition.type == "Ready":
            return condition
    return None


def is_pod_ready(pod: Pod) -> bool:
    """Whether the Pod's Ready condition is True."""
    condition = get_pod_ready_condition(pod)
    return condition is not None and condition.status == "True"


def sidecar_statuses(pod: Pod) -> list[ContainerStatus]:
    """Returns the statuses of the sidecars: the init containers with the restart policy Always."""
    sidecars = [container.name for container in pod.spec.init_containers if container.restart_policy == "Always"]
    return [status for status in pod.status.init_container_statuses if status.name in sidecars]


def seconds_until_available(pod: Pod, min_ready_seconds: int, now: float) -> float | None:
    """Returns the time until the Pod has been ready for `min_ready_seconds`, or None if it is not ready.

    A result of 0 or less means that the Pod is available. `now` is a Unix time.
    """
    condition = get_pod_ready_condition(pod)
    if condition is None or condition.status != "True":
        return None
    if min_ready_seconds == 0:
        return 0.0
    if not condition.last_transition_time:
        return float(min_ready_seconds)
    return parse_timestamp(condition.last_transition_time) + min_ready_seconds - now


NODE_INDEX = "spec.nodeName"


def pods_by_node(informers: Informers) -> Informer:
    """Returns the shared Pod informer, after adding `NODE_INDEX` to it if necessary."""
    pods = informers.of(PODS)
    if not pods.has_index(NODE_INDEX):
        pods.add_index(NODE_INDEX, _index_by_node_name)
    return pods


def _index_by_node_name(pod: Stored) -> Iterable[str]:
    """The index function of `NODE_INDEX`. Unscheduled Pods are indexed under ""."""
    return (node_name(pod),)


def node_name(pod: Stored) -> str:
    """Returns the name of the Pod's node, or "" if it is not scheduled yet."""
    return pod.view(Pod).spec.node_name
