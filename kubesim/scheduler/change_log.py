"""A bounded log of changes, so that per-node caches can update only the entries that are stale."""

from __future__ import annotations

from collections.abc import Hashable, Iterable
from typing import Generic, TypeVar

Entry = TypeVar("Entry", bound=Hashable)


class ChangeLog(Generic[Entry]):
    """Entries with a position. The older half is dropped when there are more than `limit`."""

    def __init__(self, limit: int) -> None:
        self.limit = limit
        self._entries: list[Entry] = []
        self._dropped = 0

    @property
    def position(self) -> int:
        """The number of changes ever logged."""
        return self._dropped + len(self._entries)

    def since(self, position: int) -> Iterable[Entry] | None:
        """What changed after `position`, each once; None if the log no longer reaches back that far."""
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
        """Drops all entries: every reader has to begin anew."""
        self._dropped = self.position
        self._entries = []
