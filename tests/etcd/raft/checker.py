"""The safety properties of Raft (figure 3 of the paper), checked over all members at every step of a run."""

from kubesim.etcd.raft import Entry, Raft, Ready, Role


class Checker:
    """Sees what no member sees: all of them.

    Logs are compared by induction: if an entry's name (term, index) always stands for the same data and the same
    entry before it, two logs that share an entry share everything before.
    """

    def __init__(self) -> None:
        self.leaders: dict[int, int] = {}  # Of each term.
        self.entries: dict[tuple[int, int], tuple[int, Entry]] = {}  # By term and index: the term before, the entry.
        self.committed: dict[int, Entry] = {}
        self.committed_in: dict[int, int] = {}  # The first term in which an entry was seen to be committed.
        self.commit = 0  # The highest commit index of any member.

    def persisted(self, raft: Raft, ready: Ready) -> None:
        """A member has done the first part of a Ready."""
        for entry in ready.entries:
            before = raft.log.term(entry.index - 1)
            if raft.log.term(entry.index) == entry.term and entry.index > raft.log.offset + 1:
                known = self.entries.setdefault((entry.term, entry.index), (before, entry))
                assert known == (before, entry), f"Log Matching: {known} and {before, entry}"

    def applied(self, raft: Raft, ready: Ready, state_machine: list[object]) -> None:
        """A member has done a whole Ready; `state_machine` is all the data that it applied."""
        for entry in ready.committed_entries:
            known = self.committed.setdefault(entry.index, entry)
            assert known == entry, f"State Machine Safety: {known} and {entry} were applied"
            self.committed_in.setdefault(entry.index, raft.term)
        self.commit = max(self.commit, raft.log.committed)
        if ready.snapshot is not None:
            expected = [self.committed[index].data for index in range(1, raft.log.applied + 1) if self._is_data(index)]
            assert state_machine == expected, "State Machine Safety: the snapshot is another history"
        for state in ready.read_states:
            assert isinstance(state.context, int)
            assert state.index >= state.context, "a read would miss what was committed before it was asked"
        self.leads(raft)

    def leads(self, raft: Raft) -> None:
        """Election Safety and Leader Completeness, if this member leads a term that is new."""
        if raft.role is not Role.LEADER or self.leaders.get(raft.term) == raft.id:
            return
        assert raft.term not in self.leaders, f"Election Safety: two leaders in term {raft.term}"
        self.leaders[raft.term] = raft.id
        for index, entry in self.committed.items():
            if index > raft.log.offset and self.committed_in[index] < raft.term:
                assert raft.log.term(index) == entry.term, f"Leader Completeness: {entry} is committed and missing"

    def _is_data(self, index: int) -> bool:
        return self.committed[index].data is not None and self.committed[index].type == "EntryNormal"
