"""Known bugs of other Raft implementations, to be injected into ours. The checker must find each one."""

from collections.abc import Callable

import pytest

from kubesim.etcd.raft import HardState, Message, MessageType, Raft, Role, confchange, replication
from kubesim.etcd.raft.log import RaftLog
from kubesim.etcd.raft.quorum import committed_index
from kubesim.etcd.raft.read_only import ReadOnly
from kubesim.etcd.raft.state import State
from tests.etcd.raft.cluster import Member

Plant = Callable[[pytest.MonkeyPatch], None]


def votes_twice_in_a_term(patch: pytest.MonkeyPatch) -> None:
    step = Raft.step

    def forgetful(raft: Raft, message: Message) -> None:
        if message.type is MessageType.VOTE and raft.role is Role.FOLLOWER:
            raft.vote = raft.leader = 0
        step(raft, message)

    patch.setattr(Raft, "step", forgetful)


def commits_an_old_term_by_counting(patch: pytest.MonkeyPatch) -> None:
    def count_only(state: State) -> bool:
        voters = state.conf_state.voters, state.conf_state.voters_outgoing
        index = min(committed_index([state.progress[voter].match for voter in some]) for some in voters)
        news = index > state.log.committed
        state.log.commit_to(index)
        return news

    patch.setattr(replication, "maybe_commit", count_only)


def forgets_its_hard_state(patch: pytest.MonkeyPatch) -> None:
    start = Member.start

    def forgetful(member: Member) -> None:
        member.disk.hard_state = HardState()
        start(member)

    patch.setattr(Member, "start", forgetful)


def answers_before_it_has_persisted(patch: pytest.MonkeyPatch) -> None:
    begin = Member.begin

    def hasty(member: Member) -> bool:
        found = begin(member)
        if found and member.work is not None:
            member.cluster.send(member.work.messages_after_append)
        return found

    patch.setattr(Member, "begin", hasty)


def votes_for_a_shorter_log(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(RaftLog, "is_up_to_date", lambda *_: True)


def reads_without_asking_a_majority(patch: pytest.MonkeyPatch) -> None:
    advance = ReadOnly.advance
    patch.setattr(ReadOnly, "advance", lambda reads, *_: advance(reads, ()))


def changes_two_voters_at_once(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(confchange, "enter_joint", lambda _, after, **__: after)


# Each with the kinds of trouble in which it shows soonest.
PLANTED: dict[Plant, tuple[str, ...]] = {
    votes_twice_in_a_term: ("elect", "tick"),
    votes_for_a_shorter_log: ("elect", "propose"),
    commits_an_old_term_by_counting: ("elect", "lose_all"),
    forgets_its_hard_state: ("elect", "crash", "restart"),
    answers_before_it_has_persisted: ("elect", "crash", "restart", "slow_disk"),
    reads_without_asking_a_majority: ("elect", "propose", "read", "isolate", "heal"),
    changes_two_voters_at_once: ("elect", "change_members", "isolate", "heal"),
}
