"""The TTL controller: tells kubelets how long they may cache Secrets and ConfigMaps, depending on the cluster size.

It sets the annotation `node.alpha.kubernetes.io/ttl` on each node. The size ranges overlap, so that the annotation does
not flap when the cluster size hovers around a boundary. An existing node gets a new value with its next update.
Upstream: pkg/controller/ttl.
"""

import msgspec

from kubesim.api.errors import NotFoundError
from kubesim.api.resources import NODES
from kubesim.api.stored import Stored
from kubesim.controllers.controller import Controller, ControllerContext
from kubesim.sim import Effect, Rule

ANNOTATION = "node.alpha.kubernetes.io/ttl"


class TTLBoundary(msgspec.Struct, frozen=True):
    """A range of cluster sizes, and its TTL."""

    size_min: int
    size_max: int
    seconds: int


TTL_BOUNDARIES = (
    TTLBoundary(0, 100, 0),
    TTLBoundary(90, 500, 15),
    TTLBoundary(450, 1000, 30),
    TTLBoundary(900, 2000, 60),
    TTLBoundary(1800, 10**9, 300),
)


class TTLController(Controller):
    """Reconciles the TTL annotation. The queue holds node names."""

    name = "ttl-controller"
    kind = "Node"

    def __init__(self, context: ControllerContext) -> None:
        super().__init__(context)
        self._nodes = self.informers.of(NODES)
        self._node_count = 0
        self._step = 0
        self._nodes.add_handler(on_add=self._add_node, on_update=self._update_node, on_delete=self._delete_node)

    async def reconcile(self, key: str) -> None:
        """Patches a node's annotation if it differs from the desired TTL."""
        node = self._nodes.get(key)
        seconds = str(TTL_BOUNDARIES[self._step].seconds)
        if node is None or ttl_of(node) == seconds:
            return
        try:
            with self.decide(node, SET_TTL(seconds=int(seconds), nodes=self._node_count)):
                await self.client.patch(NODES, key, {"metadata": {"annotations": {ANNOTATION: seconds}}})
        except NotFoundError:
            return

    def _add_node(self, node: Stored) -> None:
        self._node_count += 1
        if self._node_count > TTL_BOUNDARIES[self._step].size_max:
            self._step += 1
        self.enqueue(node)

    def _delete_node(self, _node: Stored) -> None:
        self._node_count -= 1
        if self._node_count < TTL_BOUNDARIES[self._step].size_min:
            self._step -= 1

    def _update_node(self, _old: Stored, node: Stored) -> None:
        if ttl_of(node) != str(TTL_BOUNDARIES[self._step].seconds):
            self.enqueue(node)


def ttl_of(node: Stored) -> str:
    """Returns the node's TTL annotation, or "" if it has none."""
    text: str = node.metadata.annotations.get(ANNOTATION, "")
    return text


SET_TTL = Rule(
    "node-ttl.set",
    Effect.ACTS,
    brief="with {nodes:#node}, kubelets may cache objects for {seconds:duration}",
    text="The TTL controller set the cache TTL annotation of Node {name} to {seconds:duration}, because the "
    "cluster had {nodes:#node}.",
)
