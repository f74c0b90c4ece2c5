"""Raft messages, log entries and persistent state.

The names follow etcd's raft library. The paper defines three RPCs. Here each request and each response is a separate
message, which may be delayed, lost or duplicated:

    paper             here
    AppendEntries     MsgApp and MsgAppResp; MsgHeartbeat and MsgHeartbeatResp when there are no entries
    RequestVote       MsgVote and MsgVoteResp, preceded by MsgPreVote and MsgPreVoteResp
    InstallSnapshot   MsgSnap and MsgAppResp

All structs are immutable and passed by reference. The data of entries and snapshots is opaque: bytes or any immutable
object. It must not refer back to its entry, because these structs are hidden from the garbage collector.

Paper: figures 2 and 13. Upstream: raftpb/raft.proto.
"""

from enum import StrEnum

import msgspec

from kubesim.etcd.raft.confchange import ConfState

NONE = 0  # No member: no vote has been cast, or no leader is known.


class EntryType(StrEnum):
    """Whether an entry is a state machine command or a membership change."""

    NORMAL = "EntryNormal"
    CONF_CHANGE = "EntryConfChange"


class Entry(msgspec.Struct, frozen=True, gc=False):
    """A log entry. Two entries with the same term and index are identical.

    `data` is None in the no-op entry with which a leader starts its term. `size` counts toward the message size limit.
    """

    term: int
    index: int
    data: object = None
    type: EntryType = EntryType.NORMAL
    size: int = 0


class HardState(msgspec.Struct, frozen=True, gc=False):
    """The state that a member must persist across restarts: its term, its vote in that term and its commit index."""

    term: int = 0
    vote: int = NONE
    commit: int = 0


class Snapshot(msgspec.Struct, frozen=True, gc=False):
    """The state machine after the entry at `index`. It replaces all entries up to that index."""

    index: int = 0
    term: int = 0
    conf_state: ConfState = ConfState()
    data: object = None


class MessageType(StrEnum):
    """The type of a Raft message."""

    APP = "MsgApp"
    APP_RESP = "MsgAppResp"
    HEARTBEAT = "MsgHeartbeat"
    HEARTBEAT_RESP = "MsgHeartbeatResp"
    SNAP = "MsgSnap"
    VOTE = "MsgVote"
    VOTE_RESP = "MsgVoteResp"
    PRE_VOTE = "MsgPreVote"
    PRE_VOTE_RESP = "MsgPreVoteResp"
    TIMEOUT_NOW = "MsgTimeoutNow"
    # Client requests that a follower forwards to the leader, and the response to a read. They have no term.
    PROP = "MsgProp"
    READ_INDEX = "MsgReadIndex"
    READ_INDEX_RESP = "MsgReadIndexResp"
    TRANSFER_LEADER = "MsgTransferLeader"


class Message(msgspec.Struct, frozen=True, gc=False):
    """A message between members. Which fields are used depends on `type`.

    `index` and `log_term` identify an entry: the one before `entries`, a candidate's last one, or the last one that a
    response acknowledges or rejects. In a rejection, `reject_hint` and `log_term` identify where the logs may match.
    `commit` is the sender's commit index, or the part of it that the receiver may commit. `context` identifies a read
    or a leadership transfer.
    """

    type: MessageType
    to: int
    from_: int
    term: int = 0
    index: int = 0
    log_term: int = 0
    commit: int = 0
    entries: tuple[Entry, ...] = ()
    reject: bool = False
    reject_hint: int = 0
    snapshot: Snapshot | None = None
    context: object = None
