"""Confirms with the API server that a node's Lease has expired, before the node is marked Ready=Unknown.

Heartbeats are read from the informer cache, so a stalled watch looks like a failure of all nodes. If the API server has
another version of the Lease, the controller checks no node until its cache contains that version.

Left out: upstream also reads the Lease of a node that is already Ready=Unknown, at every check. If an etcd
restore has undone renewals of a failed node, upstream needs a restart to mark it; this controller only needs a relist.
Upstream: the NodeControllerLeaseCircuitBreaker parts of tryUpdateNodeHealth in pkg/controller/nodelifecycle.
"""

from kubesim.api.errors import ApiError, NotFoundError, TransportError
from kubesim.api.resources import LEASES
from kubesim.api.services import NODE_LEASE_NAMESPACE
from kubesim.client.client import Client
from kubesim.client.informer import Informer
from kubesim.controllers.consistency import ConsistencyStore
from kubesim.controllers.controller import StaleCacheError
from kubesim.controllers.node_lifecycle import rules
from kubesim.controllers.node_lifecycle.health import NodeHealth
from kubesim.sim import Decision

ALL_NODES = ""  # The only key in the consistency store.


class LeaseCheck:
    """Reads Leases from the API server, and remembers whether the cache is behind."""

    def __init__(self, client: Client, leases: Informer) -> None:
        self._client = client
        self._leases = leases
        self._consistency = ConsistencyStore()

    async def find_objection(self, health: NodeHealth) -> Decision | None:
        """Returns why a node whose grace period has expired must not be marked Ready=Unknown, or None if it may."""
        try:
            live = await self._client.get(LEASES, health.node.name, NODE_LEASE_NAMESPACE)
        except NotFoundError:
            return None
        except (ApiError, TransportError) as error:
            return rules.LEASE_UNREADABLE(error=str(error))
        if live.revision == health.renewal_revision:
            return None
        self._consistency.wrote_at(ALL_NODES, self._leases, live.revision)
        is_observed = health.lease is not None and health.lease.revision == live.revision
        return rules.LEASE_NOT_LATER() if is_observed else rules.LEASE_CACHE_STALE()

    def is_cache_stale(self) -> bool:
        """Whether the cache lacks a version of a Lease that was read from the API server."""
        try:
            self._consistency.ensure_ready(ALL_NODES)
        except StaleCacheError:
            return True
        return False
