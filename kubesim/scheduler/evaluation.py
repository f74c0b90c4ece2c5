"""The result of Filter and Score for one Pod. The normal path and the fast path both produce it."""

from collections.abc import Callable, Mapping, Sequence

import msgspec

from kubesim.scheduler.framework.interface import Diagnosis
from kubesim.scheduler.framework.status import Status


class Evaluation(msgspec.Struct):
    """`feasible` has the indices of the feasible nodes in search order, and `totals` has their total scores.

    A single feasible node is not scored, so `totals` is then empty. `rejections` counts the rejected nodes by status.
    """

    feasible: Sequence[int]
    totals: Sequence[int]
    evaluated: int
    diagnose: Callable[[], Diagnosis]
    rejections: Callable[[], Mapping[Status, int]]
    # Node index → the weighted score from each plugin. It is valid only until the next attempt.
    plugin_scores: Callable[[int], Mapping[str, int]] = lambda _: {}

    def ranking(self, limit: int) -> Sequence[tuple[int, int]]:
        """The top `limit` nodes with their total scores, in descending order. Ties keep the search order."""
        places = sorted(range(len(self.totals)), key=lambda place: -self.totals[place])[:limit]
        return [(self.feasible[place], self.totals[place]) for place in places]

    def best(self) -> Sequence[int]:
        """The positions of the highest score in `totals`, in search order."""
        highest = max(self.totals)
        return [place for place, total in enumerate(self.totals) if total == highest]
