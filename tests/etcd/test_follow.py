"""A store that follows another one, revision by revision."""

from contextlib import suppress
from typing import Any

from hypothesis import given
from hypothesis import strategies as st

from kubesim.etcd import DeleteRangeRequest, EtcdError, Event, MvccStore, PutRequest, RangeRequest, TxnRequest

KEYS = st.sampled_from([b"a", b"b", b"c"])
CHANGES = st.one_of(
    st.builds(PutRequest, KEYS, st.binary(max_size=2)),
    st.builds(DeleteRangeRequest, KEYS, st.sampled_from([b"", b"z"])),
)
REQUESTS = st.lists(st.builds(TxnRequest, st.just(()), st.lists(CHANGES, max_size=3).map(tuple)), max_size=20)


@given(requests=REQUESTS)
def test_a_store_that_follows_another_has_the_same_history(requests: list[Any]) -> None:
    leader, follower = MvccStore(), MvccStore()
    told: list[list[Event]] = []
    leader.observe(lambda _, events: told.append(events))
    for request in requests:
        with suppress(EtcdError):  # It would write a key twice.
            leader.txn(request)
    for events in told:
        follower.apply_events(events)
    assert follower.revision == leader.revision
    for revision in range(1, leader.revision + 1):
        everything = RangeRequest(b"\0", b"\0", revision=revision)
        assert follower.range(everything) == leader.range(everything)
    assert list(follower.history(b"\0", b"\0", 2)) == list(leader.history(b"\0", b"\0", 2))
