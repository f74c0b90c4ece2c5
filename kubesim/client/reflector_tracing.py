"""Adds a reflector's lists, watches and watch events to the trace, so that a figure can draw its cache.

This is not part of a real client. It emits nothing unless `trace.details` asks for it.
"""

from collections.abc import Sequence
from typing import Any

from kubesim.api.errors import ApiError
from kubesim.api.stored import Stored
from kubesim.api.wire import WatchEvent
from kubesim.sim import Trace

LIST = "list"
WATCH = "watch"
WATCH_EVENT = "watch_event"
WATCH_ENDED = "watch_ended"
OBSERVER = "observer"  # The client that records the run. It is no part of the cluster.
DRAWN_KINDS = ("Pod", "ReplicaSet")


class ReflectorTracer:
    """Traces one reflector. `has_contents` says whether that includes each object and each watch event."""

    def __init__(self, trace: Trace, client: str, kind: str) -> None:
        self.has_contents = kind in DRAWN_KINDS and client != OBSERVER and not client.startswith("kubelet")
        self._trace = trace
        self._client = client
        self._kind = kind

    def listed(self, items: Sequence[Stored], revision: int) -> None:
        """A list has returned."""
        if LIST in self._trace.details:
            contents = {"items": {each.key: each.revision for each in items}} if self.has_contents else {}
            self._emit(LIST, revision=revision, count=len(items), **contents)

    def watch_started(self, revision: int) -> None:
        """A watch for the changes after `revision` is open."""
        self._emit(WATCH, revision=revision)

    def received(self, events: Sequence[WatchEvent]) -> None:
        """Watch events have arrived."""
        if self.has_contents and WATCH_EVENT in self._trace.details:
            for event in events:
                stored = event.stored
                self._emit(
                    WATCH_EVENT, type=event.type, name=stored.name, namespace=stored.namespace, revision=stored.revision
                )

    def watch_ended(self, error: Exception | None = None) -> None:
        """The server has closed the watch or returned an error, or the connection has broken."""
        self._emit(WATCH_ENDED, code=error.code if isinstance(error, ApiError) else 0, error=str(error or ""))

    def _emit(self, event: str, **fields: Any) -> None:
        if event in self._trace.details and self._client != OBSERVER:
            self._trace.emit(event, by=self._client, kind=self._kind, **fields)
