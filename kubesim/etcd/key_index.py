"""The history of one key: all of its revisions that have not been compacted.

The history consists of *generations*. The first put creates the key and starts a generation (create_revision, version
1). Each further put adds a revision. A delete ends the generation with a *tombstone*. A later put starts a new
generation, with a new create_revision and version 1. For example:

    put at 2, put at 3, delete at 5, put at 8     ->     {2, 3, 5 (tombstone)}, {8}

Upstream keeps only revision numbers in the index, and the values in bbolt. Here the index holds the KeyValues
themselves, and a tombstone is a KeyValue with version 0. So one flat list is enough: each tombstone ends a generation.

Upstream: server/storage/mvcc/key_index.go.
"""

from bisect import bisect_left, bisect_right
from operator import attrgetter

from kubesim.etcd.messages import KeyValue

_mod_revision = attrgetter("mod_revision")


class KeyIndex:
    """The revisions of one key, oldest first. The list is never empty while the key is in the index."""

    __slots__ = ("revisions",)

    def __init__(self, first: KeyValue) -> None:
        self.revisions = [first]

    def at(self, revision: int) -> KeyValue | None:
        """The key's value at `revision`, or None if it did not exist then."""
        kv = self.revisions[-1]
        if kv.mod_revision > revision:
            position = bisect_right(self.revisions, revision, key=_mod_revision)
            kv = self.revisions[max(0, position - 1)]
            # If the key existed but `compaction.thin` removed that value, the oldest remaining one is returned.
            if position == 0 and kv.create_revision > revision:
                return None
        return kv if kv.version else None

    def since(self, revision: int) -> list[KeyValue]:
        """Every change from `revision` on, tombstones included."""
        return self.revisions[bisect_left(self.revisions, revision, key=_mod_revision) :]

    def thin(self, revision: int) -> list[KeyValue]:
        """Removes and returns the values overwritten at or before `revision`, unless a tombstone is among them."""
        kept = bisect_right(self.revisions, revision, key=_mod_revision) - 1
        removed = self.revisions[: max(0, kept)]
        if not all(kv.version for kv in self.revisions[: kept + 1]):
            return []
        del self.revisions[: len(removed)]
        return removed

    def compact(self, revision: int) -> bool:
        """Removes the values overwritten at or before `revision`. Returns True if no revision is left.

        The value at `revision` stays readable. Tombstones are removed too, except one at exactly `revision`: a watch
        may start there and must see the deletion.
        """
        kept = bisect_right(self.revisions, revision, key=_mod_revision)
        if kept:
            newest = self.revisions[kept - 1]
            if newest.version or newest.mod_revision == revision:
                kept -= 1
            del self.revisions[:kept]
        return not self.revisions


def tombstone(key: bytes, revision: int) -> KeyValue:
    """The marker of a deletion, and the `kv` of a DELETE event. Only `key` and `mod_revision` are set."""
    return KeyValue(key, b"", 0, revision, 0)
