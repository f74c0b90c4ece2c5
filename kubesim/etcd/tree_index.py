"""The index of all keys: a dict of latest values, sorted lists for ranges, and a KeyIndex for each key's history.

etcd uses a B-tree. At the size of a simulation, a sorted `list` with `bisect` works as well: a prefix is one contiguous
slice, and an insertion is one memory move. Existing and deleted keys are in separate lists, so that a read of the
latest revision never has to skip deleted keys.

Upstream: server/storage/mvcc/index.go (treeIndex).
"""

from bisect import bisect_left, bisect_right, insort
from collections.abc import Iterable
from heapq import merge
from operator import attrgetter

from kubesim.etcd.key_index import KeyIndex, tombstone
from kubesim.etcd.messages import KeyValue
from kubesim.etcd.revision_log import Changes, RevisionLog

INSERTION_SORT_MAX = 16
FROM_KEY = b"\0"  # As a range_end: every key from the first one on.


class TreeIndex:
    """The keys of a store. `latest` maps each existing key to its value, and is read-only for callers."""

    __slots__ = ("_deleted", "_existing", "_histories", "_unsorted", "latest")

    def __init__(self) -> None:
        self.latest: dict[bytes, KeyValue] = {}
        self._existing: list[bytes] = []  # Invariant: sorted(_existing + _unsorted) == sorted(latest).
        self._unsorted: list[bytes] = []  # New keys that have not been merged into _existing yet.
        self._deleted: list[bytes] = []  # Invariant: sorted keys of _histories that are not in latest.
        self._histories: dict[bytes, KeyIndex] = {}

    def put(self, key: bytes, value: bytes, lease: int, revision: int) -> KeyValue:
        """Writes a key at `revision`."""
        previous = self.latest.get(key)
        if previous is not None:
            key = previous.key  # All revisions of a key share one bytes object.
            kv = KeyValue(key, value, previous.create_revision, revision, previous.version + 1, lease)
            self._histories[key].revisions.append(kv)
        else:
            kv = self._create(key, value, lease, revision)
        self.latest[key] = kv
        return kv

    def delete(self, key: bytes, revision: int) -> KeyValue:
        """Ends the key's generation at `revision`; returns the tombstone."""
        last = self.latest.pop(key)
        kv = tombstone(last.key, revision)
        self._histories[key].revisions.append(kv)
        existing = self._sorted_keys()
        del existing[bisect_left(existing, key)]
        insort(self._deleted, last.key)
        return kv

    def keys(self, key: bytes, range_end: bytes) -> list[bytes]:
        """The existing keys in [key, range_end), sorted."""
        if not range_end:
            return [key] if key in self.latest else []
        return _slice(self._sorted_keys(), key, range_end)

    def at(self, key: bytes, revision: int) -> KeyValue | None:
        """The key's value at `revision`, or None if it did not exist then."""
        history = self._histories.get(key)
        return None if history is None else history.at(revision)

    def range_at(self, key: bytes, range_end: bytes, revision: int) -> list[KeyValue]:
        """The values of the keys in [key, range_end) at `revision`, sorted by key."""
        if not range_end:
            known = [key] if key in self._histories else []
        else:
            deleted = _slice(self._deleted, key, range_end)
            known = _slice(self._sorted_keys(), key, range_end)
            known = list(merge(known, deleted)) if deleted else known
        histories = self._histories
        return [kv for name in known if (kv := histories[name].at(revision)) is not None]

    def since(self, key: bytes, revision: int) -> list[KeyValue]:
        """Every change of one key from `revision` on."""
        history = self._histories.get(key)
        return [] if history is None else history.since(revision)

    def view(self, log: RevisionLog) -> StoreView:
        """Returns a view of the history that another thread can read."""
        return StoreView(self._sorted_keys().copy(), self._deleted.copy(), self._histories, log.copy())

    def thin(self, key: bytes, revision: int) -> list[KeyValue]:
        """Removes and returns the values of one key that were overwritten at or before `revision`."""
        history = self._histories.get(key)
        return [] if history is None else history.thin(revision)

    def compact(self, keys: Iterable[bytes], revision: int) -> None:
        """Removes the values overwritten at or before `revision`. `keys` are the keys that changed up to then."""
        removed = False
        for key in keys:
            history = self._histories.get(key)
            if history is not None and history.compact(revision):
                del self._histories[key]
                removed = True
        if removed:
            self._deleted = [key for key in self._deleted if key in self._histories]

    def _create(self, key: bytes, value: bytes, lease: int, revision: int) -> KeyValue:
        """Starts a generation: the key's first, or one after a tombstone."""
        history = self._histories.get(key)
        if history is None:
            kv = KeyValue(key, value, revision, revision, 1, lease)
            self._histories[key] = KeyIndex(kv)
        else:
            key = history.revisions[-1].key
            kv = KeyValue(key, value, revision, revision, 1, lease)
            history.revisions.append(kv)
            del self._deleted[bisect_left(self._deleted, key)]
        self._unsorted.append(key)
        return kv

    def _sorted_keys(self) -> list[bytes]:
        """All existing keys, sorted. New keys are merged in lazily, because one sort is faster than many insertions."""
        if len(self._unsorted) < INSERTION_SORT_MAX:
            for key in self._unsorted:
                insort(self._existing, key)
        else:
            self._existing += self._unsorted
            self._existing.sort()
        self._unsorted.clear()
        return self._existing


class StoreView:
    """A view of the history that another thread can read while the store is being written.

    The key lists and the log are copies. The revisions of a key are copied atomically on access, so they may include
    newer revisions and lack those compacted since. Upstream: a concurrent read transaction.
    """

    def __init__(
        self, existing: list[bytes], deleted: list[bytes], histories: dict[bytes, KeyIndex], log: RevisionLog
    ) -> None:
        self._existing = existing
        self._deleted = deleted
        self._histories = histories
        self._log = log

    def keys(self, prefix: bytes) -> list[bytes]:
        """The sorted keys with this prefix, including deleted ones."""
        return sorted(
            _slice(self._existing, prefix, prefix + b"\xff") + _slice(self._deleted, prefix, prefix + b"\xff")
        )

    def history(self, key: bytes) -> list[KeyValue]:
        """Every retained change of a key, in order."""
        found = self._histories.get(key)
        return [] if found is None else found.revisions.copy()

    def range(self, prefix: bytes, revision: int) -> list[KeyValue]:
        """The values of the keys with this prefix at `revision`."""
        keys = self.keys(prefix) if revision < self._log.last else _slice(self._existing, prefix, prefix + b"\xff")
        found = []
        for kvs in map(self.history, keys):
            is_latest = kvs and kvs[-1].mod_revision <= revision
            position = len(kvs) if is_latest else bisect_right(kvs, revision, key=attrgetter("mod_revision"))
            if position and kvs[position - 1].version:
                found.append(kvs[position - 1])
        return found

    def at(self, revision: int) -> Changes:
        """The changes of a revision. Empty if the revision is not in the log."""
        return self._log.at(revision) if self._log.first <= revision <= self._log.last else ()


def _slice(keys: list[bytes], start: bytes, range_end: bytes) -> list[bytes]:
    first = bisect_left(keys, start)
    return keys[first:] if range_end == FROM_KEY else keys[first : bisect_left(keys, range_end, first)]
