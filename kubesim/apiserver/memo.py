"""A cache of limited size, which drops the oldest entry first."""

from collections.abc import Hashable


class Memo[Key: Hashable, Value]:
    """A FIFO cache with at most `size` entries."""

    def __init__(self, size: int = 1024) -> None:
        self._size = size
        self._known: dict[Key, Value] = {}
        self.get = self._known.get

    def put(self, key: Key, value: Value) -> None:
        """Adds an entry."""
        known = self._known
        if len(known) >= self._size and key not in known:
            del known[next(iter(known))]
        known[key] = value

    def __contains__(self, key: Key) -> bool:
        return key in self._known

    def __len__(self) -> int:
        return len(self._known)
