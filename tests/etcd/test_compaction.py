"""Compaction: what can still be read, and the errors for compacted revisions."""

import pytest

from kubesim.etcd import (
    CompactedError,
    DeleteRangeRequest,
    FutureRevisionError,
    KeyValue,
    MvccStore,
    PutRequest,
    RangeRequest,
)


@pytest.fixture
def store() -> MvccStore:
    """a: put 2, put 3, deleted 4, put 7.  b: put 5.  c: put 6, deleted 8."""
    store = MvccStore()
    store.put(PutRequest(b"a", b"1"))
    store.put(PutRequest(b"a", b"2"))
    store.delete_range(DeleteRangeRequest(b"a"))
    store.put(PutRequest(b"b", b"1"))
    store.put(PutRequest(b"c", b"1"))
    store.put(PutRequest(b"a", b"3"))
    store.delete_range(DeleteRangeRequest(b"c"))
    return store


def state(store: MvccStore, revision: int) -> dict[bytes, bytes]:
    return {kv.key: kv.value for kv in store.range(RangeRequest(b"\0", b"\0", revision=revision)).kvs}


def revisions(store: MvccStore, key: bytes) -> list[int]:
    return [kv.mod_revision for kv in store.history(key, b"", 0)]


def test_reads_fail_below_the_compacted_revision_and_succeed_from_it_on(store: MvccStore) -> None:
    store.compact(6)
    with pytest.raises(CompactedError, match="etcdserver: mvcc: required revision has been compacted"):
        store.range(RangeRequest(b"b", revision=5))
    assert state(store, 6) == {b"b": b"1", b"c": b"1"}
    assert state(store, 7) == {b"a": b"3", b"b": b"1", b"c": b"1"}
    assert state(store, 8) == {b"a": b"3", b"b": b"1"}


def test_the_latest_version_of_a_key_survives_compaction(store: MvccStore) -> None:
    store.compact(8)
    assert store.range(RangeRequest(b"b")).kvs == (KeyValue(b"b", b"1", 5, 5, 1),)
    store.put(PutRequest(b"b", b"2"))
    assert store.range(RangeRequest(b"b")).kvs == (KeyValue(b"b", b"2", 5, 9, 2),)


def test_overwritten_versions_and_old_tombstones_are_gone_from_memory(store: MvccStore) -> None:
    """A tombstone at exactly the compacted revision stays until the next compaction."""
    store.compact(4)
    assert revisions(store, b"a") == [4, 7]
    store.compact(7)
    assert revisions(store, b"a") == [7]
    store.compact(8)
    assert revisions(store, b"c") == [8]
    store.put(PutRequest(b"d", b"1"))
    store.compact(9)
    assert revisions(store, b"c") == []
    assert state(store, 9) == {b"a": b"3", b"b": b"1", b"d": b"1"}


def test_a_key_can_be_recreated_after_its_tombstone_is_compacted(store: MvccStore) -> None:
    store.put(PutRequest(b"d", b""))
    store.compact(9)
    store.put(PutRequest(b"c", b"again"))
    assert store.range(RangeRequest(b"c")).kvs == (KeyValue(b"c", b"again", 10, 10, 1),)


def test_compaction_goes_only_forward_and_not_into_the_future(store: MvccStore) -> None:
    store.compact(5)
    for revision in (5, 4, 0):
        with pytest.raises(CompactedError):
            store.compact(revision)
    with pytest.raises(FutureRevisionError):
        store.compact(9)
    store.compact(8)


def test_compaction_creates_no_revision(store: MvccStore) -> None:
    store.compact(8)
    assert store.revision == 8


def test_the_history_of_a_frequently_written_key_can_be_thinned_separately(store: MvccStore) -> None:
    """A read at a removed revision returns the next version that was kept."""
    for value in (b"1", b"2", b"3"):
        store.put(PutRequest(b"beat", value))  # 9, 10, 11.
    forgotten = store.thin(b"b", 1, 10)
    assert [kv.mod_revision for kv in forgotten] == [9]
    assert revisions(store, b"beat") == [10, 11]
    assert [kv.mod_revision for kv in store.history(b"\0", b"\0", 8)] == [8, 10, 11]
    assert state(store, 8) == {b"a": b"3", b"b": b"1"}
    assert state(store, 9)[b"beat"] == b"2"
    kept = next(store.history(b"beat", b"", 10))
    assert store.previous_value(kept) is None
    assert store.thin(b"a", 1, 8) == []  # It was deleted meanwhile, which a watch has to hear.
    store.compact(11)
    assert revisions(store, b"beat") == [11]


def test_revision_zero_is_accepted_before_the_first_compaction(store: MvccStore) -> None:
    with pytest.raises(CompactedError):
        store.compact(-1)
    store.compact(0)
    assert state(store, 2) == {b"a": b"1"}
