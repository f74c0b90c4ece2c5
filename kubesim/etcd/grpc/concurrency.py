"""The Lock and Election services, and the queue of waiters that both build from keys, leases and watches.

Each waiter creates the key `NAME/LEASE`, attached to its lease. The key with the lowest create revision is the owner's.
Every other waiter watches only its predecessor, so a release wakes one waiter and not all. If a client crashes, its
lease expires and its key is deleted.

Upstream: client/v3/concurrency/{mutex,election,key}.go, server/etcdserver/api/v3lock and v3election.
"""

import asyncio
from collections.abc import AsyncIterator
from typing import Any, NamedTuple

from kubesim.etcd.errors import EtcdError
from kubesim.etcd.grpc.convert import key_value
from kubesim.etcd.grpc.errors import MISSING_LEADER, NO_LEADER, NOT_LEADER, SESSION_EXPIRED
from kubesim.etcd.grpc.grpc_protocol import Send
from kubesim.etcd.grpc.messages import pb
from kubesim.etcd.grpc.served_member import ServedMember
from kubesim.etcd.member import Member
from kubesim.etcd.messages import (
    Compare,
    CompareResult,
    CompareTarget,
    DeleteRangeRequest,
    EventType,
    KeyValue,
    PutRequest,
    RangeOptions,
    RangeRequest,
    RangeResponse,
    SortOrder,
    SortTarget,
    TxnRequest,
    WatchRequest,
    prefix_end,
)

FIRST = RangeOptions(SortOrder.ASCEND, SortTarget.CREATE)


class Waiter(NamedTuple):
    """A client's position in a queue."""

    key: bytes
    revision: int  # The create revision of the key.


class WaitQueue:
    """The queue of clients that wait for the lock or election `name`."""

    def __init__(self, member: Member, name: bytes) -> None:
        self._member = member
        self.prefix = name + b"/"

    async def wait_for_turn(self, lease_id: int, value: bytes = b"") -> Waiter:
        """Joins the queue and waits until all earlier waiters have left. Leaves it if canceled or on an error."""
        waiter = await self._join(lease_id, value)
        try:
            await self._wait(waiter)
        except asyncio.CancelledError, EtcdError:
            await self.leave(waiter)
            raise
        return waiter

    async def leave(self, waiter: Waiter) -> None:
        """Deletes the waiter's key, unless it has been created again since."""
        await self._member.txn(
            TxnRequest((created_at(waiter.key, waiter.revision),), (DeleteRangeRequest(waiter.key),))
        )

    async def update_value(self, waiter: Waiter, lease_id: int, value: bytes) -> bool:
        """Updates the waiter's value. Returns False if the waiter is no longer in the queue."""
        put = PutRequest(waiter.key, value, lease_id)
        return (await self._member.txn(TxnRequest((created_at(waiter.key, waiter.revision),), (put,)))).succeeded

    async def first(self) -> RangeResponse:
        """Reads the owner's key. The result is empty if the queue is."""
        return await self._member.range(RangeRequest(self.prefix, prefix_end(self.prefix), limit=1, options=FIRST))

    async def _join(self, lease_id: int, value: bytes = b"") -> Waiter:
        """Adds a waiter for the lease. An existing waiter keeps its position and gets the new value."""
        key = self.prefix + b"%x" % lease_id
        put = PutRequest(key, value, lease_id)
        joined = await self._member.txn(TxnRequest((created_at(key, 0),), (put,), (RangeRequest(key),)))
        if joined.succeeded:
            return Waiter(key, joined.revision)
        (found,) = joined.responses
        assert isinstance(found, RangeResponse), "the failure branch is a range request"
        if found.kvs[0].value != value:
            await self._member.put(put)
        return Waiter(key, found.kvs[0].create_revision)

    async def _wait(self, waiter: Waiter) -> None:
        options = RangeOptions(SortOrder.DESCEND, SortTarget.CREATE, max_create_revision=waiter.revision - 1)
        earlier = RangeRequest(self.prefix, prefix_end(self.prefix), limit=1, options=options)
        while (found := await self._member.range(earlier)).kvs:
            await self._wait_for_delete(found.kvs[0].key, found.revision)
        if not (await self._member.range(RangeRequest(waiter.key))).kvs:
            raise SESSION_EXPIRED

    async def _wait_for_delete(self, key: bytes, revision: int) -> None:
        watch = self._member.watch(WatchRequest(key, start_revision=revision + 1, filters=(EventType.PUT,)))
        try:
            await watch.next()
        finally:
            watch.cancel()


def created_at(key: bytes, revision: int) -> Compare:
    """The condition that a key was created at `revision`. Revision 0 means that the key does not exist."""
    return Compare(key, CompareTarget.CREATE, CompareResult.EQUAL, revision)


def check_join(served: ServedMember, name: bytes) -> None:
    """Checks the permissions and alarms for a new waiter, which writes its key and reads those of the others."""
    prefix = name + b"/"
    served.access.check(PutRequest(prefix, b""))
    served.access.check_read(prefix, prefix_end(prefix))
    served.alarms.check_write(needs_space=True)


class Lock:
    """The Lock service: a distributed mutex."""

    def __init__(self, served: ServedMember) -> None:
        self._served = served

    async def lock(self, request: Any) -> Any:
        """Acquires the lock. The caller holds it until it unlocks the key or its lease expires."""
        check_join(self._served, request.name)
        lease_id = await self._served.session(request.lease)
        waiter = await WaitQueue(self._served.member, request.name).wait_for_turn(lease_id)
        return pb.LockResponse(header=self._served.header(), key=waiter.key)

    async def unlock(self, request: Any) -> Any:
        """Releases the lock."""
        deletion = DeleteRangeRequest(request.key)
        self._served.access.check(deletion)
        self._served.alarms.check_write(needs_space=False)
        response = await self._served.member.delete_range(deletion)
        return pb.UnlockResponse(header=self._served.header(response.revision))


class Election:
    """The Election service: leader election for etcd's clients, unrelated to Raft's elections."""

    def __init__(self, served: ServedMember) -> None:
        self._served = served

    async def campaign(self, request: Any) -> Any:
        """Waits until the caller is the leader."""
        check_join(self._served, request.name)
        lease_id = await self._served.session(request.lease)
        waiter = await self._queue(request.name).wait_for_turn(lease_id, request.value)
        leader = pb.LeaderKey(name=request.name, key=waiter.key, rev=waiter.revision, lease=lease_id)
        return pb.CampaignResponse(header=self._served.header(), leader=leader)

    async def proclaim(self, request: Any) -> Any:
        """Updates the leader's value."""
        waiter = self._waiter(request)
        self._served.alarms.check_write(needs_space=True)
        queue = self._queue(request.leader.name)
        lease_id = await self._served.session(request.leader.lease)
        if not await queue.update_value(waiter, lease_id, request.value):
            raise NOT_LEADER
        return pb.ProclaimResponse(header=self._served.header())

    async def resign(self, request: Any) -> Any:
        """Resigns, so that the next candidate becomes the leader."""
        waiter = self._waiter(request)
        self._served.alarms.check_write(needs_space=False)
        await self._queue(request.leader.name).leave(waiter)
        return pb.ResignResponse(header=self._served.header())

    async def leader(self, request: Any) -> Any:
        """Returns the current leader."""
        self._check_read(request.name)
        found = await self._queue(request.name).first()
        if not found.kvs:
            raise NO_LEADER
        return pb.LeaderResponse(header=self._served.header(found.revision), kv=key_value(found.kvs[0]))

    async def observe(self, requests: AsyncIterator[Any], send: Send) -> None:
        """Streams each leader and the values that it proclaims, until the caller disconnects."""
        request = await anext(requests)
        self._check_read(request.name)
        queue = self._queue(request.name)
        while True:
            found = await queue.first()
            if found.kvs:
                await self._send_leader(send, found.kvs[0], found.revision)
                await self._send_proclamations(send, found.kvs[0].key, found.revision + 1)
            else:
                await self._wait_for_change(queue.prefix, found.revision + 1)

    async def _send_proclamations(self, send: Send, key: bytes, revision: int) -> None:
        """Sends the values that a leader proclaims, until it resigns."""
        watch = self._served.member.watch(WatchRequest(key, start_revision=revision))
        try:
            while not (response := await watch.next()).canceled:
                for event in response.events:
                    if event.type is EventType.DELETE:
                        return
                    await self._send_leader(send, event.kv, event.kv.mod_revision)
        finally:
            watch.cancel()

    async def _wait_for_change(self, prefix: bytes, revision: int) -> None:
        watch = self._served.member.watch(WatchRequest(prefix, prefix_end(prefix), start_revision=revision))
        try:
            await watch.next()
        finally:
            watch.cancel()

    async def _send_leader(self, send: Send, kv: KeyValue, revision: int) -> None:
        await send(pb.LeaderResponse(header=self._served.header(revision), kv=key_value(kv)))

    def _queue(self, name: bytes) -> WaitQueue:
        return WaitQueue(self._served.member, name)

    def _waiter(self, request: Any) -> Waiter:
        if not request.HasField("leader"):
            raise MISSING_LEADER
        self._served.access.check(PutRequest(request.leader.key, b""))
        return Waiter(request.leader.key, request.leader.rev)

    def _check_read(self, name: bytes) -> None:
        prefix = name + b"/"
        self._served.access.check_read(prefix, prefix_end(prefix))
