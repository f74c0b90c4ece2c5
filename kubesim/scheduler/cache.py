"""The scheduler's cache of nodes and their Pods, including assumed Pods.

Binding takes an API request, and the next Pod does not wait for it. Instead, the scheduler *assumes* the Pod on the
selected node, so its requests count immediately and the same resources are never given to two Pods. Later either the
informer confirms the assignment, or the binding fails and the Pod is forgotten. As upstream, an assumed Pod does not
expire.

Upstream: pkg/scheduler/backend/cache/cache.go.
"""

from kubesim.api.views import Node
from kubesim.scheduler.node_info import NodeInfo, condition_statuses
from kubesim.scheduler.pod_info import PodInfo
from kubesim.scheduler.snapshot import Snapshot


class SchedulerCache:
    """Nodes by name and Pods by UID. All methods are synchronous."""

    def __init__(self) -> None:
        self.nodes: dict[str, NodeInfo] = {}
        self._node_by_pod: dict[str, NodeInfo] = {}  # By Pod UID.
        self._assumed: dict[str, None] = {}
        self._changed: dict[str, bool] = {}  # Node name → False if only its Pod groups changed.
        self._layout_changed = True
        self._images_changed = False
        self._objects_changed = False

    # -- nodes ----------------------------------------------------------------------------------------

    def set_node(self, node: Node) -> None:
        """Adds or updates a node."""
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
            self._layout_changed = True  # The node is new, or may be in a different zone.

    def remove_node(self, name: str) -> None:
        """Removes a node. Its Pods stay in the cache until they are deleted too."""
        info = self.nodes.get(name)
        if info is None or info.node is None:
            return
        # A cycle that waits for an extender still reads the old NodeInfo.
        info = self.nodes[name] = info.clone()
        self._node_by_pod.update(dict.fromkeys(info.pods, info))
        info.set_node(None)
        self._layout_changed = True
        self._drop_if_empty(info)

    # -- Pods -----------------------------------------------------------------------------------------

    def add_pod(self, pod: PodInfo, node_name: str) -> None:
        """Adds or updates a Pod that the informer shows on `node_name`. This confirms or corrects an assumed Pod."""
        current = self._node_by_pod.get(pod.uid)
        was_assumed = self.is_assumed(pod.uid)
        self._assumed.pop(pod.uid, None)
        if current is not None:
            if current.name == node_name:
                before = current.pods[pod.uid]
                if current.replace_pod(pod):
                    is_as_assumed = was_assumed and pod.shape is before.shape
                    affects_node = not (is_as_assumed and pod.group.is_bound_form_of(before.group))
                    self._changed[node_name] = self._changed.get(node_name, False) or affects_node
                return
            self._remove(pod.uid, current)
        self._add(pod, node_name)

    def remove_pod(self, uid: str) -> None:
        """Removes a deleted or terminal Pod, which frees its resources."""
        self._assumed.pop(uid, None)
        current = self._node_by_pod.get(uid)
        if current is not None:
            self._remove(uid, current)

    def assume_pod(self, pod: PodInfo, node_name: str) -> None:
        """Adds the Pod to `node_name` before the API server has stored the binding."""
        assert pod.uid not in self._node_by_pod, f"{pod.key} is already in the cache"
        self._add(pod, node_name)
        self._assumed[pod.uid] = None

    def forget_pod(self, uid: str) -> None:
        """Removes an assumed Pod after its binding failed. Does nothing if the informer has confirmed the Pod."""
        if uid in self._assumed:
            self.remove_pod(uid)

    def is_assumed(self, uid: str) -> bool:
        """Whether the Pod is assumed, and not yet confirmed by the informer."""
        return uid in self._assumed

    def node_of(self, uid: str) -> str:
        """The name of the node on which the Pod is assigned or assumed, or ""."""
        current = self._node_by_pod.get(uid)
        return current.name if current else ""

    def pod(self, uid: str) -> PodInfo | None:
        """The assigned or assumed Pod with this UID, if any."""
        current = self._node_by_pod.get(uid)
        return current.pods[uid] if current else None

    # -- the snapshot ---------------------------------------------------------------------------------

    def update_snapshot(self, snapshot: Snapshot) -> None:
        """Updates `snapshot`, in time proportional to the changes since the last call."""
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
    """Whether a field that plugins read has changed. Condition heartbeats do not count."""
    return (
        old.metadata.labels != new.metadata.labels
        or old.metadata.annotations != new.metadata.annotations
        or old.spec != new.spec
        or old.status.allocatable != new.status.allocatable
        or old.status.images != new.status.images
        or condition_statuses(old) != condition_statuses(new)
    )
