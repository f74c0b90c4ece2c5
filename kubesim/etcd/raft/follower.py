"""The follower role: accepts entries, heartbeats and snapshots from the leader, and forwards client requests to it.

Paper: 5.3, 7, figures 2 and 13. Upstream: raft.go, stepFollower, handleAppendEntries, handleSnapshot.
"""

from kubesim.etcd.raft import rules
from kubesim.etcd.raft.election import campaign
from kubesim.etcd.raft.messages import NONE, Message, MessageType, Snapshot
from kubesim.etcd.raft.read_only import ReadState
from kubesim.etcd.raft.state import Role, State


def follow_leader(state: State, leader: int) -> None:
    """Recognizes the leader of the current term and resets the election timer. A candidate becomes a follower."""
    if state.leader != leader:
        state.decisions.append(rules.FOLLOWS(leader=state.config.name_of(leader), term=state.term))
    if state.role is not Role.FOLLOWER:
        state.become_follower(state.term, leader)
    state.leader = leader
    state.election_elapsed = 0


def handle_append_entries(state: State, message: Message) -> None:
    """AppendEntries: appends if the logs match before the new entries, and otherwise rejects with a hint."""
    follow_leader(state, message.from_)
    log = state.log
    if message.index < log.committed:
        _acknowledge(state, log.committed)
    elif log.maybe_append(message.index, message.log_term, message.entries):
        last = message.index + len(message.entries)
        log.commit_to(min(message.commit, last))
        _acknowledge(state, last)
    else:
        hint = log.find_conflict_by_term(message.index, message.log_term)
        state.messages_after_append.append(
            Message(
                MessageType.APP_RESP,
                message.from_,
                state.id,
                state.term,
                message.index,
                log.term(hint),
                log.committed,
                reject=True,
                reject_hint=hint,
            )
        )


def _acknowledge(state: State, index: int) -> None:
    """Acknowledges all entries up to `index`, once they are persisted."""
    state.messages_after_append.append(
        Message(MessageType.APP_RESP, state.leader, state.id, state.term, index, commit=state.log.committed)
    )


def handle_heartbeat(state: State, message: Message) -> None:
    """Resets the election timer, advances the commit index and responds."""
    follow_leader(state, message.from_)
    state.log.commit_to(message.commit)
    state.messages_after_append.append(
        Message(
            MessageType.HEARTBEAT_RESP,
            message.from_,
            state.id,
            state.term,
            commit=state.log.committed,
            context=message.context,
        )
    )


def handle_snapshot(state: State, message: Message) -> None:
    """InstallSnapshot: replaces a log that is too far behind with the leader's snapshot."""
    follow_leader(state, message.from_)
    assert message.snapshot is not None
    _restore(state, message.snapshot)
    _acknowledge(state, state.log.committed)


def _restore(state: State, snapshot: Snapshot) -> None:
    log = state.log
    if snapshot.index <= log.committed:
        return
    if log.term(snapshot.index) == snapshot.term:
        log.commit_to(snapshot.index)  # The log already has every entry that the snapshot covers.
        return
    log.restore(snapshot)
    state.conf_state = snapshot.conf_state
    state.snapshot_to_install = snapshot


def handle_timeout_now(state: State, _message: Message) -> None:
    """Starts an election at the leader's request, to complete a leadership transfer (thesis, 3.10)."""
    if state.role is Role.FOLLOWER:
        campaign(state, transfer=True)


def forward(state: State, message: Message) -> None:
    """Forwards a request to the leader. Without a leader it is dropped, and its client times out."""
    if state.leader != NONE:
        state.messages.append(
            Message(message.type, state.leader, message.from_, entries=message.entries, context=message.context)
        )


def handle_read_response(state: State, message: Message) -> None:
    """Records the index that must be applied before a read can be served."""
    state.read_states.append(ReadState(message.index, message.context))
