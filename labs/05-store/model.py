"""The specification of the store: what each call must return."""

from typing import NamedTuple


class Entry(NamedTuple):
    """One write. The value of a deletion is None."""

    key: str
    value: str | None
    revision: int


class ConflictError(Exception):
    """The key's revision is not the expected one."""


class CompactedError(Exception):
    """The history at that revision has been compacted."""


class Model:
    """A store without watches or a disk. It keeps its whole history, and only rejects compacted revisions."""

    def __init__(self) -> None:
        self.revision = 1
        self.compacted = 0
        self.history: list[Entry] = []
        self._latest: dict[str, Entry] = {}

    def revision_of(self, key: str) -> int:
        """The revision of the key's last write, or 0 if the key does not exist."""
        entry = self.get(key)
        return 0 if entry is None else entry.revision

    def get(self, key: str) -> Entry | None:
        """The key's current entry."""
        entry = self._latest.get(key)
        return None if entry is None or entry.value is None else entry

    def write(self, key: str, value: str | None, expected: int | None) -> int | None:
        """Puts or deletes a key. Returns the new revision, or None if there was nothing to delete."""
        if expected is not None and expected != self.revision_of(key):
            raise ConflictError
        if value is None and self.get(key) is None:
            return None
        self.revision += 1
        self._latest[key] = Entry(key, value, self.revision)
        self.history.append(self._latest[key])
        return self.revision

    def entries(self, prefix: str, revision: int | None) -> list[Entry]:
        """The entries under a prefix at a revision, sorted by key."""
        state = self._latest
        if revision is not None:
            self._check_not_compacted(revision)
            state = {entry.key: entry for entry in self.history if entry.revision <= revision}
        return sorted(entry for key, entry in state.items() if key.startswith(prefix) and entry.value is not None)

    def changes(self, prefix: str, after: int) -> list[Entry]:
        """The writes under a prefix after a revision."""
        self._check_not_compacted(after)
        return [entry for entry in self.history if entry.revision > after and entry.key.startswith(prefix)]

    def dropped_by_compaction(self) -> list[Entry]:
        """The writes whose values were overwritten or deleted at or before the compacted revision."""
        old = [entry for entry in self.history if entry.revision <= self.compacted]
        newest = {entry.key: entry for entry in old}
        return [entry for entry in old if entry is not newest[entry.key]]

    def _check_not_compacted(self, revision: int) -> None:
        if revision < self.compacted:
            raise CompactedError
