"""The node IPAM controller: assigns each node a `spec.podCIDR`, the next free /24 of 10.244.0.0/16.

It runs with `--allocate-node-cidrs`, which kubeadm and minikube set. The first CIDR is reserved for the control plane
node, so node-1 gets 10.244.1.0/24. The Pods of a deleted node may still have its addresses, so its CIDR is reused only
after the end of the range, or after a restart. If the /16 is exhausted, allocation continues with the addresses after
it. Unlike upstream, a node that registers again gets its previous CIDR if that is free.

Left out: IPv6 and other mask sizes. Upstream tries a patch three times at once, and skips a node that is being deleted.
Upstream: pkg/controller/nodeipam/ipam/range_allocator.go.
"""

from itertools import chain

from kubesim.api.errors import ApiError, NotFoundError, TransportError
from kubesim.api.resources import NODES
from kubesim.api.stored import Stored
from kubesim.api.views import Node
from kubesim.controllers.controller import Controller, ControllerContext
from kubesim.sim import Effect, Rule

CLUSTER_CIDR_START = (10 << 24) | (244 << 16)  # --cluster-cidr
CLUSTER_NETWORKS = 256  # In the /16.
NETWORKS = 16_384
RESERVED = 1


class NodeIpamController(Controller):
    """Allocates Pod CIDRs, which it identifies by their index in the range. The queue holds node names."""

    name = "node-ipam-controller"
    kind = "Node"
    service_account = "node-controller"
    event_source = "cidrAllocator"

    def __init__(self, context: ControllerContext) -> None:
        super().__init__(context)
        self._nodes = self.informers.of(NODES)
        self._next = RESERVED  # The search for a free CIDR starts at this index.
        self._owners: dict[int, str] = {}
        self._allocated: dict[str, int] = {}  # Node name → CIDR index. CIDRs outside the range are not tracked.
        self._released: dict[str, int] = {}  # The same for deleted nodes.
        self._waiting: dict[str, None] = {}  # Nodes that are waiting for a free CIDR.
        self._nodes.add_handler(on_add=self._node_added, on_update=self._node_updated, on_delete=self._node_deleted)

    async def reconcile(self, key: str) -> None:
        """Allocates a CIDR for a node that has none."""
        node = self._nodes.get(key)
        if node is None or node.view(Node).spec.pod_cidr:
            return
        index = self._allocated.get(key)
        if index is None:
            index = self._allocate_next(key)
        if index is None:
            self._waiting[key] = None
            self.decide(node, EXHAUSTED())
            self._record_node_status_change(node, "CIDRNotAvailable")
            return
        self._assign(key, index)
        cidr = index_to_cidr(index)
        try:
            with self.decide(node, ALLOCATE(cidr=cidr)):
                await self.client.patch(NODES, key, {"spec": {"podCIDR": cidr, "podCIDRs": [cidr]}})
        except NotFoundError:
            self._release_cidr(key)
        except ApiError, TransportError:
            self._record_node_status_change(node, "CIDRAssignmentFailed")
            raise

    def _record_node_status_change(self, node: Stored, reason: str) -> None:
        self.recorder.event(node, "Normal", reason, f"Node {node.name} status is now: {reason}")

    def _node_added(self, node: Stored) -> None:
        if node.view(Node).spec.pod_cidr:
            self._occupy_cidr(node)
        elif node.name not in self._waiting:
            self.enqueue(node)

    def _node_updated(self, old: Stored, node: Stored) -> None:
        if not old.view(Node).spec.pod_cidr:  # A CIDR cannot change once it is set.
            self._node_added(node)

    def _node_deleted(self, node: Stored) -> None:
        self._waiting.pop(node.name, None)
        self._release_cidr(node.name)

    def _occupy_cidr(self, node: Stored) -> None:
        """Marks a node's existing CIDR as occupied."""
        index = cidr_to_index(node.view(Node).spec.pod_cidr)
        if index is not None and index not in self._owners:
            self._release_cidr(node.name)  # A user may have set this CIDR while the patch with another one failed.
            self._assign(node.name, index)

    def _allocate_next(self, name: str) -> int | None:
        previous = self._released.pop(name, None)
        if previous is not None and previous not in self._owners:
            return previous
        needed = RESERVED + len(self._owners) + 1
        end = min(max(CLUSTER_NETWORKS, needed), NETWORKS)
        for index in chain(range(self._next, end), range(RESERVED, end)):
            if index not in self._owners:
                self._next = index + 1
                return index
        return None

    def _assign(self, name: str, index: int) -> None:
        self._owners[index] = name
        self._allocated[name] = index

    def _release_cidr(self, name: str) -> None:
        index = self._allocated.pop(name, None)
        if index is None:
            return
        del self._owners[index]
        self._released[name] = index
        for waiting in list(self._waiting)[:1]:
            del self._waiting[waiting]
            self.queue.add(waiting)


def index_to_cidr(index: int) -> str:
    """Returns the CIDR with this index."""
    address = CLUSTER_CIDR_START + (index << 8)
    return f"{address >> 24}.{address >> 16 & 255}.{address >> 8 & 255}.0/24"


def cidr_to_index(cidr: str) -> int | None:
    """Returns the index of a CIDR, or None if it is outside the range."""
    parts = cidr.removesuffix(".0/24").split(".")
    if not cidr.endswith(".0/24") or len(parts) != 3 or not all(part.isdecimal() for part in parts):
        return None
    first, second, third = map(int, parts)
    index = ((first << 24) + (second << 16) + (third << 8) - CLUSTER_CIDR_START) >> 8
    return index if 0 <= index < NETWORKS else None


ALLOCATE = Rule(
    "node-ipam.allocate",
    Effect.ACTS,
    brief="the node gets {cidr} for its Pods' IP addresses",
    text="The node IPAM controller gave Node {name} the free Pod CIDR {cidr}, because the node had none.",
    controlled_by="--cluster-cidr",
)
EXHAUSTED = Rule(
    "node-ipam.exhausted",
    Effect.WAITS,
    brief="no IP range is free for the node's Pods",
    text="Node {name} has no Pod CIDR, because all of the cluster's range is allocated to other nodes.",
    remedy="Delete a node to release its CIDR.",
    controlled_by="--cluster-cidr",
)
