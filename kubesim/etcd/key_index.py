"""The life of one key: all its revisions that were not compacted away.

A key lives in *generations*. The first put creates it and starts a generation (create_revision, version
1); each further put adds a revision; a delete ends the generation with a *tombstone*. A later put starts a
new generation, so create_revision moves on and version begins at 1 again. For instance

    put at 2, put at 3, delete at 5, put at 8     ->     {2, 3, 5 (tombstone)}, {8}

Upstream keeps only revision numbers here and the values in bbolt. In memory the KeyValue can stand for
both: it knows its create and mod revision and its version, and a tombstone is one of version 0. So the
generations need no lists of their own: they are the stretches up to each tombstone.

Upstream: server/storage/mvcc/key_index.go.
"""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections.abc import Iterator
from operator import attrgetter

from kubesim.etcd.messages import KeyValue

_mod_revision = attrgetter("mod_revision")


class KeyIndex:
    """The revisions of one key, oldest first; never empty while the key is known."""

    __slots__ = ("revisions",)

    def __init__(self, first: KeyValue) -> None:
        self.revisions = [first]

    def at(self, revision: int) -> KeyValue | None:
        """The key as it was at `revision`; None if it did not exist then."""
        kv = self.revisions[-1]
        if kv.mod_revision > revision:
            position = bisect_right(self.revisions, revision, key=_mod_revision)
            kv = self.revisions[max(0, position - 1)]
            if position == 0 and kv.create_revision > revision:
                return (
                    None  # Else what it was then is forgotten (`compaction.thin`), and this is the next that is known.
                )
        return kv if kv.version else None

    def since(self, revision: int) -> list[KeyValue]:
        """Every change from `revision` on, tombstones included."""
        return self.revisions[bisect_left(self.revisions, revision, key=_mod_revision) :]

    def thin(self, revision: int) -> list[KeyValue]:
        """Forgets what was overwritten at or before `revision`, unless the key was deleted meanwhile; what that was."""
        kept = bisect_right(self.revisions, revision, key=_mod_revision) - 1
        forgotten = self.revisions[: max(0, kept)]
        if not all(kv.version for kv in self.revisions[: kept + 1]):
            return []
        del self.revisions[: len(forgotten)]
        return forgotten

    def compact(self, revision: int) -> bool:
        """Forgets what was overwritten at or before `revision`; True if nothing is left of the key.

        The state at `revision` stays readable. A tombstone goes too, since a key that is not known does
        not exist either, but one of exactly `revision` stays: a watch may begin there and must see it.
        """
        kept = bisect_right(self.revisions, revision, key=_mod_revision)
        if kept:
            newest = self.revisions[kept - 1]
            if newest.version or newest.mod_revision == revision:
                kept -= 1
            del self.revisions[:kept]
        return not self.revisions


def tombstone(key: bytes, revision: int) -> KeyValue:
    """The mark of a deletion, and the `kv` of a DELETE event: only key and mod_revision say something."""
    return KeyValue(key, b"", 0, revision, 0)


# The log of revisions: what each transaction changed, in order. Watches catch up from it.
#
# A change has two numbers. Its *main* revision counts the transactions that changed something; its *sub* revision is
# its place among the changes of that transaction, from 0. Clients see only the main one; the order of the sub ones
# decides in which order a watch reports them.
#
# Main revisions have no gaps, so the log is a list and a revision is found by subtraction. Nearly every transaction of
# a Kubernetes apiserver changes one key: its entry is the KeyValue itself, without a tuple.
#
# Upstream: server/storage/mvcc/revision.go; there the log is the key order of the bbolt database.

EMPTY_STORE_REVISION = 1  # The revision of a store that was never written to; the first write makes 2.

Changes = tuple[KeyValue, ...]


class RevisionLog:
    """The changes of every main revision from `first` on; a tombstone is a KeyValue of version 0."""

    __slots__ = ("_entries", "first")

    def __init__(self) -> None:
        self.first = EMPTY_STORE_REVISION + 1  # Invariant: the main revision of _entries[0].
        self._entries: list[KeyValue | Changes] = []

    @property
    def last(self) -> int:
        """The newest revision of the log; `first - 1` when it is empty."""
        return self.first + len(self._entries) - 1

    def append(self, changes: list[KeyValue]) -> None:
        """Adds the next main revision."""
        self._entries.append(changes[0] if len(changes) == 1 else tuple(changes))

    def at(self, revision: int) -> Changes:
        """What `revision` changed, by sub revision."""
        position = revision - self.first
        assert position >= 0, f"revision {revision} is no longer in the log, which begins at {self.first}"
        entry = self._entries[position]
        return entry if isinstance(entry, tuple) else (entry,)

    def since(self, revision: int) -> Iterator[KeyValue]:
        """Every change of `revision` and later, in order."""
        for main in range(max(revision, EMPTY_STORE_REVISION + 1), self.last + 1):
            yield from self.at(main)

    def copy(self) -> RevisionLog:
        """The log as it is now."""
        log = RevisionLog()
        log.first = self.first
        log._entries = self._entries.copy()
        return log

    def forget(self, kv: KeyValue) -> None:
        """Drops one change; its revision stays, maybe without any."""
        rest = tuple([other for other in self.at(kv.mod_revision) if other is not kv])
        self._entries[kv.mod_revision - self.first] = rest[0] if len(rest) == 1 else rest

    def forget_below(self, revision: int) -> None:
        """Drops what happened before `revision`."""
        if revision > self.first:
            del self._entries[: revision - self.first]
            self.first = revision
