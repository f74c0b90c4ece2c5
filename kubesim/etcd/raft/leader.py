"""What a leader does: it appends, sends, counts, answers reads, and steps down when a majority is silent.

Paper: 5.3, 6, 8; thesis: 3.10 (transfer of leadership), 6.2 (a leader that has lost its majority), 6.4 (reads).
Upstream: raft.go, stepLeader and tickHeartbeat.
"""

from __future__ import annotations

from kubesim.etcd.raft import replication
from kubesim.etcd.raft.confchange import ConfChange, changed
from kubesim.etcd.raft.errors import ConfChangeError, NotVoterError, ProposalDroppedError, RaftError
from kubesim.etcd.raft.messages import NONE, Entry, EntryType, Message, MessageType
from kubesim.etcd.raft.progress import ProgressState, VoteResult, count_votes, joint_result
from kubesim.etcd.raft.state import ReadState, State


def lead(state: State) -> None:
    """Begins to lead with an empty entry: once it is committed, so is all that came before (paper, 8)."""
    state.become_leader()
    append(state, Entry(0, 0))


def append(state: State, proposed: Entry) -> None:
    """Appends and sends. The leader's own disk counts like a follower's, once the entry is on it."""
    index = state.log.last_index + 1
    state.log.extend((Entry(state.term, index, proposed.data, proposed.type, proposed.size),))
    state.promises.append(Message(MessageType.APP_RESP, state.id, state.id, state.term, index))
    replication.broadcast_append(state)


def propose(state: State, entry: Entry) -> None:
    """Appends what a client proposes; raises RaftError if that is not possible now."""
    if state.transferee != NONE:
        raise ProposalDroppedError(f"member {state.id} is handing its leadership over to member {state.transferee}")
    if entry.type is EntryType.CONF_CHANGE:
        assert isinstance(entry.data, ConfChange)
        if state.pending_conf_index > state.log.applied:
            raise ConfChangeError(f"an earlier change may still be on its way, up to entry {state.pending_conf_index}")
        changed(state.conf_state, entry.data)
        state.pending_conf_index = state.log.last_index + 1
    append(state, entry)


def handle_proposal(state: State, message: Message) -> None:
    """Takes a proposal that a follower forwarded. If that is not possible, it is dropped and its client times out."""
    for entry in message.entries:
        try:
            propose(state, entry)
        except RaftError:
            return


def resume(state: State) -> None:
    """Goes on with what had to wait until more was applied: the next step of a change of members, and first reads."""
    conf = state.conf_state
    if state.transferee == NONE:
        if conf.auto_leave and state.pending_conf_index <= state.log.applied:
            propose(state, Entry(0, 0, ConfChange(), EntryType.CONF_CHANGE))
        elif state.id not in conf.voters + conf.voters_outgoing:
            transfer(state, max(conf.voters, key=lambda voter: state.progress[voter].match))
    if state.postponed_reads and state.committed_in_term:
        postponed = state.postponed_reads
        state.postponed_reads = []
        for request in postponed:
            read_index(state, request)
    _release_reads(state)  # One of them may have waited for a member that is removed now.


def handle_append_response(state: State, message: Message) -> None:
    """A follower got further. That may commit entries and complete a transfer."""
    replication.handle_append_response(state, message)
    if message.from_ == state.transferee:
        _complete_transfer(state)


def handle_heartbeat_response(state: State, message: Message) -> None:
    """A follower lives. If it lacks something although all was sent, something was lost."""
    progress = state.progress.get(message.from_)
    if progress is None:
        return
    progress.recent_active = True
    progress.paused = False
    progress.commit = max(progress.commit, message.commit)
    if progress.match < state.log.last_index or progress.state is ProgressState.PROBE:
        replication.send_append(state, message.from_, progress, even_empty=True)
    assert isinstance(message.context, int)
    state.read_only.acknowledge(message.from_, message.context)
    _release_reads(state)


def read_index(state: State, request: Message) -> None:
    """Finds out from which index on `request` may be answered (thesis, 6.4)."""
    if not state.committed_in_term:
        state.postponed_reads.append(request)
        return
    state.read_only.add(state.log.committed, request)
    state.read_only.acknowledge(state.id, state.read_only.last)
    _release_reads(state)
    if state.read_only:
        broadcast_heartbeat(state)


def _release_reads(state: State) -> None:
    if not state.read_only:
        return
    for commit, request in state.read_only.confirmed(state.conf_state.voters, state.conf_state.voters_outgoing):
        if request.from_ == state.id:
            state.read_states.append(ReadState(commit, request.context))
        else:
            answer = Message(
                MessageType.READ_INDEX_RESP, request.from_, state.id, index=commit, context=request.context
            )
            state.messages.append(answer)


def transfer(state: State, to: int) -> None:
    """Brings `to` up to date and asks it to stand for election at once. Given up after an election timeout."""
    if to not in state.conf_state.voters:
        raise NotVoterError(f"member {to} cannot lead: the voters are {', '.join(map(str, state.conf_state.voters))}")
    if to == state.transferee:
        return
    state.transferee = NONE if to == state.id else to
    state.election_elapsed = 0
    if to != state.id:
        replication.send_append(state, to, state.progress[to])
        _complete_transfer(state)


def handle_transfer(state: State, message: Message) -> None:
    """A follower forwards a request for a transfer."""
    assert isinstance(message.context, int)
    if message.context in state.conf_state.voters:
        transfer(state, message.context)


def _complete_transfer(state: State) -> None:
    if state.progress[state.transferee].match == state.log.last_index:
        state.messages.append(Message(MessageType.TIMEOUT_NOW, state.transferee, state.id, state.term))


def tick(state: State) -> None:
    """Sends heartbeats, and once per election timeout checks that a majority has answered."""
    state.heartbeat_elapsed += 1
    state.election_elapsed += 1
    if state.election_elapsed >= state.config.election_tick:
        state.election_elapsed = 0
        state.transferee = NONE
        if state.config.check_quorum and not _quorum_active(state):
            state.become_follower(state.term, NONE)
            return
        for progress in state.progress.values():
            progress.recent_active = False
            if progress.state is ProgressState.SNAPSHOT:
                progress.become_probe()  # The snapshot may be lost.
    if state.heartbeat_elapsed >= state.config.heartbeat_tick:
        state.heartbeat_elapsed = 0
        broadcast_heartbeat(state)
    resume(state)


def broadcast_heartbeat(state: State) -> None:
    """Says that the leader lives, and how much of what a follower surely has is committed."""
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


def _quorum_active(state: State) -> bool:
    """Whether a majority answered since the last look."""
    active = {member: progress.recent_active or member == state.id for member, progress in state.progress.items()}
    conf = state.conf_state
    result = joint_result((count_votes(conf.voters, active), count_votes(conf.voters_outgoing, active)))
    return result is VoteResult.WON
