"""The Maintenance service: status, alarms, hashes and snapshots.

Left out: downgrades, and the hash of the whole database, which etcdctl never requests.

Upstream: server/etcdserver/api/v3rpc/maintenance.go.
"""

import asyncio
from collections.abc import AsyncIterator
from hashlib import sha256
from typing import Any

from kubesim.etcd.grpc.alarms import NAMES, Alarm
from kubesim.etcd.grpc.backend import hash_kv
from kubesim.etcd.grpc.database import database_of
from kubesim.etcd.grpc.errors import BAD_TRANSFEREE, NOT_LEADING, TRANSFER_TIMED_OUT
from kubesim.etcd.grpc.grpc_protocol import Send
from kubesim.etcd.grpc.messages import pb
from kubesim.etcd.grpc.served_member import VERSION, WITHOUT_LEADER, ServedMember
from kubesim.etcd.replica import Replica
from kubesim.etcd.store import MvccStore

GET, ACTIVATE, DEACTIVATE = range(3)
CHUNK_BYTES = 32 * 1024
TRANSFER_POLL_SECONDS = 0.1
TRANSFER_POLLS_MAX = 50  # A real member waits until the client's deadline, which is 5 s in etcdctl.
ALARM_TEXT = "memberID:{} alarm:{} "


class Maintenance:
    """The Maintenance service."""

    def __init__(self, served: ServedMember) -> None:
        self._served = served

    async def status(self, _: Any) -> Any:
        """Returns the member's version, database size, leader, Raft term and Raft index."""
        served = self._served
        size = served.size_bytes
        errors = [] if served.leader_id else [WITHOUT_LEADER]
        alarms = self._alarm_messages(served.alarms.active())
        errors += [ALARM_TEXT.format(alarm.memberID, NAMES[alarm.alarm]) for alarm in alarms]
        return pb.StatusResponse(
            header=served.header(),
            version=VERSION,
            leader=served.leader_id,
            dbSize=size,
            dbSizeInUse=size,
            raftIndex=served.raft_index,
            raftAppliedIndex=served.raft_index,
            raftTerm=served.raft_term,
            errors=errors,
        )

    async def alarm(self, request: Any) -> Any:
        """Lists, raises and disarms alarms."""
        alarms = self._served.alarms
        ids = [peer.id for peer in self._served.peers]
        chosen = alarms.active(request.alarm)
        if request.action == ACTIVATE:
            is_known = 0 < request.alarm < len(NAMES) and request.memberID in ids
            chosen = [(ids.index(request.memberID), request.alarm)] if is_known else []
        elif request.action == DEACTIVATE:
            chosen = [alarm for alarm in chosen if request.alarm and ids[alarm[0]] == request.memberID]
        if request.action != GET:
            for alarm in chosen:
                alarms.set(alarm, is_on=request.action == ACTIVATE)
        return pb.AlarmResponse(header=self._served.header(), alarms=self._alarm_messages(chosen))

    async def defragment(self, _: Any) -> Any:
        """Frees disk space by replacing the WAL with a snapshot."""
        self._served.access.check_root()
        member = self._served.member  # Fails if the member is not running.
        if self._served.storage is not None:
            await member.save()
        return pb.DefragmentResponse()

    async def hash_kv(self, request: Any) -> Any:
        """Hashes the store up to a revision. Members with the same history have the same hash."""
        self._served.access.check_root()
        store = self._served.member.store
        value = hash_kv(store, request.revision)
        return pb.HashKVResponse(header=self._served.header(), hash=value, compact_revision=compact_revision_of(store))

    async def snapshot(self, _: AsyncIterator[Any], send: Send) -> None:
        """Streams the whole database in chunks, followed by its SHA-256."""
        self._served.access.check_root()
        content = database_of(self._served.member.machine)
        for start in range(0, len(content), CHUNK_BYTES):
            chunk = content[start : start + CHUNK_BYTES]
            await send(pb.SnapshotResponse(remaining_bytes=len(content) - start - len(chunk), blob=chunk))
        await send(pb.SnapshotResponse(blob=sha256(content).digest()))

    async def move_leader(self, request: Any) -> Any:
        """Transfers leadership to another member, and waits until that member is the leader."""
        served = self._served
        member = self._served.member
        if served.leader_id != served.member_id:
            raise NOT_LEADING
        if request.targetID == served.member_id:
            return pb.MoveLeaderResponse()
        if not isinstance(member, Replica):
            raise BAD_TRANSFEREE
        raft_ids = {served.member_id_of(voter): voter for voter in member.raft.conf_state.voters}
        if request.targetID not in raft_ids:
            raise BAD_TRANSFEREE
        transferee = raft_ids[request.targetID]
        member.raft.transfer_leader(transferee)
        member.process_ready()
        for _ in range(TRANSFER_POLLS_MAX):
            if member.raft.leader == transferee:
                return pb.MoveLeaderResponse()
            await asyncio.sleep(TRANSFER_POLL_SECONDS)
        raise TRANSFER_TIMED_OUT

    def _alarm_messages(self, alarms: list[Alarm]) -> list[Any]:
        return [pb.AlarmMember(memberID=self._served.peers[number].id, alarm=kind) for number, kind in alarms]


def compact_revision_of(store: MvccStore) -> int:
    """The compacted revision or, as upstream, -1 before the first compaction."""
    return store.compacted_revision or -1
