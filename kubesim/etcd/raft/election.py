"""Leader election.

A follower that receives nothing from a leader for an election timeout becomes a candidate and requests votes. Each
voter has one vote per term, and grants it to the first candidate whose log is at least as up to date as its own. So
there is at most one leader per term, and that leader has every committed entry.

Two rules stop a partitioned member from disrupting a healthy leader. *Pre-vote*: a member first checks that it could
win, and only then increments its term. *Leader lease*: a member that has heard from its leader within the election
timeout ignores vote requests, except during a leadership transfer.

Paper: 5.1 (terms), 5.2, 5.4.1; thesis: 4.2.3 (lease), 9.6 (pre-vote). Upstream: raft.go, Step, hup, campaign.
"""

from collections.abc import Iterator
from typing import Any

from kubesim.etcd.raft import rules
from kubesim.etcd.raft.leader import become_leader
from kubesim.etcd.raft.messages import NONE, EntryType, Message, MessageType
from kubesim.etcd.raft.quorum import VoteResult, joint_result, vote_result
from kubesim.etcd.raft.state import Role, State
from kubesim.sim.rules import Decision

CAMPAIGN_TRANSFER = "CampaignTransfer"  # The context of vote requests during a leadership transfer.
VOTE_REQUESTS = (MessageType.VOTE, MessageType.PRE_VOTE)
FROM_LEADER = (MessageType.APP, MessageType.HEARTBEAT, MessageType.SNAP)


def tick(state: State) -> None:
    """Advances the election timer, and starts an election when it expires."""
    state.election_elapsed += 1
    if state.election_elapsed >= state.election_timeout and state.promotable:
        campaign(state)


def campaign(state: State, *, transfer: bool = False) -> None:
    """Starts an election if this member is eligible. A leadership transfer skips the pre-vote."""
    if state.role is Role.LEADER or not state.promotable or _has_unapplied_conf_change(state):
        return
    if transfer:
        state.decisions.append(rules.TRANSFER(term=state.term + 1))
    elif state.role is not Role.FOLLOWER:
        state.decisions.append(rules.NO_QUORUM(**_tally(state)))
    elif not state.config.pre_vote:
        state.decisions.append(rules.TIMEOUT(term=state.term + 1))
    else:
        state.decisions.append(rules.PRE_VOTE(term=state.term + 1, quorum=state.quorum))
    if state.config.pre_vote and not transfer:
        state.become_pre_candidate()
        _request_votes(state, MessageType.PRE_VOTE, state.term + 1)
    else:
        _start_election(state, transfer=transfer)


def _tally(state: State) -> dict[str, Any]:
    """The votes that a candidate has received, as values of a decision."""
    granted = [state.config.name_of(voter) for voter, is_granted in sorted(state.votes.items()) if is_granted]
    return {"granted": granted, "votes": len(granted), "quorum": state.quorum, "voters": len(state.conf_state.voters)}


def _start_election(state: State, *, transfer: bool = False) -> None:
    state.become_candidate()
    _request_votes(state, MessageType.VOTE, state.term, CAMPAIGN_TRANSFER if transfer else None)


def _request_votes(state: State, request: MessageType, term: int, context: str | None = None) -> None:
    """Requests the votes of all voters. The candidate's own vote counts only once it is persisted.

    The requests also wait for the disk, because they state the length of the log. Otherwise a candidate that loses
    entries in a crash could campaign again in the same term, and win with votes granted to the longer log.
    """
    log = state.log
    conf = state.conf_state
    for voter in sorted({*conf.voters, *conf.voters_outgoing}):
        if voter == state.id:
            _respond_to_vote(state, request, voter, term, granted=True)
        else:
            state.messages_after_append.append(
                Message(request, voter, state.id, term, log.last_index, log.last_term, context=context)
            )


def _respond_to_vote(state: State, request: MessageType, to: int, term: int, *, granted: bool) -> None:
    """Grants or rejects a vote. The response also carries this member's commit index."""
    response = MessageType.VOTE_RESP if request is MessageType.VOTE else MessageType.PRE_VOTE_RESP
    committed = state.log.committed
    state.messages_after_append.append(
        Message(response, to, state.id, term, committed, state.log.term(committed), reject=not granted)
    )


def handle_vote_request(state: State, message: Message) -> None:
    """Grants the vote if this member has not voted for another candidate and the candidate's log is up to date.

    A grant carries the requested term. A rejection carries the local term, so that a stale candidate can update its
    own.
    """
    pre_vote = message.type is MessageType.PRE_VOTE
    can_vote = (
        state.vote == message.from_
        or (state.vote == NONE and state.leader == NONE)
        or (pre_vote and message.term > state.term)
    )
    if not can_vote or not state.log.is_up_to_date(message.index, message.log_term):
        state.decisions.append(_refusal(state, message, can_vote=can_vote))
        _respond_to_vote(state, message.type, message.from_, state.term, granted=False)
        return
    rule = rules.PRE_VOTE_GRANTED if pre_vote else rules.VOTE_GRANTED
    state.decisions.append(rule(**_request(state, message)))
    if not pre_vote:
        state.vote = message.from_
        state.election_elapsed = 0
    _respond_to_vote(state, message.type, message.from_, message.term, granted=True)


def _refusal(state: State, message: Message, *, can_vote: bool) -> Decision:
    request = _request(state, message)
    if can_vote:
        theirs: dict[str, Any] = {"candidate_index": message.index, "candidate_log_term": message.log_term}
        return rules.LOG_BEHIND(index=state.log.last_index, log_term=state.log.last_term, **theirs, **request)
    if state.vote == NONE:
        return rules.HAS_LEADER(leader=state.config.name_of(state.leader), **request)
    return rules.ALREADY_VOTED(voted_for=state.config.name_of(state.vote), **request)


def _request(state: State, message: Message) -> dict[str, Any]:
    """A vote request, as values of a decision."""
    ballot = "pre-vote" if message.type is MessageType.PRE_VOTE else "vote"
    return {"candidate": state.config.name_of(message.from_), "term": message.term, "ballot": ballot}


def handle_vote_response(state: State, message: Message) -> None:
    """Counts a vote of the current election.

    A rejection may come from a removed member that has the longest log. It can neither lead nor vote for a shorter log.
    So each response carries the commit index: once the candidate commits the removal, it no longer needs that vote.
    """
    if state.log.term(message.index) == message.log_term:
        state.log.commit_to(message.index)
    pre_vote = state.role is Role.PRE_CANDIDATE
    if message.type is not (MessageType.PRE_VOTE_RESP if pre_vote else MessageType.VOTE_RESP):
        return
    state.votes.setdefault(message.from_, not message.reject)
    conf = state.conf_state
    result = joint_result((vote_result(conf.voters, state.votes), vote_result(conf.voters_outgoing, state.votes)))
    if result is VoteResult.LOST:
        state.decisions.append(rules.LOST(refused=len(state.votes) - sum(state.votes.values()), **_tally(state)))
        state.become_follower(state.term, NONE)
    elif result is VoteResult.WON and pre_vote:
        state.decisions.append(rules.CAMPAIGN(term=state.term + 1, **_tally(state)))
        _start_election(state)
    elif result is VoteResult.WON:
        state.decisions.append(rules.ELECTED(term=state.term, **_tally(state)))
        become_leader(state)


def handle_term_mismatch(state: State, message: Message) -> bool:
    """Handles a message from another term (paper, 5.1). Returns False if the message must be ignored."""
    if message.term < state.term:
        _respond_to_stale(state, message)
        return False
    if message.type in VOTE_REQUESTS and message.context != CAMPAIGN_TRANSFER and _in_lease(state):
        state.decisions.append(rules.HAS_LEADER(leader=state.config.name_of(state.leader), **_request(state, message)))
        return False
    keeps_term = message.type is MessageType.PRE_VOTE or (
        message.type is MessageType.PRE_VOTE_RESP and not message.reject
    )
    if not keeps_term:  # A pre-vote carries a term that has not started yet.
        state.decisions.extend(_new_term_decisions(state, message))
        state.become_follower(message.term, message.from_ if message.type in FROM_LEADER else NONE)
    return True


def _new_term_decisions(state: State, message: Message) -> Iterator[Decision]:
    sender = state.config.name_of(message.from_)
    if state.role is Role.LEADER:
        yield rules.DEPOSED(sender=sender, term=message.term, old_term=state.term)
    if message.type in FROM_LEADER:
        yield rules.FOLLOWS(leader=sender, term=message.term)
    elif state.role is not Role.LEADER:
        yield rules.NEW_TERM(sender=sender, term=message.term)


def _respond_to_stale(state: State, message: Message) -> None:
    """Sends the current term to a stale leader or candidate. Other stale messages are ignored.

    Committed entries are in the log of every later leader, so it is safe to acknowledge them in any term.
    """
    if message.type in VOTE_REQUESTS:
        state.decisions.append(rules.STALE_TERM(current_term=state.term, **_request(state, message)))
        _respond_to_vote(state, message.type, message.from_, state.term, granted=False)
    elif message.type in FROM_LEADER:
        committed = state.log.committed
        state.messages_after_append.append(
            Message(MessageType.APP_RESP, message.from_, state.id, state.term, committed, commit=committed)
        )


def _in_lease(state: State) -> bool:
    """Whether this member has heard from a leader within the election timeout."""
    has_recent_leader = state.leader != NONE and state.election_elapsed < state.config.election_tick
    return state.config.check_quorum and has_recent_leader


def _has_unapplied_conf_change(state: State) -> bool:
    """Whether a membership change is committed but not applied, so that the known voters may be out of date."""
    return any(entry.type is EntryType.CONF_CHANGE for entry in state.log.next_committed_entries())
