"""How a leader is found.

A member that does not hear of a leader asks all voters for their vote. Each has one vote in a term and gives it
to the first that asks and whose log holds at least what its own holds. So there is at most one leader in a term,
and it has every committed entry.

Two rules keep a member that was cut off from deposing a healthy leader. *Pre-vote*: a candidate first asks whether it
would win, and begins a new term only then. *Leader lease of votes*: a member that heard its leader within the election
timeout ignores requests for votes, unless the leader itself asked for the election.

Paper: 5.1 (terms), 5.2, 5.4.1; thesis: 4.2.3 (lease), 9.6 (pre-vote). Upstream: raft.go, Step, hup, campaign.
"""

from __future__ import annotations

from kubesim.etcd.raft.leader import lead
from kubesim.etcd.raft.messages import NONE, EntryType, Message, MessageType
from kubesim.etcd.raft.progress import VoteResult, count_votes, joint_result
from kubesim.etcd.raft.state import Role, State

CAMPAIGN_TRANSFER = "CampaignTransfer"  # The context of votes that the leader itself asked for.
VOTE_REQUESTS = (MessageType.VOTE, MessageType.PRE_VOTE)
FROM_LEADER = (MessageType.APP, MessageType.HEARTBEAT, MessageType.SNAP)


def tick(state: State) -> None:
    """Time passes without a leader's word."""
    state.election_elapsed += 1
    if state.election_elapsed >= state.election_timeout and state.promotable:
        campaign(state)


def campaign(state: State, *, transfer: bool = False) -> None:
    """Stands for election, if it may. Without a pre-vote in a transfer: the present leader asked for it."""
    if state.role is Role.LEADER or not state.promotable or _has_unapplied_conf_change(state):
        return
    if state.config.pre_vote and not transfer:
        state.become_pre_candidate()
        _ask_for_votes(state, MessageType.PRE_VOTE, state.term + 1)
    else:
        _stand(state, transfer=transfer)


def _stand(state: State, *, transfer: bool = False) -> None:
    state.become_candidate()
    _ask_for_votes(state, MessageType.VOTE, state.term, CAMPAIGN_TRANSFER if transfer else None)


def _ask_for_votes(state: State, request: MessageType, term: int, context: str | None = None) -> None:
    """Asks all voters. Its own vote is a promise too, and counts once it is persisted.

    So is the request: it says how long the log is. A candidate that loses part of it in a crash could otherwise
    stand again in the same term and win with votes that were meant for the longer log.
    """
    log = state.log
    conf = state.conf_state
    for voter in sorted({*conf.voters, *conf.voters_outgoing}):
        if voter == state.id:
            _answer(state, request, voter, term, granted=True)
        else:
            state.promises.append(
                Message(request, voter, state.id, term, log.last_index, log.last_term, context=context)
            )


def _answer(state: State, request: MessageType, to: int, term: int, *, granted: bool) -> None:
    """Yes or no, and up to which entry this member knows the log to be committed."""
    answer = MessageType.VOTE_RESP if request is MessageType.VOTE else MessageType.PRE_VOTE_RESP
    committed = state.log.committed
    state.promises.append(Message(answer, to, state.id, term, committed, state.log.term(committed), reject=not granted))


def handle_vote_request(state: State, message: Message) -> None:
    """Votes if it has not voted for another in this term and the candidate's log is up to date.

    A yes carries the term that was asked for, a no the own one, from which the candidate may learn.
    """
    pre_vote = message.type is MessageType.PRE_VOTE
    free = (
        state.vote == message.from_
        or (state.vote == NONE and state.leader == NONE)
        or (pre_vote and message.term > state.term)
    )
    if not free or not state.log.is_up_to_date(message.index, message.log_term):
        _answer(state, message.type, message.from_, state.term, granted=False)
        return
    if not pre_vote:
        state.vote = message.from_
        state.election_elapsed = 0
    _answer(state, message.type, message.from_, message.term, granted=True)


def handle_vote_response(state: State, message: Message) -> None:
    """Counts a vote, if it is one of the election that is going on.

    A refusal may come from a member that was removed and whose log is longer than all others. It can neither lead nor
    vote for a shorter log. So each answer says what is committed: with the removal, its vote is no longer needed.
    """
    if state.log.term(message.index) == message.log_term:
        state.log.commit_to(message.index)
    pre_vote = state.role is Role.PRE_CANDIDATE
    if message.type is not (MessageType.PRE_VOTE_RESP if pre_vote else MessageType.VOTE_RESP):
        return
    state.votes.setdefault(message.from_, not message.reject)
    conf = state.conf_state
    result = joint_result((count_votes(conf.voters, state.votes), count_votes(conf.voters_outgoing, state.votes)))
    if result is VoteResult.LOST:
        state.become_follower(state.term, NONE)
    elif result is VoteResult.WON and pre_vote:
        _stand(state)
    elif result is VoteResult.WON:
        lead(state)


def settle_term(state: State, message: Message) -> bool:
    """Compares a message's term with the own one (paper, 5.1); False if the message has no more to say."""
    if message.term < state.term:
        _answer_late(state, message)
        return False
    if message.type in VOTE_REQUESTS and message.context != CAMPAIGN_TRANSFER and _in_lease(state):
        return False
    asks_without_obligation = message.type is MessageType.PRE_VOTE or (
        message.type is MessageType.PRE_VOTE_RESP and not message.reject
    )
    if not asks_without_obligation:
        state.become_follower(message.term, message.from_ if message.type in FROM_LEADER else NONE)
    return True


def _answer_late(state: State, message: Message) -> None:
    """Answers a leader or candidate of an earlier term with the present one; other old messages are ignored.

    What is committed here is in the log of every later leader, so this much can be acknowledged in any term.
    """
    if message.type in VOTE_REQUESTS:
        _answer(state, message.type, message.from_, state.term, granted=False)
    elif message.type in FROM_LEADER:
        committed = state.log.committed
        state.promises.append(
            Message(MessageType.APP_RESP, message.from_, state.id, state.term, committed, commit=committed)
        )


def _in_lease(state: State) -> bool:
    """Whether a leader was heard so lately that it must still lead."""
    heard = state.leader != NONE and state.election_elapsed < state.config.election_tick
    return state.config.check_quorum and heard


def _has_unapplied_conf_change(state: State) -> bool:
    """Whether the voters that this member knows may not be the present ones."""
    log = state.log
    unapplied = log.entries[log.applied - log.offset : log.committed - log.offset]
    return any(entry.type is EntryType.CONF_CHANGE for entry in unapplied)
