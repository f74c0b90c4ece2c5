"""Leader changes in the trace, and client failover when several requests fail together."""

import asyncio

import pytest

from kubesim.etcd import PutRequest, RequestTimedOutError
from kubesim.sim import Simulation, next_turn
from tests.etcd.cluster.trouble import started


async def test_the_trace_records_elections_and_the_loss_of_quorum(sim: Simulation) -> None:
    etcd = started(sim)
    await asyncio.sleep(1)
    sim.faults.crash("etcd-2")
    await asyncio.sleep(4)
    follower = next(name for name in ("etcd-0", "etcd-1") if name != etcd.cluster.leader)
    sim.faults.crash(follower)
    await asyncio.sleep(4)
    told = [record.fields for record in sim.trace.records if record.event == "etcd_leader"]
    survivor = next(iter(etcd.cluster.replicas))
    assert [(each["name"], each["elected"], each["following"], each["running"]) for each in told] == [
        ("etcd-2", True, 3, 3),
        ("", False, 0, 2),
        (survivor, True, 2, 2),
        ("", False, 0, 1),
    ]


async def test_a_returning_member_does_not_disrupt_the_leader(sim: Simulation) -> None:
    """This is the effect of --pre-vote."""
    started(sim)
    await asyncio.sleep(1)
    sim.faults.crash("etcd-1")
    await asyncio.sleep(1)
    sim.faults.restart("etcd-1")
    await asyncio.sleep(5)
    told = [record.fields for record in sim.trace.records if record.event == "etcd_leader"]
    assert [(each["name"], each["term"], each["following"]) for each in told] == [
        ("etcd-2", 1, 3),
        ("etcd-2", 1, 2),
        ("etcd-2", 1, 3),
    ]


async def test_a_write_lost_with_its_leader_times_out_with_the_leader_failure_message(sim: Simulation) -> None:
    etcd = started(sim)
    await asyncio.sleep(1)
    sim.faults.crash("etcd-2")
    with pytest.raises(RequestTimedOutError, match=r"timed out, possibly due to previous leader failure$"):
        await etcd.put(PutRequest(b"a", b"1"))
    sim.faults.crash(etcd.cluster.leader)
    with pytest.raises(RequestTimedOutError, match=r"timed out$"):
        await etcd.put(PutRequest(b"a", b"2"))


async def test_requests_that_fail_together_cause_only_one_failover(sim: Simulation) -> None:
    """If each request advanced by one member, the client could return to the partitioned member."""
    etcd = started(sim)
    await next_turn()
    for other in ("etcd-0", "etcd-1"):
        sim.faults.partition("etcd-2", other)

    async def put(key: bytes) -> None:
        with pytest.raises(RequestTimedOutError):  # On its way to the old leader.
            await etcd.put(PutRequest(key, b""))

    await asyncio.gather(put(b"a"), put(b"b"))
    assert etcd.member is not None
    assert etcd.member.name == "etcd/etcd-1"
