"""An index of a DaemonSet's nodes and Pods, so that a sync need not read them all. It does not affect behaviour.

A node is *settled* if it is eligible and has exactly one Pod, which is available, or if it is not eligible and has no
Pod. A sync has nothing to do there unless it updates that Pod. So the functions in `plan.py` are given only the other
nodes and the next few to update, and the remaining nodes are only counted.
"""

from bisect import bisect_left, insort
from collections import Counter
from collections.abc import Iterable, Mapping
from itertools import count
from typing import NamedTuple

from kubesim.api.services import CONTROLLER_REVISION_HASH
from kubesim.api.stored import Stored
from kubesim.api.views import Pod
from kubesim.controllers.blockers import BLOCKERS_MAX
from kubesim.controllers.daemon_set.nodes import NodeEligibility
from kubesim.controllers.daemon_set.plan import Daemon, Omitted, PodsOfNodes, group_by_node, node_of
from kubesim.controllers.daemon_set.waiting import decide_eligibility
from kubesim.controllers.pod_tracker import PodChanges
from kubesim.controllers.pods import is_pod_active


class IndexedPod(NamedTuple):
    """A Pod, its position in the informer's order, and its node."""

    arrival: int
    pod: Stored
    node: str


class Selection(NamedTuple):
    """The nodes that a sync has to examine and their Pods, each in the informer's order."""

    nodes: dict[str, NodeEligibility]
    pods: PodsOfNodes
    omitted: Omitted


class NodeIndex:
    """The nodes and Pods of one DaemonSet, valid until the spec, the hash or the eligibility of a node changes."""

    def __init__(self, nodes: Mapping[str, NodeEligibility]) -> None:
        self.nodes = nodes
        self.eligibility = decide_eligibility(nodes)
        self.desired = sum(eligibility.should_run for eligibility in nodes.values())
        self._node_order = {node: position for position, node in enumerate(nodes)}
        self._arrivals = count()
        self._clear()

    def _clear(self) -> None:
        self._pods: dict[str, IndexedPod] = {}
        self._keys_by_node: dict[str, dict[str, None]] = {}
        self._hashes: Counter[str | None] = Counter()
        self._unsettled = dict.fromkeys(self.nodes)  # It also has the deleted nodes that still have Pods.
        # The settled nodes with an outdated Pod. Invariant: both lists are sorted and have the nodes of the dict.
        self._outdated: dict[str, int] = {}  # Node → the arrival of its Pod.
        self._outdated_by_name: list[str] = []
        self._outdated_by_arrival: list[tuple[int, str]] = []

    def apply(self, changes: PodChanges) -> None:
        """Updates the Pods. The nodes of those that have changed are unsettled."""
        if changes.is_complete:
            self._clear()
        for key in changes.removed:
            self._remove(key)
        for pod in changes.updated:
            known = self._remove(pod.key)
            indexed = IndexedPod(next(self._arrivals) if known is None else known.arrival, pod, node_of(pod))
            self._pods[pod.key] = indexed
            self._hashes[_hash_of(pod)] += 1
            if indexed.node:
                self._keys_by_node.setdefault(indexed.node, {})[pod.key] = None
                self._unsettle(indexed.node)

    def hashes_in_use(self) -> set[str | None]:
        """Returns the template hashes of all Pods."""
        return set(+self._hashes)

    def select(self, daemon: Daemon, outdated: int = 0) -> Selection:
        """Returns the unsettled nodes, and at least `outdated` settled nodes that are next in a rolling update.

        The nodes of the first few outdated Pods are included too, because a decision may name these Pods.
        """
        self._unsettled = {node: None for node in self._unsettled if not self._settle(daemon, node)}
        extra = dict.fromkeys(self._outdated_by_name[:outdated])
        extra.update((node, None) for _, node in self._outdated_by_arrival[:BLOCKERS_MAX])
        selected = [*self._unsettled, *extra]
        existing = sorted((node for node in selected if node in self.nodes), key=self._node_order.__getitem__)
        nodes = {node: self.nodes[node] for node in existing}
        pods = group_by_node([indexed.pod for indexed in sorted(self._pods_on(selected))])
        eligible = sum(eligibility.should_run for eligibility in nodes.values())
        return Selection(nodes, pods, Omitted(self.desired - eligible, len(self._outdated) - len(extra)))

    def _settle(self, daemon: Daemon, node: str) -> bool:
        """Returns whether the node is settled now, and notes it if its Pod is outdated."""
        keys = self._keys_by_node.get(node, ())
        if node not in self.nodes or not self.nodes[node].should_run:
            return not keys
        if len(keys) != 1:
            return False
        arrival, pod, _ = self._pods[next(iter(keys))]
        if not daemon.is_available(pod) or not is_pod_active(pod.view(Pod)):
            return False
        if not daemon.is_new(pod):
            self._outdated[node] = arrival
            insort(self._outdated_by_name, node)
            insort(self._outdated_by_arrival, (arrival, node))
        return True

    def _unsettle(self, node: str) -> None:
        self._unsettled[node] = None
        arrival = self._outdated.pop(node, None)
        if arrival is not None:
            del self._outdated_by_name[bisect_left(self._outdated_by_name, node)]
            del self._outdated_by_arrival[bisect_left(self._outdated_by_arrival, (arrival, node))]

    def _remove(self, key: str) -> IndexedPod | None:
        known = self._pods.pop(key, None)
        if known is not None:
            self._hashes[_hash_of(known.pod)] -= 1
            if known.node:
                del self._keys_by_node[known.node][key]
                self._unsettle(known.node)
        return known

    def _pods_on(self, nodes: Iterable[str]) -> list[IndexedPod]:
        return [self._pods[key] for node in nodes for key in self._keys_by_node.get(node, ())]


def _hash_of(pod: Stored) -> str | None:
    return pod.metadata.labels.get(CONTROLLER_REVISION_HASH)
