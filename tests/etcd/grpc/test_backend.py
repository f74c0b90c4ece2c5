"""The store as a real etcd keeps it."""

from kubesim.etcd import DeleteRangeRequest, MvccStore, PutRequest
from kubesim.etcd.cluster import empty_machine
from kubesim.etcd.grpc.backend import crc32c, hash_kv, size_of
from kubesim.etcd.grpc.database import database_of, read_verified
from kubesim.etcd.grpc.messages import pb


def test_the_checksum_is_crc32c() -> None:
    assert crc32c(b"123456789") == crc32c(b"6789", crc32c(b"12345")) == 0xE3069283


def test_a_store_has_the_hash_of_a_real_member_with_the_same_history() -> None:
    """The expected values are what `etcdctl endpoint hashkv` of etcd 3.5.1 printed after each step."""
    store, seen = MvccStore(), []

    def look() -> None:
        seen.append(hash_kv(store))

    look()
    store.put(PutRequest(b"a", b"1"))
    look()
    store.put(PutRequest(b"a", b"2"))
    store.put(PutRequest(b"b", b"2"))
    look()
    store.delete_range(DeleteRangeRequest(b"a"))
    look()
    store.put(PutRequest(b"c", b"1"))
    store.compact(4)
    look()
    store.compact(6)
    look()
    store.delete_range(DeleteRangeRequest(b"\0", b"\0"))
    look()
    assert seen == [1084519789, 2587454935, 1883912394, 4167487610, 2431461341, 2911711839, 3823762644]


def test_overwritten_values_use_space_until_they_are_compacted() -> None:
    store = MvccStore()
    for value in (b"old", b"older", b"new"):
        store.put(PutRequest(b"a", value))
    sizes = [size_of(store)]
    store.compact(4)
    assert [*sizes, size_of(store)] == [14, 4]


async def test_a_snapshot_has_the_values_at_the_compacted_revision(sim) -> None:
    machine = empty_machine(sim)
    for value in (b"1", b"2", b"3"):
        machine.store.put(PutRequest(b"a", value))
    machine.store.compact(3)
    stored = read_verified(database_of(machine))[b"key"]
    assert [pb.KeyValue.FromString(value).value for _, value in stored] == [b"2", b"3"]
