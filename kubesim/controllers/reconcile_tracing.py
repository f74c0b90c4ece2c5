"""Describes the circumstances of a decision for the picture: the reconcile, the caches and the work queues.

This is not part of a real controller, and it runs only while a recording or a dashboard wants it.
"""

from collections.abc import Iterable
from contextvars import ContextVar
from itertools import islice

from kubesim.client.informer import Informer
from kubesim.client.workqueue import WorkQueue
from kubesim.sim import Trace

RECONCILE = "reconcile"  # The event in the trace.
KEYS_MAX = 4  # Only the first keys of each queue are recorded.

# The number of the reconcile that the current worker runs, and its key.
CURRENT_RECONCILE: ContextVar[tuple[int, str]] = ContextVar("kubesim_reconcile", default=(0, ""))


def trace_next_decision(trace: Trace, informers: Iterable[Informer], queues: Iterable[WorkQueue[str]]) -> None:
    """Emits the record that belongs to the next decision."""
    number, key = CURRENT_RECONCILE.get()
    trace.emit(
        RECONCILE,
        decision=trace.decisions.count + 1,
        reconcile=number,
        key=key,
        caches={informer.resource.kind: informer.revision for informer in informers},
        queues={queue.name: keys for queue in queues if (keys := list(islice(queue.keys(), KEYS_MAX)))},
    )
