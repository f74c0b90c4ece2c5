"""The timeline in a failure report. Changes are only collected during the test, and narrated if it fails."""

import asyncio
from collections.abc import Sequence
from operator import attrgetter

from kubesim.cluster import SimCluster
from kubesim.history.narration.events import Line
from kubesim.history.narration.formats import clock
from kubesim.history.narration.narrator import narrate_moments
from kubesim.history.recording import Change
from kubesim.history.recording.moments import Moment, with_origin

LINES_MAX = 12
OUTPUT_LINES_MAX = 6
TURNS = 20  # Of the loop, until an event has gone from the store through the watch cache to the observer.


class Story:
    """Everything that an observer published, from now on."""

    def __init__(self, cluster: SimCluster) -> None:
        self._cluster = cluster
        self._changes: list[Change] = []
        cluster.observer.listen(self._changes.append, needs_heartbeats=False)

    def __reduce__(self) -> tuple[type[None], tuple[()]]:
        """A cluster cannot be pickled, so a run reaches a worker process with None as its story."""
        return type(None), ()

    def lines(self, until_ns: int | None = None) -> list[Line]:
        """The timeline since the cluster started, as `kubesim run` narrates it."""
        trace = self._cluster.sim.trace
        moments: list[Moment] = [*trace.records, *(with_origin(change, trace) for change in self._changes)]
        known = (moment for moment in moments if until_ns is None or moment.time_ns <= until_ns)
        told = narrate_moments(
            sorted(known, key=attrgetter("time_ns")),
            origin_ns=self._cluster.booted_ns,
            idle=trace.idle,
            flag_changes=trace.flag_changes,
        )
        return [line for line in told if line.seconds >= 0]

    def __str__(self) -> str:
        """The seed and the last lines, and among them whatever faults there were."""
        lines = last_lines(self.lines())
        told = "\n".join(map(as_text, lines)) if lines else "none since the cluster started"
        return f"seed {self._cluster.sim.chance.seed}; last events:\n{told}"

    async def catch_up(self) -> None:
        """Lets the observer publish the writes of the current instant."""
        await receive_writes()
        self._cluster.observer.flush()


async def receive_writes() -> None:
    """Runs the loop until the observer has the writes so far, without ending the instant."""
    for _ in range(TURNS):
        await asyncio.sleep(0)


def last_lines(lines: Sequence[Line], count: int = LINES_MAX) -> list[Line]:
    """The last `count` lines. Earlier faults replace the oldest of them.

    A program's last output is added to these, so that a verbose log cannot displace what happened in the cluster.
    """
    lines = without_repeated_latencies(lines)
    faults = [number for number, line in enumerate(lines) if line.style == "fault"][-count // 2 :]
    output = [number for number, line in enumerate(lines) if is_program_output(line)]
    others = [number for number, line in enumerate(lines) if not is_program_output(line) and number not in faults]
    chosen = {*faults, *others[len(faults) - count :], *output[-OUTPUT_LINES_MAX:]}
    return [lines[number] for number in sorted(chosen)]


def without_repeated_latencies(lines: Sequence[Line]) -> list[Line]:
    """The search for races ends and repeats its faults. Of each, this keeps the first line and the last change."""
    last_event = max((number for number, line in enumerate(lines) if not line.only), default=0)
    first: dict[tuple[str, str], int] = {}
    last: dict[tuple[str, str], int] = {}
    for number, line in enumerate(lines):
        if line.only and first.setdefault((line.target, line.only), number) < number < last_event:
            last[line.target, line.only] = number
    changed = (number for subject, number in last.items() if lines[number].text != lines[first[subject]].text)
    kept = {*first.values(), *changed}
    return [line for number, line in enumerate(lines) if not line.only or number in kept]


def is_program_output(line: Line) -> bool:
    """Whether a program printed this line. Predictions have the same style, but no actor."""
    return line.style == "output" and bool(line.actor)


def as_text(line: Line) -> str:
    """A line as on a terminal, without colours."""
    because = f"  ({line.because})" if line.because else ""
    return f"{clock(line.seconds)}  {line.actor:<20} {line.text}{because}"
