"""etcd over gRPC returns the same responses as the in-process store."""

from __future__ import annotations

import asyncio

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
    RequestTooLargeError,
    SortOrder,
    SortTarget,
    TxnRequest,
    WatchRequest,
    prefix_end,
)
from kubesim.etcd.cluster import Cluster
from kubesim.etcd.errors import EtcdError
from kubesim.etcd.grpc import convert
from kubesim.etcd.grpc.database import content_of
from kubesim.etcd.grpc.maintenance import Maintenance
from kubesim.etcd.grpc.messages import pb
from kubesim.etcd.grpc.metrics import Metrics
from kubesim.etcd.grpc.served_member import MemberGroup, Peer, ServedMember
from kubesim.etcd.grpc.watch import fragments
from kubesim.sim import Simulation
from tests.etcd.cluster.trouble import started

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


async def test_the_corrupt_alarm_blocks_every_change_but_no_read(serve, sim) -> None:
    async with serve(sim) as client:
        lease = await client.lease_grant(1000)
        member = (await client.call("Status", pb.StatusRequest())).header.member_id
        await client.call("Alarm", pb.AlarmRequest(action="ACTIVATE", memberID=member, alarm="CORRUPT"))
        await client.range(RangeRequest(b"a"))
        await client.txn(TxnRequest(success=(RangeRequest(b"a"),)))
        without_type = await client.call("Alarm", pb.AlarmRequest(action="DEACTIVATE", memberID=member))
        assert not without_type.alarms
        for change in (client.compact(1), client.lease_revoke(lease), client.delete_range(DeleteRangeRequest(b"a"))):
            with pytest.raises(EtcdError, match="corrupt cluster"):
                await change


async def test_the_size_limit_applies_to_deletes_and_nested_transactions(serve, sim, monkeypatch) -> None:
    monkeypatch.setattr("kubesim.etcd.grpc.kv.REQUEST_BYTES_MAX", 100)
    key = b"x" * 101
    async with serve(sim) as client:
        await client.range(RangeRequest(key))
        with pytest.raises(RequestTooLargeError):
            await client.delete_range(DeleteRangeRequest(key))
        with pytest.raises(RequestTooLargeError):
            await client.txn(TxnRequest(success=(TxnRequest(success=(PutRequest(key, b""),)),)))


@pytest.mark.parametrize("unknown", [-1, 7])
def test_an_unknown_enum_value_is_rejected_except_in_a_watch_filter(unknown: int) -> None:
    for field in ("sort_order", "sort_target"):
        with pytest.raises(EtcdError, match="etcdserver: invalid sort option"):
            convert.range_request(pb.RangeRequest(key=b"a", **{field: unknown}))
    for field in ("target", "result"):
        with pytest.raises(EtcdError, match="unknown target or result"):
            convert.compare(pb.Compare(key=b"a", **{field: unknown}))
    assert convert.watch_request(pb.WatchCreateRequest(filters=[unknown, 0])).filters == (EventType.PUT,)


async def test_a_snapshot_contains_a_lease_with_a_negative_id(serve, sim) -> None:
    async with serve(sim) as client:
        await client.lease_grant(1000, -5)
        assert [lease[0] for lease in content_of(await client.snapshot()).leases] == [-5]


async def test_a_snapshot_keeps_the_revision_of_a_compacted_deletion(serve, sim) -> None:
    async with serve(sim) as client:
        await client.put(PutRequest(b"a", b"1"))
        await client.delete_range(DeleteRangeRequest(b"a"))
        assert content_of(await client.snapshot()).revision == 3
        await client.compact(3)
        assert content_of(await client.snapshot()).revision == 3


async def three_members(sim: Simulation) -> tuple[Cluster, list[ServedMember]]:
    """The last member is the leader."""
    cluster = started(sim).cluster
    await asyncio.sleep(1)
    peers = [Peer(name, f"http://{name}:2380") for name in cluster.names]
    group = MemberGroup(lambda number: cluster.replicas.get(cluster.names[number]), peers, cluster)
    return cluster, [ServedMember(group, number) for number in range(3)]


async def test_members_are_listed_in_the_order_of_their_ids(sim) -> None:
    _, members = await three_members(sim)
    assert [each.ID for each in members[0].members()] == sorted(each.member_id for each in members)


async def test_a_wiped_member_is_reported_as_the_leader_and_can_receive_the_leadership(sim) -> None:
    cluster, (wiped, _, other) = await three_members(sim)
    await sim.faults.stop("etcd-0")
    sim.faults.wipe("etcd-0")
    sim.faults.restart("etcd-0")
    await asyncio.sleep(5)
    other.raft.transfer_leader(wiped.raft.id)
    other.member.process_ready()
    assert (await Maintenance(other).status(None)).leader == wiped.member_id
    await Maintenance(wiped).move_leader(pb.MoveLeaderRequest(targetID=other.member_id))
    assert cluster.leader == "etcd-2"
    await Maintenance(other).move_leader(pb.MoveLeaderRequest(targetID=wiped.member_id))
    assert cluster.leader == "etcd-0"


async def test_moving_the_leadership_to_a_stopped_member_times_out(sim) -> None:
    cluster, (stopped, _, leader) = await three_members(sim)
    await sim.faults.stop("etcd-0")
    with pytest.raises(EtcdError, match="leader transfer took too long"):
        await Maintenance(leader).move_leader(pb.MoveLeaderRequest(targetID=stopped.member_id))
    assert cluster.leader == "etcd-2"


async def test_a_stopped_member_cannot_be_defragmented(sim) -> None:
    _, (stopped, running, _) = await three_members(sim)
    await sim.faults.stop("etcd-0")
    await Maintenance(running).defragment(None)
    with pytest.raises(EtcdError, match="server stopped"):
        await Maintenance(stopped).defragment(None)


async def test_the_metrics_count_leader_changes(sim) -> None:
    _, members = await three_members(sim)
    await sim.faults.stop("etcd-2")
    await asyncio.sleep(10)
    assert b"\netcd_server_leader_changes_seen_total 2.0\n" in Metrics(members[0]).page()
