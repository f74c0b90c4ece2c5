"""What the Raft paper says, sentence by sentence. The number in a test's name is the section; `t` is the thesis."""

from random import Random

import pytest

from kubesim.etcd.raft import (
    Config,
    ConfState,
    Entry,
    HardState,
    Message,
    MessageType,
    ProposalDroppedError,
    Raft,
    Role,
    Snapshot,
)
from tests.etcd.raft.cluster import Cluster

THREE = Snapshot(conf_state=ConfState((1, 2, 3)))


def make(*terms: int, term: int = 0, **config: int | bool) -> Raft:
    """Member 1 of three, with a log of entries of these terms."""
    entries = [Entry(entry_term, index) for index, entry_term in enumerate(terms, 1)]
    return Raft(Config(1, lambda _: 0, **config), THREE, entries, HardState(term or max(terms, default=0)))  # type: ignore[arg-type]


def answers(raft: Raft) -> list[Message]:
    """What the member says to others, after it has persisted what it has to."""
    found: list[Message] = []
    while (ready := raft.ready()) is not None:
        found += [*ready.messages, *ready.messages_after_append]
        raft.advance()
    return found


def led(size: int = 3, **config: int | bool) -> Cluster:
    """A cluster that member 1 leads."""
    cluster = Cluster(size, **config)
    cluster.elect(1)
    return cluster


def test_5_1_a_member_with_a_smaller_term_takes_the_larger_one():
    raft = make(term=2)
    raft.step(Message(MessageType.HEARTBEAT, 1, 2, 5, context=0))
    assert (raft.term, raft.leader) == (5, 2)


def test_5_1_a_leader_that_sees_a_later_term_becomes_a_follower():
    cluster = led()
    cluster[1].step(Message(MessageType.APP_RESP, 1, 2, 7))
    assert (cluster[1].role, cluster[1].term) == (Role.FOLLOWER, 7)


@pytest.mark.parametrize("kind", [MessageType.APP, MessageType.HEARTBEAT, MessageType.VOTE, MessageType.PRE_VOTE])
def test_5_1_a_request_with_a_stale_term_is_refused(kind):
    raft = make(term=4)
    raft.step(Message(kind, 1, 2, 3, entries=(Entry(3, 1),) if kind is MessageType.APP else ()))
    assert [answer.term for answer in answers(raft)] == [4]
    assert raft.log.last_index == 0


def test_5_2_members_begin_as_followers():
    assert make(1, 1, term=3).role is Role.FOLLOWER


def test_5_2_a_leader_sends_heartbeats_to_all_followers():
    cluster = led()
    cluster[1].tick()
    heartbeats = [message.to for message in answers(cluster[1]) if message.type is MessageType.HEARTBEAT]
    assert heartbeats == [2, 3]


def test_5_2_a_follower_that_receives_no_heartbeat_begins_an_election():
    raft = make(term=1, pre_vote=False)
    for _ in range(raft.config.election_tick):
        raft.tick()
    assert (raft.role, raft.term, raft.vote) == (Role.CANDIDATE, 2, 1)
    assert [(message.type, message.to) for message in answers(raft)] == [(MessageType.VOTE, 2), (MessageType.VOTE, 3)]


def test_5_2_a_member_votes_for_one_candidate_in_a_term_first_come_first_served():
    raft = make()
    for candidate in (2, 3, 2):
        raft.step(Message(MessageType.VOTE, 1, candidate, 1))
    assert [(answer.to, answer.reject) for answer in answers(raft)] == [(2, False), (3, True), (2, False)]


@pytest.mark.parametrize(("size", "needed"), [(1, 0), (2, 1), (3, 1), (4, 2), (5, 2)])
def test_5_2_a_candidate_wins_with_the_votes_of_a_majority(size, needed):
    voters = Snapshot(conf_state=ConfState(tuple(range(1, size + 1))))
    raft = Raft(Config(1, lambda _: 0, pre_vote=False), voters)
    raft.campaign()
    answers(raft)
    for granted in range(needed):
        assert raft.role is Role.CANDIDATE
        raft.step(Message(MessageType.VOTE_RESP, 1, granted + 2, 1))
    assert raft.role is Role.LEADER


def test_5_2_a_candidate_returns_to_follower_when_another_leads_its_term():
    raft = make(pre_vote=False)
    raft.campaign()
    raft.step(Message(MessageType.HEARTBEAT, 1, 3, 1, context=0))
    assert (raft.role, raft.leader) == (Role.FOLLOWER, 3)


def test_5_2_election_timeouts_are_drawn_from_a_fixed_interval():
    raft = Raft(Config(1, Random(1).randrange, election_tick=10), THREE)
    drawn = set()
    for _ in range(500):
        raft.reset_randomized_election_timeout()
        drawn.add(raft.election_timeout)
    assert drawn == set(range(10, 20))


def test_5_3_an_entry_is_committed_once_a_majority_has_it_with_all_before_it():
    cluster = led(5)
    for data in "abc":
        cluster[1].propose(data)
    answers(cluster[1])
    cluster[1].step(Message(MessageType.APP_RESP, 1, 2, 1, 4))
    assert cluster[1].log.committed == 1
    cluster[1].step(Message(MessageType.APP_RESP, 1, 3, 1, 4))
    assert cluster[1].log.committed == 4


def test_5_3_followers_learn_the_commit_index_from_the_leader():
    cluster = led()
    cluster[1].propose("x")
    cluster.settle()
    assert [member.applied for member in cluster.members.values()] == [["x"]] * 3


def test_5_3_a_follower_refuses_entries_if_it_lacks_the_one_before_them():
    raft = make(1, 1, term=2)
    raft.step(Message(MessageType.APP, 1, 2, 2, 2, 2, entries=(Entry(2, 3),)))
    raft.step(Message(MessageType.APP, 1, 2, 2, 5, 2, entries=(Entry(2, 6),)))
    assert [(answer.index, answer.reject) for answer in answers(raft)] == [(2, True), (5, True)]
    assert raft.log.last_index == 2


# Figure 7: possible logs when the leader below comes to power, by the terms of their entries.
LEADER = (1, 1, 1, 4, 4, 5, 5, 6, 6, 6)
FIGURE_7 = {
    "a": LEADER[:9],
    "b": LEADER[:4],
    "c": (*LEADER, 6),
    "d": (*LEADER, 7, 7),
    "e": (1, 1, 1, 4, 4, 4, 4),
    "f": (1, 1, 1, 2, 2, 2, 3, 3, 3, 3, 3),
}


@pytest.mark.parametrize("terms", FIGURE_7.values(), ids=FIGURE_7)
def test_5_3_a_leader_forces_followers_to_duplicate_its_log(terms):
    cluster = Cluster(3, check_quorum=False, pre_vote=False)
    for member, log in ((1, LEADER), (2, terms), (3, LEADER[:1])):
        cluster.members[member].disk.entries = [Entry(term, index) for index, term in enumerate(log, 1)]
        cluster.members[member].disk.hard_state = HardState(7, member)
        cluster.members[member].start()
    cluster[1].campaign()
    cluster.members[1].run()
    cluster[1].step(Message(MessageType.VOTE_RESP, 1, 3, 8))
    rounds = 0
    while cluster.messages:
        rounds += cluster.messages[0].type is MessageType.APP_RESP and cluster.messages[0].reject
        cluster.deliver()
    assert [entry.term for entry in cluster[2].log.entries] == [*LEADER, 8]
    assert rounds <= 2 + len(set(LEADER))


@pytest.mark.parametrize(
    ("last", "granted"),
    [((3, 1), True), ((2, 3), True), ((2, 4), True), ((2, 2), False), ((1, 9), False)],
    ids=["later-term", "same-log", "longer-log", "shorter-log", "earlier-term"],
)
def test_5_4_1_a_voter_refuses_a_candidate_whose_log_is_less_up_to_date(last, granted):
    raft = make(1, 2, 2)
    raft.step(Message(MessageType.VOTE, 1, 2, 5, last[1], last[0]))
    assert [not answer.reject for answer in answers(raft)] == [granted]


def test_5_4_2_only_entries_of_the_leaders_own_term_are_committed_by_counting():
    """An entry of an old term on a majority can still be replaced (figure 8) until a newer one is committed."""
    raft = make(1, 2, pre_vote=False)
    raft.campaign()
    answers(raft)
    raft.step(Message(MessageType.VOTE_RESP, 1, 2, 3))
    answers(raft)
    raft.step(Message(MessageType.APP_RESP, 1, 2, 3, 2))
    assert raft.log.committed == 0
    raft.step(Message(MessageType.APP_RESP, 1, 2, 3, 3))
    assert raft.log.committed == 3


def test_5_5_a_follower_ignores_entries_that_it_has_already():
    raft = make(1, 1, 1)
    raft.step(Message(MessageType.APP, 1, 2, 1, 0, 0, entries=(Entry(1, 1),)))
    assert raft.log.last_index == 3


def test_6_a_member_with_an_active_leader_ignores_requests_for_votes():
    """This keeps a removed member from deposing the leader."""
    cluster = led()
    cluster[2].step(Message(MessageType.VOTE, 2, 4, 9, 9, 9))
    assert (cluster[2].term, cluster[2].leader, answers(cluster[2])) == (1, 1, [])


def test_6_in_a_joint_configuration_both_majorities_decide():
    joint = ConfState((1, 4, 5), voters_outgoing=(1, 2, 3))
    raft = Raft(Config(1, lambda _: 0, pre_vote=False), Snapshot(conf_state=joint))
    raft.campaign()
    answers(raft)
    raft.step(Message(MessageType.VOTE_RESP, 1, 4, 1))
    raft.step(Message(MessageType.VOTE_RESP, 1, 5, 1))
    assert raft.role is Role.CANDIDATE
    raft.step(Message(MessageType.VOTE_RESP, 1, 2, 1))
    assert raft.role is Role.LEADER


def test_7_a_follower_keeps_the_entries_after_a_snapshot_that_it_already_has():
    raft = make(1, 1, 1)
    raft.step(Message(MessageType.SNAP, 1, 2, 1, snapshot=Snapshot(2, 1, THREE.conf_state)))
    ready = raft.ready()
    assert ready is not None
    assert (ready.snapshot, raft.log.committed, raft.log.last_index) == (None, 2, 3)


def test_8_a_leader_begins_its_term_with_an_empty_entry():
    """Committing it establishes the leader's commit index. Reads wait for that."""
    cluster = Cluster()
    cluster[1].campaign()
    cluster.members[1].run()
    while cluster[1].role is not Role.LEADER:
        cluster.deliver()
    cluster[1].read_index(0)
    assert cluster.members[1].reads == []
    cluster.settle()
    assert [read.index for read in cluster.members[1].reads] == [1]


def test_figure_2_a_vote_is_sent_only_after_it_is_persisted():
    raft = make()
    raft.step(Message(MessageType.VOTE, 1, 2, 1))
    ready = raft.ready()
    assert ready is not None
    assert (ready.messages, ready.hard_state, ready.must_sync) == ([], HardState(1, 2), True)
    assert [answer.type for answer in ready.messages_after_append] == [MessageType.VOTE_RESP]


def test_t3_10_a_leader_stops_taking_proposals_while_it_hands_over():
    """Otherwise the successor might never catch up. The transfer is aborted after an election timeout."""
    cluster = led()
    cluster.isolate(2)
    cluster[1].transfer_leader(2)
    with pytest.raises(ProposalDroppedError):
        cluster[1].propose("x")
    cluster.tick(times=10)
    cluster[1].propose("x")
    cluster.settle()
    assert cluster.members[3].applied == ["x"]


def test_t4_2_1_a_learner_gets_the_log_and_does_not_count():
    learning = Snapshot(conf_state=ConfState((1,), learners=(2,)))
    raft = Raft(Config(1, lambda _: 0), learning)
    assert [message.to for message in answers(raft)] == [2]
    assert (raft.role, raft.log.committed) == (Role.LEADER, 1)


def test_t6_2_a_leader_steps_down_if_no_majority_answers_within_an_election_timeout():
    cluster = led()
    cluster.isolate(1)
    cluster.tick(1, times=20)
    assert cluster[1].role is Role.FOLLOWER


def test_t6_4_a_leader_that_was_replaced_serves_no_reads():
    cluster = led()
    cluster.isolate(1)
    cluster.tick(2, 3, times=11)
    assert cluster.leader == 2
    cluster[1].read_index(0)
    cluster.settle()
    cluster.heal()
    cluster.tick(1, 2)
    assert (cluster.members[1].reads, cluster[1].leader) == ([], 2)


def test_t9_6_with_pre_vote_a_partitioned_member_returns_without_an_election():
    cluster = led()
    cluster.isolate(3)
    cluster.tick(times=50)
    assert cluster[3].term == 1
    cluster.heal()
    cluster.tick()
    assert (cluster.leader, cluster[3].leader, cluster[1].term) == (1, 1, 1)


def test_t10_2_1_a_leader_sends_entries_before_its_own_disk_has_them():
    """The disks write in parallel, but an entry counts only for the members that have persisted it."""
    cluster = led()
    cluster[1].propose("x")
    ready = cluster[1].ready()
    assert ready is not None
    assert [message.to for message in ready.messages] == [2, 3]
    cluster[1].step(Message(MessageType.APP_RESP, 1, 2, 1, 2))
    assert cluster[1].log.committed == 1
    cluster[1].advance()
    assert cluster[1].log.committed == 2
