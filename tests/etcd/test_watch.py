"""Watches, seen from inside the store: what is reported, in which order, and from which revision on."""

import pytest

from kubesim.etcd import (
    DeleteRangeRequest,
    Event,
    EventType,
    KeyValue,
    MvccStore,
    PutRequest,
    TxnRequest,
    WatchRequest,
    WatchResponse,
)
from kubesim.etcd.watch import EVENTS_MAX, WatchableStore, Watcher

PUT, DELETE = EventType.PUT, EventType.DELETE


@pytest.fixture
def store() -> MvccStore:
    """a is put at 2 and 3 and deleted at 4; b is put at 5."""
    store = MvccStore()
    store.put(PutRequest(b"a", b"1"))
    store.put(PutRequest(b"a", b"2"))
    store.delete_range(DeleteRangeRequest(b"a"))
    store.put(PutRequest(b"b", b"1"))
    return store


@pytest.fixture
def watchable(store: MvccStore) -> WatchableStore:
    return WatchableStore(store)


def read(watchable: WatchableStore, watcher: Watcher) -> list[tuple[str, bytes, int]]:
    """Everything there is, as (type, key, revision)."""
    events: list[Event] = []
    while (response := watchable.take(watcher)) is not None and response.events:
        events.extend(response.events)
    return [(event.type.value, event.kv.key, event.kv.mod_revision) for event in events]


def put_many(store: MvccStore, count: int) -> None:
    for _ in range(count):
        store.put(PutRequest(b"k", b""))


def test_without_a_start_revision_a_watch_begins_after_the_current_revision(
    store: MvccStore, watchable: WatchableStore
) -> None:
    watcher = watchable.watch(WatchRequest(b"\0", b"\0"))
    assert watchable.take(watcher) is None
    store.put(PutRequest(b"a", b"3"))
    assert watchable.take(watcher) == WatchResponse(6, (Event(PUT, KeyValue(b"a", b"3", 6, 6, 1)),))
    assert watchable.take(watcher) is None


def test_a_watch_from_an_earlier_revision_gets_the_history_and_then_new_events(
    store: MvccStore, watchable: WatchableStore
) -> None:
    watcher = watchable.watch(WatchRequest(b"\0", b"\0", start_revision=3))
    store.put(PutRequest(b"c", b""))
    assert read(watchable, watcher) == [("PUT", b"a", 3), ("DELETE", b"a", 4), ("PUT", b"b", 5), ("PUT", b"c", 6)]


def test_a_watch_from_a_future_revision_waits_for_that_revision(store: MvccStore, watchable: WatchableStore) -> None:
    watcher = watchable.watch(WatchRequest(b"k", start_revision=7))
    watchable.request_progress(watcher)
    assert watchable.take(watcher) is None
    put_many(store, 3)
    assert read(watchable, watcher) == [("PUT", b"k", 7), ("PUT", b"k", 8)]


def test_a_watch_of_one_key_or_range_receives_no_other_events(store: MvccStore, watchable: WatchableStore) -> None:
    one = watchable.watch(WatchRequest(b"a", start_revision=1))
    some = watchable.watch(WatchRequest(b"b", b"d", start_revision=1))
    for key in (b"a", b"b", b"c", b"d"):
        store.put(PutRequest(key, b""))
    assert read(watchable, one) == [("PUT", b"a", 2), ("PUT", b"a", 3), ("DELETE", b"a", 4), ("PUT", b"a", 6)]
    assert read(watchable, some) == [("PUT", b"b", 5), ("PUT", b"b", 7), ("PUT", b"c", 8)]


def test_a_delete_event_carries_key_and_revision_and_on_request_the_previous_value(
    watchable: WatchableStore, store: MvccStore
) -> None:
    watcher = watchable.watch(WatchRequest(b"b", prev_kv=True))
    store.delete_range(DeleteRangeRequest(b"b"))
    response = watchable.take(watcher)
    assert response is not None
    assert response.events == (Event(DELETE, KeyValue(b"b", b"", 0, 6, 0), KeyValue(b"b", b"1", 5, 5, 1)),)


@pytest.mark.parametrize("start", [0, 2], ids=["as it happens", "from history"])
def test_previous_values_are_the_same_live_and_from_history(start: int) -> None:
    store = MvccStore()
    watchable = WatchableStore(store)
    watcher = watchable.watch(WatchRequest(b"a", b"b", prev_kv=True)) if start == 0 else None
    store.put(PutRequest(b"a", b"1"))
    store.put(PutRequest(b"a", b"2"))
    store.delete_range(DeleteRangeRequest(b"a"))
    store.put(PutRequest(b"a", b"3"))
    put, delete = PutRequest(b"a1", b""), DeleteRangeRequest(b"a1")
    store.txn(TxnRequest(success=(TxnRequest(success=(put,)), TxnRequest(success=(delete,)))))
    watcher = watcher or watchable.watch(WatchRequest(b"a", b"b", prev_kv=True, start_revision=start))
    response = watchable.take(watcher)
    assert response is not None
    previous = [event.prev_kv and event.prev_kv.value for event in response.events]
    assert previous == [None, b"1", b"2", None, None, None]


def test_unwanted_types_are_filtered(store: MvccStore, watchable: WatchableStore) -> None:
    no_puts = watchable.watch(WatchRequest(b"\0", b"\0", start_revision=1, filters=(PUT,)))
    no_deletes = watchable.watch(WatchRequest(b"\0", b"\0", start_revision=1, filters=(DELETE,)))
    nothing = watchable.watch(WatchRequest(b"\0", b"\0", start_revision=1, filters=(PUT, DELETE)))
    assert read(watchable, no_puts) == [("DELETE", b"a", 4)]
    assert read(watchable, no_deletes) == [("PUT", b"a", 2), ("PUT", b"a", 3), ("PUT", b"b", 5)]
    assert watchable.take(nothing) is None


def test_a_watch_may_begin_at_the_compacted_revision_but_not_below(store: MvccStore, watchable: WatchableStore) -> None:
    store.compact(4)
    assert watchable.take(watchable.watch(WatchRequest(b"a", start_revision=3))) == WatchResponse(5, (), 4, True)
    assert read(watchable, watchable.watch(WatchRequest(b"a", start_revision=4))) == [("DELETE", b"a", 4)]


def test_the_previous_value_of_the_oldest_event_may_be_compacted(store: MvccStore, watchable: WatchableStore) -> None:
    store.compact(4)
    response = watchable.take(watchable.watch(WatchRequest(b"a", start_revision=4, prev_kv=True)))
    assert response is not None
    assert response.events[0].prev_kv is None


def test_progress_comes_after_the_events_it_covers(store: MvccStore, watchable: WatchableStore) -> None:
    watcher = watchable.watch(WatchRequest(b"a"))
    store.put(PutRequest(b"a", b""))
    watchable.request_progress(watcher)
    store.put(PutRequest(b"elsewhere", b""))
    assert read(watchable, watcher) == [("PUT", b"a", 6)]
    watchable.request_progress(watcher)
    assert watchable.take(watcher) == WatchResponse(7)
    assert watchable.take(watcher) is None


def test_a_tick_reports_progress_only_to_a_watch_that_received_no_events(
    store: MvccStore, watchable: WatchableStore
) -> None:
    watcher = watchable.watch(WatchRequest(b"a"))
    store.put(PutRequest(b"a", b""))
    read(watchable, watcher)
    watchable.tick(watcher)
    assert watchable.take(watcher) is None
    watchable.tick(watcher)
    assert watchable.take(watcher) == WatchResponse(6)


def test_a_cancelled_watch_reports_it_and_receives_no_more_events(store: MvccStore, watchable: WatchableStore) -> None:
    watcher = watchable.watch(WatchRequest(b"k"))
    put_many(store, 1)
    watchable.cancel(watcher)
    watchable.cancel(watcher)
    put_many(store, 1)
    watchable.request_progress(watcher)
    assert watchable.take(watcher) == WatchResponse(7, canceled=True)


def test_a_range_that_cannot_hold_a_key_is_refused(watchable: WatchableStore) -> None:
    refused = watchable.take(watchable.watch(WatchRequest(b"b", b"a")))
    assert refused is not None
    assert refused.canceled
    assert read(watchable, watchable.watch(WatchRequest(b"", b"\0", start_revision=5))) == [("PUT", b"b", 5)]


def test_a_long_history_comes_in_batches(store: MvccStore, watchable: WatchableStore) -> None:
    put_many(store, EVENTS_MAX + 10)
    watcher = watchable.watch(WatchRequest(b"k", start_revision=1))
    first = watchable.take(watcher)
    assert first is not None
    assert (len(first.events), first.revision) == (EVENTS_MAX, 5 + EVENTS_MAX)
    second = watchable.take(watcher)
    assert second is not None
    assert (len(second.events), second.revision) == (10, store.revision)


def test_the_events_of_one_revision_are_never_split(store: MvccStore, watchable: WatchableStore) -> None:
    live = watchable.watch(WatchRequest(b"k", b"l"))
    put_many(store, EVENTS_MAX - 1)
    store.txn(TxnRequest(success=(PutRequest(b"k1", b""), PutRequest(b"k2", b""), PutRequest(b"k3", b""))))
    put_many(store, 1)
    past = watchable.watch(WatchRequest(b"k", b"l", start_revision=6))
    for watcher in (live, past):
        sizes = [len(response.events) for _ in range(2) if (response := watchable.take(watcher)) is not None]
        assert sizes == [EVENTS_MAX + 2, 1]


def test_a_slow_reader_falls_behind_and_catches_up_from_history(store: MvccStore, watchable: WatchableStore) -> None:
    watcher = watchable.watch(WatchRequest(b"k"))
    put_many(store, 3 * EVENTS_MAX)
    assert len(watcher.buffer) == EVENTS_MAX
    assert [revision for _, _, revision in read(watchable, watcher)] == list(range(6, 6 + 3 * EVENTS_MAX))
    put_many(store, 1)
    assert read(watchable, watcher) == [("PUT", b"k", store.revision)]


def test_a_reader_so_slow_that_history_is_gone_is_cancelled(store: MvccStore, watchable: WatchableStore) -> None:
    watcher = watchable.watch(WatchRequest(b"k"))
    put_many(store, EVENTS_MAX + 10)
    store.compact(store.revision)
    assert len(read(watchable, watcher)) == EVENTS_MAX
    assert watchable.take(watcher) == WatchResponse(store.revision, (), store.revision, True)


@pytest.mark.parametrize("revision", [-1, -2])
def test_a_negative_start_revision_is_reported_as_compacted(watchable: WatchableStore, revision: int) -> None:
    watcher = watchable.watch(WatchRequest(b"a", start_revision=revision))
    assert watchable.take(watcher) == WatchResponse(5, compact_revision=-1, canceled=True)
