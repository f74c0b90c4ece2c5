"""The snapshot of the nodes that a scheduling cycle reads, in search order.

A cycle is synchronous, so nothing changes while it runs. The snapshot therefore shares its `NodeInfo`s with the cache
instead of copying them, and an update costs only as much as has changed. Changes are logged for the per-node caches of
the fast path.

Upstream: pkg/scheduler/backend/cache/snapshot.go and node_tree.go.
"""

from collections.abc import Iterable, Mapping
from itertools import chain, zip_longest

from kubesim.scheduler.change_log import ChangeLog
from kubesim.scheduler.node_info import NodeInfo

CHANGES_PER_NODE_MAX = 4
CHANGES_MIN = 1024


class Snapshot:
    """The list of nodes. `layout` is incremented whenever the list is rebuilt, which invalidates node indices."""

    def __init__(self, nodes: Iterable[NodeInfo] = ()) -> None:
        self.nodes: list[NodeInfo] = []
        self.index: dict[str, int] = {}
        self.layout = 0
        self.nodes_version = 0  # Incremented when a Node object changes.
        self.changes = ChangeLog[int](CHANGES_MIN)  # Indices of nodes that changed.
        self.group_changes = ChangeLog[int](CHANGES_MIN)  # The same, plus nodes where only Pod groups changed.
        self.image_nodes: dict[str, int] = {}  # Image name → how many nodes have it.
        self.images_version = 0
        self.affine: dict[int, None] = {}  # Indices of the nodes that have Pods with affinity terms.
        self.rebuild(nodes)

    def __len__(self) -> int:
        return len(self.nodes)

    def get(self, name: str) -> NodeInfo | None:
        """The node called `name`."""
        index = self.index.get(name)
        return None if index is None else self.nodes[index]

    def affine_nodes(self) -> Iterable[NodeInfo]:
        """The nodes that have Pods with inter-Pod affinity or anti-affinity."""
        return [self.nodes[index] for index in self.affine]

    def rebuild(self, nodes: Iterable[NodeInfo]) -> None:
        """Rebuilds the list after nodes were added, removed or relabelled."""
        self.nodes = interleave_zones(nodes)
        self.index = {node.name: number for number, node in enumerate(self.nodes)}
        self.layout += 1
        self.affine = {number: None for number, node in enumerate(self.nodes) if node.affine_groups}
        for log in (self.changes, self.group_changes):
            log.limit = max(CHANGES_MIN, CHANGES_PER_NODE_MAX * len(self.nodes))
            log.clear()
        self.count_images()

    def touch(self, changed: Mapping[str, bool]) -> None:
        """Logs changes of existing nodes. The value is False if only the node's Pod groups changed."""
        for name, affects_node in changed.items():
            index = self.index.get(name)
            if index is None:
                continue
            self.group_changes.append(index)
            if affects_node:
                self.changes.append(index)
            if self.nodes[index].affine_groups:
                self.affine[index] = None
            else:
                self.affine.pop(index, None)

    def count_images(self) -> None:
        """Recounts how many nodes have each image."""
        spread: dict[str, int] = {}
        for node in self.nodes:
            for name in node.images:
                spread[name] = spread.get(name, 0) + 1
        if spread != self.image_nodes:
            self.image_nodes = spread
        self.images_version += 1


def interleave_zones(nodes: Iterable[NodeInfo]) -> list[NodeInfo]:
    """The first node of every zone, then the second of every zone, and so on; zones in order of appearance."""
    zones: dict[tuple[str, str], list[NodeInfo]] = {}
    for node in nodes:
        zones.setdefault(node.zone, []).append(node)
    if len(zones) == 1:
        return next(iter(zones.values()))
    return [node for node in chain.from_iterable(zip_longest(*zones.values())) if node is not None]
