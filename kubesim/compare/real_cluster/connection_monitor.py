"""Checks that a run has seen its cluster the whole time. A run that has not gives no verdict.

A stalled watch reports nothing, just like that of an idle cluster. So the monitor asks the API server for its current
revision once a second. No answer means that the connection is stalled. A change that arrives long after the API server
has reached its revision means that a watch was stalled. At the end, the caches are compared with new lists, which finds
the changes that have never arrived.

The limits are in real seconds. They are counted in ticks of the event loop, so that the time in which this process was
busy or a test has blocked the loop does not count against the cluster.
"""

import asyncio
from bisect import bisect_left
from collections import deque
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager, suppress
from functools import partial
from operator import attrgetter
from statistics import median_low
from typing import NamedTuple

from kubesim.api.errors import ApiError, TransportError
from kubesim.api.resources import EVENTS, EVENTS_V1, NAMESPACES, PERSISTENT_VOLUMES
from kubesim.api.stored import Stored
from kubesim.api.wire import Options
from kubesim.client.client import Client, ListResult
from kubesim.client.informer import Informer
from kubesim.compare.real_cluster.errors import LostConnectionError
from kubesim.compare.real_cluster.interruption import wait_uninterrupted
from kubesim.compare.real_cluster.retrying_transport import is_outage
from kubesim.compare.real_cluster.stage import NamespaceObserver, Watch
from kubesim.sim import Tasks

TICK_SECONDS = 0.25
PROBE_SECONDS = 1.0
DELAY_SECONDS = 3.0  # A longer delay can make an expectation miss its deadline.
STALL_SECONDS = 10.0  # A longer delay aborts the run.
OUTAGE_SECONDS_MAX = 30.0  # The limit for a slow cluster, and for an outage that a planned fault has caused.
SLOWNESS_FACTOR = 3  # A delay is normal up to this multiple of the cluster's usual response time.
RESPONSE_TIMES = 5
PROBE = Options(field_selector="metadata.name=default")


class Probe(NamedTuple):
    """The API server had reached `revision` at this time of the monitor."""

    revision: int
    seconds: float


class ConnectionMonitor:
    """Guards one run. `speed` is the number of loop seconds in a real one."""

    def __init__(self, client: Client, observer: NamespaceObserver, context: str, speed: float) -> None:
        self.problem = ""  # Why the run has no verdict.
        self.stall = ""  # Describes the last stall that has not aborted the run. A planned outage is none.
        self._client = client
        self._observer = observer
        self._context = context
        self._speed = speed
        self._seconds = 0.0
        self._asked_at: float | None = None  # The time of the oldest probe without an answer.
        self._response_seconds: deque[float] = deque(maxlen=RESPONSE_TIMES)
        self._probes: list[Probe] = []  # In the order of both fields.
        self._followed: dict[Informer, None] = {}
        self._delay = ""  # Describes the last stall or outage that has not aborted the run.
        self._faults = 0  # How many have begun.
        self._is_driver_running = False
        self._expects_outage = False  # From the start of a driver's command to the first answer after its end.
        self._has_planned_outage = False
        self._ended = asyncio.Event()

    async def guard[Result](self, work: Callable[[], Awaitable[Result]]) -> Result:
        """Returns the result of `work`. Raises LostConnectionError instead if it may rest on old objects."""
        # Not one of `tasks`, whose exceptions end the event loop: a rejected step is an ordinary error.
        working = asyncio.ensure_future(self._run_and_confirm(work))
        working.add_done_callback(lambda _: self._ended.set())
        try:
            async with Tasks("connection") as tasks:
                tasks.spawn(self._keep_probing(), "probes")
                tasks.spawn(self._keep_time(), "ticks")
                await self._ended.wait()
        finally:
            working.cancel()
            await wait_uninterrupted(working)  # The cleanup must not overtake a driver's command.
        if self.problem:
            raise LostConnectionError(self.problem)
        return working.result()

    def check_no_delay(self) -> None:
        """Raises LostConnectionError if there was even a short stall."""
        if self._delay:
            self._abort(self._delay)
            raise LostConnectionError(self.problem)

    def note_failed_request(self, error: TransportError) -> None:
        """A step or a test may ignore the error, and would then continue without the request's effect."""
        if self._expects_outage:
            self._has_planned_outage = True
        else:
            self._abort(f"was lost ({error})")

    @asynccontextmanager
    async def during_fault(self, *, is_repair: bool) -> AsyncIterator[None]:
        """A driver's command may stop the API server. The run continues if that returns in time."""
        self._faults += 1
        self._expects_outage = True
        self._is_driver_running = True
        try:
            yield
        finally:
            self._is_driver_running = False
        # An answer now shows that a later outage is not the fault's. After a repair, the run needs the API server.
        with suppress(TimeoutError):
            async with asyncio.timeout((OUTAGE_SECONDS_MAX if is_repair else STALL_SECONDS) * self._speed):
                while not await self._probe() and is_repair:
                    await self._sleep(PROBE_SECONDS)

    # -- during the run ---------------------------------------------------------------------------------

    async def _keep_probing(self) -> None:
        while True:
            await self._probe()
            await self._sleep(PROBE_SECONDS)

    async def _probe(self) -> bool:
        """Asks for the current revision, and returns whether the API server has answered."""
        began = self._seconds
        follows_fault = None if self._is_driver_running else self._faults
        if self._asked_at is None:
            self._asked_at = began
        revision = 0
        try:
            revision = (await self._client.list(NAMESPACES, options=PROBE)).revision
        except (ApiError, TransportError) as error:
            if is_outage(error):
                return False
        self._asked_at = None
        self._response_seconds.append(self._seconds - began)
        if self._has_planned_outage:
            self._has_planned_outage = False
            self._delay = "was interrupted by a fault"
            self._probes.clear()
            self._observer.reconnect()  # The watches would wait for their back-off.
        if follows_fault == self._faults:
            self._expects_outage = False
        if not self._probes or revision > self._probes[-1].revision:
            self._probes.append(Probe(revision, self._seconds))
        return True

    async def _keep_time(self) -> None:
        while True:
            self._follow_new_watches()
            await self._sleep(TICK_SECONDS)
            self._seconds += TICK_SECONDS
            if self._asked_at is None:
                continue
            silence = self._seconds - self._asked_at
            if self._expects_outage and silence < OUTAGE_SECONDS_MAX:
                self._has_planned_outage |= silence >= DELAY_SECONDS
            else:
                self._note_delay(silence, "had no response for")

    def _follow_new_watches(self) -> None:
        for _, selection, informer in self._observer.watches():
            # Events may be in a separate etcd, whose revisions are unrelated.
            if informer not in self._followed and selection.resource not in (EVENTS, EVENTS_V1):
                self._followed[informer] = None
                self._follow(informer)

    def _follow(self, informer: Informer) -> None:
        note = partial(self._note_change, informer)
        informer.add_handler(on_add=note, on_update=lambda _, new: note(new), on_delete=note)

    def _note_change(self, informer: Informer, stored: Stored) -> None:
        is_new = informer.synced and stored.revision > informer.revision
        if not is_new or self._has_planned_outage:
            return
        first = bisect_left(self._probes, stored.revision, key=attrgetter("revision"))
        if first < len(self._probes):
            self._note_delay(self._seconds - self._probes[first].seconds, _late_watch(informer))

    def _note_delay(self, seconds: float, what: str) -> None:
        if seconds >= self._limit(STALL_SECONDS):
            self._abort(f"{what} {seconds:.0f} s")
        elif seconds >= self._limit(DELAY_SECONDS):
            self._delay = f"{what} {seconds:.0f} s"
            self.stall = self._describe(self._delay)

    def _limit(self, seconds: float) -> float:
        """A cluster that is always slow gets more time, as does one that has not answered yet."""
        if not self._response_seconds:
            return OUTAGE_SECONDS_MAX
        return min(max(seconds, SLOWNESS_FACTOR * median_low(self._response_seconds)), OUTAGE_SECONDS_MAX)

    def _abort(self, what: str) -> None:
        self.problem = self.problem or f"{self._describe(what)}, so the run has no verdict"
        self._ended.set()

    def _describe(self, what: str) -> str:
        return f'the connection to context "{self._context}" {what}'

    async def _sleep(self, seconds: float) -> None:
        await asyncio.sleep(seconds * self._speed)

    # -- at the end -------------------------------------------------------------------------------------

    async def _run_and_confirm[Result](self, work: Callable[[], Awaitable[Result]]) -> Result:
        """A run can end, or fail, before a stall has reached its limit."""
        try:
            result = await work()
        except Exception:
            if not self._ended.is_set():
                await self._confirm_caches()
            raise
        await self._confirm_caches()
        return result

    async def _confirm_caches(self) -> None:
        if self._has_planned_outage:
            self._abort("had not recovered from a fault at the end")
        while not await self._probe():
            await self._sleep(PROBE_SECONDS)
        await asyncio.gather(*(self._confirm(watch) for watch in self._observer.watches() if watch.informer.synced))

    async def _confirm(self, watch: Watch) -> None:
        client, selection, informer = watch
        options = Options(field_selector=selection.field_selector, label_selector=selection.label_selector)
        try:
            listed = await client.list(selection.resource, selection.namespace, options)
        except (ApiError, TransportError) as error:
            if is_outage(error):  # Otherwise the run has deleted the kind's definition.
                self._abort(f"was lost ({error})")
            return
        began = self._seconds
        while is_behind(informer, listed) and not self.problem:
            await self._sleep(TICK_SECONDS)
            self._note_delay(self._seconds - began, _late_watch(informer))


def is_behind(informer: Informer, listed: ListResult) -> bool:
    """Whether a cache lacks a change that a list has. Later changes do not matter."""
    if any(item.revision > informer.revision for item in listed.items):
        return True
    if informer.resource == PERSISTENT_VOLUMES:
        return False  # A volume also leaves the list, without a watch event, when another namespace binds it.
    keys = {item.key for item in listed.items}
    return any(cached.key not in keys and cached.revision <= listed.revision for cached in informer.list())


def _late_watch(informer: Informer) -> str:
    return f"delayed the watch of {informer.resource.qualified} by"
