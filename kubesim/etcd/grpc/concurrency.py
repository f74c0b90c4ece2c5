"""The queue behind the services Lock and Election, made of keys, leases and watches.

Each waiting client has a key `NAME/LEASE`, attached to its lease. The oldest key is the owner's; the others watch the
one just before theirs, so that the end of an owner wakes one and not all. A dead client loses its lease and its place.

Upstream: client/v3/concurrency/{mutex,election,key}.go; `etcdctl lock` and `elect` do the same in the client.
"""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator
from typing import Any, NamedTuple

from kubesim.etcd.errors import LeaseNotFoundError
from kubesim.etcd.grpc.convert import key_value
from kubesim.etcd.grpc.errors import MISSING_LEADER, NO_LEADER, NOT_LEADER
from kubesim.etcd.grpc.grpc_protocol import Send
from kubesim.etcd.grpc.messages import pb
from kubesim.etcd.grpc.served_member import Served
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


class Place(NamedTuple):
    """A place in a queue, with the lease that holds it."""

    key: bytes
    revision: int  # At which the key was created.


class WaitingLine:
    """The queue of clients for `name`."""

    def __init__(self, member: Member, name: bytes) -> None:
        self._member = member
        self.prefix = name + b"/"

    async def wait_for_turn(self, lease_id: int, value: bytes = b"") -> Place:
        """Joins, and returns when all who came earlier have left; a caller that goes away meanwhile leaves, too."""
        place = await self._join(lease_id, value)
        try:
            await self._wait(place)
        except asyncio.CancelledError:
            await self.leave(place)
            raise
        return place

    async def leave(self, place: Place) -> None:
        """Gives a place up, if it is still this one's."""
        await self._member.txn(TxnRequest((created(place.key, place.revision),), (DeleteRangeRequest(place.key),)))

    async def change(self, place: Place, lease_id: int, value: bytes) -> bool:
        """Writes another value at a place; False if it is no longer this one's."""
        put = PutRequest(place.key, value, lease_id)
        return (await self._member.txn(TxnRequest((created(place.key, place.revision),), (put,)))).succeeded

    async def first(self) -> RangeResponse:
        """The owner's key; none if the queue is empty."""
        return await self._member.range(RangeRequest(self.prefix, prefix_end(self.prefix), limit=1, options=FIRST))

    async def _join(self, lease_id: int, value: bytes = b"") -> Place:
        """A place for a lease; the one that it has, if it was here before, with the new value."""
        key = self.prefix + b"%x" % lease_id
        put = PutRequest(key, value, lease_id)
        joined = await self._member.txn(TxnRequest((created(key, 0),), (put,), (RangeRequest(key),)))
        if joined.succeeded:
            return Place(key, joined.revision)
        (found,) = joined.responses
        assert isinstance(found, RangeResponse), "it was asked for"
        if found.kvs[0].value != value:
            await self._member.put(put)
        return Place(key, found.kvs[0].create_revision)

    async def _wait(self, place: Place) -> None:
        options = RangeOptions(SortOrder.DESCEND, SortTarget.CREATE, max_create_revision=place.revision - 1)
        earlier = RangeRequest(self.prefix, prefix_end(self.prefix), limit=1, options=options)
        while (found := await self._member.range(earlier)).kvs:
            await self._end_of(found.kvs[0].key, found.revision)
        if not (await self._member.range(RangeRequest(place.key))).kvs:
            raise LeaseNotFoundError

    async def _end_of(self, key: bytes, revision: int) -> None:
        watch = self._member.watch(WatchRequest(key, start_revision=revision + 1, filters=(EventType.PUT,)))
        try:
            await watch.next()
        finally:
            watch.cancel()


def created(key: bytes, revision: int) -> Compare:
    """That a key was created at a revision; 0: that it does not exist."""
    return Compare(key, CompareTarget.CREATE, CompareResult.EQUAL, revision)


# The service Lock: one holder at a time.
#
# Upstream: server/etcdserver/api/v3lock.


class Lock:
    """Locks."""

    def __init__(self, served: Served) -> None:
        self._served = served

    async def lock(self, request: Any) -> Any:
        """Returns when the caller holds the lock: until it unlocks the key, or its lease ends."""
        self._served.access.check(PutRequest(request.name + b"/", b""))
        lease_id = await self._served.session(request.lease)
        place = await WaitingLine(self._served.member, request.name).wait_for_turn(lease_id)
        return pb.LockResponse(header=self._served.header(), key=place.key)

    async def unlock(self, request: Any) -> Any:
        """Lets the next one have it."""
        deletion = DeleteRangeRequest(request.key)
        self._served.access.check(deletion)
        response = await self._served.member.delete_range(deletion)
        return pb.UnlockResponse(header=self._served.header(response.revision))


# The service Election: one leader at a time, and what it proclaims.
#
# Upstream: server/etcdserver/api/v3election.


class Election:
    """Elections."""

    def __init__(self, served: Served) -> None:
        self._served = served

    async def campaign(self, request: Any) -> Any:
        """Returns when the caller leads."""
        self._served.access.check(PutRequest(request.name + b"/", b""))
        lease_id = await self._served.session(request.lease)
        place = await self._line(request.name).wait_for_turn(lease_id, request.value)
        leader = pb.LeaderKey(name=request.name, key=place.key, rev=place.revision, lease=lease_id)
        return pb.CampaignResponse(header=self._served.header(), leader=leader)

    async def proclaim(self, request: Any) -> Any:
        """Another value of the leader."""
        place = self._place(request)
        line = self._line(request.leader.name)
        if not await line.change(place, request.leader.lease, request.value):
            raise NOT_LEADER
        return pb.ProclaimResponse(header=self._served.header())

    async def resign(self, request: Any) -> Any:
        """The next one leads."""
        place = self._place(request)
        await self._line(request.leader.name).leave(place)
        return pb.ResignResponse(header=self._served.header())

    async def leader(self, request: Any) -> Any:
        """Returns the present leader."""
        self._check_read(request.name)
        found = await self._line(request.name).first()
        if not found.kvs:
            raise NO_LEADER
        return pb.LeaderResponse(header=self._served.header(found.revision), kv=key_value(found.kvs[0]))

    async def observe(self, requests: AsyncIterator[Any], send: Send) -> None:
        """Sends each leader and the values that it proclaims, until the caller goes away."""
        request = await anext(requests)
        self._check_read(request.name)
        line = self._line(request.name)
        while True:
            found = await line.first()
            if found.kvs:
                await self._send_leader(send, found.kvs[0], found.revision)
                await self._follow(send, found.kvs[0].key, found.revision + 1)
            else:
                await self._change_of(line.prefix, found.revision + 1)

    async def _follow(self, send: Send, key: bytes, revision: int) -> None:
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

    async def _change_of(self, prefix: bytes, revision: int) -> None:
        watch = self._served.member.watch(WatchRequest(prefix, prefix_end(prefix), start_revision=revision))
        try:
            await watch.next()
        finally:
            watch.cancel()

    async def _send_leader(self, send: Send, kv: KeyValue, revision: int) -> None:
        await send(pb.LeaderResponse(header=self._served.header(revision), kv=key_value(kv)))

    def _line(self, name: bytes) -> WaitingLine:
        return WaitingLine(self._served.member, name)

    def _place(self, request: Any) -> Place:
        if not request.HasField("leader"):
            raise MISSING_LEADER
        self._served.access.check(PutRequest(request.leader.key, b""))
        return Place(request.leader.key, request.leader.rev)

    def _check_read(self, name: bytes) -> None:
        prefix = name + b"/"
        self._served.access.check_read(prefix, prefix_end(prefix))
