"""The requests of one load, as the recordings of a comparison have them."""

import math
from collections.abc import Iterable

import msgspec

from kubesim.api.stored import Object

REQUESTS = "requests"  # The key of such a row.


class RecordedRequests(msgspec.Struct, frozen=True, omit_defaults=True):
    """Times are in seconds from the start of the run."""

    name: str
    skipped: str = ""  # Why a real cluster has no results.
    at: float = 0
    until: float | None = None
    sent: list[int] = []  # In each second of the run.
    answered: int = 0
    first_answered: float | None = None  # When the first answered request was sent.
    failed: list[tuple[float, str]] = []  # When each failed request was sent, and the reason; in time order.
    answers: dict[str, int] = {}  # The responses that match each entry of `answers`, by its description.

    @property
    def has_loss(self) -> bool:
        """Whether a request has failed after the first response. Before that, real containers may still be starting."""
        return self.first_answered is not None and any(at > self.first_answered for at, _ in self.failed)

    def sent_between(self, start: float, end: float) -> float:
        """The number of requests in a period. Those of one second count as evenly spaced."""
        total = 0.0
        for second in range(max(0, int(start)), math.ceil(min(end, len(self.sent)))):
            first = max(second, self.at)
            last = min(second + 1, self.until or math.inf)
            if (overlap := min(end, last) - max(start, first)) > 0:
                total += self.sent[second] * overlap / (last - first)
        return total


def recorded_requests(rows: Iterable[Object]) -> dict[str, RecordedRequests]:
    """The loads of a recording, by name."""
    found = (msgspec.convert(row[REQUESTS], RecordedRequests) for row in rows if REQUESTS in row)
    return {each.name: each for each in found}
