"""A client of a cluster: it talks to one member, and to another one when that fails.

A read may be asked again of the next member. A write may not: its answer was lost, and it is unknown whether it took
effect, so the caller gets RequestTimedOutError and reads before it tries again. A watch goes on at another
member from the revision that it had reached, and misses nothing.

A process that is gone refuses connections, which is noticed at once; a machine that is silent only shows when a
request or a keep-alive has waited in vain.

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
from kubesim.sim import Simulation

if TYPE_CHECKING:
    from kubesim.etcd.cluster import Cluster
    from kubesim.etcd.replica import Replica
    from kubesim.etcd.storage import Storage

DIAL_RETRY_SECONDS = 0.5
DIAL_SECONDS_MAX = 20.0
KEEP_ALIVE_SECONDS = 40.0  # An apiserver's client sends a keep-alive after 30 s and waits 10 s for its answer.

Result = TypeVar("Result")


class Balancer(EtcdClient):
    """One client of `cluster`, at the endpoint `source`."""

    def __init__(self, sim: Simulation, cluster: Cluster, *, source: str = "apiserver") -> None:
        self.cluster = cluster
        self.name = "etcd"
        self._network = sim.network
        self._source = source
        self._current = 0  # The member in use: an index of `cluster.names`.

    @property
    def store(self) -> MvccStore:
        """The newest state of a member, for readers outside of the simulation."""
        return self.cluster.store

    def keep_in(self, storage: Storage, *, survives_power_loss: bool = False) -> None:
        """Takes over the state that `storage` has, if any, and keeps every write there from now on."""
        self.cluster.keep_in(storage, survives_power_loss=survives_power_loss)

    async def save(self) -> None:
        """Replaces the log of the storage by a snapshot."""
        await self.cluster.save()

    async def end(self) -> None:
        """Lets go of the storage."""
        self.cluster.end()

    async def range(self, request: RangeRequest) -> RangeResponse:
        """Reads."""
        return await self._call(lambda member: member.range(request), repeats=True)

    async def put(self, request: PutRequest) -> PutResponse:
        """Writes one key."""
        return await self._call(lambda member: member.put(request))

    async def delete_range(self, request: DeleteRangeRequest) -> DeleteRangeResponse:
        """Deletes keys."""
        return await self._call(lambda member: member.delete_range(request))

    async def txn(self, request: TxnRequest) -> TxnResponse:
        """Compares, then acts, as one revision."""
        return await self._call(lambda member: member.txn(request))

    async def compact(self, revision: int) -> None:
        """Forgets what was overwritten at or before `revision`."""
        await self._call(lambda member: member.compact(revision))

    def watch(self, request: WatchRequest) -> BalancedWatch:
        """Begins a watch."""
        return BalancedWatch(self, request)

    async def lease_grant(self, ttl_seconds: int, lease_id: int = 0) -> int:
        """A new lease; returns its id."""
        return await self._call(lambda member: member.lease_grant(ttl_seconds, lease_id))

    async def lease_revoke(self, lease_id: int) -> None:
        """Ends a lease now and deletes its keys."""
        await self._call(lambda member: member.lease_revoke(lease_id))

    async def lease_keep_alive(self, lease_id: int) -> int:
        """Starts the lease's time anew; returns its TTL in seconds."""
        return await self._call(lambda member: member.lease_keep_alive(lease_id), repeats=True)

    async def lease_time_to_live(self, lease_id: int, *, keys: bool = False) -> LeaseTimeToLiveResponse:
        """What is left of a lease."""
        return await self._call(lambda member: member.lease_time_to_live(lease_id, keys=keys), repeats=True)

    @property
    def member(self) -> Replica | None:
        """The member that this client talks to; None if it does not run."""
        return self.cluster.replicas.get(self.cluster.names[self._current])

    async def connect(self) -> Replica:
        """The member that this client talks to, or the next one that can be reached, as soon as there is one."""
        waited_seconds = 0.0
        while waited_seconds < DIAL_SECONDS_MAX:
            for _ in self.cluster.names:
                if (member := self.member) is not None and not self._network.is_cut(self._source, member.name):
                    return member
                self._turn()
            await asyncio.sleep(DIAL_RETRY_SECONDS)
            waited_seconds += DIAL_RETRY_SECONDS
        raise RequestTimedOutError

    async def notice_loss(self) -> None:
        """A connection is dead. A process that is gone shows at once, a silent machine after a while."""
        current = self._current
        if self._network.is_down(self.cluster.names[current]):
            await asyncio.sleep(KEEP_ALIVE_SECONDS)
        self._turn_from(current)

    def _turn_from(self, current: int) -> None:
        """Goes on to the next member, unless another request has already noticed that this one fails."""
        if current == self._current:
            self._turn()

    def _turn(self) -> None:
        self._current = (self._current + 1) % len(self.cluster.names)

    async def _call(self, ask: Callable[[Replica], Awaitable[Result]], *, repeats: bool = False) -> Result:
        tries = len(self.cluster.names) if repeats else 1
        while True:
            member = self.member or await self.connect()
            current = self._current
            try:
                return await ask(member)
            except RequestTimedOutError:
                self._turn_from(current)
                tries -= 1
                if not tries:
                    raise


Etcd = Member | Balancer  # As an apiserver reaches it: one member beside it, or a cluster.


def make_etcd(sim: Simulation, members: int, source: str) -> Etcd:
    """An etcd of so many members. `source` is the endpoint of its clients (see `Member`)."""
    if members == 1:
        return Member(sim, source=source)
    from kubesim.etcd.cluster import Cluster  # Most clusters need no Raft.

    return Balancer(sim, Cluster(sim, members))


def current_state(etcd: Etcd) -> StoreState:
    """Returns the current keys and leases. Later writes do not change the result."""
    return etcd.cluster.state() if isinstance(etcd, Balancer) else state_of(etcd.machine)


def load_state(etcd: Etcd, state: StoreState) -> None:
    """Loads a state into an etcd that has not started."""
    if isinstance(etcd, Balancer):
        etcd.cluster.begin_with(state)
    else:
        install(etcd.machine, state.revision, state.leases, state.kvs)


class BalancedWatch(Watch):
    """A watch that outlives the member that it began at."""

    def __init__(self, balancer: Balancer, request: WatchRequest) -> None:
        self._balancer = balancer
        self._request = request
        self._next_revision = request.start_revision or balancer.store.revision + 1
        self._watch: Watch | None = None
        self._is_cancelled = False
        if (member := balancer.member) is not None:
            self._open(member)

    async def next(self) -> WatchResponse:
        """Waits for and returns everything that happened since the last call, in order of revision."""
        while True:
            if self._watch is None:
                with suppress(RequestTimedOutError):  # A watch goes on trying for as long as its reader waits.
                    self._open(await self._balancer.connect())
                continue
            response = await self._watch.next()
            if response.canceled and not response.compact_revision and not self._is_cancelled:
                self._watch = None  # The member has stopped, or has no leader.
                await self._balancer.notice_loss()
                continue
            self._note(response)
            return response

    async def push_to(self, receive: Callable[[WatchResponse], None]) -> None:
        """Calls `receive` with what `next` would return, while nothing unusual happens; then `next` goes on."""

        def take(response: WatchResponse) -> None:
            self._note(response)
            receive(response)

        if self._watch is not None:
            await self._watch.push_to(take)

    def request_progress(self) -> None:
        """Asks for a WatchResponse without events that says up to which revision this watch is complete."""
        if self._watch is not None:
            self._watch.request_progress()

    def cancel(self) -> None:
        """Ends the watch; a waiting `next` returns `canceled=True`."""
        self._is_cancelled = True
        if self._watch is not None:
            self._watch.cancel()

    def _open(self, member: Replica) -> None:
        self._watch = member.watch(msgspec.structs.replace(self._request, start_revision=self._next_revision))

    def _note(self, response: WatchResponse) -> None:
        """Remembers from where another member would have to go on."""
        seen = response.events[-1].kv.mod_revision if response.events else response.revision
        self._next_revision = max(self._next_revision, seen + 1)
