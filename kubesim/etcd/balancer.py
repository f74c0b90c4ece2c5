"""The client of a multi-member etcd cluster. It uses one member and fails over to the next.

A read is retried on the next member. A write is not: if its response was lost, it may or may not have been applied. The
caller gets RequestTimedOutError and must read before it retries. A watch resumes on another member at the revision it
had reached, so it misses no events.

A crashed process refuses connections, which the client detects immediately. An unreachable machine is detected only
when a request or a keep-alive times out.

Upstream: client/v3/{client,watch,retry_interceptor}.go.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from contextlib import suppress
from typing import TYPE_CHECKING, TypeVar

import msgspec

from kubesim.etcd.client import EtcdClient, Watch
from kubesim.etcd.errors import RequestTimedOutError
from kubesim.etcd.member import Member
from kubesim.etcd.messages import (
    DeleteRangeRequest,
    DeleteRangeResponse,
    LeaseTimeToLiveResponse,
    PutRequest,
    PutResponse,
    RangeRequest,
    RangeResponse,
    TxnRequest,
    TxnResponse,
    WatchRequest,
    WatchResponse,
)
from kubesim.etcd.snapshot import StoreState, install, state_of
from kubesim.etcd.store import MvccStore
from kubesim.flags.configuration import EtcdConfiguration
from kubesim.sim import Simulation

if TYPE_CHECKING:
    from kubesim.etcd.cluster import Cluster
    from kubesim.etcd.replica import Replica
    from kubesim.etcd.storage import Storage

DIAL_RETRY_SECONDS = 0.5
DIAL_SECONDS_MAX = 20.0
KEEP_ALIVE_SECONDS = 40.0  # The API server's client sends a keep-alive after 30 s and times out after 10 s more.

Result = TypeVar("Result")


class Balancer(EtcdClient):
    """A client of `cluster`, located at the network endpoint `source`."""

    def __init__(self, sim: Simulation, cluster: Cluster, *, source: str = "apiserver") -> None:
        self.cluster = cluster
        self.name = "etcd"
        self._network = sim.network
        self._source = source
        self._current = 0  # The index in `cluster.names` of the member in use.

    @property
    def store(self) -> MvccStore:
        """The store of the most up-to-date member, for readers outside the simulation."""
        return self.cluster.store

    def attach_storage(self, storage: Storage, *, survives_power_loss: bool = False) -> None:
        """Restores the state from `storage`, if it has any, and persists all later writes there."""
        self.cluster.attach_storage(storage, survives_power_loss=survives_power_loss)

    async def save(self) -> None:
        """Writes a snapshot to the storage and deletes the WAL files that it covers."""
        await self.cluster.save()

    async def end(self) -> None:
        """Closes the storage."""
        self.cluster.end()

    async def range(self, request: RangeRequest) -> RangeResponse:
        """Reads a key or a range of keys."""
        return await self._call(lambda member: member.range(request), idempotent=True)

    async def put(self, request: PutRequest) -> PutResponse:
        """Writes one key."""
        return await self._call(lambda member: member.put(request))

    async def delete_range(self, request: DeleteRangeRequest) -> DeleteRangeResponse:
        """Deletes a key or a range of keys."""
        return await self._call(lambda member: member.delete_range(request))

    async def txn(self, request: TxnRequest) -> TxnResponse:
        """Runs a transaction atomically."""
        return await self._call(lambda member: member.txn(request))

    async def compact(self, revision: int) -> None:
        """Discards all values that were overwritten at or before `revision`."""
        await self._call(lambda member: member.compact(revision))

    def watch(self, request: WatchRequest) -> BalancedWatch:
        """Starts a watch."""
        return BalancedWatch(self, request)

    async def lease_grant(self, ttl_seconds: int, lease_id: int = 0) -> int:
        """Creates a lease and returns its ID."""
        return await self._call(lambda member: member.lease_grant(ttl_seconds, lease_id))

    async def lease_revoke(self, lease_id: int) -> None:
        """Revokes a lease and deletes its keys."""
        await self._call(lambda member: member.lease_revoke(lease_id))

    async def lease_keep_alive(self, lease_id: int) -> int:
        """Renews a lease and returns its TTL in seconds."""
        return await self._call(lambda member: member.lease_keep_alive(lease_id), idempotent=True)

    async def lease_time_to_live(self, lease_id: int, *, keys: bool = False) -> LeaseTimeToLiveResponse:
        """Returns the remaining TTL of a lease."""
        return await self._call(lambda member: member.lease_time_to_live(lease_id, keys=keys), idempotent=True)

    @property
    def member(self) -> Replica | None:
        """The member in use, or None if it is not running."""
        return self.cluster.replicas.get(self.cluster.names[self._current])

    async def connect(self) -> Replica:
        """Returns the member in use or the next reachable one, waiting up to DIAL_SECONDS_MAX."""
        waited_seconds = 0.0
        while waited_seconds < DIAL_SECONDS_MAX:
            for _ in self.cluster.names:
                if (member := self.member) is not None and not self._network.is_cut(self._source, member.name):
                    return member
                self._next_member()
            await asyncio.sleep(DIAL_RETRY_SECONDS)
            waited_seconds += DIAL_RETRY_SECONDS
        raise RequestTimedOutError

    async def handle_connection_loss(self) -> None:
        """Fails over after a lost connection. A powered-off machine is detected only by the keep-alive timeout."""
        current = self._current
        if self._network.is_down(self.cluster.names[current]):
            await asyncio.sleep(KEEP_ALIVE_SECONDS)
        self._fail_over(current)

    def _fail_over(self, current: int) -> None:
        """Switches to the next member, unless a concurrent request has already done so."""
        if current == self._current:
            self._next_member()

    def _next_member(self) -> None:
        self._current = (self._current + 1) % len(self.cluster.names)

    async def _call(self, send: Callable[[Replica], Awaitable[Result]], *, idempotent: bool = False) -> Result:
        tries = len(self.cluster.names) if idempotent else 1
        while True:
            member = self.member or await self.connect()
            current = self._current
            try:
                return await send(member)
            except RequestTimedOutError:
                self._fail_over(current)
                tries -= 1
                if not tries:
                    raise


Etcd = Member | Balancer  # What an API server connects to: a single member or a cluster.


def make_etcd(sim: Simulation, members: int, source: str, config: EtcdConfiguration | None = None) -> Etcd:
    """Creates an etcd with this number of members. `source` is the network endpoint of its clients."""
    if members == 1:
        return Member(sim, source=source)
    from kubesim.etcd.cluster import Cluster  # Imported late: most simulations do not need Raft.

    return Balancer(sim, Cluster(sim, members, config))


def current_state(etcd: Etcd) -> StoreState:
    """Returns the current keys and leases. Later writes do not change the result."""
    return etcd.cluster.state() if isinstance(etcd, Balancer) else state_of(etcd.machine)


def load_state(etcd: Etcd, state: StoreState) -> None:
    """Loads a state into an etcd that has not started."""
    if isinstance(etcd, Balancer):
        etcd.cluster.bootstrap_from(state)
    else:
        install(etcd.machine, state.revision, state.leases, state.kvs)


class BalancedWatch(Watch):
    """A watch that resumes on another member when its member fails."""

    def __init__(self, balancer: Balancer, request: WatchRequest) -> None:
        self._balancer = balancer
        self._request = request
        self._next_revision = request.start_revision or balancer.store.revision + 1
        self._watch: Watch | None = None
        self._is_cancelled = False
        if (member := balancer.member) is not None:
            self._open(member)

    async def next(self) -> WatchResponse:
        """Waits for events and returns all that occurred since the last call, in revision order."""
        while True:
            if self._watch is None:
                with suppress(RequestTimedOutError):  # A watch reconnects for as long as its reader waits.
                    self._open(await self._balancer.connect())
                continue
            response = await self._watch.next()
            if response.canceled and not response.compact_revision and not self._is_cancelled:
                self._watch = None  # The member has stopped or has no leader.
                await self._balancer.handle_connection_loss()
                continue
            self._record_revision(response)
            return response

    async def push_to(self, receive: Callable[[WatchResponse], None]) -> None:
        """Delivers responses to `receive` without waking a task for each one.

        This is an optimization. It may return at any time, and the caller then continues with `next`.
        """

        def take(response: WatchResponse) -> None:
            self._record_revision(response)
            receive(response)

        if self._watch is not None:
            await self._watch.push_to(take)

    def request_progress(self) -> None:
        """Requests a progress notification: a response without events that reports the watch's revision."""
        if self._watch is not None:
            self._watch.request_progress()

    def cancel(self) -> None:
        """Cancels the watch. A pending `next` returns `canceled=True`."""
        self._is_cancelled = True
        if self._watch is not None:
            self._watch.cancel()

    def _open(self, member: Replica) -> None:
        self._watch = member.watch(msgspec.structs.replace(self._request, start_revision=self._next_revision))

    def _record_revision(self, response: WatchResponse) -> None:
        """Records the revision at which to resume on another member."""
        seen = response.events[-1].kv.mod_revision if response.events else response.revision
        self._next_revision = max(self._next_revision, seen + 1)
