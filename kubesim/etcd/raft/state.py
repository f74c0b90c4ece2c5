"""The state of a Raft member (the box "State" in figure 2 of the paper), and the transitions between its roles.

                 times out,            wins a majority
                 asks for votes        of the votes
    ┌──────────┐            ┌───────────┐            ┌────────┐
    │ follower │ ─────────► │ candidate │ ─────────► │ leader │
    └──────────┘            └───────────┘            └────────┘
         ▲   sees a leader or a higher term    │           │
         └─────────────────────────────────────┴───────────┘

The rules are in election.py, follower.py, leader.py and replication.py. Their functions modify this state, and append
outgoing messages to `messages` and `messages_after_append`.

Paper: 5.1, figure 4. Upstream: raft.go, the struct raft and its become* functions.
"""

from collections.abc import Callable, Sequence
from enum import StrEnum

import msgspec

from kubesim.etcd.raft.confchange import ConfState
from kubesim.etcd.raft.log import RaftLog
from kubesim.etcd.raft.messages import NONE, Entry, HardState, Message, Snapshot
from kubesim.etcd.raft.progress import Progress
from kubesim.etcd.raft.read_only import ReadOnly, ReadState
from kubesim.sim.rules import Decision


class Config(msgspec.Struct, frozen=True):
    """The settings of a member. `id` must be positive, and must never be reused for another member.

    `randrange(n)` returns a number from 0 to n-1, like the method of `random.Random`. It randomizes the election
    timeout, so that split votes are rare. `max_size_per_message` limits the entries in one MsgApp, in bytes.
    """

    id: int
    randrange: Callable[[int], int]
    election_tick: int = 10
    heartbeat_tick: int = 1
    pre_vote: bool = True
    check_quorum: bool = True
    max_size_per_message: int = 1024 * 1024
    max_inflight_messages: int = 512
    name_of: Callable[[int], str] = str  # A member's name in decisions.

    def __post_init__(self) -> None:
        """Validates the settings."""
        if self.id <= NONE:
            raise ValueError(f"a member ID must be positive, not {self.id}")
        if not 0 < self.heartbeat_tick < self.election_tick:
            raise ValueError(
                f"heartbeat_tick must be positive and less than election_tick, "
                f"not {self.heartbeat_tick} and {self.election_tick}"
            )
        if self.max_inflight_messages < 1:
            raise ValueError(f"max_inflight_messages must be at least 1, not {self.max_inflight_messages}")


class Role(StrEnum):
    """The role of a member. A pre-candidate checks that it could win an election before it starts one."""

    FOLLOWER = "StateFollower"
    PRE_CANDIDATE = "StatePreCandidate"
    CANDIDATE = "StateCandidate"
    LEADER = "StateLeader"


class State:
    """The state of one member. `term`, `vote` and the log are persistent, and the rest is rebuilt after a restart."""

    def __init__(self, config: Config, hard_state: HardState, snapshot: Snapshot, entries: Sequence[Entry]) -> None:
        self.config = config
        self.id = config.id
        self.term = hard_state.term
        self.vote = hard_state.vote
        self.log = RaftLog(snapshot, entries)
        self.log.commit_to(hard_state.commit)
        self.conf_state: ConfState = snapshot.conf_state
        self.role = Role.FOLLOWER
        self.leader = NONE

        # Candidate state.
        self.votes: dict[int, bool] = {}

        # Leader state.
        self.progress: dict[int, Progress] = {}  # For all members, including the leader.
        self.pending_conf_index = 0  # No membership change may be proposed until this entry is applied.
        self.lead_transferee = NONE  # The member that leadership is being transferred to.
        self.read_only = ReadOnly()
        self.pending_read_index_messages: list[Message] = []  # They wait for the first commit of the term.

        # Ticks since the last message from the leader or, on a leader, since the last quorum check.
        self.election_elapsed = 0
        self.heartbeat_elapsed = 0
        self.election_timeout = 0
        self.reset_randomized_election_timeout()

        # The content of the next Ready.
        self.messages: list[Message] = []  # May be sent immediately.
        self.messages_after_append: list[Message] = []  # May be sent only after the state is persisted.
        self.read_states: list[ReadState] = []
        self.snapshot_to_install: Snapshot | None = None

        self.decisions: list[Decision] = []  # Why the role changed or a vote was cast. The driver empties this list.

    def become_follower(self, term: int, leader: int) -> None:
        """Becomes a follower of `leader`, which may be NONE."""
        self._reset(Role.FOLLOWER, term)
        self.leader = leader

    def become_pre_candidate(self) -> None:
        """Starts a pre-vote. The term does not change, so a member that cannot win does not disrupt the leader."""
        self.role = Role.PRE_CANDIDATE
        self.leader = NONE
        self.votes = {}
        self.election_elapsed = 0
        self.reset_randomized_election_timeout()

    def become_candidate(self) -> None:
        """Starts a new term and votes for itself."""
        self._reset(Role.CANDIDATE, self.term + 1)
        self.vote = self.id

    def become_leader(self) -> None:
        """Becomes the leader, and starts probing each follower's log."""
        self._reset(Role.LEADER, self.term)
        self.leader = self.id
        self.pending_conf_index = self.log.last_index
        self.progress = {member: self.new_progress() for member in self.conf_state.members}

    def new_progress(self) -> Progress:
        """The initial progress of a follower, which is assumed to be up to date until it rejects an append."""
        return Progress(self.log.last_index + 1, self.config.max_inflight_messages)

    def reset_randomized_election_timeout(self) -> None:
        """Picks a timeout between one and two times `election_tick`, to make split votes rare (paper, 5.2)."""
        ticks = self.config.election_tick
        self.election_timeout = ticks + self.config.randrange(ticks)

    @property
    def promotable(self) -> bool:
        """Whether this member may campaign: it is a voter and has no pending snapshot."""
        return self.id in self.conf_state.voters + self.conf_state.voters_outgoing and self.snapshot_to_install is None

    @property
    def quorum(self) -> int:
        """The number of votes that form a majority of the current voters."""
        return len(self.conf_state.voters) // 2 + 1

    @property
    def committed_entry_in_current_term(self) -> bool:
        """Whether an entry of this term is committed. Only then is a leader's commit index up to date (paper, 8)."""
        return self.log.term(self.log.committed) == self.term

    def _reset(self, role: Role, term: int) -> None:
        """Resets the volatile state for a new role. A new term also resets the vote."""
        if term != self.term:
            self.term = term
            self.vote = NONE
        self.role = role
        self.leader = NONE
        self.votes = {}
        self.progress = {}
        self.lead_transferee = NONE
        self.read_only = ReadOnly()
        self.pending_read_index_messages = []
        self.election_elapsed = self.heartbeat_elapsed = 0
        self.reset_randomized_election_timeout()
