"""NodeUnschedulable: filters out cordoned nodes, unless the Pod tolerates their taint.

`kubectl cordon` sets spec.unschedulable; the node controller adds the taint a moment later.
Upstream: pkg/scheduler/framework/plugins/nodeunschedulable.
"""

from collections.abc import Sequence
from typing import Any

from kubesim.api.views import Node
from kubesim.scheduler.framework.cluster_event import ClusterEvent, EventWithHint
from kubesim.scheduler.framework.cycle_state import CycleState
from kubesim.scheduler.framework.interface import FilterPlugin
from kubesim.scheduler.framework.status import SUCCESS, Status, unresolvable
from kubesim.scheduler.node_info import NodeInfo
from kubesim.scheduler.plugins.taints import UNSCHEDULABLE_TAINT, tolerates_any
from kubesim.scheduler.pod_info import PodInfo

UNSCHEDULABLE = unresolvable("node(s) were unschedulable")


class NodeUnschedulable(FilterPlugin):
    """Checks the node's `spec.unschedulable`."""

    name = "NodeUnschedulable"
    node_local = True

    def filter(self, state: CycleState, pod: PodInfo, node: NodeInfo) -> Status:
        """Rejects a cordoned node unless the Pod tolerates the unschedulable taint."""
        return SUCCESS if _is_schedulable(pod, node.known) else UNSCHEDULABLE

    def events(self) -> Sequence[EventWithHint]:
        """Registers for new and uncordoned nodes, and for changes of the Pod's tolerations."""
        return (
            EventWithHint(ClusterEvent.NODE_ADD, self.is_schedulable_after_node_change),
            EventWithHint(ClusterEvent.NODE_TAINT, self.is_schedulable_after_node_change),
            EventWithHint(ClusterEvent.POD_TOLERATION, self.is_schedulable_after_toleration),
        )

    def is_schedulable_after_node_change(self, pod: PodInfo, old: Any, new: Any) -> bool:
        """Retries if the node is schedulable for the Pod now and was not before."""
        assert isinstance(new, Node)
        return _is_schedulable(pod, new) and (old is None or not _is_schedulable(pod, old))

    def is_schedulable_after_toleration(self, pod: PodInfo, old: Any, new: Any) -> bool:
        """Retries if this Pod now tolerates the unschedulable taint."""
        return (
            isinstance(new, PodInfo)
            and new.uid == pod.uid
            and tolerates_any(new.pod.spec.tolerations, UNSCHEDULABLE_TAINT)
        )


def _is_schedulable(pod: PodInfo, node: Node) -> bool:
    return not node.spec.unschedulable or tolerates_any(pod.pod.spec.tolerations, UNSCHEDULABLE_TAINT)
