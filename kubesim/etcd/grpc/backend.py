"""A store's history as a real etcd keeps it in its database: a record for each change, under its revision.

    00000000000000000005 5f 0000000000000000      revision 5, the first change of that transaction
    …                                     74      ends in a "t" where the key was deleted

So the hash of a store is the number that `etcdctl endpoint hashkv` prints for a real member with the same history.
Of what was compacted, or came from a snapshot, the order within a transaction is no longer known: names decide it.

Upstream: server/storage/mvcc/{revision,hash}.go.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from itertools import chain
from struct import Struct

from kubesim.etcd.errors import CompactedError, FutureRevisionError
from kubesim.etcd.grpc.convert import key_value
from kubesim.etcd.messages import KeyValue, RangeRequest
from kubesim.etcd.store import MvccStore

REVISION = Struct(">Q1sQ")
SEPARATOR = b"_"
TOMBSTONE = b"t"
CASTAGNOLI = 0x82F63B78
ALL = (b"\0", b"\0")
KEYS = b"key"  # The name of the bucket.

Record = tuple[bytes, bytes]


def records(store: MvccStore, revision: int = 0) -> Iterator[Record]:
    """Every change that is still known up to a revision (0: the present one), in order."""
    main = sub = 0
    for kv in changes(store, revision):
        main, sub = kv.mod_revision, sub + 1 if kv.mod_revision == main else 0
        yield record_of(kv, sub)


def size_of(store: MvccStore) -> int:
    """How many bytes of keys and values are kept, old ones too."""
    return sum(len(kv.key) + len(kv.value) for kv in changes(store))


def changes(store: MvccStore, revision: int = 0) -> Iterator[KeyValue]:
    """What `records` writes down."""
    revision = revision or store.revision
    if revision > store.revision:
        raise FutureRevisionError
    if revision < store.compacted_revision:
        raise CompactedError
    living = store.range(RangeRequest(*ALL, revision=revision)).kvs
    if not living and store.compacted_revision:  # An empty store hashes what the last compaction has left.
        living = store.range(RangeRequest(*ALL, revision=store.compacted_revision)).kvs
    old = sorted((kv for kv in living if kv.mod_revision <= store.compacted_revision), key=lambda kv: kv.mod_revision)
    for kv in chain(old, store.history(*ALL, store.compacted_revision + 1)):
        if kv.mod_revision > revision:
            return
        yield kv


def record_of(kv: KeyValue, sub: int) -> Record:
    """A change, as it is stored."""
    name = REVISION.pack(kv.mod_revision, SEPARATOR, sub)
    if kv.version:
        return name, key_value(kv).SerializeToString()
    return name + TOMBSTONE, key_value(KeyValue(kv.key, b"", 0, 0, 0)).SerializeToString()


def hash_of(stored: Iterable[Record]) -> int:
    """The CRC-32 (Castagnoli) that members compare with each other."""
    crc = crc32c(KEYS)
    for name, value in stored:
        crc = crc32c(value, crc32c(name, crc))
    return crc


def crc32c(content: bytes, crc: int = 0) -> int:
    """Goes on with a checksum."""
    crc ^= 0xFFFFFFFF
    for byte in content:
        crc = TABLE[(crc ^ byte) & 0xFF] ^ (crc >> 8)
    return crc ^ 0xFFFFFFFF


def table() -> tuple[int, ...]:
    """What each byte does to a checksum."""
    found = []
    for byte in range(256):
        for _ in range(8):
            byte = byte >> 1 ^ (CASTAGNOLI if byte & 1 else 0)
        found.append(byte)
    return tuple(found)


TABLE = table()
