"""Ranges sorted by something other than the key, and narrowed by revision."""

import pytest

from kubesim.etcd import KeyValue, MvccStore, PutRequest, RangeOptions, RangeRequest, SortOrder, SortTarget

ASCEND, DESCEND = SortOrder.ASCEND, SortOrder.DESCEND


@pytest.fixture
def store() -> MvccStore:
    """Keys a to d: b is the oldest, c the one written last and most often."""
    store = MvccStore()
    for key, value in ((b"b", b"2"), (b"a", b"3"), (b"d", b"1"), (b"c", b"4"), (b"c", b"0"), (b"b", b"5")):
        store.put(PutRequest(key, value))
    store.put(PutRequest(b"c", b"0"))
    return store


def names(store: MvccStore, options: RangeOptions, **more: int) -> str:
    """The keys that a range over all of them answers with."""
    response = store.range(RangeRequest(b"a", b"\0", options=options, **more))
    return b"".join(kv.key for kv in response.kvs).decode()


@pytest.mark.parametrize(
    ("target", "expected"),
    [
        (SortTarget.KEY, "abcd"),
        (SortTarget.VERSION, "adbc"),
        (SortTarget.CREATE, "badc"),
        (SortTarget.MOD, "adbc"),
        (SortTarget.VALUE, "cdab"),
    ],
)
def test_a_range_is_sorted_by_any_property(store: MvccStore, target: SortTarget, expected: str) -> None:
    assert names(store, RangeOptions(ASCEND, target)) == expected
    if target is not SortTarget.VERSION:  # There a and d are alike.
        assert names(store, RangeOptions(DESCEND, target)) == expected[::-1]


def test_the_limit_applies_after_sorting_unless_no_order_is_requested(store: MvccStore) -> None:
    """Without a sort order, etcd applies the limit first and sorts only the remaining keys."""
    assert names(store, RangeOptions(DESCEND, SortTarget.MOD), limit=2) == "cb"
    assert names(store, RangeOptions(sort_target=SortTarget.MOD), limit=2) == "ab"
    assert names(store, RangeOptions(sort_target=SortTarget.CREATE), limit=2) == "ba"


def test_revision_filters_narrow_a_range_but_not_its_count(store: MvccStore) -> None:
    response = store.range(RangeRequest(b"a", b"\0", limit=1, keys_only=True, options=RangeOptions(max_mod_revision=4)))
    assert (response.kvs, response.more, response.count) == ((KeyValue(b"a", b"", 3, 3, 1),), True, 4)
    assert names(store, RangeOptions(min_mod_revision=5)) == "bc"
    assert names(store, RangeOptions(min_create_revision=3, max_create_revision=4)) == "ad"
