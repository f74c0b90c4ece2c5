"""The replicated log.

    1 ....... offset │ offset+1 ....... applied ....... committed ....... last_index
    (in the snapshot)│                                     stable is anywhere up to last_index

Committed entries never change. Later entries may be overwritten by a new leader. The driver has persisted the log up to
`stable`, and applied it to the state machine up to `applied`. After a snapshot from the leader, `applied` stays below
`offset` until the driver has installed that snapshot.

Log Matching (paper, 5.3): if two logs have an entry with the same index and term, they are identical up to that entry.
So a follower needs to check only the entry just before the new ones.

Paper: 5.3 (replication), 7 (compaction). Upstream: log.go, log_unstable.go.
"""

from collections.abc import Sequence

from kubesim.etcd.raft.messages import Entry, Snapshot

ENTRY_OVERHEAD = 16  # Bytes for the term and index of an entry in a message.


class RaftLog:
    """The log entries, and how far they are persisted, committed and applied.

    The entries up to `offset` are compacted, and `offset_term` is the term of the last of them. The snapshot may be
    newer, because some entries are kept for followers that are slightly behind.
    """

    __slots__ = ("applied", "committed", "entries", "last_index", "offset", "offset_term", "snapshot", "stable")

    def __init__(self, snapshot: Snapshot, entries: Sequence[Entry] = ()) -> None:
        self.snapshot = snapshot
        self.restore(snapshot)
        self.extend(entries)
        self.stable = self.last_index
        self.applied = snapshot.index

    def restore(self, snapshot: Snapshot) -> None:
        """Resets the log to `snapshot`, which contains only committed entries."""
        self.snapshot = snapshot
        self.entries: list[Entry] = []
        self.offset = self.last_index = self.stable = self.committed = snapshot.index
        self.offset_term = snapshot.term

    @property
    def last_term(self) -> int:
        """The term of the last entry."""
        return self.entries[-1].term if self.entries else self.offset_term

    def next_committed_entries(self) -> list[Entry]:
        """The committed entries that are neither applied nor covered by a snapshot that is still to be installed."""
        return self.entries[max(self.applied - self.offset, 0) : self.committed - self.offset]

    def term(self, index: int) -> int:
        """The term of the entry at `index`, or 0 if it is compacted or does not exist."""
        position = index - self.offset
        if position > 0:
            return self.entries[position - 1].term if index <= self.last_index else 0
        return self.offset_term if position == 0 else 0

    def slice(self, first: int, last: int, size_max: int) -> tuple[Entry, ...]:
        """The entries from `first` to `last`, as many as fit in `size_max`, but at least one."""
        entries = self.entries[first - self.offset - 1 : last - self.offset]
        if len(entries) > 1:
            size = 0
            for count, entry in enumerate(entries):
                size += entry.size + ENTRY_OVERHEAD
                if size > size_max and count > 0:
                    return tuple(entries[:count])
        return tuple(entries)

    def extend(self, entries: Sequence[Entry]) -> None:
        """Appends entries that follow the last one."""
        if entries:
            assert entries[0].index == self.last_index + 1, "a log has no holes"
            self.entries.extend(entries)
            self.last_index = entries[-1].index

    def maybe_append(self, index: int, term: int, entries: Sequence[Entry]) -> bool:
        """The follower's side of AppendEntries. Returns False if the log has no entry with this index and term.

        The log is truncated only at the first conflicting entry (paper, figure 2, step 3). A delayed message may repeat
        existing entries, and the entries after them must stay because they have been acknowledged.
        """
        if self.term(index) != term:
            return False
        for position, entry in enumerate(entries):
            if entry.index > self.last_index:
                self.extend(entries[position:])
                break
            if self.term(entry.index) != entry.term:
                self.truncate(entry.index)
                self.extend(entries[position:])
                break
        return True

    def truncate(self, first: int) -> None:
        """Deletes the entries from `first` on, which conflict with the leader's."""
        assert first > self.committed, f"entry {first} is committed and cannot be replaced"
        del self.entries[first - self.offset - 1 :]
        self.last_index = first - 1
        self.stable = min(self.stable, self.last_index)

    def commit_to(self, index: int) -> None:
        """Commits up to `index`. The commit index never decreases."""
        if index > self.committed:
            assert index <= self.last_index, f"entry {index} cannot be committed: the log ends at {self.last_index}"
            self.committed = index

    def stable_to(self, persisted: Sequence[Entry]) -> None:
        """Records that these entries are persisted, ignoring any that have been overwritten since."""
        for entry in reversed(persisted):
            if self.term(entry.index) == entry.term:
                self.stable = max(self.stable, entry.index)
                return

    def is_up_to_date(self, last_index: int, last_term: int) -> bool:
        """Whether a log with this last entry is at least as up to date as this log (paper, 5.4.1)."""
        mine = self.last_term
        return last_term > mine or (last_term == mine and last_index >= self.last_index)

    def find_conflict_by_term(self, index: int, term: int) -> int:
        """The last index up to `index` whose term is at most `term`.

        Terms only increase along a log, so a log with `term` at `index` cannot match this one after the result. This
        lets a leader skip a whole term in one step (paper, end of 5.3).
        """
        index = min(index, self.last_index)
        while index > self.offset and self.term(index) > term:
            index -= 1
        return index

    def compact(self, index: int) -> None:
        """Discards the entries up to `index`, which the snapshot must cover."""
        assert index <= self.snapshot.index, f"no snapshot covers entry {index}"
        if index > self.offset:
            self.offset_term = self.term(index)
            del self.entries[: index - self.offset]
            self.offset = index
