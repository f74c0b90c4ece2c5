"""One etcd member: the MVCC store, its leases and its watches, behind the simulated network.

While the network has no faults, a request is a plain method call: nothing is encoded and nothing suspends. Otherwise
each request and response travels between `source` and the member. Lost messages are retransmitted, as on a TCP
connection, so faults delay the events of a watch but never lose them. A request without a response fails with
RequestTimedOutError after REQUEST_TIMEOUT_SECONDS.

With a `Storage`, every write is in the WAL before its response and its watch events are sent. Without one, the member
keeps its data only in memory, which is enough for a simulated run.

`replica.py` adds Raft, and `grpc/` adds the wire protocol.

Upstream: server/etcdserver/v3_server.go, server/etcdserver/api/v3rpc.
"""

import asyncio
from collections.abc import Callable, Coroutine
from copy import copy
from typing import TYPE_CHECKING, Any

from kubesim.etcd.auth import AuthRequest, AuthState
from kubesim.etcd.client import EtcdClient, Watch
from kubesim.etcd.committer import Committer
from kubesim.etcd.errors import EtcdError, LeaseNotFoundError, RequestTimedOutError
from kubesim.etcd.messages import (
    CompactionRequest,
    DeleteRangeRequest,
    DeleteRangeResponse,
    LeaseGrantRequest,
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
    WriteRequest,
)
from kubesim.etcd.state_machine import StateMachine
from kubesim.etcd.watch import WatchableStore, Watcher
from kubesim.sim import Handover, Simulation

if TYPE_CHECKING:  # Only a served cluster uses files.
    from kubesim.etcd.storage import Storage

REQUEST_TIMEOUT_SECONDS = 30.0
RESEND_SECONDS = 1.0
PROGRESS_INTERVAL_SECONDS = 600.0
LEASE_ID_BITS = 63


class Member(EtcdClient):
    """A single-member etcd.

    `name` is the member's endpoint in `sim.network`. `source` is the endpoint of its clients, or "" if they are on the
    same machine. Code outside the simulation, such as recordings and invariant checks, may read `store` directly.
    """

    def __init__(self, sim: Simulation, name: str = "etcd-0", *, source: str = "apiserver") -> None:
        self.name = name
        self._source = source or name
        self._random = sim.chance.stream(f"{name}/lease")
        self._clock = sim.clock
        self._loop = sim.loop
        self._network = sim.network
        self._reset_state()
        self._committer: Committer | None = None
        self.is_crashed = False  # After a crash, pending responses and events are lost.
        self._writes_directly = True  # Without a WAL or replication, a write goes straight to the store.
        self._woken: list[MemberWatch] | None = None  # While a request is applied: the watches to wake afterwards.
        self._watches: dict[MemberWatch, None] = {}

    def _reset_state(self) -> None:
        """Creates an empty state machine."""
        self.machine = StateMachine(self._loop, lambda: self._random.getrandbits(LEASE_ID_BITS), self._expire)
        self.store = self.machine.store
        self._watchable = WatchableStore(self.store)

    def attach_storage(self, storage: Storage, *, survives_power_loss: bool = False) -> None:
        """Restores the state from `storage`, if it has any, and persists all later writes there."""
        if not storage.is_new:
            storage.restore(self.machine)
        self._committer = Committer(
            self.machine, storage, self._clock, self._apply, survives_power_loss=survives_power_loss
        )
        self._writes_directly = False

    def with_source(self, source: str) -> Member:
        """This member for clients at another endpoint. Both objects share all data. Call it after `attach_storage`."""
        member = copy(self)
        member._source = source
        return member

    @property
    def is_down(self) -> bool:
        """Whether the member is stopped or its machine is powered off."""
        return self._network.is_down(self.name)

    async def save(self) -> None:
        """Writes a snapshot to the storage and deletes the WAL files that it covers."""
        assert self._committer is not None, "call attach_storage first"
        await self._committer.save()

    async def range(self, request: RangeRequest) -> RangeResponse:
        """Reads a key or a range of keys."""
        if self._network.is_free:
            return self.store.range(request)
        return await self.round_trip(self.serve_range(request))

    async def put(self, request: PutRequest) -> PutResponse:
        """Writes one key."""
        if self._network.is_free and self._writes_directly:
            return self.store.put(request)
        response: PutResponse = await self.round_trip(self.serve_write(request))
        return response

    async def delete_range(self, request: DeleteRangeRequest) -> DeleteRangeResponse:
        """Deletes a key or a range of keys."""
        if self._network.is_free and self._writes_directly:
            return self.store.delete_range(request)
        response: DeleteRangeResponse = await self.round_trip(self.serve_write(request))
        return response

    async def txn(self, request: TxnRequest) -> TxnResponse:
        """Runs a transaction atomically."""
        if self._network.is_free and self._writes_directly:
            return self.store.txn(request)
        response: TxnResponse = await self.round_trip(self.serve_write(request))
        return response

    async def compact(self, revision: int) -> None:
        """Discards all values that were overwritten at or before `revision`."""
        await self.round_trip(self.serve_write(CompactionRequest(revision)))

    def watch(self, request: WatchRequest) -> MemberWatch:
        """Starts a watch immediately. Only its events travel over the network."""
        return self.serve_watch(request, self._source)

    def serve_watch(self, request: WatchRequest, client: str) -> MemberWatch:
        """Starts a watch whose events go to the endpoint `client`."""
        watch = MemberWatch(self, self._watchable, request, client)
        self._watches[watch] = None
        return watch

    async def lease_grant(self, ttl_seconds: int, lease_id: int = 0) -> int:
        """Creates a lease and returns its ID."""
        return await self.round_trip(self.serve_grant(ttl_seconds, lease_id))

    async def lease_revoke(self, lease_id: int) -> None:
        """Revokes a lease and deletes its keys."""
        await self.round_trip(self.serve_write(LeaseRevokeRequest(lease_id)))

    async def lease_keep_alive(self, lease_id: int) -> int:
        """Renews a lease and returns its TTL in seconds."""
        return await self.round_trip(self.serve_keep_alive(lease_id))

    async def lease_time_to_live(self, lease_id: int, *, keys: bool = False) -> LeaseTimeToLiveResponse:
        """Returns the remaining TTL of a lease."""
        return await self.round_trip(self.serve_time_to_live(lease_id, keys))

    async def change_auth(self, state: AuthState) -> None:
        """Replaces all users, roles and permissions. Raises AuthChangedError after a concurrent change."""
        await self.round_trip(self.serve_write(AuthRequest(state)))

    def close(self) -> None:
        """Cancels all watches and stops the lease timers. The store remains readable."""
        self.cancel_watches()
        self.machine.lessor.close()

    def cancel_watches(self) -> None:
        """Cancels every watch."""
        for watch in list(self._watches):
            watch.cancel()

    async def end(self) -> None:
        """Shuts down gracefully: finishes pending writes and closes the files."""
        self.close()
        if self._committer is not None:
            await self._committer.stop()

    async def transmit(self, source: str, target: str) -> bool:
        """Sends a message from or to this member until it arrives. Returns False if it or the sender crashes."""
        while not self.is_crashed:
            if await self._network.cross(source, target):
                return True
            if source != self.name and self._network.is_down(source):
                break  # An API server handles a request in the task of its client, which outlives it.
            await asyncio.sleep(RESEND_SECONDS)
        return False

    def remove_watch(self, watch: MemberWatch) -> None:
        """Unregisters a watch that has ended."""
        self._watches.pop(watch, None)

    async def serve_write(self, request: WriteRequest) -> Any:
        """Persists and applies a write that has reached the member."""
        if self._committer is None:
            return self.machine.apply(request)
        return await self._committer.commit(request)

    def _apply(self, request: WriteRequest, result: asyncio.Future[Any] | None, failure: EtcdError | None) -> None:
        """Applies a request unless logging it failed, and sends the response before any watch event."""
        response = None
        self._woken = []
        if failure is None:
            try:
                response = self.machine.apply(request)
            except EtcdError as error:
                failure = error
        if result is not None and not result.done():  # The write is applied even if the client is gone.
            if failure is None:
                result.set_result(response)
            else:
                result.set_exception(failure)
        woken = self._woken
        self._woken = None
        for watch in woken:
            watch.wake()

    async def serve_range(self, request: RangeRequest) -> RangeResponse:
        """Handles a read that has reached the member."""
        return self.store.range(request)

    async def serve_grant(self, ttl_seconds: int, lease_id: int) -> int:
        """Creates a lease, under a free ID if `lease_id` is 0."""
        request = LeaseGrantRequest(ttl_seconds, lease_id or self.machine.lessor.free_id())
        granted: int = await self.serve_write(request)
        return granted

    async def serve_keep_alive(self, lease_id: int) -> int:
        """Restarts the timer of a lease."""
        if self.machine.lessor.is_expired(lease_id):  # Its revocation is waiting for the disk.
            raise LeaseNotFoundError
        return self.machine.lessor.keep_alive(lease_id)

    async def serve_time_to_live(self, lease_id: int, keys: bool) -> LeaseTimeToLiveResponse:
        """Reads the timer of a lease."""
        return self.machine.lessor.time_to_live(lease_id, keys=keys)

    def _expire(self, lease_id: int) -> None:
        if self._committer is None:
            self.machine.lessor.revoke(lease_id)
        else:
            self._committer.expire(lease_id)

    async def round_trip[Result](self, work: Coroutine[Any, Any, Result], client: str = "") -> Result:
        """Sends a request from `client` (by default `source`), runs `work` on the member and returns the response."""
        network = self._network
        client = client or self._source
        if network.is_open(client, self.name) and network.is_open(self.name, client):
            return await work
        try:
            async with asyncio.timeout(REQUEST_TIMEOUT_SECONDS):
                await self._send(client, self.name)
                try:
                    response = await work
                except EtcdError:
                    await self._send(self.name, client)
                    raise
                await self._send(self.name, client)
                return response
        except TimeoutError:
            raise RequestTimedOutError from None
        finally:
            work.close()  # Avoids the "never awaited" warning if the request was lost.

    async def _send(self, source: str, target: str) -> None:
        if not await self.transmit(source, target):
            raise RequestTimedOutError


class MemberWatch(Watch):
    """The client's end of a watch. Only one task may read it at a time."""

    def __init__(self, member: Member, watchable: WatchableStore, request: WatchRequest, client: str = "") -> None:
        self._member = member
        self._client = client or member._source
        self._watchable = watchable
        self._waiting: asyncio.Future[None] | None = None
        self._handover: Handover | None = None
        self._in_flight: WatchResponse | None = None  # Taken from the buffer but not yet returned by `next`.
        self._watcher: Watcher = watchable.watch(request, self.wake)
        self._timer: asyncio.TimerHandle | None = None
        self._loop = member._loop
        self._network = member._network
        self.requires_leader = True  # A member that has lost its leader cancels such a watch.
        if request.progress_notify:
            self._schedule_tick()

    @property
    def is_caught_up(self) -> bool:
        """Whether the reader has received all events up to the store's revision."""
        return self._watcher.synced and not self._watcher.buffer and self._in_flight is None

    async def push_to(self, receive: Callable[[WatchResponse], None]) -> None:
        """Delivers responses to `receive` without waking a task, until the watch ends or the network has a fault."""
        assert self._waiting is None, "two readers on one watch"
        if not self._network.is_free or self._in_flight is not None:
            return

        def take() -> bool:
            while (response := self._watchable.take(self._watcher)) is not None:
                if response.canceled or not self._network.is_free:
                    self._in_flight = response
                    return False
                receive(response)
            return True

        if not take():
            return
        self._handover = Handover(self._loop, take)
        try:
            await self._handover.wait()
        finally:
            self._handover = None

    async def next(self) -> WatchResponse:
        """Waits for events and returns all that occurred since the last call, in revision order."""
        response = self._in_flight
        while response is None and (response := self._watchable.take(self._watcher)) is None:
            assert self._waiting is None, "two readers on one watch"
            self._waiting = self._loop.create_future()
            try:
                await self._waiting
            finally:
                self._waiting = None
        if not self._network.is_free:
            self._in_flight = response
            if not await self._member.transmit(self._member.name, self._client):  # The member has crashed.
                response = WatchResponse(response.revision, canceled=True)
        self._in_flight = None
        if response.canceled:
            self._end()
        return response

    def request_progress(self) -> None:
        """Requests a progress notification: a response without events that reports the watch's revision."""
        self._watchable.request_progress(self._watcher)

    def cancel(self) -> None:
        """Cancels the watch. A pending `next` returns `canceled=True`."""
        self._in_flight = None
        self._watchable.cancel(self._watcher)
        self._end()

    def wake(self) -> None:
        """Wakes the reader. The store calls this when the watcher has something to report."""
        if self._member._woken is not None:
            self._member._woken.append(self)
        elif self._handover is not None:
            self._handover.wake()
        elif self._waiting is not None and not self._waiting.done():
            self._waiting.set_result(None)

    def _tick(self) -> None:
        self._watchable.tick(self._watcher)
        self._schedule_tick()

    def _schedule_tick(self) -> None:
        period_ns = round(PROGRESS_INTERVAL_SECONDS * 1e9)
        self._timer = self._loop.call_periodic(self._loop.now_ns + period_ns, period_ns, self._tick)

    def _end(self) -> None:
        if self._timer is not None:
            self._timer.cancel()
            self._timer = None
        self._member.remove_watch(self)
