"""Failures in a three-member etcd cluster, with exact timings."""

import asyncio
from pathlib import Path

import pytest

from kubesim.etcd import DeleteRangeRequest, NoSpaceError, PutRequest, RangeRequest, RequestTimedOutError, WatchRequest
from kubesim.etcd.storage import Storage
from kubesim.etcd.wal import Log
from kubesim.sim import Simulation, next_turn
from tests.etcd.cluster.trouble import started

A = RangeRequest(b"a")


@pytest.mark.virtual_deadline(days=None)  # A deadline is a timer.
async def test_a_healthy_cluster_commits_in_zero_virtual_time_and_then_quiesces(sim: Simulation) -> None:
    etcd = started(sim)
    await next_turn()
    assert (await etcd.put(PutRequest(b"a", b"1"))).revision == 2
    assert sim.clock.now() == 0
    assert [replica.store.revision for replica in etcd.cluster.replicas.values()] == [2, 2, 2]
    await asyncio.sleep(1)
    assert etcd.cluster.is_quiesced()
    assert sim.loop._timers == []


async def test_writes_stall_for_an_election_when_the_leader_dies(sim: Simulation) -> None:
    etcd = started(sim)
    await next_turn()
    await etcd.put(PutRequest(b"a", b"1"))
    dead = etcd.cluster.leader
    sim.faults.crash(f"etcd/{dead}")
    if etcd.member is not None:  # The client talks to a follower, which has not noticed yet.
        with pytest.raises(RequestTimedOutError):
            await etcd.put(PutRequest(b"a", b"2"))
        assert sim.clock.now() == 7
    began = sim.clock.now()
    await etcd.put(PutRequest(b"a", b"3"))
    assert sim.clock.now() - began < 2
    assert etcd.cluster.leader not in ("", dead)


async def test_without_quorum_writes_time_out_and_only_serializable_reads_work(sim: Simulation) -> None:
    etcd = started(sim)
    await next_turn()
    await etcd.put(PutRequest(b"a", b"1"))
    for name in ("etcd-1", "etcd-2"):
        sim.faults.crash(f"etcd/{name}")
    with pytest.raises(RequestTimedOutError):
        await etcd.put(PutRequest(b"a", b"2"))
    with pytest.raises(RequestTimedOutError):
        await etcd.range(A)
    assert (await etcd.range(RangeRequest(b"a", serializable=True))).kvs[0].value == b"1"
    sim.faults.restart("etcd/etcd-2")
    await etcd.put(PutRequest(b"a", b"3"))
    assert (await etcd.range(A)).kvs[0].value == b"3"


async def test_a_leader_on_the_minority_side_of_a_partition_steps_down(sim: Simulation) -> None:
    etcd = started(sim)
    await next_turn()
    await etcd.put(PutRequest(b"a", b"1"))
    alone = etcd.cluster.leader
    for other in etcd.cluster.names:
        if other != alone:
            sim.faults.partition(alone, other)
    await asyncio.sleep(5)
    assert etcd.cluster.leader != alone
    assert not etcd.cluster.replicas[alone].is_leader
    sim.faults.repair(alone, "etcd-0" if alone != "etcd-0" else "etcd-1")
    await asyncio.sleep(5)
    assert {replica.raft.leader for replica in etcd.cluster.replicas.values()} != {0}


async def test_a_watch_resumes_on_another_member_without_gaps_or_duplicates(sim: Simulation) -> None:
    etcd = started(sim)
    await next_turn()
    watch = etcd.watch(WatchRequest(b"a"))
    await etcd.put(PutRequest(b"a", b"1"))
    assert [event.kv.value for event in (await watch.next()).events] == [b"1"]
    assert etcd.member is not None
    sim.faults.crash(etcd.member.name)
    await asyncio.sleep(3)
    await etcd.put(PutRequest(b"a", b"2"))
    assert [event.kv.value for event in (await watch.next()).events] == [b"2"]


async def test_a_lease_expires_exactly_once_after_a_leader_change(sim: Simulation) -> None:
    """All members track the TTL, but only the leader proposes the deletion of the keys."""
    etcd = started(sim)
    await next_turn()
    lease = await etcd.lease_grant(10)
    await etcd.put(PutRequest(b"a", b"1", lease=lease))
    sim.faults.crash(f"etcd/{etcd.cluster.leader}")
    await asyncio.sleep(8)
    assert await etcd.lease_keep_alive(lease) == 10
    await asyncio.sleep(9)
    assert (await etcd.range(A)).count == 1
    await asyncio.sleep(3)
    assert (await etcd.range(A)).count == 0
    assert etcd.store.revision == 3


async def test_a_lease_gets_its_full_ttl_again_when_the_quorum_returns(sim: Simulation) -> None:
    etcd = started(sim)
    await next_turn()
    await etcd.put(PutRequest(b"a", b"1", lease=await etcd.lease_grant(10)))
    for other in ("etcd-0", "etcd-1"):
        sim.faults.partition("etcd-2", other)
    sim.faults.partition("etcd-0", "etcd-1")
    await asyncio.sleep(15)
    sim.faults.repair("etcd-0", "etcd-1")
    await asyncio.sleep(9)
    assert etcd.store.range(A).count == 1
    await asyncio.sleep(6)
    assert etcd.store.range(A).count == 0


async def test_a_new_leader_keeps_a_lease_that_was_renewed_while_it_was_partitioned(sim: Simulation) -> None:
    etcd = started(sim)
    await next_turn()
    leader = etcd.cluster.replicas["etcd-2"]
    lease = await etcd.lease_grant(10)
    await etcd.put(PutRequest(b"a", b"1", lease=lease))
    sim.faults.partition("etcd-0", "etcd-2")
    for _ in range(2):
        await asyncio.sleep(6)
        await leader.lease_keep_alive(lease)
    sim.faults.repair("etcd-0", "etcd-2")
    await asyncio.sleep(1)
    leader.raft.transfer_leader(1)
    leader.process_ready()
    await asyncio.sleep(3)
    assert (etcd.cluster.leader, etcd.store.range(A).count) == ("etcd-0", 1)
    await asyncio.sleep(8)
    assert etcd.store.range(A).count == 0


async def test_a_member_that_missed_much_gets_a_snapshot(sim: Simulation, monkeypatch: pytest.MonkeyPatch) -> None:
    etcd = started(sim)
    await next_turn()
    monkeypatch.setattr("kubesim.etcd.replica.ENTRIES_KEPT", 5)
    await etcd.put(PutRequest(b"a", b"0"))
    sim.faults.crash("etcd/etcd-2")
    await asyncio.sleep(3)
    for number in range(20):
        await etcd.put(PutRequest(b"a", b"%d" % number))
    for replica in etcd.cluster.replicas.values():
        replica.snapshot()
    sim.faults.restart("etcd/etcd-2")
    await asyncio.sleep(3)
    late = etcd.cluster.replicas["etcd-2"]
    assert late.store.current_kvs() == etcd.store.current_kvs()
    assert late.store.compacted_revision > 0
    await etcd.put(PutRequest(b"a", b"last"))
    assert late.store.current_kvs()[0].value == b"last"


async def test_a_linearizable_read_waits_for_a_snapshot_that_a_slow_disk_delays(sim: Simulation) -> None:
    etcd = started(sim)
    await next_turn()
    await etcd.put(PutRequest(b"a", b"old"))
    leader, follower = etcd.cluster.replicas["etcd-2"], etcd.cluster.replicas["etcd-0"]
    sim.faults.slow("etcd/etcd-0", "disk/etcd-0", 1)
    sim.faults.partition("etcd-0", "etcd-2")
    await leader.put(PutRequest(b"a", b"new"))
    leader.snapshot(entries_kept=0)
    await next_turn()
    sim.faults.repair("etcd-0", "etcd-2")
    began = sim.clock.now()
    found = await follower.range(A)
    assert (found.kvs[0].value, sim.clock.now() - began) == (b"new", 1)


async def test_a_persistent_cluster_survives_a_restart_and_rejects_writes_on_a_full_disk(
    sim: Simulation, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    etcd = started(sim)
    await next_turn()
    etcd.attach_storage(Storage(tmp_path))
    await etcd.put(PutRequest(b"a", b"1"))
    await etcd.save()
    await etcd.put(PutRequest(b"a", b"2"))

    def full(log: Log, record: bytes) -> None:
        raise NoSpaceError

    with monkeypatch.context() as patched:
        patched.setattr(Log, "append", full)
        with pytest.raises(RequestTimedOutError):
            await etcd.put(PutRequest(b"a", b"3"))
        with pytest.raises(NoSpaceError):
            await etcd.put(PutRequest(b"a", b"4"))
        assert (await etcd.range(RangeRequest(b"a", serializable=True))).kvs[0].value == b"2"
    await asyncio.sleep(2)
    again = started(Simulation(9))
    again.attach_storage(Storage(tmp_path))
    found = await again.range(A)
    assert found.kvs == (await etcd.range(A)).kvs
    assert found.kvs[0].value == b"3", "it had been agreed on, and took effect when there was room"


async def test_a_slow_disk_slows_a_write_only_if_it_is_needed_for_quorum(sim: Simulation) -> None:
    etcd = started(sim)
    await next_turn()
    await etcd.put(PutRequest(b"a", b"1"))
    assert (etcd.cluster.leader, etcd.member) == ("etcd-2", etcd.cluster.replicas["etcd-0"])
    sim.faults.slow("disk/etcd-1", "etcd/etcd-1", 0.5)
    began = sim.clock.now()
    await etcd.put(PutRequest(b"a", b"2"))
    assert sim.clock.now() == began
    sim.faults.slow("disk/etcd-0", "etcd/etcd-0", 0.5)
    await etcd.put(PutRequest(b"a", b"3"))
    assert sim.clock.now() == began + 0.5


async def test_a_member_with_a_damaged_log_stays_down_until_it_gets_a_new_disk(sim: Simulation) -> None:
    """Its votes and entries are lost with its disk, so it joins as a new member."""
    etcd = started(sim)
    await next_turn()
    await etcd.put(PutRequest(b"a", b"1"))
    sim.faults.corrupt("etcd-2")
    sim.faults.crash("etcd-2")
    sim.faults.restart("etcd-2")
    await asyncio.sleep(5)
    assert list(etcd.cluster.replicas) == ["etcd-0", "etcd-1"]
    sim.faults.wipe("etcd-2")
    sim.faults.restart("etcd/etcd-2")
    await asyncio.sleep(5)
    assert etcd.cluster.replicas["etcd-2"].raft.conf_state.voters == (1, 2, 4)
    assert etcd.cluster.replicas["etcd-2"].store.current_kvs() == etcd.store.current_kvs()


async def test_one_full_member_blocks_puts_and_lease_grants_but_not_reads_or_deletes(sim: Simulation) -> None:
    etcd = started(sim)
    await next_turn()
    await etcd.put(PutRequest(b"a", b"1"))
    sim.faults.fill("etcd-1")
    for refused in (etcd.put(PutRequest(b"a", b"2")), etcd.lease_grant(10)):
        with pytest.raises(NoSpaceError):
            await refused
    assert (await etcd.range(A)).kvs[0].value == b"1"
    assert (await etcd.delete_range(DeleteRangeRequest(b"a"))).deleted == 1
    sim.faults.free("etcd-1")
    await etcd.put(PutRequest(b"a", b"2"))


async def test_a_restored_snapshot_begins_with_its_old_revision(sim: Simulation) -> None:
    """A watch from a later revision waits for that revision and misses the writes before it."""
    etcd = started(sim)
    await next_turn()
    await etcd.put(PutRequest(b"a", b"1"))
    snapshot = etcd.cluster.take_snapshot()
    for value in (b"2", b"3", b"4"):
        await etcd.put(PutRequest(b"a", value))
    watch = etcd.watch(WatchRequest(b"a", start_revision=6))
    await etcd.cluster.restore(snapshot)
    found = await etcd.range(A)
    assert (found.revision, found.kvs[0].value) == (2, b"1")
    for value in (b"5", b"6", b"7", b"8"):
        await etcd.put(PutRequest(b"a", value))
    assert [event.kv.value for event in (await watch.next()).events] == [b"8"]


async def test_a_restore_with_a_revision_bump_ends_every_watch(sim: Simulation) -> None:
    """A watch whose revision is compacted makes its client list again."""
    etcd = started(sim)
    await next_turn()
    await etcd.put(PutRequest(b"a", b"1"))
    snapshot = etcd.cluster.take_snapshot()
    await etcd.put(PutRequest(b"a", b"2"))
    watch = etcd.watch(WatchRequest(b"a", start_revision=4))
    await etcd.cluster.restore(snapshot, 1000)
    response = await watch.next()
    assert (response.canceled, response.compact_revision) == (True, 1002)
    found = await etcd.range(A)
    assert (found.revision, found.kvs[0].value, found.kvs[0].mod_revision) == (1002, b"1", 2)


@pytest.mark.parametrize("latency_seconds", [0, 0.3])
async def test_a_restored_cluster_ignores_messages_of_the_old_cluster(sim: Simulation, latency_seconds: float) -> None:
    etcd = started(sim)
    await next_turn()
    snapshot = etcd.cluster.take_snapshot()
    sim.faults.crash("etcd-2")
    await asyncio.sleep(3)
    for value in (b"1", b"2", b"3"):
        await etcd.put(PutRequest(b"a", value))
    sim.faults.slow("etcd-0", "etcd-1", latency_seconds)
    await asyncio.sleep(1)
    await etcd.cluster.restore(snapshot)
    await asyncio.sleep(10)
    assert (await etcd.range(A)).count == 0


@pytest.mark.parametrize("wiped", ["etcd-0", "etcd-1", "etcd-2"])
async def test_watches_continue_when_the_disk_of_a_running_member_is_wiped(sim: Simulation, wiped: str) -> None:
    etcd = started(sim)
    await next_turn()
    reader = sim.loop.create_task(etcd.watch(WatchRequest(b"a")).next())
    sim.faults.wipe(wiped)
    await asyncio.sleep(10)
    await etcd.cluster.replicas[etcd.cluster.leader].put(PutRequest(b"a", b"1"))
    await asyncio.sleep(1)
    assert reader.done()
    sim.faults.crash(wiped)
    sim.faults.restart(wiped)
    await asyncio.sleep(10)
    replica = etcd.cluster.replicas[wiped]
    assert (replica.raft.id, replica.store.revision) == (4, 2)


@pytest.mark.parametrize("partitioned", ["etcd-0", "etcd-1"])
async def test_a_snapshot_has_a_lease_that_a_partitioned_member_lacks(sim: Simulation, partitioned: str) -> None:
    """Granting a lease does not change the revision."""
    etcd = started(sim)
    await next_turn()
    sim.faults.partition(partitioned, "etcd-2")
    await etcd.cluster.replicas["etcd-2"].lease_grant(100)
    assert len(etcd.cluster.state().leases) == 1
    for name in reversed(etcd.cluster.names):
        await sim.faults.stop(name)
    assert len(etcd.cluster.state().leases) == 1


async def test_a_restore_is_persisted_while_all_machines_are_powered_off(sim: Simulation, tmp_path: Path) -> None:
    etcd = started(sim)
    await next_turn()
    etcd.attach_storage(Storage(tmp_path))
    await etcd.put(PutRequest(b"a", b"1"))
    snapshot = etcd.cluster.take_snapshot()
    for name in etcd.cluster.names:
        sim.faults.crash(name)
    await etcd.cluster.restore(snapshot)
    again = started(Simulation(9))
    again.attach_storage(Storage(tmp_path))
    assert (await again.range(A)).count == 1


async def test_all_watches_leave_a_member_that_has_no_leader(sim: Simulation) -> None:
    etcd = started(sim)
    await next_turn()
    readers = [sim.loop.create_task(etcd.watch(WatchRequest(b"a")).next()) for _ in range(4)]
    for peer in ("etcd-1", "etcd-2"):
        sim.faults.partition("etcd-0", peer)
    await asyncio.sleep(6)
    await etcd.put(PutRequest(b"a", b"1"))
    assert [(await reader).revision for reader in readers] == [2] * 4
    assert sim.clock.now() == 6


@pytest.mark.parametrize("fault", ["pause", "crash", "partition"])
async def test_a_watch_leaves_an_unreachable_member_at_the_keep_alive_timeout(sim: Simulation, fault: str) -> None:
    etcd = started(sim)
    await next_turn()
    watch = etcd.watch(WatchRequest(b"a"))
    if fault == "partition":
        sim.faults.partition("etcd-0", "control-plane", one_way=True)
    else:
        getattr(sim.faults, fault)("etcd-0")
    await etcd.cluster.replicas["etcd-2"].put(PutRequest(b"a", b"1"))
    assert (await watch.next()).revision == 2
    assert sim.clock.now() == 40


async def test_a_watch_that_waits_for_a_member_can_be_cancelled(sim: Simulation) -> None:
    etcd = started(sim)
    sim.faults.partition("control-plane", "*")
    watch = etcd.watch(WatchRequest(b"a"))
    sim.loop.call_later(1, watch.cancel)
    assert (await watch.next()).canceled


async def test_only_one_request_waits_for_a_very_slow_link(sim: Simulation) -> None:
    etcd = started(sim)
    await next_turn()
    sim.faults.slow("control-plane", "etcd-0", 3)
    await etcd.range(A)
    await etcd.range(A)
    assert sim.clock.now() == 6


async def test_the_state_stays_readable_if_a_wiped_member_stops_last(sim: Simulation) -> None:
    etcd = started(sim)
    await next_turn()
    await etcd.put(PutRequest(b"a", b"1"))
    for name in etcd.cluster.names:
        await sim.faults.stop(name)
    sim.faults.wipe("etcd-2")
    sim.faults.restart("etcd-2")
    await asyncio.sleep(1)
    assert etcd.cluster.replicas["etcd-2"].store.revision == 1
    await sim.faults.stop("etcd-2")
    assert etcd.store.revision == 2
    assert [kv.value for kv in etcd.cluster.state().kvs] == [b"1"]


async def test_a_restore_replaces_the_state_of_members_that_have_just_crashed(sim: Simulation) -> None:
    etcd = started(sim)
    await next_turn()
    await etcd.put(PutRequest(b"a", b"1"))
    snapshot = etcd.cluster.take_snapshot()
    await etcd.put(PutRequest(b"a", b"2"))
    for name in etcd.cluster.names:
        sim.faults.crash(f"etcd/{name}")
    await etcd.cluster.restore(snapshot)
    assert (await etcd.range(A)).kvs[0].value == b"1"
    assert etcd.store.range(A).kvs[0].value == b"1"


@pytest.mark.parametrize("outage_seconds", [0, 5])
async def test_a_pending_write_fails_as_soon_as_its_member_crashes(sim: Simulation, outage_seconds: int) -> None:
    etcd = started(sim)
    await next_turn()
    for name in ("etcd-1", "etcd-2"):
        sim.faults.crash(name)
    await asyncio.sleep(outage_seconds)
    sim.loop.call_later(1, sim.faults.crash, "etcd/etcd-0")
    with pytest.raises(RequestTimedOutError):
        await etcd.put(PutRequest(b"a", b"1"))
    assert sim.clock.now() == outage_seconds + 1


async def test_a_write_continues_when_a_leadership_transfer_is_aborted(sim: Simulation) -> None:
    etcd = started(sim)
    await next_turn()
    sim.faults.crash("etcd-0")
    leader = etcd.cluster.replicas["etcd-2"]
    leader.raft.transfer_leader(1)
    await leader.put(PutRequest(b"a", b"1"))
    assert sim.clock.now() == 1


async def test_a_lease_that_expires_on_a_full_disk_is_revoked_later(sim: Simulation) -> None:
    etcd = started(sim)
    await next_turn()
    await etcd.put(PutRequest(b"a", b"1", lease=await etcd.lease_grant(2)))
    etcd.cluster.is_full = True
    await asyncio.sleep(5)
    etcd.cluster.is_full = False
    await asyncio.sleep(2)
    assert etcd.store.range(A).count == 0


async def test_a_lease_is_not_reported_as_missing_while_there_is_no_quorum(sim: Simulation) -> None:
    etcd = started(sim)
    await next_turn()
    lease = await etcd.lease_grant(2)
    for name in ("etcd-1", "etcd-2"):
        sim.faults.crash(name)
    await asyncio.sleep(3)
    assert (await etcd.lease_time_to_live(lease)).ttl_seconds == 0


async def test_a_crash_loses_the_events_that_a_partition_has_delayed(sim: Simulation) -> None:
    etcd = started(sim)
    await next_turn()
    reader = sim.loop.create_task(etcd.watch(WatchRequest(b"a")).next())
    sim.faults.partition("control-plane", "etcd-0")
    await etcd.cluster.replicas["etcd-2"].put(PutRequest(b"a", b"1"))
    await asyncio.sleep(2)
    sim.faults.crash("etcd-0")
    assert len((await reader).events) == 1
    assert sim.clock.now() == 40


@pytest.mark.parametrize("target", ["etcd-2", "etcd/etcd-2"])
async def test_a_leader_transfers_leadership_before_a_graceful_stop(sim: Simulation, target: str) -> None:
    etcd = started(sim)
    await asyncio.sleep(1)
    sim.faults.partition("etcd-0", "etcd-2")
    await sim.faults.stop(target)
    await etcd.put(PutRequest(b"a", b"1"))
    assert (etcd.cluster.leader, sim.clock.now()) == ("etcd-1", 1)


async def test_a_member_that_is_wiped_again_while_it_joins_keeps_running(sim: Simulation) -> None:
    etcd = started(sim)
    await asyncio.sleep(1)
    await sim.faults.stop("etcd-0")
    sim.faults.wipe("etcd-0")
    sim.faults.restart("etcd-0")
    await asyncio.sleep(0.5)
    sim.faults.wipe("etcd-0")
    await asyncio.sleep(5)
    assert etcd.cluster.is_quiesced()
