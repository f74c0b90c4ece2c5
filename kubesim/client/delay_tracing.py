"""Adds to the trace when a latency holds back a watch event or a write, so that a page can show the stale cache.

This is not part of a real client. It emits nothing unless `trace.details` asks for it.
"""

from collections.abc import Iterator, Sequence
from contextlib import AbstractContextManager, contextmanager
from typing import Any

from kubesim.api.wire import Request, WatchEvent
from kubesim.sim import Simulation
from kubesim.sim.fault_targets import NETWORK_AGENTS
from kubesim.sim.latencies import WRITES, Subject

# Both have `by` and `only`, as in the fault. A watch adds `kind`, and in `revisions` the events that it has in hand:
# the first is held back, and all later events wait behind it. A write adds `request` and `name`.
# The end adds `is_lost` if the message never arrives, for example because its component has crashed.
DELAY_BEGAN = "delay_began"
DELAY_ENDED = "delay_ended"


def traced_events(sim: Simulation, subject: Subject, events: Sequence[WatchEvent]) -> AbstractContextManager[None]:
    """Records that the block holds back the events of a watch."""
    kind = events[0].stored.object.get("kind", "")
    return _traced(sim, subject, kind=kind, revisions=[each.stored.revision for each in events])


def traced_write(sim: Simulation, source: str, request: Request) -> AbstractContextManager[None]:
    """Records that the block holds back a write."""
    path = "/".join(filter(None, (request.resource.plural, request.subresource)))
    return _traced(sim, (source, WRITES), request=f"{request.verb} {path}", name=request.name)


@contextmanager
def _traced(sim: Simulation, subject: Subject, **fields: Any) -> Iterator[None]:
    trace = sim.trace
    if DELAY_BEGAN not in trace.details:
        yield
        return
    by, only = subject
    trace.emit(DELAY_BEGAN, by=by, only=only, **fields)
    try:
        yield
    except BaseException:
        # A late node that is running stops its watches only to catch up with the shared ones.
        if by.partition("/")[0] not in NETWORK_AGENTS or sim.network.is_down(by):
            fields["is_lost"] = True
        raise
    finally:
        trace.emit(DELAY_ENDED, by=by, only=only, **fields)
