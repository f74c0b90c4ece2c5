"""TaintToleration: filters out nodes with taints that the Pod does not tolerate.

NoSchedule and NoExecute taints are filters. Untolerated PreferNoSchedule taints lower the score.

Upstream: pkg/scheduler/framework/plugins/tainttoleration.
"""

from collections.abc import Sequence
from typing import Any

from kubesim.api.views import Node
from kubesim.scheduler.framework.cluster_event import ClusterEvent, EventWithHint
from kubesim.scheduler.framework.cycle_state import CycleState
from kubesim.scheduler.framework.interface import FilterPlugin, Scale, ScorePlugin
from kubesim.scheduler.framework.status import SUCCESS, Status, unresolvable
from kubesim.scheduler.node_info import NodeInfo
from kubesim.scheduler.plugins.taints import (
    PREFER_NO_SCHEDULE,
    find_matching_untolerated_taint,
    is_hard_effect,
    tolerates_any,
)
from kubesim.scheduler.pod_info import PodInfo

UNTOLERATED = unresolvable("node(s) had untolerated taint(s)")


class TaintToleration(FilterPlugin, ScorePlugin):
    """Compares spec.taints of the node with spec.tolerations of the Pod."""

    name = "TaintToleration"
    node_local = True
    scale = Scale.BY_MAXIMUM_REVERSED

    def filter(self, state: CycleState, pod: PodInfo, node: NodeInfo) -> Status:
        """Returns SUCCESS if the Pod tolerates all NoSchedule and NoExecute taints."""
        if not node.known.spec.taints:
            return SUCCESS
        return SUCCESS if _is_tolerated(pod, node.known) else UNTOLERATED

    def score(self, state: CycleState, pod: PodInfo, node: NodeInfo) -> int:
        """Counts the PreferNoSchedule taints that the Pod does not tolerate."""
        taints = node.known.spec.taints
        if not taints:
            return 0
        tolerations = pod.pod.spec.tolerations
        return sum(taint.effect == PREFER_NO_SCHEDULE and not tolerates_any(tolerations, taint) for taint in taints)

    def events(self) -> Sequence[EventWithHint]:
        """Registers for new nodes, changed taints and changed tolerations."""
        return (
            EventWithHint(ClusterEvent.NODE_ADD, self.is_schedulable_after_node_change),
            EventWithHint(ClusterEvent.NODE_TAINT, self.is_schedulable_after_node_change),
            EventWithHint(ClusterEvent.POD_TOLERATION, self.is_schedulable_after_toleration),
        )

    def is_schedulable_after_node_change(self, pod: PodInfo, old: Any, new: Any) -> bool:
        """Retries if the Pod tolerates the node's taints now and did not before."""
        assert isinstance(new, Node)
        return _is_tolerated(pod, new) and (old is None or not _is_tolerated(pod, old))

    def is_schedulable_after_toleration(self, pod: PodInfo, old: Any, new: Any) -> bool:
        """Retries if the updated Pod is this one. Tolerations can only be added, so any change may help."""
        return isinstance(new, PodInfo) and new.uid == pod.uid


def _is_tolerated(pod: PodInfo, node: Node) -> bool:
    return find_matching_untolerated_taint(node.spec.taints, pod.pod.spec.tolerations, is_hard_effect) is None
