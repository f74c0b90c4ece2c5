"""NodeName: filters out all nodes except the one in the Pod's `spec.nodeName`.

Such a Pod normally bypasses the scheduler and goes directly to its kubelet. The filter matters to programs that run the
plugins themselves.

Upstream: pkg/scheduler/framework/plugins/nodename. Left out: PreFilter, which selects the same node earlier.
"""

from collections.abc import Sequence

from kubesim.scheduler.framework.cluster_event import ClusterEvent, EventWithHint
from kubesim.scheduler.framework.cycle_state import CycleState
from kubesim.scheduler.framework.interface import FilterPlugin
from kubesim.scheduler.framework.status import SUCCESS, Status, unresolvable
from kubesim.scheduler.node_info import NodeInfo
from kubesim.scheduler.pod_info import PodInfo

DID_NOT_MATCH = unresolvable("node(s) didn't match the requested node name")


class NodeName(FilterPlugin):
    """Compares spec.nodeName with the node's name."""

    name = "NodeName"
    node_local = True

    def filter(self, state: CycleState, pod: PodInfo, node: NodeInfo) -> Status:
        """Returns SUCCESS if `spec.nodeName` is empty or names this node."""
        wanted = pod.pod.spec.node_name
        return SUCCESS if not wanted or wanted == node.name else DID_NOT_MATCH

    def events(self) -> Sequence[EventWithHint]:
        """Registers for new nodes."""
        return (EventWithHint(ClusterEvent.NODE_ADD),)
