"""The Lock and Election services: first come, first served, and released when the holder's lease expires."""

from __future__ import annotations

import asyncio

import pytest

from kubesim.etcd.errors import EtcdError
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
