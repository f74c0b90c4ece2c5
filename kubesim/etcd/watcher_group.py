"""An index that finds the watchers of a key without scanning all watchers.

Single-key watchers are in a dict. Range watchers are in *segments*: the sorted bounds of all ranges divide the key
space, and each segment lists the watchers that cover it. So a lookup costs one dict access and one binary search,
regardless of the number of watchers. Upstream uses an interval tree.

    ranges  [b, d) of W1, [c, f) of W2         bounds    b    c    d    f
                                               covering  -  W1  W1,W2  W2  -

Upstream: server/storage/mvcc/watcher_group.go.
"""

from bisect import bisect_left, bisect_right
from collections.abc import Sequence

from kubesim.etcd.tree_index import FROM_KEY


class WatcherGroup[Watcher]:
    """An index from keys to watchers. Watchers are reported in the order in which they were added."""

    def __init__(self) -> None:
        self._by_key: dict[bytes, list[Watcher]] = {}
        self._bounds: list[bytes] = []
        self._uses: dict[bytes, int] = {}  # How many ranges begin or end at a bound.
        # Invariant: _covering[i] holds the watchers of the keys in [_bounds[i - 1], _bounds[i]).
        self._covering: list[list[Watcher]] = [[]]

    def watchers_of(self, key: bytes) -> Sequence[Watcher]:
        """The watchers of `key`: single-key watchers first, then range watchers."""
        covering = self._covering[bisect_right(self._bounds, key)]
        exact = self._by_key.get(key)
        return covering if exact is None else exact + covering

    def add(self, watcher: Watcher, key: bytes, range_end: bytes) -> None:
        """Adds a watcher of [key, range_end)."""
        if not range_end:
            self._by_key.setdefault(key, []).append(watcher)
            return
        for bound in _bounds_of(key, range_end):
            self._split_at(bound)
        for covering in self._segments(key, range_end):
            covering.append(watcher)

    def remove(self, watcher: Watcher, key: bytes, range_end: bytes) -> None:
        """Removes a watcher, which must be in the index."""
        if not range_end:
            watchers = self._by_key[key]
            watchers.remove(watcher)
            if not watchers:
                del self._by_key[key]
            return
        for covering in self._segments(key, range_end):
            covering.remove(watcher)
        for bound in _bounds_of(key, range_end):
            self._merge_at(bound)

    def _segments(self, key: bytes, range_end: bytes) -> list[list[Watcher]]:
        first = bisect_right(self._bounds, key)
        if range_end == FROM_KEY:
            return self._covering[first:]
        return self._covering[first : bisect_left(self._bounds, range_end) + 1]

    def _split_at(self, bound: bytes) -> None:
        """Starts a segment at `bound`."""
        uses = self._uses.get(bound, 0)
        self._uses[bound] = uses + 1
        if uses == 0:
            position = bisect_left(self._bounds, bound)
            self._bounds.insert(position, bound)
            self._covering.insert(position + 1, list(self._covering[position]))

    def _merge_at(self, bound: bytes) -> None:
        """Undoes one `_split_at`, and merges the two segments when no range uses the bound any more."""
        self._uses[bound] -= 1
        if self._uses[bound] == 0:
            del self._uses[bound]
            position = bisect_left(self._bounds, bound)
            del self._bounds[position]
            del self._covering[position + 1]


def _bounds_of(key: bytes, range_end: bytes) -> tuple[bytes, ...]:
    return (key,) if range_end == FROM_KEY else (key, range_end)
