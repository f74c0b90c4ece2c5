"""The store's history in the layout of etcd's backend database: one record per change, keyed by revision.

    00000000000000000005 5f 0000000000000000      revision 5, the first change of that transaction
    …                                     74      a final "t" marks a tombstone

So the store's hash equals the one that `etcdctl endpoint hashkv` prints for a real member with the same history. For
keys that were compacted or restored from a snapshot, the sub revision is unknown and key order is used.

Upstream: server/storage/mvcc/{revision,hash}.go.
"""

from collections.abc import Iterable, Iterator
from struct import Struct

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


def records(kvs: Iterable[KeyValue]) -> Iterator[Record]:
    """Yields a record for each change."""
    main = sub = 0
    for kv in kvs:
        sub = sub + 1 if kv.mod_revision == main else 0
        main = kv.mod_revision
        yield record_of(kv, sub)


def size_of(store: MvccStore) -> int:
    """The total size of all keys and values in bytes, including old revisions."""
    return sum(len(kv.key) + len(kv.value) for kv in changes(store))


def changes(store: MvccStore) -> Iterator[KeyValue]:
    """Yields every retained change in order, starting with the values that the last compaction left."""
    compacted = store.compacted_revision
    if compacted:
        left = store.range(RangeRequest(*ALL, revision=compacted)).kvs
        yield from sorted((kv for kv in left if kv.mod_revision <= compacted), key=lambda kv: kv.mod_revision)
    yield from store.history(*ALL, compacted + 1)


def hash_kv(store: MvccStore, revision: int = 0) -> int:
    """Hashes the changes up to `revision`, or up to the latest revision if that is 0."""
    revision = revision or store.revision
    existing = {(kv.key, kv.mod_revision) for kv in store.range(RangeRequest(*ALL, revision=revision)).kvs}
    kvs = [kv for kv in changes(store) if kv.mod_revision <= revision]
    if existing:  # A value from before the compaction counts only if it is still current, or if no key exists.
        kvs = [kv for kv in kvs if kv.mod_revision > store.compacted_revision or (kv.key, kv.mod_revision) in existing]
    return hash_of(records(kvs))


def record_of(kv: KeyValue, sub: int) -> Record:
    """Encodes a change as a database record."""
    name = REVISION.pack(kv.mod_revision, SEPARATOR, sub)
    if kv.version:
        return name, key_value(kv).SerializeToString()
    return name + TOMBSTONE, key_value(KeyValue(kv.key, b"", 0, 0, 0)).SerializeToString()


def hash_of(stored: Iterable[Record]) -> int:
    """The CRC-32C that members compare to detect corruption."""
    crc = crc32c(KEYS)
    for name, value in stored:
        crc = crc32c(value, crc32c(name, crc))
    return crc


def crc32c(content: bytes, crc: int = 0) -> int:
    """Updates a CRC-32C (Castagnoli) checksum."""
    crc ^= 0xFFFFFFFF
    for byte in content:
        crc = TABLE[(crc ^ byte) & 0xFF] ^ (crc >> 8)
    return crc ^ 0xFFFFFFFF


def make_crc_table() -> tuple[int, ...]:
    """Computes the lookup table for `crc32c`."""
    found = []
    for byte in range(256):
        for _ in range(8):
            byte = byte >> 1 ^ (CASTAGNOLI if byte & 1 else 0)
        found.append(byte)
    return tuple(found)


TABLE = make_crc_table()
