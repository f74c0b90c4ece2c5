"""Orders Pods by importance: higher priority first, then earlier start time.

Upstream uses the current time for a Pod without `status.startTime`, and each call returns a slightly later time. Of two
such Pods, the first argument of the comparison is therefore more important, and Go's insertion sort for short slices
reverses their order. This module reproduces that, because it determines which Pods are reprieved.

Upstream: `MoreImportantPod` and `GetPodStartTime` in pkg/scheduler/util/utils.go.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence

from kubesim.scheduler.pod_info import PodInfo

INSERTION_MAX = 12  # Go uses insertion sort up to this length.
NOT_STARTED = "9"  # Sorts after every timestamp.


def more_important_pod(pod: PodInfo, other: PodInfo) -> bool:
    """Whether `pod` should be spared before `other`."""
    if pod.priority != other.priority:
        return pod.priority > other.priority
    since = pod.pod.status.start_time
    other_since = other.pod.status.start_time
    if not since:
        return not other_since
    return not other_since or since < other_since


def sort_by_importance(pods: Iterable[PodInfo]) -> list[PodInfo]:
    """Sorts the most important Pod first. In a short list, ties are ordered as Go's sort orders them."""
    ordered = list(pods)
    if len(ordered) > INSERTION_MAX:
        ordered.reverse()
        return sorted(ordered, key=lambda pod: (-pod.priority, pod.pod.status.start_time or NOT_STARTED))
    for end in range(1, len(ordered)):
        place = end
        while place > 0 and more_important_pod(ordered[place], ordered[place - 1]):
            ordered[place], ordered[place - 1] = ordered[place - 1], ordered[place]
            place -= 1
    return ordered


def get_earliest_pod_start_time(victims: Sequence[PodInfo]) -> str:
    """The earliest start time among the victims with the highest priority."""
    highest = max(pod.priority for pod in victims)
    return min(pod.pod.status.start_time or NOT_STARTED for pod in victims if pod.priority == highest)
