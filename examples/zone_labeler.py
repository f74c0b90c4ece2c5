"""An example controller that labels every Pod with the zone of its node.

It has the structure of any controller. Informers cache the objects, their event handlers add keys to a work queue, and
a worker reconciles each key. The worker reads the current state and never the event, so missed events do not matter.
"""

from kubesim.api.errors import ApiError, NotFoundError, TransportError
from kubesim.api.resources import NODES, PODS
from kubesim.api.stored import Stored
from kubesim.client.client import Client
from kubesim.client.informer import Informers
from kubesim.client.workqueue import WorkQueue
from kubesim.sim import Simulation, Tasks

NODE_ZONE = "topology.kubernetes.io/zone"
ZONE = "example.com/zone"  # The API server copies NODE_ZONE to a Pod too, but only when it is bound.
BY_NODE = "node"


class ZoneLabeler:
    """Keeps the `example.com/zone` label of every bound Pod equal to the zone of its node."""

    def __init__(self, sim: Simulation, client: Client) -> None:
        self.client = client
        self.informers = Informers(sim, client)
        self.queue: WorkQueue[str] = WorkQueue(sim, "zone-labeler")
        self.pods = self.informers.of(PODS)
        self.nodes = self.informers.of(NODES)
        self.pods.add_index(BY_NODE, lambda pod: [pod.object["spec"].get("nodeName", "")])
        self.pods.add_handler(on_add=self._changed, on_update=lambda _, new: self._changed(new))
        self.nodes.add_handler(on_add=self._node_changed, on_update=lambda _, new: self._node_changed(new))

    async def run(self) -> None:
        """Runs the control loop until cancelled."""
        async with Tasks("zone-labeler") as tasks:
            tasks.spawn(self.informers.run(), "informers")
            await self.informers.wait_synced()
            while True:
                key = await self.queue.get()
                try:
                    await self.reconcile(key)
                except ApiError, TransportError:
                    self.queue.add_rate_limited(key)  # A conflict or a network error: retry with backoff.
                else:
                    self.queue.forget(key)
                finally:
                    self.queue.done(key)

    async def reconcile(self, key: str) -> None:
        """Updates one Pod's label if it differs from the desired state."""
        pod = self.pods.get(key)
        if pod is None:
            return  # Deleted.
        node = self.nodes.get(pod.object["spec"].get("nodeName", ""))
        if node is None:
            return  # The Pod is not bound yet, or its node has been deleted.
        zone = labels_of(node).get(NODE_ZONE)
        if labels_of(pod).get(ZONE) == zone:
            return
        patch = {"metadata": {"uid": pod.uid, "labels": {ZONE: zone}}}  # The UID guards against a reused name.
        try:
            await self.client.merge_patch(PODS, pod.name, patch, pod.namespace)
        except NotFoundError:
            return

    def _changed(self, pod: Stored) -> None:
        self.queue.add(pod.key)

    def _node_changed(self, node: Stored) -> None:
        for pod in self.pods.by_index(BY_NODE, node.name):
            self.queue.add(pod.key)


def labels_of(stored: Stored) -> dict[str, str]:
    """An object's labels."""
    return stored.object["metadata"].get("labels") or {}
