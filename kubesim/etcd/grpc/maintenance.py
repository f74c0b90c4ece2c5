"""The service Maintenance: status, alarms, hashes, snapshots.

Left out: downgrades, and the hash of the whole database, which no command asks for.

Upstream: server/etcdserver/api/v3rpc/maintenance.go.
"""

from __future__ import annotations

from collections.abc import AsyncIterator
from hashlib import sha256
from typing import Any

from kubesim.etcd.grpc.alarms import NAMES, Alarm
from kubesim.etcd.grpc.backend import hash_of, records
from kubesim.etcd.grpc.database import database_of
from kubesim.etcd.grpc.errors import (
    BAD_TRANSFEREE,
    FIXED_MEMBERS,
    LAST_MEMBER,
    MEMBER_NOT_FOUND,
    MEMBER_NOT_LEARNER,
    NOT_LEADING,
)
from kubesim.etcd.grpc.grpc_protocol import Send
from kubesim.etcd.grpc.messages import pb
from kubesim.etcd.grpc.served_member import VERSION, WITHOUT_LEADER, Served
from kubesim.etcd.replica import Replica
from kubesim.etcd.store import MvccStore

GET, ACTIVATE, DEACTIVATE = range(3)
PIECE_BYTES = 32 * 1024
ALARM_TEXT = "memberID:{} alarm:{} "


class Maintenance:
    """What an operator asks."""

    def __init__(self, served: Served) -> None:
        self._served = served

    async def status(self, _: Any) -> Any:
        """Version, size, leader, how far it is."""
        served = self._served
        size = served.size_bytes
        return pb.StatusResponse(
            header=served.header(), version=VERSION, leader=served.leader_id, dbSize=size, dbSizeInUse=size,
            raftIndex=served.raft_index, raftAppliedIndex=served.raft_index, raftTerm=served.raft_term,
            errors=[WITHOUT_LEADER] * (not served.leader_id) + [
                ALARM_TEXT.format(alarm.memberID, NAMES[alarm.alarm])
                for alarm in self._described(served.alarms.active())
            ],
        )  # fmt: skip

    async def alarm(self, request: Any) -> Any:
        """Lists, raises and disarms alarms."""
        alarms = self._served.alarms
        ids = [peer.id for peer in self._served.peers]
        chosen = alarms.active(request.alarm)
        if request.action == ACTIVATE:
            chosen = [(ids.index(request.memberID), request.alarm)] if request.alarm and request.memberID in ids else []
        elif request.action == DEACTIVATE:
            chosen = [alarm for alarm in chosen if ids[alarm[0]] == request.memberID]
        if request.action != GET:
            for alarm in chosen:
                alarms.set(alarm, is_on=request.action == ACTIVATE)
        return pb.AlarmResponse(header=self._served.header(), alarms=self._described(chosen))

    async def defragment(self, _: Any) -> Any:
        """Gives room on the disk back: the log is replaced by a snapshot."""
        self._served.access.check_root()
        if self._served.storage is not None:
            await self._served.member.save()
        return pb.DefragmentResponse()

    async def hash_kv(self, request: Any) -> Any:
        """A number for the store up to a revision, which members with the same history share."""
        self._served.access.check_root()
        store = self._served.member.store
        value = hash_of(records(store, request.revision))
        return pb.HashKVResponse(header=self._served.header(), hash=value, compact_revision=compacted(store))

    async def snapshot(self, _: AsyncIterator[Any], send: Send) -> None:
        """The whole database in pieces, and last its SHA-256."""
        self._served.access.check_root()
        content = database_of(self._served.member.machine)
        for start in range(0, len(content), PIECE_BYTES):
            piece = content[start : start + PIECE_BYTES]
            await send(pb.SnapshotResponse(remaining_bytes=len(content) - start - len(piece), blob=piece))
        await send(pb.SnapshotResponse(blob=sha256(content).digest()))

    async def move_leader(self, request: Any) -> Any:
        """Makes another member lead."""
        served = self._served
        member = self._served.member
        ids = [peer.id for peer in served.peers]
        if served.leader_id != served.member_id:
            raise NOT_LEADING
        if request.targetID not in ids:
            raise BAD_TRANSFEREE
        if isinstance(member, Replica) and request.targetID != served.member_id:
            member.raft.transfer_leader(1 + ids.index(request.targetID))
            member.work()
        return pb.MoveLeaderResponse()

    def _described(self, alarms: list[Alarm]) -> list[Any]:
        return [pb.AlarmMember(memberID=self._served.peers[number].id, alarm=kind) for number, kind in alarms]


def compacted(store: MvccStore) -> int:
    """Up to where history is gone; -1, as upstream, if it is whole."""
    return store.compacted_revision or -1


# The service Cluster: who the members are.
#
# Left out: changing them.
#
# Upstream: server/etcdserver/api/v3rpc/member.go.


class Cluster:
    """Members."""

    def __init__(self, served: Served) -> None:
        self._served = served

    async def member_list(self, _: Any) -> Any:
        """All members."""
        return pb.MemberListResponse(header=self._served.header(0), members=self._served.members())

    async def member_add(self, _: Any) -> Any:
        """Refused: how many members there are is chosen at the start."""
        raise FIXED_MEMBERS

    async def member_remove(self, request: Any) -> Any:
        """Refused, and of the last member in etcd's words."""
        self._find(request.ID)
        raise LAST_MEMBER if len(self._served.peers) == 1 else FIXED_MEMBERS

    async def member_update(self, request: Any) -> Any:
        """Refused: where members reach each other is simulated."""
        self._find(request.ID)
        raise FIXED_MEMBERS

    async def member_promote(self, request: Any) -> Any:
        """Refused: every member is a voter."""
        self._find(request.ID)
        raise MEMBER_NOT_LEARNER

    def _find(self, member_id: int) -> None:
        if member_id not in [peer.id for peer in self._served.peers]:
            raise MEMBER_NOT_FOUND
