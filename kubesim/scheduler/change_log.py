"""A bounded log of changes, so that per-node caches can update only the entries that are stale."""

from collections.abc import Hashable, Iterable


class ChangeLog[Entry: Hashable]:
    """A log in which each entry has a position. The older half is dropped when it exceeds `limit` entries."""

    def __init__(self, limit: int) -> None:
        self.limit = limit
        self._entries: list[Entry] = []
        self._dropped = 0

    @property
    def position(self) -> int:
        """The number of changes ever logged."""
        return self._dropped + len(self._entries)

    def since(self, position: int) -> Iterable[Entry] | None:
        """The distinct entries after `position`, or None if some of them were dropped already."""
        start = position - self._dropped
        return None if start < 0 else dict.fromkeys(self._entries[start:])

    def append(self, entry: Entry) -> None:
        """Logs a change."""
        self._entries.append(entry)
        if len(self._entries) > self.limit:
            half = len(self._entries) // 2
            del self._entries[:half]
            self._dropped += half

    def clear(self) -> None:
        """Drops all entries, which forces readers that are behind to rebuild their state."""
        self._dropped = self.position
        self._entries = []
