"""Adds kubectl's lists and watches of Pods to the trace, in the format of a reflector's, for the live figure.

It emits nothing unless `trace.details` has `KUBECTL_READS`, which recordings do not. The figure has room for one
client, so only the latest watch is traced, and no list while that watch is open. Requests with a selector are left out.
Upstream has no counterpart.
"""

from collections.abc import Callable, Sequence
from typing import Any

from kubesim.api.errors import ApiError
from kubesim.api.resources import PODS
from kubesim.api.wire import Request, Response, WatchEvent, WatchStream
from kubesim.sim import Trace

KUBECTL = "kubectl"
KUBECTL_READS = "kubectl_reads"


class KubectlTracer:
    """Traces what one API server sends to kubectl."""

    def __init__(self, trace: Trace) -> None:
        self._trace = trace
        self._latest: TracedWatch | None = None

    def listed(self, request: Request, response: Response) -> None:
        """Records a successful list, unless it has several pages."""
        is_paged = request.options.continue_ or response.continue_
        if self._is_traced(request) and self._latest is None and not is_paged:
            items = {each.key: each.revision for each in response.items}
            self._emit("list", namespace=request.namespace, revision=response.revision, count=len(items), items=items)

    def watched(self, request: Request, stream: WatchStream) -> WatchStream:
        """Records the start of a watch, and returns the stream to send. Revision 0 means from the present state."""
        if not self._is_traced(request):
            return stream
        version = "" if request.options.send_initial_events else request.options.resource_version
        self._emit("watch", namespace=request.namespace, revision=int(version) if version.isdecimal() else 0)
        self._latest = TracedWatch(stream, self._on_events, self._on_end)
        return self._latest

    def _is_traced(self, request: Request) -> bool:
        if KUBECTL_READS not in self._trace.details or request.user_agent != KUBECTL or request.resource != PODS:
            return False
        return not (request.options.label_selector or request.options.field_selector)

    def _on_events(self, watch: TracedWatch, events: Sequence[WatchEvent]) -> None:
        for event in events if watch is self._latest else ():
            pod = event.stored
            self._emit("watch_event", type=event.type, name=pod.name, namespace=pod.namespace, revision=pod.revision)

    def _on_end(self, watch: TracedWatch, error: ApiError | None) -> None:
        if watch is self._latest:
            self._latest = None
            self._emit("watch_ended", code=error.code if error else 0, error=str(error or ""))

    def _emit(self, event: str, **fields: Any) -> None:
        if event in self._trace.details:
            self._trace.emit(event, by=KUBECTL, kind=PODS.kind, **fields)


class TracedWatch:
    """A `WatchStream` that reports the events that it delivers, and its end."""

    def __init__(
        self,
        stream: WatchStream,
        on_events: Callable[[TracedWatch, Sequence[WatchEvent]], None],
        on_end: Callable[[TracedWatch, ApiError | None], None],
    ) -> None:
        self._stream = stream
        self._on_events = on_events
        self._on_end = on_end

    async def next(self) -> Sequence[WatchEvent]:
        """See `WatchStream.next`."""
        try:
            events = await self._stream.next()
        except ApiError as error:
            self._on_end(self, error)
            raise
        if events:
            self._on_events(self, events)
        else:
            self._on_end(self, None)
        return events

    def close(self) -> None:
        """See `WatchStream.close`."""
        self._stream.close()
        self._on_end(self, None)
