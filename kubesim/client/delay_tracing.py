"""Adds to the trace when a latency holds back a watch event or a write, so that a page can show the stale cache.

This is not part of a real client. It emits nothing unless `trace.details` asks for it.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import AbstractContextManager, contextmanager
from typing import Any

from kubesim.api.wire import Request, WatchEvent
from kubesim.sim import Trace
from kubesim.sim.latencies import WRITES, Subject

# Both have `by` and `only`, as in the fault. A watch adds `kind`, and in `revisions` the events that it has in hand:
# the first is held back, and all later events wait behind it. A write adds `request` and `name`.
DELAY_BEGAN = "delay_began"
DELAY_ENDED = "delay_ended"


def traced_events(trace: Trace, subject: Subject, events: Sequence[WatchEvent]) -> AbstractContextManager[None]:
    """Records that the block holds back the events of a watch."""
    kind = events[0].stored.object.get("kind", "")
    return _traced(trace, subject, kind=kind, revisions=[each.stored.revision for each in events])


def traced_write(trace: Trace, source: str, request: Request) -> AbstractContextManager[None]:
    """Records that the block holds back a write."""
    path = "/".join(filter(None, (request.resource.plural, request.subresource)))
    return _traced(trace, (source, WRITES), request=f"{request.verb} {path}", name=request.name)


@contextmanager
def _traced(trace: Trace, subject: Subject, **fields: Any) -> Iterator[None]:
    if DELAY_BEGAN not in trace.details:
        yield
        return
    by, only = subject
    trace.emit(DELAY_BEGAN, by=by, only=only, **fields)
    try:
        yield
    finally:
        trace.emit(DELAY_ENDED, by=by, only=only, **fields)
