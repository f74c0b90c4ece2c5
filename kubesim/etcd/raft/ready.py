"""Ready: the work that a driver must do for its member, in this order.

    1. Send `messages`. They do not have to wait for the disk.
    2. Persist `snapshot`, `entries` and `hard_state`. A snapshot replaces the whole log, and an entry replaces
       all entries from its index on.
    3. Send `messages_after_append`: vote requests, votes and acknowledgements.
    4. Install `snapshot`, apply `committed_entries` and serve `read_states`.
    5. Call `advance()`.

Step 3 must follow step 2. Otherwise a member that crashes could vote twice in one term, or lose an entry that the
leader has counted toward a quorum. Steps 1 and 2 may overlap, and incoming messages may be stepped meanwhile.

Paper: figure 2 ("updated on stable storage before responding to RPCs"); thesis: 10.2.1. Upstream: rawnode.go.
"""

from collections.abc import Sequence

import msgspec

from kubesim.etcd.raft.confchange import ConfState
from kubesim.etcd.raft.messages import Entry, HardState, Message, Snapshot
from kubesim.etcd.raft.read_only import ReadState
from kubesim.etcd.raft.state import Role


class SoftState(msgspec.Struct, frozen=True, gc=False):
    """Volatile state: the known leader (or NONE), this member's role and the membership."""

    leader: int
    role: Role
    conf_state: ConfState


class Ready(msgspec.Struct, frozen=True, gc=False):
    """One batch of work. Fields that are None or empty need no action.

    `must_sync` is False if only the commit index changed. That write may be deferred, but must reach the disk with the
    next synced write, because membership changes rely on it. `soft_state` is set only when it has changed; reads that
    were sent to an old leader must then be retried. The state machine ignores entries whose data is None.
    """

    messages: Sequence[Message]
    snapshot: Snapshot | None
    entries: Sequence[Entry]
    hard_state: HardState | None
    must_sync: bool
    messages_after_append: Sequence[Message]
    committed_entries: Sequence[Entry]
    read_states: Sequence[ReadState]
    soft_state: SoftState | None
