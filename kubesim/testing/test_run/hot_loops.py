"""Detects a hot loop, in which a controller's own writes trigger its next ones, long before the livelock limit."""

import asyncio
from collections.abc import Callable
from itertools import takewhile

from kubesim.api.resources import LEASES
from kubesim.api.stored import Stored
from kubesim.api.wire import Request, Response
from kubesim.client.observer import is_heartbeat
from kubesim.cluster import SimCluster
from kubesim.history.recording import Change
from kubesim.sim import NANOSECONDS_PER_SECOND
from kubesim.sim.trace import HEARTBEAT_REQUESTS
from kubesim.testing.operators.injection.final_state import difference
from kubesim.testing.test_run.errors import BrokenInvariantError

HOT_WRITES = 40  # To one object, while no other client has changed anything.
HOT_SECONDS = 15  # The window for HOT_WRITES; a slower writer is assumed to use a timer.
# After QUICK_WRITES repetitions of one write, each further one takes PACE_SECONDS.
QUICK_WRITES = 10
PACE_SECONDS = 0.1
ENDLESS_OBJECTS = 500  # Created while no other client has changed anything.
OBJECTS_PER_WRITE = 10  # Raises that limit if other clients have written many objects at once.
FAILURES_AT_ONCE = 600  # One write failing at one instant. Above ENDLESS_OBJECTS, whose message is more specific.


class HotLoopDetector:
    """Counts the writes of one process since another client last changed anything, and calls `fail` on a loop.

    With `at_once`, only writes at the same instant count, so the process may write periodically.
    """

    def __init__(
        self, cluster: SimCluster, name: str, fail: Callable[[BrokenInvariantError], None], *, at_once: bool = False
    ) -> None:
        self._clock = cluster.sim.clock
        self._trace = cluster.sim.trace
        self._name = name
        self._fail = fail
        self._window_ns = 0 if at_once else HOT_SECONDS * NANOSECONDS_PER_SECOND
        self._since_ns = 0
        self._own: set[int] = set()  # Revisions that this process wrote. Only used for membership tests.
        self._written: dict[str, list[Stored]] = {}  # By object, since others did anything.
        self._allowed = HOT_WRITES  # Writes to one object, as last computed.
        self._made = 0  # Objects, since others did anything.
        self._allowed_objects = ENDLESS_OBJECTS
        self._failed: dict[str, int] = {}  # Refused writes of the instant `_failed_ns`.
        self._failed_ns = 0
        self._in_a_row: dict[str, tuple[int, float]] = {}  # By write: how often, and when last.
        cluster.observer.listen(self._see, needs_heartbeats=False)

    async def pace(self, what: str) -> None:
        """Delays a write that is repeated many times in a row.

        With a stale cache, a correct operator recreates what the garbage collector deletes until it sees the owner's
        deletion. If requests took no time, that watch event would never arrive.
        """
        count, last = self._in_a_row.get(what, (0, 0.0))
        count = count + 1 if self._clock.now() - last < 2 * PACE_SECONDS else 1
        self._in_a_row[what] = count, self._clock.now()
        if count > QUICK_WRITES:
            await asyncio.sleep(PACE_SECONDS)

    def wrote(self, request: Request, response: Response) -> None:
        """Records a successful write."""
        stored = response.stored
        if stored is None or request.verb == "delete" or stored.revision in self._own:
            return  # Nothing was changed.
        self._own.add(stored.revision)
        if self._clock.now_ns() - self._since_ns > self._window_ns:
            self._reset()
        if request.verb == "create" and not request.subresource:
            self._made += 1
            if self._made == ENDLESS_OBJECTS:
                self._allowed_objects = max(ENDLESS_OBJECTS, OBJECTS_PER_WRITE * self._independent_writes())
        if self._made > self._allowed_objects:
            what = f"{self._made} while no other client changed anything, last {request.resource.kind} {stored.key}"
            self._fail(BrokenInvariantError(f"{self._name} creates objects in an endless loop: {what}"))
        written = self._written.setdefault(f"{request.resource.qualified} {stored.key}", [])
        written.append(stored)
        if len(written) > self._allowed:
            self._allowed = HOT_WRITES + self._independent_writes()
        if len(written) > self._allowed:
            what = f"{self._name} wrote {request.resource.kind} {stored.key} {HOT_WRITES} times"
            change = difference(written[HOT_WRITES - 1].object, written[HOT_WRITES].object)
            self._fail(
                BrokenInvariantError(
                    f"hot loop: {what} while no other client changed anything; each write causes the next ({change})"
                )
            )

    def failed(self, what: str) -> None:
        """Records a failed write. Retries must back off."""
        if self._clock.now_ns() != self._failed_ns:
            self._failed_ns = self._clock.now_ns()
            self._failed.clear()
        self._failed[what] = self._failed.get(what, 0) + 1
        if self._failed[what] > FAILURES_AT_ONCE:
            text = f"{self._name} retries without backoff: {FAILURES_AT_ONCE} failures at the same instant ({what})"
            self._fail(BrokenInvariantError(text))

    def _independent_writes(self) -> int:
        """Counts the recent writes that this process did not cause. Each is a reason for one more write.

        The observer reports them only at the end of an instant, and not for every kind.
        """
        recent = takewhile(lambda item: item[1].time_ns >= self._since_ns, reversed(self._trace.origins.items()))
        effects: set[object] = set()
        count = 0
        for revision, origin in reversed(list(recent)):
            if revision in self._own or not effects.isdisjoint(origin.causes):
                effects.add(revision)
            elif origin.by != self._name and not origin.request.endswith((*HEARTBEAT_REQUESTS, " events")):
                count += 1
        return count

    def _see(self, change: Change) -> None:
        """Another client changed something: the process has a reason to write again."""
        is_relevant = change.resource is not LEASES and change.kind != "Event" and not is_heartbeat(change)
        if is_relevant and change.revision not in self._own:
            self._reset()

    def _reset(self) -> None:
        self._since_ns = self._clock.now_ns()
        self._written.clear()
        self._allowed = HOT_WRITES
        self._made = 0
