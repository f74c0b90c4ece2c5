"""etcd over gRPC returns the same responses as the in-process store."""

import asyncio
from collections.abc import AsyncIterator
from typing import Any
from unittest.mock import Mock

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
from kubesim.etcd.auth import READ, AuthState, Permission, User
from kubesim.etcd.cluster import Cluster, wait_forever
from kubesim.etcd.errors import EtcdError
from kubesim.etcd.grpc import convert
from kubesim.etcd.grpc.auth import Auth
from kubesim.etcd.grpc.auth_changes import grant_permission
from kubesim.etcd.grpc.database import content_of
from kubesim.etcd.grpc.grpc_protocol import CALLER, Caller, caller_of
from kubesim.etcd.grpc.maintenance import Maintenance
from kubesim.etcd.grpc.messages import pb
from kubesim.etcd.grpc.metrics import Metrics
from kubesim.etcd.grpc.served_member import MemberGroup, Peer, ServedMember
from kubesim.etcd.grpc.server import EtcdServer
from kubesim.etcd.grpc.watch import Watch, fragments
from kubesim.sim import Simulation, Tasks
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


# -- watch streams --------------------------------------------------------------------------------------


def create(**fields: Any) -> Any:
    return pb.WatchRequest(create_request=pb.WatchCreateRequest(key=b"a", **fields))


async def open_stream(served: ServedMember, *requests: Any, half_close: bool = False) -> list[Any]:
    """Returns a list that receives the responses of a watch stream, and the error message that ends it."""
    received = []

    async def read() -> AsyncIterator[Any]:
        for request in requests:
            yield request
        if not half_close:
            await wait_forever()

    async def send(response: Any) -> None:
        received.append(response)

    async def call() -> None:
        try:
            await Watch(served).watch(read(), send)
        except EtcdError as error:
            received.append(error.message)

    Tasks("client").spawn(call(), "watch")
    await asyncio.sleep(1)
    return received


def values_of(responses: list[Any]) -> list[bytes]:
    return [event.kv.value for response in responses for event in response.events]


@pytest.mark.parametrize("half_close", [False, True])
async def test_a_watch_continues_after_the_last_request(served, half_close: bool) -> None:
    received = await open_stream(served, create(), half_close=half_close)
    await served.member.put(PutRequest(b"a", b"1"))
    await asyncio.sleep(1)
    assert values_of(received) == [b"1"]


async def test_a_progress_notification_follows_the_events_that_it_covers(served) -> None:
    await served.member.put(PutRequest(b"a", b"1"))
    received = await open_stream(served, create(start_revision=2), pb.WatchRequest(progress_request={}))
    assert [(each.watch_id, len(each.events), each.header.revision) for each in received[1:]] == [(0, 1, 2), (-1, 0, 2)]


async def test_a_watch_id_can_be_reused_immediately(served) -> None:
    cancel = pb.WatchRequest(cancel_request={"watch_id": 7})
    received = await open_stream(served, create(watch_id=7), cancel, create(watch_id=7))
    assert [each.canceled for each in received] == [False, True, False]


async def test_a_rejected_watch_reports_the_reason(served) -> None:
    served.member.machine.auth = WITH_ROOT
    for caller, request, reason in (
        (Caller(common_name="u"), create(), "rpc error: code = PermissionDenied desc = etcdserver: permission denied"),
        (Caller("old"), create(), "rpc error: code = Unauthenticated desc = etcdserver: invalid auth token"),
        (Caller(), create(), "rpc error: code = InvalidArgument desc = etcdserver: user name is empty"),
        (Caller(), create(start_revision=-1), "etcdserver: mvcc: required revision has been compacted"),
    ):
        CALLER.set(caller)
        assert (await open_stream(served, request))[0].cancel_reason == reason


async def test_a_crash_ends_a_watch_stream_with_an_error_that_clients_retry(sim) -> None:
    _, members = await three_members(sim)
    received = await open_stream(members[0], create())
    sim.faults.crash("etcd-0")
    await asyncio.sleep(1)
    assert received[1:] == ["etcdserver: server stopped"]


async def test_a_watch_survives_the_loss_of_the_leader(sim) -> None:
    _, members = await three_members(sim)
    received = await open_stream(members[0], create())
    await members[2].member.put(PutRequest(b"a", b"1"))
    sim.faults.partition("etcd-0", "etcd-2")
    await members[2].member.put(PutRequest(b"a", b"2"))
    await asyncio.sleep(6)
    sim.faults.repair("etcd-0", "etcd-2")
    await asyncio.sleep(1)
    assert values_of(received) == [b"1", b"2"]


async def test_calls_that_require_a_leader_fail_without_one(sim) -> None:
    _, members = await three_members(sim)
    CALLER.set(caller_with(hasleader="true"))
    received = await open_stream(members[0], create())
    sim.faults.partition("etcd-0", "etcd-2")
    await asyncio.sleep(6)
    assert received[1:] == ["etcdserver: no leader"]
    with pytest.raises(EtcdError, match="etcdserver: no leader"):
        await EtcdServer(members[0])._functions["/etcdserverpb.KV/Range"](pb.RangeRequest(key=b"a"))


# -- authentication -------------------------------------------------------------------------------------

WITH_ROOT = AuthState(serial=1, enabled=True, users={"root": User(roles=("root",))}, roles={"root": ()})


def caller_with(**metadata: str) -> Caller:
    return caller_of(Mock(metadata=metadata, peer=Mock(cert=dict)))


def as_root(served: ServedMember) -> Auth:
    served.member.machine.auth = WITH_ROOT
    CALLER.set(Caller(common_name="root"))
    return Auth(served)


@pytest.fixture
def fast_hashes(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("hashlib.scrypt", lambda password, **_: password)


async def test_the_root_role_lists_a_permission_for_all_keys(served) -> None:
    found = await as_root(served).role_get(pb.AuthRoleGetRequest(role="root"))
    assert list(found.perm) == [pb.Permission(permType="READWRITE", range_end=b"\0")]


def test_a_permission_needs_a_valid_range() -> None:
    for range_end in (b"", b"\0", b"c"):
        grant_permission(WITH_ROOT, "root", Permission(READ, b"b", range_end))
    for key, range_end in ((b"", b""), (b"b", b"a"), (b"b", b"b")):
        with pytest.raises(EtcdError, match="invalid auth management"):
            grant_permission(WITH_ROOT, "root", Permission(READ, key, range_end))


async def test_a_certificate_of_an_unknown_user_is_reported_as_such(served) -> None:
    auth = as_root(served)
    CALLER.set(Caller(common_name="u"))
    with pytest.raises(EtcdError, match="user name not found"):
        await auth.user_list(None)


async def test_a_token_can_be_sent_as_an_authorization_header(served, fast_hashes) -> None:
    await as_root(served).user_add(pb.AuthUserAddRequest(name="u", password="p"))
    token = served.access.authenticate("u", "p")
    for metadata in ({"token": token}, {"authorization": token}, {"authorization": f"Bearer {token}"}):
        CALLER.set(caller_with(**metadata))
        assert served.access.user() == "u"


async def test_disabling_authentication_revokes_all_tokens(served, fast_hashes) -> None:
    auth = as_root(served)
    await auth.user_add(pb.AuthUserAddRequest(name="u", password="p"))
    token = served.access.authenticate("u", "p")
    await auth.auth_disable(None)
    await auth.auth_enable(None)
    CALLER.set(Caller(token))
    with pytest.raises(EtcdError, match="invalid auth token"):
        served.access.user()


async def test_a_password_change_never_allows_an_empty_password(served, fast_hashes) -> None:
    auth = as_root(served)
    await auth.user_add(pb.AuthUserAddRequest(name="u", password="p"))
    await auth.user_change_password(pb.AuthUserChangePasswordRequest(name="u"))
    with pytest.raises(EtcdError, match="authentication failed"):
        served.access.authenticate("u", "")
    with pytest.raises(EtcdError, match="hashedPassword"):
        await auth.user_change_password(pb.AuthUserChangePasswordRequest(name="u", hashedPassword="eA=="))


@pytest.mark.parametrize("partitioned", ["etcd-0", "etcd-1"])
async def test_authentication_is_enforced_while_another_member_is_partitioned(sim, partitioned: str) -> None:
    _, (_, _, leader) = await three_members(sim)
    sim.faults.partition(partitioned, "etcd-2")
    await leader.member.change_auth(WITH_ROOT)
    with pytest.raises(EtcdError, match="user name is empty"):
        leader.access.check_read(b"a", b"")
