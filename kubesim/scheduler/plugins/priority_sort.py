"""PrioritySort: orders the queue by priority, then by waiting time.

Upstream: pkg/scheduler/framework/plugins/queuesort.
"""

from kubesim.scheduler.framework.interface import QueueSortPlugin
from kubesim.scheduler.pod_info import PodInfo


class PrioritySort(QueueSortPlugin):
    """Orders the active queue."""

    name = "PrioritySort"

    def key(self, pod: PodInfo, timestamp_ns: int) -> tuple[int, ...]:
        """Higher priority first, then longer waiting time. The queue breaks ties by order of arrival."""
        return (-pod.priority, timestamp_ns)
