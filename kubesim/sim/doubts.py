"""The doubts of a run: the reasons why it has no verdict if it would pass (ADR 82).

A doubt never changes what the cluster does, and a run that fails still fails.
"""

from collections.abc import Iterable, Iterator
from typing import NamedTuple

SHOWN_MAX = 5


class Doubt(NamedTuple):
    """Evidence that a run lacks. Each text is a clause without a final period."""

    reason: str
    remedy: str
    container: str = ""  # The name of a container whose exit code 0 was assumed.

    def __str__(self) -> str:
        return f"{self.reason}; {self.remedy}"


class Doubts:
    """The doubts of one simulation, in the order in which they arose. Each is kept once."""

    def __init__(self) -> None:
        self._doubts: dict[Doubt, None] = {}
        self._by_pod: dict[str, dict[Doubt, None]] = {}

    def add(self, doubt: Doubt, pod_uid: str = "") -> None:
        """Records a doubt. One about a container needs `pod_uid`: a grade tells a Pod from its replacement by it."""
        self._doubts[doubt] = None
        if pod_uid:
            self._by_pod.setdefault(pod_uid, {})[doubt] = None

    def of_pod(self, uid: str) -> list[Doubt]:
        """The doubts about the containers of one Pod."""
        return list(self._by_pod.get(uid, ()))

    def pods(self) -> list[str]:
        """The UIDs of the Pods with a doubt, oldest first."""
        return list(self._by_pod)

    def clear(self) -> None:
        """Forgets all doubts, in a test that has provoked them on purpose."""
        self._doubts.clear()
        self._by_pod.clear()

    def extend(self, doubts: Iterable[Doubt]) -> None:
        """Records several doubts."""
        for doubt in doubts:
            self.add(doubt)

    def __iter__(self) -> Iterator[Doubt]:
        return iter(self._doubts)

    def __len__(self) -> int:
        return len(self._doubts)


def assumptions(doubts: Iterable[Doubt]) -> list[str]:
    """The lines for a run that has failed, perhaps because of an exit code that it has assumed."""
    return [f"assumed: {doubt}" for doubt in doubts if doubt.container][:SHOWN_MAX]


def no_verdict(doubts: Iterable[Doubt]) -> str:
    """The message of a run that would pass: one line for a single doubt, and otherwise a list."""
    texts = [str(doubt) for doubt in dict.fromkeys(doubts)]
    if len(texts) == 1:
        return f"no verdict: {texts[0]}"
    lines = ["no verdict:", *(f"  - {text}" for text in texts[:SHOWN_MAX])]
    if len(texts) > SHOWN_MAX:
        lines.append(f"  - and {len(texts) - SHOWN_MAX} more")
    return "\n".join(lines)
