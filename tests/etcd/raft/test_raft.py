"""A member as its driver uses it."""

from itertools import product

import pytest
from hypothesis import given
from hypothesis import strategies as st

from kubesim.etcd.raft import (
    ConfChange,
    ConfChangeError,
    ConfChangeSingle,
    ConfChangeTransition,
    ConfChangeType,
    Config,
    ConfState,
    Entry,
    EntryType,
    HardState,
    Message,
    MessageType,
    NotVoterError,
    ProposalDroppedError,
    Raft,
    Role,
    Snapshot,
)
from kubesim.etcd.raft.confchange import next_conf_state
from kubesim.etcd.raft.quorum import VoteResult, committed_index, vote_result
from tests.etcd.raft.cluster import Cluster

ADD, LEARNER, REMOVE = ConfChangeType.ADD_NODE, ConfChangeType.ADD_LEARNER_NODE, ConfChangeType.REMOVE_NODE


def change(*changes: tuple[ConfChangeType, int], transition=ConfChangeTransition.AUTO) -> ConfChange:
    return ConfChange(tuple(ConfChangeSingle(*single) for single in changes), transition)


@pytest.fixture
def cluster() -> Cluster:
    """Three members, of which the first leads."""
    cluster = Cluster()
    cluster.elect(1)
    return cluster


def test_a_cluster_of_one_needs_no_ticks():
    cluster = Cluster(1)
    cluster.settle()
    cluster[1].propose("x")
    cluster.settle()
    cluster.members[1].crash()
    cluster.members[1].start()
    cluster.settle()
    assert (cluster.members[1].applied, cluster.leader, cluster.is_quiesced()) == (["x"], 1, True)


def test_without_a_leader_every_request_is_refused_and_changes_nothing():
    raft = Cluster()[1]
    for request in (
        lambda: raft.propose("x"),
        lambda: raft.propose_conf_change(change((ADD, 4))),
        lambda: raft.read_index("read"),
        lambda: raft.transfer_leader(2),
    ):
        with pytest.raises(ProposalDroppedError, match=r"^member 1 has no leader$"):
            request()
    assert (raft.ready(), raft.log.last_index) == (None, 0)


def test_a_follower_forwards_requests_to_the_leader(cluster):
    cluster[2].propose("x")
    cluster[2].read_index(0)
    cluster[3].propose_conf_change(change((REMOVE, 2)))
    cluster.settle()
    cluster[1].transfer_leader(3)
    cluster.settle()
    assert cluster.members[2].applied == ["x"]
    assert [read.index for read in cluster.members[2].reads] == [1]
    assert (cluster.leader, cluster[3].conf_state.voters) == (3, (1, 3))


def test_a_read_does_not_wait_for_a_member_that_was_removed():
    cluster = Cluster(2)
    cluster.elect(1)
    cluster[1].propose_conf_change(change((REMOVE, 2)))
    cluster.members[1].run()
    cluster[1].read_index(0)
    cluster.members[1].run()
    while cluster[1].conf_state.voters != (1,):
        cluster.deliver()
    cluster.messages.clear()
    assert [read.index for read in cluster.members[1].reads] == [1]
    assert cluster.is_quiesced()


def test_a_healthy_cluster_sends_no_messages_between_proposals(cluster):
    cluster[1].propose("x")
    cluster.members[1].run()
    count = 0
    while cluster.messages:
        assert not cluster.is_quiesced()
        cluster.deliver()
        count += 1
    assert (count, cluster.is_quiesced()) == (8, True)


def test_message_size_and_in_flight_messages_are_limited():
    cluster = Cluster(max_size_per_message=100, max_inflight_messages=3)
    cluster.elect(1)
    for _ in range(20):
        cluster[1].propose(b"x" * 30)
    cluster.members[1].run()
    assert [len(message.entries) for message in cluster.messages if message.to == 2] == [1, 1, 1]
    while cluster.messages:
        for member in (2, 3):
            assert sum(message.to == member and bool(message.entries) for message in cluster.messages) <= 3
        assert all(len(message.entries) <= 2 for message in cluster.messages)
        cluster.deliver()
    assert cluster.is_quiesced()


def test_a_lost_snapshot_is_sent_again(cluster):
    cluster.members[3].crash()
    cluster[1].propose("x")
    cluster.settle()
    cluster.members[1].compact()
    cluster.members[3].start()
    cluster[1].tick()
    cluster.members[1].run()
    while not any(message.type is MessageType.SNAP for message in cluster.messages):
        cluster.deliver()
    cluster.messages.clear()
    cluster.tick(times=12)
    assert cluster.members[3].applied == ["x"]


def test_a_snapshot_that_arrives_during_a_ready_is_applied_only_by_the_next_one():
    entries = [Entry(1, 1, change((ADD, 4)), type=EntryType.CONF_CHANGE)]
    raft = Raft(Config(1, lambda _: 0), Snapshot(conf_state=ConfState((1, 2, 3))), entries, HardState(1, 0, 1))
    assert raft.ready().committed_entries == entries
    snapshot = Snapshot(5, 1, ConfState((1, 2)))
    raft.step(Message(MessageType.SNAP, 1, 2, 1, snapshot=snapshot))
    raft.step(Message(MessageType.APP, 1, 2, 1, 5, 1, 7, (Entry(1, 6), Entry(1, 7))))
    raft.advance()
    assert (raft.log.applied, raft.conf_state.voters) == (1, (1, 2))
    ready = raft.ready()
    assert (ready.snapshot, [entry.index for entry in ready.committed_entries]) == (snapshot, [6, 7])
    raft.advance()
    assert raft.log.applied == 7


def test_a_restart_applies_only_what_a_persistent_state_machine_lacks():
    conf = change((ADD, 2))
    entries = [Entry(1, 1), Entry(1, 2, conf, type=EntryType.CONF_CHANGE), Entry(1, 3, "old"), Entry(1, 4, "new")]
    first = Snapshot(conf_state=ConfState((1,)))
    raft = Raft(Config(1, lambda _: 0), first, entries, HardState(1, 1, 4), applied=3)
    ready = raft.ready()
    assert ready is not None
    assert ([entry.data for entry in ready.committed_entries], raft.conf_state.voters) == (["new"], (1, 2))


def test_ready_and_advance_must_alternate(cluster):
    with pytest.raises(AssertionError, match="no Ready"):
        cluster[1].advance()
    cluster[1].propose("x")
    cluster[1].ready()
    cluster[1].propose("y")
    with pytest.raises(AssertionError, match=r"call advance\(\)"):
        cluster[1].ready()


def test_only_a_voter_can_lead(cluster):
    with pytest.raises(NotVoterError, match=r"^member 9 cannot lead: the voters are 1, 2, 3$"):
        cluster[1].transfer_leader(9)


@pytest.mark.parametrize(
    "config", [{"id": 0}, {"id": 1, "heartbeat_tick": 10}, {"id": 1, "max_inflight_messages": 0}], ids=str
)
def test_an_invalid_config_is_rejected(config):
    with pytest.raises(ValueError):
        Config(randrange=lambda _: 0, **config)


@pytest.mark.parametrize(
    ("conf", "wanted", "message"),
    [
        (ConfState((1,)), change((REMOVE, 1)), "the last voter cannot be removed"),
        (ConfState((1,)), change(), "no joint configuration"),
        (ConfState((1,)), change((ADD, 0)), "must be positive, not 0"),
        (ConfState((1, 2), (1, 3)), change((ADD, 4)), "the configuration is already joint"),
    ],
)
def test_an_impossible_change_of_members_is_refused_with_its_reason(conf, wanted, message):
    with pytest.raises(ConfChangeError, match=message):
        next_conf_state(conf, wanted)


def test_a_second_change_of_members_waits_for_the_first(cluster):
    """Quorums are guaranteed to overlap only between consecutive configurations."""
    cluster[1].propose_conf_change(change((ADD, 4)))
    with pytest.raises(ConfChangeError, match="an earlier change may still be pending, up to entry 2"):
        cluster[1].propose_conf_change(change((ADD, 5)))


def test_a_voter_that_becomes_a_learner_votes_until_the_joint_configuration_ends():
    joint = next_conf_state(ConfState((1, 2, 3)), change((LEARNER, 3), (ADD, 4)))
    assert joint == ConfState((1, 2, 4), (1, 2, 3), (), (3,), auto_leave=True)
    assert next_conf_state(joint, change()) == ConfState((1, 2, 4), learners=(3,))


def test_an_explicit_joint_configuration_lasts_until_it_is_ended():
    cluster = Cluster(4, (1, 2, 3))
    cluster.elect(1)
    wanted = change((ADD, 4), (REMOVE, 3), transition=ConfChangeTransition.JOINT_EXPLICIT)
    cluster[1].propose_conf_change(wanted)
    cluster.settle()
    assert cluster[4].conf_state == ConfState((1, 2, 4), (1, 2, 3))
    cluster[1].propose_conf_change(change())
    cluster.settle()
    assert cluster[4].conf_state == ConfState((1, 2, 4))


def test_a_leader_that_is_removed_transfers_leadership():
    cluster = Cluster()
    cluster.elect(1)
    cluster[1].propose_conf_change(change((REMOVE, 1)))
    cluster.settle()
    assert (cluster.leader, cluster[2].role, cluster[2].conf_state.voters) == (2, Role.LEADER, (2, 3))


@given(st.lists(st.integers(0, 9), min_size=1, max_size=7))
def test_the_committed_index_is_the_highest_one_that_a_majority_has_reached(indexes):
    reached = [index for index in range(10) if 2 * sum(other >= index for other in indexes) > len(indexes)]
    assert committed_index(indexes) == max(reached)


def test_an_election_is_decided_when_the_missing_votes_cannot_change_it():
    for votes in product((True, False, None), repeat=3):
        cast = {voter: vote for voter, vote in enumerate(votes) if vote is not None}
        expected = VoteResult.WON if votes.count(True) > 1 else VoteResult.LOST if votes.count(False) > 1 else None
        assert vote_result((0, 1, 2), cast) is (expected or VoteResult.PENDING)


def test_a_pre_candidate_ignores_a_delayed_leadership_transfer(cluster: Cluster):
    raft = cluster[2]
    term = raft.term
    raft.campaign()
    raft.step(Message(MessageType.TIMEOUT_NOW, 2, 1, term))
    assert (raft.role, raft.term) == (Role.PRE_CANDIDATE, term)


def test_a_transfer_to_the_leader_itself_does_not_delay_its_quorum_check(cluster):
    for _ in range(2 * cluster[1].config.election_tick):
        cluster[1].transfer_leader(1)
        cluster[1].tick()
    assert cluster[1].role is Role.FOLLOWER
