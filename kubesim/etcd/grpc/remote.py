"""An external etcd as the API server's storage: accessed over gRPC, with a local mirror.

Reads, writes and leases go to the external etcd. One watch on all keys updates the mirror, which serves the API
server's watches and all reads of the history. The mirror applies a revision only after the requests in flight have
completed. So a writer gets its response before any watcher gets the event, as with a simulated member.

The client uses one member until it fails. A read is then retried on the next member. A write may or may not have been
applied, so its caller gets the error.
"""

import asyncio
from collections import deque
from collections.abc import Callable, Coroutine, Sequence
from contextlib import suppress
from contextvars import Context
from itertools import groupby
from typing import Any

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


class RemoteMember(Member):
    """An external etcd, with one client per member. Call `connect` first."""

    def __init__(self, sim: Simulation, clients: Sequence[GrpcClient], source: str = "apiserver") -> None:
        super().__init__(sim, "etcd", source=source)
        self._clients = deque(clients)  # The first one is in use.
        self._watch: GrpcWatch | None = None  # The watch that updates the mirror.
        self._in_flight: dict[asyncio.Future[None], None] = {}  # One future per request, done when it completes.
        self._highest_revision = 0  # The highest revision in any response.
        self._catch_up_callbacks: list[Callable[[], None]] = []  # Called when the mirror reaches that revision.
        self._mirror_task: asyncio.Task[None] | None = None
        sim.loop.is_awaiting = lambda: bool(self._in_flight) or self.store.revision < self._highest_revision

    async def connect(self) -> None:
        """Loads the current keys into the mirror and starts watching for changes."""
        found = await self.range(RangeRequest(*ALL))
        install(self.machine, found.revision, (), found.kvs)
        self._mirror_task = asyncio.get_running_loop().create_task(
            self._update_mirror(), name="etcd-copy", context=Context()
        )

    async def save(self) -> None:
        """Does nothing: an external etcd persists its own data."""

    async def end(self) -> None:
        """Closes all connections."""
        if self._mirror_task is not None:
            self._mirror_task.cancel()
        self.close()
        for client in self._clients:
            client.close()

    async def range(self, request: RangeRequest) -> RangeResponse:
        """Reads a key or a range of keys."""
        return await self._call(lambda client: client.range(request), idempotent=True)

    async def put(self, request: PutRequest) -> PutResponse:
        """Writes one key."""
        return await self._call(lambda client: client.put(request))

    async def delete_range(self, request: DeleteRangeRequest) -> DeleteRangeResponse:
        """Deletes a key or a range of keys."""
        return await self._call(lambda client: client.delete_range(request))

    async def txn(self, request: TxnRequest) -> TxnResponse:
        """Runs a transaction atomically."""
        return await self._call(lambda client: client.txn(request))

    async def compact(self, revision: int) -> None:
        """Compacts both the external etcd and the mirror."""
        with suppress(CompactedError):  # Another API server has compacted it already.
            await self._call(lambda client: client.compact(revision))
        with suppress(CompactedError):
            self.store.compact(revision)

    def watch(self, request: WatchRequest) -> RemoteWatch:
        """Starts a watch on the mirror."""
        watch = RemoteWatch(self, self._watchable, request)
        self._watches[watch] = None
        return watch

    async def lease_grant(self, ttl_seconds: int, lease_id: int = 0) -> int:
        """Creates a lease and returns its ID."""
        return await self._call(lambda client: client.lease_grant(ttl_seconds, lease_id))

    async def lease_revoke(self, lease_id: int) -> None:
        """Revokes a lease and deletes its keys."""
        await self._call(lambda client: client.lease_revoke(lease_id))

    async def lease_keep_alive(self, lease_id: int) -> int:
        """Renews a lease and returns its TTL in seconds."""
        return await self._call(lambda client: client.lease_keep_alive(lease_id), idempotent=True)

    async def lease_time_to_live(self, lease_id: int, *, keys: bool = False) -> LeaseTimeToLiveResponse:
        """Returns the remaining TTL of a lease."""
        return await self._call(lambda client: client.lease_time_to_live(lease_id, keys=keys), idempotent=True)

    def when_caught_up(self, callback: Callable[[], None]) -> None:
        """Calls `callback` once the mirror has reached the highest revision in any response so far."""
        if self.store.revision >= self._highest_revision:
            callback()
        else:
            self._catch_up_callbacks.append(callback)

    async def _call[Result](
        self, send: Callable[[GrpcClient], Coroutine[Any, Any, Result]], *, idempotent: bool = False
    ) -> Result:
        completed = self._loop.create_future()
        self._in_flight[completed] = None
        try:
            for _ in range(len(self._clients) - 1 if idempotent else 0):
                with suppress(RequestTimedOutError):
                    return await self._call_once(send)
            return await self._call_once(send)
        finally:
            del self._in_flight[completed]
            completed.set_result(None)

    async def _call_once[Result](self, send: Callable[[GrpcClient], Coroutine[Any, Any, Result]]) -> Result:
        client = self._clients[0]
        timeout_seconds = REQUEST_TIMEOUT_SECONDS * self._loop.speed  # Scaled, so that it lasts real seconds.
        try:
            async with asyncio.timeout(timeout_seconds):
                response = await self.round_trip(send(client))
        except (TimeoutError, EtcdError) as error:
            if isinstance(error, EtcdError) and error.code != RequestTimedOutError.code:
                raise
            self._fail_over(client)
            raise RequestTimedOutError from None
        self._highest_revision = max(self._highest_revision, getattr(response, "revision", 0))
        return response

    def _fail_over(self, client: GrpcClient) -> None:
        """Switches to the next member, unless a concurrent request has already done so."""
        if client is self._clients[0]:
            self._clients.rotate(-1)
            if self._watch is not None:
                self._watch.cancel()

    async def _update_mirror(self) -> None:
        """Keeps the mirror up to date until canceled, reconnecting as necessary."""
        while True:
            client = self._clients[0]
            self._watch = watch = client.watch(WatchRequest(*ALL, start_revision=self.store.revision + 1))
            try:
                response = await watch.next()
                while not response.canceled:
                    await self._apply_events(response.events)
                    response = await watch.next()
            finally:
                watch.cancel()
            self._fail_over(client)
            await asyncio.sleep(RETRY_SECONDS)
            if response.compact_revision:  # The missed revisions have been compacted, so all watches must restart.
                await self._reload_mirror()

    async def _reload_mirror(self) -> None:
        with suppress(EtcdError):  # If this fails, the next watch fails too, and it is retried then.
            found = await self.range(RangeRequest(*ALL))
            self.cancel_watches()  # After the read, because a watch that started during it has the same gap.
            self._reset_state()
            install(self.machine, found.revision, (), found.kvs)

    async def _apply_events(self, events: Sequence[Event]) -> None:
        for completed in list(self._in_flight):
            await asyncio.shield(completed)
        for _, changes in groupby(events, lambda event: event.kv.mod_revision):
            self.store.apply_events(tuple(changes))
        if self.store.revision >= self._highest_revision:
            waiting = self._catch_up_callbacks
            self._catch_up_callbacks = []
            for callback in waiting:
                callback()


class RemoteWatch(MemberWatch):
    """A watch on the mirror of a `RemoteMember`."""

    def __init__(self, member: RemoteMember, *rest: Any) -> None:
        super().__init__(member, *rest)
        self._remote = member

    def request_progress(self) -> None:
        """Requests a progress notification: a response without events that reports the watch's revision."""
        self._remote.when_caught_up(super().request_progress)
