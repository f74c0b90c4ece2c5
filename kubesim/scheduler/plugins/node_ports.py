"""NodePorts: filters out nodes on which a host port of the Pod is in use.

Upstream: pkg/scheduler/framework/plugins/nodeports.
"""

from collections.abc import Sequence
from typing import Any

from kubesim.scheduler.framework.cluster_event import ClusterEvent, EventWithHint
from kubesim.scheduler.framework.cycle_state import CycleState
from kubesim.scheduler.framework.interface import ALL_NODES, FilterPlugin, PreFilterPlugin, PreFilterResult
from kubesim.scheduler.framework.status import SKIP, SUCCESS, Status, unschedulable
from kubesim.scheduler.node_info import NodeInfo
from kubesim.scheduler.pod_info import ANY_IP, HostPort, PodInfo
from kubesim.scheduler.snapshot import Snapshot

NO_FREE_PORTS = unschedulable("node(s) didn't have free ports for the requested pod ports")


class NodePorts(PreFilterPlugin, FilterPlugin):
    """Checks for hostPort conflicts."""

    name = "NodePorts"
    node_local = True

    def pre_filter(self, state: CycleState, pod: PodInfo, snapshot: Snapshot) -> tuple[PreFilterResult, Status]:
        """Returns SKIP if the Pod has no host ports."""
        return ALL_NODES, SUCCESS if pod.shape.host_ports else SKIP

    def filter(self, state: CycleState, pod: PodInfo, node: NodeInfo) -> Status:
        """Returns SUCCESS if all of the Pod's host ports are free."""
        taken = any(node.has_port_conflict(port) for port in pod.shape.host_ports)
        return NO_FREE_PORTS if taken else SUCCESS

    def events(self) -> Sequence[EventWithHint]:
        """Registers for deleted Pods and new nodes."""
        return (
            EventWithHint(ClusterEvent.ASSIGNED_POD_DELETE, self.is_schedulable_after_pod_deleted),
            EventWithHint(ClusterEvent.NODE_ADD),
        )

    def is_schedulable_after_pod_deleted(self, pod: PodInfo, old: Any, new: Any) -> bool:
        """Retries if the deleted Pod used one of this Pod's host ports."""
        assert isinstance(old, PodInfo)
        return any(ports_conflict(freed, wanted) for freed in old.shape.host_ports for wanted in pod.shape.host_ports)


def ports_conflict(one: HostPort, other: HostPort) -> bool:
    """Whether two host ports conflict on one node."""
    return one[1:] == other[1:] and (one[0] == other[0] or ANY_IP in (one[0], other[0]))
