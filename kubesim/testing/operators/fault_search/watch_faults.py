"""The faults in what an operator receives: late, repeated and missed watch events, and uneven request latency."""

import asyncio
from collections.abc import Sequence

from kubesim.api.errors import ExpiredError
from kubesim.api.resources import Resource
from kubesim.api.wire import BOOKMARK, Request, WatchEvent, WatchStream
from kubesim.sim import Chance, Simulation
from kubesim.testing.operators.injection import injection_points as verbs
from kubesim.testing.operators.injection.injection_points import Fault


class WatchFaults:
    """The faults that affect the operator's watches and the latency of its requests."""

    def __init__(self, sim: Simulation, planned: Sequence[Fault]) -> None:
        self.resources: set[Resource] = set()  # All that were ever watched. Only used for membership tests.
        self._late = [fault for fault in planned if fault.verb in (verbs.LATE, verbs.LATE_ONE)]
        self.repeats = any(fault.verb == verbs.REPEAT for fault in planned)
        self._uneven = next((fault for fault in planned if fault.verb == verbs.UNEVEN), None)
        self._random = Chance(self._uneven.number if self._uneven else 0).stream("uneven requests")
        disturbing = (verbs.LATE, verbs.LATE_ONE, verbs.MISS, verbs.REPEAT, verbs.STALE, verbs.OLDER)
        self.are_any = any(fault.verb in disturbing for fault in planned)
        self._clock = sim.clock
        self._held_until = 0.0
        self.streams: dict[OperatorStream, None] = {}  # The open watches.
        self.lost: dict[Resource, int] = {}  # The revision of the last event that an expired watch did not deliver.

    def expire(self) -> None:
        """Expires all open watches, so that the operator has to relist."""
        for stream in tuple(self.streams):
            stream.is_expired = True

    def hold_until(self, seconds: float) -> None:
        """No event arrives before that second."""
        self._held_until = seconds

    async def delay_events(self, resource: Resource) -> None:
        """Waits for the planned delay of a watch event."""
        late_seconds = sum(fault.seconds for fault in self._late if fault.name in ("", resource.qualified))
        if (wait_seconds := max(late_seconds, self._held_until - self._clock.now())) > 0:
            await asyncio.sleep(wait_seconds)

    async def delay_request(self) -> None:
        """Waits for the planned delay of a request or a response."""
        if self._uneven is not None:
            await asyncio.sleep(self._random.random() * self._uneven.seconds / 2)


def starts_before(watch: Request, revision: int) -> bool:
    """Whether a watch resumes from a resourceVersion that is older than `revision`."""
    start = watch.options.resource_version
    return start.isdecimal() and 0 < int(start) < revision and not watch.options.send_initial_events


class OperatorStream:
    """A watch of the operator, with injected faults."""

    def __init__(self, stream: WatchStream, resource: Resource, faults: WatchFaults) -> None:
        self.is_expired = False  # It ends with 410 instead of delivering its next events.
        self.is_refused = False  # It ends with 410 immediately.
        self._stream = stream
        self._resource = resource
        self._faults = faults

    async def next(self) -> Sequence[WatchEvent]:
        """The next events; empty when the watch ended."""
        if self.is_refused:
            raise ExpiredError("too old resource version")
        events = await self._stream.next()
        await self._faults.delay_events(self._resource)
        if self.is_expired:
            if events:
                self._faults.lost[self._resource] = events[-1].stored.revision
            raise ExpiredError("too old resource version")
        if self._faults.repeats:
            repeated: list[WatchEvent] = []
            for event in events:
                repeated += [event] if event.type == BOOKMARK else [event, event]
            return repeated
        return events

    def close(self) -> None:
        """Stops watching."""
        self._faults.streams.pop(self, None)
        self._stream.close()
