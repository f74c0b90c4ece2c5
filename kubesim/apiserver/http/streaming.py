"""Watches: chunked lines of JSON, one an event, for as long as the client wants to hear.

A client that asks for a WebSocket gets an event a message.

`timeoutSeconds` counts real seconds: the client's patience does not depend on the speed of the cluster's time.
Upstream: k8s.io/apiserver/pkg/endpoints/handlers/watch.go.
"""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import suppress

import msgspec
from aiohttp import HttpVersion11, web

from kubesim.api.errors import ApiError
from kubesim.api.stored import Object, Stored
from kubesim.api.wire import BOOKMARK, WatchEvent, WatchStream
from kubesim.apiserver.http import answers, protobuf
from kubesim.apiserver.http.api import Api, Call, in_stored_version
from kubesim.apiserver.http.bulk import Bulk
from kubesim.apiserver.http.metrics import Metrics
from kubesim.apiserver.http.negotiation import PROTOBUF_TYPE, TABLE
from kubesim.apiserver.http.patience import Patience
from kubesim.apiserver.http.table import table
from kubesim.apiserver.http.versions import from_stored
from kubesim.apiserver.http.websocket import offered, upgrade, wants_websocket
from kubesim.apiserver.kinds.columns import Printer
from kubesim.apiserver.server import ApiServer
from kubesim.sim import Tasks
from kubesim.sim.wall_timers import WallTimers, wall_time

FRAME_HEAD_BYTES = 4  # Before each event in protobuf; a WebSocket has messages instead.
EVENTS_PER_WRITE_MAX = 100  # Who reads slowly shall not hold the bytes of thousands.
GATHER_SECONDS = 0.005  # Real ones.
TIMEOUT_SECONDS_MIN = 1800  # What a client gets that asks for no timeout.


class Streams:
    """All watches of one front."""

    def __init__(
        self, server: ApiServer, timers: WallTimers, metrics: Metrics, api: Api, patience: Patience, bulk: Bulk
    ) -> None:
        self._bulk = bulk
        self._patience = patience
        self._server = server
        self._api = api
        self._timers = timers
        self._metrics = metrics
        self._open: dict[WatchStream, None] = {}
        self._tasks = Tasks("watches")

    def end(self) -> None:
        """Ends all watches, since the server stops."""
        for stream in list(self._open):
            stream.close()

    async def watch(self, http: web.BaseRequest, call: Call, audit_id: str) -> web.StreamResponse:
        """Sends events until the time is over, the client has gone or the server ends the watch."""
        request = call.request
        seconds = request.options.timeout_seconds or TIMEOUT_SECONDS_MIN
        asked = in_stored_version(request) if request.resource.stored_as else request
        options = msgspec.structs.replace(asked.options, timeout_seconds=None)
        with self._patience.answering():
            stream = await self._server.watch(msgspec.structs.replace(asked, options=options))
        self._open[stream] = None
        end = self._timers.call_later(seconds, stream.close)
        self._metrics.answered(request, 200)
        try:
            return await self._send(http, call, stream, audit_id)
        finally:
            end.cancel()
            self._open.pop(stream, None)
            stream.close()

    async def _send(self, http: web.BaseRequest, call: Call, stream: WatchStream, audit_id: str) -> web.StreamResponse:
        if wants_websocket(http):
            return await self._send_messages(http, call, stream)
        response = web.StreamResponse()
        in_protobuf = call.form.media == PROTOBUF_TYPE
        response.headers["Content-Type"] = protobuf.STREAM_TYPE if in_protobuf else "application/json"
        response.headers["Audit-Id"] = audit_id
        response.headers["Cache-Control"] = "no-cache, private"
        for words in self._api.deprecations(call.request):
            response.headers.add("Warning", f'299 - "{words}"')
        allow_any_length(response, http)
        await response.prepare(http)
        lines = Lines(self._server, call, self._api.printer(call.request.resource))
        try:
            await self._write_all(response, stream, lines)
        except ConnectionResetError:
            return response  # Who asked has hung up, and the news of it is only on its way.
        except ApiError as error:
            await response.write(protobuf.error_frame(error) if in_protobuf else answers.error_line(error))
        await response.write_eof()
        return response

    async def _write_all(self, response: web.StreamResponse, stream: WatchStream, lines: Lines) -> None:
        """Writes events as they come. Those in quick succession gather first: a write costs more than an event."""
        while True:
            asked = wall_time()
            if not (events := await stream.next()):
                return
            is_busy = wall_time() - asked < GATHER_SECONDS
            for start in range(0, len(events), EVENTS_PER_WRITE_MAX):
                if len(events) > EVENTS_PER_WRITE_MAX:
                    await self._bulk.turn()
                await response.write(lines.of(events[start : start + EVENTS_PER_WRITE_MAX]))
            if is_busy and self._server.sim.loop.is_real_time:  # On any other clock the pause would show in the run.
                await self._timers.sleep(GATHER_SECONDS)

    async def _send_messages(self, http: web.BaseRequest, call: Call, stream: WatchStream) -> web.StreamResponse:
        """An event a message: text for JSON, bytes for protobuf."""
        socket = await upgrade(http, tuple(offered(http)[:1]))
        reading = self._tasks.spawn(ignore(socket, stream), "websocket")
        lines = Lines(self._server, call, self._api.printer(call.request.resource))
        in_protobuf = call.form.media == PROTOBUF_TYPE

        async def send(data: bytes) -> None:
            await (socket.send_bytes(data[FRAME_HEAD_BYTES:]) if in_protobuf else socket.send_str(data.decode()))

        with suppress(ConnectionError):  # Who asked has hung up.
            try:
                while events := await stream.next():
                    for event in events:
                        await send(lines.of([event]))
            except ApiError as error:
                await send(protobuf.error_frame(error) if in_protobuf else answers.error_line(error))
            await socket.close()
        reading.cancel()
        return socket


async def ignore(socket: web.WebSocketResponse, stream: WatchStream) -> None:
    """Reads what a client sends, which means nothing, until it is gone; then the watch ends."""
    with suppress(ConnectionError):
        async for _ in socket:
            pass
    stream.close()


def allow_any_length(response: web.StreamResponse, http: web.BaseRequest) -> None:
    """It comes in chunks. A client of HTTP/1.0 does not know these: for it the response ends with the connection."""
    if http.version >= HttpVersion11:
        response.enable_chunked_encoding()
    else:
        response.force_close()


class Lines:
    """Turns the events of one watch into bytes; the first rows of a table come with the columns."""

    def __init__(self, server: ApiServer, call: Call, printer: Printer) -> None:
        self._clock = server.sim.clock
        self._call = call
        self._printer = printer
        self._headers = True

    def of(self, events: Sequence[WatchEvent]) -> bytes:
        """The lines of some events."""
        form = self._call.form.as_
        resource = self._call.request.resource
        if resource.stored_as and form != TABLE:
            events = [WatchEvent(event.type, from_stored(resource, event.stored)) for event in events]
        if self._call.form.media == PROTOBUF_TYPE:
            return protobuf.watch_frames(events, partial=bool(form))
        if not form:
            return answers.watch_lines(events)
        if form != TABLE:
            return answers.watch_lines(events, answers.partial)
        return b"".join(self._table_line(event) for event in events)

    def _table_line(self, event: WatchEvent) -> bytes:
        rows: list[Stored] = [] if event.type == BOOKMARK else [event.stored]
        metadata: Object = {"resourceVersion": str(event.stored.revision)}
        obj = table(
            self._printer, rows, self._clock.unix_ns(), metadata=metadata, include=self._call.include,
            headers=self._headers,
        )  # fmt: skip
        self._headers = False
        return answers.encode({"type": event.type, "object": obj})
