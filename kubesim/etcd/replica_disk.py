"""The persistent state of a Raft member: its term, its vote, its log and its latest snapshot.

The disk is simulated: it is memory that survives a process crash and that faults can corrupt, wipe or fill.

Upstream: server/storage/storage.go.
"""

from kubesim.etcd.raft import ConfState, Entry, HardState, Ready, Snapshot


class ReplicaDisk:
    """The disk of the member with the Raft ID `number`. `voters` is the initial membership of the cluster."""

    def __init__(self, number: int, voters: tuple[int, ...]) -> None:
        self.number = number
        self.is_damaged = False
        self.is_full = False  # The database has reached --quota-backend-bytes, so the NOSPACE alarm is active.
        self.snapshot = Snapshot(conf_state=ConfState(voters))
        self.entries: list[Entry] = []  # The entries after the snapshot.
        self.hard_state = HardState()

    def save(self, ready: Ready) -> None:
        """Persists the snapshot, the entries and the hard state of a Ready."""
        if ready.snapshot is not None:
            self.snapshot = ready.snapshot
            self.entries = []
        if ready.entries:  # Entries from a new leader replace conflicting ones.
            del self.entries[ready.entries[0].index - self.snapshot.index - 1 :]
            self.entries += ready.entries
        self.hard_state = ready.hard_state or self.hard_state

    def save_snapshot(self, snapshot: Snapshot) -> None:
        """Persists a local snapshot and deletes the entries that it covers."""
        del self.entries[: snapshot.index - self.snapshot.index]
        self.snapshot = snapshot
