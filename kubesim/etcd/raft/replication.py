"""How a leader brings its log to the followers, and when an entry is committed.

An entry is committed once a majority has persisted it: from then on every later leader has it. A leader counts only
for entries of its own term. Older entries are committed together with the first of these, since an old entry can
still be replaced when a majority has it (figure 8 of the paper).

Paper: 5.3, 5.4.2. Upstream: raft.go, maybeSendAppend, maybeCommit and the handling of MsgAppResp.
"""

from __future__ import annotations

from kubesim.etcd.raft.messages import Message, MessageType
from kubesim.etcd.raft.progress import Progress, ProgressState, reached_by_majority
from kubesim.etcd.raft.state import State


def broadcast_append(state: State) -> None:
    """Sends each follower what it lacks: entries, or the news that more is committed."""
    for member, progress in state.progress.items():
        if member != state.id:
            send_append(state, member, progress)


def send_append(state: State, member: int, progress: Progress, *, even_empty: bool = False) -> None:
    """Sends entries from `progress.next` on, in as many messages as the limits allow."""
    while _send_one(state, member, progress, even_empty=even_empty):
        even_empty = False


def _send_one(state: State, member: int, progress: Progress, *, even_empty: bool) -> bool:
    """Sends one message, if there is a reason to and the follower may get one."""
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
    progress.sent(index + len(entries), log.committed)
    return True


def _send_snapshot(state: State, member: int, progress: Progress) -> None:
    """The entries that the follower lacks are compacted. One that does not answer gets no snapshot either."""
    if not progress.recent_active:
        return
    snapshot = state.log.snapshot
    state.messages.append(Message(MessageType.SNAP, member, state.id, state.term, snapshot=snapshot))
    progress.become_snapshot(snapshot.index)


def handle_append_response(state: State, message: Message) -> None:
    """A follower, or the leader's own disk, has entries or refused them."""
    progress = state.progress.get(message.from_)
    if progress is None:
        return
    progress.recent_active = True
    progress.commit = max(progress.commit, message.commit)
    if message.reject:
        possible_match = state.log.last_possible_match(message.reject_hint, message.log_term)
        if progress.refuse(message.index, possible_match):
            send_append(state, message.from_, progress)
        return
    news = progress.acknowledge(message.index)
    if progress.state is ProgressState.PROBE or (
        progress.state is ProgressState.SNAPSHOT and progress.match >= min(progress.next - 1, state.log.offset)
    ):
        progress.become_replicate()
    if news and maybe_commit(state):
        broadcast_append(state)
    elif message.from_ != state.id:
        send_append(state, message.from_, progress)


def maybe_commit(state: State) -> bool:
    """Commits what a majority has, if it ends in an entry of this term. True if the commit index moved."""
    conf = state.conf_state
    progress = state.progress
    index = reached_by_majority([progress[voter].match for voter in conf.voters])
    if conf.voters_outgoing:
        index = min(index, reached_by_majority([progress[voter].match for voter in conf.voters_outgoing]))
    if index > state.log.committed and state.log.term(index) == state.term:
        state.log.commit_to(index)
        return True
    return False
