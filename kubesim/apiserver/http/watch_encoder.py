"""Encodes watch events in the negotiated format and the requested version.

Upstream: k8s.io/apiserver/pkg/endpoints/handlers/response.go.
"""

from collections.abc import Sequence

from kubesim.api.stored import Object
from kubesim.api.wire import BOOKMARK, WatchEvent
from kubesim.apiserver.http import encoding, protobuf
from kubesim.apiserver.http.api import ResourceCall
from kubesim.apiserver.http.negotiation import PROTOBUF_TYPE, TABLE
from kubesim.apiserver.http.table import table
from kubesim.apiserver.http.versions import from_stored
from kubesim.apiserver.kinds.columns import Printer
from kubesim.apiserver.server import ApiServer


class WatchEncoder:
    """Encodes the events of one watch. For a Table, only the first event has the column definitions."""

    def __init__(self, server: ApiServer, call: ResourceCall, printer: Printer) -> None:
        self._clock = server.sim.clock
        self._call = call
        self._printer = printer
        self._headers = True

    def encode_events(self, events: Sequence[WatchEvent]) -> bytes:
        """Encodes a batch of events."""
        form = self._call.form.as_
        resource = self._call.request.resource
        if resource.stored_as and form != TABLE:
            events = [WatchEvent(event.type, from_stored(resource, event.stored)) for event in events]
        if self._call.form.media == PROTOBUF_TYPE:
            return protobuf.watch_frames(events, partial=bool(form))
        if not form:
            return encoding.watch_lines(events)
        if form != TABLE:
            return encoding.watch_lines(events, encoding.partial_metadata)
        return b"".join(self._table_line(event) for event in events)

    def _table_line(self, event: WatchEvent) -> bytes:
        rows = [] if event.type == BOOKMARK else [event.stored]
        metadata: Object = {"resourceVersion": str(event.stored.revision)}
        obj = table(
            self._printer,
            rows,
            self._clock.unix_ns(),
            metadata=metadata,
            include=self._call.include,
            headers=self._headers,
        )
        if event.type == BOOKMARK:  # Its row carries the annotation that ends the initial events.
            cells = [""] * len(self._printer.definitions())
            obj["rows"] = [{"cells": cells, "object": encoding.partial_metadata(event.stored)}]
        self._headers = False
        return encoding.encode({"type": event.type, "object": obj})
