"""The client of a multi-member etcd cluster. It uses one member and fails over to the next.

A read is retried on the next member. A write is not: if its response was lost, it may or may not have been applied. The
caller gets RequestTimedOutError and must read before it retries. A watch resumes on another member at the revision it
had reached, so it misses no events.

A crashed process refuses connections, which the client detects immediately. An unreachable machine is detected only
when a request or a keep-alive times out. Watches require a leader: a member that has none may be missing writes, so it
cancels its watches and accepts no new ones.

Upstream: client/v3/{client,watch,retry_interceptor}.go. That client sends its requests to all connected members in
turn, and reports a watch that has lost its leader to the caller.
"""

import asyncio
from collections.abc import Callable, Coroutine
from contextlib import suppress
from typing import TYPE_CHECKING, Any

import msgspec

from kubesim.etcd.client import EtcdClient, Watch
from kubesim.etcd.errors import RequestTimedOutError
from kubesim.etcd.member import Member
from kubesim.etcd.messages import (
    CompactionRequest,
    DeleteRangeRequest,
    DeleteRangeResponse,
    LeaseRevokeRequest,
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
from kubesim.sim.network import lost

if TYPE_CHECKING:
    from kubesim.etcd.cluster import Cluster
    from kubesim.etcd.replica import Replica
    from kubesim.etcd.storage import Storage

DIAL_RETRY_SECONDS = 0.5
DIAL_SECONDS_MAX = 20.0
KEEP_ALIVE_SECONDS = 40.0  # The API server's client sends a keep-alive after 30 s and times out after 10 s more.
SLOW_REQUEST_SECONDS = 5.0  # After such a request over a faulty link, the next member has its turn.


class Balancer(EtcdClient):
    """A client of `cluster`, located at the network endpoint `source`."""

    def __init__(self, sim: Simulation, cluster: Cluster, *, source: str = "apiserver") -> None:
        self.cluster = cluster
        self.name = "etcd"
        self._network = sim.network
        self._source = source
        self._current = 0  # The index in `cluster.names` of the member in use.
        self._loop = sim.loop
        self._watches: dict[BalancedWatch, None] = {}
        self._unreachable: set[str] = set()  # The endpoints of the members that neither respond nor refuse.
        self._keep_alives: dict[str, asyncio.TimerHandle] = {}  # For those of them that still seem to be connected.
        self._redial: asyncio.TimerHandle | None = None
        sim.network.subscribe(self._check_connections)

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
        return await self._call(lambda member: member.serve_range(request), idempotent=True)

    async def put(self, request: PutRequest) -> PutResponse:
        """Writes one key."""
        response: PutResponse = await self._call(lambda member: member.serve_write(request))
        return response

    async def delete_range(self, request: DeleteRangeRequest) -> DeleteRangeResponse:
        """Deletes a key or a range of keys."""
        response: DeleteRangeResponse = await self._call(lambda member: member.serve_write(request))
        return response

    async def txn(self, request: TxnRequest) -> TxnResponse:
        """Runs a transaction atomically."""
        response: TxnResponse = await self._call(lambda member: member.serve_write(request))
        return response

    async def compact(self, revision: int) -> None:
        """Discards all values that were overwritten at or before `revision`."""
        await self._call(lambda member: member.serve_write(CompactionRequest(revision)))

    def watch(self, request: WatchRequest) -> BalancedWatch:
        """Starts a watch."""
        watch = BalancedWatch(self, request)
        self._watches[watch] = None
        self.reconnect()
        return watch

    async def lease_grant(self, ttl_seconds: int, lease_id: int = 0) -> int:
        """Creates a lease and returns its ID."""
        return await self._call(lambda member: member.serve_grant(ttl_seconds, lease_id))

    async def lease_revoke(self, lease_id: int) -> None:
        """Revokes a lease and deletes its keys."""
        await self._call(lambda member: member.serve_write(LeaseRevokeRequest(lease_id)))

    async def lease_keep_alive(self, lease_id: int) -> int:
        """Renews a lease and returns its TTL in seconds."""
        return await self._call(lambda member: member.serve_keep_alive(lease_id), idempotent=True)

    async def lease_time_to_live(self, lease_id: int, *, keys: bool = False) -> LeaseTimeToLiveResponse:
        """Returns the remaining TTL of a lease."""
        return await self._call(lambda member: member.serve_time_to_live(lease_id, keys=keys), idempotent=True)

    @property
    def member(self) -> Replica | None:
        """The member in use, or None if it is not running."""
        return self.cluster.replicas.get(self.cluster.names[self._current])

    async def connect(self) -> Replica:
        """Returns the member in use or the next reachable one, waiting up to DIAL_SECONDS_MAX."""
        waited_seconds = 0.0
        while waited_seconds < DIAL_SECONDS_MAX:
            if (member := self._select_member(requires_leader=False)) is not None:
                return member
            await asyncio.sleep(DIAL_RETRY_SECONDS)
            waited_seconds += DIAL_RETRY_SECONDS
        raise RequestTimedOutError

    def reconnect(self) -> None:
        """Moves the watches to a reachable member that has a leader, as soon as there is one."""
        if self._redial is not None:
            self._redial.cancel()
            self._redial = None
        watches = [watch for watch in self._watches if watch.endpoint not in self._keep_alives]
        if not watches:
            return
        member = self._select_member(requires_leader=True)
        if member is None:
            self._redial = self._loop.call_later(DIAL_RETRY_SECONDS, self.reconnect)
            return
        for watch in watches:
            watch.move_to(member, self._source)

    def remove_watch(self, watch: BalancedWatch) -> None:
        """Unregisters a watch that has ended."""
        self._watches.pop(watch, None)

    def _select_member(self, *, requires_leader: bool) -> Replica | None:
        """Keeps the member in use if it is suitable, and otherwise switches to the next one that is."""
        for _ in self.cluster.names:
            member = self.member
            is_reachable = member is not None and self._network.connects(self._source, member.name)
            if member is not None and is_reachable and (member.raft.leader or not requires_leader):
                return member
            self._next_member()
        return None

    def _check_connections(self) -> None:
        """Starts or stops the keep-alive timeouts after a network change. A healthy connection needs no timer."""
        for process in self.cluster.processes():
            endpoint = process.name
            if not self._is_unreachable(endpoint):
                self._unreachable.discard(endpoint)
                self._end_keep_alive(endpoint)
            elif endpoint not in self._unreachable:
                self._unreachable.add(endpoint)
                self._keep_alives[endpoint] = self._loop.call_later(KEEP_ALIVE_SECONDS, self._end_keep_alive, endpoint)

    def _is_unreachable(self, endpoint: str) -> bool:
        return not (self._network.connects(self._source, endpoint) or self._network.refuses(self._source, endpoint))

    def _end_keep_alive(self, endpoint: str) -> None:
        """The keep-alive has a response or has timed out, so the client knows whether the connection works."""
        if (timer := self._keep_alives.pop(endpoint, None)) is not None:
            timer.cancel()
            self.reconnect()

    def _fail_over(self, current: int) -> None:
        """Switches to the next member, unless a concurrent request has already done so."""
        if current == self._current:
            self._next_member()
            self.reconnect()

    def _next_member(self) -> None:
        self._current = (self._current + 1) % len(self.cluster.names)

    async def _call[Result](
        self, serve: Callable[[Replica], Coroutine[Any, Any, Result]], *, idempotent: bool = False
    ) -> Result:
        tries = len(self.cluster.names) if idempotent else 1
        while True:
            member = self.member
            if member is None or (member.name in self._unreachable and member.name not in self._keep_alives):
                member = await self.connect()
            current = self._current
            sent_at = self._loop.time()
            try:
                return await member.round_trip(serve(member), self._source)
            except RequestTimedOutError:
                self._fail_over(current)
                tries -= 1
                if not tries:
                    raise
            finally:  # Also if the caller's own deadline has cancelled the request.
                is_slow = self._loop.time() - sent_at >= SLOW_REQUEST_SECONDS
                if is_slow and self._network.is_degraded(self._source, member.name):
                    self._fail_over(current)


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
        self._interrupt: asyncio.Timeout | None = None  # Ends the reader's wait for the previous member.
        self.endpoint = ""  # Of the member that serves the watch, or did so last.

    async def next(self) -> WatchResponse:
        """Waits for events and returns all that occurred since the last call, in revision order."""
        while not self._is_cancelled:
            watch = self._watch
            response = await self._receive()
            if response is None or watch is not self._watch:
                continue
            if response.compact_revision:
                self._balancer.remove_watch(self)
            elif response.canceled:  # The member has stopped or has no leader.
                self._watch = None
                self._balancer.reconnect()
                continue
            self._record_revision(response)
            return response
        return WatchResponse(self._next_revision - 1, canceled=True)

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
        self._balancer.remove_watch(self)
        self._disconnect()

    def move_to(self, member: Replica, client: str) -> None:
        """Resumes the watch on `member`, unless it is already open there."""
        if self._watch is not None and self.endpoint == member.name:
            return
        self._disconnect()
        self.endpoint = member.name
        request = msgspec.structs.replace(self._request, start_revision=self._next_revision)
        self._watch = member.serve_watch(request, client)

    def _disconnect(self) -> None:
        if self._watch is not None:
            self._watch.cancel()
            self._watch = None
        if self._interrupt is not None:
            self._interrupt.reschedule(0)
            self._interrupt = None

    async def _receive(self) -> WatchResponse | None:
        """The member's next response, or None if the watch is moved or cancelled first."""
        try:
            with suppress(TimeoutError):
                async with asyncio.timeout(None) as self._interrupt:
                    if self._watch is not None:
                        return await self._watch.next()
                    await lost()
            return None
        finally:
            self._interrupt = None

    def _record_revision(self, response: WatchResponse) -> None:
        """Records the revision at which to resume on another member."""
        seen = response.events[-1].kv.mod_revision if response.events else response.revision
        self._next_revision = max(self._next_revision, seen + 1)
