"""An etcd outside of the simulation, as an apiserver's own: asked over gRPC, with a copy of it beside.

Reads, writes and leases go there. One watch on all keys feeds the copy. The watches of the apiserver read from that, as
does everything that reads the past. The copy takes a revision in when the answers under way have arrived: so the writer
gets its answer before any watch gets the event, as with a simulated member.

Of several members one is asked until it fails. A read is then asked again of the next one; of a write it is unknown
whether it took effect, so its caller gets the error.
"""

from __future__ import annotations

import asyncio
from collections import deque
from collections.abc import Callable, Coroutine, Sequence
from contextlib import suppress
from contextvars import Context
from itertools import groupby
from typing import Any, TypeVar

from kubesim.etcd.errors import CompactedError, EtcdError, RequestTimedOutError
from kubesim.etcd.grpc.client import GrpcClient, GrpcWatch
from kubesim.etcd.member import REQUEST_TIMEOUT_SECONDS, Member, MemberWatch
from kubesim.etcd.messages import (
    DeleteRangeRequest,
    DeleteRangeResponse,
    Event,
    LeaseTimeToLiveResponse,
    PutRequest,
    PutResponse,
    RangeRequest,
    RangeResponse,
    TxnRequest,
    TxnResponse,
    WatchRequest,
)
from kubesim.etcd.snapshot import install
from kubesim.sim import Simulation

ALL = (b"\0", b"\0")
RETRY_SECONDS = 1.0

Result = TypeVar("Result")


class RemoteMember(Member):
    """A remote etcd behind `clients`, one for each member; `connect` comes first."""

    def __init__(self, sim: Simulation, clients: Sequence[GrpcClient], source: str = "apiserver") -> None:
        super().__init__(sim, "etcd", source=source)
        self._clients = deque(clients)  # The first one is asked.
        self._watch: GrpcWatch | None = None  # The one that feeds the copy.
        self._under_way: dict[asyncio.Future[None], None] = {}  # One for each request, done when it was answered.
        self._newest = 0  # The newest revision that an answer has named.
        self._behind: list[Callable[[], None]] = []  # To be called when the copy has reached it.
        self._copying: asyncio.Task[None] | None = None
        sim.loop.is_awaiting = lambda: bool(self._under_way) or self.store.revision < self._newest

    async def connect(self) -> None:
        """Copies what is there, and follows it from then on."""
        await self._fill()
        self._copying = asyncio.get_running_loop().create_task(self._copy(), name="etcd-copy", context=Context())

    async def save(self) -> None:
        """Does nothing: a remote etcd keeps its own data."""

    async def end(self) -> None:
        """Hangs up."""
        if self._copying is not None:
            self._copying.cancel()
        self.close()
        for client in self._clients:
            client.close()

    async def range(self, request: RangeRequest) -> RangeResponse:
        """Reads."""
        return await self._ask(lambda client: client.range(request), repeats=True)

    async def put(self, request: PutRequest) -> PutResponse:
        """Writes one key."""
        return await self._ask(lambda client: client.put(request))

    async def delete_range(self, request: DeleteRangeRequest) -> DeleteRangeResponse:
        """Deletes keys."""
        return await self._ask(lambda client: client.delete_range(request))

    async def txn(self, request: TxnRequest) -> TxnResponse:
        """Compares, then acts, as one revision."""
        return await self._ask(lambda client: client.txn(request))

    async def compact(self, revision: int) -> None:
        """Forgets what was overwritten at or before `revision`, there and in the copy."""
        with suppress(CompactedError):  # By another apiserver.
            await self._ask(lambda client: client.compact(revision))
        with suppress(CompactedError):
            self.store.compact(revision)

    def watch(self, request: WatchRequest) -> RemoteWatch:
        """Begins a watch on the copy."""
        watch = RemoteWatch(self, self._hub, request)
        self._watches[watch] = None
        return watch

    async def lease_grant(self, ttl_seconds: int, lease_id: int = 0) -> int:
        """A new lease; returns its id."""
        return await self._ask(lambda client: client.lease_grant(ttl_seconds, lease_id))

    async def lease_revoke(self, lease_id: int) -> None:
        """Ends a lease now and deletes its keys."""
        await self._ask(lambda client: client.lease_revoke(lease_id))

    async def lease_keep_alive(self, lease_id: int) -> int:
        """Starts the lease's time anew; returns its TTL in seconds."""
        return await self._ask(lambda client: client.lease_keep_alive(lease_id), repeats=True)

    async def lease_time_to_live(self, lease_id: int, *, keys: bool = False) -> LeaseTimeToLiveResponse:
        """What is left of a lease."""
        return await self._ask(lambda client: client.lease_time_to_live(lease_id, keys=keys), repeats=True)

    def when_caught_up(self, callback: Callable[[], None]) -> None:
        """Calls back when the copy has every revision that an answer has named by now."""
        if self.store.revision >= self._newest:
            callback()
        else:
            self._behind.append(callback)

    async def _ask(self, ask: Callable[[GrpcClient], Coroutine[Any, Any, Result]], *, repeats: bool = False) -> Result:
        answered = self._loop.create_future()
        self._under_way[answered] = None
        try:
            for _ in range(len(self._clients) - 1 if repeats else 0):
                with suppress(RequestTimedOutError):
                    return await self._ask_once(ask)
            return await self._ask_once(ask)
        finally:
            del self._under_way[answered]
            answered.set_result(None)

    async def _ask_once(self, ask: Callable[[GrpcClient], Coroutine[Any, Any, Result]]) -> Result:
        # In real seconds.
        client = self._clients[0]
        patience_seconds = REQUEST_TIMEOUT_SECONDS * self._loop.speed
        try:
            async with asyncio.timeout(patience_seconds):
                response = await self._cross(ask(client))
        except (TimeoutError, EtcdError) as error:
            if isinstance(error, EtcdError) and error.code != RequestTimedOutError.code:
                raise
            self._leave(client)
            raise RequestTimedOutError from None
        self._newest = max(self._newest, getattr(response, "revision", 0))
        return response

    def _leave(self, client: GrpcClient) -> None:
        """Goes on with the next member, unless another request has already noticed that this one fails."""
        if client is self._clients[0]:
            self._clients.rotate(-1)
            if self._watch is not None:
                self._watch.cancel()

    async def _fill(self) -> None:
        found = await self.range(RangeRequest(*ALL))
        install(self.machine, found.revision, (), found.kvs)

    async def _copy(self) -> None:
        """Follows until cancelled, whatever the connection does."""
        while True:
            client = self._clients[0]
            self._watch = watch = client.watch(WatchRequest(*ALL, start_revision=self.store.revision + 1))
            try:
                response = await watch.next()
                while not response.canceled:
                    await self._take(response.events)
                    response = await watch.next()
            finally:
                watch.cancel()
            self._leave(client)
            await asyncio.sleep(RETRY_SECONDS)
            if response.compact_revision:  # The missed revisions are compacted there: all watches begin anew.
                await self._begin_anew()

    async def _begin_anew(self) -> None:
        self.end_watches()
        self._begin()
        with suppress(EtcdError):  # Then the next watch is refused likewise.
            await self._fill()

    async def _take(self, events: Sequence[Event]) -> None:
        for answered in list(self._under_way):
            await answered
        for _, changes in groupby(events, lambda event: event.kv.mod_revision):
            self.store.follow(tuple(changes))
        if self.store.revision >= self._newest:
            waiting = self._behind
            self._behind = []
            for callback in waiting:
                callback()


class RemoteWatch(MemberWatch):
    """A watch on the copy of a `RemoteMember`."""

    def __init__(self, member: RemoteMember, *rest: Any) -> None:
        super().__init__(member, *rest)
        self._copy = member

    def request_progress(self) -> None:
        """Asks for a response without events that says up to which revision this watch is complete."""
        self._copy.when_caught_up(super().request_progress)
