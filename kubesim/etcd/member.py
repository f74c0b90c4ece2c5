"""One etcd member: the store on a clock and on the network, as a client reaches it.

In process a call is a plain call: nothing is encoded and, while the network is free, nothing suspends. Once
a rule lies on the network, each request and each answer crosses it between `source` and the member, and a
lost one ends in RequestTimedOutError after REQUEST_TIMEOUT_SECONDS. A watch is a connection that sends
again what was lost, so trouble delays its events and never loses them.

With a `Storage` every write is in a log before its answer and its watch events leave; without one the member has a
perfect memory and dies with the process, which is what a simulated run wants.

Left out: Raft (there is one member), gRPC.

Upstream: server/etcdserver/v3_server.go, server/etcdserver/api/v3rpc.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Coroutine
from typing import TYPE_CHECKING, Any, TypeVar

from kubesim.etcd.auth import AuthRequest, AuthState
from kubesim.etcd.client import EtcdClient, Watch
from kubesim.etcd.errors import EtcdError, LeaseNotFoundError, NoSpaceError, RequestTimedOutError, StoppedError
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
from kubesim.etcd.watch import Watcher, WatchHub
from kubesim.sim import Clock, Handover, Simulation, Tasks
from kubesim.sim.blocking_work import off_loop
from kubesim.sim.network import lost

if TYPE_CHECKING:  # Only a served cluster has files.
    from kubesim.etcd.storage import Storage

REQUEST_TIMEOUT_SECONDS = 30.0
RESEND_SECONDS = 1.0
PROGRESS_INTERVAL_SECONDS = 600.0
LEASE_ID_BITS = 63

Result = TypeVar("Result")


class Member(EtcdClient):
    """An etcd of one member.

    `name` is the member's endpoint in `sim.network`, `source` that of its clients; "" if they need no link to it.
    `store` may be read directly by what is outside the simulated world: recordings, checks, a look at a past revision.
    """

    def __init__(self, sim: Simulation, name: str = "etcd-0", *, source: str = "apiserver") -> None:
        self.name = name
        self._source = source or name
        self._random = sim.chance.stream(f"{name}/lease")
        self._clock = sim.clock
        self._loop = sim.loop
        self._network = sim.network
        self._begin()
        self._committer: Committer | None = None
        self.is_over = False  # The process is dead: its pending answers and events are lost.
        self._is_plain = True  # A write is a call of the store: no log, and no other member to ask.
        self._woken: list[MemberWatch] | None = None  # While a request is applied: the watches that saw something.
        self._watches: dict[MemberWatch, None] = {}

    def _begin(self) -> None:
        """An empty state."""
        self.machine = StateMachine(self._loop, lambda: self._random.getrandbits(LEASE_ID_BITS), self._expire)
        self.store = self.machine.store
        self._hub = WatchHub(self.store)

    def keep_in(self, storage: Storage, *, survives_power_loss: bool = False) -> None:
        """Takes over the state that `storage` has, if any, and keeps every write there from now on."""
        if not storage.is_new:
            storage.restore(self.machine)
        self._committer = Committer(
            self.machine, storage, self._clock, self._apply, survives_power_loss=survives_power_loss
        )
        self._is_plain = False

    async def save(self) -> None:
        """Replaces the log of the storage by a snapshot."""
        assert self._committer is not None, "there is a storage to save to"
        await self._committer.save()

    async def range(self, request: RangeRequest) -> RangeResponse:
        """Reads."""
        if self._network.is_free:
            return self.store.range(request)
        return await self._cross(self._range(request))

    async def put(self, request: PutRequest) -> PutResponse:
        """Writes one key."""
        if self._network.is_free and self._is_plain:
            return self.store.put(request)
        response: PutResponse = await self._cross(self._commit(request))
        return response

    async def delete_range(self, request: DeleteRangeRequest) -> DeleteRangeResponse:
        """Deletes keys."""
        if self._network.is_free and self._is_plain:
            return self.store.delete_range(request)
        response: DeleteRangeResponse = await self._cross(self._commit(request))
        return response

    async def txn(self, request: TxnRequest) -> TxnResponse:
        """Compares, then acts, as one revision."""
        if self._network.is_free and self._is_plain:
            return self.store.txn(request)
        response: TxnResponse = await self._cross(self._commit(request))
        return response

    async def compact(self, revision: int) -> None:
        """Forgets what was overwritten at or before `revision`."""
        await self._cross(self._commit(CompactionRequest(revision)))

    def watch(self, request: WatchRequest) -> MemberWatch:
        """Begins a watch. It is there at once; only its events cross the network."""
        watch = MemberWatch(self, self._hub, request)
        self._watches[watch] = None
        return watch

    async def lease_grant(self, ttl_seconds: int, lease_id: int = 0) -> int:
        """A new lease; returns its id."""
        return await self._cross(self._grant(ttl_seconds, lease_id))

    async def lease_revoke(self, lease_id: int) -> None:
        """Ends a lease now and deletes its keys."""
        await self._cross(self._commit(LeaseRevokeRequest(lease_id)))

    async def lease_keep_alive(self, lease_id: int) -> int:
        """Starts the lease's time anew; returns its TTL in seconds."""
        return await self._cross(self._keep_alive(lease_id))

    async def lease_time_to_live(self, lease_id: int, *, keys: bool = False) -> LeaseTimeToLiveResponse:
        """What is left of a lease."""
        return await self._cross(self._time_to_live(lease_id, keys))

    async def change_auth(self, state: AuthState) -> None:
        """Replaces users, roles and permissions; AuthChangedError if another change came first."""
        await self._cross(self._commit(AuthRequest(state)))

    def close(self) -> None:
        """Goes down: watches are cancelled, leases stop ageing. The store can still be read."""
        self.end_watches()
        self.machine.lessor.close()

    def end_watches(self) -> None:
        """Cancels every watch."""
        for watch in list(self._watches):
            watch.cancel()

    async def end(self) -> None:
        """Goes down in good order: what is being written is finished, and the files are closed."""
        self.close()
        if self._committer is not None:
            await self._committer.stop()

    async def deliver(self) -> None:
        """Waits until an answer of this member has reached `source`, sent again as often as it takes."""
        while True:
            if await self._network.cross(self.name, self._source) or self.is_over:
                return
            await asyncio.sleep(RESEND_SECONDS)

    def forget(self, watch: MemberWatch) -> None:
        """A watch ended."""
        self._watches.pop(watch, None)

    async def _commit(self, request: WriteRequest) -> Any:
        if self._committer is None:
            return self.machine.apply(request)
        return await self._committer.commit(request)

    def _apply(self, request: WriteRequest, answer: asyncio.Future[Any] | None, failure: EtcdError | None) -> None:
        """Carries out a request that was logged, unless that failed, and answers it before its watch events leave."""
        response = None
        self._woken = []
        if failure is None:
            try:
                response = self.machine.apply(request)
            except EtcdError as refusal:
                failure = refusal
        if answer is not None and not answer.done():  # Else the client has gone; it has happened all the same.
            if failure is None:
                answer.set_result(response)
            else:
                answer.set_exception(failure)
        woken = self._woken
        self._woken = None
        for watch in woken:
            watch.wake()

    async def _range(self, request: RangeRequest) -> RangeResponse:
        return self.store.range(request)

    async def _grant(self, ttl_seconds: int, lease_id: int) -> int:
        request = LeaseGrantRequest(ttl_seconds, lease_id or self.machine.lessor.free_id())
        granted: int = await self._commit(request)
        return granted

    async def _keep_alive(self, lease_id: int) -> int:
        return self.machine.lessor.keep_alive(lease_id)

    async def _time_to_live(self, lease_id: int, keys: bool) -> LeaseTimeToLiveResponse:
        return self.machine.lessor.time_to_live(lease_id, keys=keys)

    def _expire(self, lease_id: int) -> None:
        if self._committer is None:
            self.machine.lessor.revoke(lease_id)
        else:
            self._committer.expire(lease_id)

    async def _cross(self, work: Coroutine[Any, Any, Result]) -> Result:
        """Lets a request and its answer cross the network; `work` is what the member does in between."""
        network = self._network
        if network.is_open(self._source, self.name) and network.is_open(self.name, self._source):
            return await work
        try:
            async with asyncio.timeout(REQUEST_TIMEOUT_SECONDS):
                if not await self._network.cross(self._source, self.name):
                    await lost()
                try:
                    return await work
                finally:
                    if not await self._network.cross(self.name, self._source):
                        await lost()
        except TimeoutError:
            raise RequestTimedOutError from None
        finally:
            work.close()  # If it never began, Python would complain.


class MemberWatch(Watch):
    """One watch of a client. At most one `next` waits at a time."""

    def __init__(self, member: Member, hub: WatchHub, request: WatchRequest) -> None:
        self._member = member
        self._hub = hub
        self._waiting: asyncio.Future[None] | None = None
        self._handover: Handover | None = None
        self._on_the_way: WatchResponse | None = None  # Taken, but a cancelled `next` did not return it.
        self._watcher: Watcher = hub.open(request, self.wake)
        self._timer: asyncio.TimerHandle | None = None
        self._loop = member._loop
        self._network = member._network
        if request.progress_notify:
            self._timer = self._loop.call_later(PROGRESS_INTERVAL_SECONDS, self._tick)

    async def push_to(self, receive: Callable[[WatchResponse], None]) -> None:
        """Hands over what happens while the network is free; `next` returns the end of the watch."""
        assert self._waiting is None, "two readers on one watch"
        if not self._network.is_free or self._on_the_way is not None:
            return

        def take() -> bool:
            while (response := self._hub.take(self._watcher)) is not None:
                if response.canceled or not self._network.is_free:
                    self._on_the_way = response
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
        """Waits for and returns everything that happened since the last call, in order of revision."""
        response = self._on_the_way
        while response is None and (response := self._hub.take(self._watcher)) is None:
            assert self._waiting is None, "two readers on one watch"
            self._waiting = self._loop.create_future()
            try:
                await self._waiting
            finally:
                self._waiting = None
        if not self._network.is_free:
            self._on_the_way = response
            await self._member.deliver()
        self._on_the_way = None
        if response.canceled:
            self._end()
        return response

    def request_progress(self) -> None:
        """Asks for a response without events that says up to which revision this watch is complete."""
        self._hub.request_progress(self._watcher)

    def cancel(self) -> None:
        """Ends the watch; a waiting `next` returns `canceled=True`."""
        self._on_the_way = None
        self._hub.cancel(self._watcher)
        self._end()

    def wake(self) -> None:
        """Called when there are events to take."""
        if self._member._woken is not None:
            self._member._woken.append(self)
        elif self._handover is not None:
            self._handover.wake()
        elif self._waiting is not None and not self._waiting.done():
            self._waiting.set_result(None)

    def _tick(self) -> None:
        self._hub.tick(self._watcher)
        self._timer = self._loop.call_later(PROGRESS_INTERVAL_SECONDS, self._tick)

    def _end(self) -> None:
        if self._timer is not None:
            self._timer.cancel()
            self._timer = None
        self._member.forget(self)


# What stands between a request that writes and its answer: first the log, then the state, then the answer.
#
# One `write` a request is enough to survive the death of the process. To survive a power cut the disk must have it,
# too, which takes a thousand times as long as the write, so requests that come meanwhile share the next fsync: they are
# applied in the order of the log, and neither their answers nor their watch events leave before.
#
# Upstream: server/etcdserver/raft.go, "the leader can write to its disk in parallel with replicating".

RETRY_SECONDS = 1.0

Answer = asyncio.Future[Any]
Apply = Callable[[WriteRequest, Answer, EtcdError | None], None]


class Committer:
    """Logs and applies requests. `survives_power_loss`: only what the disk has counts as logged.

    `apply` carries out a request that was logged, or was not for an error, and answers it.
    """

    def __init__(
        self, machine: StateMachine, storage: Storage, clock: Clock, apply: Apply, *, survives_power_loss: bool
    ) -> None:
        self._machine = machine
        self._apply = apply
        self._storage = storage
        self._clock = clock
        self._syncs = survives_power_loss
        self._tasks = Tasks("etcd")
        self._waiting: list[tuple[WriteRequest, Answer]] = []  # Written, and not on the disk yet.
        self._syncing: asyncio.Task[None] | None = None

    async def commit(self, request: WriteRequest) -> Any:
        """Returns the response once the request cannot be lost any more; EtcdError if it is refused or not kept."""
        self._storage.append(self._clock.unix_ns(), request)
        if not self._syncs:
            return self._machine.apply(request)
        answer = asyncio.get_running_loop().create_future()
        self._waiting.append((request, answer))
        if self._syncing is None:
            self._syncing = self._tasks.spawn(self._sync(), "sync")
        return await answer

    async def save(self) -> None:
        """Replaces the log by a snapshot; NoSpaceError or StoppedError if it cannot, and the log stays."""
        while self._syncing is not None:
            await asyncio.shield(self._syncing)
        await self._storage.save(self._machine, self._clock.unix_ns())

    def expire(self, lease_id: int) -> None:
        """Revokes a lease whose time is up; if there is no room for that in the log, a little later."""
        self._tasks.spawn(self._expire(lease_id), f"expire {lease_id:x}")

    async def _expire(self, lease_id: int) -> None:
        while True:
            try:
                await self.commit(LeaseRevokeRequest(lease_id))
                return
            except NoSpaceError:
                await asyncio.sleep(RETRY_SECONDS)
            except (LeaseNotFoundError, StoppedError):
                return

    async def stop(self) -> None:
        """Waits for what is being written, and lets go of the files."""
        if self._syncing is not None:
            await asyncio.shield(self._syncing)
        await self._tasks.stop()
        self._storage.close()

    async def _sync(self) -> None:
        """Brings what waits to the disk, all of it at once, until nothing waits."""
        try:
            while self._waiting:
                group = self._waiting
                self._waiting = []
                failure: EtcdError | None = None
                try:
                    await off_loop(self._storage.sync)
                except StoppedError as error:
                    failure = error
                for request, answer in group:
                    self._apply(request, answer, failure)
        finally:
            self._syncing = None
