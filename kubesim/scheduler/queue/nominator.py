"""Tracks nominated Pods: preemptors that wait for their victims on a node to terminate.

Such a Pod has `status.nominatedNodeName`, but is not bound yet. The freed resources must not go to a Pod of lower or
equal priority in the meantime, so Filter takes nominated Pods into account.

Upstream: pkg/scheduler/backend/queue/nominator.go.
"""

from collections.abc import Sequence

from kubesim.scheduler.change_log import ChangeLog
from kubesim.scheduler.pod_info import PodInfo

LOG_MAX = 4096


class Nominator:
    """Nominated Pods by node. `with_anti_affinity` has those with required anti-affinity, by UID."""

    def __init__(self) -> None:
        self.by_node: dict[str, dict[str, PodInfo]] = {}  # Node name → UID → Pod.
        self.with_anti_affinity: dict[str, PodInfo] = {}
        self._node_of: dict[str, str] = {}
        self._tuples_by_node: dict[str, tuple[PodInfo, ...]] = {}  # Immutable copies of `by_node`, for callers.
        self.changes = ChangeLog[str](LOG_MAX)  # Nodes whose nominated Pods changed.

    def __len__(self) -> int:
        return len(self._node_of)

    def node_of(self, uid: str) -> str:
        """The Pod's nominated node, or ""."""
        return self._node_of.get(uid, "")

    def nominate(self, pod: PodInfo, node: str) -> None:
        """Nominates the Pod to `node`; "" clears an earlier nomination."""
        self.forget(pod.uid)
        if node:
            self._node_of[pod.uid] = node
            self.by_node.setdefault(node, {})[pod.uid] = pod
            if pod.group.terms.anti_required:
                self.with_anti_affinity[pod.uid] = pod
            self._record_change(node)

    def add_from_status(self, pod: PodInfo) -> None:
        """Records the nominated node in the status of a newly observed Pod."""
        if self._node_of or pod.nominated_node_name:
            self.nominate(pod, pod.nominated_node_name)

    def update(self, old: PodInfo, new: PodInfo) -> None:
        """Handles a Pod update. Keeps a nomination whose status patch has not been observed yet."""
        node = new.nominated_node_name
        if not node and not old.nominated_node_name:
            node = self.node_of(new.uid)
        if node or new.uid in self._node_of:
            self.nominate(new, node)

    def forget(self, uid: str) -> None:
        """Removes the nomination of a Pod that was assumed, bound or deleted."""
        node = self._node_of.pop(uid, None)
        if node is not None:
            pods = self.by_node[node]
            del pods[uid]
            if not pods:
                del self.by_node[node]
            self.with_anti_affinity.pop(uid, None)
            self._record_change(node)

    def nominated_pods_for_node(self, node: str) -> Sequence[PodInfo]:
        """The Pods nominated to `node`. The same tuple is returned until they change."""
        return self._tuples_by_node.get(node, ())

    def competing_pods(self, pod: PodInfo, node: str) -> list[PodInfo]:
        """The other Pods nominated to `node` whose priority is at least that of `pod`."""
        pods = self.by_node.get(node)
        if not pods:
            return []
        return [other for other in pods.values() if other.priority >= pod.priority and other.uid != pod.uid]

    def _record_change(self, node: str) -> None:
        if pods := self.by_node.get(node):
            self._tuples_by_node[node] = tuple(pods.values())
        else:
            self._tuples_by_node.pop(node, None)
        self.changes.append(node)
