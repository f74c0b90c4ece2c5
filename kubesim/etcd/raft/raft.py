"""One member of a Raft cluster, as its driver uses it.

The driver calls `step`, `tick`, `propose` or `read_index`. Then `ready()` returns what has to be sent, persisted and
applied, and `advance()` confirms that it is done. This package does no I/O and reads no clock:

    while (ready := raft.ready()) is not None:
        send(ready.messages)
        disk.save(ready.snapshot, ready.entries, ready.hard_state)
        send(ready.promises)
        state_machine.apply(ready.snapshot, ready.committed_entries)
        raft.advance()

Left out: proposals and appends in separate threads, reads that trust the clock, reports of the transport (what
was lost shows by the next heartbeat).

Every member puts a change of members into force when it applies the entry. A leader that is no longer a voter goes on
for a moment: it does not count itself and hands over to one that is (`leader.resume`). Stop a removed member only when
it does not lead.

Paper: figure 2, "Rules for Servers", and 6; thesis: 4.2.2 (removing the leader). Upstream: rawnode.go, node.go, and
applyConfChange in raft.go.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence

import msgspec

from kubesim.etcd.raft import election, follower, leader
from kubesim.etcd.raft.confchange import ConfChange, ConfState, changed
from kubesim.etcd.raft.errors import ProposalDroppedError
from kubesim.etcd.raft.messages import NONE, Entry, EntryType, HardState, Message, MessageType, Snapshot
from kubesim.etcd.raft.replication import broadcast_append, maybe_commit
from kubesim.etcd.raft.state import Config, ReadState, Role, State

Handler = Callable[[State, Message], None]

EVERY_ROLE: Mapping[MessageType, Handler] = {
    MessageType.VOTE: election.handle_vote_request,
    MessageType.PRE_VOTE: election.handle_vote_request,
    MessageType.READ_INDEX_RESP: follower.handle_read_response,
}
FOLLOWING: Mapping[MessageType, Handler] = {
    **EVERY_ROLE,
    MessageType.APP: follower.handle_append,
    MessageType.HEARTBEAT: follower.handle_heartbeat,
    MessageType.SNAP: follower.handle_snapshot,
    MessageType.TIMEOUT_NOW: follower.handle_timeout_now,
    MessageType.PROP: follower.forward,
    MessageType.READ_INDEX: follower.forward,
    MessageType.TRANSFER_LEADER: follower.forward,
}
CAMPAIGNING: Mapping[MessageType, Handler] = {
    **FOLLOWING,
    MessageType.VOTE_RESP: election.handle_vote_response,
    MessageType.PRE_VOTE_RESP: election.handle_vote_response,
}
LEADING: Mapping[MessageType, Handler] = {
    **EVERY_ROLE,
    MessageType.APP_RESP: leader.handle_append_response,
    MessageType.HEARTBEAT_RESP: leader.handle_heartbeat_response,
    MessageType.PROP: leader.handle_proposal,
    MessageType.READ_INDEX: leader.read_index,
    MessageType.TRANSFER_LEADER: leader.handle_transfer,
}
HANDLERS: Mapping[Role, Mapping[MessageType, Handler]] = {
    Role.FOLLOWER: FOLLOWING,
    Role.PRE_CANDIDATE: CAMPAIGNING,
    Role.CANDIDATE: CAMPAIGNING,
    Role.LEADER: LEADING,
}


class Raft(State):
    """A member that starts, or starts again from what its driver persisted.

    All members of a new cluster begin with the same `Snapshot(conf_state=ConfState(voters=(1, 2, 3)))`, and so
    does one that joins later: it finds the others in the log. `applied` is the last entry that a persistent state
    machine already has; without one it is built anew from the snapshot. The only voter of a cluster elects itself
    at once.
    """

    def __init__(
        self,
        config: Config,
        snapshot: Snapshot,
        entries: Sequence[Entry] = (),
        hard_state: HardState | None = None,
        *,
        applied: int = 0,
    ) -> None:
        super().__init__(config, hard_state or HardState(), snapshot, entries)
        self._hard_state = HardState(self.term, self.vote, self.log.committed)
        self._soft_state = SoftState(NONE, Role.FOLLOWER, self.conf_state)
        self._ready: Ready | None = None
        self._own_promises: list[Message] = []  # Promises to itself: kept as soon as the disk has the Ready.
        self.log.commit_to(applied)
        self._apply(self.log.entries[: max(applied - self.log.offset, 0)])
        self._lead_if_alone()

    def step(self, message: Message) -> None:
        """Takes a message of another member. One that is late, doubled or from a stranger does no harm."""
        if message.term != self.term and message.term != 0 and not election.settle_term(self, message):
            return
        handler = HANDLERS[self.role].get(message.type)
        if handler is not None:
            handler(self, message)

    def tick(self) -> None:
        """The unit of time has passed, for instance 100 ms."""
        if self.role is Role.LEADER:
            leader.tick(self)
        else:
            election.tick(self)

    def campaign(self) -> None:
        """Stands for election now instead of after the timeout."""
        election.campaign(self)

    def propose(self, data: object, size: int = 0) -> None:
        """Proposes `data` as the next entry of the log; a follower forwards it to the leader.

        Raises ProposalDroppedError if it is certain that no entry was appended. Without an error it can still be
        lost: only its committed entry proves that it took effect. `size` is that of `data` in bytes, for the limit
        of a message; the size of a bytes object is known.
        """
        assert data is not None, "an entry without data is how a leader begins its term"
        self._propose(Entry(0, 0, data, size=len(data) if isinstance(data, bytes) else size))

    def propose_conf_change(self, change: ConfChange) -> None:
        """Proposes other members. A leader raises ConfChangeError if the change is not possible."""
        self._propose(Entry(0, 0, change, EntryType.CONF_CHANGE))

    def read_index(self, context: object) -> None:
        """Asks which index has to be applied before a read may be answered here: a ReadState with `context` says it.

        Raises ProposalDroppedError if no leader is known. The answer may be lost with a message or the leader:
        ask again.
        """
        self._require_leader()
        self.step(Message(MessageType.READ_INDEX, self.leader, self.id, context=context))

    def transfer_leader(self, to: int) -> None:
        """Transfers leadership to `to`. Until then, at most for an election timeout, proposals are refused."""
        self._require_leader()
        if self.role is Role.LEADER:
            leader.transfer(self, to)
        else:
            self.step(Message(MessageType.TRANSFER_LEADER, self.leader, self.id, context=to))

    def ready(self) -> Ready | None:
        """What to do now, in the order that `Ready` states, or None. Call `advance` before the next one."""
        assert self._ready is None, "the last Ready is not done: call advance()"
        log = self.log
        snapshot = self.snapshot_to_install
        hard_state = self._current_hard_state()
        soft_state = self._current_soft_state()
        if not (
            self.messages
            or self.promises
            or self.read_states
            or snapshot is not None
            or log.applied < log.committed
            or hard_state is not self._hard_state
            or soft_state is not self._soft_state
        ):
            return None
        entries = log.entries[log.stable - log.offset :]
        known = self._hard_state
        ready = self._ready = Ready(
            messages=self.messages,
            snapshot=snapshot,
            entries=entries,
            hard_state=None if hard_state is known else hard_state,
            must_sync=bool(entries or snapshot or hard_state.term != known.term or hard_state.vote != known.vote),
            promises=[message for message in self.promises if message.to != self.id],
            committed_entries=log.entries[log.applied - log.offset : log.committed - log.offset],
            read_states=self.read_states,
            soft_state=None if soft_state is self._soft_state else soft_state,
        )
        self._own_promises = [message for message in self.promises if message.to == self.id]
        self._hard_state = hard_state
        self._soft_state = soft_state
        self.messages = []
        self.promises = []
        self.read_states = []
        return ready

    def advance(self) -> None:
        """The last Ready is persisted, sent and applied."""
        ready = self._ready
        self._ready = None
        assert ready is not None, "there is no Ready that could be done"
        self.log.stable_to(ready.entries)
        if self.snapshot_to_install is ready.snapshot:
            self.snapshot_to_install = None
        self._apply(ready.committed_entries)
        for message in self._own_promises:
            self.step(message)
        if self.role is Role.LEADER:
            leader.resume(self)
        elif self.leader == NONE:
            self._lead_if_alone()

    def create_snapshot(self, data: object) -> Snapshot:
        """Keeps `data`, the state machine after the entry `log.applied`, for followers that are far behind.

        Persist what it returns, then call `compact`.
        """
        assert self._ready is None, "call advance() first: the state machine may not be at log.applied"
        assert self.snapshot_to_install is None, "there is a snapshot to install first"
        index = self.log.applied
        self.log.snapshot = Snapshot(index, self.log.term(index), self.conf_state, data)
        return self.log.snapshot

    def compact(self, index: int) -> None:
        """Forgets the entries up to `index`, for which a snapshot stands. A few are worth keeping for the slow."""
        self.log.compact(index)

    def _propose(self, entry: Entry) -> None:
        self._require_leader()
        if self.role is Role.LEADER:
            leader.propose(self, entry)
        else:
            self.messages.append(Message(MessageType.PROP, self.leader, self.id, entries=(entry,)))

    def _require_leader(self) -> None:
        if self.leader == NONE:
            raise ProposalDroppedError(f"member {self.id} knows no leader")

    def _apply(self, entries: Sequence[Entry]) -> None:
        """The state machine has these entries; changes of members are applied here."""
        for entry in entries:
            if entry.index > self.log.applied:
                self.log.applied = entry.index
                if entry.type is EntryType.CONF_CHANGE:
                    apply_conf_change(self, entry)

    def _lead_if_alone(self) -> None:
        """The only voter has no leader to wait for, so a cluster of one needs no ticks."""
        if self.role is Role.FOLLOWER and self.conf_state.voters == (self.id,) and not self.conf_state.joint:
            self.campaign()

    def _current_hard_state(self) -> HardState:
        """The same object as in the last Ready if term, vote and commit index are the same."""
        known = self._hard_state
        if known.commit == self.log.committed and known.term == self.term and known.vote == self.vote:
            return known
        return HardState(self.term, self.vote, self.log.committed)

    def _current_soft_state(self) -> SoftState:
        """The same object as in the last Ready if leader, role and members are the same."""
        known = self._soft_state
        if known.leader == self.leader and known.role is self.role and known.conf_state is self.conf_state:
            return known
        return SoftState(self.leader, self.role, self.conf_state)


def apply_conf_change(state: State, entry: Entry) -> None:
    """From now on the members are those after the change in `entry`."""
    assert isinstance(entry.data, ConfChange)
    conf = state.conf_state = changed(state.conf_state, entry.data)
    if state.role is not Role.LEADER:
        return
    if state.transferee not in conf.voters:
        state.transferee = NONE
    for member in [member for member in state.progress if member not in conf.members]:
        del state.progress[member]
    for member in conf.members:
        if member not in state.progress:
            state.progress[member] = state.new_progress()
            state.progress[member].recent_active = True  # It had no chance to answer yet.
    maybe_commit(state)
    broadcast_append(state)


# -- ready ---------------------------------------------------------------------------------------------
# What a driver has to do for its member, and in which order.
#
#     1. send `messages`                                   (a slow disk need not hold them up)
#     2. persist `snapshot`, `entries` and `hard_state`    (a snapshot replaces the whole log, an entry the one at its
#                                                           index and all after it)
#     3. send `promises`                                   (votes, requests for votes, acknowledgements)
#     4. install `snapshot`, apply `committed_entries`, answer `read_states`
#     5. call `advance()`
#
# A member that sends a promise before the disk has what it says can break its word after a crash: it votes
# twice in a term, or loses an entry that a leader has counted. Steps 1 and 2 may overlap; messages may be stepped
# meanwhile.
#
# Paper: figure 2 ("updated on stable storage before responding to RPCs"); thesis: 10.2.1. Upstream: rawnode.go.


class SoftState(msgspec.Struct, frozen=True, gc=False):
    """The leader that this member knows (or NONE), its own role and all members. Not persisted."""

    leader: int
    role: Role
    conf_state: ConfState


class Ready(msgspec.Struct, frozen=True, gc=False):
    """One round of work. A field that is None or empty needs none.

    `must_sync` is False if only the commit index changed. That may wait for the next write that is synced, and has
    to be on the disk with it: changes of members rely on that. `soft_state` is there when it changed: reads that
    wait for an old leader have to be asked again. An entry whose data is None has no meaning for the state machine.
    """

    messages: Sequence[Message]
    snapshot: Snapshot | None
    entries: Sequence[Entry]
    hard_state: HardState | None
    must_sync: bool
    promises: Sequence[Message]
    committed_entries: Sequence[Entry]
    read_states: Sequence[ReadState]
    soft_state: SoftState | None
