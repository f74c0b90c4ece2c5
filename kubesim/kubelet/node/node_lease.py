"""The node's heartbeat: the kubelet renews a Lease in the namespace `kube-node-lease`, by default every 10 s.

If neither the Lease nor the Node's status is updated for the grace period, the node lifecycle controller marks the
node `Ready=Unknown`. A Lease is much smaller than a Node, which is why heartbeats use it.

Renewals are the most frequent write in an idle cluster. Each is a single PUT of the last response with a new
`renewTime`; the Lease is read again only after an error.

Upstream: k8s.io/component-helpers/apimachinery/lease/controller.go. It draws the jitter for every renewal;
here a kubelet draws it once, so that idle time can be skipped. If the Lease can be read but not updated, upstream waits
for the next heartbeat; here the backoff continues.
"""

import asyncio
from random import Random

from kubesim.api.errors import AlreadyExistsError, ApiError, NotFoundError, TransportError
from kubesim.api.meta import with_fields
from kubesim.api.resources import LEASES, NODES
from kubesim.api.services import NODE_LEASE_NAMESPACE
from kubesim.api.stored import Object, Stored
from kubesim.client.client import Client
from kubesim.flags.configuration import HeartbeatConfiguration
from kubesim.sim import CAUSES, Simulation, as_heartbeat

JITTER = 0.04
UPDATE_TRIES_MAX = 5  # maxUpdateRetries
RETRY_SECONDS_FIRST = 0.2
RETRY_SECONDS_MAX = 7.0


class NodeLease:
    """Renews one node's Lease. `node` is the Lease's owner, so the Lease is deleted with the Node."""

    def __init__(
        self, sim: Simulation, client: Client, name: str, random: Random, config: HeartbeatConfiguration
    ) -> None:
        self._config = config
        self._clock = sim.clock
        self._loop = sim.loop
        self._client = client
        self._name = name
        self._random = random
        self._lease: Stored | None = None
        self._has_existed = False
        self.node: Stored | None = None

    async def run(self) -> None:
        """Renews the Lease periodically until cancelled."""
        CAUSES.set((f"timer kubelet/lease {self._name}",))
        # The random offset keeps nodes that start together from sending their heartbeats at the same time.
        await self._sync()
        await asyncio.sleep(self._config.renew_seconds * self._random.random())
        period_seconds = self._config.renew_seconds * (1 + JITTER * self._random.random())
        while True:
            await self._send_heartbeat()  # Calls `_sync`, and lets the simulator skip renewals in an idle cluster.
            await self._loop.sleep_period(period_seconds)

    async def _send_heartbeat(self) -> None:
        """Renews the Lease. A renewal that succeeds leaves the cluster idle; one that fails counts as activity."""
        with as_heartbeat():
            await self._sync()

    async def _sync(self) -> None:
        """Sends one heartbeat, with a backoff after five failures. Fetches or creates the Lease if none is cached."""
        for _ in range(UPDATE_TRIES_MAX):
            lease = self._lease
            if lease is None:
                break
            try:
                renewed = with_fields(lease.object, {"renewTime": self._clock.micro_timestamp()}, "spec")
                self._lease = await self._client.update(LEASES, renewed)
            except NotFoundError:
                self._lease = None
            except ApiError, TransportError:
                self._lease = await self._refresh(lease)
            else:
                return
        if self._lease is not None:
            self._loop.idle.note_activity()
        await self._backoff_ensure_lease()

    async def _refresh(self, cached: Stored) -> Stored | None:
        """Reads the Lease again. Returns None if it was deleted, which an update reports as a conflict of UIDs."""
        try:
            return await self._client.get(LEASES, self._name, NODE_LEASE_NAMESPACE)
        except NotFoundError:
            return None
        except ApiError, TransportError:
            return cached

    async def _backoff_ensure_lease(self) -> None:
        """Renews or creates the Lease, and retries with backoff until that succeeds."""
        delay_seconds = RETRY_SECONDS_FIRST
        while True:
            try:
                self._lease = await self._ensure_lease()
                self._has_existed = True
                return
            except ApiError, TransportError:
                await asyncio.sleep(delay_seconds)
                delay_seconds = min(delay_seconds * 2, RETRY_SECONDS_MAX)

    async def _ensure_lease(self) -> Stored:
        try:
            lease = await self._client.get(LEASES, self._name, NODE_LEASE_NAMESPACE)
        except NotFoundError:
            if self._has_existed:  # If it was deleted with its Node, this fails until there is a new Node to own it.
                self.node = await self._client.get(NODES, self._name)
            try:
                return await self._client.create(LEASES, self._new_lease())
            except AlreadyExistsError:
                lease = await self._client.get(LEASES, self._name, NODE_LEASE_NAMESPACE)
        renewed = with_fields(lease.object, self._new_lease()["spec"], "spec")
        if self.node is not None:
            renewed = with_fields(renewed, {"ownerReferences": [owner_reference(self.node)]}, "metadata")
        return await self._client.update(LEASES, renewed)

    def _new_lease(self) -> Object:
        metadata: Object = {"name": self._name, "namespace": NODE_LEASE_NAMESPACE}
        if self.node is not None:
            metadata["ownerReferences"] = [owner_reference(self.node)]
        return {
            "apiVersion": "coordination.k8s.io/v1",
            "kind": "Lease",
            "metadata": metadata,
            "spec": {
                "holderIdentity": self._name,
                "leaseDurationSeconds": self._config.lease_duration_seconds,
                "renewTime": self._clock.micro_timestamp(),
            },
        }


def owner_reference(node: Stored) -> Object:
    """The owner reference from a Lease to its Node. It is not a controller reference and does not block deletion."""
    return {"apiVersion": "v1", "kind": "Node", "name": node.name, "uid": node.uid}
