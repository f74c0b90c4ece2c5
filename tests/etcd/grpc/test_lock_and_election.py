"""The Lock and Election services: first come, first served, and released when the holder's lease expires."""

import asyncio

import pytest

from kubesim.etcd.auth import READWRITE, WRITE, AuthState, Permission, User
from kubesim.etcd.errors import EtcdError
from kubesim.etcd.grpc.alarms import NO_SPACE
from kubesim.etcd.grpc.concurrency import Election, Lock
from kubesim.etcd.grpc.grpc_protocol import CALLER, Caller
from kubesim.etcd.grpc.messages import pb


async def test_a_lock_has_one_holder_and_goes_to_the_next_in_line(serve, sim) -> None:
    async with serve(sim) as client:
        leases = [await client.lease_grant(1000) for _ in range(3)]
        first = await client.call("Lock", pb.LockRequest(name=b"m", lease=leases[0]))
        assert first.key == b"m/%x" % leases[0]
        waiting = []
        for lease in leases[1:]:
            waiting.append(asyncio.create_task(client.call("Lock", pb.LockRequest(name=b"m", lease=lease))))
            await client.call("Range", pb.RangeRequest(key=b"m"))  # It has joined when the next call is answered.
        await client.call("Unlock", pb.UnlockRequest(key=first.key))
        second = await waiting[0]
        assert not waiting[1].done()
        await client.lease_revoke(leases[1])
        assert (await waiting[1]).key != second.key


async def test_a_leader_proclaims_and_resigns(serve, sim) -> None:
    async with serve(sim) as client:
        lease = await client.lease_grant(1000)
        with pytest.raises(EtcdError, match="election: no leader"):
            await client.call("Leader", pb.LeaderRequest(name=b"e"))
        won = await client.call("Campaign", pb.CampaignRequest(name=b"e", lease=lease, value=b"1"))
        await client.call("Proclaim", pb.ProclaimRequest(leader=won.leader, value=b"2"))
        assert (await client.call("Leader", pb.LeaderRequest(name=b"e"))).kv.value == b"2"
        await client.call("Resign", pb.ResignRequest(leader=won.leader))
        with pytest.raises(EtcdError, match="election: not leader"):
            await client.call("Proclaim", pb.ProclaimRequest(leader=won.leader, value=b"3"))


async def test_a_waiter_whose_lease_has_expired_does_not_get_the_lock(served) -> None:
    service = Lock(served)
    await service.lock(pb.LockRequest(name=b"m"))
    with pytest.raises(EtcdError, match="mutex: session is expired"):
        await service.lock(pb.LockRequest(name=b"m", lease=await served.member.lease_grant(10)))


async def test_alarms_block_locks_and_elections(served) -> None:
    election = Election(served)
    leader = (await election.campaign(pb.CampaignRequest(name=b"e"))).leader
    served.alarms.set((0, NO_SPACE), is_on=True)
    for method, request in (
        (Lock(served).lock, pb.LockRequest(name=b"m")),
        (election.campaign, pb.CampaignRequest(name=b"f")),
        (election.proclaim, pb.ProclaimRequest(leader=leader)),
    ):
        with pytest.raises(EtcdError, match="database space exceeded"):
            await method(request)
    await election.resign(pb.ResignRequest(leader=leader))


async def test_a_lock_requires_read_permission_on_its_prefix(served) -> None:
    roles = {"r": (Permission(WRITE, b"a/", b"a0"), Permission(READWRITE, b"b/", b"b0"))}
    served.member.machine.auth = AuthState(enabled=True, users={"u": User(roles=("r",))}, roles=roles)
    CALLER.set(Caller(common_name="u"))
    await Lock(served).lock(pb.LockRequest(name=b"b"))
    with pytest.raises(EtcdError, match="permission denied"):
        await Lock(served).lock(pb.LockRequest(name=b"a"))


async def test_more_than_a_hundred_calls_can_wait_on_one_connection(serve, sim) -> None:
    """Otherwise the waiters of a lock would block the call that releases it."""
    async with serve(sim) as client:
        await client.lease_grant(1000)
        assert client._channel._protocol.connection._connection.remote_settings.max_concurrent_streams > 10**6


async def test_a_leader_that_proclaims_without_its_lease_still_expires(served) -> None:
    election = Election(served)
    leader = (await election.campaign(pb.CampaignRequest(name=b"e"))).leader
    leader.lease = 0
    await election.proclaim(pb.ProclaimRequest(leader=leader))
    await asyncio.sleep(61)
    with pytest.raises(EtcdError, match="election: no leader"):
        await election.leader(pb.LeaderRequest(name=b"e"))


async def test_a_waiter_whose_read_fails_leaves_the_queue(served, monkeypatch) -> None:
    async def fail(*_: object) -> None:
        raise EtcdError

    with monkeypatch.context() as patch:
        patch.setattr(type(served.member), "range", fail)
        with pytest.raises(EtcdError):
            await Lock(served).lock(pb.LockRequest(name=b"m"))
    async with asyncio.timeout(1):
        await Lock(served).lock(pb.LockRequest(name=b"m"))
