"""Log replication and the commit rule.

An entry is committed once a quorum has persisted it, and every later leader then has it. A leader counts replicas only
for entries of its own term. Older entries are committed indirectly with the first of these, because an entry from an
earlier term can still be overwritten even if a quorum has it (paper, figure 8).

Paper: 5.3, 5.4.2. Upstream: raft.go, maybeSendAppend, maybeCommit and the handling of MsgAppResp.
"""

from kubesim.etcd.raft.messages import Message, MessageType
from kubesim.etcd.raft.progress import Progress, ProgressState
from kubesim.etcd.raft.quorum import committed_index
from kubesim.etcd.raft.state import State


def bcast_append(state: State) -> None:
    """Sends each follower its missing entries, or the new commit index."""
    for member, progress in state.progress.items():
        if member != state.id:
            send_append(state, member, progress)


def send_append(state: State, member: int, progress: Progress, *, even_empty: bool = False) -> None:
    """Sends entries from `progress.next` on, in as many messages as the limits allow."""
    while _maybe_send_append(state, member, progress, even_empty=even_empty):
        even_empty = False


def _maybe_send_append(state: State, member: int, progress: Progress, *, even_empty: bool) -> bool:
    """Sends one message if there is something to send and flow control allows it. Returns whether to continue."""
    if progress.paused or progress.state is ProgressState.SNAPSHOT:
        return False
    log = state.log
    index = progress.next - 1
    if index < log.offset:
        _send_snapshot(state, member, progress)
        return False
    if index < log.last_index and not progress.full:
        entries = log.slice(index + 1, log.last_index, state.config.max_size_per_message)
    elif even_empty or progress.commit_sent < log.committed or progress.state is ProgressState.PROBE:
        entries = ()
    else:
        return False
    state.messages.append(
        Message(MessageType.APP, member, state.id, state.term, index, log.term(index), log.committed, entries)
    )
    progress.sent_entries(index + len(entries), log.committed)
    return True


def _send_snapshot(state: State, member: int, progress: Progress) -> None:
    """Sends a snapshot to a follower that needs compacted entries, unless the follower is inactive."""
    if not progress.recent_active:
        return
    snapshot = state.log.snapshot
    state.messages.append(Message(MessageType.SNAP, member, state.id, state.term, snapshot=snapshot))
    progress.become_snapshot(snapshot.index)


def handle_append_response(state: State, message: Message) -> None:
    """Handles an acknowledgement or a rejection from a follower, or the leader's own acknowledgement."""
    progress = state.progress.get(message.from_)
    if progress is None:
        return
    progress.recent_active = True
    progress.commit = max(progress.commit, message.commit)
    if message.reject:
        possible_match = state.log.find_conflict_by_term(message.reject_hint, message.log_term)
        if progress.maybe_decr_to(message.index, possible_match):
            send_append(state, message.from_, progress)
        return
    is_updated = progress.maybe_update(message.index)
    if progress.state is ProgressState.PROBE or (
        progress.state is ProgressState.SNAPSHOT and progress.match >= min(progress.next - 1, state.log.offset)
    ):
        progress.become_replicate()
    if is_updated and maybe_commit(state):
        bcast_append(state)
    elif message.from_ != state.id:
        send_append(state, message.from_, progress)


def maybe_commit(state: State) -> bool:
    """Commits the highest entry that a quorum has, if it is from this term.

    Returns whether the commit index advanced.
    """
    conf = state.conf_state
    progress = state.progress
    index = committed_index([progress[voter].match for voter in conf.voters])
    if conf.voters_outgoing:
        index = min(index, committed_index([progress[voter].match for voter in conf.voters_outgoing]))
    if index > state.log.committed and state.log.term(index) == state.term:
        state.log.commit_to(index)
        return True
    return False
