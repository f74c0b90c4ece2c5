"""An index of the Pods on each node, and of the Secrets, ConfigMaps and PVCs that they reference.

The Node authorizer uses it to decide which of these objects a kubelet may read.

Upstream: the graph in plugin/pkg/auth/authorizer/node.
"""

from collections.abc import Collection

from kubesim.api.pod_references import claim_names, pod_references
from kubesim.api.stored import Object, Stored

Reference = tuple[str, str]  # (plural, name)


class NodePod:
    """A Pod on a node. Its references are computed on first use, and again after its spec changes."""

    __slots__ = ("_references", "stored")

    def __init__(self, stored: Stored, before: NodePod | None) -> None:
        self.stored = stored
        self._references: Collection[Reference] | None = None
        if before is not None and before.stored.object["spec"] is stored.object["spec"]:
            self._references = before._references

    @property
    def references(self) -> Collection[Reference]:
        """The objects in its namespace that the Pod references."""
        if self._references is None:
            self._references = references(self.stored.object)
        return self._references


class NodePods:
    """An index of Pods by node."""

    def __init__(self) -> None:
        self._by_node: dict[str, dict[str, NodePod]] = {}
        self._node_of: dict[str, str] = {}

    def set(self, key: str, stored: Stored | None) -> None:
        """Stores the current revision of a Pod, or removes it."""
        node = "" if stored is None else (stored.object.get("spec") or {}).get("nodeName", "")
        before = self._node_of.get(key, "")
        if before and before != node:
            pods = self._by_node[before]
            del pods[key], self._node_of[key]
            if not pods:
                del self._by_node[before]
        if stored is not None and node:
            pods = self._by_node.setdefault(node, {})
            pods[key] = NodePod(stored, pods.get(key))
            self._node_of[key] = node

    def of(self, node: str) -> Collection[NodePod]:
        """The Pods of a node."""
        return self._by_node.get(node, {}).values()

    def pod_keys(self) -> list[str]:
        """The keys of all Pods that are bound to a node."""
        return list(self._node_of)


def references(pod: Object) -> set[Reference]:
    """Returns (plural, name) of every object in its namespace that the kubelet must read to run a Pod."""
    spec: Object = pod.get("spec") or {}
    found = {("serviceaccounts", spec.get("serviceAccountName", ""))}
    found |= {(f"{each.kind.lower()}s", each.name) for each in pod_references(spec)}
    return found | {("persistentvolumeclaims", name) for name in claim_names(pod).values()}
