"""Linearizable reads without a log entry (ReadIndex).

The leader records its commit index when a read arrives. It then confirms that it is still the leader: a quorum must
respond to a heartbeat sent after that moment. The member that received the read serves it from its own state machine,
once it has applied the log up to the recorded index. One heartbeat confirms all earlier reads, so reads are numbered.

Thesis: 6.4. Upstream: read_only.go.
"""

from collections import deque
from collections.abc import Sequence

import msgspec

from kubesim.etcd.raft.messages import Message
from kubesim.etcd.raft.quorum import committed_index


class ReadState(msgspec.Struct, frozen=True, gc=False):
    """The read identified by `context` may be served once the log is applied up to `index`."""

    index: int
    context: object


class ReadOnly:
    """The reads that wait for a quorum to confirm the leader."""

    def __init__(self) -> None:
        self.last = 0  # The number of the newest read, which every heartbeat carries.
        self._waiting: deque[tuple[int, int, Message]] = deque()  # Number, commit index, request.
        self._acknowledged: dict[int, int] = {}

    def __bool__(self) -> bool:
        return bool(self._waiting)

    def add_request(self, commit: int, request: Message) -> None:
        """Adds a read that arrived when the commit index was `commit`."""
        self.last += 1
        self._waiting.append((self.last, commit, request))

    def recv_ack(self, member: int, number: int) -> None:
        """Records that `member` responded to a heartbeat sent after the read `number` arrived."""
        self._acknowledged[member] = max(number, self._acknowledged.get(member, 0))

    def advance(self, *majorities: Sequence[int]) -> list[tuple[int, Message]]:
        """Removes and returns the reads that a majority of each set of voters has confirmed, as (commit, request)."""
        number = min(committed_index([self._acknowledged.get(voter, 0) for voter in voters]) for voters in majorities)
        found = []
        while self._waiting and self._waiting[0][0] <= number:
            _, commit, request = self._waiting.popleft()
            found.append((commit, request))
        return found
