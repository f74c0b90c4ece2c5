"""The node IPAM controller: assigns each node a `spec.podCIDR`, the lowest free /24 of 10.244.0.0/16.

It runs with `--allocate-node-cidrs`, which kubeadm and minikube set. The first CIDR is reserved for the control plane
node, so node-1 gets 10.244.1.0/24. The CIDR of a deleted node is reused. If the /16 is exhausted, allocation continues
with the addresses after it.

Left out: IPv6 and other mask sizes. Upstream reuses a released CIDR only after it has reached the end of the range.
Upstream: pkg/controller/nodeipam/ipam/range_allocator.go.
"""

from __future__ import annotations

import heapq

from kubesim.api.errors import NotFoundError
from kubesim.api.resources import NODES
from kubesim.api.stored import Stored
from kubesim.api.views import Node
from kubesim.controllers.controller import Controller, ControllerContext
from kubesim.sim import Effect, Rule

CLUSTER_CIDR_START = (10 << 24) | (244 << 16)  # --cluster-cidr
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
        self._next = RESERVED  # CIDRs from this index on have never been allocated.
        self._released: list[int] = []  # A heap of released CIDRs.
        self._owners: dict[int, str] = {}
        self._allocated: dict[str, int] = {}  # Node name → CIDR index. CIDRs outside the range are not tracked.
        self._waiting: dict[str, None] = {}  # Nodes that are waiting for a free CIDR.
        self._nodes.add_handler(
            on_add=self._node_added, on_update=lambda _, new: self._node_updated(new), on_delete=self._node_deleted
        )

    async def run(self) -> None:
        """Marks the CIDRs of existing nodes as occupied before it allocates any."""
        await self.informers.wait_synced()
        for node in self._nodes.list():
            self._occupy_cidr(node)
        await super().run()

    async def reconcile(self, key: str) -> None:
        """Allocates a CIDR for a node that has none."""
        node = self._nodes.get(key)
        if node is None or node.view(Node).spec.pod_cidr:
            return
        index = self._allocated.get(key)
        if index is None:
            index = self._allocate_next()
        if index is None:
            self._waiting[key] = None
            self.decide(node, EXHAUSTED())
            self.recorder.event(node, "Normal", "CIDRNotAvailable", f"Node {key} status is now: CIDRNotAvailable")
            return
        self._assign(key, index)
        cidr = index_to_cidr(index)
        try:
            with self.decide(node, ALLOCATE(cidr=cidr)):
                await self.client.patch(NODES, key, {"spec": {"podCIDR": cidr, "podCIDRs": [cidr]}})
        except NotFoundError:
            self._release_cidr(key)

    def _node_added(self, node: Stored) -> None:
        self._occupy_cidr(node)
        self._node_updated(node)

    def _node_updated(self, node: Stored) -> None:
        if not node.view(Node).spec.pod_cidr and node.name not in self._waiting:
            self.enqueue(node)

    def _node_deleted(self, node: Stored) -> None:
        self._waiting.pop(node.name, None)
        self._release_cidr(node.name)

    def _occupy_cidr(self, node: Stored) -> None:
        """Marks a node's existing CIDR as occupied."""
        index = cidr_to_index(node.view(Node).spec.pod_cidr)
        if index is not None and index not in self._owners:
            self._assign(node.name, index)

    def _allocate_next(self) -> int | None:
        while self._released and self._released[0] in self._owners:
            heapq.heappop(self._released)
        if self._released:
            return heapq.heappop(self._released)
        while self._next in self._owners:
            self._next += 1
        return self._next if self._next < NETWORKS else None

    def _assign(self, name: str, index: int) -> None:
        self._owners[index] = name
        self._allocated[name] = index

    def _release_cidr(self, name: str) -> None:
        index = self._allocated.pop(name, None)
        if index is None:
            return
        del self._owners[index]
        heapq.heappush(self._released, index)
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
