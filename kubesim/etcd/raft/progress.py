"""The leader's view of each follower's log, and flow control for sending to it.

    PROBE      the last matching index is unknown: send one message and wait for the response
    REPLICATE  the logs match: pipeline new entries, up to a limit of messages in flight
    SNAPSHOT   the follower needs compacted entries: a snapshot was sent, and replication is paused

Paper: `nextIndex[]` and `matchIndex[]` in figure 2; thesis: 10.2.1 (pipelining). Upstream: tracker/.
"""

from collections import deque
from enum import StrEnum


class ProgressState(StrEnum):
    """How the leader replicates to a follower."""

    PROBE = "StateProbe"
    REPLICATE = "StateReplicate"
    SNAPSHOT = "StateSnapshot"


class Progress:
    """The replication progress of one follower. Invariant: match < next.

    `match`: the highest index known to be replicated.
    `next`: the index of the next entry to send. The entries in between are in flight.
    `commit`: the commit index that the follower has reported.
    `commit_sent`: the last commit index that was sent to it.
    `inflights`: the last index of each unacknowledged message with entries.
    `recent_active`: whether it has responded since the last quorum check.
    """

    __slots__ = (
        "commit",
        "commit_sent",
        "inflights",
        "inflights_max",
        "match",
        "next",
        "paused",
        "recent_active",
        "state",
    )

    def __init__(self, next_index: int, inflights_max: int, *, recent_active: bool = False) -> None:
        self.match = 0
        self.next = next_index
        self.commit = 0
        self.commit_sent = 0
        self.state = ProgressState.PROBE
        self.paused = False  # In PROBE: waiting for the response to an append or to a heartbeat.
        self.inflights: deque[int] = deque()
        self.inflights_max = inflights_max
        self.recent_active = recent_active

    @property
    def full(self) -> bool:
        """Whether the limit of messages in flight has been reached."""
        return len(self.inflights) >= self.inflights_max

    def become_probe(self) -> None:
        """Starts probing for the last matching index, after a message was lost or rejected."""
        self._become(ProgressState.PROBE, self.match + 1)

    def become_replicate(self) -> None:
        """Starts pipelining entries after `match`."""
        self._become(ProgressState.REPLICATE, self.match + 1)

    def become_snapshot(self, index: int) -> None:
        """Records that a snapshot up to `index` was sent."""
        self._become(ProgressState.SNAPSHOT, index + 1)

    def sent_entries(self, last_index: int, commit: int) -> None:
        """Records that the entries from `next` to `last_index` were sent. There may be none."""
        self.commit_sent = commit
        if self.state is ProgressState.PROBE:
            self.paused = True
        elif last_index >= self.next:
            self.next = last_index + 1
            self.inflights.append(last_index)

    def maybe_update(self, index: int) -> bool:
        """Records an acknowledgement of all entries up to `index`. Returns False if it is stale."""
        inflights = self.inflights
        while inflights and inflights[0] <= index:
            inflights.popleft()
        if index <= self.match:
            return False
        self.match = index
        if index >= self.next:
            self.next = index + 1
        return True

    def maybe_decr_to(self, rejected: int, possible_match: int) -> bool:
        """Decreases `next` after the follower rejected the entry at `rejected`. The logs may match at `possible_match`.

        Returns False if the rejection is stale, because it belongs to an earlier message.
        """
        if self.state is ProgressState.REPLICATE:
            if rejected <= self.match:
                return False
            self.become_probe()
        elif self.state is ProgressState.SNAPSHOT or rejected != self.next - 1:
            return False
        self.next = max(min(rejected, possible_match + 1), self.match + 1)
        self.paused = False
        return True

    def _become(self, state: ProgressState, next_index: int) -> None:
        self.state = state
        self.next = next_index
        self.paused = False
        self.inflights.clear()
        self.commit_sent = self.commit
