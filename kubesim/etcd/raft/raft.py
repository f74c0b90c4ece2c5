"""The API of one Raft member, for the code that drives it.

The driver calls `step`, `tick`, `propose` or `read_index`. Then `ready()` returns what must be sent, persisted and
applied, and `advance()` confirms that this is done. This package does no I/O and reads no clock:

    while (ready := raft.ready()) is not None:
        send(ready.messages)
        disk.save(ready.snapshot, ready.entries, ready.hard_state)
        send(ready.messages_after_append)
        state_machine.apply(ready.snapshot, ready.committed_entries)
        raft.advance()

Left out: asynchronous storage writes, lease-based reads, and failure reports from the transport (the next heartbeat
detects lost messages).

A membership change takes effect on each member when it applies the entry. A leader that is no longer a voter stops
counting itself and transfers leadership to a voter (`leader.resume`). Do not stop a removed member while it is still
the leader.

Paper: figure 2, "Rules for Servers", and 6; thesis: 4.2.2 (removing the leader). Upstream: rawnode.go, node.go, and
applyConfChange in raft.go.
"""

from collections.abc import Callable, Mapping, Sequence

from kubesim.etcd.raft import election, follower, leader
from kubesim.etcd.raft.confchange import ConfChange, next_conf_state
from kubesim.etcd.raft.errors import ProposalDroppedError
from kubesim.etcd.raft.messages import NONE, Entry, EntryType, HardState, Message, MessageType, Snapshot
from kubesim.etcd.raft.ready import Ready, SoftState
from kubesim.etcd.raft.replication import bcast_append, maybe_commit
from kubesim.etcd.raft.state import Config, Role, State

Handler = Callable[[State, Message], None]

EVERY_ROLE: Mapping[MessageType, Handler] = {
    MessageType.VOTE: election.handle_vote_request,
    MessageType.PRE_VOTE: election.handle_vote_request,
    MessageType.READ_INDEX_RESP: follower.handle_read_response,
}
FOLLOWING: Mapping[MessageType, Handler] = {
    **EVERY_ROLE,
    MessageType.APP: follower.handle_append_entries,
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
    """A Raft member, either new or restarted from the state that its driver persisted.

    All members of a new cluster start from the same `Snapshot(conf_state=ConfState(voters=(1, 2, 3)))`. So does a
    member that joins later, which learns of later changes from the log. `applied` is the last entry already in a
    persistent state machine; by default the state machine is rebuilt from the snapshot. A single voter elects itself
    immediately.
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
        self._messages_to_self: list[Message] = []  # Addressed to this member, and stepped once the Ready is persisted.
        self.log.commit_to(applied)
        self._apply(self.log.entries[: max(applied - self.log.offset, 0)])
        self._campaign_if_single_voter()

    def step(self, message: Message) -> None:
        """Handles a message. Delayed and duplicated messages, and those from unknown members, are harmless."""
        if message.term != self.term and message.term != 0 and not election.handle_term_mismatch(self, message):
            return
        handler = HANDLERS[self.role].get(message.type)
        if handler is not None:
            handler(self, message)

    def tick(self) -> None:
        """Advances the logical clock by one tick, which is the heartbeat interval in etcd."""
        if self.role is Role.LEADER:
            leader.tick(self)
        else:
            election.tick(self)

    def campaign(self) -> None:
        """Starts an election without waiting for the election timeout."""
        election.campaign(self)

    def propose(self, data: object, size: int = 0) -> None:
        """Proposes `data` as the next log entry. A follower forwards it to the leader.

        Raises ProposalDroppedError if it is certain that no entry was appended. An accepted proposal can still be lost
        until its entry is committed. `size` is the size of `data` in bytes, and is not needed for a bytes object.
        """
        assert data is not None, "None is reserved for the no-op entry of a new leader"
        self._propose(Entry(0, 0, data, size=len(data) if isinstance(data, bytes) else size))

    def propose_conf_change(self, change: ConfChange) -> None:
        """Proposes a membership change. A leader raises ConfChangeError if the change is not possible."""
        self._propose(Entry(0, 0, change, EntryType.CONF_CHANGE))

    def read_index(self, context: object) -> None:
        """Starts a linearizable read. A later Ready has a ReadState with `context` and the index to wait for.

        Raises ProposalDroppedError if no leader is known. The request may be lost, so the caller must retry.
        """
        self._require_leader()
        self.step(Message(MessageType.READ_INDEX, self.leader, self.id, context=context))

    def transfer_leader(self, to: int) -> None:
        """Transfers leadership to `to`. Proposals are rejected during the transfer, for at most an election timeout."""
        self._require_leader()
        if self.role is Role.LEADER:
            leader.transfer(self, to)
        else:
            self.step(Message(MessageType.TRANSFER_LEADER, self.leader, self.id, context=to))

    def ready(self) -> Ready | None:
        """Returns the next batch of work, or None. Call `advance` before calling this again."""
        assert self._ready is None, "the last Ready is not done: call advance()"
        log = self.log
        snapshot = self.snapshot_to_install
        hard_state = self._current_hard_state()
        soft_state = self._current_soft_state()
        if not (
            self.messages
            or self.messages_after_append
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
            messages_after_append=[message for message in self.messages_after_append if message.to != self.id],
            committed_entries=log.next_committed_entries(),
            read_states=self.read_states,
            soft_state=None if soft_state is self._soft_state else soft_state,
        )
        self._messages_to_self = [message for message in self.messages_after_append if message.to == self.id]
        self._hard_state = hard_state
        self._soft_state = soft_state
        self.messages = []
        self.messages_after_append = []
        self.read_states = []
        return ready

    def advance(self) -> None:
        """Confirms that the last Ready has been persisted, sent and applied."""
        ready = self._ready
        self._ready = None
        assert ready is not None, "there is no Ready to confirm"
        self.log.stable_to(ready.entries)
        if ready.snapshot is not None:
            self.log.applied = ready.snapshot.index
        if self.snapshot_to_install is ready.snapshot:
            self.snapshot_to_install = None
        self._apply(ready.committed_entries)
        for message in self._messages_to_self:
            self.step(message)
        if self.role is Role.LEADER:
            leader.resume(self)
        elif self.leader == NONE:
            self._campaign_if_single_voter()

    def create_snapshot(self, data: object) -> Snapshot:
        """Stores `data`, the state machine at `log.applied`, as the snapshot for followers that are far behind.

        Persist the result, then call `compact`.
        """
        assert self._ready is None, "call advance() first: the state machine may not be at log.applied"
        assert self.snapshot_to_install is None, "there is a snapshot to install first"
        index = self.log.applied
        self.log.snapshot = Snapshot(index, self.log.term(index), self.conf_state, data)
        return self.log.snapshot

    def compact(self, index: int) -> None:
        """Discards the entries up to `index`, which a snapshot must cover."""
        self.log.compact(index)

    def _propose(self, entry: Entry) -> None:
        self._require_leader()
        if self.role is Role.LEADER:
            leader.propose(self, entry)
        else:
            self.messages.append(Message(MessageType.PROP, self.leader, self.id, entries=(entry,)))

    def _require_leader(self) -> None:
        if self.leader == NONE:
            raise ProposalDroppedError(f"member {self.id} has no leader")

    def _apply(self, entries: Sequence[Entry]) -> None:
        """Advances the applied index over these entries, and applies the membership changes among them."""
        for entry in entries:
            self.log.applied = entry.index
            # A snapshot that has arrived since the Ready was taken has already set a later membership.
            if entry.type is EntryType.CONF_CHANGE and entry.index > self.log.offset:
                apply_conf_change(self, entry)

    def _campaign_if_single_voter(self) -> None:
        """Elects a single voter immediately, so that a cluster of one needs no ticks."""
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
    """Switches to the configuration that results from the change in `entry`."""
    assert isinstance(entry.data, ConfChange)
    conf = state.conf_state = next_conf_state(state.conf_state, entry.data)
    if state.role is not Role.LEADER:
        return
    if state.lead_transferee not in conf.voters:
        state.lead_transferee = NONE
    for member in [member for member in state.progress if member not in conf.members]:
        del state.progress[member]
    for member in conf.members:
        if member not in state.progress:
            state.progress[member] = state.new_progress()
            state.progress[member].recent_active = True  # It has had no chance to respond yet.
    maybe_commit(state)
    bcast_append(state)
