"""Two custom scheduler plugins: one keeps Pods off reserved nodes, the other prefers the node with the fewest Pods.

A plugin needs only one method: `filter` decides whether a Pod can run on a node, and `score` rates the node from 0 to
100. Both are called once per node. Start a cluster with the configuration that enables them:

    kubesim start --scheduler-config examples/scheduler/quiet-nodes.yaml
"""

from kubesim.scheduler.framework.cycle_state import CycleState
from kubesim.scheduler.framework.interface import NODE_SCORE_MAX, FilterPlugin, ScorePlugin
from kubesim.scheduler.framework.status import SUCCESS, Status, unresolvable
from kubesim.scheduler.node_info import NodeInfo
from kubesim.scheduler.pod_info import PodInfo

RESERVED_FOR = "example.com/reserved-for"


class ReservedNodes(FilterPlugin):
    """A node with the label `example.com/reserved-for: NAMESPACE` accepts only Pods from that namespace."""

    name = "ReservedNodes"

    def filter(self, state: CycleState, pod: PodInfo, node: NodeInfo) -> Status:  # noqa: ARG002
        """Rejects reserved nodes. The message appears in `kubectl describe pod NAME`, with the number of nodes."""
        namespace = node.known.metadata.labels.get(RESERVED_FOR, pod.namespace)
        return SUCCESS if namespace == pod.namespace else unresolvable("node(s) were reserved for another namespace")


class FewestPods(ScorePlugin):
    """Prefers the node that runs the fewest Pods, regardless of their resource requests."""

    name = "FewestPods"

    def score(self, state: CycleState, pod: PodInfo, node: NodeInfo) -> int:  # noqa: ARG002
        """100 for an empty node, 0 for a full one."""
        return NODE_SCORE_MAX * (node.allowed_pods - len(node.pods)) // node.allowed_pods
