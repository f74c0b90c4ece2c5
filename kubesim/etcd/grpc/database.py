"""Snapshots of a store as a real etcd makes and takes them: its database, and the SHA-256 of that at the end.

So `etcdutl snapshot restore` makes a real etcd of a simulated one, and `kubesim etcd snapshot restore` the reverse.
Left out: users and roles, whose passwords a real etcd could not check.

Upstream: etcdutl/snapshot/v3_snapshot.go, server/mvcc/buckets.
"""

from __future__ import annotations

import struct
from collections.abc import Iterable, Iterator
from hashlib import sha256
from pathlib import Path
from struct import Struct
from typing import NamedTuple

from kubesim.etcd.grpc.backend import KEYS, REVISION, SEPARATOR, TOMBSTONE, crc32c, records
from kubesim.etcd.grpc.client_convert import key_value
from kubesim.etcd.grpc.messages import pb
from kubesim.etcd.key_index import EMPTY_STORE_REVISION
from kubesim.etcd.messages import KeyValue
from kubesim.etcd.snapshot import install
from kubesim.etcd.state_machine import StateMachine
from kubesim.etcd.storage import Storage
from kubesim.sim import Simulation

LEASES = b"lease"
META_BUCKET = b"meta"
EMPTY = (b"alarm", b"auth", b"authRoles", b"authUsers", b"cluster", b"members", b"members_removed")
COMPACTED = (b"finishedCompactRev", b"scheduledCompactRev")
SECTOR_BYTES = 512  # A database has whole sectors, so one more hash at its end shows.


class Status(NamedTuple):
    """The output of `snapshot status`."""

    hash: int
    revision: int
    total_keys: int
    total_bytes: int


class Content(NamedTuple):
    """The state that a snapshot holds."""

    revision: int
    leases: tuple[tuple[int, int, int], ...]  # (id, seconds left, time to live)
    kvs: tuple[KeyValue, ...]


def database_of(machine: StateMachine) -> bytes:
    """The database of a store with its leases."""
    store = machine.store
    leases = [
        (lease_id.to_bytes(8, "big"), pb.StoredLease(ID=lease_id, TTL=ttl, RemainingTTL=left).SerializeToString())
        for lease_id, left, ttl in machine.lessor.remaining()
    ]
    compacted = REVISION.pack(store.compacted_revision, SEPARATOR, 0)
    meta = [(name, compacted) for name in COMPACTED] if store.compacted_revision else []
    buckets: dict[bytes, Iterable[Record]] = dict.fromkeys(EMPTY, ())
    return write(buckets | {KEYS: records(store), LEASES: sorted(leases), META_BUCKET: meta})


def checked(content: bytes) -> dict[bytes, list[Record]]:
    """The buckets of a snapshot; NoDatabaseError if it is not what was saved."""
    size = len(content) - len(content) % SECTOR_BYTES
    if content[size:] and sha256(content[:size]).digest() != content[size:]:
        raise NoDatabaseError("its checksum is wrong")
    return read(content)


def status_of(content: bytes) -> Status:
    """What is in a snapshot."""
    crc = revision = total = 0
    for name, stored in sorted(checked(content).items()):
        crc = crc32c(name, crc)
        for key, value in stored:
            crc = crc32c(value, crc32c(key, crc))
        total += len(stored)
        if name == KEYS and stored:
            revision = REVISION.unpack_from(stored[-1][0])[0]
    return Status(crc, revision, total, len(content) - len(content) % SECTOR_BYTES)


def content_of(content: bytes) -> Content:
    """The newest state in a snapshot, of a real etcd or of ours."""
    buckets = checked(content)
    living: dict[bytes, KeyValue] = {}
    revision = EMPTY_STORE_REVISION
    for name, value in buckets.get(KEYS, ()):
        kv = key_value(pb.KeyValue.FromString(value))
        revision = REVISION.unpack_from(name)[0]
        if name.endswith(TOMBSTONE) and len(name) > REVISION.size:
            living.pop(kv.key, None)
        else:
            living[kv.key] = kv
    leases = [pb.StoredLease.FromString(value) for _, value in buckets.get(LEASES, ())]
    return Content(
        revision,
        tuple([(lease.ID, lease.RemainingTTL or lease.TTL, lease.TTL) for lease in leases]),
        tuple([living[key] for key in sorted(living)]),
    )


# Makes the folder of a new member from a snapshot.
#
# Upstream: etcdutl/snapshot/v3_snapshot.go, Restore.


async def restore_into(sim: Simulation, folder: Path, snapshot: bytes) -> int:
    """Writes the state of a snapshot into an empty folder; returns its revision. NoDatabaseError if it is none."""
    content = content_of(snapshot)
    machine = StateMachine(sim.loop, lambda: 0, lambda _: None)
    install(machine, content.revision, content.leases, content.kvs)
    machine.lessor.close()
    storage = Storage(folder)
    await storage.save(machine, sim.clock.unix_ns())
    storage.close()
    return content.revision


# -- bolt ----------------------------------------------------------------------------------------------
# The file of etcd's database, as bbolt lays it out: written in one go, and read.
#
#     page 0, 1   meta: where the root is; the one with the higher transaction number and a right checksum counts
#     page 2      the list of free pages: none here
#     page 3 …    B+trees: leaves hold keys and values, branches the first key of each page below
#
# A bucket is a tree whose root stands as a value in the tree of buckets; a small one may lie there as a whole.
#
# Upstream: go.etcd.io/bbolt, page.go, bucket.go, db.go.

PAGE_BYTES = 4096
MAGIC = 0xED0CDAED
VERSION = 2
BRANCH = 0x01
LEAF = 0x02
META = 0x04
FREELIST = 0x10
IS_BUCKET = 1
HEADER = Struct("<QHHI")  # The page's number, its kind, how many elements it has, and how many pages follow as a part.
META_FIELDS = Struct("<IIIIQQQQQ")  # Magic, version, page size, flags, root, sequence, free list, pages, transaction.
CHECKSUM = Struct("<Q")
LEAF_ELEMENT = Struct("<IIII")  # Flags, distance to the key, length of the key, length of the value.
BRANCH_ELEMENT = Struct("<IIQ")  # Distance to the key, length of the key, page.
BUCKET = Struct("<QQ")  # Root page, sequence.
FNV_BASIS = 0xCBF29CE484222325
FNV_PRIME = 0x100000001B3

Record = tuple[bytes, bytes]
Element = tuple[bytes, bytes]  # The fixed part without the distance, and what it points to.


class NoDatabaseError(ValueError):
    """These bytes are no database."""


def write(buckets: dict[bytes, Iterable[Record]]) -> bytes:
    """A database with these buckets; the records of each are sorted."""
    pages = Pages()
    roots = [(name, BUCKET.pack(pages.tree(records), 0)) for name, records in sorted(buckets.items())]
    root = pages.tree(roots, flags=IS_BUCKET)
    for number in (0, 1):
        fields = META_FIELDS.pack(MAGIC, VERSION, PAGE_BYTES, 0, root, 0, 2, pages.count, number)
        pages.put(number, META, 0, fields + CHECKSUM.pack(fnv(fields)))
    pages.put(2, FREELIST, 0, b"")
    return b"".join(pages.written[number] for number in sorted(pages.written))


class Pages:
    """The pages of a new file."""

    def __init__(self) -> None:
        self.written: dict[int, bytes] = {}
        self.count = 3

    def tree(self, records: Iterable[Record], flags: int = 0) -> int:
        """Writes a tree; returns the page of its root."""
        elements = ((key, LEAF_ELEMENT.pack(flags, 0, len(key), len(value)), key + value) for key, value in records)
        level = self._level(LEAF, elements) or [(b"", self._page(LEAF, []))]
        while len(level) > 1:
            branches = ((key, BRANCH_ELEMENT.pack(0, len(key), page), key) for key, page in level)
            level = self._level(BRANCH, branches)
        return level[0][1]

    def put(self, number: int, kind: int, count: int, content: bytes) -> None:
        """Writes one page, as long as it needs to be."""
        size = HEADER.size + len(content)
        more = (size - 1) // PAGE_BYTES
        self.written[number] = (HEADER.pack(number, kind, count, more) + content).ljust((more + 1) * PAGE_BYTES, b"\0")

    def _level(self, kind: int, elements: Iterable[tuple[bytes, bytes, bytes]]) -> list[tuple[bytes, int]]:
        """Writes elements into as many pages as they need; the first key and the number of each."""
        pages: list[tuple[bytes, int]] = []
        waiting: list[Element] = []
        first = b""
        size = HEADER.size
        for key, fixed, data in elements:
            if waiting and size + len(fixed) + len(data) > PAGE_BYTES:
                pages.append((first, self._page(kind, waiting)))
                waiting = []
                size = HEADER.size
            first = first if waiting else key
            waiting.append((fixed, data))
            size += len(fixed) + len(data)
        if waiting:
            pages.append((first, self._page(kind, waiting)))
        return pages

    def _page(self, kind: int, elements: list[Element]) -> int:
        at = 4 if kind == LEAF else 0  # Where in an element its distance to the key stands.
        heads = []
        distance = sum(len(fixed) for fixed, _ in elements)
        for fixed, data in elements:
            heads.append(fixed[:at] + distance.to_bytes(4, "little") + fixed[at + 4 :])
            distance += len(data) - len(fixed)
        number = self.count
        self.put(number, kind, len(elements), b"".join(heads) + b"".join(data for _, data in elements))
        self.count += len(self.written[number]) // PAGE_BYTES
        return number


def read(content: bytes) -> dict[bytes, list[Record]]:
    """The buckets of a database, by name; NoDatabaseError if it is none."""
    try:
        page_bytes, root = meta_of(content)
        return {
            name: list(bucket_of(content, page_bytes, value)) for name, value in records_of(content, page_bytes, root)
        }
    except (struct.error, IndexError, RecursionError) as error:
        raise NoDatabaseError(f"a page of it cannot be read ({error})") from None


def meta_of(content: bytes) -> tuple[int, int]:
    """The size of a page, and the page of the root."""
    found = []
    for start in (0, int.from_bytes(content[24:28], "little")):
        content_of_meta = content[start + HEADER.size : start + HEADER.size + META_FIELDS.size + CHECKSUM.size]
        if len(content_of_meta) < META_FIELDS.size + CHECKSUM.size:
            continue
        fields = META_FIELDS.unpack_from(content_of_meta)
        (checksum,) = CHECKSUM.unpack_from(content_of_meta, META_FIELDS.size)
        if fields[0] == MAGIC and checksum == fnv(content_of_meta[: META_FIELDS.size]):
            found.append((fields[8], fields[2], fields[4]))
    if not found:
        raise NoDatabaseError("it does not begin as a database of etcd does")
    return max(found)[1:]


def bucket_of(content: bytes, page_bytes: int, value: bytes) -> Iterator[Record]:
    """The records of a bucket that stands as this value in the tree of buckets."""
    root, _ = BUCKET.unpack_from(value)
    return records_of(content, page_bytes, root) if root else elements_of(value, BUCKET.size)


def records_of(content: bytes, page_bytes: int, page: int) -> Iterator[Record]:
    """The records of a tree, in order."""
    start = page * page_bytes
    _, kind, count, _ = HEADER.unpack_from(content, start)
    if kind == LEAF:
        yield from elements_of(content, start)
        return
    for number in range(count):
        *_, child = BRANCH_ELEMENT.unpack_from(content, start + HEADER.size + number * BRANCH_ELEMENT.size)
        yield from records_of(content, page_bytes, child)


def elements_of(content: bytes, start: int) -> Iterator[Record]:
    """The records of a leaf."""
    _, _, count, _ = HEADER.unpack_from(content, start)
    for number in range(count):
        element = start + HEADER.size + number * LEAF_ELEMENT.size
        _, distance, key_bytes, value_bytes = LEAF_ELEMENT.unpack_from(content, element)
        key = element + distance
        yield content[key : key + key_bytes], content[key + key_bytes : key + key_bytes + value_bytes]


def fnv(content: bytes) -> int:
    """The hash FNV-1a of 64 bits."""
    value = FNV_BASIS
    for byte in content:
        value = (value ^ byte) * FNV_PRIME & 0xFFFFFFFFFFFFFFFF
    return value
