"""Words the outages of a scenario's traffic, and merges those that follow each other closely into one.

A client reports a recovery after a few seconds without a failure, so it reports a partial outage many times. A
recording keeps all those lines. A reader gets the first failure and the last recovery, each at its own time.
"""

import math
import re
from collections import deque
from collections.abc import Iterable
from dataclasses import dataclass

from kubesim.history.narration.events import Line

CLIENT = "traffic/"  # The beginning of an actor.
FAILURE = "requests fail: "
RECOVERY = re.compile(r"(?P<failed>\d+) requests? ha(?:s|ve) failed in (?P<seconds>[\d.]+) s; requests succeed again")
GAP_SECONDS = 30.0  # A failure within this time after a recovery continues the outage.
INTERMITTENT_GAP_SECONDS = 60.0  # The same, once an outage has continued.


def describe_recovery(failed: int, seconds: float) -> str:
    """The text of the line that ends an outage."""
    return f"{failed} request{' has' if failed == 1 else 's have'} failed in {seconds:.1f} s; requests succeed again"


@dataclass
class _Entry[T]:
    seconds: float
    item: T
    line: Line | None
    due: float = -math.inf  # Until then, a failure withdraws this recovery.


@dataclass
class _Outage[T]:
    began: float
    resumed: float  # The time of its latest line about failures.
    failed: int = 0
    longest_gap: float | None = None  # None unless it is intermittent.
    recovery: _Entry[T] | None = None

    def may_continue_at(self, seconds: float) -> bool:
        """Whether it has had a longer gap before than the one since its recovery."""
        return self.recovery is not None and seconds - self.recovery.seconds < (self.longest_gap or -math.inf)


class OutageMerger[T]:
    """A queue of items, of which some have a line. It holds everything after a recovery until that has lasted."""

    def __init__(self) -> None:
        self._queue: deque[_Entry[T]] = deque()
        self._outages: dict[str, _Outage[T]] = {}  # By actor.

    def add(self, seconds: float, item: T, line: Line | None) -> None:
        """Appends an item, unless its line only continues an outage."""
        entry = _Entry(seconds, item, line)
        if line is None:
            pass
        elif line.ask is not None:  # A question cannot wait.
            self.release()
        elif line.style in ("step", "fault"):  # The action may cause a separate outage.
            self._release(each for each in self._outages.values() if not each.may_continue_at(seconds))
        elif line.actor.startswith(CLIENT) and line.text.startswith(FAILURE):
            if self._continues(line):
                return
            self._outages[line.actor] = _Outage(line.seconds, line.seconds)
        elif (outage := self._outages.get(line.actor)) and (found := RECOVERY.fullmatch(line.text)):
            outage.failed += int(found["failed"])
            lasted = outage.resumed - outage.began + float(found["seconds"])
            entry.line = line._replace(text=describe_recovery(outage.failed, lasted))
            entry.due = seconds + (GAP_SECONDS if outage.longest_gap is None else INTERMITTENT_GAP_SECONDS)
            outage.recovery = entry
            if line.until and outage.may_continue_at(line.until):  # The client stops too early to find out.
                return
        self._queue.append(entry)

    def _continues(self, failure: Line) -> bool:
        """Withdraws the recovery that a failure follows closely. Returns whether there is one."""
        outage = self._outages.get(failure.actor)
        if outage is None or outage.recovery is None or failure.seconds > outage.recovery.due:
            return False
        self._queue = deque(each for each in self._queue if each is not outage.recovery)
        outage.longest_gap = max(outage.longest_gap or 0.0, failure.seconds - outage.recovery.seconds)
        outage.resumed = failure.seconds
        outage.recovery = None
        return True

    def release(self) -> None:
        """Accepts the recoveries that it holds."""
        self._release(self._outages.values())

    def _release(self, outages: Iterable[_Outage[T]]) -> None:
        for outage in outages:
            if outage.recovery is not None:
                outage.recovery.due = -math.inf

    def take(self, now: float) -> list[tuple[T, Line | None]]:
        """Returns the items that are certain if all before `now` have been added, each with the line to show."""
        taken = []
        while self._queue and self._queue[0].due < now:
            entry = self._queue.popleft()
            entry.due = -math.inf
            taken.append((entry.item, entry.line))
        return taken

    @property
    def held(self) -> tuple[float, float] | None:
        """After `take`, the time of the first item that it holds, and the time at which that is due."""
        return (self._queue[0].seconds, self._queue[0].due) if self._queue else None


def merge_outages(lines: Iterable[Line]) -> list[Line]:
    """Returns the lines of a finished run, with one start and one end for each outage."""
    merger: OutageMerger[Line] = OutageMerger()
    for line in lines:
        merger.add(line.seconds, line, line)
    return [merged or line for line, merged in merger.take(math.inf)]
