"""The scheduler's cache of nodes and the Pods on them, assumed Pods included.

Binding is slow and the next Pod cannot wait for it. So once a node is chosen the Pod is *assumed* to be
there: its requests count at once, and either the informer confirms it or the binding fails and it is
forgotten. So the scheduler never gives the same room to two Pods.

Upstream: pkg/scheduler/backend/cache/cache.go. As there, an assumption does not expire by itself.
"""

from __future__ import annotations

from kubesim.api.views import Node
from kubesim.scheduler.node_info import NodeInfo
from kubesim.scheduler.pod_info import PodInfo
from kubesim.scheduler.snapshot import Snapshot


class SchedulerCache:
    """Nodes by name and Pods by uid. All methods are synchronous."""

    def __init__(self) -> None:
        self.nodes: dict[str, NodeInfo] = {}
        self._node_by_pod: dict[str, NodeInfo] = {}  # uid → where the Pod is counted.
        self._assumed: dict[str, None] = {}
        self._changed: dict[str, bool] = {}  # Node → whether more changed than the groups of its Pods.
        self._layout_changed = True
        self._images_changed = False
        self._objects_changed = False

    # -- nodes ----------------------------------------------------------------------------------------

    def set_node(self, node: Node) -> None:
        """A node was added or changed."""
        name = node.metadata.name
        info = self.nodes.get(name)
        if info is None:
            info = self.nodes[name] = NodeInfo(name)
        before = info.node
        images = info.images
        if before is not None and not _affects_scheduling(before, node):
            info.node = node
            return
        info.set_node(node)
        self._changed[name] = True
        self._objects_changed = True
        self._images_changed = self._images_changed or images != info.images
        if before is None or before.metadata.labels != node.metadata.labels:
            self._layout_changed = True  # New, or perhaps in another zone now.

    def remove_node(self, name: str) -> None:
        """A node was deleted; Pods still assigned to it stay counted until they are deleted too."""
        info = self.nodes.get(name)
        if info is None or info.node is None:
            return
        info.set_node(None)
        self._layout_changed = True
        self._drop_if_empty(info)

    # -- Pods -----------------------------------------------------------------------------------------

    def add_pod(self, pod: PodInfo, node_name: str) -> None:
        """The informer shows the Pod on `node_name`: adds it, confirms an assumption or corrects it."""
        current = self._node_by_pod.get(pod.uid)
        was_assumed = self.is_assumed(pod.uid)
        self._assumed.pop(pod.uid, None)
        if current is not None:
            if current.name == node_name:
                before = current.pods[pod.uid]
                if current.replace_pod(pod):
                    affects_node = not (was_assumed and pod.group.is_bound_form_of(before.group))
                    self._changed[node_name] = self._changed.get(node_name, False) or affects_node
                return
            self._remove(pod.uid, current)
        self._add(pod, node_name)

    def remove_pod(self, uid: str) -> None:
        """The Pod was deleted or has ended: frees its resources."""
        self._assumed.pop(uid, None)
        current = self._node_by_pod.get(uid)
        if current is not None:
            self._remove(uid, current)

    def assume_pod(self, pod: PodInfo, node_name: str) -> None:
        """Counts the Pod on `node_name` before the apiserver knows of it."""
        assert pod.uid not in self._node_by_pod, f"{pod.key} has a place already"
        self._add(pod, node_name)
        self._assumed[pod.uid] = None

    def forget_pod(self, uid: str) -> None:
        """Binding failed: takes an assumption back. No effect once the informer has confirmed it."""
        if uid in self._assumed:
            self.remove_pod(uid)

    def is_assumed(self, uid: str) -> bool:
        """Whether the Pod has a place that the informer has not confirmed."""
        return uid in self._assumed

    def node_of(self, uid: str) -> str:
        """The node that the Pod is counted on, or ""."""
        current = self._node_by_pod.get(uid)
        return current.name if current else ""

    def pod(self, uid: str) -> PodInfo | None:
        """A Pod that is counted somewhere."""
        current = self._node_by_pod.get(uid)
        return current.pods[uid] if current else None

    # -- the snapshot ---------------------------------------------------------------------------------

    def update_snapshot(self, snapshot: Snapshot) -> None:
        """Brings `snapshot` up to date; costs as much as changed since the last call."""
        if self._objects_changed:
            snapshot.nodes_version += 1
            self._objects_changed = False
        if self._layout_changed:
            snapshot.rebuild(info for info in self.nodes.values() if info.node is not None)
        elif self._changed:
            snapshot.touch(self._changed)
            if self._images_changed:
                snapshot.count_images()
        self._layout_changed = self._images_changed = False
        self._changed = {}

    def _add(self, pod: PodInfo, node_name: str) -> None:
        info = self.nodes.get(node_name)
        if info is None:
            info = self.nodes[node_name] = NodeInfo(node_name)
        info.add_pod(pod)
        self._node_by_pod[pod.uid] = info
        self._changed[node_name] = True

    def _remove(self, uid: str, current: NodeInfo) -> None:
        current.remove_pod(uid)
        del self._node_by_pod[uid]
        self._changed[current.name] = True
        self._drop_if_empty(current)

    def _drop_if_empty(self, info: NodeInfo) -> None:
        if info.node is None and not info.pods:
            self.nodes.pop(info.name, None)


def _affects_scheduling(old: Node, new: Node) -> bool:
    """Whether anything differs that a plugin reads; heartbeats of conditions do not count."""
    return (
        old.metadata.labels != new.metadata.labels
        or old.metadata.annotations != new.metadata.annotations
        or old.spec != new.spec
        or old.status.allocatable != new.status.allocatable
        or old.status.images != new.status.images
    )
