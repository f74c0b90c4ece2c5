"""The leader role: appends and replicates entries, serves reads, and steps down when it loses its quorum.

Paper: 5.3, 6, 8; thesis: 3.10 (leadership transfer), 6.2 (loss of quorum), 6.4 (reads). Upstream: raft.go, stepLeader
and tickHeartbeat.
"""

from kubesim.etcd.raft import replication, rules
from kubesim.etcd.raft.confchange import ConfChange, next_conf_state
from kubesim.etcd.raft.errors import ConfChangeError, NotVoterError, ProposalDroppedError, RaftError
from kubesim.etcd.raft.messages import NONE, Entry, EntryType, Message, MessageType
from kubesim.etcd.raft.progress import ProgressState
from kubesim.etcd.raft.quorum import VoteResult, joint_result, vote_result
from kubesim.etcd.raft.read_only import ReadState
from kubesim.etcd.raft.state import State
from kubesim.sim.rules import Decision


def become_leader(state: State) -> None:
    """Becomes leader and appends an empty entry. Committing it also commits all earlier entries (paper, 8)."""
    state.become_leader()
    append_entry(state, Entry(0, 0))


def append_entry(state: State, proposed: Entry) -> None:
    """Appends and broadcasts an entry. The leader acknowledges it to itself once it is persisted, like a follower."""
    index = state.log.last_index + 1
    state.log.extend((Entry(state.term, index, proposed.data, proposed.type, proposed.size),))
    state.messages_after_append.append(Message(MessageType.APP_RESP, state.id, state.id, state.term, index))
    replication.bcast_append(state)


def propose(state: State, entry: Entry) -> None:
    """Appends a client's proposal. Raises RaftError if that is not possible now."""
    if state.lead_transferee != NONE:
        raise ProposalDroppedError(f"member {state.id} is transferring leadership to member {state.lead_transferee}")
    if entry.type is EntryType.CONF_CHANGE:
        assert isinstance(entry.data, ConfChange)
        if state.pending_conf_index > state.log.applied:
            raise ConfChangeError(f"an earlier change may still be pending, up to entry {state.pending_conf_index}")
        next_conf_state(state.conf_state, entry.data)  # Only to validate the change.
        state.pending_conf_index = state.log.last_index + 1
    append_entry(state, entry)


def handle_proposal(state: State, message: Message) -> None:
    """Handles a proposal forwarded by a follower. If it is rejected, it is dropped and its client times out."""
    for entry in message.entries:
        try:
            propose(state, entry)
        except RaftError:
            return


def resume(state: State) -> None:
    """Continues work that waited for entries to be applied: the next step of a membership change, and pending reads."""
    conf = state.conf_state
    if state.lead_transferee == NONE:
        if conf.auto_leave and state.pending_conf_index <= state.log.applied:
            propose(state, Entry(0, 0, ConfChange(), EntryType.CONF_CHANGE))
        elif state.id not in conf.voters + conf.voters_outgoing:
            transfer(state, max(conf.voters, key=lambda voter: state.progress[voter].match))
    if state.pending_read_index_messages and state.committed_entry_in_current_term:
        postponed = state.pending_read_index_messages
        state.pending_read_index_messages = []
        for request in postponed:
            read_index(state, request)
    _release_reads(state)  # A read may have been waiting for a member that has now been removed.


def handle_append_response(state: State, message: Message) -> None:
    """Handles an append response, which may commit entries and complete a leadership transfer."""
    replication.handle_append_response(state, message)
    if message.from_ == state.lead_transferee:
        _complete_transfer(state)


def handle_heartbeat_response(state: State, message: Message) -> None:
    """Marks the follower as active. If it is still missing entries, a message was lost and is sent again."""
    progress = state.progress.get(message.from_)
    if progress is None:
        return
    progress.recent_active = True
    progress.paused = False
    progress.commit = max(progress.commit, message.commit)
    if progress.match < state.log.last_index or progress.state is ProgressState.PROBE:
        replication.send_append(state, message.from_, progress, even_empty=True)
    assert isinstance(message.context, int)
    state.read_only.recv_ack(message.from_, message.context)
    _release_reads(state)


def read_index(state: State, request: Message) -> None:
    """Determines the index that must be applied before `request` can be served (thesis, 6.4)."""
    if not state.committed_entry_in_current_term:
        state.pending_read_index_messages.append(request)
        return
    state.read_only.add_request(state.log.committed, request)
    state.read_only.recv_ack(state.id, state.read_only.last)
    _release_reads(state)
    if state.read_only:
        bcast_heartbeat(state)


def _release_reads(state: State) -> None:
    if not state.read_only:
        return
    for commit, request in state.read_only.advance(state.conf_state.voters, state.conf_state.voters_outgoing):
        if request.from_ == state.id:
            state.read_states.append(ReadState(commit, request.context))
        else:
            response = Message(
                MessageType.READ_INDEX_RESP, request.from_, state.id, index=commit, context=request.context
            )
            state.messages.append(response)


def transfer(state: State, to: int) -> None:
    """Brings `to` up to date and tells it to start an election. The transfer is aborted after an election timeout."""
    if to not in state.conf_state.voters:
        raise NotVoterError(f"member {to} cannot lead: the voters are {', '.join(map(str, state.conf_state.voters))}")
    if to == state.lead_transferee:
        return
    state.lead_transferee = NONE if to == state.id else to
    if to != state.id:
        state.election_elapsed = 0
        replication.send_append(state, to, state.progress[to])
        _complete_transfer(state)


def handle_transfer(state: State, message: Message) -> None:
    """Handles a request for a leadership transfer that a follower forwarded."""
    assert isinstance(message.context, int)
    if message.context in state.conf_state.voters:
        transfer(state, message.context)


def _complete_transfer(state: State) -> None:
    if state.progress[state.lead_transferee].match == state.log.last_index:
        state.messages.append(Message(MessageType.TIMEOUT_NOW, state.lead_transferee, state.id, state.term))


def tick(state: State) -> None:
    """Sends heartbeats, and checks once per election timeout that a quorum is still active."""
    state.heartbeat_elapsed += 1
    state.election_elapsed += 1
    if state.election_elapsed >= state.config.election_tick:
        state.election_elapsed = 0
        state.lead_transferee = NONE
        if state.config.check_quorum and not _quorum_active(state):
            state.decisions.append(_lost_quorum_decision(state))
            state.become_follower(state.term, NONE)
            return
        for progress in state.progress.values():
            progress.recent_active = False
            if progress.state is ProgressState.SNAPSHOT:
                progress.become_probe()  # The snapshot may have been lost.
    if state.heartbeat_elapsed >= state.config.heartbeat_tick:
        state.heartbeat_elapsed = 0
        bcast_heartbeat(state)
    resume(state)


def bcast_heartbeat(state: State) -> None:
    """Sends a heartbeat to each follower, with a commit index no higher than the entries it is known to have."""
    for member, progress in state.progress.items():
        if member != state.id:
            commit = min(progress.match, state.log.committed)
            state.messages.append(
                Message(
                    MessageType.HEARTBEAT,
                    member,
                    state.id,
                    state.term,
                    commit=commit,
                    context=state.read_only.last,
                )
            )


def _lost_quorum_decision(state: State) -> Decision:
    voters = state.conf_state.voters
    active = sum(voter == state.id or state.progress[voter].recent_active for voter in voters)
    return rules.LOST_QUORUM(term=state.term, active=active, quorum=state.quorum, voters=len(voters))


def _quorum_active(state: State) -> bool:
    """Whether a quorum has responded since the last check."""
    active = {member: progress.recent_active or member == state.id for member, progress in state.progress.items()}
    conf = state.conf_state
    result = joint_result((vote_result(conf.voters, active), vote_result(conf.voters_outgoing, active)))
    return result is VoteResult.WON
