"""Applies the exact latencies of `sim.network.latencies` to a component's watch events and writes."""

from collections.abc import Sequence

from kubesim.api.wire import BOOKMARK, Request, WatchEvent
from kubesim.client.delay_tracing import traced_events, traced_write
from kubesim.sim import Simulation
from kubesim.sim.latencies import WRITES, Subject
from kubesim.sim.trace import HEARTBEAT_REQUESTS

PROMPT_WRITES = ("leases", "nodes", "events")  # Heartbeats, and what no component waits for.


async def hold_write(sim: Simulation, source: str, request: Request) -> None:
    """Waits as long as a write of `source` takes."""
    latencies = sim.network.latencies
    if (source, WRITES) in latencies.seconds and request.resource.plural not in PROMPT_WRITES:
        with traced_write(sim, source, request):
            await latencies.hold((source, WRITES), sim.loop.now_ns, sim.trace.now_ns)


async def hold_events(sim: Simulation, subject: Subject, events: Sequence[WatchEvent]) -> int:
    """Waits until the first event is due, and returns how many are due then.

    An event is due a fixed time after its write, so the delays of one watch do not add up.
    """
    latencies = sim.network.latencies
    written_ns = _written_ns(sim, events[0])
    if written_ns is not None and latencies.due_ns(subject, written_ns) > sim.loop.now_ns:
        with traced_events(sim, subject, events):
            await latencies.hold(subject, written_ns, sim.trace.now_ns)
    for count, event in enumerate(events[1:], 1):
        written_ns = _written_ns(sim, event)
        if written_ns is not None and latencies.due_ns(subject, written_ns) > sim.loop.now_ns:
            return count
    return len(events)


def _written_ns(sim: Simulation, event: WatchEvent) -> int | None:
    """The time of an event's write; None if the event is never late."""
    origin = sim.trace.origins.get(event.stored.revision)
    if event.type == BOOKMARK or origin is None or origin.request.endswith(HEARTBEAT_REQUESTS):
        return None
    return origin.time_ns
