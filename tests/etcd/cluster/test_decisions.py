"""The decisions of etcd members: elections, votes, stepping down and alarms."""

import asyncio

from kubesim.etcd import PutRequest
from kubesim.etcd.raft import Config, ConfState, Entry, HardState, Message, MessageType, Raft, Snapshot
from tests.decided import decided, deciding
from tests.etcd.cluster.trouble import started


async def test_an_idle_cluster_records_nothing_after_its_election(sim):
    etcd = started(sim)
    await asyncio.sleep(1)
    decided(sim, "Member etcd-2", "raft.started", term=0)
    decided(sim, "Member etcd-2", "raft.pre-vote", term=1, quorum=2)
    decided(sim, "Member etcd-0", "raft.vote.pre-vote-granted", candidate="etcd-2")
    decided(sim, "Member etcd-2", "raft.campaign", term=1)
    decided(sim, "Member etcd-0", "raft.new-term", sender="etcd-2")
    deciding(sim, "Member etcd-0", "raft.vote.granted", candidate="etcd-2", term=1)
    deciding(sim, "Member etcd-2", "raft.elected", term=1, votes=2, quorum=2, voters=3)
    deciding(sim, "Member etcd-1", "raft.follows", leader="etcd-2", term=1)
    count = sim.decisions.count
    await etcd.put(PutRequest(b"a", b"1"))
    await asyncio.sleep(60)
    assert sim.decisions.count == count


async def test_a_leader_without_a_quorum_steps_down_and_waits(sim):
    started(sim)
    await asyncio.sleep(1)
    sim.faults.crash("etcd-0")
    sim.faults.crash("etcd-1")
    await asyncio.sleep(10)
    deciding(sim, "Member etcd-0", "raft.stopped", members=3, quorum=2)
    decided(sim, "Member etcd-2", "raft.lost-quorum", active=1, quorum=2)
    deciding(sim, "Member etcd-2", "raft.no-quorum", votes=1, quorum=2)
    count = sim.decisions.count
    await asyncio.sleep(10)
    assert sim.decisions.count == count
    sim.faults.restart("etcd-0")
    await asyncio.sleep(5)
    assert sim.decisions.latest("Member etcd-2", "raft").rule.id in ("raft.elected", "raft.follows")


async def test_disk_faults_are_explained(sim):
    started(sim)
    await asyncio.sleep(1)
    disk = sim.faults.hosts["etcd-0"].disk
    disk.fill()
    deciding(sim, "Member etcd-0", "etcd.alarm.nospace")
    disk.free()
    deciding(sim, "Member etcd-0", "etcd.alarm.disarmed")
    disk.corrupt()
    sim.faults.crash("etcd-0")
    await asyncio.sleep(1)
    sim.faults.restart("etcd-0")
    await asyncio.sleep(1)
    deciding(sim, "Member etcd-0", "raft.damaged-log")


async def test_each_refusal_and_change_of_role_has_its_rule(sim):
    def member(**config):
        snapshot = Snapshot(conf_state=ConfState(voters=(1, 2, 3)))
        return Raft(Config(1, lambda _: 0, **config), snapshot, [Entry(2, 1)], HardState(term=2))

    def check(raft, message, rule, **values):
        raft.step(message)
        for decision in raft.decisions:
            sim.decisions.record("etcd", "Member 1", decision)
        raft.decisions.clear()
        deciding(sim, "Member 1", rule, **values)

    raft = member()
    check(raft, Message(MessageType.VOTE, 1, 2, 1), "raft.vote.stale-term", term=1, current_term=2)
    check(raft, Message(MessageType.VOTE, 1, 2, 3, 5, 1), "raft.vote.log-behind", log_term=2, candidate_log_term=1)
    raft.step(Message(MessageType.VOTE, 1, 3, 3, 1, 2))
    check(raft, Message(MessageType.VOTE, 1, 2, 3, 1, 2), "raft.vote.already-voted", voted_for="3")
    raft.step(Message(MessageType.HEARTBEAT, 1, 3, 3))
    check(raft, Message(MessageType.PRE_VOTE, 1, 2, 4, 1, 2), "raft.vote.has-leader", leader="3")
    check(raft, Message(MessageType.TIMEOUT_NOW, 1, 3, 3), "raft.transfer", term=4)
    raft.step(Message(MessageType.VOTE_RESP, 1, 2, 4, reject=True))
    check(raft, Message(MessageType.VOTE_RESP, 1, 3, 4, reject=True), "raft.election-lost", refused=2)
    raft = member(pre_vote=False)
    raft.campaign()
    check(raft, Message(MessageType.VOTE_RESP, 1, 2, 3), "raft.timeout", term=3)
    raft.step(Message(MessageType.VOTE_RESP, 1, 3, 3))
    check(raft, Message(MessageType.APP_RESP, 1, 2, 5), "raft.deposed", old_term=3, term=5)
