"""Orders Pods by importance: higher priority first, then earlier start time.

A Pod without `status.startTime` counts as starting now. Ties keep the order in which the Pods were added to the node.

Upstream: `MoreImportantVictim` in pkg/scheduler/framework/preemption, and `GetPodStartTime` in pkg/scheduler/util.
"""

from collections.abc import Iterable, Sequence

from kubesim.scheduler.pod_info import PodInfo

NOT_STARTED = "9"  # Sorts after every timestamp.


def sort_by_importance(pods: Iterable[PodInfo]) -> list[PodInfo]:
    """Sorts the most important Pod first."""
    return sorted(pods, key=lambda pod: (-pod.priority, pod.pod.status.start_time or NOT_STARTED))


def get_earliest_pod_start_time(victims: Sequence[PodInfo]) -> str:
    """The earliest start time among the victims with the highest priority."""
    highest = max(pod.priority for pod in victims)
    return min(pod.pod.status.start_time or NOT_STARTED for pod in victims if pod.priority == highest)
