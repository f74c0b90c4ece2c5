"""Quiescence: detects when a cluster needs no ticks, so that an idle one uses no CPU time.

Heartbeats exist to detect failed members and lost messages. In a simulation the driver knows when that can happen. It
starts ticking at startup, at any fault of a member or a link, at each Ready with a `soft_state` and at each
`transfer_leader`. It stops when no fault is left and `is_quiesced(members)` is true.

Proposals and reads need no ticks: each message triggers the next, and the leader broadcasts a new commit index
immediately. Late ticks can only delay an election, because Raft's safety does not depend on timing (paper, 5.6).

Real etcd members always send heartbeats. The term comes from CockroachDB, which quiesces idle Raft groups.
"""

from collections.abc import Iterable

from kubesim.etcd.raft.messages import NONE
from kubesim.etcd.raft.state import Role, State


def is_quiesced(members: Iterable[State]) -> bool:
    """Whether all members follow the same leader and have committed and applied its whole log."""
    found = list(members)
    leaders = {(member.leader, member.term) for member in found}
    return len(leaders) == 1 and any(member.role is Role.LEADER for member in found) and all(map(_is_idle, found))


def _is_idle(member: State) -> bool:
    log = member.log
    if member.leader == NONE or log.applied < log.last_index or member.snapshot_to_install is not None:
        return False
    if member.messages or member.messages_after_append:
        return False
    if member.role is not Role.LEADER:
        return True
    return (
        member.lead_transferee == NONE
        and not member.read_only
        and not member.pending_read_index_messages
        and not member.conf_state.auto_leave
        and all(
            progress.match == progress.commit == log.last_index
            for follower, progress in member.progress.items()
            if follower != member.id
        )
    )
