"""The changes of each revision, in order. Unsynced watchers catch up from this log.

A change has two numbers. Its *main* revision counts the transactions that changed something. Its *sub* revision is its
position within that transaction, starting at 0. Clients see only the main revision. Sub revisions determine the order
of watch events.

Main revisions have no gaps, so the log is a list indexed by revision. Almost every transaction of an API server changes
one key, so such an entry is the KeyValue itself, which saves a tuple.

Upstream: server/storage/mvcc/revision.go. There, the key order of the bbolt database serves as the log.
"""

from collections.abc import Iterator

from kubesim.etcd.messages import KeyValue

EMPTY_STORE_REVISION = 1  # The revision of a new store. The first write creates revision 2.

Changes = tuple[KeyValue, ...]


class RevisionLog:
    """The changes of every main revision from `first` on; a tombstone is a KeyValue of version 0."""

    __slots__ = ("_entries", "first")

    def __init__(self) -> None:
        self.first = EMPTY_STORE_REVISION + 1  # Invariant: the main revision of _entries[0].
        self._entries: list[KeyValue | Changes] = []

    @property
    def last(self) -> int:
        """The newest revision in the log, or `first - 1` if the log is empty."""
        return self.first + len(self._entries) - 1

    def append(self, changes: list[KeyValue]) -> None:
        """Adds the next main revision."""
        self._entries.append(changes[0] if len(changes) == 1 else tuple(changes))

    def at(self, revision: int) -> Changes:
        """The changes of `revision`, ordered by sub revision."""
        position = revision - self.first
        assert position >= 0, f"revision {revision} is no longer in the log, which begins at {self.first}"
        entry = self._entries[position]
        return entry if isinstance(entry, tuple) else (entry,)

    def since(self, revision: int) -> Iterator[KeyValue]:
        """Every change of `revision` and later, in order."""
        for main in range(max(revision, EMPTY_STORE_REVISION + 1), self.last + 1):
            yield from self.at(main)

    def copy(self) -> RevisionLog:
        """Returns a copy that later changes do not affect."""
        log = RevisionLog()
        log.first = self.first
        log._entries = self._entries.copy()
        return log

    def remove(self, kv: KeyValue) -> None:
        """Removes one change. Its revision stays in the log, even if it is now empty."""
        rest = tuple([other for other in self.at(kv.mod_revision) if other is not kv])
        self._entries[kv.mod_revision - self.first] = rest[0] if len(rest) == 1 else rest

    def compact(self, revision: int) -> None:
        """Removes all revisions before `revision`."""
        if revision > self.first:
            del self._entries[: revision - self.first]
            self.first = revision
