"""Records the requests and responses of a cluster's clients, and checks that the history is linearizable.

Revisions give the order in which the cluster applied the operations. A history is linearizable if that order explains
every response and respects real time: an operation that completed before another one began has the smaller revision.
"""

from typing import NamedTuple


class Operation(NamedTuple):
    """One request that was answered. `value` None: it was a read that found nothing."""

    began: float
    ended: float
    revision: int
    key: bytes
    value: bytes | None
    is_write: bool


class History:
    """All operations of one run. Writes without an answer may have happened, or not."""

    def __init__(self) -> None:
        self.operations: list[Operation] = []
        self.unanswered: set[bytes] = set()  # Values: each is written once.

    def check(self, final: dict[int, tuple[bytes, bytes]]) -> None:
        """`final`: what the cluster says in the end that each revision wrote."""
        written = {value: revision for revision, (_, value) in final.items()}
        assert len(written) == len(final), "a write took effect twice"
        answered = {operation.value for operation in self.operations if operation.is_write}
        assert set(written) <= answered | self.unanswered, "there is something that nobody wrote"
        for operation in self.operations:
            if operation.is_write:
                assert final.get(operation.revision) == (operation.key, operation.value), f"lost: {operation}"
            else:
                assert self._value_at(final, operation) == operation.value, f"wrong: {operation}"
        self._check_real_time()

    @staticmethod
    def _value_at(final: dict[int, tuple[bytes, bytes]], read: Operation) -> bytes | None:
        revisions = [r for r, (key, _) in final.items() if key == read.key and r <= read.revision]
        return final[max(revisions)][1] if revisions else None

    def _check_real_time(self) -> None:
        newest = 0
        ended = sorted(self.operations, key=lambda operation: operation.ended)
        position = 0
        for operation in sorted(self.operations, key=lambda operation: operation.began):
            while ended[position].ended < operation.began:
                newest = max(newest, ended[position].revision)
                position += 1
            assert operation.revision >= newest, (
                f"{operation} does not know revision {newest}, answered before it began"
            )
