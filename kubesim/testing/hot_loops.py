"""Finds a controller whose own writes are the reason for its next ones, after a few rounds instead of a million."""

from __future__ import annotations

import asyncio
from collections.abc import Callable

from kubesim.api.resources import LEASES
from kubesim.api.stored import Stored
from kubesim.api.wire import Request, Response
from kubesim.cluster import SimCluster
from kubesim.history.recording import Change
from kubesim.history.recording.observer import is_heartbeat
from kubesim.sim import NANOSECONDS_PER_SECOND
from kubesim.testing.ending import difference
from kubesim.testing.errors import BrokenInvariantError

HOT_WRITES = 40  # To one object, while no other client has changed anything.
HOT_SECONDS = 15  # Within which they count: what writes less often has a timer.
# After so many of one write in a row, each takes that long.
QUICK_WRITES = 10
PACE_SECONDS = 0.1
ENDLESS_OBJECTS = 500  # Made while no other client has changed anything.
FAILURES_AT_ONCE = 600  # The same write, refused at one instant; more than ENDLESS_OBJECTS, which say more.


class HotLoops:
    """Counts what one process writes until others do something. `fail` is told of a loop.

    With `at_once` only writes of one instant count: a process may write every second if it wants to.
    """

    def __init__(
        self, cluster: SimCluster, name: str, fail: Callable[[BrokenInvariantError], None], *, at_once: bool = False
    ) -> None:
        self._clock = cluster.sim.clock
        self._name = name
        self._fail = fail
        self._window_ns = 0 if at_once else HOT_SECONDS * NANOSECONDS_PER_SECOND
        self._since_ns = 0
        self._own: set[int] = set()  # Revisions that this process wrote. Only asked for membership.
        self._written: dict[str, list[Stored]] = {}  # By object, since others did anything.
        self._made = 0  # Objects, since others did anything.
        self._failed: dict[str, int] = {}  # Refused writes of the instant `_failed_ns`.
        self._failed_ns = 0
        self._in_a_row: dict[str, tuple[int, float]] = {}  # By write: how often, and when last.
        cluster.observer.listen(self._see)

    async def pace(self, what: str) -> None:
        """Lets time pass before a write that is repeated again and again.

        With a stale cache a right operator creates what the garbage collector deletes, until the news of the owner's
        deletion arrives. If requests took no time, it never would.
        """
        count, last = self._in_a_row.get(what, (0, 0.0))
        count = count + 1 if self._clock.now() - last < 2 * PACE_SECONDS else 1
        self._in_a_row[what] = count, self._clock.now()
        if count > QUICK_WRITES:
            await asyncio.sleep(PACE_SECONDS)

    def wrote(self, request: Request, response: Response) -> None:
        """The process has written something."""
        stored = response.stored
        if stored is None or request.verb == "delete" or stored.revision in self._own:
            return  # Nothing was changed.
        self._own.add(stored.revision)
        if self._clock.now_ns() - self._since_ns > self._window_ns:
            self._begin_anew()
        self._made += request.verb == "create" and not request.subresource
        if self._made > ENDLESS_OBJECTS:
            what = f"{self._made} while no other client changed anything, at last {request.resource.kind} {stored.key}"
            self._fail(BrokenInvariantError(f"{self._name} makes objects without end: {what}"))
        written = self._written.setdefault(f"{request.resource.qualified} {stored.key}", [])
        written.append(stored)
        if len(written) > HOT_WRITES:
            what = f"{self._name} wrote {request.resource.kind} {stored.key} {HOT_WRITES} times"
            change = difference(written[-2].object, written[-1].object)
            self._fail(
                BrokenInvariantError(
                    f"hot loop: {what} while no other client changed anything; each write causes the next ({change})"
                )
            )

    def failed(self, what: str) -> None:
        """The apiserver has refused a write: who tries again has to wait a little."""
        if self._clock.now_ns() != self._failed_ns:
            self._failed_ns = self._clock.now_ns()
            self._failed.clear()
        self._failed[what] = self._failed.get(what, 0) + 1
        if self._failed[what] > FAILURES_AT_ONCE:
            text = f"{self._name} tries again without a pause: refused {FAILURES_AT_ONCE} times at once ({what})"
            self._fail(BrokenInvariantError(text))

    def _see(self, change: Change) -> None:
        """Another client changed something: the process has a reason to write again."""
        is_news = change.resource is not LEASES and change.kind != "Event" and not is_heartbeat(change)
        if is_news and change.revision not in self._own:
            self._begin_anew()

    def _begin_anew(self) -> None:
        self._since_ns = self._clock.now_ns()
        self._written.clear()
        self._made = 0
