"""etcd over gRPC returns the same responses as the in-process store."""

from __future__ import annotations

import pytest

from kubesim.etcd import (
    Compare,
    CompareResult,
    CompareTarget,
    DeleteRangeRequest,
    EmptyKeyError,
    Event,
    EventType,
    KeyValue,
    LeaseNotFoundError,
    NoSpaceError,
    PutRequest,
    RangeOptions,
    RangeRequest,
    SortOrder,
    SortTarget,
    TxnRequest,
    WatchRequest,
    prefix_end,
)
from kubesim.etcd.errors import EtcdError
from kubesim.etcd.grpc.messages import pb
from kubesim.etcd.grpc.watch import fragments

ALL = (b"\0", b"\0")


async def test_keys_are_written_read_and_deleted(serve, sim) -> None:
    async with serve(sim) as client:
        assert (await client.put(PutRequest(b"a", b"1"))).revision == 2
        assert (await client.put(PutRequest(b"a", b"2", prev_kv=True))).prev_kv == KeyValue(b"a", b"1", 2, 2, 1)
        await client.put(PutRequest(b"b", b"0"))
        newest_first = RangeOptions(SortOrder.DESCEND, SortTarget.MOD)
        found = await client.range(RangeRequest(*ALL, limit=1, options=newest_first))
        assert (found.kvs, found.more, found.count) == ((KeyValue(b"b", b"0", 4, 4, 1),), True, 2)
        assert (await client.range(RangeRequest(b"a", revision=2))).kvs[0].value == b"1"
        assert (await client.delete_range(DeleteRangeRequest(*ALL))).deleted == 2


async def test_a_transaction_nests(serve, sim) -> None:
    is_new = Compare(b"a", CompareTarget.CREATE, CompareResult.EQUAL, 0)
    has_value = Compare(b"a", CompareTarget.VALUE, CompareResult.EQUAL, b"1")
    inner = TxnRequest((has_value,), (), (DeleteRangeRequest(b"b"),))
    async with serve(sim) as client:
        done = await client.txn(TxnRequest((is_new,), (PutRequest(b"a", b"1"), RangeRequest(b"a"), inner)))
        assert done.succeeded
        assert done.responses[1].kvs == (KeyValue(b"a", b"1", 2, 2, 1),)
        assert not done.responses[2].succeeded, "the conditions are read before the first write"
        assert not (await client.txn(TxnRequest((is_new,)))).succeeded


async def test_an_error_has_the_same_message_and_type_as_in_process(serve, sim) -> None:
    async with serve(sim) as client:
        with pytest.raises(EmptyKeyError):
            await client.range(RangeRequest(b""))
        with pytest.raises(LeaseNotFoundError):
            await client.put(PutRequest(b"a", b"", lease=7))
        with pytest.raises(EtcdError, match="etcdserver: member not found"):
            await client.call("MemberPromote", pb.MemberPromoteRequest(ID=7))


async def test_a_watch_receives_past_and_new_events(serve, sim) -> None:
    async with serve(sim) as client:
        await client.put(PutRequest(b"/a", b"1"))
        watch = client.watch(WatchRequest(b"/", prefix_end(b"/"), start_revision=2, prev_kv=True))
        assert (await watch.next()).events == (Event(EventType.PUT, KeyValue(b"/a", b"1", 2, 2, 1)),)
        await client.delete_range(DeleteRangeRequest(b"/a"))
        (deleted,) = (await watch.next()).events
        assert (deleted.type, deleted.kv.mod_revision, deleted.prev_kv.value) == (EventType.DELETE, 3, b"1")
        watch.request_progress()
        assert (await watch.next()).revision == 3
        watch.cancel()
        assert (await watch.next()).canceled


async def test_a_watch_from_before_a_compaction_gets_the_compacted_revision(serve, sim) -> None:
    async with serve(sim) as client:
        for value in (b"1", b"2", b"3"):
            await client.put(PutRequest(b"a", value))
        await client.compact(4)
        response = await client.watch(WatchRequest(b"a", start_revision=2)).next()
        assert (response.canceled, response.compact_revision) == (True, 4)


async def test_a_lease_lives_as_long_as_it_is_kept_alive(serve, sim) -> None:
    async with serve(sim) as client:
        lease = await client.lease_grant(10)
        await client.put(PutRequest(b"a", b"", lease=lease))
        assert await client.lease_keep_alive(lease) == 10
        assert (await client.lease_time_to_live(lease, keys=True)).keys == (b"a",)
        watch = client.watch(WatchRequest(b"a"))
        await watch.created()
        sim.loop.pace(1000.0)
        assert (await watch.next()).events[0].type is EventType.DELETE
        with pytest.raises(LeaseNotFoundError):
            await client.lease_keep_alive(lease)


async def test_an_alarm_blocks_writes_that_need_space_until_it_is_disarmed(serve, sim) -> None:
    async with serve(sim) as client:
        await client.put(PutRequest(b"a", b"1"))
        member = (await client.call("Status", pb.StatusRequest())).header.member_id
        alarm = {"memberID": member, "alarm": "NOSPACE"}
        await client.call("Alarm", pb.AlarmRequest(action="ACTIVATE", **alarm))
        assert "NOSPACE" in (await client.call("Status", pb.StatusRequest())).errors[0]
        with pytest.raises(NoSpaceError):
            await client.put(PutRequest(b"b", b"1"))
        assert (await client.delete_range(DeleteRangeRequest(b"a"))).deleted == 1
        disarmed = await client.call("Alarm", pb.AlarmRequest(action="DEACTIVATE", **alarm))
        assert [each.memberID for each in disarmed.alarms] == [member]
        await client.put(PutRequest(b"b", b"1"))


def test_a_large_watch_response_is_fragmented_between_events() -> None:
    events = [pb.Event(kv=pb.KeyValue(key=b"%d" % number, value=b"x" * 100)) for number in range(5)]
    parts = fragments(pb.WatchResponse(watch_id=3, events=events), bytes_max=250)
    assert [len(part.events) for part in parts] == [2, 2, 1]
    assert [part.fragment for part in parts] == [True, True, False]
    assert [event for part in parts for event in part.events] == events
