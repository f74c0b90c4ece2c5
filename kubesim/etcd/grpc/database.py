"""Snapshots in the format of a real etcd: the bbolt database, followed by its SHA-256.

So `etcdutl snapshot restore` can restore a simulated etcd into a real one, and `kubesim etcd snapshot restore` does the
reverse. Left out: users and roles, because a real etcd cannot verify our password hashes.

Upstream: etcdutl/snapshot/v3_snapshot.go, server/storage/schema.
"""

from collections.abc import Iterable
from hashlib import sha256
from pathlib import Path
from struct import Struct
from typing import Any, NamedTuple

from google.protobuf.message import DecodeError

from kubesim.etcd.grpc.backend import KEYS, REVISION, SEPARATOR, TOMBSTONE, changes, crc32c, records
from kubesim.etcd.grpc.bolt import InvalidDatabaseError, Record, read, write
from kubesim.etcd.grpc.client_convert import key_value
from kubesim.etcd.grpc.messages import pb
from kubesim.etcd.messages import KeyValue
from kubesim.etcd.revision_log import EMPTY_STORE_REVISION
from kubesim.etcd.snapshot import install
from kubesim.etcd.state_machine import StateMachine
from kubesim.etcd.storage import Storage
from kubesim.sim import Simulation

LEASES = b"lease"
LEASE_ID = Struct(">q")
META_BUCKET = b"meta"
EMPTY = (b"alarm", b"auth", b"authRoles", b"authUsers", b"cluster", b"members", b"members_removed")
COMPACTED = (b"finishedCompactRev", b"scheduledCompactRev")
SECTOR_BYTES = 512  # A database's size is a multiple of this, so the remainder is the appended hash.


class Status(NamedTuple):
    """The output of `snapshot status`."""

    hash: int
    revision: int
    total_keys: int
    total_bytes: int


class Content(NamedTuple):
    """The state in a snapshot."""

    revision: int
    leases: tuple[tuple[int, int, int], ...]  # (id, seconds left, time to live)
    kvs: tuple[KeyValue, ...]


def database_of(machine: StateMachine) -> bytes:
    """Encodes a store and its leases as a bbolt database."""
    store = machine.store
    leases = [
        (LEASE_ID.pack(lease_id), pb.StoredLease(ID=lease_id, TTL=ttl, RemainingTTL=left).SerializeToString())
        for lease_id, left, ttl in machine.lessor.remaining()
    ]
    compacted = REVISION.pack(store.compacted_revision, SEPARATOR, 0)
    meta = [(name, compacted) for name in COMPACTED] if store.compacted_revision else []
    buckets: dict[bytes, Iterable[Record]] = dict.fromkeys(EMPTY, ())
    return write(buckets | {KEYS: records(changes(store)), LEASES: sorted(leases), META_BUCKET: meta})


def read_verified(content: bytes) -> dict[bytes, list[Record]]:
    """Verifies a snapshot's checksum and returns its buckets. Raises InvalidDatabaseError if it is corrupt."""
    size = len(content) - len(content) % SECTOR_BYTES
    if content[size:] and sha256(content[:size]).digest() != content[size:]:
        raise InvalidDatabaseError("its checksum is wrong")
    buckets = read(content)
    if any(len(name) < REVISION.size for name, _ in buckets.get(KEYS, ())):
        raise InvalidDatabaseError("it has a record without a revision")
    return buckets


def decode(message_class: Any, value: bytes) -> Any:
    """Decodes a record. It may be corrupt, because a copy of a member's database file has no checksum."""
    try:
        return message_class.FromString(value)
    except DecodeError:
        raise InvalidDatabaseError("it has an unreadable record") from None


def status_of(content: bytes) -> Status:
    """Computes the hash, revision, key count and size of a snapshot."""
    crc = revision = total = 0
    for name, stored in sorted(read_verified(content).items()):
        crc = crc32c(name, crc)
        for key, value in stored:
            crc = crc32c(value, crc32c(key, crc))
        total += len(stored)
        if name == KEYS and stored:
            revision = REVISION.unpack_from(stored[-1][0])[0]
    return Status(crc, revision, total, len(content) - len(content) % SECTOR_BYTES)


def content_of(content: bytes) -> Content:
    """Decodes the latest state in a snapshot from a real or simulated etcd."""
    buckets = read_verified(content)
    existing: dict[bytes, KeyValue] = {}
    revision = EMPTY_STORE_REVISION
    for name, value in buckets.get(KEYS, ()):
        kv = key_value(decode(pb.KeyValue, value))
        revision = REVISION.unpack_from(name)[0]
        if name.endswith(TOMBSTONE) and len(name) > REVISION.size:
            existing.pop(kv.key, None)
        else:
            existing[kv.key] = kv
    for name, value in buckets.get(META_BUCKET, ()):
        if name in COMPACTED:  # A compaction may have removed the last change, if that was a deletion.
            revision = max(revision, REVISION.unpack_from(value)[0])
    leases = [decode(pb.StoredLease, value) for _, value in buckets.get(LEASES, ())]
    return Content(
        revision,
        tuple([(lease.ID, lease.RemainingTTL or lease.TTL, lease.TTL) for lease in leases]),
        tuple([existing[key] for key in sorted(existing)]),
    )


async def restore_into(sim: Simulation, folder: Path, snapshot: bytes) -> int:
    """Restores a snapshot into an empty data directory and returns its revision. Raises InvalidDatabaseError."""
    content = content_of(snapshot)
    machine = StateMachine(sim.loop, lambda: 0, lambda _: None)
    install(machine, content.revision, content.leases, content.kvs)
    machine.lessor.close()
    storage = Storage(folder)
    await storage.save(machine, sim.clock.unix_ns())
    storage.close()
    return content.revision
