"""Control API: live narration of the cluster.

    POST watch {"tell": "story", "after": N}    the lines after the Nth, and the next value of `after`

The first request (without `after`) starts a narrator; it stops after some time without requests.
"""

from collections import deque
from collections.abc import Callable, Mapping
from typing import Any

from kubesim.api.errors import BadRequestError
from kubesim.cluster import SimCluster
from kubesim.history.last_heartbeats import heartbeats
from kubesim.history.narration.events import Line
from kubesim.history.narration.formats import line_as_data, time_of_day
from kubesim.history.narration.narrator import DETAIL_LEVELS, Narrator
from kubesim.history.recording.moments import Heartbeat, follow
from kubesim.sim import Mode, SimLoop
from kubesim.sim.clock import wall_seconds

LINES_MAX = 5000
CAUSES_REMEMBERED = 10_000  # In changes. A narrator may run for days; this takes 10 MB on top of `--history`.
FORGOTTEN_SECONDS = 30.0  # In real time.

Body = Mapping[str, Any]
Fields = dict[str, Any]


class NarrationStream:
    """One narrator of a cluster, and the lines that were not fetched yet."""

    def __init__(self, cluster: SimCluster, how_much: str) -> None:
        clock = cluster.sim.clock
        self._cluster = cluster
        self._began_ns = clock.unix_ns() - clock.now_ns()
        self._lines: deque[Fields] = deque(maxlen=LINES_MAX)
        self._count = 0
        self._asked = wall_seconds()
        self._is_over = False
        self._narrator = narrator_of(cluster, self._add_line, how_much)
        self._end = follow(cluster.observer, self._narrator.ingest)

    @property
    def is_over(self) -> bool:
        """Whether it has ended after some time without requests."""
        return self._is_over

    def after(self, number: int | None) -> Fields:
        """The lines after the `number`th. Without a number, returns only the position for the next request."""
        self._asked = wall_seconds()
        loop = self._cluster.sim.loop
        assert isinstance(loop, SimLoop), "a simulated cluster lives on a SimLoop"
        if loop.mode is Mode.PAUSED:
            self._narrator.flush()  # While paused, lines held back for grouping would never be sent.
        first = self._count - len(self._lines)
        lines = [] if number is None else list(self._lines)[max(0, number - first) :]
        return {"lines": lines, "next": self._count, "missed": 0 if number is None else max(0, first - number)}

    def stop(self) -> None:
        """Ends the narration."""
        self._is_over = True
        self._end()
        self._narrator.end()

    def _add_line(self, line: Line) -> None:
        if not self._is_over and wall_seconds() - self._asked > FORGOTTEN_SECONDS:
            self.stop()
            return
        self._count += 1
        self._lines.append(line_as_data(line, self._began_ns))


class NarrationStreams:
    """The narrators of a cluster, by level of detail."""

    def __init__(self, cluster: SimCluster) -> None:
        self._cluster = cluster
        self._narrators: dict[str, NarrationStream] = {}

    def lines(self, body: Body) -> Fields:
        """Handles the request {"tell", "after"}."""
        how_much = body.get("tell", "story")
        after = body.get("after")
        if how_much not in DETAIL_LEVELS:
            raise BadRequestError(f'unknown level of detail "{how_much}"; available: {", ".join(DETAIL_LEVELS)}')
        if after is not None and (isinstance(after, bool) or not isinstance(after, int) or after < 0):
            raise BadRequestError(f"after must be a line number, not {after}")
        telling = self._narrators.get(how_much)
        if telling is None or telling.is_over:
            telling = self._narrators[how_much] = NarrationStream(self._cluster, how_much)
        return telling.after(after)


def narrator_of(cluster: SimCluster, tell: Callable[[Line], None], how_much: str = "story") -> Narrator:
    """Creates a narrator that can follow a running cluster from now on.

    Its times are relative to the cluster's start.
    """
    clock = cluster.sim.clock
    narrator = Narrator(tell, how_much, time_of_day(clock.unix_ns() - clock.now_ns()), CAUSES_REMEMBERED)
    narrator.go_live(cluster.sim)
    for node, seconds in heartbeats(cluster).items():
        narrator.ingest(Heartbeat(round(seconds * 1e9), node))
    for pod in cluster.observer.latest.get("Pod", {}).values():
        narrator.know(pod)
    return narrator
